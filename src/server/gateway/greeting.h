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
    char host[GREETING_HOST_SIZE]; /* its numeric address */
    uint16_t port;
} Greeting;

/* Appends the whole packet. */
void greeting_encode(StrBuf *out, const Greeting *greeting);
/* From what follows the packet's length and code. */
bool greeting_decode(Str payload, Greeting *out);

#endif
