// SPDX-License-Identifier: Apache-2.0
//
// The definitions that a table had before its recent rewrites. Storage keeps a dropped relation
// until all older snapshots have ended, so with its definition those snapshots can still read it.
// The definitions are only in memory, because no snapshot survives a restart. Any thread.
#ifndef DBASPOT_CATALOG_FORMER_TABLE_H
#define DBASPOT_CATALOG_FORMER_TABLE_H

#include "catalog/catalog.h"

/* The table without this transaction's changes; NULL if the transaction has created it. */
const Table *catalog_committed_table(const Catalog *catalog, Oid oid);

/* The relation in which a snapshot at `ts` finds the rows of `table`, which was filled later. The
   result has the former columns, key and indexes, followed by the stored columns that were added
   since. It lives in `scope`, while the catalog's version is pinned. NULL if a rewrite has changed
   values, or if this node has restarted since. */
Table *catalog_former_table(const Catalog *catalog, Scope *scope, const Table *table, Timestamp ts);

/* The position of the column with this id; UINT32_MAX if the table has none. */
uint32_t table_column_position(const Table *table, uint32_t id);

#endif
