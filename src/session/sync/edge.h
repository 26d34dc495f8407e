// SPDX-License-Identifier: Apache-2.0
//
// The thread of a node with edge_of, which syncs with the centre whenever it can reach it.
// It is started and stopped by the upkeep's thread; any thread reads its status.
#ifndef DBASPOT_SESSION_SYNC_EDGE_H
#define DBASPOT_SESSION_SYNC_EDGE_H

#include "session/session.h"

typedef struct Edge Edge;

typedef struct EdgeStatus {
    const char *state; /* NULL: the node is no edge */
    int64_t synced_us; /* when the last round began that left nothing to do; 0: none yet */
    int64_t rows_sent, rows_received, rows_rejected, bytes_sent, bytes_received;
} EdgeStatus;

/* Checks the node's settings. */
Status edge_new(Ctx *ctx, Scope *scope, Node *node, Edge **out);
/* Does nothing if it runs, or the node is no edge. */
Status edge_start(Ctx *ctx, Edge *self);
void edge_stop(Edge *self);
EdgeStatus node_edge_status(const Node *node);
Status edge_write_view(Session *session, void *writer);

#endif
