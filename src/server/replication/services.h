// SPDX-License-Identifier: Apache-2.0
//
// The archiver and the standby in the life cycle of a server's node. Called by the thread that
// opens and closes the node, each time it does.
#ifndef DBASPOT_SERVER_REPLICATION_SERVICES_H
#define DBASPOT_SERVER_REPLICATION_SERVICES_H

#include "node/node.h"
#include "server/loop.h"

/* Before the first node_open: for a standby, seeds the directory and sets options->replica. */
Status replication_prepare(Ctx *ctx, Server *server, NodeOptions *options);
/* After server->node has opened. Call replication_stop even if it fails. */
Status replication_start(Ctx *ctx, Server *server);
/* Before it closes. `drains`: the archiver may take a few seconds to finish, and it is an error if
   it does not. */
Status replication_stop(Ctx *ctx, Server *server, bool drains);
/* Logs a problem of the named service. Any thread. */
void replication_warn(Server *server, const char *service, const Error *error);

#endif
