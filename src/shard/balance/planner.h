// SPDX-License-Identifier: Apache-2.0
//
// Where sets and shards belong. Each policy in use has as many sets as there are nodes that may
// lead them, and each of those leads one. Pure functions.
#ifndef DBASPOT_SHARD_BALANCE_PLANNER_H
#define DBASPOT_SHARD_BALANCE_PLANNER_H

#include "shard/balance/set_table.h"

/* A node that should keep its replicas: it stores shards, and is neither lost nor draining. */
typedef struct DataNode {
    NodeId id;
    const char *region, *zone;
    bool is_live; /* and able to write */
} DataNode;

typedef struct DataNodes {
    uint32_t count;
    DataNode nodes[MEMBERS_MAX];
    bool is_stuck[SETS_MAX]; /* the set has no quorum, so its members cannot change */
} DataNodes;

/* Makes one change to the sets of the policy; false: none is needed. Repairs and new sets
   come first, and changes that only even out the load are made only if `evens_out`. Without `grows`
   it founds no set. */
bool planner_step(SetTable *table, const ShardPolicy *policy, const DataNodes *nodes, bool grows,
                  bool evens_out);

/* The set of each shard of a relation; returns the number of shards, or 0 if no set is ready. The
   result depends on nothing but the arguments, so relations with equal numbers are colocated.
   Sets differ by at most one unsplit shard, and a new set changes only the shards that it gets. */
uint32_t planner_assign(const SetTable *table, const ShardSpec *spec, SetId out[SHARDS_MAX]);

/* How often the shards of the policy's relations have been halved for their size. All relations
   without a fixed number are split together, which keeps them colocated. */
uint8_t planner_splits(const SetTable *table, const ShardPolicy *policy);
/* The place of the region among those of the policy, from 0; -1: it is not allowed. */
int planner_region_rank(const ShardPolicy *policy, const char *region);

#endif
