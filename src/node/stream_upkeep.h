// SPDX-License-Identifier: Apache-2.0
//
// The thread that trims the change journal and supervises the subscriptions, on a node that accepts
// writes.
#ifndef DBASPOT_NODE_STREAM_UPKEEP_H
#define DBASPOT_NODE_STREAM_UPKEEP_H

#include "session/session.h"

typedef struct StreamUpkeep StreamUpkeep;

Status stream_upkeep_start(Ctx *ctx, Node *node, StreamUpkeep **out);
/* NULL allowed. `saves`: the slots' positions are stored. */
void stream_upkeep_stop(StreamUpkeep *self, bool saves);

#endif
