// SPDX-License-Identifier: Apache-2.0
//
// Reads, builds, validates and orders agtype values; see agtype.h.
// Comparison, hash and sort key agree (TYPES-1). Recursion is bounded by AG_DEPTH_MAX.
#include "types/graph/agtype.h"

#include "base/hash.h"
#include "types/float.h"
#include "types/graph/long_float.h"

#include <limits.h>
#include <math.h>
#include <stdlib.h>

#define TAG(kind) ((char)(0x10 | (kind)))

static uint32_t u32_at(const char *at)
{
    uint32_t value;

    memcpy(&value, at, sizeof value);
    return value;
}

static size_t value_bytes(Str from)
{
    switch (ag_is_long_float(from) ? AG_STRING : ag_kind(from)) {
    case AG_NULL: return 1;
    case AG_BOOL: return 2;
    case AG_INT:
    case AG_FLOAT: return 9;
    case AG_STRING: return 5 + (size_t)u32_at(from.ptr + 1);
    default: return AG_HEADER_BYTES + (size_t)u32_at(from.ptr + 1);
    }
}

static unsigned depth_of(Str value)
{
    return ag_kind(value) < AG_STRING ? (uint8_t)value.ptr[9] : 0;
}

bool ag_next(Str *items, Str *out)
{
    if (items->len == 0)
        return false;
    *out = str_make(items->ptr, value_bytes(*items));
    *items = str_make(items->ptr + out->len, items->len - out->len);
    return true;
}

int64_t ag_int(Str value)
{
    int64_t number;

    if (ag_kind(value) == AG_BOOL)
        return value.ptr[1];
    memcpy(&number, value.ptr + 1, sizeof number);
    return number;
}

double ag_float(Str value)
{
    double number;

    if (ag_kind(value) == AG_INT)
        return (double)ag_int(value);
    if (ag_is_long_float(value))
        return float_parse(ag_string(value), &number) == FLOAT_OK ? number : NAN;
    memcpy(&number, value.ptr + 1, sizeof number);
    return number;
}

uint32_t ag_count(Str container)
{
    return u32_at(container.ptr + 5);
}

Str ag_item(Str container, uint64_t at)
{
    for (Str items = ag_items(container), item; ag_next(&items, &item); at--) {
        if (at == 0)
            return item;
    }
    return AG_NULL_VALUE;
}

Str ag_member(Str map, Str key)
{
    for (Str items = ag_items(map), name, value;
         ag_next(&items, &name) && ag_next(&items, &value);) {
        if (str_equal(ag_string(name), key))
            return value;
    }
    return AG_NULL_VALUE;
}

bool ag_contains(Str list, Str value)
{
    for (Str items = ag_items(list), item; ag_next(&items, &item);) {
        if (ag_compare(item, value) == 0)
            return true;
    }
    return false;
}

const char *ag_kind_name(AgKind kind)
{
    static const char *const names[] = {"map",    "node",    "relationship", "list",  "path",
                                        "string", "boolean", "integer",      "float", "null"};
    return names[kind];
}

// --- building -----------------------------------------------------------------------------------

static void put_tagged(StrBuf *out, AgKind kind, const void *bytes, size_t count)
{
    strbuf_append_char(out, TAG(kind));
    strbuf_append(out, bytes, count);
}

void ag_put_bool(StrBuf *out, bool value)
{
    put_tagged(out, AG_BOOL, &value, 1);
}

void ag_put_int(StrBuf *out, int64_t value)
{
    put_tagged(out, AG_INT, &value, sizeof value);
}

void ag_put_float(StrBuf *out, double value)
{
    put_tagged(out, AG_FLOAT, &value, sizeof value);
}

void ag_put_string(StrBuf *out, Str text)
{
    put_tagged(out, AG_STRING, &(uint32_t){(uint32_t)text.len}, 4);
    strbuf_append_str(out, text);
}

size_t ag_open(StrBuf *out, AgKind kind)
{
    put_tagged(out, kind, (char[AG_HEADER_BYTES]){0}, AG_HEADER_BYTES - 1);
    return out->len - AG_HEADER_BYTES;
}

void ag_close(StrBuf *out, size_t opened)
{
    Str items = ag_items(str_make(out->ptr + opened, out->len - opened)), item;
    uint32_t header[2] = {(uint32_t)items.len, 0};
    unsigned depth = 0;

    for (; ag_next(&items, &item); header[1]++)
        depth = MAX(depth, depth_of(item));
    memcpy(out->ptr + opened + 1, header, sizeof header);
    out->ptr[opened + 9] = (char)MIN(depth + 1, UINT8_MAX);
}

