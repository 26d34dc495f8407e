// SPDX-License-Identifier: Apache-2.0
//
// The rows of an IN subquery, hashed by all their columns. One thread builds it; then any may
// search it.
#ifndef DBASPOT_EXEC_EVAL_ROW_SET_H
#define DBASPOT_EXEC_EVAL_ROW_SET_H

#include "exec/row_store.h"

/* What the set takes at most for each row, beside the row itself. */
#define ROW_SET_ENTRY_BYTES 32

typedef struct RowSet RowSet;

/* The set refers to the batches, which must outlive it. */
Status row_set_new(Ctx *ctx, Scope *scope, const Batch *batches, uint32_t count, RowSet **out);
/* `row IN set` for each of the rows: out[row] is 0 or 1, and where the answer is NULL the bit of
   `validity` is cleared. REQUIRES: the columns have the types of the set's. */
Status row_set_probe(Ctx *ctx, const RowSet *set, const Batch *rows, uint8_t *out,
                     uint64_t *validity);

#endif
