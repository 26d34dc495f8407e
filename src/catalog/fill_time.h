// SPDX-License-Identifier: Apache-2.0
//
// When a table's rows were copied into their present relation. An older snapshot would miss rows
// there. It reads the former relation instead (former_table.h), or fails. Any thread.
#ifndef DBASPOT_CATALOG_FILL_TIME_H
#define DBASPOT_CATALOG_FILL_TIME_H

#include "catalog/catalog.h"

/* When the object became what it is. ANALYZE does not change a table in this sense. */
uint64_t object_changed_at(const Object *object);

/* 0 if every snapshot may read the table. */
uint64_t table_fill_time(const Object *table);
/* The relation that shows an older snapshot the table's rows; 0 if there is none. */
RelationId table_former_relation(const Object *table);

/* The transaction at hand moves the rows of `from` into the new relation of `to`. With
   `keeps_values`, the old relation remains a valid source for older snapshots. */
void table_note_rewrite(const Catalog *catalog, Scope *scope, const Table *from, Table *to,
                        bool keeps_values);
/* The rewrite has copied commits up to `time`, which its own transaction's snapshot may lack. */
void table_note_copied_commits(Scope *scope, Object *table, uint64_t time);
void table_set_fill_time(Scope *scope, Object *table, uint64_t time);
/* Every snapshot may read the table, as after TRUNCATE. */
void table_clear_fill_time(Scope *scope, Object *table);
/* `next` replaces `old` in the catalog, and keeps its time. `old` may be NULL. */
void table_keep_fill_time(Scope *scope, const Table *old, Table *next);

/* The time that decides which commits, to definitions and to shards, the snapshot sees. */
static inline Timestamp snapshot_time(const Snapshot *snapshot)
{
    return MAX(snapshot->read_ts, snapshot->cluster_ts);
}

Status table_check_fill_time(Ctx *ctx, const Table *table, const Snapshot *snapshot);

/* CAT-4: everything that reads or writes a table under a snapshot calls this first. 40001 if the
   table's relation was filled after the snapshot. */
static inline Status table_open_at(Ctx *ctx, const Table *table, const Snapshot *snapshot)
{
    if (LIKELY(table->object.version <= snapshot->read_ts))
        return OK;
    return table_check_fill_time(ctx, table, snapshot);
}

#endif
