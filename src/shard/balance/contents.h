// SPDX-License-Identifier: Apache-2.0
//
// The tables that have shards in given sets, and rebuilding their indexes and incremental views
// when those sets have lost commits. Blocks the calling thread.
#ifndef DBASPOT_SHARD_BALANCE_CONTENTS_H
#define DBASPOT_SHARD_BALANCE_CONTENTS_H

#include "catalog/table_shards.h"
#include "shard/shard_int.h"

typedef ARRAY(const Table *) TableList;

/* In oid order, by the newest shard maps. The catalog is one of all databases. */
Status contents_find_tables(Ctx *ctx, Scope *scope, Storage *home, const Catalog *catalog,
                            const bool sets[SETS_MAX], TableList *out);
/* Keeps those whose rows were given other shards, or another definition, after `ts`. */
Status contents_keep_reshaped(Ctx *ctx, Storage *home, Timestamp ts, TableList *tables);
/* For a table that is sharded with its keys and rows unchanged, into the relation `to`. */
void contents_note_sharding(Scope *scope, Table *table, RelationId to);
/* The relation that its rows were in before that; 0 if they have been rewritten since. */
RelationId contents_former_relation(const Table *table);
/* Their full names, separated by commas. */
const char *contents_name_tables(Scope *scope, const Catalog *catalog, const TableList *tables);
/* Appends the incremental views that read them, each once. */
void contents_add_views(Scope *scope, const Catalog *catalog, TableList *tables);
/* In the catalog's transaction; see catalog/property/stale.h. */
Status contents_mark_stale(Ctx *ctx, Scope *scope, Catalog *catalog, const TableList *tables);
/* The statement that makes a table's indexes, or a view, agree with the rows again. */
const char *contents_repair_command(const Table *table);
/* Runs it. An index's entries, and a view's rows, can be in other sets than the table's rows. */
Status contents_repair(Ctx *ctx, Node *node, const Catalog *catalog, const Table *table);

#endif
