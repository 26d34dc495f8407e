// SPDX-License-Identifier: Apache-2.0
//
// The layout of index entries and the prefixes of patterns, on which the optimiser and the executor
// must agree. Any thread.
#include "sql/plan/key_bounds.h"
#include "catalog/row_stamp.h"
#include "types/equal_bytes.h"

void key_bounds_each_expr(KeyBounds *bounds, void (*visit)(void *arg, Expr **expr), void *arg)
{
    Expr **optional[] = {&bounds->low, &bounds->high, &bounds->array, &bounds->prefix};

    for (uint32_t i = 0; i < bounds->equal_count; i++)
        visit(arg, &bounds->equal[i]);
    for (size_t i = 0; i < ARRAY_COUNT(optional); i++) {
        if (*optional[i])
            visit(arg, optional[i]);
    }
    for (uint32_t i = 0; i < bounds->in_count; i++)
        visit(arg, &bounds->in[i]);
}

static Str regex_prefix(Str pattern)
{
    if (pattern.len == 0 || pattern.ptr[0] != '^' || memchr(pattern.ptr, '|', pattern.len))
        return STR("");
    /* SIMILAR TO makes one group of the whole pattern. */
    bool is_grouped = pattern.len > 5 && memcmp(pattern.ptr, "^(?:", 4) == 0 &&
                      memchr(pattern.ptr, ')', pattern.len) == pattern.ptr + pattern.len - 2 &&
                      pattern.ptr[pattern.len - 1] == '$';
    if (is_grouped)
        pattern = str_make(pattern.ptr + 3, pattern.len - 3);
    size_t end = 1;

    while (end < pattern.len && !strchr("\\.[](){}*+?^$", pattern.ptr[end]))
        end++;
    /* A quantifier, also one behind a comment, makes the last character optional. */
    if (end > 1 && end < pattern.len && strchr("*?{(", pattern.ptr[end])) {
        end--;
        while (end > 1 && ((uint8_t)pattern.ptr[end] & 0xc0) == 0x80)
            end--;
    }
    return str_make(pattern.ptr + 1, end - 1);
}

Str key_pattern_prefix(Scope *scope, PrefixKind kind, Str pattern)
{
    if (kind != PREFIX_LIKE)
        return kind == PREFIX_REGEX ? regex_prefix(pattern) : pattern;
    char *prefix = scope_alloc(scope, pattern.len + 1);
    size_t length = 0;
    for (size_t i = 0; i < pattern.len && pattern.ptr[i] != '%' && pattern.ptr[i] != '_'; i++) {
        i += pattern.ptr[i] == '\\';
        if (i < pattern.len)
            prefix[length++] = pattern.ptr[i];
    }
    return str_make(prefix, length);
}

uint32_t key_parts_count(const Table *table, const Index *index)
{
    return (index ? index->columns_count : 0) + table->key_columns_count;
}

uint32_t key_sorted_count(const Table *table, const Index *index)
{
    return index && index->unique ? index->columns_count : key_parts_count(table, index);
}

const KeyColumn *key_part_column(const Table *table, const Index *index, uint32_t part)
{
    static const KeyColumn row_id = {.type = {OID_INT8, -1}};
    uint32_t own = index ? index->columns_count : 0;

    if (part >= own && table->key_columns_count == 0)
        return &row_id;
    return part < own ? &index->columns[part].key : &table->key_columns[part - own];
}

uint32_t key_part_position(const Table *table, const Index *index, uint32_t part)
{
    uint32_t own = index ? index->columns_count : 0;

    if (part >= own)
        return table->key_columns_count ? table->key_column_at[part - own] : UINT32_MAX;
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id == index->columns[part].column)
            return i;
    }
    return UINT32_MAX;
}

uint32_t key_part_storing(const Table *table, const Index *index, uint32_t position)
{
    SqlType type = table_stored_column(table, position)->type;

    for (uint32_t part = 0; type_has_equal_bytes(type) && part < key_parts_count(table, index);
         part++) {
        if (key_part_position(table, index, part) == position &&
            key_part_column(table, index, part)->type.oid == type.oid)
            return part;
    }
    return UINT32_MAX;
}
