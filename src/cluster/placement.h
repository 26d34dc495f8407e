// SPDX-License-Identifier: Apache-2.0
//
// Which members should vote and lead: the next single step from the member table and the members'
// health towards the replication factor, spread over zones. Pure functions.
#ifndef DBASPOT_CLUSTER_PLACEMENT_H
#define DBASPOT_CLUSTER_PLACEMENT_H

#include "cluster/members.h"

typedef enum Health {
    HEALTH_LOST, /* down for longer than cluster_replace_after */
    HEALTH_DOWN,
    HEALTH_BEHIND,
    HEALTH_GOOD, /* live and caught up */
} Health;

/* It may hold a vote for good. */
bool placement_is_eligible(const Member *member);
/* Changes one seat, never the leader's; false: nothing to do. health[i] is that of members[i]. */
bool placement_step(MemberTable *table, const Health *health, NodeId leader);
/* A voter that can take over from the leader; 0: none. */
NodeId placement_successor(const MemberTable *table, const Health *health, NodeId leader);
/* A majority of the voters other than `id` is live. */
bool placement_survives_without(const MemberTable *table, const Health *health, NodeId id);

#endif
