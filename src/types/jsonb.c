// SPDX-License-Identifier: Apache-2.0
//
// Reading jsonb: parts, look-ups, order, hashes, containment, text. Walks recurse; the builder sees
// to it that no value is too deep for them. See jsonb.h.
#include "types/jsonb_int.h"

#include "base/hash.h"
#include "types/numeric.h"

typedef struct Container {
    uint32_t width;
    uint32_t count;
    const char *ends;
    const char *payload;
} Container;

static inline uint32_t get(const char *at, uint32_t width)
{
    uint32_t value = 0;

    if (LIKELY(width == 1))
        return (uint8_t)*at;
    if (width == 2)
        return (uint8_t)at[0] | (uint32_t)(uint8_t)at[1] << 8;
    memcpy(&value, at, sizeof value);
    return value;
}

static inline JsonTag tag_of(Str value)
{
    ASSERT(value.len > 0);
    return (JsonTag)(value.ptr[0] & 15);
}

static ALWAYS_INLINE Container open_container(Str value)
{
    Container c = {.width = 1u << ((unsigned char)value.ptr[0] >> 4)};
    uint32_t ends;

    c.count = get(value.ptr + JSONB_HEAD_BYTES, c.width);
    c.ends = value.ptr + JSONB_HEAD_BYTES + c.width;
    ends = tag_of(value) == TAG_OBJECT ? 2 * c.count : c.count;
    c.payload = c.ends + (size_t)ends * c.width;
    return c;
}

/* Part number `at`, keys and values counted together. */
static ALWAYS_INLINE Str part(const Container *c, uint32_t at)
{
    uint32_t start = at ? get(c->ends + (size_t)(at - 1) * c->width, c->width) : 0;

    return (Str){c->payload + start, get(c->ends + (size_t)at * c->width, c->width) - start};
}

JsonKind jsonb_kind(Str value)
{
    static const JsonKind kinds[] = {
        [TAG_NULL] = JSON_NULL,    [TAG_STRING] = JSON_STRING, [TAG_NUMBER] = JSON_NUMBER,
        [TAG_FALSE] = JSON_BOOL,   [TAG_TRUE] = JSON_BOOL,     [TAG_ARRAY] = JSON_ARRAY,
        [TAG_OBJECT] = JSON_OBJECT};

    return kinds[tag_of(value)];
}

bool jsonb_bool(Str value)
{
    return tag_of(value) == TAG_TRUE;
}

Str jsonb_string(Str value)
{
    return (Str){value.ptr + 1, value.len - 1};
}

Numeric jsonb_number(Str value)
{
    int128_t coefficient = value.ptr[value.len - 1] < 0 ? -1 : 0;

    if (value.len > 2 + sizeof coefficient) { /* a long number is stored as its text */
        Numeric number = {0};
        numeric_view_long(str_make(value.ptr + 1, value.len - 1), &number);
        return number;
    }
    memcpy(&coefficient, value.ptr + 2, value.len - 2);
    return numeric_from_scaled(coefficient, (int8_t)value.ptr[1]);
}

uint32_t jsonb_count(Str value)
{
    return tag_of(value) >= TAG_ARRAY ? open_container(value).count : 0;
}

Str jsonb_at(Str value, uint32_t at)
{
    Container c = open_container(value);

    ASSERT(at < c.count);
    return part(&c, tag_of(value) == TAG_OBJECT ? c.count + at : at);
}

Str jsonb_key_at(Str object, uint32_t at)
{
    Container c = open_container(object);

    ASSERT(at < c.count);
    return part(&c, at);
}

bool jsonb_find(Str object, Str key, uint32_t *at)
{
    Container c = open_container(object);
    uint32_t low = 0;
    uint32_t high = c.count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        int order = jsonb_key_order(part(&c, middle), key);
        if (order == 0) {
            *at = middle;
            return true;
        }
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return false;
}

