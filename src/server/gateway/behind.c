// SPDX-License-Identifier: Apache-2.0
//
// A gateway proves that it knows the secret in the object store's root, so it needs no
// configuration of its own. It is trusted for the client's address and account; TLS and
// authentication end here. See behind.h.
#include "server/gateway/behind.h"

#include "bucket/member/member.h"
#include "cluster/report.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/sysinfo.h"
#include "server/gateway/greeting.h"
#include "server/route/route_int.h"
#include "session/node_state.h"

#include <stdio.h>

void behind_announce(Server *server, Node *node)
{
    Str advertised = settings_string(server->settings, SETTING_ADVERTISE);

    if (!settings_bool(server->settings, SETTING_BEHIND_GATEWAY))
        return;
    Scope *scope = scope_open(NULL, "address");
    bucket_set_address(node->bucket, advertised.len ? advertised.ptr
                                     : *server->address
                                         ? server->address
                                         : files_absolute(scope, server->socket_path));
    scope_close(scope);
}

static bool is_ready(const Cluster *cluster)
{
    return cluster_has_caught_up(cluster) && bucket_commons_know_root(cluster_store(cluster));
}

/* NULL unless this connection may be a gateway's for that group. The challenge is derived from the
   connection's random cancel key, its id and its age, so it need not be stored. */
static const uint8_t *find_secret(const Conn *conn, uint32_t group, Challenge *challenge)
{
    const Server *server = conn->loop->server;
    const int64_t identity[] = {conn->secret, conn->pid, conn->opened_ns};

    if (!settings_bool(server->settings, SETTING_BEHIND_GATEWAY) || conn->tls ||
        conn->far_client.sin6_family)
        return NULL;
    const uint8_t *secret =
        bucket_commons_secret(server->cluster ? cluster_store(server->cluster->cluster)
                                              : bucket_commons(server->node->bucket),
                              group);
    Str connection = str_make((const char *)identity, sizeof identity);
    return secret && greeting_make_challenge(secret, connection, challenge) ? secret : NULL;
}

/* False if the packet is no request for a challenge, or is refused. */
static bool answer_request(Conn *conn, Str payload)
{
    Challenge challenge;
    uint32_t group;

    if (!greeting_decode_request(payload, &group) || !find_secret(conn, group, &challenge))
        return false;
    strbuf_append_char(&conn->out, GREETING_CHALLENGE);
    strbuf_append(&conn->out, challenge.bytes, sizeof challenge.bytes);
    return true;
}

static bool admits(const Conn *conn, Str payload, Greeting *out)
{
    Challenge challenge;

    if (!greeting_decode(payload, out))
        return false;
    const uint8_t *secret = find_secret(conn, out->group, &challenge);
    return secret && greeting_is_proved(payload, secret, &challenge);
}

static void answer_load(Conn *conn)
{
    const Server *server = conn->loop->server;
    Scope *scope = scope_open(NULL, "load");
    ServerLoad load = {clock_processor_ns(), sysinfo_queued_ns(), server->loops_count, "", {0}};
    MemberTable *table = scope_new(scope, MemberTable);
    Health health[MEMBERS_MAX];

    if (server->cluster) {
        load.cluster_address = cluster_own_address(server->cluster->cluster);
        cluster_members(server->cluster->cluster, table, health);
    }
    for (uint32_t i = 0; i < table->count; i++) {
        const MemberProfile *profile = &table->members[i].profile;

        if (table->members[i].id != cluster_view(server->cluster->cluster).self &&
            profile->read_only && health[i] >= HEALTH_BEHIND && *profile->address)
            array_push(scope, &load.readers, profile->address);
    }
    strbuf_append_char(&conn->out, GREETING_ACCEPTED);
    server_load_encode(&conn->out, &load);
    conn->wants_close = true;
    scope_close(scope);
}

void behind_accept_greeting(Conn *conn, Str payload)
{
    Server *server = conn->loop->server;
    struct sockaddr_in6 address = {0};
    Greeting greeting;

    if (server->cluster && settings_bool(server->settings, SETTING_BEHIND_GATEWAY) &&
        !is_ready(server->cluster->cluster)) { /* the gateway asks again, so it is not logged */
        conn->wants_close = true;
        return;
    }
    if (answer_request(conn, payload))
        return;
    if (!admits(conn, payload, &greeting) ||
        (*greeting.host &&
         uv_ip4_addr(greeting.host, greeting.port, (struct sockaddr_in *)&address) != 0 &&
         uv_ip6_addr(greeting.host, greeting.port, &address) != 0)) {
        conn_fatal(conn, E_INVALID_AUTHORIZATION, "this server does not serve that gateway");
        return;
    }
    if (*greeting.host)
        suspend_postpone(server);
    if (atomic_load(&server->stopping)) { /* the gateway starts another */
        conn_fatal(conn, E_CANNOT_CONNECT_NOW, "the database system is shutting down");
        return;
    }
    if (!*greeting.host) {
        answer_load(conn);
        return;
    }
    conn->far_client = address;
    conn->is_far_owner = greeting.is_own_account;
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
