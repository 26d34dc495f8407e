// SPDX-License-Identifier: Apache-2.0
//
// Opens a node's audit log, into which the job "audit" moves the entries of commits.
// The thread that opens, promotes and closes the node.
#ifndef DBASPOT_NODE_AUDIT_UPKEEP_H
#define DBASPOT_NODE_AUDIT_UPKEEP_H

#include "node/node.h"

/* Sets node->audit if the node serves users and has an audit_dir. */
Status audit_upkeep_open_log(Ctx *ctx, Node *node, const NodeOptions *options);
/* Before sessions write: marks the database as audited or not, and sets the clock. */
Status audit_upkeep_prepare(Ctx *ctx, Node *node);

#endif
