// SPDX-License-Identifier: Apache-2.0
//
// What writing a sharded table adds to RowWriter: row ids that carry their slot, and batches.
// One thread.
#ifndef DBASPOT_EXEC_MODIFY_ROW_SHARDS_H
#define DBASPOT_EXEC_MODIFY_ROW_SHARDS_H

#include "exec/modify/row_writer.h"
#include "txn/remote.h"
#include "txn/rows/row_lock.h"

/* Fewer rows are not tried at once, since a failure costs two round trips. */
#define TRIED_ROWS_MIN 3

/* Existing rows of the writer's table. */
typedef struct ShardClaims {
    const Str *keys;
    uint32_t count;
    RowLock mode;
} ShardClaims;

/* The keys of a sharded table without a clustering key. */
Status row_shards_encode_keys(RowWriter *writer, const Batch *rows);
/* Their keys after an update: a row keeps its old one unless its shard key now has another slot. */
Status row_shards_follow_keys(RowWriter *writer, const Batch *rows, const Vector *old_keys);
/* Whether an UPDATE or an upsert can move rows to another shard. */
bool row_shards_key_is_touched(const RowWriter *writer);

static inline bool row_shards_wants_batch(const RowWriter *writer, const Batch *rows)
{
    return rows->rows_count > 1 && txn_wants_batch(writer->txn, writer->table->relation_id);
}

/* Calls `step` under txn_run_batched. */
Status row_shards_batch(RowWriter *writer, const Batch *rows,
                        Status (*step)(RowWriter *writer, const Batch *rows));
/* Calls it under txn_try_batch. If that fails, it sets has_met_change and returns STATUS_RETRY. */
Status row_shards_try_step(RowWriter *writer, const Batch *rows,
                           Status (*step)(RowWriter *writer, const Batch *rows));
/* Whether no index is partial, inverted, checked later or on an expression. */
bool row_writer_has_plain_indexes(const RowWriter *writer);
/* Whether an INSERT … ON CONFLICT should first try all these rows at once. */
bool row_shards_may_try(const RowWriter *writer, const Batch *rows);
/* Claims the existing rows, and writes the new ones with their index entries. It does nothing if
 * any key is taken, locked or changed, or an entry cannot be computed. */
Status row_shards_try_insert(RowWriter *writer, const Batch *rows, const ShardClaims *claims,
                             bool *is_done);
/* Whether all the rows could be locked at once, as they were read. It keeps no lock. */
Status row_shards_are_stable(RowWriter *writer, const ShardClaims *rows, bool *out);
/* Locks all the rows at once, or none if any is not sharded, is locked or has changed. */
Status row_shards_try_locks(Worker *worker, const RowRequest *requests, uint32_t count,
                            bool *is_done);
/* By row: whether another part of the statement has written its key, which is in `keys`. */
Status row_shards_rewritten(Worker *worker, RelationId relation, const Vector *keys, uint32_t count,
                            bool *out);

#endif
