// SPDX-License-Identifier: Apache-2.0
//
// See key_ranges.h. Ranges are gathered as they come; when they are many, they are sorted, those
// that touch become one, and the result moves into a fresh scope, so that memory stays bounded.
#include "txn/key_ranges.h"

#include "base/array.h"
#include "base/memory.h"

#include <stdlib.h>

#define RANGES_MAX 8192u

/* [low, high) as in KeyRange. */
typedef struct Range {
    RelationId relation;
    KeyRange keys;
} Range;

struct KeyRanges {
    Scope *scope; /* NULL: packed, all of it is one piece of memory */
    ARRAY(Range) ranges;
    uint32_t count_max; /* of ranges, before they are compacted */
    size_t bytes;       /* of their keys */
    uint32_t marked;    /* ranges before the mark; UINT32_MAX: it is gone */
};

KeyRanges *key_ranges_new(void)
{
    KeyRanges *set = mem_alloc_zero(sizeof *set);

    set->scope = scope_open(NULL, "key ranges");
    set->count_max = RANGES_MAX;
    return set;
}

void key_ranges_free(KeyRanges *set)
{
    if (set == NULL)
        return;
    if (set->scope)
        scope_close(set->scope);
    mem_free(set);
}

size_t key_ranges_bytes(const KeyRanges *set)
{
    return sizeof *set + set->bytes + set->ranges.cap * sizeof(Range);
}

static int by_low(const void *a, const void *b)
{
    const Range *x = a;
    const Range *y = b;

    if (x->relation != y->relation)
        return x->relation < y->relation ? -1 : 1;
    return str_compare(x->keys.low, y->keys.low);
}

/* REQUIRES: `next` begins at or behind `range`, in the same relation. */
static void extend(Range *range, const Range *next)
{
    if (!range->keys.has_high)
        return;
    if (!next->keys.has_high || str_compare(next->keys.high, range->keys.high) > 0) {
        range->keys.high = next->keys.high;
        range->keys.has_high = next->keys.has_high;
    }
}

static bool touches(const Range *range, const Range *next)
{
    return range->relation == next->relation &&
           (!range->keys.has_high || str_compare(next->keys.low, range->keys.high) <= 0);
}

void key_ranges_mark(KeyRanges *set)
{
    set->marked = set->ranges.count;
}

bool key_ranges_rewind(KeyRanges *set)
{
    if (set->marked == UINT32_MAX)
        return false;
    set->ranges.count = set->marked;
    return true;
}

void key_ranges_settle(KeyRanges *set)
{
    Range *ranges = set->ranges.data;
    uint32_t kept = 0;

    set->marked = UINT32_MAX;
    if (set->ranges.count < 2)
        return;
    qsort(ranges, set->ranges.count, sizeof *ranges, by_low);
    for (uint32_t i = 1; i < set->ranges.count; i++) {
        if (touches(&ranges[kept], &ranges[i]))
            extend(&ranges[kept], &ranges[i]);
        else
            ranges[++kept] = ranges[i];
    }
    set->ranges.count = kept + 1;
}

/* Each two neighbours become one range. REQUIRES: settled. */
static void join_neighbours(KeyRanges *set)
{
    Range *ranges = set->ranges.data;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < set->ranges.count; kept++) {
        ranges[kept] = ranges[i++];
        if (i < set->ranges.count && ranges[i].relation == ranges[kept].relation)
            extend(&ranges[kept], &ranges[i++]);
    }
    set->ranges.count = kept;
}

static void push(KeyRanges *set, RelationId relation, KeyRange keys)
{
    Range range = {relation, keys};

    /* A point's bounds are one piece of memory: the high one is a byte longer. */
    if (keys.has_high && keys.low.ptr == keys.high.ptr) {
        range.keys.high = str_copy(set->scope, keys.high);
        range.keys.low = str_make(range.keys.high.ptr, keys.low.len);
    } else {
        range.keys.low = str_copy(set->scope, keys.low);
        range.keys.high = keys.has_high ? str_copy(set->scope, keys.high) : (Str){0};
    }
    set->bytes += keys.low.len + keys.high.len;
    array_push(set->scope, &set->ranges, range);
}

static void compact(KeyRanges *set)
{
    KeyRanges old;

    key_ranges_settle(set);
    if (set->ranges.count > RANGES_MAX / 2)
        join_neighbours(set);
    old = *set;
    *set = (KeyRanges){.scope = scope_open(NULL, "key ranges"), .marked = UINT32_MAX};
    for (uint32_t i = 0; i < old.ranges.count; i++)
        push(set, old.ranges.data[i].relation, old.ranges.data[i].keys);
    /* One range a relation is the least there can be. */
    set->count_max = MAX(RANGES_MAX, 2 * set->ranges.count);
    scope_close(old.scope);
}

void key_ranges_add(KeyRanges *set, RelationId relation, KeyRange range)
{
    if (set->ranges.count) {
        const Range *last = &array_last(&set->ranges);
        if (last->relation == relation && str_equal(last->keys.low, range.low) &&
            last->keys.has_high == range.has_high &&
            (!range.has_high || str_equal(last->keys.high, range.high)))
            return;
    }
    if (set->ranges.count >= set->count_max)
        compact(set);
    push(set, relation, range);
}

