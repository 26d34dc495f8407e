// SPDX-License-Identifier: Apache-2.0
//
// Shares the ids of sets among the policies, each of which would take one for every node. A table
// works with a single set, and a commit without a log, so the first set of a policy has priority.
// Pure functions.
#ifndef DBASPOT_SHARD_BALANCE_SET_IDS_H
#define DBASPOT_SHARD_BALANCE_SET_IDS_H

#include "shard/balance/set_table.h"

/* Only the first set of a policy gets one of the last so many. */
#define SET_IDS_RESERVED 16u

/* How many sets a cluster with that active protocol can have. */
uint32_t set_ids_count(uint32_t protocol);
/* Whether the policy may have one more set. */
bool set_ids_allow(const SetTable *table, const ShardPolicy *policy, uint32_t protocol);
/* The policy has no set, and no id is free. */
bool set_ids_are_exhausted(const SetTable *table, const ShardPolicy *policy, uint32_t protocol);

#endif
