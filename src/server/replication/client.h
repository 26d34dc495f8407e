// SPDX-License-Identifier: Apache-2.0
//
// The client's side of the replication protocol, for standbys and `dbaspot backup`. No error
// message repeats the URL, which may hold a password. One thread at a time.
#ifndef DBASPOT_SERVER_REPLICATION_CLIENT_H
#define DBASPOT_SERVER_REPLICATION_CLIENT_H

#include "backup/source.h"
#include "os/tls.h"
#include "server/replication/protocol.h"

typedef struct Upstream Upstream;
/* How the client presents itself. */
typedef struct UpstreamIdentity {
    TlsClient tls;
    Str region; /* stated as replication.region, unless empty */
} UpstreamIdentity;
typedef Status (*UpstreamReceive)(Ctx *ctx, void *arg, Str message);

/* `url` is any libpq connection string. Connected until `scope` closes. While *hurry (may be NULL)
   is set, a silent server is given up on within seconds. */
Status upstream_connect(Ctx *ctx, Scope *scope, const char *url, const UpstreamIdentity *identity,
                        const _Atomic bool *hurry, Upstream **out);
/* "host:port" */
const char *upstream_address(const Upstream *upstream);
/* Sends a command and passes each message of the response to `receive`, which may be NULL. Errors
   keep the server's SQLSTATE. After one, the connection is unusable. */
Status upstream_request(Ctx *ctx, Upstream *upstream, UpstreamReceive receive, void *arg,
                        const char *format, ...) PRINTF_LIKE(5, 6);
/* Opens a checkpoint on the server; see COMMAND_CHECKPOINT. Once per connection. */
Status upstream_open_source(Ctx *ctx, Upstream *upstream, uint64_t slot, BackupSource **out);
/* The same with COMMAND_PARTIAL. *missing says what it lacks, and is NULL if it is complete. */
Status upstream_open_partial(Ctx *ctx, Upstream *upstream, BackupSource **out,
                             const char **missing);
/* Turns that source to another part; see COMMAND_PART. */
Status upstream_select_part(Ctx *ctx, Upstream *upstream, uint32_t part, bool *found);
/* Whether the server accepts connections. */
bool upstream_is_up(const char *url, const UpstreamIdentity *identity);
/* Calls a built-in function without arguments that returns a boolean, over an ordinary connection.
 */
Status upstream_call(Ctx *ctx, const char *url, const char *function, bool *out);

#endif
