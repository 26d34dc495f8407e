// SPDX-License-Identifier: Apache-2.0
//
// Makes a database that is not a cluster member's follow the stored role of its directory
// (storage/export/role.h). The thread that opens or promotes the node, or a command's.
#ifndef DBASPOT_NODE_ROLE_H
#define DBASPOT_NODE_ROLE_H

#include "node/node.h"
#include "storage/export/role.h"

/* The stored role. A directory of an earlier release gets the one that its files show. */
Status node_role_find(Ctx *ctx, Scope *scope, const char *dir, DirectoryRole *out);
/* With the directory locked, before the first commit: stores the role, and detaches a copy. */
Status node_role_adopt(Ctx *ctx, Node *node, DirectoryRole *role);
/* After the timeline is claimed: commits the change that the role has pending. */
Status node_role_settle(Ctx *ctx, Node *node);

/* Both are for a closed directory. */
Status node_attach_directory(Ctx *ctx, const char *dir);
Status node_promote_directory(Ctx *ctx, const char *dir, bool is_forced);

#endif
