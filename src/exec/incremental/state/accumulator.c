// SPDX-License-Identifier: Apache-2.0
//
// Integers and narrow numerics are summed in 128 bits, and other numbers in a WideSum. A variance
// has the sum of the squares too. bool_and is a minimum, and first(value, key) is the minimum of
// the keys, each with its value. See accumulator.h.
#include "exec/incremental/state/accumulator.h"

#include "exec/incremental/incremental_int.h"
#include "exec/incremental/state/extremes.h"
#include "exec/incremental/state/summary.h"
#include "exec/incremental/state/wide_sum.h"
#include "types/cast.h"
#include "types/compare.h"
#include "types/datetime.h"
#include "types/decimal/scaled.h"

#include <math.h>

bool accumulator_can_subtract(SqlType type)
{
    return type_info(type.oid)->category == 'N' || type.oid == OID_INTERVAL;
}

static AccumulatorKind kind_of(const Expr *agg, VarianceKind *variance)
{
    switch (agg->agg.info->known) {
    case AGG_COUNT: return ACCUMULATE_COUNT;
    case AGG_COUNT_IF: return ACCUMULATE_SUM;
    case AGG_SUM:
        return accumulator_can_subtract(agg->args[0]->type) ? ACCUMULATE_SUM
                                                            : ACCUMULATE_RECOMPUTED;
    case AGG_AVG:
        return accumulator_can_subtract(agg->args[0]->type) ? ACCUMULATE_AVG
                                                            : ACCUMULATE_RECOMPUTED;
    case AGG_MIN:
    case AGG_BOOL_AND: return ACCUMULATE_MIN;
    case AGG_MAX:
    case AGG_BOOL_OR: return ACCUMULATE_MAX;
    case AGG_ARG_EXTREME:
    case AGG_FIRST_OR_LAST: /* an ORDER BY decides between equal keys */
        return agg->agg.order_count ? ACCUMULATE_RECOMPUTED : ACCUMULATE_PICK;
    default:
        if (agg_is_variance(agg->agg.info, variance))
            return ACCUMULATE_VARIANCE;
        return summary_suits(agg->agg.info) ? ACCUMULATE_MERGED : ACCUMULATE_RECOMPUTED;
    }
}

static bool is_sum(const AccumulatorSpec *spec)
{
    return spec->kind == ACCUMULATE_SUM || spec->kind == ACCUMULATE_AVG ||
           spec->kind == ACCUMULATE_VARIANCE;
}

void accumulator_choose(AccumulatorSpec *spec)
{
    const Expr *agg = spec->agg;
    const char *name = agg->agg.info->name;

    spec->kind = kind_of(agg, &spec->variance);
    /* Of equal values such as 1.0 and 1.00, the one that goes may not be the one that came. A
       summary may have to be filled again, with repeated values. */
    if (agg->agg.distinct && (spec->kind == ACCUMULATE_MERGED ||
                              (is_sum(spec) && !type_has_one_form(agg->args[0]->type))))
        spec->kind = ACCUMULATE_RECOMPUTED;
    spec->is_distinct = agg->agg.distinct && (is_sum(spec) || spec->kind == ACCUMULATE_COUNT);
    spec->is_descending = spec->kind != ACCUMULATE_MIN;
    if (spec->kind == ACCUMULATE_PICK)
        spec->is_descending = strcmp(name, "arg_max") == 0 || strcmp(name, "last") == 0;
    spec->input = accumulator_input(spec)->type;
}

