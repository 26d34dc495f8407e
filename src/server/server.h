// SPDX-License-Identifier: Apache-2.0
//
// The PostgreSQL-compatible server: listens, owns one event loop a core, gives each connection to a
// loop. server_run returns when the server was asked to stop (SIGTERM, SIGINT).
#ifndef DBASPOT_SERVER_SERVER_H
#define DBASPOT_SERVER_SERVER_H

#include "node/node.h"

typedef struct ServerFrontEnd ServerFrontEnd;

typedef struct ServerOptions {
    const Settings *settings;
    /* Gets the log's lines while the settings name no file. */
    void (*log)(void *arg, Str line);
    /* Reads the settings again, on SIGHUP and pg_reload_conf(); the server frees them. NULL: they
       never change. */
    Status (*reload)(void *arg, Ctx *ctx, Settings **out);
    void *arg;
    bool ends_archive;               /* the setting `archive` is empty because it was turned off */
    const ServerFrontEnd *front_end; /* see inner/inner.h; may be NULL */
} ServerOptions;

/* Opens the node, serves, closes the node. Errors before serving are returned. */
Status server_run(Ctx *ctx, const ServerOptions *options);

#endif
