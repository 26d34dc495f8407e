// SPDX-License-Identifier: Apache-2.0
//
// Values of a file into values of vectors, and back into what files have: a loop a form. Epochs and
// units differ (1970 and 2000), decimals are big-endian; infinities are the extreme values, as
// DuckDB has them, and so is a decimal's NaN in a table's own files. Called page by page; any
// thread.
#include "storage/parquet/convert.h"

#include "base/vectorize.h"
#include "storage/parquet/bits.h"
#include "types/array.h"
#include "types/datetime.h"
#include "types/decimal/decimal.h"
#include "types/decimal/scaled.h"
#include "types/ops.h"

#include <math.h>

#define US_1970 ((uint64_t)EPOCH_DAYS_1970 * US_PER_DAY)

/* ---- reading ---- */

#define WIDEN(FROM, TO)                               \
    do {                                              \
        for (uint32_t i = 0; i < count; i++)          \
            ((TO *)out)[i] = ((const FROM *)from)[i]; \
        return true;                                  \
    } while (0)

VECTORIZED static bool read_short_decimals(const int32_t *from, uint32_t count, int64_t *out)
{
    for (uint32_t i = 0; i < count; i++)
        out[i] = from[i] == INT32_MAX ? SCALED_NAN_64 : from[i];
    return true;
}

/* These two work in place, as overlapping arrays would keep their loops from being vectorized. */
VECTORIZED static bool read_dates(const int32_t *from, uint32_t count, int32_t *out)
{
    uint32_t odd = 0;

    if (from != out)
        memcpy(out, from, count * sizeof *out);
    for (uint32_t i = 0; i < count; i++) {
        out[i] = (int32_t)((uint32_t)out[i] - EPOCH_DAYS_1970);
        odd |= (out[i] < DATE_FIRST) | (out[i] >= DATE_END);
    }
    for (uint32_t i = 0; odd && i < count; i++) {
        int32_t days = (int32_t)((uint32_t)out[i] + EPOCH_DAYS_1970);
        if (days == INT32_MAX)
            out[i] = DATE_INFINITY;
        else if (days <= -INT32_MAX)
            out[i] = DATE_NEG_INFINITY;
        else if (out[i] < DATE_FIRST || out[i] >= DATE_END)
            return false;
    }
    return true;
}

VECTORIZED static bool read_timestamps_us(const int64_t *from, uint32_t count, int64_t *out)
{
    uint64_t odd = 0;

    if (from != out)
        memcpy(out, from, count * sizeof *out);
    /* Modulo 2^64: the last years of our range lie beyond what is counted from 1970. */
    for (uint32_t i = 0; i < count; i++) {
        odd |= (out[i] == INT64_MAX) | (out[i] <= -INT64_MAX);
        out[i] = (int64_t)((uint64_t)out[i] - US_1970);
        odd |= (out[i] < TIMESTAMP_FIRST) | (out[i] >= TIMESTAMP_END);
    }
    for (uint32_t i = 0; odd && i < count; i++) {
        int64_t us = (int64_t)((uint64_t)out[i] + US_1970);
        if (us == INT64_MAX)
            out[i] = TIMESTAMP_INFINITY;
        else if (us <= -INT64_MAX)
            out[i] = TIMESTAMP_NEG_INFINITY;
        else if (out[i] < TIMESTAMP_FIRST || out[i] >= TIMESTAMP_END)
            return false;
    }
    return true;
}

static int64_t floor_div(int64_t value, int64_t by)
{
    return value / by - (value % by < 0);
}

static bool read_timestamps(const Leaf *leaf, const int64_t *from, uint32_t count, int64_t *out)
{
    if (leaf->unit == UNIT_MICROS)
        return read_timestamps_us(from, count, out);
    for (uint32_t i = 0; i < count; i++) {
        int64_t us;
        if (leaf->unit == UNIT_NANOS)
            us = floor_div(from[i], 1000);
        else if (__builtin_mul_overflow(from[i], 1000, &us))
            return false;
        if (!read_timestamps_us(&us, 1, &out[i]))
            return false;
    }
    return true;
}

static bool read_int96(const uint8_t *from, uint32_t count, int64_t *out)
{
    for (uint32_t i = 0; i < count; i++, from += 12) {
        int64_t day = (int32_t)load_u32(from + 8) - (int64_t)EPOCH_JULIAN;
        int64_t nanos = (int64_t)load_u64(from);
        int64_t us;
        if (__builtin_mul_overflow(day, US_PER_DAY, &us) ||
            __builtin_add_overflow(us, floor_div(nanos, 1000), &us) || us < TIMESTAMP_FIRST ||
            us >= TIMESTAMP_END)
            return false;
        out[i] = us;
    }
    return true;
}