Expr *accumulator_input(const AccumulatorSpec *spec)
{
    if (spec->kind == ACCUMULATE_RECOMPUTED || spec->agg->args_count == 0)
        return expr_bool(spec->scope, true);
    return spec->agg->args[spec->kind == ACCUMULATE_PICK];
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

/* The value's own bytes follow the sort key, to tell apart equal values such as 1.0 and 1.00. They
   begin with a byte that is 1 for NULL. */
static Status add_extreme(const AccumulatorSpec *spec, Accumulator *state, Datum key, Datum value,
                          int sign)
{
    KeyColumn order = {.type = key.type, .descending = spec->is_descending};
    Str bytes = value.is_null ? STR("") : incremental_value_bytes(&value);

    strbuf_clear(spec->buffer);
    key_append_datum(spec->buffer, &order, &key);
    bytes_put_u8(spec->buffer, value.is_null);
    strbuf_append_str(spec->buffer, bytes);
    return extremes_add(spec->ctx, spec->scope, &state->extremes, strbuf_str(spec->buffer),
                        (uint32_t)bytes.len + 1, sign);
}

static double float_at(const Vector *v, uint32_t row)
{
    return v->phys == PHYS_FLOAT32 ? vector_at(v, float, row) : vector_at(v, double, row);
}

static int scale_of(SqlType type)
{
    return type.oid == OID_NUMERIC ? type_numeric_scale(type) : 0;
}

static int64_t integer_at(const Vector *v, uint32_t row)
{
    switch (v->phys) {
    case PHYS_BOOL: return vector_at(v, uint8_t, row);
    case PHYS_INT16: return vector_at(v, int16_t, row);
    case PHYS_INT32: return vector_at(v, int32_t, row);
    default: return vector_at(v, int64_t, row);
    }
}

static Numeric numeric_at(const Vector *v, uint32_t row)
{
    if (v->type.oid == OID_NUMERIC)
        return numeric_load(v, vector_index(v, row));
    return numeric_from_int64(integer_at(v, row));
}

static Status add_to_sum(const AccumulatorSpec *spec, Accumulator *state, const Vector *v,
                         uint32_t row, int sign)
{
    Status st = OK;
    Numeric x;

    if (v->phys == PHYS_INTERVAL)
        return (sign > 0 ? interval_add : interval_subtract)(
            spec->ctx, state->interval, vector_at(v, Interval, row), &state->interval);
    if (!is_wide(spec) && v->type.oid == OID_NUMERIC && integer_at(v, row) == SCALED_NAN_64)
        return add_extreme(spec, state, datum_from_vector(v, row), datum_from_vector(v, row), sign);
    if (!is_wide(spec)) {
        state->whole += (int128_t)sign * integer_at(v, row);
        return OK;
    }
    if (state->wide == NULL)
        state->wide = scope_new(spec->scope, WideSum);
    if (is_float(spec))
        return wide_sum_add_float(spec->ctx, spec->scope, state->wide, float_at(v, row), sign);
    x = numeric_at(v, row);
    if (v->phys == PHYS_NUMERIC) {
        Datum scale = {.type = sql_type(OID_INT4), .int32 = numeric_is_special(&x) ? 0 : x.scale};
        TRY(add_extreme(spec, state, scale, scale, sign));
    }
    TRY(wide_sum_add_numeric(spec->ctx, spec->scope, state->wide, &x, sign));
done:
    return st;
}

/* The sum alone tells of NaN and the infinities. */
static Status add_square(const AccumulatorSpec *spec, Accumulator *state, const Vector *v,
                         uint32_t row, int sign)
{
    Status st = OK;
    Numeric x;

    if (state->squares == NULL)
        state->squares = scope_new(spec->scope, WideSum);
    if (is_float(spec)) {
        double value = float_at(v, row);
        if (!isfinite(value))
            return OK;
        return wide_sum_add_product(spec->ctx, spec->scope, state->squares, value, value, sign);
    }
    x = numeric_at(v, row);
    if (numeric_is_special(&x))
        return OK;
    TRY(numeric_mul(spec->ctx, spec->scope, &x, &x, &x));
    TRY(wide_sum_add_numeric(spec->ctx, spec->scope, state->squares, &x, sign));
done:
    return st;
}

Status accumulator_add(const AccumulatorSpec *spec, Accumulator *state, const Batch *batch,
                       uint32_t row, int sign)
{
    const Vector *v = &batch->columns[spec->input_at];
    const Vector *value = spec->kind == ACCUMULATE_PICK ? &batch->columns[spec->value_at] : v;

    if (vector_is_null(v, row) ||
        (vector_is_null(value, row) && spec->agg->agg.info->known == AGG_ARG_EXTREME))
        return OK;
    state->count += sign;
    switch (spec->kind) {
    case ACCUMULATE_NONE:
    case ACCUMULATE_COUNT: return OK;
    case ACCUMULATE_SUM:
    case ACCUMULATE_AVG: return add_to_sum(spec, state, v, row, sign);
    case ACCUMULATE_VARIANCE: {
        Status st = add_to_sum(spec, state, v, row, sign);
        return st == OK ? add_square(spec, state, v, row, sign) : st;
    }
    case ACCUMULATE_MERGED:
        return summary_add(spec->summaries, &state->summary, datum_from_vector(v, row), sign);
    case ACCUMULATE_RECOMPUTED: state->result = NULL; return OK;
    default:
        return add_extreme(spec, state, datum_from_vector(v, row), datum_from_vector(value, row),
                           sign);
    }
}

// --- results ------------------------------------------------------------------------------------

bool accumulator_is_known(const AccumulatorSpec *spec, const Accumulator *state)
{
    Str unused;

    if (spec->kind == ACCUMULATE_RECOMPUTED)
        return state->result != NULL;
    if (state->count == 0)
        return true;
    if (spec->kind == ACCUMULATE_MERGED)
        return summary_is_known(state->summary);
    return !state->extremes || extremes_first(state->extremes, &unused);
}

Status accumulator_set_result(const AccumulatorSpec *spec, Accumulator *state, Datum result)
{
    Datum *kept = scope_new(spec->scope, Datum);

    *kept = result.is_null ? datum_null(result.type) : datum_copy(spec->scope, &result);
    state->result = kept;
    return scope_charge(spec->ctx, spec->scope, sizeof *kept + datum_flat_bytes(kept).len);
}

/* Reads a byte that is 1 for NULL, and the value's bytes. */
static bool take_nullable(Str bytes, Datum *out)
{
    if (bytes.len == 0)
        return false;
    out->is_null = bytes.ptr[0];
    return out->is_null || datum_from_flat_bytes(str_make(bytes.ptr + 1, bytes.len - 1), out);
}

static Status first_extreme(const AccumulatorSpec *spec, const Accumulator *state, Datum *out)
{
    Str bytes;

    if (extremes_first(state->extremes, &bytes) && take_nullable(bytes, out))
        return OK;
    return incremental_corrupt(spec->ctx);
}

static Status numeric_total(const AccumulatorSpec *spec, const Accumulator *state, Scope *scope,
                            Numeric *out)
{
    Status st = OK;
    Datum scale = {.type = sql_type(OID_INT4)};

    if (!is_wide(spec) && state->extremes)
        return numeric_from_double(spec->ctx, scope, NAN, out);
    if (!is_wide(spec))
        return numeric_from_int128(spec->ctx, scope, state->whole, scale_of(spec->input), out);
    if (!isfinite(wide_sum_float(state->wide)))
        return numeric_from_double(spec->ctx, scope, wide_sum_float(state->wide), out);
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
        out->float64 = wide_sum_float(state->wide) / (averages ? (double)state->count : 1);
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

static Status float_variance(const AccumulatorSpec *spec, const Accumulator *state, Scope *scope,
                             double *out)
{
    Status st = OK;
    double count = (double)state->count, spread;

    *out = NAN;
    if (!isfinite(wide_sum_float(state->wide)))
        return OK;
    TRY(wide_sum_spread(spec->ctx, scope, state->count, state->wide, state->squares, &spread));
    /* Only squares that have underflowed can make it negative. */
    *out = MAX(spread, 0) / (count * (count - spec->variance.is_sample));
    if (spec->variance.is_deviation)
        *out = sqrt(*out);
done:
    return st;
}

static Status variance_result(const AccumulatorSpec *spec, const Accumulator *state, Scope *scope,
                              Datum *out)
{
    Status st = OK;
    Numeric sum, squares;

    out->is_null = state->count <= spec->variance.is_sample;
    if (out->is_null)
        return OK;
    if (is_float(spec))
        return float_variance(spec, state, scope, &out->float64);
    TRY(numeric_total(spec, state, scope, &sum));
    if (numeric_is_special(&sum))
        return numeric_from_double(spec->ctx, scope, NAN, &out->numeric);
    TRY(numeric_round(spec->ctx, scope, &state->squares->total, 2 * sum.scale, &squares));
    TRY(variance_of_sums(&(AggCall){.ctx = spec->ctx, .scope = scope}, spec->variance, state->count,
                         sum, squares, &out->numeric));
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
    } else if (spec->kind == ACCUMULATE_RECOMPUTED) {
        if (state->result == NULL) /* the group has no rows after all */
            return incremental_corrupt(spec->ctx);
        *out = *state->result;
    } else if (state->count == 0) {
        out->is_null = !spec->agg || !spec->agg->agg.info->zero_if_empty;
    } else if (spec->kind == ACCUMULATE_MERGED) {
        TRY(summary_result(spec->summaries, state->summary, scope, out));
    } else if (spec->kind == ACCUMULATE_VARIANCE) {
        TRY(variance_result(spec, state, scope, out));
    } else if (is_sum(spec)) {
        TRY(sum_result(spec, state, scope, out));
    } else {
        out->type = spec->kind == ACCUMULATE_PICK ? spec->agg->args[0]->type : spec->input;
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

static void encode_result(Datum result, StrBuf *out)
{
    Str bytes = result.is_null ? STR("") : incremental_value_bytes(&result);

    bytes_put_u32(out, (uint32_t)bytes.len + 1);
    bytes_put_u8(out, result.is_null);
    strbuf_append_str(out, bytes);
}

Status accumulator_encode(const AccumulatorSpec *spec, const Accumulator *state, Scope *scratch,
                          StrBuf *out)
{
    static_assert(sizeof state->interval == sizeof state->whole, "they are stored alike");

    if (spec->kind == ACCUMULATE_RECOMPUTED) {
        encode_result(*state->result, out);
        return OK;
    }
    bytes_put_u64(out, (uint64_t)state->count);
    if (state->count == 0)
        return OK;
    if (spec->kind == ACCUMULATE_MERGED)
        return summary_encode(spec->summaries, state->summary, scratch, out);
    extremes_encode(state->extremes, out);
    if (is_sum(spec) && is_wide(spec))
        wide_sum_encode(state->wide, is_float(spec), out);
    else if (is_sum(spec))
        strbuf_append(out, &state->whole, sizeof state->whole);
    if (spec->kind == ACCUMULATE_VARIANCE)
        wide_sum_encode(state->squares, is_float(spec), out);
    return OK;
}

void accumulator_decode(const AccumulatorSpec *spec, ByteReader *in, Accumulator *out)
{
    if (spec->kind == ACCUMULATE_RECOMPUTED) {
        Datum *result = scope_new(spec->scope, Datum);
        result->type = spec->agg->type;
        in->bad |= !take_nullable(bytes_take(in, bytes_take_u32(in)), result);
        out->result = result;
        return;
    }
    out->count = (int64_t)bytes_take_u64(in);
    if (out->count == 0)
        return;
    if (spec->kind == ACCUMULATE_MERGED) {
        out->summary = summary_decode(spec->summaries, in);
        return;
    }
    out->extremes = extremes_decode(spec->scope, in);
    if (is_sum(spec) && is_wide(spec)) {
        out->wide = wide_sum_decode(spec->scope, is_float(spec), in);
    } else if (is_sum(spec)) {
        Str bytes = bytes_take(in, sizeof out->whole);
        memcpy(&out->whole, bytes.ptr, bytes.len);
    }
    if (spec->kind == ACCUMULATE_VARIANCE)
        out->squares = wide_sum_decode(spec->scope, is_float(spec), in);
}
