// SPDX-License-Identifier: Apache-2.0
//
// Integers and narrow numerics are summed in 128 bits. Floats are summed as an expansion
// (Shewchuk): doubles that do not overlap and add up exactly, so removing a value leaves no
// rounding error behind. NaN and the infinities are counted apart. See accumulator.h.
#include "exec/incremental/accumulator.h"

#include "exec/incremental/extremes.h"
#include "exec/incremental/incremental_int.h"
#include "types/cast.h"
#include "types/datetime.h"
#include "types/numeric.h"

#include <math.h>

typedef struct WideSum {
    Numeric total;
    ARRAY(double) parts; /* ascending in magnitude */
    int64_t nans, plus_infinities, minus_infinities;
} WideSum;

/* Whether a sum of the type is kept exactly, so that a value can be removed from it again. */
static bool can_subtract(SqlType type)
{
    return type_info(type.oid)->category == 'N' || type.oid == OID_INTERVAL;
}

AccumulatorKind accumulator_kind(const Expr *agg)
{
    switch (agg->agg.info->known) {
    case AGG_COUNT: return ACCUMULATE_COUNT;
    case AGG_SUM: return can_subtract(agg->args[0]->type) ? ACCUMULATE_SUM : ACCUMULATE_NONE;
    case AGG_AVG: return can_subtract(agg->args[0]->type) ? ACCUMULATE_AVG : ACCUMULATE_NONE;
    case AGG_MIN: return ACCUMULATE_MIN;
    case AGG_MAX: return ACCUMULATE_MAX;
    default: return ACCUMULATE_NONE;
    }
}

static bool is_sum(const AccumulatorSpec *spec)
{
    return spec->kind == ACCUMULATE_SUM || spec->kind == ACCUMULATE_AVG;
}

static bool is_float(const AccumulatorSpec *spec)
{
    return spec->input.oid == OID_FLOAT4 || spec->input.oid == OID_FLOAT8;
}

static bool is_wide(const AccumulatorSpec *spec)
{
    return is_float(spec) ||
           (spec->input.oid == OID_NUMERIC && type_phys(spec->input) != PHYS_INT64);
}

// --- adding -------------------------------------------------------------------------------------

/* The value's own bytes follow its sort key, to tell apart equal values such as 1.0 and 1.00. */
static Status add_extreme(const AccumulatorSpec *spec, Accumulator *state, Datum value, int sign)
{
    KeyColumn order = {.type = value.type, .descending = spec->kind != ACCUMULATE_MIN};
    Str bytes = incremental_value_bytes(&value);

    strbuf_clear(spec->buffer);
    key_append_datum(spec->buffer, &order, &value);
    strbuf_append_str(spec->buffer, bytes);
    return extremes_add(spec->ctx, spec->scope, &state->extremes, strbuf_str(spec->buffer),
                        (uint32_t)bytes.len, sign);
}

