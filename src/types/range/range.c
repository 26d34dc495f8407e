// SPDX-License-Identifier: Apache-2.0
//
// Packing, normalization and order of ranges and multiranges; see range.h.
// Any thread.
#include "types/range/range.h"

#include "base/hash.h"
#include "base/sort.h"
#include "types/compare.h"
#include "types/datetime.h"
#include "types/key.h"
#include "types/numeric.h"

enum { BOUND_INCLUSIVE = 1, BOUND_INFINITE = 2, BOUND_STARTS_LINK = 4 };

/* A link is spread over the upper halves of the flags of a block's bounds, lowest bits first. */
enum { LINK_PART_BITS = 4, BLOCK_BOUNDS = 32 / LINK_PART_BITS, BLOCK_SPANS = BLOCK_BOUNDS / 2 };

Oid range_type_over(Oid subtype)
{
    uint32_t count;
    const TypeInfo *types = type_rows(&count);

    if (user_range_bound_type(subtype) && type_info(subtype)->ops == &range_ops)
        return subtype + RANGE_MULTIRANGE_DELTA;
    for (uint32_t i = 0; subtype && i < count; i++) {
        if (types[i].subtype == subtype)
            return types[i].oid;
    }
    return OID_INVALID;
}

RangeReader range_read(Str bytes)
{
    RangeReader reader = {.rest = {bytes.ptr + sizeof(Oid), bytes.len - sizeof(Oid)}};

    memcpy(&reader.bound_type, bytes.ptr, sizeof(Oid));
    return reader;
}

static RangeBound read_bound(RangeReader *reader, bool is_lower)
{
    const char *at = reader->rest.ptr;
    RangeBound bound = {{.type = sql_type(reader->bound_type), .is_null = *at & BOUND_INFINITE},
                        *at & BOUND_INCLUSIVE,
                        is_lower};
    size_t used = 1;
    uint32_t length;

    if (!bound.value.is_null) {
        memcpy(&length, at + 1, sizeof length);
        datum_from_flat_bytes(str_make(at + 1 + sizeof length, length), &bound.value);
        used += sizeof length + length;
    }
    reader->rest = str_make(at + used, reader->rest.len - used);
    return bound;
}

static void write_bound(StrBuf *out, const RangeBound *bound)
{
    Str bytes = datum_flat_bytes(&bound->value);
    uint32_t length = (uint32_t)bytes.len;

    strbuf_append_char(out, bound->value.is_null ? BOUND_INFINITE
                            : bound->inclusive   ? BOUND_INCLUSIVE
                                                 : 0);
    if (bound->value.is_null)
        return;
    strbuf_append(out, &length, sizeof length);
    strbuf_append_str(out, bytes);
}

bool range_next(RangeReader *reader, RangeSpan *out)
{
    if (reader->rest.len == 0)
        return false;
    out->lower = read_bound(reader, true);
    out->upper = read_bound(reader, false);
    return true;
}

static const char *bound_end(const char *at)
{
    uint32_t length;

    if (*at & BOUND_INFINITE)
        return at + 1;
    memcpy(&length, at + 1, sizeof length);
    return at + 1 + sizeof length + length;
}

static bool has_varying_bounds(Oid bound_type)
{
    return phys_has_payload(type_phys(sql_type(bound_type)));
}

static void move_to(RangeReader *reader, const char *at)
{
    reader->rest = str_make(at, reader->rest.len - (size_t)(at - reader->rest.ptr));
}

// --- links --------------------------------------------------------------------------------------

static char *block_end(char *at)
{
    for (int i = 0; i < BLOCK_BOUNDS; i++)
        at += bound_end(at) - at;
    return at;
}

static void write_link(char *at, const char *target)
{
    uint32_t distance = (uint32_t)(target - at);

    *at |= BOUND_STARTS_LINK;
    for (int i = 0; i < BLOCK_BOUNDS; i++) {
        *at = (char)((uint8_t)*at | distance << LINK_PART_BITS);
        distance >>= LINK_PART_BITS;
        at += bound_end(at) - at;
    }
}

/* Makes `count` blocks a binary search tree in preorder: the first one is followed by the lower
   half of the others, and links to the upper half. Returns their end.
   REQUIRES: a span follows them. */
