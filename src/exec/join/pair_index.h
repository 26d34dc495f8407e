// SPDX-License-Identifier: Apache-2.0
//
// An index over the right rows of a nested loop, which finds the few that a left row may match. It
// serves a condition that bounds the right rows from both sides (BETWEEN, overlapping periods, the
// operators of ranges and networks), and an OR of such conditions or of equalities. One thread
// builds it; then each worker searches it through a PairSearch of its own.
#ifndef DBASPOT_EXEC_JOIN_PAIR_INDEX_H
#define DBASPOT_EXEC_JOIN_PAIR_INDEX_H

#include "exec/exec_int.h"

typedef struct PairIndex PairIndex;
typedef struct PairSearch PairSearch;

/* *out is NULL if no index serves the join's conditions, or if a right row cannot be indexed. */
Status pair_index_new(Worker *worker, Scope *scope, const Plan *join, const RowStore *right,
                      const PairIndex **out);
Status pair_search_new(Worker *worker, const PairIndex *index, PairSearch **out);
/* Prepares for the rows of this batch. If that fails for one of them, *is_ready is false. */
Status pair_search_begin(Worker *worker, PairSearch *search, const Batch *left, bool *is_ready);
/* Writes a superset of the row's matches, possibly with repeats, and returns how many they are. It
   stops and returns `count_max` if there are so many. */
uint32_t pair_search_row(const PairSearch *search, uint32_t row, uint64_t *pairs,
                         uint32_t count_max);

/* Pairs sort by the right row's batch in the store. */
static inline uint64_t pair_of(uint64_t right_batch, uint32_t right_row, uint32_t left_row)
{
    return right_batch << 32 | right_row << 16 | left_row;
}

static inline uint32_t pair_right_batch(uint64_t pair)
{
    return (uint32_t)(pair >> 32);
}

static inline uint32_t pair_right_row(uint64_t pair)
{
    return (uint16_t)(pair >> 16);
}

static inline uint32_t pair_left_row(uint64_t pair)
{
    return (uint16_t)pair;
}

#endif
