// SPDX-License-Identifier: Apache-2.0
//
// count, sum, avg, bool_and, bool_or. Integers add up in 128 bits, so partial sums cannot overflow;
// what does not fit the result type fails at the end, as PostgreSQL's sums do. See agg.h.
#include "func/agg.h"
#include "func/numeric/sum.h"
#include "types/datetime.h"
#include "types/decimal/scaled.h"
#include "types/numeric.h"

typedef struct CountState {
    int64_t count;
} CountState;

AGG_BYTES(count_star, CountState)
AGG_BYTES(count, CountState)

Status agg_count_star_update(UNUSED AggCall *call, UNUSED const Vector *const *in, uint32_t rows,
                             void *const *states)
{
    for (uint32_t i = 0; i < rows; i++)
        ((CountState *)states[i])->count++;
    return OK;
}

Status agg_count_star_update_one(UNUSED AggCall *call, UNUSED const Vector *const *in,
                                 uint32_t rows, void *state)
{
    ((CountState *)state)->count += rows;
    return OK;
}

Status agg_count_update(AggCall *call, const Vector *const *in, uint32_t rows, void *const *states)
{
    if (in[0]->validity == NULL)
        return agg_count_star_update(call, in, rows, states);
    for (uint32_t i = 0; i < rows; i++)
        ((CountState *)states[i])->count += !vector_is_null(in[0], i);
    return OK;
}

Status agg_count_update_one(UNUSED AggCall *call, const Vector *const *in, uint32_t rows,
                            void *state)
{
    CountState *s = state;

    if (in[0]->validity == NULL) {
        s->count += rows;
        return OK;
    }
    for (uint32_t i = 0; i < rows; i++)
        s->count += !vector_is_null(in[0], i);
    return OK;
}

Status agg_count_combine(UNUSED AggCall *call, void *into, const void *from)
{
    ((CountState *)into)->count += ((const CountState *)from)->count;
    return OK;
}

Status agg_count_star_combine(AggCall *call, void *into, const void *from)
{
    return agg_count_combine(call, into, from);
}

AGG_FINISH(count, CountState, false, vector_flat(out, int64_t)[i] = s->count)
AGG_FINISH(count_star, CountState, false, vector_flat(out, int64_t)[i] = s->count)

bool agg_count_star_few(UNUSED const Vector *const *in, const AggFew *few, void *const *states)
{
    for (uint32_t i = 0; i < few->groups_count; i++)
        ((CountState *)states[i])->count += few->rows_of[i];
    return true;
}

bool agg_count_few(const Vector *const *in, const AggFew *few, void *const *states)
{
    return in[0]->validity == NULL && agg_count_star_few(in, few, states);
}

/* Sums of bigints. A NumericSum begins like this. */
typedef struct SumState {
    int64_t count;
    int64_t padding;
    int128_t sum;
} SumState;

/* Sums of narrower integers: half of it, as many groups have one each. */
typedef struct NarrowState {
    int64_t count;
    int64_t sum;
} NarrowState;

static bool is_narrow(SqlType type)
{
    return type_phys(type) != PHYS_INT64;
}

static uint32_t int_state_bytes(SqlType type)
{
    return is_narrow(type) ? sizeof(NarrowState) : sizeof(SumState);
}

static Status add_narrow(Ctx *ctx, NarrowState *s, int64_t sum, int64_t count)
{
    s->count += count;
    if (UNLIKELY(__builtin_add_overflow(s->sum, sum, &s->sum)))
        return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "bigint out of range");
    return OK;
}

#define NARROW_ROWS(T)                                                  \
    do {                                                                \
        const T *values = v->values;                                    \
        for (uint32_t i = 0; i < rows; i++) {                           \
            uint32_t at = vector_index(v, i);                           \
            if (v->validity && !bitmap_get(v->validity, at))            \
                continue;                                               \
            TRY(add_narrow(ctx, one ? one : states[i], values[at], 1)); \
        }                                                               \
    } while (0)

