// SPDX-License-Identifier: Apache-2.0
//
// Sorts whose input has some order already. They read only as much of it as their own reader needs.
// One thread.
#ifndef DBASPOT_EXEC_DEMAND_PRESORTED_H
#define DBASPOT_EXEC_DEMAND_PRESORTED_H

#include "exec/eval/eval.h"

/* merge_arms.c. REQUIRES: plan_merges_arms(sort). */
Status build_merged_arms(Query *query, const Plan *sort, Stage *to);
/* incremental_sort.c. REQUIRES: the sort has `presorted` keys. */
Status build_incremental_sort(Query *query, const Plan *sort, Stage *to);
/* sort.c. Sorts the rows of `input`, or if that is NULL, those of the sort's child. */
Status build_sort_of(Query *query, const Plan *plan, Source *input, Stage *to);

/* sort_keys.c. Encodes the keys of single rows, so that they compare as bytes. */
typedef struct SortKeys {
    const SortKey *keys;
    uint32_t count;
    Eval **evals;
    const Vector **values;
} SortKeys;

/* REQUIRES: `keys` and `count` are set, and are over the columns of `input`. */
Status sort_keys_compile(Worker *worker, const Plan *input, SortKeys *self);
Status sort_keys_evaluate(Worker *worker, SortKeys *self, const Batch *rows);
/* Of a row of the batch that was evaluated last. Replaces what `out` had. */
Str sort_keys_encode(const SortKeys *self, uint32_t row, StrBuf *out);

#endif
