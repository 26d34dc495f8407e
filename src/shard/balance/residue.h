// SPDX-License-Identifier: Apache-2.0
//
// A database that founds a cluster has all its rows in the home group, which every node stores.
// Until a pinned tenant's rows have moved to shards and have been erased there, no node from
// outside the tenant's regions may join.
#ifndef DBASPOT_SHARD_BALANCE_RESIDUE_H
#define DBASPOT_SHARD_BALANCE_RESIDUE_H

#include "shard/coord/coordinator.h"

/* These two are for the mover's thread. The first is called before a table is sharded. */
Status residue_note(Ctx *ctx, Coordinator *coordinator, const Catalog *catalog, const Table *table);
/* Erases the home group's files if a tenant's last table has left them. */
Status residue_erase(Ctx *ctx, Scope *scope, Coordinator *coordinator);

#endif
