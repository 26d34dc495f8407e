// SPDX-License-Identifier: Apache-2.0
//
// The gateway: it accepts PostgreSQL clients, wakes a server for the branch that each asks for, and
// then passes the bytes through. It holds no state that matters, so any number can share a store.
#ifndef DBASPOT_GATEWAY_GATEWAY_H
#define DBASPOT_GATEWAY_GATEWAY_H

#include "base/settings.h"

#define GATEWAY_READERS_MAX 15

typedef struct GatewayOptions {
    const char *object_store, *listen;
    const char *dir;      /* for the servers' data directories, if it starts them itself */
    const char *launcher; /* otherwise a shell command that does, which gets the branch's name */
    const char *const *server_arguments; /* further ones, ended by NULL */
    /* NULL, or those settings among them. Each branch gets a folder of its own there. */
    const char *audit_dir, *archive;
    const char *default_branch; /* of clients that name none; NULL: the only one */
    const char *domain;         /* the TLS server name BRANCH.DOMAIN chooses a branch */
    const char *suspend_after;  /* as the setting takes it */
    bool offers_tls, allows_plaintext;
    /* With these it tells a TLS client why it has no server; NULL: it sends only an alert. */
    const char *cert_file, *key_file;
    bool allows_tls_1_2;
    int64_t connections_max, servers_max, wakes_per_second;
    int64_t wake_timeout_ms, look_ms, collect_ms;
    /* Read-only nodes of each branch. One goes after the load has been low for quiet_ms. */
    int64_t readers_min, readers_max, quiet_ms;
    void (*log)(const char *message); /* any thread */
    _Atomic bool *stop;
} GatewayOptions;

/* Returns after *stop is set, when the servers that it started have released their branches. */
Status gateway_run(Ctx *ctx, const GatewayOptions *options);

#endif
