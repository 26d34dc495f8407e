// SPDX-License-Identifier: Apache-2.0
//
// The waits for row locks that the followers have reported, on the home leader. It enters them in
// the graph of deadlock.c, and names the victims in its reply. Thread-safe.
#ifndef DBASPOT_SHARD_COORD_NODE_WAITS_H
#define DBASPOT_SHARD_COORD_NODE_WAITS_H

#include "shard/coord/coordinator.h"

typedef struct NodeWaits NodeWaits;

NodeWaits *node_waits_new(Coordinator *coordinator);
/* Drops those that a node has not confirmed for some seconds, because it is down or cut off. */
void node_waits_expire(NodeWaits *self);

#endif