void key_ranges_add_key(KeyRanges *set, RelationId relation, Str key)
{
    char small[256];
    char *bytes = key.len < sizeof small ? small : mem_alloc(key.len + 1);

    /* The least key behind `key` is one with a zero byte more. */
    if (key.len)
        memcpy(bytes, key.ptr, key.len);
    bytes[key.len] = 0;
    key_ranges_add(set, relation, (KeyRange){{bytes, key.len}, {bytes, key.len + 1}, true});
    if (bytes != small)
        mem_free(bytes);
}

static Str pack_bytes(char **to, Str key)
{
    Str packed = {*to, key.len};

    if (key.len)
        memcpy(*to, key.ptr, key.len);
    *to += key.len;
    return packed;
}

KeyRanges *key_ranges_pack(KeyRanges *set)
{
    uint32_t count = set->ranges.count;
    KeyRanges *packed = mem_alloc(sizeof *packed + count * sizeof(Range) + set->bytes);
    Range *ranges = (Range *)(packed + 1);
    char *to = (char *)(ranges + count);

    *packed = (KeyRanges){.bytes = set->bytes, .ranges = {ranges, count, count}};
    for (uint32_t i = 0; i < count; i++) {
        ranges[i] = set->ranges.data[i];
        ranges[i].keys.low = pack_bytes(&to, ranges[i].keys.low);
        ranges[i].keys.high = pack_bytes(&to, ranges[i].keys.high);
    }
    key_ranges_free(set);
    return packed;
}

/* REQUIRES: settled. */
static bool meets_range(const KeyRanges *set, const Range *range)
{
    uint32_t low = 0;
    uint32_t high = set->ranges.count;

    /* The first that ends behind the range's start. */
    while (low < high) {
        uint32_t at = low + (high - low) / 2;
        const Range *other = &set->ranges.data[at];
        bool before = other->relation < range->relation ||
                      (other->relation == range->relation && other->keys.has_high &&
                       str_compare(other->keys.high, range->keys.low) <= 0);
        if (before)
            low = at + 1;
        else
            high = at;
    }
    if (low == set->ranges.count)
        return false;
    const Range *other = &set->ranges.data[low];
    return other->relation == range->relation &&
           (!range->keys.has_high || str_compare(other->keys.low, range->keys.high) < 0);
}

bool key_ranges_meet_settled(const KeyRanges *set, const KeyRanges *settled)
{
    for (uint32_t i = 0; i < set->ranges.count; i++) {
        if (meets_range(settled, &set->ranges.data[i]))
            return true;
    }
    return false;
}

bool key_ranges_meet(const KeyRanges *a, const KeyRanges *b)
{
    return a->ranges.count < b->ranges.count ? key_ranges_meet_settled(a, b)
                                             : key_ranges_meet_settled(b, a);
}

bool key_ranges_contain(const KeyRanges *set, RelationId relation, Str key)
{
    for (uint32_t i = 0; i < set->ranges.count; i++) {
        const Range *range = &set->ranges.data[i];
        if (range->relation == relation && str_compare(range->keys.low, key) <= 0 &&
            (!range->keys.has_high || str_compare(key, range->keys.high) < 0))
            return true;
    }
    return false;
}

uint32_t key_ranges_count(const KeyRanges *set)
{
    return set->ranges.count;
}

KeyRange key_ranges_at(const KeyRanges *set, uint32_t at, RelationId *relation)
{
    *relation = set->ranges.data[at].relation;
    return set->ranges.data[at].keys;
}

/* --- as bytes -------------------------------------------------------------------------------- */

/* A range's beginning; its keys' bytes follow. */
typedef struct RangeImage {
    uint32_t relation;
    uint32_t low_bytes;
    uint32_t high_bytes; /* UINT32_MAX: it has no end */
} RangeImage;
static_assert(sizeof(RangeImage) == 12, "part of a prepared transaction's row");

void key_ranges_write(const KeyRanges *set, StrBuf *to)
{
    strbuf_append(to, &set->ranges.count, sizeof set->ranges.count);
    for (uint32_t i = 0; i < set->ranges.count; i++) {
        const Range *range = &set->ranges.data[i];
        RangeImage image = {
            .relation = range->relation,
            .low_bytes = (uint32_t)range->keys.low.len,
            .high_bytes = range->keys.has_high ? (uint32_t)range->keys.high.len : UINT32_MAX,
        };
        strbuf_append(to, &image, sizeof image);
        strbuf_append_str(to, range->keys.low);
        if (range->keys.has_high)
            strbuf_append_str(to, range->keys.high);
    }
}

/* Takes `bytes` off the front; false if there are fewer. */
static bool take(Str *from, void *to, size_t bytes)
{
    if (from->len < bytes)
        return false;
    memcpy(to, from->ptr, bytes);
    *from = str_make(from->ptr + bytes, from->len - bytes);
    return true;
}

bool key_ranges_read(KeyRanges *set, Str *from)
{
    RangeImage image;
    uint32_t count;

    if (!take(from, &count, sizeof count))
        return false;
    for (uint32_t i = 0; i < count; i++) {
        if (!take(from, &image, sizeof image))
            return false;
        bool has_high = image.high_bytes != UINT32_MAX;
        size_t high_bytes = has_high ? image.high_bytes : 0;
        if (from->len < image.low_bytes + high_bytes)
            return false;
        KeyRange keys = {
            {from->ptr, image.low_bytes}, {from->ptr + image.low_bytes, high_bytes}, has_high};
        key_ranges_add(set, image.relation, keys);
        *from = str_make(from->ptr + image.low_bytes + high_bytes,
                         from->len - image.low_bytes - high_bytes);
    }
    key_ranges_settle(set);
    return true;
}
