// SPDX-License-Identifier: Apache-2.0
//
// Placed databases. All relations of one that have the same policy are single shards in one set,
// which a row of RELATION_SHARD_STATE names. The balancer changes that row, and the mover follows
// it. On the home leader.
#ifndef DBASPOT_SHARD_BALANCE_PLACED_H
#define DBASPOT_SHARD_BALANCE_PLACED_H

#include "catalog/catalog.h"
#include "shard/coord/coordinator.h"

/* What the balancer remembers; zeros at first. The owner closes the scope. */
typedef struct PlacedMeter {
    Scope *scope;
    U64Map *databases;
    uint64_t nodes; /* a hash of those that answered */
    int64_t measured_ns;
} PlacedMeter;

/* The set in which the relation belongs, chosen now if its database has none. 0: the database is
   not placed, or no set is ready. Any thread that may wait. */
Status placed_find_set(Ctx *ctx, Coordinator *self, const Catalog *catalog, const ShardSpec *spec,
                       SetId *out);
/* Gives at most one database another set. REQUIRES: no move is due. */
Status placed_balance(Ctx *ctx, Scope *scope, Coordinator *self, PlacedMeter *meter);

#endif
