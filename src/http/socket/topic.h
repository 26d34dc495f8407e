// SPDX-License-Identifier: Apache-2.0
//
// A topic is a live query or a LISTEN channel. Subscribers of a loop with the same role, database
// and statement share one, so the statement runs once for all of them. The loop's thread.
#ifndef DBASPOT_HTTP_SOCKET_TOPIC_H
#define DBASPOT_HTTP_SOCKET_TOPIC_H

#include "http/socket/socket.h"

typedef struct Topics Topics;

Topics *topics_new(HttpLoop *loop);
/* After the loop has closed its handles. */
void topics_free(Topics *topics);
/* To the topic that operation->query describes. */
Status topic_subscribe(Ctx *ctx, Operation *operation);
void topic_unsubscribe(Operation *operation);
/* Sends the latest result, if the subscriber lacks it and can take it. */
void topic_deliver(Operation *operation);

#endif
