// SPDX-License-Identifier: Apache-2.0
//
// Variance and standard deviation. Integers and numerics: exact sums of x and x*x, one
// division at the end, so that digits are PostgreSQL's. Floats: Youngs and Cramer's method, as
// PostgreSQL. See agg.h.
#include "func/agg_variance.h"

#include "func/agg.h"
#include "func/numeric/sum.h"
#include "types/decimal/scaled.h"

#include <math.h>

#define PREFETCH_ROWS 24

typedef struct VarState {
    NumericSum sum;
    NumericSum squares;
} VarState;

/* For smallint and integer: a third of the size, so that more groups stay in the processor's cache.
 */
typedef struct IntState {
    int128_t sum_and_count; /* the sum times COUNT_LIMIT, plus the count */
    int128_t squares;
} IntState;
#define COUNT_LIMIT (INT64_C(1) << 48)

static bool has_int_state(const SqlType *args)
{
    return args->oid == OID_INT2 || args->oid == OID_INT4;
}

#define VARIANCE_BYTES(prefix)                                            \
    uint32_t agg_##prefix##_bytes(const SqlType *args)                    \
    {                                                                     \
        return has_int_state(args) ? sizeof(IntState) : sizeof(VarState); \
    }
VARIANCE_BYTES(var_pop)
VARIANCE_BYTES(var_samp)
VARIANCE_BYTES(stddev_pop)
VARIANCE_BYTES(stddev_samp)

static Status update_ints(Vector v, uint32_t rows, void *const *states, void *one)
{
    for (uint32_t i = 0; i < rows; i++) {
        if (!one && i + PREFETCH_ROWS < rows) {
            __builtin_prefetch(states[i + PREFETCH_ROWS], 1);
            __builtin_prefetch((IntState *)states[i + PREFETCH_ROWS] + 1, 1);
        }
        if (vector_is_null(&v, i))
            continue;
        IntState *s = one ? one : states[i];
        int64_t x = v.phys == PHYS_INT32 ? vector_at(&v, int32_t, i) : vector_at(&v, int16_t, i);
        s->sum_and_count += (int128_t)x * COUNT_LIMIT + 1;
        s->squares += x * x;
    }
    return OK;
}

static VarState load_state(const AggCall *call, const void *state)
{
    if (!has_int_state(call->arg_types))
        return *(const VarState *)state;
    const IntState *s = state;
    int64_t count = (int64_t)(s->sum_and_count & (COUNT_LIMIT - 1));
    return (VarState){.sum = {.count = count, .partial = (s->sum_and_count - count) / COUNT_LIMIT},
                      .squares.partial = s->squares};
}

static Numeric value_at(const Vector *v, uint32_t row)
{
    if (v->type.oid == OID_NUMERIC)
        return numeric_load(v, vector_index(v, row));
    return numeric_from_int64(vector_at(v, int64_t, row));
}

/* Values of 32 bits, whose squares need no overflow check; false for others. */
static inline bool add_small(VarState *s, const Vector *v, uint32_t row, int scale)
{
    int64_t x = v->phys == PHYS_INT64 ? vector_at(v, int64_t, row) : INT64_MAX;

    if (x != (int32_t)x || s->sum.scale != scale || s->squares.scale != 2 * scale)
        return false;
    s->sum.partial += x;
    s->squares.partial += x * x;
    s->sum.count++;
    return true;
}

static Status update(AggCall *call, const Vector *v, uint32_t rows, void *const *states, void *one)
{
    Status st = OK;
    int scale = type_is_scaled(v->type) ? type_numeric_scale(v->type) : 0;

    if (has_int_state(call->arg_types))
        return update_ints(*v, rows, states, one);
    for (uint32_t i = 0; i < rows; i++) {
        if (vector_is_null(v, i))
            continue;
        VarState *s = one ? one : states[i];
        if (!one && i + PREFETCH_ROWS < rows) {
            __builtin_prefetch(&((VarState *)states[i + PREFETCH_ROWS])->sum.partial, 1);
            __builtin_prefetch(&((VarState *)states[i + PREFETCH_ROWS])->squares.scale, 1);
        }
        if (add_small(s, v, i, scale))
            continue;
        Numeric x = value_at(v, i);
        TRY(numeric_sum_add(call, &s->sum, &x));
        TRY(numeric_sum_add_square(call, &s->squares, &x));
        s->sum.count++;
    }
done:
    return st;
}

