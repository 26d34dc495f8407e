// SPDX-License-Identifier: Apache-2.0
//
// A blocking TLS connection that only sends, for tools. The server's certificate must be signed
// by a trusted authority and name the host. The caller ignores SIGPIPE. One thread at a time.
#ifndef DBASPOT_OS_TLS_SENDER_H
#define DBASPOT_OS_TLS_SENDER_H

#include "os/tls.h"

typedef struct TlsSender TlsSender;

/* `address` is HOST:PORT. Without a ca_file the system's authorities are trusted; cert_file and
   key_file may be NULL. The connection is dropped with `scope`. */
Status tls_sender_connect(Ctx *ctx, Scope *scope, const char *address, const TlsOptions *options,
                          TlsSender **out);
Status tls_sender_write(Ctx *ctx, TlsSender *sender, Str bytes);
/* Closes the connection and waits for the server to do so too: it has then read everything. */
Status tls_sender_finish(Ctx *ctx, TlsSender *sender);

#endif
