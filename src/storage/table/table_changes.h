// SPDX-License-Identifier: Apache-2.0
//
// The keys of a relation that were written between two snapshots. Online schema changes use them
// to catch up with concurrent writers.
#ifndef DBASPOT_STORAGE_TABLE_TABLE_CHANGES_H
#define DBASPOT_STORAGE_TABLE_TABLE_CHANGES_H

#include "storage/storage.h"
#include "storage/table/table.h"

typedef Status (*ChangedKeys)(void *arg, const Str *keys, uint32_t count);

/* Calls `each` with batches of the keys inserted, updated or deleted after `since`, ascending from
 * `from`. REQUIRES: the relation is not sharded, and a transaction holds a snapshot at or before
 * `since`.
 */
Status table_changed_keys(Ctx *ctx, const Snapshot *snapshot, const KeyPlace *from, Timestamp since,
                          ChangedKeys each, void *arg);
/* *may_meet is false if no commit after `since` that the snapshot sees wrote a key of its own
 * writes. */
Status table_changes_meet_own(Ctx *ctx, Scope *scope, const Snapshot *snapshot, Timestamp since,
                              bool *may_meet);

/* Snapshots with equal versions of a relation see the same rows in it. */
typedef struct TableVersion {
    uint64_t storage;
    RelationId relation;
    Timestamp ts;
} TableVersion;
/* False if the snapshot sees uncommitted rows or is older than the last change, if its reads must
 * be observed, or if the relation is sharded. */
bool table_version(const Snapshot *snapshot, RelationId relation, TableVersion *out);

#endif
