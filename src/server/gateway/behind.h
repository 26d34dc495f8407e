// SPDX-License-Identifier: Apache-2.0
//
// A server's side of serverless operation: connections from gateways, and suspending when idle.
// Each function runs on the thread of its loop or connection.
#ifndef DBASPOT_SERVER_GATEWAY_BEHIND_H
#define DBASPOT_SERVER_GATEWAY_BEHIND_H

#include "server/conn.h"

/* behind.c. Once it listens and has a node: tells gateways where. */
void behind_announce(Server *server, Node *node);
/* Answers a greeting, or ends the connection. */
void behind_accept_greeting(Conn *conn, Str payload);
/* A startup parameter may name the branch, for a gateway. *is_branch: it is that parameter. */
Status behind_check_parameter(Ctx *ctx, const Node *node, Str name, Str value, bool *is_branch);

/* suspend.c. Before the loop runs. */
void suspend_watch(Loop *loop);
/* A client needs the server now. */
void suspend_postpone(Server *server);
/* After its cluster has closed: a server that may suspend releases its branch, if it was the only
   voter and has no sets. */
Status suspend_leave_cluster(Ctx *ctx, const Server *server);

#endif
