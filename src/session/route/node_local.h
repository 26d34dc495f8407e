// SPDX-License-Identifier: Apache-2.0
//
// Queries about the keys and ports of the node to which the client is connected. On the leader they
// would silently concern another node, so they stay where they are. The session's thread.
#ifndef DBASPOT_SESSION_ROUTE_NODE_LOCAL_H
#define DBASPOT_SESSION_ROUTE_NODE_LOCAL_H

#include "session/session_int.h"

/* A cheap test of the text: false if the query cannot be one. */
bool node_local_is_possible(Str text);
/* It rotates keys or reads dbaspot.encryption_keys or dbaspot.tls, and touches no table. */
bool node_local_matches(Session *session, const PlannedStatement *plan);

#endif
