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

// --- prefixes of patterns ---

#define GROUPS_MAX 8u
#define NOT_FOUND  SIZE_MAX

static bool has_at(Str pattern, size_t at, const char *text)
{
    size_t bytes = strlen(text);

    return at + bytes <= pattern.len && memcmp(pattern.ptr + at, text, bytes) == 0;
}

/* Of a bracket expression without classes or escapes, which could hide its end. */
static size_t bracket_end(Str pattern, size_t at)
{
    at += 1 + has_at(pattern, at + 1, "^");
    at += has_at(pattern, at, "]");
    while (at < pattern.len && !strchr("[]\\", pattern.ptr[at]))
        at++;
    return has_at(pattern, at, "]") ? at : NOT_FOUND;
}

/* The end of the group or pattern that goes on at `at`. NOT_FOUND if it may have alternatives. */
static size_t branch_end(Str pattern, size_t at)
{
    for (size_t depth = 0; at < pattern.len; at++) {
        char c = pattern.ptr[at];

        if (has_at(pattern, at, "\\c") || has_at(pattern, at, "(?#") || (c == '|' && depth == 0))
            return NOT_FOUND;
        if (c == ')' && depth-- == 0)
            return at;
        depth += c == '(';
        at = c == '[' ? bracket_end(pattern, at) : at + (c == '\\');
        if (at == NOT_FOUND)
            return NOT_FOUND;
    }
    return pattern.len;
}

/* Of what ends before `at`. A quantifier can also stand behind a comment. */
static bool may_be_absent(Str pattern, size_t at)
{
    return at < pattern.len && (strchr("*?{", pattern.ptr[at]) || has_at(pattern, at, "(?#"));
}

/* Steps into a group that every match passes through. */
static bool enter_group(Str pattern, size_t *at)
{
    *at += has_at(pattern, *at, "(?:") ? 3 : 1;
    size_t end = branch_end(pattern, *at);
    return end < pattern.len && !may_be_absent(pattern, end + 1);
}

/* Empty unless a character that every match has comes next. */
static Str take_literal(Str pattern, size_t *at)
{
    bool is_escaped = pattern.ptr[*at] == '\\';
    size_t start = *at + is_escaped, end = start + 1;

    if (start == pattern.len || (is_escaped ? !strchr("\\.[](){}*+?^$|-/ ", pattern.ptr[start])
                                            : strchr(".[](){}*+?^$|", pattern.ptr[start]) != NULL))
        return STR("");
    while (end < pattern.len && ((uint8_t)pattern.ptr[end] & 0xc0) == 0x80)
        end++;
    *at = end;
    return str_make(pattern.ptr + start, may_be_absent(pattern, end) ? 0 : end - start);
}

static Str regex_prefix(Scope *scope, Str pattern)
{
    if (!has_at(pattern, 0, "^") ||
        (memchr(pattern.ptr, '|', pattern.len) && branch_end(pattern, 1) != pattern.len))
        return STR("");
    char *prefix = scope_alloc(scope, pattern.len);
    size_t length = 0;

    for (size_t at = 1, groups = 0; at < pattern.len;) {
        if (pattern.ptr[at] == '(') {
            if (++groups > GROUPS_MAX || !enter_group(pattern, &at))
                break;
            continue;
        }
        Str literal = take_literal(pattern, &at);
        if (literal.len == 0)
            break;
        memcpy(prefix + length, literal.ptr, literal.len);
        length += literal.len;
    }
    return str_make(prefix, length);
}

Str key_pattern_prefix(Scope *scope, PrefixKind kind, Str pattern)
{
    if (kind != PREFIX_LIKE)
        return kind == PREFIX_REGEX ? regex_prefix(scope, pattern) : pattern;
    char *prefix = scope_alloc(scope, pattern.len + 1);
    size_t length = 0;
    for (size_t i = 0; i < pattern.len && pattern.ptr[i] != '%' && pattern.ptr[i] != '_'; i++) {
        i += pattern.ptr[i] == '\\';
        if (i < pattern.len)
            prefix[length++] = pattern.ptr[i];
    }
    return str_make(prefix, length);
}

// --- parts of entries ---

const Index *key_clustered_index(const Table *table)
{
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (table->indexes[i]->clustered)
            return table->indexes[i];
    }
    return NULL;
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
