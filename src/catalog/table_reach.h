// SPDX-License-Identifier: Apache-2.0
//
// Which tables a follower of a cluster can use without its leader.
// Any thread.
#ifndef DBASPOT_CATALOG_TABLE_REACH_H
#define DBASPOT_CATALOG_TABLE_REACH_H

#include "catalog/catalog.h"

/* It is a sharded or a reference table, or all its partitions are. False for any other object. */
bool table_is_distributed(const Catalog *catalog, Oid table);
/* Whether any table of any database may be sharded. */
bool catalog_has_shards(const Catalog *catalog);

#endif
