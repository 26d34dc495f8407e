// SPDX-License-Identifier: Apache-2.0
//
// Reads the configuration and the certificates that new connections get, not the files on disk.
// See ports.h.
#include "server/ports.h"

#include "server/config.h"
#include "server/loop.h"
#include "server/route/route.h"

static PortSecurity describe(Scope *scope, const char *name, Str address, TlsContext *tls)
{
    PortSecurity port = {.name = name, .address = str_to_c(scope, address)};

    if (tls) {
        TlsSummary summary = tls_context_summary(tls, scope);

        port.min_version = summary.min_version;
        port.peer_authentication = summary.peer_authentication;
        port.requires_tls = summary.peer_authentication != NULL;
        port.subject = summary.subject;
        port.expires_us = summary.expires_s * 1000000;
    }
    return port;
}

uint32_t server_describe_ports(void *arg, Scope *scope, PortSecurity *out)
{
    Server *server = arg;
    Config *config = server_config(server);
    Str sql = settings_string(config->settings, SETTING_LISTEN);
    Str http = settings_string(config->settings, SETTING_HTTP_LISTEN);
    Str cluster = settings_string(config->settings, SETTING_CLUSTER_LISTEN);
    uint32_t count = 0;

    if (sql.len)
        out[count++] = describe(scope, "sql", sql, config->tls);
    if (http.len) {
        out[count] = describe(scope, "http", http, server->http_uses_tls ? config->tls : NULL);
        out[count++].requires_tls = server->http_uses_tls;
    }
    if (server->cluster)
        out[count++] = describe(scope, "cluster", cluster, server_cluster_tls(server));
    config_unref(config);
    return count;
}
