// SPDX-License-Identifier: Apache-2.0
//
// The life cycle of a node: opens a data directory with its storage, transactions, catalog and
// worker pool, and closes it. Sessions (session/session.h) run on an open node.
#ifndef DBASPOT_NODE_NODE_H
#define DBASPOT_NODE_NODE_H

#include "session/session.h"

typedef struct NodeOptions {
    const char *dir;          /* NULL: in memory */
    const Settings *settings; /* node-wide values (memory_limit, threads …); copied */
    bool read_only;           /* the directory stays as it is, changes live in memory */
} NodeOptions;

Status node_open(Ctx *ctx, const NodeOptions *options, Node **out);
/* Every session must be closed. */
void node_close(Node *node);

#endif
