// SPDX-License-Identifier: Apache-2.0
//
// Deferred deletion from inverted indexes. Deleted rows leave their entries, which searches discard
// when they fetch the row, and share a pending record with their indexed values. An updated row
// gets one with the terms that it loses. Cleaning removes the stale entries and the record. One
// thread.
#ifndef DBASPOT_EXEC_INDEX_PENDING_H
#define DBASPOT_EXEC_INDEX_PENDING_H

#include "exec/index/index_rows.h"

/* Whether the index, or one of the table, can have pending records. Any thread. */
bool index_may_defer(const Index *index);
bool table_may_defer(const Table *table);
/* Whether the index has any at the snapshot. */
Status pending_exists(Ctx *ctx, const Snapshot *snapshot, const Index *index, bool *out);

/* Whether this writer's deletions from the index are deferred. */
bool pending_is_wanted(const RowWriter *writer, const Index *index);
/* For deleted rows, whose keys are in writer->keys. REQUIRES: pending_is_wanted. */
Status pending_add(RowWriter *writer, IndexWriter *index, const Batch *rows);
/* For entries of one row that a statement removes; `keys` is a packed list. Unless it sets
 * *is_deferred, the caller deletes them. */
Status pending_add_entries(RowWriter *writer, const Index *index, Str keys, Str row_key,
                           bool *is_deferred);
/* Before a writer takes hidden row ids: those that have pending records are not given again. */
Status pending_keep_row_ids(RowWriter *writer);

/* A request to clean, and its outcome, which adds up over several indexes. */
typedef struct PendingCleaning {
    TxnManager *txns;
    uint64_t rows_max;      /* it stops after about so many */
    uint64_t cleaned_count; /* rows */
    uint64_t skipped_count; /* rows in records with a key that was being written */
} PendingCleaning;

/* Cleans the records that exist now, in short transactions of its own, and waits for no row lock.
   REQUIRES: a table lock that keeps the index; on a sharded table, one that keeps writers out. */
Status pending_clean(IndexRows *rows, PendingCleaning *cleaning);
/* Adds the pending records and the stale entries that the index has at the query's snapshot. */
Status pending_sum_leftovers(IndexRows *rows, EntrySum *sum);

#endif
