// SPDX-License-Identifier: Apache-2.0
//
// A policy leaves as many ids free as it has, so a later one still gets several sets. Commit logs
// stop when the largest cluster could have two sets on each node. See set_ids.h.
#include "shard/balance/set_ids.h"

#define SETS_WITH_LOGS_MAX (2 * MEMBERS_MAX)

static_assert(SETS_WITH_LOGS_MAX + MEMBERS_MAX + SET_IDS_RESERVED < SETS_MAX,
              "logs leave ids for a further policy");

/* `policy` NULL: of all. */
static uint32_t count_sets(const SetTable *table, const ShardPolicy *policy)
{
    uint32_t count = 0;

    for (SetId id = 1; id <= table->last; id++)
        count += table->sets[id].phase != SET_RETIRED &&
                 (!policy || shard_policy_equal(&table->sets[id].policy, policy));
    return count;
}

uint32_t set_ids_count(uint32_t protocol)
{
    return (protocol >= PROTOCOL_DIRECTORY_FORMAT_6 ? SETS_MAX : SETS_MAX_RELEASE_0_2) - 1;
}

bool set_ids_allow(const SetTable *table, const ShardPolicy *policy, uint32_t protocol)
{
    uint32_t taken = count_sets(table, NULL), own = count_sets(table, policy);
    uint32_t kept_free = own ? MAX(own, SET_IDS_RESERVED) : 0;

    if (policy->is_log)
        return taken < SETS_WITH_LOGS_MAX;
    return taken + kept_free < set_ids_count(protocol);
}

bool set_ids_are_exhausted(const SetTable *table, const ShardPolicy *policy, uint32_t protocol)
{
    return count_sets(table, policy) == 0 && count_sets(table, NULL) >= set_ids_count(protocol);
}
