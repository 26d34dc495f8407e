// SPDX-License-Identifier: Apache-2.0
//
// Where sets and shards belong. For each number of replicas in use there are as many sets as data
// nodes, and each node leads one. Pure functions.
#ifndef DBASPOT_SHARD_BALANCE_PLANNER_H
#define DBASPOT_SHARD_BALANCE_PLANNER_H

#include "shard/balance/set_table.h"

/* A node that should keep its replicas: it stores shards, and is neither lost nor draining. */
typedef struct DataNode {
    NodeId id;
    uint64_t zone; /* a hash of its region and zone */
    bool is_live;
} DataNode;

typedef struct DataNodes {
    uint32_t count;
    DataNode nodes[MEMBERS_MAX];
} DataNodes;

/* Makes one change to the sets with so many replicas; false: none is needed. Repairs and new sets
   come first, and changes that only even out the load are made only if `evens_out`. */
bool planner_step(SetTable *table, uint32_t replicas, const DataNodes *nodes, bool evens_out);

/* The set of each shard of a relation; returns the number of shards, or 0 if no set is ready. The
   result depends on nothing but the arguments, so relations with equal numbers are colocated.
   Sets differ by at most one shard, and a new set changes only the shards that it gets. */
uint32_t planner_assign(const SetTable *table, const ShardSpec *spec, SetId out[SHARDS_MAX]);

#endif
