// SPDX-License-Identifier: Apache-2.0
//
// The logical checksum of `dbaspot check`: the sum of a hash of each row and each catalog object.
// It depends on values only, not on tiers, files or scan order, so replicas and restored backups
// can be compared with it. Pure functions; any thread.
#ifndef DBASPOT_NODE_CHECKSUM_H
#define DBASPOT_NODE_CHECKSUM_H

#include "catalog/catalog.h"

/* The share of some rows of a table. */
uint64_t checksum_rows(Oid table, const Batch *batch, uint32_t columns_count);
/* The share of the objects of the catalog's database, or with 0 of the shared ones: their names,
   owners and privileges, and the columns of tables. Statistics and the positions of sequences are
   left out, since a server changes them without being asked. */
uint64_t checksum_objects(const Catalog *catalog, Oid database);

#endif