static char *link_blocks(char *first, uint32_t count)
{
    if (count == 0)
        return first;
    uint32_t lower_count = (count - 1) / 2;
    char *upper_half = link_blocks(block_end(first), lower_count);

    write_link(first, upper_half);
    return link_blocks(upper_half, count - 1 - lower_count);
}

static bool starts_link(const RangeReader *reader)
{
    return reader->rest.len > 0 && (*reader->rest.ptr & BOUND_STARTS_LINK);
}

typedef struct Block {
    const char *next, *linked; /* spans */
} Block;

static Block read_block(const char *start)
{
    const char *at = start;
    uint32_t distance = 0;

    for (int i = 0; i < BLOCK_BOUNDS; i++) {
        distance |= (uint32_t)((uint8_t)*at >> LINK_PART_BITS) << (i * LINK_PART_BITS);
        at = bound_end(at);
    }
    return (Block){at, start + distance};
}

// --- searching ----------------------------------------------------------------------------------

/* Passes up to `count` spans, but never the last one. Only the outermost bounds can be infinite, so
   with a type of fixed width all spans between them have one size. */
static void skip_spans(RangeReader *reader, size_t count)
{
    const char *at = reader->rest.ptr, *end = at + reader->rest.len;
    bool is_fixed = !has_varying_bounds(reader->bound_type);

    while (count > 0 && at < end) {
        size_t span_bytes = (size_t)(bound_end(bound_end(at)) - at), passed = 1;

        if (at + span_bytes >= end)
            break;
        if (is_fixed && !(*at & BOUND_INFINITE))
            passed = MIN(count, (size_t)(end - at - 1) / span_bytes);
        at += passed * span_bytes;
        count -= passed;
    }
    move_to(reader, at);
}

/* The order of a stored bound's value and another, if both are plain numerics; else 0. It spares
   searches the making of a Datum. */
static int compare_numeric_at(const char *at, const char *end, const Datum *value)
{
    Numeric stored;

    if (value->type.oid != OID_NUMERIC || value->is_null || type_is_scaled(value->type) ||
        (size_t)(end - at) != 1 + sizeof(uint32_t) + sizeof stored)
        return 0;
    memcpy(&stored, end - sizeof stored, sizeof stored);
    return numeric_compare(&stored, &value->numeric);
}

/* Whether the span at `at`, which the reader has yet to pass, ends below the bound. */
static bool ends_below(const RangeReader *reader, const char *at, const RangeBound *bound)
{
    const char *upper_at = bound_end(at);
    int order = compare_numeric_at(upper_at, bound_end(upper_at), &bound->value);
    RangeReader probe = *reader;

    if (order)
        return order < 0;
    move_to(&probe, upper_at);
    RangeBound upper = read_bound(&probe, false);
    return range_compare_bounds(&upper, bound) < 0;
}

/* Stops at the last block whose first span ends below the bound, if there is one ahead. */
static void follow_links(RangeReader *reader, const RangeBound *bound)
{
    while (starts_link(reader)) {
        Block block = read_block(reader->rest.ptr);

        if (ends_below(reader, block.linked, bound))
            move_to(reader, block.linked);
        else if (block.next != block.linked && ends_below(reader, block.next, bound))
            move_to(reader, block.next);
        else
            return;
    }
}

/* The step grows until it goes too far, and is halved from then on. Where each span has to be
   stepped over, going too far is dear, so the step stays short. */
static void gallop(RangeReader *reader, const RangeBound *bound)
{
    enum { GROWTH = 8, VARYING_STEP_MAX = 64 }; /* powers of two */
    size_t step_max = has_varying_bounds(reader->bound_type) ? VARYING_STEP_MAX : SIZE_MAX;
    bool is_growing = true;

    for (size_t step = 1; step > 0 && reader->rest.len > 0;) {
        RangeReader probe = *reader;

        skip_spans(&probe, step - 1);
        if (ends_below(reader, probe.rest.ptr, bound))
            move_to(reader, bound_end(bound_end(probe.rest.ptr)));
        else
            is_growing = false;
        step = is_growing ? MIN(step * GROWTH, step_max) : step / 2;
    }
}

/* If the value has links, it takes at most a block of steps to reach one, and another after them.
 */
