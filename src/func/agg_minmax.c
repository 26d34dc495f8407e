// SPDX-License-Identifier: Apache-2.0
//
// min and max for every ordered type, and any_value: fast loops for integers and floats, one
// generic comparison for the rest. Strings are copied into the aggregate's memory when they become
// the extreme. See agg.h.
#include "func/agg.h"
#include "func/agg_values.h"
#include "types/compare.h"

#include <math.h>

/* The value follows, aligned to its size: states of small values are small. */
typedef struct ExtremeState {
    bool any;
} ExtremeState;

static ALWAYS_INLINE uint8_t *held_value(const ExtremeState *s, size_t size)
{
    return (uint8_t *)s + (size > 8 ? 16 : 8);
}

static uint32_t extreme_bytes(SqlType type)
{
    uint32_t size = phys_size[type_phys(type)];

    return size > 8 ? 16 + (uint32_t)align_up(size, 16) : 16;
}

static ALWAYS_INLINE bool beats(int order, bool max)
{
    return max ? order > 0 : order < 0;
}

/* The state seen as a constant vector of the argument's type. */
static Vector state_vector(const AggCall *call, const ExtremeState *s)
{
    uint8_t phys = (uint8_t)type_phys(call->arg_types[0]);

    return (Vector){.type = call->arg_types[0],
                    .phys = phys,
                    .form = VECTOR_CONST,
                    .values = held_value(s, phys_size[phys])};
}

static Status keep(AggCall *call, ExtremeState *s, const Vector *v, uint32_t at)
{
    size_t size = phys_size[v->phys];

    s->any = true;
    memcpy(held_value(s, size), (const char *)v->values + at * size, size);
    return value_own(call->ctx, call->scope, v->phys, held_value(s, size));
}

static Status offer(AggCall *call, ExtremeState *s, const Vector *v, uint32_t row, bool max)
{
    if (phys_has_payload(v->phys) && ctx_check_cancel(call->ctx) != OK)
        return E_QUERY_CANCELED;
    if (s->any) {
        Vector held = state_vector(call, s);
        int order = vector_compare(v, row, &held, 0);
        bool tie = order == 0 && v->phys != PHYS_STRING; /* 24:00:00 and 1 day: the later one */
        if (tie && v->phys == PHYS_NUMERIC)
            tie = vector_at(v, Numeric, row).scale != vector_at(&held, Numeric, 0).scale;
        if (!tie && !beats(order, max))
            return OK;
    }
    return keep(call, s, v, vector_index(v, row));
}

/* Only the batch's extreme is copied, which matters if the texts arrive in order. */
static ALWAYS_INLINE Status update_one_text(AggCall *call, const Vector *v, uint32_t rows,
                                            ExtremeState *s, bool max)
{
    const StrView *values = v->values, *held = (const StrView *)held_value(s, sizeof *held);
    const StrView *best = s->any ? held : NULL;

    for (uint32_t i = 0; i < rows; i++) {
        uint32_t at = vector_index(v, i);
        if (v->validity && !bitmap_get(v->validity, at))
            continue;
        if (best == NULL || beats(strview_compare(&values[at], best), max))
            best = &values[at];
    }
    return best && best != held ? keep(call, s, v, (uint32_t)(best - values)) : OK;
}

static ALWAYS_INLINE Status update_texts(AggCall *call, const Vector *v, uint32_t rows,
                                         void *const *states, bool max)
{
    Status st = OK;

    for (uint32_t i = 0; i < rows; i++) {
        uint32_t at = vector_index(v, i);
        if (v->validity && !bitmap_get(v->validity, at))
            continue;
        ExtremeState *s = states[i];
        const StrView *held = (const StrView *)held_value(s, sizeof *held);
        if (!s->any || beats(strview_compare(&((const StrView *)v->values)[at], held), max))
            TRY(keep(call, s, v, at));
    }
done:
    return st;
}

#define INT_EXTREMES(T)                                  \
    for (uint32_t i = 0; i < rows; i++) {                \
        uint32_t at = vector_index(v, i);                \
        if (v->validity && !bitmap_get(v->validity, at)) \
            continue;                                    \
        ExtremeState *s = one ? one : states[i];         \
        T x = ((const T *)v->values)[at];                \
        T *held = (T *)held_value(s, sizeof(T));         \
        if (!s->any || (max ? x > *held : x < *held)) {  \
            *held = x;                                   \
            s->any = true;                               \
        }                                                \
    }

/* NaN is the largest value. Of 0 and -0 the later one stays, as in PostgreSQL. */
#define FLOAT_EXTREMES(T)                                                 \
    for (uint32_t i = 0; i < rows; i++) {                                 \
        uint32_t at = vector_index(v, i);                                 \
        if (v->validity && !bitmap_get(v->validity, at))                  \
            continue;                                                     \
        ExtremeState *s = one ? one : states[i];                          \
        T x = ((const T *)v->values)[at];                                 \
        T *held = (T *)held_value(s, sizeof(T));                          \
        T best = max ? (*held > x ? *held : x) : (*held < x ? *held : x); \
        if (UNLIKELY(isunordered(x, *held)))                              \
            best = (isnan(x) != 0) == max ? x : *held;                    \
        *held = s->any ? best : x;                                        \
        s->any = true;                                                    \
    }

