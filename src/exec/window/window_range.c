// SPDX-License-Identifier: Apache-2.0
//
// RANGE with an offset: the current row's key plus or minus the offset, and the search for where it
// belongs. Keys are compared as integers (dates and times as microseconds), doubles or decimals.
#include "exec/window/window.h"
#include "types/datetime.h"
#include "types/decimal/scaled.h"
#include "types/numeric.h"
#include "types/scalar/timetz.h"

#include <math.h>

typedef struct Bound {
    int128_t integer;
    double real;
    Numeric decimal;
} Bound;

typedef enum Family { FAMILY_INTEGER, FAMILY_REAL, FAMILY_DECIMAL } Family;

static Family family_of(SqlType type)
{
    if (type.oid == OID_FLOAT4 || type.oid == OID_FLOAT8)
        return FAMILY_REAL;
    return type.oid == OID_NUMERIC ? FAMILY_DECIMAL : FAMILY_INTEGER;
}

/* A date beyond the last timestamp still sorts between that and infinity. */
static int128_t date_as_timestamp(int32_t date)
{
    if (date_is_finite(date))
        return MIN((int128_t)date * US_PER_DAY, (int128_t)INT64_MAX - 1);
    return date == DATE_INFINITY ? INT64_MAX : INT64_MIN;
}

#define TIMETZ_OFFSETS ((int128_t)TIMETZ_OFFSET_END * 2)

/* By the time in UTC, and then by the offset to the west. */
static int128_t timetz_order(TimeTz value)
{
    return (value.time - value.offset_s * US_PER_SECOND) * TIMETZ_OFFSETS - value.offset_s;
}

static int128_t integer_at(const Vector *v, uint32_t row)
{
    switch (v->phys) {
    case PHYS_INT16: return vector_at(v, int16_t, row);
    case PHYS_INT32:
        return v->type.oid == OID_DATE ? date_as_timestamp(vector_at(v, int32_t, row))
                                       : vector_at(v, int32_t, row);
    case PHYS_INTERVAL: return interval_sort_value(vector_at(v, Interval, row));
    case PHYS_STRING: return timetz_order(timetz_unpack(strview_str(&vector_at(v, StrView, row))));
    default: return vector_at(v, int64_t, row);
    }
}

static double real_at(const Vector *v, uint32_t row)
{
    return v->phys == PHYS_FLOAT32 ? vector_at(v, float, row) : vector_at(v, double, row);
}

static Numeric decimal_at(const Vector *v, uint32_t row)
{
    return numeric_load(v, vector_index(v, row));
}

// --- the offset --------------------------------------------------------------------------------

Status range_check_offset(Ctx *ctx, const Datum *offset)
{
    Status st = OK;
    bool negative;

    switch (offset->type.oid) {
    case OID_FLOAT8: negative = isnan(offset->float64) || offset->float64 < 0; break;
    case OID_NUMERIC: {
        Numeric zero = numeric_from_int64(0);
        negative =
            offset->numeric.kind == NUMERIC_NAN || numeric_compare(&offset->numeric, &zero) < 0;
        break;
    }
    case OID_INTERVAL: negative = interval_sort_value(offset->interval) < 0; break;
    default: negative = offset->int64 < 0; break;
    }
    if (negative)
        FAIL(ctx, E_INVALID_PRECEDING_OR_FOLLOWING,
             "invalid preceding or following size in window function");
done:
    return st;
}

