// SPDX-License-Identifier: Apache-2.0
//
// Hidden row ids: one counter a relation without a primary key. A counter begins behind the
// greatest key that is stored when it is first asked for; ids are never given twice while the node
// runs. Thread-safe.
#ifndef DBASPOT_TXN_ROW_IDS_H
#define DBASPOT_TXN_ROW_IDS_H

#include "storage/table/table.h"

typedef struct RowIds RowIds;

RowIds *row_ids_new(Storage *storage);
void row_ids_free(RowIds *ids);
/* `count` ids in a row, the first in *first. */
Status row_ids_take(Ctx *ctx, RowIds *ids, RelationId relation, uint64_t count, uint64_t *first);
/* This row's id, and those below it, will not be given; a key of another form says nothing. */
void row_ids_keep(RowIds *ids, RelationId relation, Str key);

/* An index may still have entries of deleted rows, whose ids must not be given again either. This
   keeps the greatest such key, which is empty if there is none, and notes the index as known. */
void row_ids_keep_for_index(RowIds *ids, RelationId relation, RelationId index, Str key);
bool row_ids_know_index(RowIds *ids, RelationId index);
struct Txn;
RowIds *txn_row_ids(const struct Txn *txn);

/* The counter of a sharded relation is recovered beforehand, since that waits for the network. Its
   keys are the ids shifted left by SHARD_SLOT_BITS. `snapshot` is the newest, without a view. */

Status row_ids_recover_sharded(Ctx *ctx, RowIds *ids, Snapshot snapshot, RelationId relation);

/* The next id, or 0 if the counter is not known; and a bound for its recovery. */
uint64_t row_ids_peek(RowIds *ids, RelationId relation);
void row_ids_reserve(RowIds *ids, RelationId relation, uint64_t next);

#endif
