// SPDX-License-Identifier: Apache-2.0
//
// Connections from inside the process. An inner client exchanges protocol messages with an ordinary
// Conn through memory, so routing, privileges, limits and timeouts apply to it unchanged. Both run
// on the same loop.
#ifndef DBASPOT_SERVER_INNER_INNER_H
#define DBASPOT_SERVER_INNER_INNER_H

#include "server/conn.h"

/* The remote user on whose behalf a connection is opened. */
typedef struct InnerOrigin {
    struct sockaddr_in6 address;          /* or a sockaddr_in */
    const char *tls_version, *tls_cipher; /* static; NULL without TLS */
    TlsPeer tls_peer;
} InnerOrigin;

struct InnerClient {
    Conn *conn; /* NULL once it has closed */
    InnerOrigin origin;
    RequestOrigin request; /* its texts last until the start-up is over */
    /* Replaces the password exchange, after pg_hba.conf has admitted the origin. */
    Status (*authenticate)(Ctx *ctx, InnerClient *client, HbaRule rule);
    /* There is output, or the connection has closed. Must not call back into the connection. */
    void (*wake)(InnerClient *client);
};

/* A front end that shares the server's loops. */
struct ServerFrontEnd {
    /* Before the loops run. Sets Server.front_end and Loop.front_end, unless it is turned off. */
    Status (*open)(Ctx *ctx, Server *server);
    /* On each loop, when the server stops. The loop runs on while Loop.holds is above zero. */
    void (*stop)(Loop *loop);
    /* After the loops and their handles have been closed. */
    void (*release)(Server *server);
};

void inner_connect(Loop *loop, InnerClient *client);
/* Handles the messages that the client has appended to conn->in. */
void inner_send(InnerClient *client);
/* Whole messages. No more follow until inner_consume, which is the backpressure. */
Str inner_output(const InnerClient *client);
void inner_consume(InnerClient *client);
void inner_cancel(InnerClient *client);
/* Rolls back and disconnects. The client is not called again. */
void inner_close(InnerClient *client);
/* For conn.c: the connection is lost or closing. */
void inner_detach(Conn *conn);

#endif
