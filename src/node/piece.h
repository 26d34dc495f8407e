// SPDX-License-Identifier: Apache-2.0
//
// A piece is the relation that holds one shard in a set. Sets have no catalog of user tables, so
// each piece has a row in RELATION_SHARD_PIECES with what compaction needs. Any thread.
#ifndef DBASPOT_NODE_PIECE_H
#define DBASPOT_NODE_PIECE_H

#include "node/check.h"
#include "storage/storage.h"
#include "storage/write/writeset.h"

/* `table` is the encoded definition; empty for an index. */
void piece_row_encode(StrBuf *out, RelationId relation, Str table);
/* The sharded relation that the piece belongs to. */
RelationId piece_row_relation(Str row);
/* As StorageOptions.describe. */
bool piece_describe(Storage *storage, Scope *scope, RelationId piece, StorageTable *out);
/* The same for a transaction, which may have defined the piece itself; `own` may be NULL. */
bool piece_describe_own(Storage *storage, const WriteSet *own, Scope *scope, RelationId piece,
                        StorageTable *out);

/* Reads every row of every piece, and adds to the counts. */
Status pieces_check(Ctx *ctx, Storage *storage, CheckCounts *counts);

#endif
