// SPDX-License-Identifier: Apache-2.0
//
// The thread that fills the hot-row cache ahead of readers: with predicted rows, and with the saved
// hot keys after a start or a promotion.
#ifndef DBASPOT_NODE_SPOT_PREFETCHER_H
#define DBASPOT_NODE_SPOT_PREFETCHER_H

#include "session/node_state.h"

typedef struct Prefetcher Prefetcher;

Status prefetcher_start(Ctx *ctx, Node *node, Prefetcher **out);
/* NULL is allowed in these two. */
void prefetcher_warm(Prefetcher *self);
void prefetcher_stop(Prefetcher *self);

/* Commits the hot keys, so that replicas and backups have them too; false if it did not. One thread
   at a time, on a node that accepts writes. */
bool prefetcher_save_keys(Node *node);

#endif