/* Up to a batch in 64 bits: without NULLs and one after the other. */
#define NARROW_SUM(T)                   \
    for (uint32_t i = 0; i < rows; i++) \
    sum += ((const T *)v->values)[i]

static Status add_narrow_rows(Ctx *ctx, const Vector *v, uint32_t rows, void *const *states,
                              void *one)
{
    Status st = OK;
    int64_t sum = 0;

    if (one && v->form == VECTOR_FLAT && v->validity == NULL) {
        if (v->phys == PHYS_INT16)
            NARROW_SUM(int16_t);
        else
            NARROW_SUM(int32_t);
        TRY(add_narrow(ctx, one, sum, rows));
    } else if (v->phys == PHYS_INT16) {
        NARROW_ROWS(int16_t);
    } else {
        NARROW_ROWS(int32_t);
    }
done:
    return st;
}

/* All rows into one state, without one NULL between them: the sum stays in registers. */
static bool is_plain_sum(const Vector *v, const void *one)
{
    return one && v->phys == PHYS_INT64 && v->form == VECTOR_FLAT && v->validity == NULL;
}

static int128_t sum_values(const int64_t *values, uint32_t rows)
{
    int128_t sum = 0;

    for (uint32_t i = 0; i < rows; i++)
        sum += values[i];
    return sum;
}

static Status add_ints(const AggCall *call, const Vector *v, uint32_t rows, void *const *states,
                       void *one)
{
    const int64_t *values = v->values;

    if (is_narrow(v->type))
        return add_narrow_rows(call->ctx, v, rows, states, one);
    if (is_plain_sum(v, one)) {
        ((SumState *)one)->sum += sum_values(values, rows);
        ((SumState *)one)->count += rows;
        return OK;
    }
    for (uint32_t i = 0; i < rows; i++) {
        uint32_t at = vector_index(v, i);
        if (v->validity && !bitmap_get(v->validity, at))
            continue;
        SumState *s = one ? one : states[i];
        s->sum += values[at];
        s->count++;
    }
    return OK;
}

static Status combine_ints(const AggCall *call, void *into, const void *from)
{
    if (is_narrow(call->arg_types[0]))
        return add_narrow(call->ctx, into, ((const NarrowState *)from)->sum,
                          ((const NarrowState *)from)->count);
    ((SumState *)into)->sum += ((const SumState *)from)->sum;
    ((SumState *)into)->count += ((const SumState *)from)->count;
    return OK;
}

#define INT_AGG(prefix)                                                                     \
    uint32_t agg_##prefix##_bytes(const SqlType *args)                                      \
    {                                                                                       \
        return int_state_bytes(args[0]);                                                    \
    }                                                                                       \
    Status agg_##prefix##_update(AggCall *call, const Vector *const *in, uint32_t rows,     \
                                 void *const *states)                                       \
    {                                                                                       \
        return add_ints(call, in[0], rows, states, NULL);                                   \
    }                                                                                       \
    Status agg_##prefix##_update_one(AggCall *call, const Vector *const *in, uint32_t rows, \
                                     void *state)                                           \
    {                                                                                       \
        return add_ints(call, in[0], rows, NULL, state);                                    \
    }                                                                                       \
    Status agg_##prefix##_combine(AggCall *call, void *into, const void *from)              \
    {                                                                                       \
        return combine_ints(call, into, from);                                              \
    }

/* The sum, of values that are larger by what the call says; returns their number. */
static int64_t read_sum(const AggCall *call, const void *state, int128_t *sum)
{
    const NarrowState *narrow = state;
    const SumState *wide = state;

    *sum = is_narrow(call->arg_types[0]) ? narrow->sum : wide->sum;
    *sum += (int128_t)call->shift * narrow->count;
    return narrow->count;
}
static_assert(offsetof(SumState, count) == offsetof(NarrowState, count), "read as either");

