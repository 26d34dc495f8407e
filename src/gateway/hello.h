// SPDX-License-Identifier: Apache-2.0
//
// Finds the branch in what a client sends first: the server name of a TLS ClientHello, or a
// parameter of a startup packet. The bytes are not trusted. Any thread.
#ifndef DBASPOT_GATEWAY_HELLO_H
#define DBASPOT_GATEWAY_HELLO_H

#include "base/str.h"

#define TLS_HANDSHAKE 0x16

typedef enum HelloResult { HELLO_INCOMPLETE, HELLO_MALFORMED, HELLO_READ } HelloResult;

/* `records` are all bytes received so far. *name is empty if it has none, and in lower case. */
HelloResult hello_server_name(Scope *scope, Str records, Str *name);
typedef struct HelloWishes {
    const char *branch; /* NULL: it names none */
    bool is_read_only;  /* by default_transaction_read_only */
    bool revives;       /* not a client's: start a server only in place of one that has crashed */
} HelloWishes;

/* From the name=value pairs that follow the protocol version, also within "options". */
HelloWishes hello_startup_wishes(Scope *scope, Str parameters);

#endif
