// SPDX-License-Identifier: Apache-2.0
//
// The extension `vector`: distances, arithmetic, sum and avg, with pgvector's results and errors.
// Distances add floats in a fixed number of lanes and without fused multiplication, so that every
// processor gives the same bits.
#include "base/vectorize.h"
#include "func/agg_values.h"
#include "func/datum_kernel.h"
#include "types/contrib/embedding.h"

#include <math.h>

#define LANES              8
/* How far ahead of the row being read its successors are prefetched. */
#define PREFETCH_ROWS      4
#define PREFETCH_BYTES_MAX 1024
#define CACHE_LINE_STEP    64
#define SUM_STEP           256

typedef float Lanes __attribute__((vector_size(LANES * sizeof(float))));
typedef int32_t LaneBits __attribute__((vector_size(sizeof(Lanes))));
typedef float UnalignedLanes __attribute__((vector_size(sizeof(Lanes)), aligned(1)));

static Status differ(Ctx *ctx, Oid type, size_t a, size_t b)
{
    return error_raise(ctx, E_DATA_EXCEPTION, "different %s dimensions %zu and %zu",
                       type_info(type)->name, a, b);
}

// --- distances ----------------------------------------------------------------------------------

/* Defines the sum of a term of `x` and `y` over the elements of two values of one length. Two
   accumulators hide the latency of an addition. */
#define DEFINE_SUM(name, lanes_term, scalar_term)                                  \
    static inline __attribute__((always_inline)) float name(Str a, Str b)          \
    {                                                                              \
        const UnalignedLanes *xs = (const void *)a.ptr, *ys = (const void *)b.ptr; \
        uint32_t count = embedding_dimensions(a), steps = count / (2 * LANES);     \
        Lanes even = {0}, odd = {0};                                               \
        for (uint32_t i = 0; i < steps; i++, xs += 2, ys += 2) {                   \
            Lanes x = xs[0], y = ys[0];                                            \
            even += (lanes_term);                                                  \
            x = xs[1];                                                             \
            y = ys[1];                                                             \
            odd += (lanes_term);                                                   \
        }                                                                          \
        even += odd;                                                               \
        float sum = ((even[0] + even[4]) + (even[2] + even[6])) +                  \
                    ((even[1] + even[5]) + (even[3] + even[7]));                   \
        for (uint32_t i = steps * 2 * LANES; i < count; i++) {                     \
            float x = embedding_at(a, i), y = embedding_at(b, i);                  \
            sum += (scalar_term);                                                  \
        }                                                                          \
        return sum;                                                                \
    }

DEFINE_SUM(sum_products, (x * y), (x * y))
DEFINE_SUM(sum_squared_differences, ((x - y) * (x - y)), ((x - y) * (x - y)))
DEFINE_SUM(sum_absolute_differences, ((Lanes)((LaneBits)(x - y) & INT32_MAX)), fabsf(x - y))

/* NaN for a zero vector. */
static double cosine_distance(float product, float a_squared, float b_squared)
{
    double similarity = product / sqrt((double)a_squared * b_squared);

    return isnan(similarity) ? NAN : 1 - MAX(-1, MIN(similarity, 1));
}

static inline void prefetch_row(const Vector *v, uint32_t row)
{
    const StrView *view = &vector_at(v, StrView, row);

    for (size_t at = 0; view->len > STRVIEW_INLINE_MAX && at < MIN(view->len, PREFETCH_BYTES_MAX);
         at += CACHE_LINE_STEP)
        __builtin_prefetch(view->ptr + at);
}

/* Returns the first row whose values differ in length, or `rows`. Values of halfvec are widened
   into `wide`, which is NULL for vectors. */
