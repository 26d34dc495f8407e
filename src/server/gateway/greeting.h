// SPDX-License-Identifier: Apache-2.0
//
// The first packet that a gateway sends to a server, before its client's own. The server answers
// GREETING_ACCEPTED, and from then on treats the connection as that client's. Plain data.
#ifndef DBASPOT_SERVER_GATEWAY_GREETING_H
#define DBASPOT_SERVER_GATEWAY_GREETING_H

#include "bucket/format/root.h"

/* In the place of a protocol version, as PostgreSQL's own requests are: 1234.7001. */
#define REQUEST_GATEWAY    80878425
#define GREETING_ACCEPTED  'G'
#define GREETING_HOST_SIZE 64u

typedef struct Greeting {
    uint8_t secret[ROOT_SECRET_BYTES];
    uint32_t group;                /* of the branch that the client wants */
    char host[GREETING_HOST_SIZE]; /* its numeric address; empty: the gateway asks for a ServerLoad
                                    */
    uint16_t port;
    bool is_own_account; /* the client runs on the gateway's machine, under its account */
} Greeting;

/* Appends the whole packet. */
void greeting_encode(StrBuf *out, const Greeting *greeting);
/* From what follows the packet's length and code. */
bool greeting_decode(Str payload, Greeting *out);

/* It follows GREETING_ACCEPTED, and then the server closes the connection. */
typedef struct ServerLoad {
    /* The time that its threads have run, and that they have waited for a core. */
    int64_t running_ns, queued_ns;
    uint32_t threads;
    const char *cluster_address; /* where readers join; empty: it is a single server */
    ARRAY(const char *) readers; /* the addresses of the live ones, as far as they have any */
} ServerLoad;

void server_load_encode(StrBuf *out, const ServerLoad *load);
bool server_load_decode(Scope *scope, Str bytes, ServerLoad *out);

#endif