INT_AGG(sum_int)

Status agg_sum_int_finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    int128_t sum;

    for (uint32_t i = 0; i < count; i++) {
        if (read_sum(call, states[i], &sum) == 0)
            bitmap_clear(vector_make_validity(out, call->scope, count), i);
        else if (sum > INT64_MAX || sum < INT64_MIN)
            return error_raise(call->ctx, E_NUMERIC_OUT_OF_RANGE, "bigint out of range");
        else
            vector_flat(out, int64_t)[i] = (int64_t)sum;
    }
    return OK;
}

INT_AGG(sum_int8)

Status agg_sum_int8_finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    int128_t sum;

    for (uint32_t i = 0; i < count; i++) {
        if (read_sum(call, states[i], &sum) == 0)
            bitmap_clear(vector_make_validity(out, call->scope, count), i);
        else
            vector_flat(out, Numeric)[i] = numeric_from_scaled(sum, 0);
    }
    return OK;
}

INT_AGG(avg_int)

static Status average(Ctx *ctx, Scope *scope, const Numeric *sum, int64_t count, Numeric *out)
{
    Numeric divisor = numeric_from_int64(count);
    return numeric_div(ctx, scope, sum, &divisor, out);
}

Status agg_avg_int_finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    Status st = OK;
    int128_t sum;

    for (uint32_t i = 0; i < count; i++) {
        int64_t values = read_sum(call, states[i], &sum);
        if (values == 0) {
            bitmap_clear(vector_make_validity(out, call->scope, count), i);
            continue;
        }
        Numeric total = numeric_from_scaled(sum, 0);
        TRY(average(call->ctx, call->scope, &total, values, &vector_flat(out, Numeric)[i]));
    }
done:
    return st;
}

/* Numerics: a NumericSum, cut before its scale where the type tells that. A plain numeric and its
   narrow form, numeric(38,s), have the same state. */
static bool state_has_scale(SqlType type)
{
    return !type_is_scaled(type) || type_numeric_precision(type) == NUMERIC_PRECISION_MAX;
}

static uint32_t numeric_state_bytes(SqlType type)
{
    return state_has_scale(type) ? sizeof(NumericSum) : sizeof(SumState);
}

static NumericSum load_sum(const AggCall *call, const void *state)
{
    if (state_has_scale(call->arg_types[0]))
        return *(const NumericSum *)state;
    NumericSum sum = {.scale = type_numeric_scale(call->arg_types[0])};
    memcpy(&sum, state, sizeof(SumState));
    return sum;
}

static Status add_sum(AggCall *call, void *state, NumericSum from)
{
    if (state_has_scale(call->arg_types[0]))
        return numeric_sum_combine(call, state, &from);
    SumState *s = state;
    if (from.overflow == NULL && numeric_sum_try(&s->sum, from.partial)) {
        s->count += from.count;
        return OK;
    }
    NumericSum sum = load_sum(call, state);
    Status st = numeric_sum_combine(call, &sum, &from);
    memcpy(state, &sum, sizeof(SumState));
    return st;
}

static Status add_nan(AggCall *call, void *state)
{
    NumericSum sum = load_sum(call, state);
    Numeric nan = numeric_special(NUMERIC_NAN);
    Status st = numeric_sum_add(call, &sum, &nan);

    memcpy(state, &sum, numeric_state_bytes(call->arg_types[0]));
    return st;
}

/* The first row from `row` on that is not NULL; at least `rows` if there is none. */
static inline uint32_t next_valid(const Vector *v, uint32_t row, uint32_t rows)
{
    if (v->validity == NULL)
        return row;
    while (v->form == VECTOR_FLAT && row < rows) {
        uint64_t word = v->validity[row / 64] >> row % 64;
        if (word)
            return row + (uint32_t)__builtin_ctzll(word);
        row = (row | 63) + 1;
    }
    while (row < rows && vector_is_null(v, row))
        row++;
    return row;
}

