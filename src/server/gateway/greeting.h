// SPDX-License-Identifier: Apache-2.0
//
// What a gateway sends to a server before its client's own bytes. It first asks for a challenge.
// Its greeting then carries an HMAC of the challenge and its fields, keyed with the root's secret,
// which is never sent. The server answers GREETING_ACCEPTED, and from then on treats the connection
// as that client's. Plain data.
#ifndef DBASPOT_SERVER_GATEWAY_GREETING_H
#define DBASPOT_SERVER_GATEWAY_GREETING_H

#include "bucket/format/root.h"
#include "os/crypto.h"

/* In the place of a protocol version, as PostgreSQL's own requests are: 1234.7001. */
#define REQUEST_GATEWAY    80878425
#define GREETING_CHALLENGE 'C' /* followed by a Challenge */
#define GREETING_ACCEPTED  'G'
#define GREETING_HOST_SIZE 64u

/* Differs for each connection, so that a recorded greeting is of no use on another. */
typedef struct Challenge {
    uint8_t bytes[SHA256_BYTES];
} Challenge;

typedef struct Greeting {
    uint8_t secret[ROOT_SECRET_BYTES]; /* only at the gateway */
    uint32_t group;                    /* of the branch that the client wants */
    char host[GREETING_HOST_SIZE]; /* its numeric address; empty: the gateway asks for a ServerLoad
                                    */
    uint16_t port;
    bool is_own_account; /* the client runs on the gateway's machine, under its account */
} Greeting;

/* These append a whole packet. False: the library refuses to compute the proof. */
void greeting_encode_request(StrBuf *out, const Greeting *greeting);
bool greeting_encode(StrBuf *out, const Greeting *greeting, const Challenge *challenge);

/* These take what follows the packet's length and code. */
bool greeting_decode_request(Str payload, uint32_t *group);
bool greeting_decode(Str payload, Greeting *out);
/* REQUIRES: greeting_decode has accepted the payload. */
bool greeting_is_proved(Str payload, const uint8_t *secret, const Challenge *challenge);

/* The same bytes of a connection give the same challenge, which does not reveal them. */
bool greeting_make_challenge(const uint8_t *secret, Str connection, Challenge *out);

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
