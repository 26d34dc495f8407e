// SPDX-License-Identifier: Apache-2.0
//
// Which node leads the rows of a shard key, so that a client can connect there and is not relayed.
// The answer is this node's knowledge, and needs no call. The session's thread.
#ifndef DBASPOT_SESSION_ROUTE_KEY_NODE_H
#define DBASPOT_SESSION_ROUTE_KEY_NODE_H

#include "session/session.h"

#define CONNECT_TO_PARAMETER "dbaspot.connect_to"

/* For that startup parameter, whose value is "table:key". Fails with 57P03 if another live node
   leads the key. REQUIRES: the client is authenticated, and its other parameters are set. */
Status session_check_connect_to(Ctx *ctx, Scope *scope, Session *session, Str value);

#endif
