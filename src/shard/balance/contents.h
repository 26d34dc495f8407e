// SPDX-License-Identifier: Apache-2.0
//
// The tables that have shards in given sets, and rebuilding their indexes when those sets have lost
// commits. Blocks the calling thread.
#ifndef DBASPOT_SHARD_BALANCE_CONTENTS_H
#define DBASPOT_SHARD_BALANCE_CONTENTS_H

#include "catalog/table_shards.h"
#include "shard/shard_int.h"

typedef ARRAY(const Table *) TableList;

/* In oid order, by the newest shard maps. The catalog is one of all databases. */
Status contents_find_tables(Ctx *ctx, Scope *scope, Storage *home, const Catalog *catalog,
                            const bool sets[SETS_MAX], TableList *out);
/* Their full names, separated by commas. */
const char *contents_name_tables(Scope *scope, const Catalog *catalog, const TableList *tables);
/* An index's entries can be in other sets than their rows. */
Status contents_repair_indexes(Ctx *ctx, Node *node, const Catalog *catalog, const Table *table);

#endif