VECTORIZED_FLOATS static uint32_t measure_rows(int variant, const Vector *left, const Vector *right,
                                               uint32_t rows, float *wide, Vector *out)
{
    Str wide_b = {0};
    double *result = out->values;
    float b_squared = NAN;

    for (uint32_t i = 0; i < rows; i++) {
        if (i + PREFETCH_ROWS < rows && kernel_row_valid(out, i + PREFETCH_ROWS))
            prefetch_row(left, i + PREFETCH_ROWS);
        result[i] = 0;
        if (!kernel_row_valid(out, i))
            continue;
        Str a = vector_str(left, i), b = vector_str(right, i);
        if (a.len != b.len)
            return i;
        if (wide) {
            if (right->form != VECTOR_CONST || wide_b.len == 0)
                wide_b = embedding_widen(OID_HALFVEC, b, wide + EMBEDDING_DIMENSIONS_MAX);
            a = embedding_widen(OID_HALFVEC, a, wide);
            b = wide_b;
        }
        switch (variant) {
        case DISTANCE_L2: result[i] = sqrt(sum_squared_differences(a, b)); break;
        case DISTANCE_L2_SQUARED: result[i] = sum_squared_differences(a, b); break;
        case DISTANCE_L1: result[i] = sum_absolute_differences(a, b); break;
        case DISTANCE_PRODUCT: result[i] = sum_products(a, b); break;
        case DISTANCE_NEGATIVE_PRODUCT: result[i] = -sum_products(a, b); break;
        default:
            if (right->form != VECTOR_CONST || isnan(b_squared))
                b_squared = sum_products(b, b);
            result[i] = cosine_distance(sum_products(a, b), sum_products(a, a), b_squared);
        }
    }
    return rows;
}

Status func_embedding_distance(KERNEL_PARAMS)
{
    bool swap = args[0]->form == VECTOR_CONST; /* every distance is symmetric */
    Oid type = call->func->args[0];
    uint32_t bytes = embedding_element_bytes(type);

    if (type == OID_HALFVEC && call->state == NULL)
        call->state = scope_new_array(call->state_scope, float, 2 * EMBEDDING_DIMENSIONS_MAX);
    uint32_t bad = measure_rows(call->func->variant, args[swap], args[!swap], rows,
                                type == OID_HALFVEC ? call->state : NULL, out);
    if (bad == rows)
        return OK;
    return differ(call->ctx, type, vector_str(args[0], bad).len / bytes,
                  vector_str(args[1], bad).len / bytes);
}

// --- other functions ----------------------------------------------------------------------------

static Str floats_of(const FuncCall *call, const Datum *value)
{
    return embedding_floats(call->scope, value->type.oid, datum_str(value));
}

static double norm(Str value)
{
    double sum = 0;

    for (uint32_t i = 0; i < embedding_dimensions(value); i++)
        sum += (double)embedding_at(value, i) * embedding_at(value, i);
    return sqrt(sum);
}

KERNEL_ROWS(func_embedding_dimensions,
            KERNEL_RESULT(int32_t) = (int32_t)(KERNEL_STR(0).len /
                                               embedding_element_bytes(call->func->args[0]));)

DATUM_KERNEL(func_embedding_norm)
{
    out->float64 = norm(floats_of(call, arg));
    return OK;
}

DATUM_KERNEL(func_embedding_normalize)
{
    Status st = OK;
    Str value = floats_of(call, arg);
    uint32_t count = embedding_dimensions(value);
    double length = norm(value);
    float *elements;

    TRY(embedding_new(call->ctx, call->scope, out->type.oid, count, &elements));
    for (uint32_t i = 0; i < count; i++)
        elements[i] = length > 0 ? (float)(embedding_at(value, i) / length) : 0;
    TRY(embedding_finish(call->ctx, elements, count, out));
done:
    return st;
}

