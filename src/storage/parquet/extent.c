// SPDX-License-Identifier: Apache-2.0
//
// Least and greatest values as files have them, in the order that Parquet gives to a type, which is
// SQL's; NaN stands apart. Bounds of long strings are cut short: the lower one as it is, the upper
// one raised in its last character. Called by the writer.
#include "base/vectorize.h"
#include "storage/parquet/writer_int.h"
#include "types/datetime.h"

#include <math.h>

#define EXTENT(T)                              \
    do {                                       \
        const T *at = values;                  \
        T min = at[0], max = at[0];            \
        for (uint32_t i = 1; i < count; i++) { \
            min = MIN(min, at[i]);             \
            max = MAX(max, at[i]);             \
        }                                      \
        memcpy(out->min, &min, sizeof min);    \
        memcpy(out->max, &max, sizeof max);    \
        out->has_bounds = true;                \
    } while (0)

/* Each lane has its own bounds, so that the loop over the lanes can be vectorized. */
#define LANES 16
#define EXTENT_FLOAT(T)                                                          \
    do {                                                                         \
        const T *at = values;                                                    \
        T min[LANES], max[LANES];                                                \
        uint32_t nans_count = 0;                                                 \
        for (size_t i = 0; i < count; i++)                                       \
            nans_count += at[i] != at[i];                                        \
        for (size_t lane = 0; lane < LANES; lane++) {                            \
            min[lane] = INFINITY;                                                \
            max[lane] = -INFINITY;                                               \
        }                                                                        \
        for (size_t groups = count / LANES; groups > 0; groups--, at += LANES) { \
            _Pragma("GCC unroll 1") for (size_t lane = 0; lane < LANES; lane++)  \
            {                                                                    \
                min[lane] = at[lane] < min[lane] ? at[lane] : min[lane];         \
                max[lane] = at[lane] > max[lane] ? at[lane] : max[lane];         \
            }                                                                    \
        }                                                                        \
        T least = INFINITY, greatest = -INFINITY;                                \
        for (size_t i = 0; i < count % LANES; i++) {                             \
            least = at[i] < least ? at[i] : least;                               \
            greatest = at[i] > greatest ? at[i] : greatest;                      \
        }                                                                        \
        _Pragma("GCC unroll 1") for (size_t lane = 0; lane < LANES; lane++)      \
        {                                                                        \
            least = MIN(least, min[lane]);                                       \
            greatest = MAX(greatest, max[lane]);                                 \
        }                                                                        \
        memcpy(out->min, &least, sizeof least);                                  \
        memcpy(out->max, &greatest, sizeof greatest);                            \
        out->nans_count = nans_count;                                            \
        out->has_bounds = nans_count < count;                                    \
    } while (0)

static bool has_order(const Leaf *leaf)
{
    return !leaf->is_list && leaf->form != FORM_TEXT && leaf->form != FORM_ARRAY &&
           leaf->form != FORM_INTERVAL;
}

/* Fixed bytes: decimals are signed, uuids are not. */
static int compare_fixed(const Leaf *leaf, const uint8_t *a, const uint8_t *b)
{
    if (leaf->form == FORM_DECIMAL && (a[0] ^ b[0]) & 0x80)
        return a[0] & 0x80 ? -1 : 1;
    return memcmp(a, b, leaf->width);
}

/* The first 12 bytes, padded with zeros, as a number in the same order. */
static inline uint128_t head_of(const StrView *value)
{
    const char *bytes = strview_bytes(value);

    return (uint128_t)__builtin_bswap64(load_u64(bytes)) << 64 |
           __builtin_bswap32(load_u32(bytes + 8));
}

/* The strings of a page often begin alike, so the prefixes in their views would decide little. */
static void extent_of_strings(const StrView *values, uint32_t count, Extent *out)
{
    const StrView *min = values, *max = values;
    uint128_t min_head = head_of(values), max_head = min_head;

    for (const StrView *at = values + 1; at < values + count; at++) {
        uint128_t head = head_of(at);

        if (head > max_head || (head == max_head && strview_compare(at, max) > 0)) {
            max = at;
            max_head = head;
        } else if (head < min_head || (head == min_head && strview_compare(at, min) < 0)) {
            min = at;
            min_head = head;
        }
    }
    memcpy(out->min, min, sizeof *min);
    memcpy(out->max, max, sizeof *max);
    out->has_bounds = true;
}

static void extent_of_fixed(const Leaf *leaf, const void *values, uint32_t count, Extent *out)
{
    uint32_t size = leaf_value_bytes(leaf);
    const uint8_t *at = values;
    const uint8_t *min = at, *max = at;

    for (uint32_t i = 1; i < count; i++) {
        at += size;
        if (compare_fixed(leaf, at, max) > 0)
            max = at;
        else if (compare_fixed(leaf, at, min) < 0)
            min = at;
    }
    memcpy(out->min, min, size);
    memcpy(out->max, max, size);
    out->has_bounds = true;
}

