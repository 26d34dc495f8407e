// SPDX-License-Identifier: Apache-2.0
//
// The first packets of a connection: SSLRequest, GSSENCRequest (refused), CancelRequest, and
// StartupMessage, which opens the session once the client has proved who it is. PostgreSQL 15,
// chapter 55.2.1 and 55.2.7. Loop's thread.
#include "features/stream/stream.h"
#include "monitor/replication.h"
#include "os/clock.h"
#include "server/conn.h"
#include "server/gateway/behind.h"
#include "server/gateway/greeting.h"
#include "server/inner/inner.h"
#include "server/replication/protocol.h"
#include "server/route/route.h"
#include "server/startup_options.h"
#include "session/audit/node_audit.h"
#include "session/feature/feature.h"
#include "session/route/key_node.h"

#include <stdio.h>

typedef struct Startup {
    Str user;
    Str database;
    Str options;
    bool replication;
    bool logical_replication;
    bool own_replication; /* of the kind in replication/protocol.h */
    int unknown_count;    /* _pq_.… parameters: protocol options that we do not know */
    WireReader params;
} Startup;

static bool is_own_parameter(Str name)
{
    return str_is(name, "user") || str_is(name, "database") || str_is(name, "options") ||
           str_is(name, "replication");
}

static bool is_protocol_option(Str name)
{
    return name.len >= 5 && memcmp(name.ptr, "_pq_.", 5) == 0;
}

static Status read_startup(Ctx *ctx, WireReader reader, Startup *out)
{
    *out = (Startup){.params = reader};
    while (reader.rest.len > 1 && !reader.bad) {
        Str name = wire_read_string(&reader);
        Str value = wire_read_string(&reader);
        if (str_is(name, "user"))
            out->user = value;
        else if (str_is(name, "database"))
            out->database = value;
        else if (str_is(name, "options"))
            out->options = value;
        else if (str_is(name, "replication") && str_is(value, REPLICATION_PROTOCOL))
            out->own_replication = true;
        else if (str_is(name, "replication") && str_is(value, "database"))
            out->logical_replication = true;
        else if (str_is(name, "replication"))
            out->replication = !str_is(value, "false") && !str_is(value, "0") &&
                               !str_is(value, "off") && !str_is(value, "no");
        else if (is_protocol_option(name))
            out->unknown_count++;
    }
    if (reader.bad || reader.rest.len != 1)
        return error_raise(ctx, E_PROTOCOL_VIOLATION,
                           "invalid startup packet layout: expected terminator as last byte");
    if (out->user.len == 0)
        return error_raise(ctx, E_INVALID_AUTHORIZATION,
                           "no PostgreSQL user name specified in startup packet");
    if (out->replication)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "this replication protocol is not supported");
    if (out->database.len == 0)
        out->database = out->user;
    return OK;
}

typedef struct Parameters {
    Session *session;
    Scope *scope;
    Str connect_to; /* checked last, since it depends on the role and the search path */
} Parameters;

static Status apply_parameter(Ctx *ctx, void *arg, Str name, Str value)
{
    Parameters *self = arg;
    bool is_branch;

    if (str_equal_nocase(name, STR(CONNECT_TO_PARAMETER))) {
        self->connect_to = str_copy(self->scope, value);
        return OK;
    }
    Status st = behind_check_parameter(ctx, session_node(self->session), name, value, &is_branch);
    return is_branch ? st : session_parameter(ctx, self->session, name, value);
}

static Status apply_parameters(Ctx *ctx, Scope *scope, Session *session, const Startup *startup)
{
    Status st = OK;
    WireReader params = startup->params;
    Parameters applied = {.session = session, .scope = scope};

    if (startup->logical_replication)
        TRY(session_allow_replication(ctx, session));
    TRY(startup_options_each(ctx, scope, startup->options, apply_parameter, &applied));
    while (params.rest.len > 1) {
        Str name = wire_read_string(&params);
        Str value = wire_read_string(&params);
        if (!is_own_parameter(name) && !is_protocol_option(name))
            TRY(apply_parameter(ctx, &applied, name, value));
    }
    /* libpq tries its next host only after an error that precedes AuthenticationOk. */
    if (applied.connect_to.len)
        TRY(session_check_connect_to(ctx, scope, session, applied.connect_to));
done:
    return st;
}

/* NegotiateProtocolVersion: 3.0, and the options that we do not know. */
static void answer_version(Conn *conn, const Startup *startup)
{
    WireReader params = startup->params;
    size_t start = wire_begin(&conn->out, 'v');

    wire_put_int32(&conn->out, PROTOCOL_3_0); /* PostgreSQL 15 sends the whole version */
    wire_put_int32(&conn->out, startup->unknown_count);
    while (params.rest.len > 1) {
        Str name = wire_read_string(&params);
        wire_read_string(&params);
        if (is_protocol_option(name))
            wire_put_text(&conn->out, name);
    }
    wire_end(&conn->out, start);
}