/* Keys are short: two overlapping loads are faster than a call of memcmp. */
static ALWAYS_INLINE bool same_bytes(Str a, Str b)
{
    if (a.len != b.len || a.len < 4 || a.len > 8)
        return str_equal(a, b);
    return memcmp(a.ptr, b.ptr, 4) == 0 && memcmp(a.ptr + a.len - 4, b.ptr + a.len - 4, 4) == 0;
}

Str jsonb_member(Str value, Str key, uint32_t *hint)
{
    if (tag_of(value) != TAG_OBJECT)
        return (Str){0};
    Container c = open_container(value);
    if ((*hint < c.count && same_bytes(part(&c, *hint), key)) || jsonb_find(value, key, hint))
        return part(&c, c.count + *hint);
    return (Str){0};
}

bool jsonb_integer(Str value, int64_t *out)
{
    uint64_t bits = (int8_t)value.ptr[value.len - 1] < 0 ? UINT64_MAX : 0;

    if (tag_of(value) != TAG_NUMBER || value.len > 2 + sizeof bits || value.ptr[1] != 0)
        return false;
    for (size_t i = value.len; i > 2; i--)
        bits = bits << 8 | (uint8_t)value.ptr[i - 1];
    *out = (int64_t)bits;
    return true;
}

/* --- order, hashes --- */

static int compare_nested(Str a, Str b)
{
    JsonKind kind = jsonb_kind(a);
    int order = 0;

    if (kind != jsonb_kind(b))
        return kind > jsonb_kind(b) ? 1 : -1;
    switch (kind) {
    case JSON_NULL: return 0;
    case JSON_BOOL: return (int)jsonb_bool(a) - (int)jsonb_bool(b);
    case JSON_STRING: return str_compare(jsonb_string(a), jsonb_string(b));
    case JSON_NUMBER: {
        Numeric x = jsonb_number(a);
        Numeric y = jsonb_number(b);
        return numeric_compare(&x, &y);
    }
    case JSON_ARRAY:
    case JSON_OBJECT: break;
    }
    Container x = open_container(a);
    Container y = open_container(b);
    if (x.count != y.count)
        return x.count > y.count ? 1 : -1;
    for (uint32_t i = 0; i < x.count && order == 0; i++) {
        if (kind == JSON_OBJECT)
            order = str_compare(part(&x, i), part(&y, i));
        uint32_t at = kind == JSON_OBJECT ? x.count + i : i;
        if (order == 0)
            order = compare_nested(part(&x, at), part(&y, at));
    }
    return order;
}

int jsonb_compare(Str a, Str b)
{
    bool a_scalar = jsonb_kind(a) < JSON_ARRAY;
    bool b_scalar = jsonb_kind(b) < JSON_ARRAY;

    if (a_scalar == b_scalar)
        return compare_nested(a, b);
    /* A scalar is an array of one, and less than any other such array. */
    Str other = a_scalar ? b : a;
    int order = jsonb_kind(other) == JSON_ARRAY && jsonb_count(other) == 0 ? 1 : -1;
    return a_scalar ? order : -order;
}

uint64_t jsonb_hash(Str value)
{
    JsonKind kind = jsonb_kind(value);
    uint64_t hash = hash_u64((uint64_t)kind + 1);
    Numeric number;

    switch (kind) {
    case JSON_NULL: return hash;
    case JSON_BOOL: return hash_combine(hash, jsonb_bool(value));
    case JSON_STRING: return hash_combine(hash, hash_memory(value.ptr, value.len));
    case JSON_NUMBER:
        number = jsonb_number(value);
        return hash_combine(hash, numeric_hash(&number));
    case JSON_ARRAY:
    case JSON_OBJECT: break;
    }
    Container c = open_container(value);
    for (uint32_t i = 0; i < c.count; i++) {
        Str key = part(&c, i);
        if (kind == JSON_OBJECT)
            hash = hash_combine(hash, hash_memory(key.ptr, key.len));
        hash = hash_combine(hash, jsonb_hash(part(&c, kind == JSON_OBJECT ? c.count + i : i)));
    }
    return hash;
}