void range_skip_below(RangeReader *reader, const RangeBound *bound)
{
    int steps = has_varying_bounds(reader->bound_type) ? 2 * BLOCK_SPANS : 0;

    for (; steps > 0; steps--) {
        if (reader->rest.len == 0 || !ends_below(reader, reader->rest.ptr, bound))
            return;
        follow_links(reader, bound);
        move_to(reader, bound_end(bound_end(reader->rest.ptr)));
    }
    gallop(reader, bound);
}

void range_spans(Scope *scope, Str bytes, RangeSpans *out)
{
    RangeReader reader = range_read(bytes);
    RangeSpan span;

    while (range_next(&reader, &span))
        array_push(scope, out, span);
}

bool range_extent(Str bytes, RangeSpan *out)
{
    RangeReader reader = range_read(bytes);
    RangeSpan span;
    RangeReader first = reader;

    if (!range_next(&first, out))
        return false;
    if (first.rest.len == 0)
        return true;
    while (starts_link(&reader))
        move_to(&reader, read_block(reader.rest.ptr).linked);
    skip_spans(&reader, SIZE_MAX);
    if (range_next(&reader, &span))
        out->upper = span.upper;
    return true;
}

typedef struct NumberSpan {
    int64_t lower, upper;
    bool has_lower, has_upper; /* the bound is inclusive */
} NumberSpan;

static int64_t read_number(const char *at, size_t width)
{
    int32_t narrow;
    int64_t wide;

    if (width == sizeof narrow) {
        memcpy(&narrow, at, sizeof narrow);
        return narrow;
    }
    memcpy(&wide, at, sizeof wide);
    return wide;
}

static bool read_number_span(Str bytes, NumberSpan *out)
{
    RangeReader reader = range_read(bytes);
    Oid type = reader.bound_type;
    bool is_narrow = type == OID_INT4 || type == OID_DATE;
    size_t header = 1 + sizeof(uint32_t), width = is_narrow ? sizeof(int32_t) : sizeof(int64_t);

    if ((!is_narrow && type != OID_INT8 && type != OID_TIMESTAMP && type != OID_TIMESTAMPTZ) ||
        reader.rest.len != 2 * (header + width))
        return false;
    const char *lower = reader.rest.ptr, *upper = lower + header + width;
    if ((*lower & BOUND_INFINITE) || (*upper & BOUND_INFINITE))
        return false;
    *out = (NumberSpan){read_number(lower + header, width), read_number(upper + header, width),
                        *lower & BOUND_INCLUSIVE, *upper & BOUND_INCLUSIVE};
    return true;
}

static bool begins_before_end(const NumberSpan *a, const NumberSpan *b)
{
    return a->lower < b->upper || (a->lower == b->upper && a->has_lower && b->has_upper);
}

bool range_overlaps_quickly(Str a, Str b, bool *out)
{
    NumberSpan x, y;

    if (!read_number_span(a, &x) || !read_number_span(b, &y))
        return false;
    *out = begins_before_end(&x, &y) && begins_before_end(&y, &x);
    return true;
}

// --- ordering and packing -----------------------------------------------------------------------

static int infinity(const RangeBound *bound)
{
    return !bound->value.is_null ? 0 : bound->is_lower ? -1 : 1;
}

/* An exclusive bound lies just inside its value. */
static int nudge(const RangeBound *bound)
{
    return bound->inclusive ? 0 : bound->is_lower ? 1 : -1;
}

int range_compare_bounds(const RangeBound *a, const RangeBound *b)
{
    if (a->value.is_null || b->value.is_null)
        return infinity(a) - infinity(b);
    int order = datum_compare(&a->value, &b->value);
    return order ? order : nudge(a) - nudge(b);
}

bool range_bounds_touch(const RangeBound *upper, const RangeBound *lower)
{
    return upper->inclusive != lower->inclusive && datum_equal(&upper->value, &lower->value);
}

static Status canonicalize(Ctx *ctx, RangeBound *bound)
{
    Datum *value = &bound->value;
    Oid type = value->type.oid;

    bound->inclusive &= !value->is_null;
    if (value->is_null || bound->inclusive == bound->is_lower ||
        !(type == OID_INT4 || type == OID_INT8 ||
          (type == OID_DATE && date_is_finite(value->int32))))
        return OK;
    bound->inclusive = bound->is_lower;
    if (type == OID_DATE)
        return date_add_days(ctx, value->int32, 1, &value->int32);
    if (type == OID_INT4 ? __builtin_add_overflow(value->int32, 1, &value->int32)
                         : __builtin_add_overflow(value->int64, 1, &value->int64))
        return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "%s out of range",
                           type_info(type)->sql_name);
    return OK;
}

