// SPDX-License-Identifier: Apache-2.0
//
// A gateway proves itself by the secret in the object store's root, so it needs no configuration of
// its own. It is trusted for the client's address alone; TLS and authentication end here.
// See behind.h.
#include "server/gateway/behind.h"

#include "bucket/bucket.h"
#include "bucket/share.h"
#include "os/crypto.h"
#include "os/file.h"
#include "server/gateway/greeting.h"
#include "session/node_state.h"

#include <stdio.h>

void behind_announce(Server *server)
{
    Str advertised = settings_string(server->settings, SETTING_ADVERTISE);

    if (!settings_bool(server->settings, SETTING_BEHIND_GATEWAY))
        return;
    Scope *scope = scope_open(NULL, "address");
    bucket_set_address(server->node->bucket, advertised.len ? advertised.ptr
                                             : *server->address
                                                 ? server->address
                                                 : files_absolute(scope, server->socket_path));
    scope_close(scope);
}

void behind_accept_greeting(Conn *conn, Str payload)
{
    Server *server = conn->loop->server;
    struct sockaddr_in6 address = {0};
    Greeting greeting;

    if (!settings_bool(server->settings, SETTING_BEHIND_GATEWAY) || conn->tls ||
        conn->far_client.sin6_family || !greeting_decode(payload, &greeting) ||
        greeting.group != bucket_group(server->node->bucket) ||
        !crypto_equal(greeting.secret, bucket_gateway_secret(server->node->bucket).ptr,
                      sizeof greeting.secret) ||
        (uv_ip4_addr(greeting.host, greeting.port, (struct sockaddr_in *)&address) != 0 &&
         uv_ip6_addr(greeting.host, greeting.port, &address) != 0)) {
        conn_fatal(conn, E_INVALID_AUTHORIZATION, "this server does not serve that gateway");
        return;
    }
    suspend_postpone(server);
    if (atomic_load(&server->stopping)) { /* the gateway starts another */
        conn_fatal(conn, E_CANNOT_CONNECT_NOW, "the database system is shutting down");
        return;
    }
    conn->far_client = address;
    snprintf(conn->client, sizeof conn->client, "%s", greeting.host);
    conn->client_port = greeting.port;
    conn->is_pipe = conn->has_spoken = false;
    strbuf_append_char(&conn->out, GREETING_ACCEPTED);
}

Status behind_check_parameter(Ctx *ctx, const Node *node, Str name, Str value, bool *is_branch)
{
    *is_branch = node->bucket && setting_find(name) == SETTING_BRANCH;
    if (!*is_branch || str_is(value, bucket_branch(node->bucket)))
        return OK;
    error_raise(ctx, E_UNDEFINED_OBJECT, "this server has branch \"%s\", not \"%.*s\"",
                bucket_branch(node->bucket), (int)value.len, value.ptr);
    error_hint(
        ctx,
        "A gateway cannot read the options of a TLS connection. Put the branch in the host name.");
    return E_UNDEFINED_OBJECT;
}
