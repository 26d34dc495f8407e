// SPDX-License-Identifier: Apache-2.0
//
// Records what has happened to this server for dbaspot.events: in the cluster's log, or else in the
// data directory. Any thread that may use the node.
#ifndef DBASPOT_SERVER_METRICS_EVENTS_H
#define DBASPOT_SERVER_METRICS_EVENTS_H

#include "monitor/local_events.h"
#include "server/loop.h"

/* A failure to store it is only logged. */
void server_record_event(Server *server, Node *node, ClusterEvent event);
/* The previous run did not shut down. It was running at `last_us`, since 1970. */
void server_record_crash(Server *server, Node *node, int64_t last_us);

#endif