static Status numeric_update(AggCall *call, const Vector *v, uint32_t rows, void *const *states,
                             void *one)
{
    Status st = OK;
    bool has_scale = state_has_scale(call->arg_types[0]);
    int scale = v->phys == PHYS_NUMERIC ? 0 : type_numeric_scale(v->type);

    if (is_plain_sum(v, one) && !scaled_has_nan(v, rows))
        return add_sum(call, one, (NumericSum){rows, NULL, sum_values(v->values, rows), scale});
    const Vector local = *v; /* stores into the states cannot alias it */
    v = &local;
    if (v->phys == PHYS_INT64 && !has_scale && !one) {
        for (uint32_t i = next_valid(v, 0, rows); i < rows; i = next_valid(v, i + 1, rows)) {
            SumState *s = states[i];
            int64_t value = vector_at(v, int64_t, i);
            s->count++;
            if (LIKELY(value != SCALED_NAN_64))
                s->sum += value;
            else
                TRY(add_nan(call, s));
        }
        return OK;
    }
    for (uint32_t i = next_valid(v, 0, rows); i < rows; i = next_valid(v, i + 1, rows)) {
        uint32_t at = vector_index(v, i);
        void *state = one ? one : states[i];
        SumState *s = state;
        bool aligned = !has_scale || ((NumericSum *)state)->scale == scale;
        s->count++;
        if (v->phys == PHYS_NUMERIC) {
            const Numeric *value = &((const Numeric *)v->values)[at];
            if (!numeric_sum_add_short(state, value))
                TRY(numeric_sum_add(call, state, value));
            continue;
        }
        int128_t value = scaled_load(v, at);
        if (UNLIKELY(value == SCALED_NAN))
            TRY(add_nan(call, state));
        else if (v->phys == PHYS_INT64 && aligned)
            s->sum += value; /* 2^62 rows before it overflows */
        else if (!aligned || !numeric_sum_try(&s->sum, value))
            TRY(add_sum(call, state, (NumericSum){.partial = value, .scale = scale}));
    }
done:
    return st;
}

static Status numeric_combine(AggCall *call, void *into, const void *from)
{
    return add_sum(call, into, load_sum(call, from));
}

#define NUMERIC_AGG(prefix)                                                                 \
    uint32_t agg_##prefix##_bytes(const SqlType *args)                                      \
    {                                                                                       \
        return numeric_state_bytes(args[0]);                                                \
    }                                                                                       \
    Status agg_##prefix##_update(AggCall *call, const Vector *const *in, uint32_t rows,     \
                                 void *const *states)                                       \
    {                                                                                       \
        return numeric_update(call, in[0], rows, states, NULL);                             \
    }                                                                                       \
    Status agg_##prefix##_update_one(AggCall *call, const Vector *const *in, uint32_t rows, \
                                     void *state)                                           \
    {                                                                                       \
        return numeric_update(call, in[0], rows, NULL, state);                              \
    }                                                                                       \
    Status agg_##prefix##_combine(AggCall *call, void *into, const void *from)              \
    {                                                                                       \
        return numeric_combine(call, into, from);                                           \
    }

NUMERIC_AGG(sum_numeric)
NUMERIC_AGG(avg_numeric)

Status agg_sum_numeric_finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < count; i++) {
        const SumState *s = states[i];
        if (s->count == 0) {
            bitmap_clear(vector_make_validity(out, call->scope, count), i);
        } else if (out->phys == PHYS_INT128) { /* only NaN overflows: see func_derive_numeric_sum */
            vector_flat(out, int128_t)[i] = load_sum(call, s).overflow ? SCALED_NAN : s->sum;
        } else {
            NumericSum sum = load_sum(call, s);
            TRY(numeric_sum_total(call, &sum, &vector_flat(out, Numeric)[i]));
        }
    }
done:
    return st;
}