static bool read_times(const Leaf *leaf, const void *from, uint32_t count, int64_t *out)
{
    bool odd = false;

    for (uint32_t i = 0; i < count; i++) {
        if (leaf->physical == PHYSICAL_INT32)
            out[i] = ((const int32_t *)from)[i] * INT64_C(1000);
        else
            out[i] = ((const int64_t *)from)[i] / (leaf->unit == UNIT_NANOS ? 1000 : 1);
        odd |= out[i] < 0 || out[i] > US_PER_DAY;
    }
    return !odd;
}

static float half_to_float(uint16_t half)
{
    int exponent = half >> 10 & 31;
    int mantissa = half & 1023;
    float value;

    if (exponent == 31)
        value = mantissa ? NAN : INFINITY;
    else if (exponent == 0)
        value = ldexpf((float)mantissa, -24);
    else
        value = ldexpf((float)(mantissa + 1024), exponent - 25);
    return half >> 15 ? -value : value;
}

/* A big-endian integer of any width; false beyond 128 bits. */
static bool read_big_endian(const uint8_t *bytes, size_t width, int128_t *out)
{
    uint128_t value = width && bytes[0] & 0x80 ? ~(uint128_t)0 : 0;

    for (; width > sizeof value; width--, bytes++) {
        if (*bytes != (uint8_t)value || (bytes[1] ^ *bytes) & 0x80)
            return false;
    }
    if (width == sizeof value) {
        value = (uint128_t)__builtin_bswap64(load_u64(bytes)) << 64 |
                __builtin_bswap64(load_u64(bytes + 8));
    } else {
        for (size_t i = 0; i < width; i++)
            value = value << 8 | bytes[i];
    }
    *out = (int128_t)value;
    return true;
}

static Str decimal_bytes(const Leaf *leaf, const void *from, uint32_t at)
{
    if (leaf->physical == PHYSICAL_BYTES)
        return strview_str(&((const StrView *)from)[at]);
    return str_make((const char *)from + (size_t)at * leaf->width, leaf->width);
}

/* Decimals of more than 38 digits. */
static Status read_long_decimals(Ctx *ctx, Scope *scope, const Leaf *leaf, const void *from,
                                 uint32_t count, Numeric *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < count; i++) {
        Str bytes = decimal_bytes(leaf, from, i);
        if (bytes.len > (size_t)leaf->precision)
            return numeric_overflow(ctx);
        Calculation c = decimal_begin(ctx, scope);
        Decimal value = {0}, radix = decimal_from_scaled(&c, 256, 0);
        for (size_t k = 0; k < bytes.len; k++) {
            int byte = k == 0 ? (int8_t)bytes.ptr[k] : (uint8_t)bytes.ptr[k];
            value =
                decimal_add(&c, decimal_mul(&c, radix, value), decimal_from_scaled(&c, byte, 0));
        }
        value.scale = leaf->scale;
        TRY(decimal_finish(&c, value, &out[i]));
    }
done:
    return st;
}

static bool read_decimals(const Leaf *leaf, const void *from, uint32_t count, void *out)
{
    bool narrow = type_phys(leaf->type) == PHYS_INT64;

    if (!type_is_scaled(leaf->type))
        return false;
    for (uint32_t i = 0; i < count; i++) {
        int128_t value;
        Str bytes = decimal_bytes(leaf, from, i);
        if (!read_big_endian((const uint8_t *)bytes.ptr, bytes.len, &value))
            return false;
        if (!narrow)
            ((int128_t *)out)[i] = value;
        else if (value != (int64_t)value)
            return false;
        else
            ((int64_t *)out)[i] = (int64_t)value;
    }
    return true;
}

static bool read_intervals(const uint8_t *from, uint32_t count, Interval *out)
{
    for (uint32_t i = 0; i < count; i++, from += 12) {
        uint32_t months = load_u32(from);
        uint32_t days = load_u32(from + 4);
        if (months > INT32_MAX || days > INT32_MAX)
            return false;
        out[i] = (Interval){.us = load_u32(from + 8) * INT64_C(1000),
                            .days = (int32_t)days,
                            .months = (int32_t)months};
    }
    return true;
}

