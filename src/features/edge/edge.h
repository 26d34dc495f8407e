// SPDX-License-Identifier: Apache-2.0
//
// Multi-writer tables as a feature: this database as a site, and the thread of a node with edge_of,
// which syncs with the centre whenever it can reach it. Any thread reads their status.
#ifndef DBASPOT_EDGE_EDGE_H
#define DBASPOT_EDGE_EDGE_H

#include "session/feature/feature.h"

extern Feature edge_feature;

typedef struct EdgeStatus {
    const char *state; /* NULL: the node is no edge */
    int64_t synced_us; /* when the last round began that left nothing to do; 0: none yet */
    int64_t rows_sent, rows_received, rows_rejected, bytes_sent, bytes_received;
} EdgeStatus;

EdgeStatus node_edge_status(const Node *node);
/* How many conflicts this node has recorded since it opened. */
uint64_t edge_conflicts_count(const Node *node);

#endif