static Status combine(AggCall *call, void *into, const void *from)
{
    if (has_int_state(call->arg_types)) {
        ((IntState *)into)->sum_and_count += ((const IntState *)from)->sum_and_count;
        ((IntState *)into)->squares += ((const IntState *)from)->squares;
        return OK;
    }
    VarState *s = into;
    const VarState *f = from;
    Status st = numeric_sum_combine(call, &s->sum, &f->sum);

    return st == OK ? numeric_sum_combine(call, &s->squares, &f->squares) : st;
}

static bool is_short(const NumericSum *sum)
{
    return !sum->overflow && sum->partial == (int64_t)sum->partial &&
           sum->scale <= NUMERIC_PRECISION_MAX;
}

/* Turns n * squares - sum^2 into the result. An infinite input has made that difference NaN. */
static Status divide(AggCall *call, VarianceKind kind, int64_t count, Numeric *out)
{
    Status st = OK;
    Numeric divisor = numeric_from_scaled((int128_t)count * (count - kind.is_sample), 0);

    if (numeric_is_special(out))
        goto done;
    if (numeric_signum(out) <= 0) {
        *out = numeric_from_int64(0);
        goto done;
    }
    TRY(numeric_div(call->ctx, call->scope, out, &divisor, out));
    if (kind.is_deviation)
        TRY(numeric_sqrt_to_scale(call->ctx, call->scope, out, out->scale, out));
done:
    return st;
}

Status variance_of_sums(AggCall *call, VarianceKind kind, int64_t count, Numeric sum,
                        Numeric squares, Numeric *out)
{
    Status st = OK;
    Numeric n = numeric_from_int64(count);

    TRY(numeric_mul(call->ctx, call->scope, &sum, &sum, &sum));
    TRY(numeric_mul(call->ctx, call->scope, &squares, &n, out));
    TRY(numeric_sub(call->ctx, call->scope, out, &sum, out));
    TRY(divide(call, kind, count, out));
done:
    return st;
}

static Status finish_one(AggCall *call, const VarState *s, VarianceKind kind, Numeric *out)
{
    Status st = OK;
    Numeric sum, squares;

    if (is_short(&s->sum) && is_short(&s->squares) && s->squares.scale == 2 * s->sum.scale &&
        s->sum.scale >= 0) {
        *out = numeric_from_scaled(
            s->squares.partial * s->sum.count - s->sum.partial * s->sum.partial, s->squares.scale);
        return divide(call, kind, s->sum.count, out);
    }
    TRY(numeric_sum_total(call, &s->sum, &sum));
    TRY(numeric_sum_total(call, &s->squares, &squares));
    TRY(variance_of_sums(call, kind, s->sum.count, sum, squares, out));
done:
    return st;
}

static Status finish(AggCall *call, void *const *states, uint32_t count, Vector *out, bool sample,
                     bool deviation)
{
    Status st = OK;

    for (uint32_t i = 0; i < count; i++) {
        if (i + PREFETCH_ROWS < count)
            __builtin_prefetch(states[i + PREFETCH_ROWS]);
        const VarState state = load_state(call, states[i]), *s = &state;
        if (s->sum.count <= sample)
            bitmap_clear(vector_make_validity(out, call->scope, count), i);
        else
            TRY(finish_one(call, s, (VarianceKind){sample, deviation},
                           &vector_flat(out, Numeric)[i]));
    }
done:
    return st;
}

/* --- floats --- */

typedef struct FloatState {
    double count;
    double sum;
    double squares; /* of differences from the mean */
} FloatState;

AGG_BYTES(var_pop_float, FloatState)
AGG_BYTES(var_samp_float, FloatState)
AGG_BYTES(stddev_pop_float, FloatState)
AGG_BYTES(stddev_samp_float, FloatState)

static bool is_finite(double x)
{
    return !isnan(x) && !isinf(x);
}