/* The last years of our timestamps, counted from 1970, come out below all others. */
static bool has_last_years(const int64_t *values, uint32_t count)
{
    const int64_t first = TIMESTAMP_FIRST + EPOCH_DAYS_1970 * US_PER_DAY;
    bool found = false;

    for (uint32_t i = 0; i < count; i++)
        found |= values[i] < first && values[i] != -INT64_MAX;
    return found;
}

VECTORIZED_FLOATS Extent extent_of(const Leaf *leaf, const void *values, uint32_t count)
{
    Extent extent = {0};
    Extent *out = &extent;

    if (count == 0 || !has_order(leaf))
        return extent;
    switch (leaf->physical) {
    case PHYSICAL_BOOLEAN: EXTENT(uint8_t); break;
    case PHYSICAL_INT32: EXTENT(int32_t); break;
    case PHYSICAL_INT64:
        EXTENT(int64_t);
        out->unordered = leaf->form == FORM_TIMESTAMP && has_last_years(values, count);
        break;
    case PHYSICAL_FLOAT: EXTENT_FLOAT(float); break;
    case PHYSICAL_DOUBLE: EXTENT_FLOAT(double); break;
    case PHYSICAL_BYTES: extent_of_strings(values, count, out); break;
    default: extent_of_fixed(leaf, values, count, out);
    }
    return extent;
}

void extent_join(const Leaf *leaf, Extent *extent, const Extent *more)
{
    uint32_t nans_count = extent->nans_count + more->nans_count;
    bool unordered = extent->unordered || more->unordered;

    if (!extent->has_bounds) {
        *extent = *more;
    } else if (more->has_bounds) {
        uint32_t size = leaf_value_bytes(leaf);
        alignas(16) char ends[4 * sizeof extent->min];
        memcpy(ends, extent->min, size);
        memcpy(ends + size, extent->max, size);
        memcpy(ends + 2 * size, more->min, size);
        memcpy(ends + 3 * size, more->max, size);
        *extent = extent_of(leaf, ends, 4);
    }
    extent->nans_count = nans_count;
    extent->unordered = unordered;
}

/* ---- bounds ---- */

/* The longest start of at most BOUND_BYTES_MAX bytes that ends with a whole character. */
static size_t cut_length(const Leaf *leaf, Str value)
{
    size_t length = BOUND_BYTES_MAX;

    while (leaf->logical == LOGICAL_STRING && length && ((uint8_t)value.ptr[length] & 0xc0) == 0x80)
        length--;
    return length;
}

static bool raise_last(const Leaf *leaf, Str *value)
{
    char *bytes = (char *)(uintptr_t)value->ptr;
    uint8_t last = leaf->logical == LOGICAL_STRING ? 0x7f : 0xff;

    while (value->len && (uint8_t)bytes[value->len - 1] >= last)
        value->len--;
    if (value->len == 0)
        return false;
    bytes[value->len - 1]++;
    return true;
}

static bool cut_bound(Scope *scope, const Leaf *leaf, Str value, bool upper, Bound *out)
{
    *out = (Bound){.exact = value.len <= BOUND_BYTES_MAX};
    if (!out->exact)
        value.len = cut_length(leaf, value);
    out->bytes = str_copy(scope, value);
    return out->exact || !upper || raise_last(leaf, &out->bytes);
}

/* Zeros have a sign in files: the lower bound is -0, the upper one +0. */
static Str fix_zero(Scope *scope, const Leaf *leaf, const void *value, bool upper)
{
    char *bytes = (char *)(uintptr_t)str_copy(scope, str_make(value, leaf->width)).ptr;
    double as_double = 1;
    float as_float = 1;

    if (leaf->physical == PHYSICAL_DOUBLE)
        memcpy(&as_double, value, sizeof as_double);
    else if (leaf->physical == PHYSICAL_FLOAT)
        memcpy(&as_float, value, sizeof as_float);
    if (as_double == 0 || as_float == 0) {
        memset(bytes, 0, leaf->width);
        if (!upper)
            bytes[leaf->width - 1] = (char)0x80;
    }
    return str_make(bytes, leaf->width);
}

bool extent_bounds(Scope *scope, const Leaf *leaf, const Extent *extent, Bound *min, Bound *max)
{
    if (!extent->has_bounds || extent->unordered)
        return false;
    if (leaf->physical == PHYSICAL_BYTES)
        return cut_bound(scope, leaf, strview_str((const StrView *)extent->min), false, min) &&
               cut_bound(scope, leaf, strview_str((const StrView *)extent->max), true, max);
    *min = (Bound){fix_zero(scope, leaf, extent->min, false), true};
    *max = (Bound){fix_zero(scope, leaf, extent->max, true), true};
    return true;
}