/* --- containment --- */

static bool contains_nested(Ctx *ctx, Str a, Str b);

static bool array_has(Ctx *ctx, Str array, Str wanted)
{
    Container c = open_container(array);

    if (ctx_charge(ctx, array.len) != OK)
        return false;
    for (uint32_t i = 0; i < c.count; i++) {
        if (contains_nested(ctx, part(&c, i), wanted))
            return true;
    }
    return false;
}

static bool contains_nested(Ctx *ctx, Str a, Str b)
{
    uint32_t at;

    if (tag_of(b) == TAG_STRING)
        return same_bytes(a, b);
    if (jsonb_kind(a) != jsonb_kind(b))
        return false;
    if (jsonb_kind(a) < JSON_ARRAY)
        return compare_nested(a, b) == 0;
    Container c = open_container(b);
    for (uint32_t i = 0; i < c.count; i++) {
        if (jsonb_kind(a) == JSON_ARRAY) {
            if (!array_has(ctx, a, part(&c, i)))
                return false;
        } else if (!jsonb_find(a, part(&c, i), &at) ||
                   !contains_nested(ctx, jsonb_at(a, at), part(&c, c.count + i))) {
            return false;
        }
    }
    return true;
}

bool jsonb_contains(Ctx *ctx, Str a, Str b)
{
    if (jsonb_kind(a) == JSON_ARRAY && jsonb_kind(b) < JSON_ARRAY)
        return array_has(ctx, a, b);
    return contains_nested(ctx, a, b);
}

/* --- text --- */

static void break_line(StrBuf *out, uint32_t depth)
{
    strbuf_append_char(out, '\n');
    memset(strbuf_reserve(out, 4 * (size_t)depth), ' ', 4 * (size_t)depth);
    out->len += 4 * (size_t)depth;
}

/* It ends early if `ctx`, which may be NULL, is cancelled. */
static void print_value(Ctx *ctx, StrBuf *out, Str value, bool pretty, uint32_t depth)
{
    JsonKind kind = jsonb_kind(value);
    Numeric number;

    switch (kind) {
    case JSON_NULL: strbuf_append_c(out, "null"); return;
    case JSON_BOOL: strbuf_append_c(out, jsonb_bool(value) ? "true" : "false"); return;
    case JSON_STRING: json_append_string(out, jsonb_string(value)); return;
    case JSON_NUMBER:
        number = jsonb_number(value);
        numeric_print(out, &number);
        return;
    case JSON_ARRAY:
    case JSON_OBJECT: break;
    }
    Container c = open_container(value);
    strbuf_append_char(out, kind == JSON_OBJECT ? '{' : '[');
    for (uint32_t i = 0; i < c.count; i++) {
        if (ctx && ctx_check_cancel(ctx) != OK)
            return;
        if (i)
            strbuf_append_c(out, pretty ? "," : ", ");
        if (pretty)
            break_line(out, depth + 1);
        if (kind == JSON_OBJECT) {
            json_append_string(out, part(&c, i));
            strbuf_append_c(out, ": ");
        }
        print_value(ctx, out, part(&c, kind == JSON_OBJECT ? c.count + i : i), pretty, depth + 1);
    }
    if (pretty)
        break_line(out, depth);
    strbuf_append_char(out, kind == JSON_OBJECT ? '}' : ']');
}

void jsonb_print(StrBuf *out, Str value, bool pretty)
{
    print_value(NULL, out, value, pretty, 0);
}

Status jsonb_print_cancellable(Ctx *ctx, StrBuf *out, Str value, bool pretty)
{
    print_value(ctx, out, value, pretty, 0);
    return ctx_check_cancel(ctx);
}