static Status add_float(Ctx *ctx, FloatState *s, double x)
{
    double old_sum = s->sum;

    s->count += 1;
    s->sum += x;
    if (s->count <= 1) {
        if (!is_finite(x))
            s->squares = NAN;
        return OK;
    }
    double difference = x * s->count - s->sum;
    s->squares += difference * difference / (s->count * (s->count - 1));
    if (isinf(s->sum) || isinf(s->squares)) {
        if (!isinf(old_sum) && !isinf(x))
            return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: overflow");
        s->squares = NAN;
    }
    return OK;
}

static Status update_float(AggCall *call, const Vector *v, uint32_t rows, void *const *states,
                           void *one)
{
    Status st = OK;

    for (uint32_t i = 0; i < rows; i++) {
        uint32_t at = vector_index(v, i);
        if (v->validity && !bitmap_get(v->validity, at))
            continue;
        double x = v->phys == PHYS_FLOAT32 ? (double)((const float *)v->values)[at]
                                           : ((const double *)v->values)[at];
        TRY(add_float(call->ctx, one ? one : states[i], x));
    }
done:
    return st;
}

static Status combine_float(AggCall *call, void *into, const void *from)
{
    FloatState *s = into;
    const FloatState *f = from;

    if (f->count == 0)
        return OK;
    if (s->count == 0) {
        *s = *f;
        return OK;
    }
    bool was_finite = !isinf(s->squares) && !isinf(f->squares);
    double count = s->count + f->count;
    double difference = s->sum / s->count - f->sum / f->count;
    double squares =
        s->squares + f->squares + s->count * f->count * difference * difference / count;
    if (isinf(squares) && was_finite)
        return error_raise(call->ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: overflow");
    *s = (FloatState){count, s->sum + f->sum, squares};
    return OK;
}

static Status finish_float(AggCall *call, void *const *states, uint32_t count, Vector *out,
                           bool sample, bool deviation)
{
    for (uint32_t i = 0; i < count; i++) {
        const FloatState *s = states[i];
        if (s->count <= sample) {
            bitmap_clear(vector_make_validity(out, call->scope, count), i);
            continue;
        }
        double variance = s->squares / (s->count - sample);
        vector_flat(out, double)[i] = deviation ? sqrt(variance) : variance;
    }
    return OK;
}

#define VARIANCE_AGG(prefix, kind, sample, deviation)                                             \
    Status agg_##prefix##_update(AggCall *call, const Vector *const *in, uint32_t rows,           \
                                 void *const *states)                                             \
    {                                                                                             \
        return update##kind(call, in[0], rows, states, NULL);                                     \
    }                                                                                             \
    Status agg_##prefix##_update_one(AggCall *call, const Vector *const *in, uint32_t rows,       \
                                     void *state)                                                 \
    {                                                                                             \
        return update##kind(call, in[0], rows, NULL, state);                                      \
    }                                                                                             \
    Status agg_##prefix##_combine(AggCall *call, void *into, const void *from)                    \
    {                                                                                             \
        return combine##kind(call, into, from);                                                   \
    }                                                                                             \
    Status agg_##prefix##_finish(AggCall *call, void *const *states, uint32_t count, Vector *out) \
    {                                                                                             \
        return finish##kind(call, states, count, out, sample, deviation);                         \
    }

VARIANCE_AGG(var_pop, , false, false)
VARIANCE_AGG(var_samp, , true, false)
VARIANCE_AGG(stddev_pop, , false, true)
VARIANCE_AGG(stddev_samp, , true, true)
VARIANCE_AGG(var_pop_float, _float, false, false)
VARIANCE_AGG(var_samp_float, _float, true, false)
VARIANCE_AGG(stddev_pop_float, _float, false, true)
VARIANCE_AGG(stddev_samp_float, _float, true, true)

bool agg_is_variance(const AggInfo *info, VarianceKind *out)
{
#define IS(prefix) \
    (info->finish == agg_##prefix##_finish || info->finish == agg_##prefix##_float_finish)
    *out = (VarianceKind){.is_sample = IS(var_samp) || IS(stddev_samp),
                          .is_deviation = IS(stddev_pop) || IS(stddev_samp)};
    return out->is_sample || out->is_deviation || IS(var_pop);
#undef IS
}
