// SPDX-License-Identifier: Apache-2.0
//
// What happens to a set after it is founded: it is repaired when it has lost its quorum for good,
// and retired when it is no longer needed. The home leader does this.
#ifndef DBASPOT_SHARD_BALANCE_LIFE_CYCLE_H
#define DBASPOT_SHARD_BALANCE_LIFE_CYCLE_H

#include "shard/coord/coordinator.h"

/* The times are 0 while their condition does not hold. */
typedef struct SetMemory {
    uint32_t incarnation;
    int64_t unused_ns, surplus_ns;
    Timestamp unused_ts; /* no map has named it since */
    bool has_pieces;     /* its repair has restored them */
} SetMemory;

/* The mover's. Set the first field. */
typedef struct LifeCycle {
    Coordinator *coordinator;
    int64_t next_ns;
    SetMemory sets[SETS_MAX];
} LifeCycle;

/* Between two moves, on the mover's thread. It logs its errors. */
void life_cycle_step(LifeCycle *self, Scope *scope);

/* repair.c. The first two are ShardControl.repair and ShardControl.find_reach. */
Status repair_start(void *coordinator, Ctx *ctx, uint32_t set, RepairSource source, Str location);
Status repair_find_reach(void *coordinator, Ctx *ctx, uint32_t set, Str location, Timestamp *out);
/* For a set that has been founded anew: gives it the pieces that the catalog names. */
Status repair_finish(Ctx *ctx, Scope *scope, Coordinator *self, SetId set, bool *has_pieces);
/* Drops the set's pieces that no shard map names. STATUS_RETRY: not now. */
Status repair_sweep(Ctx *ctx, Scope *scope, Coordinator *self, SetId set);

#endif
