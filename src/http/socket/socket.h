// SPDX-License-Identifier: Apache-2.0
//
// A WebSocket and its operations: queries and subscriptions, each with an id that the client chose.
// It lives in the scope of the request that opened it. The loop's thread.
#ifndef DBASPOT_HTTP_SOCKET_SOCKET_H
#define DBASPOT_HTTP_SOCKET_SOCKET_H

#include "http/api/api.h"

enum { CLOSE_GOING_AWAY = 1001, CLOSE_UNSUPPORTED = 1003, CLOSE_POLICY = 1008 };

#define NO_OPERATION (-1)

typedef struct WebSocket WebSocket;

typedef struct Operation {
    TAILQ_ENTRY(Operation) link;
    Scope *scope;
    WebSocket *socket;
    int64_t id;
    Query query;    /* of a subscription, only its description */
    int64_t window; /* "rows" messages that may still be sent */
    int64_t sent_ms;
    struct Topic *topic; /* NULL: not a subscription */
    TAILQ_ENTRY(Operation) topic_link;
    uint64_t first_run; /* earlier runs of the topic may predate the client's own commits */
    uint64_t version;   /* of the topic's result, as last sent */
} Operation;

struct WebSocket {
    HttpConnection *connection;
    struct wslay_event_context *framing;
    Access access; /* with a token from "hello" on */
    TokenLease lease;
    bool is_ready;    /* "hello" has succeeded */
    bool was_clogged; /* some operation waits for the client to read */
    int64_t opened_ms, pinged_ms;
    TAILQ_HEAD(, Operation) operations;
};

/* socket.c */
Status websocket_accept(Ctx *ctx, ApiCall *call);
/* Handles input, and resumes what waited for the client. */
void websocket_advance(WebSocket *socket);
void websocket_tick(WebSocket *socket);
/* Sends a JSON object, with the id added. */
void websocket_send(WebSocket *socket, int64_t id, Str object);
void websocket_send_failure(WebSocket *socket, int64_t id, const Failure *failure);
/* If true, operations_resume follows when the client has caught up. */
bool websocket_must_wait(WebSocket *socket);
/* The operations end later, from the connection's task. */
void websocket_close(WebSocket *socket, uint16_t code);

/* operation.c */
void operations_handle(WebSocket *socket, Str message);
void operations_resume(WebSocket *socket);
void operations_tick(WebSocket *socket);
/* Without telling the client. */
void operation_end(Operation *operation);

#endif
