// SPDX-License-Identifier: Apache-2.0
//
// A client's TCP connection, with TLS. It serves one request at a time, or carries a WebSocket.
// Others append to `out` and wake it; it writes and closes only from its own task, its socket's
// callbacks and the tick (HTTP-1). The loop's thread.
#ifndef DBASPOT_HTTP_CONNECTION_H
#define DBASPOT_HTTP_CONNECTION_H

#include "http/query/query.h"
#include "http/request.h"

typedef enum HttpPhase {
    PHASE_READING,
    PHASE_HANDLING,
    PHASE_ANSWERED, /* the whole response is in `out` */
    PHASE_SOCKET,
    PHASE_ENDING,    /* closes when `out` has been sent */
    PHASE_LINGERING, /* discards input, since closing with unread input could lose the response */
    PHASE_DETACHED,
} HttpPhase;

struct HttpConnection {
    TAILQ_ENTRY(HttpConnection) link;
    HttpLoop *loop;
    HttpLoop *destination; /* the loop that is to handle the request instead */
    HttpTask task;
    HttpPhase phase;
    int fd; /* while no handle owns it; else -1 */
    uv_tcp_t tcp;
    uv_write_t write;
    uv_shutdown_t shutdown;
    Tls *tls;
    HttpPeer peer;
    StrBuf in, out, sealed, sending;
    size_t in_at;
    size_t body_bytes; /* its share of HttpServer.body_bytes */
    size_t unsent;     /* at the last tick */
    bool is_reading, is_sending;
    int64_t waiting_ms; /* since when the client has been waited for */
    HttpRequest *request;
    Str allowed_origin; /* of a cross-origin request */
    Query *query;       /* that the request is waiting for */
    struct WebSocket *socket;
};

/* These two are for a connection without a handle, on any thread. */
HttpConnection *http_connection_new(HttpLoop *loop, int fd);
void http_connection_free(HttpConnection *connection);

void http_connection_attach(HttpConnection *connection, HttpLoop *loop);
void http_connection_wake(HttpConnection *connection);
/* Enforces timeouts; may close it. */
void http_connection_tick(HttpConnection *connection);
/* Producers must wait; they are resumed when the client has caught up (HTTP-3). */
bool http_connection_is_clogged(const HttpConnection *connection);

#endif