typedef struct Pair {
    Str key, value;
} Pair;

static int compare_keys(Str a, Str b)
{
    return a.len != b.len ? (a.len > b.len ? 1 : -1) : memcmp(a.ptr, b.ptr, a.len);
}

static int compare_pairs(const void *left, const void *right)
{
    const Pair *a = left, *b = right;
    int order = compare_keys(a->key, b->key);

    return order ? order : (a->key.ptr > b->key.ptr) - (a->key.ptr < b->key.ptr);
}

void ag_put_map(StrBuf *out, Str pairs, bool drop_nulls)
{
    StrBuf room = {0};
    size_t opened = ag_open(out, AG_MAP);

    for (Pair pair; ag_next(&pairs, &pair.key) && ag_next(&pairs, &pair.value);)
        strbuf_append(&room, &pair, sizeof pair);
    Pair *all = (void *)room.ptr;
    size_t count = room.len / sizeof *all;
    if (count > 1)
        qsort(all, count, sizeof *all, compare_pairs);
    for (size_t i = 0; i < count; i++) {
        if ((i + 1 < count && str_equal(all[i].key, all[i + 1].key)) ||
            (drop_nulls && ag_is_null(all[i].value)))
            continue;
        strbuf_append(out, all[i].key.ptr, all[i].key.len + all[i].value.len);
    }
    ag_close(out, opened);
    strbuf_free(&room);
}

Status ag_keep(Ctx *ctx, Scope *scope, Str value, Str *out)
{
    Status st = OK;
    void *bytes;

    if (value.len > AG_BYTES_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "agtype value exceeds %zu MB", AG_BYTES_MAX >> 20);
    if (depth_of(value) > AG_DEPTH_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "agtype value is nested more than %d levels deep",
             AG_DEPTH_MAX);
    TRY(scope_alloc_data(ctx, scope, value.len, &bytes));
    memcpy(bytes, value.ptr, value.len);
    *out = str_make(bytes, value.len);
done:
    return st;
}

// --- validation ---------------------------------------------------------------------------------

static unsigned kinds_of_item(AgKind container, uint32_t at)
{
    switch (container) {
    case AG_MAP: return at % 2 ? UINT_MAX : IS_STRING;
    case AG_LIST: return UINT_MAX;
    case AG_PATH: return at % 2 ? IS_EDGE : IS_VERTEX;
    default:
        return at == AG_PROPERTIES    ? IS_MAP | 1 << AG_NULL
               : at != AG_LABELS      ? IS_INT
               : container == AG_EDGE ? IS_STRING
                                      : IS_LIST;
    }
}

/* Takes a well-formed value off *rest. */
static bool take_valid(Str *rest, unsigned kinds, unsigned depth_max)
{
    Str value;

    if (rest->len >= 5 && ag_is_long_float(*rest))
        return (kinds & IS_FLOAT) && value_bytes(*rest) <= rest->len && ag_next(rest, &value) &&
               long_float_is_valid(ag_string(value));
    if (rest->len == 0 || (uint8_t)rest->ptr[0] >> 4 != 1 || ag_kind(*rest) > AG_NULL ||
        !ag_is(*rest, kinds) || (ag_kind(*rest) <= AG_STRING && rest->len < 5) ||
        value_bytes(*rest) > rest->len || !ag_next(rest, &value))
        return false;
    AgKind kind = ag_kind(value);
    if (kind >= AG_STRING)
        return kind != AG_STRING || str_utf8_valid(ag_string(value), &(size_t){0});
    uint32_t count = 0;
    if (depth_of(value) == 0 || depth_of(value) > depth_max)
        return false;
    for (Str items = ag_items(value); items.len; count++) {
        if (!take_valid(&items, kinds_of_item(kind, count), depth_of(value) - 1))
            return false;
    }
    if (count != ag_count(value) || (kind == AG_VERTEX && count != 3))
        return false;
    for (Str labels = kind == AG_VERTEX ? ag_items(ag_item(value, AG_LABELS)) : STR(""), label;
         ag_next(&labels, &label);) {
        if (ag_kind(label) != AG_STRING)
            return false;
    }
    return kind == AG_EDGE  ? count == 5
           : kind == AG_MAP ? count % 2 == 0
                            : kind != AG_PATH || count % 2;
}

