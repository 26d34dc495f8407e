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

/* The end of the alternative that goes on at `at`. NOT_FOUND if it cannot be told. */
static size_t branch_end(Str pattern, size_t at)
{
    for (size_t depth = 0; at < pattern.len; at++) {
        char c = pattern.ptr[at];

        if (has_at(pattern, at, "\\c") || has_at(pattern, at, "(?#"))
            return NOT_FOUND;
        if ((c == ')' || c == '|') && depth == 0)
            return at;
        depth += c == '(';
        depth -= c == ')';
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

/* The inside of the group that begins at `at`. Empty unless every match passes through it. */
static Str required_group(Str pattern, size_t at)
{
    at += has_at(pattern, at, "(?:") ? 3 : 1;
    size_t end = branch_end(pattern, at);

    while (end < pattern.len && pattern.ptr[end] == '|')
        end = branch_end(pattern, end + 1);
    if (end >= pattern.len || may_be_absent(pattern, end + 1))
        return STR("");
    return str_make(pattern.ptr + at, end - at);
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

static Str regex_prefix(Scope *scope, Str pattern, bool is_anchored, uint32_t depth);

/* The prefix of one alternative. Unless a ^ came before it, it must begin with one. */
static Str branch_prefix(Scope *scope, Str branch, bool is_anchored, uint32_t depth)
{
    char *prefix = scope_alloc(scope, branch.len + 1);
    size_t at = has_at(branch, 0, "^"), length = 0;

    is_anchored |= at > 0;
    while (at < branch.len) {
        bool is_group = branch.ptr[at] == '(';
        Str next = STR("");

        if (is_group && depth < GROUPS_MAX)
            next = regex_prefix(scope, required_group(branch, at), is_anchored, depth + 1);
        else if (is_anchored)
            next = take_literal(branch, &at);
        memcpy(prefix + length, next.ptr, next.len);
        length += next.len;
        if (is_group || next.len == 0)
            break;
    }
    return str_make(prefix, length);
}

/* The whole characters with which both begin. */
static Str common_prefix(Str a, Str b)
{
    size_t length = 0;

    while (length < MIN(a.len, b.len) && a.ptr[length] == b.ptr[length])
        length++;
    while (length > 0 && length < a.len && ((uint8_t)a.ptr[length] & 0xc0) == 0x80)
        length--;
    return str_make(a.ptr, length);
}

/* What the prefixes of all alternatives have in common. */
static Str regex_prefix(Scope *scope, Str pattern, bool is_anchored, uint32_t depth)
{
    Str common = STR("");

    if (pattern.len == 0 || memchr(pattern.ptr, '|', pattern.len) == NULL)
        return branch_prefix(scope, pattern, is_anchored, depth);
    for (size_t at = 0; at <= pattern.len;) {
        size_t end = branch_end(pattern, at);

        if (end == NOT_FOUND || has_at(pattern, end, ")"))
            return STR("");
        Str own = branch_prefix(scope, str_make(pattern.ptr + at, end - at), is_anchored, depth);

        common = at == 0 ? own : common_prefix(common, own);
        if (common.len == 0)
            break;
        at = end + 1;
    }
    return common;
}

Str key_pattern_prefix(Scope *scope, PrefixKind kind, Str pattern)
{
    if (kind != PREFIX_LIKE)
        return kind == PREFIX_REGEX ? regex_prefix(scope, pattern, false, 0) : pattern;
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
