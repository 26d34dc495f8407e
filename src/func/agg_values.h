// SPDX-License-Identifier: Apache-2.0
//
// A growing list of values, and a growing text, in an aggregate's memory, for those that keep what
// they see: array_agg, string_agg, json_agg, range_agg. They double when they are
// full; what they outgrow stays in the aggregate's scope. Private to this room; one thread a state.
#ifndef DBASPOT_FUNC_AGG_VALUES_H
#define DBASPOT_FUNC_AGG_VALUES_H

#include "func/agg.h"
#include "func/elements.h"

typedef struct AggValues {
    Datum *elements;
    uint32_t count;
    uint32_t cap;
} AggValues;

/* Adds a value, its string bytes copied. */
Status agg_values_push(AggCall *call, AggValues *s, Datum element);

typedef struct AggText {
    char *bytes;
    size_t count;
    size_t cap;
} AggText;

/* Room for `more` bytes. Both functions raise 54000 beyond a gigabyte. */
Status agg_text_reserve(AggCall *call, AggText *s, size_t more);
Status agg_text_append(AggCall *call, AggText *s, Str text);

/* The two updates of an aggregate that takes its input row by row:
   Status add(AggCall *, void *state, const Vector *const *in, uint32_t row). */
#define AGG_UPDATE_BY_ROW(prefix, add)                                                      \
    Status agg_##prefix##_update(AggCall *call, const Vector *const *in, uint32_t rows,     \
                                 void *const *states)                                       \
    {                                                                                       \
        Status st = OK;                                                                     \
        for (uint32_t i = 0; i < rows; i++) {                                               \
            TRY(ctx_check_cancel(call->ctx));                                               \
            TRY(add(call, states[i], in, i));                                               \
        }                                                                                   \
done:                                                                                       \
        return st;                                                                          \
    }                                                                                       \
    Status agg_##prefix##_update_one(AggCall *call, const Vector *const *in, uint32_t rows, \
                                     void *state)                                           \
    {                                                                                       \
        Status st = OK;                                                                     \
        for (uint32_t i = 0; i < rows; i++) {                                               \
            TRY(ctx_check_cancel(call->ctx));                                               \
            TRY(add(call, state, in, i));                                                   \
        }                                                                                   \
done:                                                                                       \
        return st;                                                                          \
    }

#endif