static Status move_time(Run *run, const Vector *keys, uint32_t row, Interval offset, Bound *out)
{
    Status st = OK;
    const TypeIoContext *io = run->worker->query->env->io;
    Ctx *ctx = run->worker->ctx;
    int128_t base = integer_at(keys, row);
    int64_t moved = (int64_t)base;

    if (keys->type.oid == OID_DATE)
        TRY(date_to_timestamp(ctx, vector_at(keys, int32_t, row), &moved));
    if (keys->type.oid == OID_TIME)
        out->integer = base + offset.us; /* neither wraps nor looks at days, as in PostgreSQL */
    else if (keys->type.oid == OID_TIMETZ)
        out->integer = base + offset.us * TIMETZ_OFFSETS;
    else if (keys->type.oid == OID_INTERVAL)
        out->integer = base + interval_sort_value(offset);
    else if (moved == INT64_MAX || moved == INT64_MIN)
        out->integer = moved;
    else {
        if (keys->type.oid == OID_TIMESTAMPTZ)
            TRY(timestamptz_add(ctx, moved, offset, io ? io->zone : NULL, &moved));
        else
            TRY(timestamp_add(ctx, moved, offset, &moved));
        out->integer = moved;
    }
done:
    return st;
}

/* The row's key plus the offset, or minus it. */
static Status move_key(Run *run, const RangeSearch *search, uint32_t row, Bound *out)
{
    Status st = OK;
    Ctx *ctx = run->worker->ctx;
    const Datum *offset = search->offset;
    bool minus = search->preceding != search->descending;
    /* Infinity minus infinity is a bound that every number satisfies. */
    double widest = search->after != search->descending ? INFINITY : -INFINITY;
    Interval interval;
    Numeric key;

    switch (offset->type.oid) {
    case OID_FLOAT8:
        out->real = real_at(search->keys, row) + (minus ? -offset->float64 : offset->float64);
        if (isnan(out->real) && !isnan(real_at(search->keys, row)))
            out->real = widest;
        break;
    case OID_NUMERIC:
        key = decimal_at(search->keys, row);
        TRY((minus ? numeric_sub : numeric_add)(ctx, run->worker->batch, &key, &offset->numeric,
                                                &out->decimal));
        if (out->decimal.kind == NUMERIC_NAN && key.kind != NUMERIC_NAN)
            out->decimal.kind = widest > 0 ? NUMERIC_POS_INF : NUMERIC_NEG_INF;
        break;
    case OID_INTERVAL:
        interval = offset->interval;
        if (minus)
            TRY(interval_negate(ctx, interval, &interval));
        TRY(move_time(run, search->keys, row, interval, out));
        break;
    default:
        out->integer =
            integer_at(search->keys, row) + (minus ? -(int128_t)offset->int64 : offset->int64);
        break;
    }
done:
    return st;
}

// --- the search --------------------------------------------------------------------------------

static int compare(const Vector *keys, Family family, uint32_t row, const Bound *bound)
{
    if (family == FAMILY_INTEGER) {
        int128_t key = integer_at(keys, row);
        return (key > bound->integer) - (key < bound->integer);
    }
    if (family == FAMILY_REAL) {
        double key = real_at(keys, row);
        if (isnan(key) || isnan(bound->real))
            return (isnan(key) != 0) - (isnan(bound->real) != 0);
        return (key > bound->real) - (key < bound->real);
    }
    Numeric key = decimal_at(keys, row);
    return numeric_compare(&key, &bound->decimal);
}

static bool is_reached(const RangeSearch *search, Family family, uint32_t row, const Bound *bound)
{
    int order = compare(search->keys, family, row, bound);

    order = search->descending ? -order : order;
    return search->after ? order > 0 : order >= 0;
}

/* The row is mostly among the next few, but far away at the start of a slice. So the steps grow. */
Status range_search(Run *run, const RangeSearch *search, uint32_t row, RowRange within,
                    uint32_t *out)
{
    Status st = OK;
    Family family = family_of(search->keys->type);
    Bound bound;

    TRY(move_key(run, search, row, &bound));
    for (uint32_t from = within.begin; within.begin < within.end;) {
        uint32_t step = MIN((within.begin - from) / 2, (within.end - within.begin) / 2);

        if (is_reached(search, family, within.begin + step, &bound))
            within.end = within.begin + step;
        else
            within.begin += step + 1;
    }
    *out = within.begin;
done:
    return st;
}