Status agg_avg_numeric_finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < count; i++) {
        const SumState *s = states[i];
        if (s->count == 0) {
            bitmap_clear(vector_make_validity(out, call->scope, count), i);
            continue;
        }
        NumericSum state = load_sum(call, s);
        Numeric sum;
        TRY(numeric_sum_total(call, &state, &sum));
        TRY(average(call->ctx, call->scope, &sum, s->count, &vector_flat(out, Numeric)[i]));
    }
done:
    return st;
}

/* --- few groups --- */

/* Sums in 64 bits, in lanes, since a sum that was just written is slow to read again. */
#define FEW_LANES 4
typedef uint64_t FewSums[FEW_LANES][AGG_FEW_MAX];

/* Times a batch's rows: below 2^63. */
#define FEW_VALUE_BITS 52

static ALWAYS_INLINE void add_few_one(const Vector *v, uint8_t phys, uint32_t at, uint64_t *sum,
                                      uint64_t *bits)
{
    int64_t value;

    if (phys == PHYS_INT16) {
        value = ((const int16_t *)v->values)[at];
    } else if (phys == PHYS_INT32) {
        value = ((const int32_t *)v->values)[at];
    } else if (phys == PHYS_INT64) {
        value = ((const int64_t *)v->values)[at];
    } else {
        int128_t wide = ((const int128_t *)v->values)[at];
        value = (int64_t)wide;
        *bits |= -(uint64_t)(wide != value);
    }
    *bits |= (uint64_t)value + (UINT64_C(1) << FEW_VALUE_BITS);
    *sum += (uint64_t)value;
}

/* False if a value has more than FEW_VALUE_BITS; the sums may have wrapped around then. */
static ALWAYS_INLINE bool add_few(const Vector *from, uint8_t phys, bool flat, const AggFew *few,
                                  FewSums sums)
{
    const Vector v = *from;
    const uint8_t *codes = few->codes;
    uint32_t rows = few->rows_count, i = 0;
    uint64_t bits = 0;

    for (; i + FEW_LANES <= rows; i += FEW_LANES) {
        for (uint32_t lane = 0; lane < FEW_LANES; lane++)
            add_few_one(&v, phys, flat ? i + lane : v.indexes[i + lane],
                        &sums[lane][codes[i + lane]], &bits);
    }
    for (; i < rows; i++)
        add_few_one(&v, phys, flat ? i : v.indexes[i], &sums[0][codes[i]], &bits);
    return bits >> (FEW_VALUE_BITS + 1) == 0;
}

static bool add_few_of(const Vector *v, const AggFew *few, FewSums sums)
{
    bool flat = v->form == VECTOR_FLAT;

    switch ((PhysType)v->phys) {
    case PHYS_INT16:
        return flat ? add_few(v, PHYS_INT16, true, few, sums)
                    : add_few(v, PHYS_INT16, false, few, sums);
    case PHYS_INT32:
        return flat ? add_few(v, PHYS_INT32, true, few, sums)
                    : add_few(v, PHYS_INT32, false, few, sums);
    case PHYS_INT64:
        return flat ? add_few(v, PHYS_INT64, true, few, sums)
                    : add_few(v, PHYS_INT64, false, few, sums);
    case PHYS_INT128:
        return flat ? add_few(v, PHYS_INT128, true, few, sums)
                    : add_few(v, PHYS_INT128, false, few, sums);
    default: return false;
    }
}

/* True if no batch can make any of the sums overflow. */
static bool have_room(void *const *states, uint32_t count)
{
    const int64_t limit = INT64_MAX / 2;
    bool room = true;

    for (uint32_t i = 0; i < count; i++) {
        int64_t sum = ((const NarrowState *)states[i])->sum;
        room &= sum < limit && sum > -limit;
    }
    return room;
}