/* Integers one after the other, without NULLs, into one state. */
#define FLAT_EXTREME(T)                                               \
    do {                                                              \
        const T *values = v->values;                                  \
        T best = values[0], *held = (T *)held_value(s, sizeof(T));    \
        for (uint32_t i = 1; i < rows; i++)                           \
            best = max ? MAX(best, values[i]) : MIN(best, values[i]); \
        if (!s->any || (max ? best > *held : best < *held))           \
            *held = best;                                             \
        s->any = true;                                                \
    } while (0)

static ALWAYS_INLINE bool update_flat(const Vector *v, uint32_t rows, ExtremeState *s, bool max)
{
    if (v->form != VECTOR_FLAT || v->validity || rows == 0)
        return false;
    switch (v->phys) {
    case PHYS_INT16: FLAT_EXTREME(int16_t); return true;
    case PHYS_INT32: FLAT_EXTREME(int32_t); return true;
    case PHYS_INT64: FLAT_EXTREME(int64_t); return true;
    default: return false;
    }
}

static ALWAYS_INLINE Status update(AggCall *call, const Vector *v, uint32_t rows,
                                   void *const *states, void *one, bool max)
{
    Status st = OK;

    if (one && update_flat(v, rows, one, max))
        return OK;
    switch (v->phys) {
    case PHYS_INT16: INT_EXTREMES(int16_t) return OK;
    case PHYS_INT32: INT_EXTREMES(int32_t) return OK;
    case PHYS_INT64: INT_EXTREMES(int64_t) return OK;
    case PHYS_INT128: INT_EXTREMES(int128_t) return OK;
    case PHYS_FLOAT32: FLOAT_EXTREMES(float) return OK;
    case PHYS_FLOAT64: FLOAT_EXTREMES(double) return OK;
    default: break;
    }
    if (v->phys == PHYS_STRING && type_orders_bytes(v->type))
        return one ? update_one_text(call, v, rows, one, max)
                   : update_texts(call, v, rows, states, max);
    for (uint32_t i = 0; i < rows; i++) {
        if (!vector_is_null(v, i))
            TRY(offer(call, one ? one : states[i], v, i, max));
    }
done:
    return st;
}

static Status combine(AggCall *call, void *into, const void *from, bool max)
{
    const ExtremeState *f = from;

    if (!f->any)
        return OK;
    Vector v = state_vector(call, f);
    return offer(call, into, &v, 0, max);
}

#define COPY_HELD(T) ((T *)out->values)[i] = *(const T *)held_value(s, sizeof(T))

static Status finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    size_t size = phys_size[out->phys];

    for (uint32_t i = 0; i < count; i++) {
        const ExtremeState *s = states[i];
        if (!s->any)
            bitmap_clear(vector_make_validity(out, call->scope, count), i);
        else if (size == 4)
            COPY_HELD(uint32_t);
        else if (size == 8)
            COPY_HELD(uint64_t);
        else
            memcpy((char *)out->values + i * size, held_value(s, size), size);
    }
    return OK;
}

#define EXTREME(prefix, is_max)                                                                   \
    uint32_t agg_##prefix##_bytes(const SqlType *args)                                            \
    {                                                                                             \
        return extreme_bytes(args[0]);                                                            \
    }                                                                                             \
    Status agg_##prefix##_update(AggCall *call, const Vector *const *in, uint32_t rows,           \
                                 void *const *states)                                             \
    {                                                                                             \
        return update(call, in[0], rows, states, NULL, is_max);                                   \
    }                                                                                             \
    Status agg_##prefix##_update_one(AggCall *call, const Vector *const *in, uint32_t rows,       \
                                     void *state)                                                 \
    {                                                                                             \
        return update(call, in[0], rows, NULL, state, is_max);                                    \
    }                                                                                             \
    Status agg_##prefix##_combine(AggCall *call, void *into, const void *from)                    \
    {                                                                                             \
        return combine(call, into, from, is_max);                                                 \
    }                                                                                             \
    Status agg_##prefix##_finish(AggCall *call, void *const *states, uint32_t count, Vector *out) \
    {                                                                                             \
        return finish(call, states, count, out);                                                  \
    }

EXTREME(max, true)
EXTREME(min, false)

/* any_value keeps the first value that is not NULL. */
static Status keep_first(AggCall *call, ExtremeState *s, const Vector *const *in, uint32_t row)
{
    if (s->any || vector_is_null(in[0], row))
        return OK;
    Datum value = datum_from_vector(in[0], row);
    Vector one = {
        .type = value.type, .phys = (uint8_t)type_phys(call->arg_types[0]), .values = value.bytes};
    return keep(call, s, &one, 0);
}

AGG_UPDATE_BY_ROW(any_value, keep_first)

uint32_t agg_any_value_bytes(const SqlType *args)
{
    return extreme_bytes(args[0]);
}

Status agg_any_value_combine(AggCall *call, void *into, const void *from)
{
    return ((ExtremeState *)into)->any ? OK : combine(call, into, from, true);
}

Status agg_any_value_finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    return finish(call, states, count, out);
}