Status range_add(Ctx *ctx, Scope *scope, Oid type, RangeSpan span, RangeSpans *spans)
{
    Status st = OK;

    span.lower.is_lower = true;
    if (!span.lower.value.is_null && !span.upper.value.is_null &&
        datum_compare(&span.lower.value, &span.upper.value) > 0)
        FAIL(ctx, E_DATA_EXCEPTION,
             "range lower bound must be less than or equal to range upper bound");
    if (range_compare_bounds(&span.lower, &span.upper) > 0)
        return OK;
    if (!type_is_user(type)) {
        TRY(canonicalize(ctx, &span.lower));
        TRY(canonicalize(ctx, &span.upper));
    }
    TRY(scope_charge(ctx, scope, sizeof span));
    if (range_compare_bounds(&span.lower, &span.upper) <= 0)
        array_push(scope, spans, span);
done:
    return st;
}

static int compare_spans(const void *left, const void *right)
{
    const RangeSpan *a = left, *b = right;
    int order = range_compare_bounds(&a->lower, &b->lower);

    return order ? order : range_compare_bounds(&a->upper, &b->upper);
}

Status range_make(Ctx *ctx, Scope *scope, RangeSpans *spans, Datum *out)
{
    Status st = OK;
    Oid bound_type = range_bound_type(out->type.oid);
    bool is_long = spans->count > BATCH_ROWS_MAX;
    uint32_t kept = 0;
    StrBuf bytes;

    strbuf_init(&bytes);
    TRY(sort_array(ctx, spans->data, spans->count, sizeof *spans->data, compare_spans));
    for (uint32_t i = 0; i < spans->count; i++) {
        TRY(is_long ? ctx_check_cancel(ctx) : OK);
        RangeSpan next = spans->data[i];
        RangeBound *end = kept ? &spans->data[kept - 1].upper : NULL;
        if (end == NULL ||
            (range_compare_bounds(end, &next.lower) < 0 && !range_bounds_touch(end, &next.lower)))
            spans->data[kept++] = next;
        else if (range_compare_bounds(end, &next.upper) <= 0)
            *end = next.upper;
    }
    spans->count = kept;
    strbuf_append(&bytes, &bound_type, sizeof bound_type);
    for (uint32_t i = 0; i < kept; i++) {
        TRY(is_long ? ctx_check_cancel(ctx) : OK);
        write_bound(&bytes, &spans->data[i].lower);
        write_bound(&bytes, &spans->data[i].upper);
    }
    if (kept > 1 && has_varying_bounds(bound_type))
        link_blocks(bytes.ptr + sizeof bound_type, (kept - 1) / BLOCK_SPANS);
    TRY(type_keep_bytes(ctx, scope, strbuf_str(&bytes), out));
done:
    strbuf_free(&bytes);
    return st;
}

int range_compare(Str a, Str b)
{
    RangeReader x = range_read(a), y = range_read(b);
    RangeSpan left, right;

    for (;;) {
        bool has_left = range_next(&x, &left), has_right = range_next(&y, &right);
        int order = has_left && has_right ? compare_spans(&left, &right) : has_left - has_right;
        if (order || !has_left)
            return order;
    }
}

uint64_t range_hash(Str bytes)
{
    RangeReader reader = range_read(bytes);
    uint64_t hash = 0;
    RangeSpan span;

    while (range_next(&reader, &span))
        hash = hash_combine(hash_combine(hash, datum_hash(&span.lower.value)),
                            datum_hash(&span.upper.value));
    return hash;
}

void range_sort_key(StrBuf *out, Str bytes)
{
    RangeReader reader = range_read(bytes);

    for (bool is_lower = true; reader.rest.len; is_lower = !is_lower) {
        RangeBound bound = read_bound(&reader, is_lower);
        strbuf_append_char(out, (char)(2 + infinity(&bound)));
        if (bound.value.is_null)
            continue;
        key_append_part(out, &bound.value);
        strbuf_append_char(out, (char)(2 + nudge(&bound)));
    }
}