/* True if the vector's integers have the scale of every state. */
static bool scales_agree(const Vector *v, void *const *states, uint32_t count)
{
    bool agree = true;

    if (v->type.oid != OID_NUMERIC || !state_has_scale(v->type))
        return true;
    for (uint32_t i = 0; i < count; i++)
        agree &= ((const NumericSum *)states[i])->scale == type_numeric_scale(v->type);
    return agree;
}

bool agg_sum_few(const Vector *const *in, const AggFew *few, void *const *states)
{
    bool narrow = in[0]->phys == PHYS_INT16 || in[0]->phys == PHYS_INT32;
    FewSums sums;

    if (in[0]->validity || in[0]->form == VECTOR_CONST ||
        !scales_agree(in[0], states, few->groups_count) ||
        (narrow && !have_room(states, few->groups_count)))
        return false;
    for (uint32_t lane = 0; lane < ARRAY_COUNT(sums); lane++)
        memset(sums[lane], 0, few->groups_count * sizeof **sums);
    if (!add_few_of(in[0], few, sums))
        return false;
    for (uint32_t i = 0; i < few->groups_count; i++) {
        int64_t sum = (int64_t)(sums[0][i] + sums[1][i] + sums[2][i] + sums[3][i]);
        if (narrow) {
            NarrowState *s = states[i];
            s->sum += sum;
            s->count += few->rows_of[i];
        } else {
            SumState *s = states[i];
            s->sum += sum;
            s->count += few->rows_of[i];
        }
    }
    return true;
}
static_assert(offsetof(SumState, sum) == offsetof(NumericSum, partial), "one kernel for both");
static_assert(BATCH_ROWS_MAX <= 2048, "the sums of a batch fit 64 bits");

typedef struct FloatState {
    double sum;
    int64_t count;
} FloatState;

static ALWAYS_INLINE double float_at(const Vector *v, uint32_t at)
{
    return v->phys == PHYS_FLOAT32 ? ((const float *)v->values)[at]
                                   : ((const double *)v->values)[at];
}

/* False if finite values add up to an infinity. */
static ALWAYS_INLINE bool add_float(FloatState *s, double value, int64_t count)
{
    double before = s->sum;

    s->sum += value;
    s->count += count;
    return LIKELY(!__builtin_isinf(s->sum)) || __builtin_isinf(before) || __builtin_isinf(value);
}

static Status float_overflow(Ctx *ctx)
{
    return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: overflow");
}

static Status agg_float_update(AggCall *, const Vector *const *, uint32_t, void *const *);
static Status agg_float_update_one(AggCall *, const Vector *const *, uint32_t, void *);
AGG_UPDATES(float, FloatState, ,
            if (!add_float(s, float_at(v, at), 1)) return float_overflow(call->ctx))

/* A finite total had no overflow on the way, so the rows need no check of their own. */
static bool add_finite_floats(FloatState *s, const Vector *v, uint32_t rows)
{
    double sum = s->sum;

    if (v->form != VECTOR_FLAT || v->validity)
        return false;
    for (uint32_t at = 0; at < rows; at++)
        sum += float_at(v, at);
    if (!__builtin_isfinite(sum))
        return false;
    *s = (FloatState){sum, s->count + rows};
    return true;
}

#define FLOAT_AGG(prefix)                                                                   \
    AGG_BYTES(prefix, FloatState)                                                           \
    Status agg_##prefix##_update(AggCall *call, const Vector *const *in, uint32_t rows,     \
                                 void *const *states)                                       \
    {                                                                                       \
        return agg_float_update(call, in, rows, states);                                    \
    }                                                                                       \
    Status agg_##prefix##_update_one(AggCall *call, const Vector *const *in, uint32_t rows, \
                                     void *state)                                           \
    {                                                                                       \
        return add_finite_floats(state, in[0], rows)                                        \
                   ? OK                                                                     \
                   : agg_float_update_one(call, in, rows, state);                           \
    }                                                                                       \
    Status agg_##prefix##_combine(AggCall *call, void *into, const void *from)              \
    {                                                                                       \
        const FloatState *f = from;                                                         \
        return add_float(into, f->sum, f->count) ? OK : float_overflow(call->ctx);          \
    }

