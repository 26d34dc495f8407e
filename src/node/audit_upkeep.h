// SPDX-License-Identifier: Apache-2.0
//
// Opens a node's audit log, and on a node that accepts writes moves the entries of commits from the
// database into it. The thread that opens, promotes and closes the node.
#ifndef DBASPOT_NODE_AUDIT_UPKEEP_H
#define DBASPOT_NODE_AUDIT_UPKEEP_H

#include "node/node.h"

typedef struct AuditUpkeep AuditUpkeep;

/* Sets node->audit if the node serves users and has an audit_dir. */
Status audit_upkeep_open_log(Ctx *ctx, Node *node, const NodeOptions *options);
/* Before sessions write. *out stays NULL without a log. */
Status audit_upkeep_start(Ctx *ctx, Node *node, AuditUpkeep **out);
/* NULL allowed. */
void audit_upkeep_stop(AuditUpkeep *self);

#endif