static void greet(Conn *conn)
{
    size_t start = wire_begin(&conn->out, 'R');
    wire_put_int32(&conn->out, 0);
    wire_end(&conn->out, start);
    session_report_settings(conn->session);
    start = wire_begin(&conn->out, 'K');
    wire_put_int32(&conn->out, conn->pid);
    wire_put_int32(&conn->out, conn->secret);
    wire_end(&conn->out, start);
    wire_ready(&conn->out, 'I');
}

Status conn_open_session(Ctx *ctx, Conn *conn, Str user, Str database, RequestOrigin origin,
                         bool is_admitted)
{
    Status st = OK;
    Server *server = conn->loop->server;
    SessionOptions options = {
        .user = user,
        .database = database,
        .application_name = STR(""),
        .client_address = str_from(conn->client),
        .client_port = conn->client_port,
        .origin = origin,
        .server_address = str_from(conn->local),
        .server_port = conn->local_port,
        .call_data = &conn->call_data,
        .backend_pid = conn->pid,
        .is_admitted = is_admitted,
        .tls_version = conn->tls ? tls_version(conn->tls) : NULL,
        .tls_cipher = conn->tls ? tls_cipher(conn->tls) : NULL,
        .tls_peer = conn->tls ? tls_peer(conn->tls) : (TlsPeer){0},
        .sink = conn_sink(conn),
        .wake = conn_wake,
        .wake_arg = conn,
    };

    if (conn->inner) {
        options.tls_version = conn->inner->origin.tls_version;
        options.tls_cipher = conn->inner->origin.tls_cipher;
        options.tls_peer = conn->inner->origin.tls_peer;
    }
    if (atomic_load(&server->stopping))
        return error_raise(ctx, E_CANNOT_CONNECT_NOW, "the database system is shutting down");
    TRY(session_open(ctx, server->node, &options, &conn->session));
    if (!route_is_visit(conn)) /* which counts against no limit of this node */
        session_identity(conn->session, &conn->identity);
    if (conn->is_replication)
        TRY(session_check_replication(ctx, conn->session));
    TRY(server_enter(ctx, server, conn));
    conn->loop->sessions_count++;
done:
    if (st != OK && conn->session) {
        session_close(conn->session);
        conn->session = NULL;
    }
    return st;
}

static void log_begin(const Conn *conn)
{
    char text[256];

    if (!settings_bool(conn->config->settings, SETTING_LOG_CONNECTIONS))
        return;
    if (conn->tls)
        snprintf(text, sizeof text,
                 "connection authorized: method=%s SSL enabled (protocol=%s, cipher=%s)",
                 conn_auth_method(conn), tls_version(conn->tls), tls_cipher(conn->tls));
    else
        snprintf(text, sizeof text, "connection authorized: method=%s", conn_auth_method(conn));
    conn_log(conn, &(LogRecord){.level = LOG_LEVEL_LOG, .message = text});
}

static RequestOrigin origin_of(Scope *scope, const Conn *conn)
{
    if (conn->inner)
        return conn->inner->request;
    return (RequestOrigin){.protocol = STR("postgresql"),
                           .tls_identity = conn->tls ? tls_peer_name(conn->tls, scope) : STR("")};
}

static void audit_login(const Conn *conn, const Startup *startup, const Ctx *ctx)
{
    bool replicates = startup->own_replication || startup->logical_replication;
    AuditSource source = {.session = (uint32_t)conn->pid,
                          .user = startup->user,
                          .database = startup->database,
                          .client = str_from(conn->client),
                          .protocol = str_from(conn->inner  ? "http"
                                               : replicates ? "replication"
                                                            : "postgresql")};

    node_audit_login(conn->loop->server->node, &source, conn_auth_method(conn), &ctx->error);
}

/* The client is who it says: it gets its session. */
static Status begin_session(Ctx *ctx, Conn *conn, const Startup *startup)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "startup");

    TRY(conn_open_session(ctx, conn, startup->user, startup->database, origin_of(scope, conn),
                          false));
    if (conn->route)
        TRY(route_check_login(ctx, conn));
    if (conn_is_authenticated(conn)) {
        conn->login_method = conn_auth_method(conn);
        session_set_system_user(conn->session, conn->login_method, startup->user);
    }
    TRY(apply_parameters(ctx, scope, conn->session, startup));
    session_keep_parameters(conn->session);
    conn_apply_keep_alive(conn);
    greet(conn);
    conn->phase = CONN_IDLE;
    conn->idle_ns = clock_mono_ns();
    log_begin(conn);
    audit_login(conn, startup, ctx);
    conn_auth_free(conn);
    server_add_cancellable(conn->loop->server, conn);
    conn_timer_set(conn);
