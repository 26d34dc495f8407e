// SPDX-License-Identifier: Apache-2.0
//
// The Spot-Engine's background writes, on a node that accepts writes: it folds the change logs of
// incremental views, and saves the hot keys.
#ifndef DBASPOT_NODE_SPOT_UPKEEP_H
#define DBASPOT_NODE_SPOT_UPKEEP_H

#include "session/node_state.h"

typedef struct SpotUpkeep SpotUpkeep;

Status spot_upkeep_start(Ctx *ctx, Node *node, SpotUpkeep **out);
/* NULL is allowed. */
void spot_upkeep_stop(SpotUpkeep *self);

#endif
