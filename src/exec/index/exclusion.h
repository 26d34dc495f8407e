// SPDX-License-Identifier: Apache-2.0
//
// Exclusion constraints and deferrable keys. Entries are written unchecked, and each new row is
// noted as a claim: a record of its index values and its key. At the end of the statement, or of
// the transaction, each claim waits for the transactions with conflicting claims
// (txn/rows/claim.h), and searches the newest state for a conflicting entry. One thread.
#ifndef DBASPOT_EXEC_INDEX_EXCLUSION_H
#define DBASPOT_EXEC_INDEX_EXCLUSION_H

#include "exec/index/inverted.h"

/* An inverted index gets one more entry per row, under the equality columns, that holds the claim.
 */
Status exclusion_append_entry(FuncCall *call, IndexWriter *index, Str row_key, uint32_t row);
/* Adds the claim of a row of the batch at hand to index->claims. */
Status exclusion_note(RowWriter *writer, IndexWriter *index, Str row_key, uint32_t row);
/* Checks index->claims, or hands them to the transaction if the constraint is deferred. With
   `is_probe`, the caller does not report the violation. */
Status exclusion_finish(RowWriter *writer, IndexWriter *index, bool is_probe);

/* 23P01 or 23505. `building`: the index is new, and a table lock keeps writers out. */
Status exclusion_check(Ctx *ctx, Scope *scope, const ExecEnv *env, const Index *index, Str claims,
                       bool building);

#endif
