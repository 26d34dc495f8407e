// SPDX-License-Identifier: Apache-2.0
//
// The state of this feature, and the handlers of edge.def.
// Private to this layer.
#ifndef DBASPOT_EDGE_EDGE_INT_H
#define DBASPOT_EDGE_EDGE_INT_H

#include "features/edge/edge.h"

struct JournalMeter;
typedef struct Edge Edge;

typedef struct EdgeNode {
    Edge *edge;
    _Atomic uint64_t conflicts_count;
} EdgeNode;

static inline EdgeNode *edge_node(const Node *node)
{
    return node_feature(node, &edge_feature);
}

#define DECLARATIONS "features/edge/edge.def"
#include "catalog/declare/prototypes.def"

/* edge.c. The first checks the node's settings. */
Status edge_new(Ctx *ctx, Scope *scope, Node *node, Edge **out);
/* Does nothing if it runs, or the node is no edge. */
Status edge_start(Ctx *ctx, Edge *self);
void edge_stop(Edge *self);

/* sites.c. Keeps the hints from `position` on for the session's role at that site. */
Status sites_note(Session *session, Scope *scope, uint64_t site, Str position, bool is_of_edge);
/* Deletes the hints that all sites have, and hints and sites older than the retention. */
Status sites_trim_hints(Ctx *ctx, Scope *scope, Node *node, struct JournalMeter *meter,
                        int64_t retention_us);

#endif
