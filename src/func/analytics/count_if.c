// SPDX-License-Identifier: Apache-2.0
//
// count_if: the number of true values. As in DuckDB it is NULL, like a sum, if no value is known.
// See agg.h.
#include "func/agg.h"

typedef struct CountIfState {
    int64_t count;
    bool any;
} CountIfState;

AGG_BYTES(count_if, CountIfState)
AGG_UPDATES(count_if, CountIfState, const bool *values = v->values, s->count += values[at];
            s->any = true)
AGG_FINISH(count_if, CountIfState, !s->any, vector_flat(out, int64_t)[i] = s->count)

Status agg_count_if_combine(AggCall *call UNUSED, void *into, const void *from)
{
    CountIfState *total = into;
    const CountIfState *part = from;

    total->count += part->count;
    total->any |= part->any;
    return OK;
}
