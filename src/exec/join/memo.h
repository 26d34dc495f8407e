// SPDX-License-Identifier: Apache-2.0
//
// Remembers the rows that a dependent plan gave for the values of an outer row, so that another row
// with the same values does not run it again. One worker's.
#ifndef DBASPOT_EXEC_JOIN_MEMO_H
#define DBASPOT_EXEC_JOIN_MEMO_H

#include "exec/exec_int.h"

/* Zeroed at first. */
typedef struct Memo {
    uint64_t runs, repeats;
    bool is_off;
    Scope *scope; /* NULL until the plan has run a few times */
    size_t bytes;
    ARRAY(uint32_t) slots; /* of the outer row's columns that the plan reads */
    struct U64Map *entries;
    StrBuf key;
    struct MemoEntry *wanted; /* takes the rows of the present run */
    /* For memo_serves_batch. */
    uint64_t *seen; /* a bit for each hash of the outer values so far */
    uint32_t seen_count;
    uint64_t runs_before, repeats_before; /* at the start of the last batch */
} Memo;

/* NULL if the plan must run; memo_keep then gets its rows. */
const RowStore *memo_find(Worker *worker, Memo *memo, const NestedRun *run);
Status memo_keep(Worker *worker, Memo *memo, const RowStore *rows);
/* For a caller that has a faster way than running the plan: whether most rows of the run's batch
   are likely to repeat earlier values, so that the memo is faster still. */
bool memo_serves_batch(Worker *worker, Memo *memo, const NestedRun *run);

#endif