static bool read_durations(const Leaf *leaf, const int64_t *from, uint32_t count, Interval *out)
{
    static const int64_t us_per_unit[] = {
        [UNIT_SECONDS] = 1000000, [UNIT_MILLIS] = 1000, [UNIT_MICROS] = 1};

    for (uint32_t i = 0; i < count; i++) {
        out[i] = (Interval){0};
        if (leaf->unit == UNIT_NANOS)
            out[i].us = from[i] / 1000;
        else if (__builtin_mul_overflow(from[i], us_per_unit[leaf->unit], &out[i].us))
            return false;
    }
    return true;
}

/* Whether converting would drop a fraction of a microsecond that nobody agreed to lose. */
static bool loses_nanoseconds(const Leaf *leaf, const void *from, uint32_t count)
{
    bool is_int96 = leaf->form == FORM_INT96, loses = false;
    bool has_unit =
        leaf->form == FORM_TIMESTAMP || leaf->form == FORM_TIME || leaf->form == FORM_DURATION;

    if (leaf->truncates ||
        !(is_int96 || (has_unit && leaf->unit == UNIT_NANOS && leaf->physical == PHYSICAL_INT64)))
        return false;
    for (size_t i = 0; i < count; i++)
        loses |= (int64_t)load_u64((const uint8_t *)from + i * (is_int96 ? 12 : 8)) % 1000 != 0;
    return loses;
}

static bool read_simple(const Leaf *leaf, const void *from, uint32_t count, void *out)
{
    switch (leaf->form) {
    case FORM_SAME:
    case FORM_FIXED: memcpy(out, from, (size_t)count * leaf_value_bytes(leaf)); return true;
    case FORM_INT16: WIDEN(int32_t, int16_t);
    case FORM_INT64: return read_short_decimals(from, count, out);
    case FORM_UINT32: WIDEN(uint32_t, int64_t);
    case FORM_UINT64: WIDEN(uint64_t, int128_t);
    case FORM_DATE: return read_dates(from, count, out);
    case FORM_TIMESTAMP: return read_timestamps(leaf, from, count, out);
    case FORM_INT96: return read_int96(from, count, out);
    case FORM_TIME: return read_times(leaf, from, count, out);
    case FORM_FLOAT16:
        for (uint32_t i = 0; i < count; i++)
            ((float *)out)[i] = half_to_float(((const uint16_t *)from)[i]);
        return true;
    case FORM_DECIMAL: return read_decimals(leaf, from, count, out);
    case FORM_INTERVAL: return read_intervals(from, count, out);
    case FORM_DURATION: return read_durations(leaf, from, count, out);
    default: ASSERT(!"a form that needs memory"); return false;
    }
}

static Status read_texts(Ctx *ctx, Scope *scope, const Leaf *leaf, const StrView *from,
                         uint32_t count, void *out)
{
    Status st = OK;
    size_t size = phys_size[type_phys(leaf->type)];

    for (uint32_t i = 0; i < count; i++) {
        Datum datum;
        TRY(type_input(ctx, scope, leaf->type, strview_str(&from[i]), NULL, &datum));
        memcpy((char *)out + i * size, datum.bytes, size);
    }
done:
    return st;
}

static Status check_arrays(Ctx *ctx, const Leaf *leaf, const StrView *from, uint32_t count,
                           StrView *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < count; i++) {
        TRY(type_ops(leaf->type.oid)->check(ctx, strview_str(&from[i])));
        out[i] = from[i];
    }
done:
    return st;
}

Status values_convert(Ctx *ctx, Scope *scope, const Leaf *leaf, const void *from, uint32_t count,
                      void *out)
{
    switch (leaf->form) {
    case FORM_TEXT: return read_texts(ctx, scope, leaf, from, count, out);
    case FORM_ARRAY: return check_arrays(ctx, leaf, from, count, out);
    default: break;
    }
    if (leaf->form == FORM_DECIMAL && !type_is_scaled(leaf->type))
        return read_long_decimals(ctx, scope, leaf, from, count, out);
    if (loses_nanoseconds(leaf, from, count)) {
        error_raise(ctx, E_DATETIME_OVERFLOW, "a value has nanoseconds, which type %s cannot hold",
                    type_format(scope, leaf->type));
        error_hint(ctx, "Use read_parquet with truncate_nanoseconds => true.");
        return E_DATETIME_OVERFLOW;
    }
    if (read_simple(leaf, from, count, out))
        return OK;
    char *name = type_format(scope, leaf->type);
    return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range for type %s", name);
}

bool values_in_place(const Leaf *leaf)
{
    return leaf->form == FORM_DATE || (leaf->physical == PHYSICAL_INT64 &&
                                       (leaf->form == FORM_TIMESTAMP || leaf->form == FORM_TIME));
}

/* ---- bounds ---- */

