// SPDX-License-Identifier: Apache-2.0
//
// The thread that deletes the rows that retention policies have expired.
// Only a node that accepts writes runs it.
#ifndef DBASPOT_NODE_EXPIRY_H
#define DBASPOT_NODE_EXPIRY_H

#include "node/node.h"

typedef struct Expiry Expiry;

Status expiry_start(Ctx *ctx, Node *node, Expiry **out);
/* NULL allowed. */
void expiry_stop(Expiry *self);

#endif