bool ag_is_valid(Str bytes)
{
    return take_valid(&bytes, UINT_MAX, AG_DEPTH_MAX) && bytes.len == 0;
}

// --- order --------------------------------------------------------------------------------------

/* A number as the nearest double and the integer's distance from it: exact for both kinds. */
typedef struct NumberKey {
    uint64_t nearest; /* in unsigned order, NaN last */
    uint16_t rest;
    bool is_between; /* a long float above `rest`, which its digits order further */
} NumberKey;

static NumberKey number_key(Str value)
{
    double x = ag_float(value);
    LongPlace place = {0};
    uint64_t bits;

    if (ag_kind(value) == AG_INT)
        place.rest = (int64_t)(ag_int(value) - (int128_t)x);
    else if (ag_is_long_float(value))
        place = long_float_place(value);
    x = x == 0 ? 0 : x;
    memcpy(&bits, &x, sizeof bits);
    bits = isnan(x) ? UINT64_MAX : bits >> 63 ? ~bits : bits | UINT64_C(1) << 63;
    return (NumberKey){bits, (uint16_t)(place.rest + 0x8000), place.is_between};
}

static int compare_numbers(Str a, Str b)
{
    NumberKey x = number_key(a), y = number_key(b);
    StrBuf left = {0}, right = {0};

    if (x.nearest != y.nearest)
        return x.nearest > y.nearest ? 1 : -1;
    if (x.rest != y.rest)
        return x.rest - y.rest;
    if (!x.is_between || !y.is_between)
        return x.is_between - y.is_between;
    long_float_sort_key(&left, a);
    long_float_sort_key(&right, b);
    int order = str_compare(strbuf_str(&left), strbuf_str(&right));
    strbuf_free(&left);
    strbuf_free(&right);
    return order;
}

static int rank_of(Str value)
{
    return ag_kind(value) == AG_FLOAT ? AG_INT : (int)ag_kind(value);
}

int ag_compare(Str a, Str b)
{
    if (rank_of(a) != rank_of(b))
        return rank_of(a) - rank_of(b);
    switch (ag_kind(a)) {
    case AG_NULL: return 0;
    case AG_BOOL: return (int)(ag_int(a) - ag_int(b));
    case AG_STRING: return str_compare(ag_string(a), ag_string(b));
    case AG_VERTEX:
    case AG_EDGE: return ag_compare(ag_item(a, AG_ID), ag_item(b, AG_ID));
    case AG_INT:
    case AG_FLOAT: return compare_numbers(a, b);
    default: break;
    }
    Str left = ag_items(a), right = ag_items(b), x, y;
    while (ag_next(&left, &x) && ag_next(&right, &y)) {
        int order = ag_compare(x, y);
        if (order)
            return order;
    }
    return (ag_count(a) > ag_count(b)) - (ag_count(a) < ag_count(b));
}

uint64_t ag_hash(Str value)
{
    uint64_t hash = (uint64_t)rank_of(value);

    if (ag_is(value, IS_NUMBER))
        return hash_u64(number_key(value).nearest + number_key(value).rest);
    if (ag_is(value, IS_ENTITY))
        return ag_hash(ag_item(value, AG_ID));
    if (ag_kind(value) >= AG_STRING)
        return hash_str(value);
    for (Str items = ag_items(value), item; ag_next(&items, &item);)
        hash = hash_combine(hash, ag_hash(item));
    return hash_u64(hash);
}

void ag_sort_key(StrBuf *out, Str value)
{
    strbuf_append_char(out, (char)(rank_of(value) + 1));
    if (ag_is(value, IS_NUMBER)) {
        NumberKey key = number_key(value);
        strbuf_append(out, &(uint64_t){__builtin_bswap64(key.nearest)}, 8);
        strbuf_append(out, &(uint16_t){__builtin_bswap16(key.rest)}, 2);
        if (key.is_between)
            long_float_sort_key(out, value);
    } else if (ag_is(value, IS_ENTITY)) {
        ag_sort_key(out, ag_item(value, AG_ID));
    } else if (ag_kind(value) == AG_BOOL) {
        strbuf_append_char(out, value.ptr[1]);
    } else if (ag_kind(value) == AG_STRING) {
        strbuf_append_str(out, ag_string(value));
        strbuf_append_char(out, 0);
    } else if (!ag_is_null(value)) {
        for (Str items = ag_items(value), item; ag_next(&items, &item);)
            ag_sort_key(out, item);
        strbuf_append_char(out, 0);
    }
}