done:
    scope_close(scope);
    return st;
}

/* The packet is kept while the client proves who it is. */
static void handle_startup(Conn *conn, WireReader reader, int32_t version)
{
    Status st = OK;
    Startup startup;
    bool authenticated;
    Ctx ctx;

    ctx_init(&ctx);
    TRY(read_startup(&ctx, reader, &startup));
    if (version > PROTOCOL_3_0 || startup.unknown_count)
        answer_version(conn, &startup);
    conn->is_replication = startup.own_replication;
    TRY(conn_auth_begin(&ctx, conn, startup.user, startup.database, &authenticated));
    if (authenticated) {
        TRY(begin_session(&ctx, conn, &startup));
    } else {
        conn->phase = CONN_AUTH;
        strbuf_append_str(&conn->startup, reader.rest);
    }
done:
    if (st != OK) {
        audit_login(conn, &startup, &ctx);
        conn_fatal_error(conn, &ctx);
    }
    ctx_free(&ctx);
}

void conn_finish_auth(Ctx *ctx, Conn *conn)
{
    Status st = ctx->error.status;
    Startup startup;
    Status read = read_startup(ctx, (WireReader){.rest = strbuf_str(&conn->startup)}, &startup);

    ASSERT(read == OK); /* handle_startup has read the same bytes */
    if (st == OK)
        st = begin_session(ctx, conn, &startup);
    if (st != OK) {
        audit_login(conn, &startup, ctx);
        conn_fatal_error(conn, ctx);
        return;
    }
    strbuf_free(&conn->startup);
    strbuf_init(&conn->startup);
}

void conn_process_auth(Conn *conn, char type, Str payload)
{
    bool authenticated;
    Ctx ctx;

    ctx_init(&ctx);
    if (conn_auth_message(&ctx, conn, type, payload, &authenticated) != OK || authenticated)
        conn_finish_auth(&ctx, conn);
    ctx_free(&ctx);
}

/* Yes or no, in one byte. What follows a yes is encrypted: bytes that came with the request were
   written by somebody in between. */
static bool answer_ssl_request(Conn *conn)
{
    if (conn->config->tls == NULL || conn->is_pipe || conn->tls) {
        strbuf_append_char(&conn->out, 'N');
        return true;
    }
    if (conn->in_at < conn->in.len) {
        conn_fatal(conn, E_PROTOCOL_VIOLATION, "received unencrypted data after SSL request");
        return false;
    }
    strbuf_append_char(&conn->out, 'S');
    conn_flush(conn);
    if (!conn->is_closing)
        conn_begin_tls(conn);
    return false;
}

bool conn_process_startup(Conn *conn)
{
    size_t left = conn->in.len - conn->in_at;
    WireReader reader = {.rest = {conn->in.ptr + conn->in_at, left}};
    char text[96];

    if (left < 8)
        return false;
    /* Without it, the client may have meant another service that has the same certificate. */
    if (conn->is_direct_tls && !tls_agreed_on_postgresql(conn->tls)) {
        conn->in_at = conn->in.len;
        conn_fatal(
            conn, E_PROTOCOL_VIOLATION,
            "received direct SSL connection request without ALPN protocol negotiation extension");
        return false;
    }
    uint32_t length = (uint32_t)wire_read_int32(&reader);
    if (length < 8 || length > STARTUP_BYTES_MAX) {
        conn->in_at = conn->in.len;
        conn_fatal(conn, E_PROTOCOL_VIOLATION, "invalid length of startup packet");
        return false;
    }
    if (left < length)
        return false;
    reader.rest.len = length - 4;
    int32_t code = wire_read_int32(&reader);
    conn->in_at += length;
    if (code == REQUEST_SSL)
        return answer_ssl_request(conn);
    if (code == REQUEST_GSSENC) {
        strbuf_append_char(&conn->out, 'N');
    } else if (code == REQUEST_GATEWAY) {
        behind_accept_greeting(conn, reader.rest);
        return !conn->wants_close;
    } else if (code == REQUEST_CANCEL) {
        int32_t pid = wire_read_int32(&reader);
        int32_t secret = wire_read_int32(&reader);
        if (!reader.bad)
            server_cancel(conn->loop->server, pid, secret);
        conn->wants_close = true; /* no answer */
        return false;
    } else if (code >> 16 != PROTOCOL_3_0 >> 16) {
        snprintf(text, sizeof text,
                 "unsupported frontend protocol %u.%u: server supports 3.0 to 3.0",
                 (uint32_t)code >> 16, (uint32_t)code & 0xFFFF);
        conn_fatal(conn, E_FEATURE_NOT_SUPPORTED, text);
        return false;
    } else if (conn->route && !route_admit_login(conn)) {
        conn->in_at -= length;
        return false;
    } else {
        handle_startup(conn, reader, code);
    }
    return true;
}
