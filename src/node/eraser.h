// SPDX-License-Identifier: Apache-2.0
//
// The thread that carries out requests to erase (session/retention/retention.h) in one directory.
// It runs in every role, and resumes after a restart.
#ifndef DBASPOT_NODE_ERASER_H
#define DBASPOT_NODE_ERASER_H

#include "node/node.h"

typedef struct Eraser Eraser;

/* REQUIRES: a writable directory. */
Status eraser_start(Ctx *ctx, Node *node, bool has_raft_log, Eraser **out);
/* NULL allowed. */
void eraser_stop(Eraser *self);

#endif