DATUM_KERNEL(func_embedding_arithmetic)
{
    Status st = OK;
    Str a = floats_of(call, &arg[0]), b = floats_of(call, &arg[1]);
    uint32_t count = embedding_dimensions(a);
    int op = call->func->variant;
    float *elements;

    if (a.len != b.len)
        return differ(call->ctx, out->type.oid, count, embedding_dimensions(b));
    TRY(embedding_new(call->ctx, call->scope, out->type.oid, count, &elements));
    for (uint32_t i = 0; i < count; i++) {
        float x = embedding_at(a, i), y = embedding_at(b, i);
        elements[i] = embedding_round(out->type.oid, op == '+' ? x + y : op == '-' ? x - y : x * y);
        if (isinf(elements[i]))
            FAIL(call->ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: overflow");
        if (op == '*' && elements[i] == 0 && x != 0 && y != 0)
            FAIL(call->ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: underflow");
    }
    TRY(embedding_finish(call->ctx, elements, count, out));
done:
    return st;
}

DATUM_KERNEL(func_embedding_concat)
{
    Status st = OK;
    Str a = floats_of(call, &arg[0]), b = floats_of(call, &arg[1]);
    uint32_t count = embedding_dimensions(a) + embedding_dimensions(b);
    float *elements;

    TRY(embedding_new(call->ctx, call->scope, out->type.oid, count, &elements));
    memcpy(elements, a.ptr, a.len);
    memcpy(elements + embedding_dimensions(a), b.ptr, b.len);
    TRY(embedding_finish(call->ctx, elements, count, out));
done:
    return st;
}

DATUM_KERNEL(func_embedding_slice)
{
    Status st = OK;
    Str value = floats_of(call, &arg[0]);
    int64_t first = MAX(arg[1].int32, 1) - 1;
    int64_t end = MIN((int64_t)arg[1].int32 - 1 + arg[2].int32, embedding_dimensions(value));
    float *elements;

    TRY(embedding_new(call->ctx, call->scope, out->type.oid, end - first, &elements));
    memcpy(elements, value.ptr + first * sizeof(float), (size_t)(end - first) * sizeof(float));
    TRY(embedding_finish(call->ctx, elements, (uint32_t)(end - first), out));
done:
    return st;
}

// --- sum and avg --------------------------------------------------------------------------------

typedef struct SumState {
    double *sums;
    uint32_t dimensions;
    int64_t count;
} SumState;

/* Makes s->sums writable for an addend of that many dimensions. */
static Status prepare_sums(AggCall *call, SumState *s, uint32_t dimensions)
{
    Status st = OK;
    size_t bytes = dimensions * sizeof(double);
    void *sums;

    if (s->count && s->dimensions != dimensions)
        return differ(call->ctx, call->agg->result, s->dimensions, dimensions);
    if (s->count && !call->states_are_copied)
        return OK;
    TRY(scope_alloc_data(call->ctx, call->scope, bytes, &sums));
    s->sums = s->count ? memcpy(sums, s->sums, bytes) : memset(sums, 0, bytes);
    s->dimensions = dimensions;
done:
    return st;
}

static Status add(AggCall *call, void *state, const Vector *const *in, uint32_t row)
{
    Status st = OK;
    SumState *s = state;

    if (vector_is_null(in[0], row))
        return OK;
    Oid type = call->agg->result;
    Str value = vector_str(in[0], row);
    size_t bytes = embedding_element_bytes(type);
    TRY(prepare_sums(call, s, (uint32_t)(value.len / bytes)));
    for (size_t first = 0; first < s->dimensions; first += SUM_STEP) {
        size_t count = MIN(s->dimensions - first, SUM_STEP);
        float some[SUM_STEP];
        embedding_widen(type, str_make(value.ptr + first * bytes, count * bytes), some);
        for (size_t i = 0; i < count; i++)
            s->sums[first + i] += some[i];
    }
    s->count++;
done:
    return st;
}

AGG_BYTES(embedding_sum, SumState)
AGG_UPDATE_BY_ROW(embedding_sum, add)

Status agg_embedding_sum_combine(AggCall *call, void *into, const void *from)
{
    Status st = OK;
    SumState *s = into;
    const SumState *other = from;

    if (other->count == 0)
        return OK;
    TRY(prepare_sums(call, s, other->dimensions));
    for (uint32_t i = 0; i < s->dimensions; i++)
        s->sums[i] += other->sums[i];
    s->count += other->count;
done:
    return st;
}

static Status finish_sum(AggCall *call, const SumState *s, StrView *out)
{
    Status st = OK;
    double divisor = call->agg->known == AGG_AVG ? (double)s->count : 1;
    Datum result = {.type = sql_type(call->agg->result)};
    float *elements;

    TRY(embedding_new(call->ctx, call->scope, result.type.oid, s->dimensions, &elements));
    for (uint32_t i = 0; i < s->dimensions; i++) {
        elements[i] = embedding_round(result.type.oid, (float)(s->sums[i] / divisor));
        if (isinf(elements[i]))
            FAIL(call->ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: overflow");
    }
    TRY(embedding_finish(call->ctx, elements, s->dimensions, &result));
    *out = result.string;
done:
    return st;
}

AGG_FINISH(embedding_sum, SumState, s->count == 0, {
    Status st = finish_sum(call, s, &vector_flat(out, StrView)[i]);
    if (st != OK)
        return st;
})