bool value_from_bound(const Leaf *leaf, Str bytes, Datum *out)
{
    alignas(16) char value[32] = {0};

    *out = datum_null(leaf->type);
    switch (leaf->form) {
    case FORM_TEXT:
    case FORM_ARRAY:
    case FORM_INTERVAL:
    case FORM_DURATION:
    case FORM_INT96: return false;
    case FORM_FIXED:
        out->string = strview_make(bytes.ptr, bytes.len);
        out->is_null = false;
        return true;
    default: break;
    }
    if (leaf->physical == PHYSICAL_BYTES) {
        StrView view = strview_make(bytes.ptr, bytes.len);
        memcpy(value, &view, sizeof view);
    } else if (bytes.len == leaf->width && bytes.len <= sizeof value) {
        memcpy(value, bytes.ptr, bytes.len);
    } else {
        return false;
    }
    out->is_null = loses_nanoseconds(leaf, value, 1) || !read_simple(leaf, value, 1, out->bytes);
    if (out->is_null)
        return false;
    return !(leaf->physical == PHYSICAL_FLOAT && isnan(out->float32)) &&
           !(leaf->physical == PHYSICAL_DOUBLE && isnan(out->float64));
}

void bound_admit_nan(Datum *max)
{
    if (max->type.oid == OID_FLOAT4)
        max->float32 = NAN;
    else if (max->type.oid == OID_FLOAT8)
        max->float64 = NAN;
}

/* ---- writing ---- */

#define NARROW(FROM, TO)                                  \
    do {                                                  \
        for (uint32_t i = 0; i < count; i++)              \
            ((TO *)out)[i] = (TO)((const FROM *)from)[i]; \
    } while (0)

static bool write_timestamps(const int64_t *from, uint32_t count, bool lossless, int64_t *out)
{
    for (uint32_t i = 0; i < count; i++) {
        out[i] = (int64_t)((uint64_t)from[i] + US_1970);
        if (from[i] == TIMESTAMP_INFINITY)
            out[i] = INT64_MAX;
        else if (from[i] == TIMESTAMP_NEG_INFINITY)
            out[i] = -INT64_MAX;
        else if (out[i] < from[i] && !lossless)
            return false;
    }
    return true;
}

static void write_dates(const int32_t *from, uint32_t count, int32_t *out)
{
    for (uint32_t i = 0; i < count; i++) {
        if (from[i] == DATE_INFINITY)
            out[i] = INT32_MAX;
        else if (from[i] == DATE_NEG_INFINITY)
            out[i] = -INT32_MAX;
        else
            out[i] = from[i] + EPOCH_DAYS_1970;
    }
}

static void write_short_decimals(const int64_t *from, uint32_t count, int32_t *out)
{
    for (uint32_t i = 0; i < count; i++)
        out[i] = (int32_t)MIN(from[i], INT32_MAX);
}

static void write_decimals(const int128_t *from, uint32_t count, uint32_t width, uint8_t *out)
{
    for (uint32_t i = 0; i < count; i++) {
        uint64_t halves[2] = {__builtin_bswap64((uint64_t)((uint128_t)from[i] >> 64)),
                              __builtin_bswap64((uint64_t)from[i])};
        memcpy(out + (size_t)i * width, (const char *)halves + sizeof halves - width, width);
    }
}

static bool write_intervals(const Interval *from, uint32_t count, uint8_t *out)
{
    for (uint32_t i = 0; i < count; i++) {
        int64_t ms = from[i].us / 1000;
        if (from[i].months < 0 || from[i].days < 0 || ms < 0 || ms > UINT32_MAX ||
            ms * 1000 != from[i].us)
            return false;
        uint32_t parts[3] = {(uint32_t)from[i].months, (uint32_t)from[i].days, (uint32_t)ms};
        memcpy(out + i * sizeof parts, parts, sizeof parts);
    }
    return true;
}

bool values_to_file(const Leaf *leaf, const void *from, uint32_t count, bool lossless, void *out)
{
    switch (leaf->form) {
    case FORM_INT16: NARROW(int16_t, int32_t); return true;
    case FORM_INT64: write_short_decimals(from, count, out); return true;
    case FORM_DATE: write_dates(from, count, out); return true;
    case FORM_TIMESTAMP: return write_timestamps(from, count, lossless, out);
    case FORM_DECIMAL: write_decimals(from, count, leaf->width, out); return true;
    case FORM_INTERVAL: return write_intervals(from, count, out);
    default: memcpy(out, from, (size_t)count * leaf_value_bytes(leaf)); return true;
    }
}
