// SPDX-License-Identifier: Apache-2.0
//
// The value of the row with the least or greatest key. arg_min and arg_max pass over rows whose
// value is NULL, and first and last do not. All of them pass over a NULL key. Of equal keys any
// one may win. See agg.h.
#include "func/agg.h"
#include "types/compare.h"

/* The key and the value follow. */
typedef struct Choice {
    bool any;
    bool is_null; /* the value */
} Choice;

typedef struct Layout {
    PhysType key_phys, value_phys;
    size_t key_at, value_at, bytes;
} Layout;

static Layout layout_of(const SqlType *args)
{
    Layout self = {.value_phys = type_phys(args[0]), .key_phys = type_phys(args[1])};
    size_t key_bytes = phys_size[self.key_phys];

    self.key_at = key_bytes > 8 ? 16 : 8;
    self.value_at = align_up(self.key_at + key_bytes, 16);
    self.bytes = align_up(self.value_at + phys_size[self.value_phys], 16);
    return self;
}

static Vector held(SqlType type, PhysType phys, const Choice *choice, size_t at)
{
    return (Vector){
        .type = type, .phys = (uint8_t)phys, .form = VECTOR_CONST, .values = (char *)choice + at};
}

static Status copy_in(AggCall *call, const Vector *v, uint32_t row, void *to)
{
    size_t size = phys_size[v->phys];

    memcpy(to, (const char *)v->values + vector_index(v, row) * size, size);
    return size > sizeof(uint64_t) ? value_own(call->ctx, call->scope, v->phys, to) : OK;
}

static Status keep(AggCall *call, const Layout *layout, const Vector *const *in, uint32_t row,
                   Choice *choice)
{
    Status st = OK;

    ASSERT(in[0]->phys == layout->value_phys && in[1]->phys == layout->key_phys);
    *choice = (Choice){.any = true, .is_null = vector_is_null(in[0], row)};
    TRY(copy_in(call, in[1], row, (char *)choice + layout->key_at));
    if (!choice->is_null)
        TRY(copy_in(call, in[0], row, (char *)choice + layout->value_at));
done:
    return st;
}

#define ORDER(T)                                         \
    ((vector_at(a, T, a_row) > vector_at(b, T, b_row)) - \
     (vector_at(a, T, a_row) < vector_at(b, T, b_row)))

static ALWAYS_INLINE bool beats(const Vector *a, uint32_t a_row, const Vector *b, uint32_t b_row,
                                bool max)
{
    int order = 0;

    if (a->phys == PHYS_INT64)
        order = ORDER(int64_t);
    else if (a->phys == PHYS_INT32)
        order = ORDER(int32_t);
    else if (a->phys == PHYS_FLOAT64)
        order = ORDER(double);
    if (order == 0) /* also for NaN */
        order = vector_compare(a, a_row, b, b_row);
    return max ? order > 0 : order < 0;
}

static ALWAYS_INLINE bool is_candidate(const AggCall *call, const Vector *const *in, uint32_t row)
{
    return !vector_is_null(in[1], row) &&
           (!vector_is_null(in[0], row) || call->agg->known == AGG_FIRST_OR_LAST);
}

static ALWAYS_INLINE Status offer(AggCall *call, const Layout *layout, const Vector *const *in,
                                  uint32_t row, Choice *choice, bool max)
{
    Vector key = held(call->arg_types[1], layout->key_phys, choice, layout->key_at);

    return !choice->any || beats(in[1], row, &key, 0, max) ? keep(call, layout, in, row, choice)
                                                           : OK;
}

/* Keys often arrive in order. The rows are then read from their better end, so that few are copied.
 */
static ALWAYS_INLINE Status update(AggCall *call, const Vector *const *in, uint32_t rows,
                                   void *const *states, bool max)
{
    Status st = OK;
    Layout layout = layout_of(call->arg_types);
    bool is_reversed = rows > 1 && !vector_is_null(in[1], 0) && !vector_is_null(in[1], rows - 1) &&
                       beats(in[1], rows - 1, in[1], 0, max);

    for (uint32_t step = 0; step < rows; step++) {
        uint32_t i = is_reversed ? rows - 1 - step : step;

        if (is_candidate(call, in, i))
            TRY(offer(call, &layout, in, i, states[i], max));
    }
done:
    return st;
}

/* Only the batch's best row is copied, which matters if the keys arrive in order. */
static ALWAYS_INLINE Status update_one(AggCall *call, const Vector *const *in, uint32_t rows,
                                       Choice *choice, bool max)
{
    Layout layout = layout_of(call->arg_types);
    uint32_t best = rows;

    for (uint32_t i = 0; i < rows; i++) {
        if (is_candidate(call, in, i) && (best == rows || beats(in[1], i, in[1], best, max)))
            best = i;
    }
    return best < rows ? offer(call, &layout, in, best, choice, max) : OK;
}

static Status combine(AggCall *call, Choice *into, const Choice *from, bool max)
{
    Layout layout = layout_of(call->arg_types);
    Vector value = held(call->arg_types[0], layout.value_phys, from, layout.value_at);
    Vector key = held(call->arg_types[1], layout.key_phys, from, layout.key_at);
    uint64_t no_row_is_valid = 0;

    if (from->is_null)
        value.validity = &no_row_is_valid;
    return from->any ? offer(call, &layout, (const Vector *[]){&value, &key}, 0, into, max) : OK;
}

static Status finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    Layout layout = layout_of(call->arg_types);
    size_t size = phys_size[out->phys];

    ASSERT(out->phys == layout.value_phys);
    for (uint32_t i = 0; i < count; i++) {
        const Choice *choice = states[i];

        if (choice->any && !choice->is_null)
            memcpy((char *)out->values + i * size, (const char *)choice + layout.value_at, size);
        else
            bitmap_clear(vector_make_validity(out, call->scope, count), i);
    }
    return OK;
}

#define ARG_EXTREME(prefix, is_max)                                                               \
    uint32_t agg_##prefix##_bytes(const SqlType *args)                                            \
    {                                                                                             \
        return (uint32_t)layout_of(args).bytes;                                                   \
    }                                                                                             \
    Status agg_##prefix##_update(AggCall *call, const Vector *const *in, uint32_t rows,           \
                                 void *const *states)                                             \
    {                                                                                             \
        return update(call, in, rows, states, is_max);                                            \
    }                                                                                             \
    Status agg_##prefix##_update_one(AggCall *call, const Vector *const *in, uint32_t rows,       \
                                     void *state)                                                 \
    {                                                                                             \
        return update_one(call, in, rows, state, is_max);                                         \
    }                                                                                             \
    Status agg_##prefix##_combine(AggCall *call, void *into, const void *from)                    \
    {                                                                                             \
        return combine(call, into, from, is_max);                                                 \
    }                                                                                             \
    Status agg_##prefix##_finish(AggCall *call, void *const *states, uint32_t count, Vector *out) \
    {                                                                                             \
        return finish(call, states, count, out);                                                  \
    }

ARG_EXTREME(arg_min, false)
ARG_EXTREME(arg_max, true)