FLOAT_AGG(sum_float)
FLOAT_AGG(avg_float)

AGG_FINISH(sum_float, FloatState, s->count == 0, {
    if (out->phys == PHYS_FLOAT64)
        vector_flat(out, double)[i] = s->sum;
    else if (__builtin_isinf((float)s->sum) && !__builtin_isinf(s->sum))
        return float_overflow(call->ctx);
    else
        vector_flat(out, float)[i] = (float)s->sum;
})
AGG_FINISH(avg_float, FloatState, s->count == 0,
           vector_flat(out, double)[i] = s->sum / (double)s->count)

typedef struct IntervalState {
    Interval sum;
    int64_t count;
} IntervalState;

static Status interval_update(AggCall *call, const Vector *v, uint32_t rows, void *const *states,
                              void *one)
{
    Status st = OK;

    for (uint32_t i = 0; i < rows; i++) {
        uint32_t at = vector_index(v, i);
        if (v->validity && !bitmap_get(v->validity, at))
            continue;
        IntervalState *s = one ? one : states[i];
        TRY(interval_add(call->ctx, s->sum, ((const Interval *)v->values)[at], &s->sum));
        s->count++;
    }
done:
    return st;
}

#define INTERVAL_AGG(prefix)                                                                 \
    AGG_BYTES(prefix, IntervalState)                                                         \
    Status agg_##prefix##_update(AggCall *call, const Vector *const *in, uint32_t rows,      \
                                 void *const *states)                                        \
    {                                                                                        \
        return interval_update(call, in[0], rows, states, NULL);                             \
    }                                                                                        \
    Status agg_##prefix##_update_one(AggCall *call, const Vector *const *in, uint32_t rows,  \
                                     void *state)                                            \
    {                                                                                        \
        return interval_update(call, in[0], rows, NULL, state);                              \
    }                                                                                        \
    Status agg_##prefix##_combine(AggCall *call, void *into, const void *from)               \
    {                                                                                        \
        IntervalState *s = into;                                                             \
        s->count += ((const IntervalState *)from)->count;                                    \
        return interval_add(call->ctx, s->sum, ((const IntervalState *)from)->sum, &s->sum); \
    }

INTERVAL_AGG(sum_interval)
INTERVAL_AGG(avg_interval)
AGG_FINISH(sum_interval, IntervalState, s->count == 0, vector_flat(out, Interval)[i] = s->sum)

Status agg_avg_interval_finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < count; i++) {
        const IntervalState *s = states[i];
        if (s->count == 0)
            bitmap_clear(vector_make_validity(out, call->scope, count), i);
        else
            TRY(interval_divide(call->ctx, s->sum, (double)s->count,
                                &vector_flat(out, Interval)[i]));
    }
done:
    return st;
}

typedef struct BoolState {
    bool any;
    bool value;
} BoolState;

#define BOOL_AGG(prefix, op)                                                          \
    AGG_BYTES(prefix, BoolState)                                                      \
    AGG_UPDATES(prefix, BoolState, const uint8_t *values = v->values,                 \
                s->value = s->any ? (s->value op values[at]) : values[at];            \
                s->any = true)                                                        \
    Status agg_##prefix##_combine(UNUSED AggCall *call, void *into, const void *from) \
    {                                                                                 \
        BoolState *s = into;                                                          \
        const BoolState *f = from;                                                    \
        if (f->any)                                                                   \
            *s = (BoolState){true, s->any ? (s->value op f->value) : f->value};       \
        return OK;                                                                    \
    }                                                                                 \
    AGG_FINISH(prefix, BoolState, !s->any, vector_flat(out, uint8_t)[i] = s->value)

BOOL_AGG(bool_and, &&)
BOOL_AGG(bool_or, ||)