static Status add_float(const AccumulatorSpec *spec, WideSum *sum, double x, int sign)
{
    uint32_t kept = 0;

    if (!isfinite(x)) {
        *(isnan(x) ? &sum->nans : x > 0 ? &sum->plus_infinities : &sum->minus_infinities) += sign;
        return OK;
    }
    x *= sign;
    for (uint32_t i = 0; i < sum->parts.count; i++) {
        double y = sum->parts.data[i], rounded = x + y;
        double error = fabs(x) < fabs(y) ? x - (rounded - y) : y - (rounded - x);
        if (error != 0)
            sum->parts.data[kept++] = error;
        x = rounded;
    }
    if (!isfinite(x))
        return error_raise(spec->ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: overflow");
    sum->parts.count = kept;
    array_push(spec->scope, &sum->parts, x);
    return OK;
}

static Status add_numeric(const AccumulatorSpec *spec, WideSum *sum, const Numeric *x, int sign)
{
    Status st = OK;

    if (numeric_is_special(x))
        return add_float(spec, sum, numeric_to_double(x), sign);
    TRY((sign > 0 ? numeric_add : numeric_sub)(spec->ctx, spec->scope, &sum->total, x,
                                               &sum->total));
    TRY(value_own(spec->ctx, spec->scope, PHYS_NUMERIC, &sum->total));
done:
    return st;
}

static Status add_wide(const AccumulatorSpec *spec, Accumulator *state, const Vector *v,
                       uint32_t row, int sign)
{
    Status st = OK;
    Numeric x;

    if (state->wide == NULL)
        state->wide = scope_new(spec->scope, WideSum);
    if (is_float(spec))
        return add_float(
            spec, state->wide,
            v->phys == PHYS_FLOAT32 ? vector_at(v, float, row) : vector_at(v, double, row), sign);
    if (v->phys == PHYS_INT128) {
        TRY(numeric_from_int128(spec->ctx, spec->scope, vector_at(v, int128_t, row),
                                type_numeric_scale(v->type), &x));
    } else {
        x = vector_at(v, Numeric, row);
        Datum scale = {.type = sql_type(OID_INT4), .int32 = numeric_is_special(&x) ? 0 : x.scale};
        TRY(add_extreme(spec, state, scale, sign));
    }
    TRY(add_numeric(spec, state->wide, &x, sign));
done:
    return st;
}

Status accumulator_add(const AccumulatorSpec *spec, Accumulator *state, const Vector *v,
                       uint32_t row, int sign)
{
    if (vector_is_null(v, row))
        return OK;
    state->count += sign;
    if (spec->kind == ACCUMULATE_COUNT)
        return OK;
    if (!is_sum(spec))
        return add_extreme(spec, state, datum_from_vector(v, row), sign);
    switch (v->phys) {
    case PHYS_INT16: state->whole += (int128_t)sign * vector_at(v, int16_t, row); return OK;
    case PHYS_INT32: state->whole += (int128_t)sign * vector_at(v, int32_t, row); return OK;
    case PHYS_INT64: state->whole += (int128_t)sign * vector_at(v, int64_t, row); return OK;
    case PHYS_INTERVAL:
        return (sign > 0 ? interval_add : interval_subtract)(
            spec->ctx, state->interval, vector_at(v, Interval, row), &state->interval);
    default: return add_wide(spec, state, v, row, sign);
    }
}

// --- results ------------------------------------------------------------------------------------

bool accumulator_is_known(const Accumulator *state)
{
    Str unused;

    return state->count == 0 || !state->extremes || extremes_first(state->extremes, &unused);
}

static Status first_extreme(const AccumulatorSpec *spec, const Accumulator *state, Datum *out)
{
    Str bytes;

    if (extremes_first(state->extremes, &bytes) && datum_from_flat_bytes(bytes, out))
        return OK;
    return incremental_corrupt(spec->ctx);
}

static double float_total(const WideSum *sum)
{
    double total = 0;

    if (sum->nans || (sum->plus_infinities && sum->minus_infinities))
        return NAN;
    if (sum->plus_infinities || sum->minus_infinities)
        return sum->plus_infinities ? INFINITY : -INFINITY;
    for (uint32_t i = sum->parts.count; i > 0; i--)
        total += sum->parts.data[i - 1];
    return total;
}

static Status numeric_total(const AccumulatorSpec *spec, const Accumulator *state, Scope *scope,
                            Numeric *out)
{
    Status st = OK;
    Datum scale = {.type = sql_type(OID_INT4)};

    if (!is_wide(spec))
        return numeric_from_int128(
            spec->ctx, scope, state->whole,
            spec->input.oid == OID_NUMERIC ? type_numeric_scale(spec->input) : 0, out);
    if (!isfinite(float_total(state->wide)))
        return numeric_from_double(spec->ctx, scope, float_total(state->wide), out);
    *out = state->wide->total;
    if (state->extremes) { /* removed values may have had more decimals than the remaining ones */
        TRY(first_extreme(spec, state, &scale));
        TRY(numeric_round(spec->ctx, scope, out, scale.int32, out));
    }
done:
    return st;
}

/* The sum or average, as a float8, interval, bigint, money or numeric. */
static Status sum_result(const AccumulatorSpec *spec, const Accumulator *state, Scope *scope,
                         Datum *out)
{
    Status st = OK;
    bool averages = spec->kind == ACCUMULATE_AVG;
    Numeric count = numeric_from_int64(state->count);

    if (is_float(spec)) {
        out->type = sql_type(OID_FLOAT8);
        out->float64 = float_total(state->wide) / (averages ? (double)state->count : 1);
    } else if (spec->input.oid == OID_INTERVAL) {
        out->interval = state->interval;
        if (averages)
            TRY(interval_divide(spec->ctx, state->interval, (double)state->count, &out->interval));
    } else if (out->type.oid != OID_NUMERIC) {
        out->int64 = (int64_t)state->whole;
        if (out->int64 != state->whole)
            FAIL(spec->ctx, E_NUMERIC_OUT_OF_RANGE, "%s out of range",
                 out->type.oid == OID_INT8 ? "bigint" : "money");
    } else {
        out->type = sql_type(OID_NUMERIC);
        TRY(numeric_total(spec, state, scope, &out->numeric));
        if (averages)
            TRY(numeric_div(spec->ctx, scope, &out->numeric, &count, &out->numeric));
    }
done:
    return st;
}

Status accumulator_result(const AccumulatorSpec *spec, const Accumulator *state, Scope *scope,
                          SqlType type, Datum *out)
{
    Status st = OK;
    Vector natural, cast;

    *out = (Datum){.type = type};
    if (spec->kind == ACCUMULATE_COUNT) {
        out->int64 = state->count;
    } else if (state->count == 0) {
        out->is_null = true;
    } else if (is_sum(spec)) {
        TRY(sum_result(spec, state, scope, out));
    } else {
        out->type = spec->input;
        TRY(first_extreme(spec, state, out));
    }
    if (type_phys(out->type) != type_phys(type)) {
        datum_to_vector(out, scope, &natural);
        TRY(cast_vector(spec->ctx, scope, &natural, 1, type, false, NULL, &cast));
        *out = datum_from_vector(&cast, 0);
    }
done:
    return st;
}

// --- stored form --------------------------------------------------------------------------------

void accumulator_encode(const AccumulatorSpec *spec, const Accumulator *state, StrBuf *out)
{
    bytes_put_u64(out, (uint64_t)state->count);
    if (state->count == 0)
        return;
    extremes_encode(state->extremes, out);
    if (!is_sum(spec))
        return;
    if (!is_wide(spec)) {
        static_assert(sizeof state->interval == sizeof state->whole, "they are stored alike");
        strbuf_append(out, &state->whole, sizeof state->whole);
        return;
    }
    const WideSum *sum = state->wide;
    bytes_put_u64(out, (uint64_t)sum->nans);
    bytes_put_u64(out, (uint64_t)sum->plus_infinities);
    bytes_put_u64(out, (uint64_t)sum->minus_infinities);
    Datum total = {.type = sql_type(OID_NUMERIC), .numeric = sum->total};
    bytes_put_str(out, is_float(spec) ? str_make((const char *)sum->parts.data,
                                                 sum->parts.count * sizeof(double))
                                      : incremental_value_bytes(&total));
}

void accumulator_decode(const AccumulatorSpec *spec, ByteReader *in, Accumulator *out)
{
    out->count = (int64_t)bytes_take_u64(in);
    if (out->count == 0)
        return;
    out->extremes = extremes_decode(spec->scope, in);
    if (!is_sum(spec))
        return;
    if (!is_wide(spec)) {
        Str bytes = bytes_take(in, sizeof out->whole);
        memcpy(&out->whole, bytes.ptr, bytes.len);
        return;
    }
    WideSum *sum = out->wide = scope_new(spec->scope, WideSum);
    sum->nans = (int64_t)bytes_take_u64(in);
    sum->plus_infinities = (int64_t)bytes_take_u64(in);
    sum->minus_infinities = (int64_t)bytes_take_u64(in);
    Str bytes = bytes_take_str(in);
    if (!is_float(spec)) {
        Datum total = {.type = sql_type(OID_NUMERIC)};
        in->bad |= !datum_from_flat_bytes(bytes, &total);
        sum->total = total.numeric;
        return;
    }
    for (size_t at = 0; at + sizeof(double) <= bytes.len; at += sizeof(double)) {
        double part;
        memcpy(&part, bytes.ptr + at, sizeof part);
        array_push(spec->scope, &sum->parts, part);
    }
}
