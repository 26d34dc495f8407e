// SPDX-License-Identifier: Apache-2.0
//
// The replication client on libpq, which brings TLS, SCRAM, password files and multi-host URLs.
// Responses are awaited in short slices, so that cancellation is prompt. See client.h.
#include "server/replication/client.h"

#include "base/memory.h"
#include "os/host.h"

#include <inttypes.h>
#include <libpq-fe.h>

#define SLICE_MS         50
#define SILENCE_MS_MAX   60000
#define SILENCE_MS_HURRY 2000

struct Upstream {
    BackupSource source; /* first */
    Scope *scope;
    PGconn *conn;
    const _Atomic bool *hurry;
    StrBuf response;
};

static Status fail_connection(Ctx *ctx, const PGconn *conn)
{
    const char *text = PQerrorMessage(conn);

    return error_raise(ctx, E_CONNECTION_FAILURE, "%.*s", (int)strcspn(text, "\n"), text);
}

static Status fail_result(Ctx *ctx, const PGconn *conn, const PGresult *result)
{
    Str sqlstate = str_from(PQresultErrorField(result, PG_DIAG_SQLSTATE));
    const char *message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    const char *detail = PQresultErrorField(result, PG_DIAG_MESSAGE_DETAIL);
    const char *hint = PQresultErrorField(result, PG_DIAG_MESSAGE_HINT);

    for (int status = OK + 1; message && status < STATUS_COUNT; status++) {
        if (!str_is(sqlstate, error_sqlstate((Status)status)))
            continue;
        error_raise(ctx, (Status)status, "%s", message);
        if (detail)
            error_detail(ctx, "%s", detail);
        if (hint)
            error_hint(ctx, "%s", hint);
        return (Status)status;
    }
    return fail_connection(ctx, conn);
}

/* libpq would take part of a password with a bare @ or / for the host, and print it. */
static bool is_ambiguous(const char *url)
{
    const char *scheme = strstr(url, "://"), *at = strrchr(url, '@');

    return scheme && at && strpbrk(scheme + 3, "@/") != at;
}

static void ignore_notice(void *arg UNUSED, const char *message UNUSED)
{
}

/* The startup options that libpq would send, and then the region. Empty without a region. */
static void put_options(StrBuf *out, const PQconninfoOption *options, Str region)
{
    const char *given = host_variable("PGOPTIONS");

    if (region.len == 0)
        return;
    for (; options->keyword; options++) {
        if (options->val && strcmp(options->keyword, "options") == 0)
            given = options->val;
    }
    strbuf_printf(out, "%s -c replication.region=", given ? given : "");
    for (size_t i = 0; i < region.len; i++) {
        if (region.ptr[i] == ' ' || region.ptr[i] == '\\')
            strbuf_append_char(out, '\\');
        strbuf_append_char(out, region.ptr[i]);
    }
}

/* The caller finishes *out, also after an error. Without `out` it only asks whether the server
   accepts connections, which needs no valid password. */
static Status open_connection(Ctx *ctx, const char *url, const UpstreamIdentity *identity,
                              const char *replication, PGconn **out)
{
    PQconninfoOption *options = is_ambiguous(url) ? NULL : PQconninfoParse(url, NULL);
    const char *database = host_variable("PGDATABASE") ? NULL : "postgres";
    const TlsClient *tls = &identity->tls;
    StrBuf startup = {0};

    if (!options) {
        error_raise(ctx, E_INVALID_PARAMETER_VALUE, "invalid server URL");
        error_hint(ctx, "Write postgresql://USER@HOST:PORT, with special characters "
                        "percent-encoded.");
        return E_INVALID_PARAMETER_VALUE;
    }
    for (const PQconninfoOption *option = options; option->keyword; option++) {
        if (option->val && strcmp(option->keyword, "dbname") == 0)
            database = NULL;
    }
    put_options(&startup, options, identity->region);
    PQconninfoFree(options);
    /* The first dbname is expanded, and overrides what precedes it. */
    const char *keys[] = {"connect_timeout",
                          "fallback_application_name",
                          "sslcert",
                          "sslkey",
                          "sslrootcert",
                          "sslcrl",
                          "dbname",
                          "dbname",
                          "sslmode",
                          "ssl_min_protocol_version",
                          "options",
                          "replication",
                          NULL};
    const char *values[] = {"5",
                            "dbaspot replication",
                            tls->cert_file,
                            tls->key_file,
                            tls->ca_file,
                            tls->crl_file,
                            url,
                            database,
                            tls->mode,
                            tls->min_version,
                            startup.len ? strbuf_c(&startup) : NULL,
                            replication,
                            NULL};
    if (!out) {
        bool is_up = PQpingParams(keys, values, 1) == PQPING_OK;

        strbuf_free(&startup);
        return is_up ? OK : error_raise(ctx, E_CONNECTION_FAILURE, "the server does not answer");
    }
    *out = PQconnectdbParams(keys, values, 1);
    strbuf_free(&startup);
    PQsetNoticeProcessor(*out, ignore_notice, NULL);
    return PQstatus(*out) == CONNECTION_OK ? OK : fail_connection(ctx, *out);
}

static void release(void *arg)
{
    Upstream *upstream = arg;

    PQfinish(upstream->conn);
    strbuf_free(&upstream->response);
}

Status upstream_connect(Ctx *ctx, Scope *scope, const char *url, const UpstreamIdentity *identity,
                        const _Atomic bool *hurry, Upstream **out)
{
    Upstream *upstream = *out = scope_new(scope, Upstream);

    upstream->scope = scope;
    upstream->hurry = hurry;
    scope_defer(scope, release, upstream);
    return open_connection(ctx, url, identity, REPLICATION_PROTOCOL, &upstream->conn);
}

const char *upstream_address(const Upstream *upstream)
{
    return scope_printf(upstream->scope, "%s:%s", PQhost(upstream->conn), PQport(upstream->conn));
}

/* Input is consumed after a quiet slice too: TLS may hold bytes that the socket no longer shows. */
static Status await_input(Ctx *ctx, Upstream *upstream, int *silent_ms)
{
    bool hurries = upstream->hurry && *upstream->hurry;

    *silent_ms = host_wait_readable(PQsocket(upstream->conn), SLICE_MS) ? 0 : *silent_ms + SLICE_MS;
    if (*silent_ms > (hurries ? SILENCE_MS_HURRY : SILENCE_MS_MAX))
        return error_raise(ctx, E_CONNECTION_FAILURE, "the server at %s does not respond",
                           upstream_address(upstream));
    return PQconsumeInput(upstream->conn) ? ctx_check_cancel(ctx)
                                          : fail_connection(ctx, upstream->conn);
}

static Status receive_copy(Ctx *ctx, Upstream *upstream, UpstreamReceive receive, void *arg)
{
    Status st = OK;
    int silent_ms = 0;

    while (st == OK) {
        char *bytes = NULL;
        int count = PQgetCopyData(upstream->conn, &bytes, 1);

        if (count < 0)
            return count == -1 ? OK : fail_connection(ctx, upstream->conn);
        if (count == 0)
            st = await_input(ctx, upstream, &silent_ms);
        else if (receive)
            st = receive(ctx, arg, str_make(bytes, (size_t)count));
        PQfreemem(bytes);
    }
    return st;
}

Status upstream_request(Ctx *ctx, Upstream *upstream, UpstreamReceive receive, void *arg,
                        const char *format, ...)
{
    Status st = OK;
    PGconn *conn = upstream->conn;
    int silent_ms = 0;
    va_list args;

    va_start(args, format);
    char *command = mem_vprintf(format, args);
    va_end(args);
    if (!PQsendQuery(conn, command))
        st = fail_connection(ctx, conn);
    while (st == OK) {
        while (PQisBusy(conn))
            TRY(await_input(ctx, upstream, &silent_ms));
        PGresult *result = PQgetResult(conn);
        if (!result)
            break;
        if (PQresultStatus(result) == PGRES_COPY_OUT)
            st = receive_copy(ctx, upstream, receive, arg);
        else if (PQresultStatus(result) != PGRES_COMMAND_OK)
            st = fail_result(ctx, conn, result);
        PQclear(result);
    }
done:
    mem_free(command);
    return st;
}

/* --- a checkpoint on the server ------------------------------------------------------------- */

typedef struct Collector {
    StrBuf *out;
    size_t left;
} Collector;

static Status fail_response(Ctx *ctx)
{
    return error_raise(ctx, E_PROTOCOL_VIOLATION, "invalid response to a replication command");
}

static Status collect(Ctx *ctx, void *arg, Str message)
{
    Collector *collector = arg;

    if (message.len > collector->left)
        return fail_response(ctx);
    collector->left -= message.len;
    strbuf_append_str(collector->out, message);
    return OK;
}

static Status hash(Ctx *ctx, BackupSource *source, BackupChunk *chunk)
{
    Status st = OK;
    Upstream *upstream = (Upstream *)source;
    Collector collector = {&upstream->response, sizeof chunk->hash};

    strbuf_clear(collector.out);
    TRY(upstream_request(ctx, upstream, collect, &collector, COMMAND_HASH " %td",
                         chunk - source->manifest.chunks));
    if (collector.left)
        return fail_response(ctx);
    memcpy(&chunk->hash, collector.out->ptr, sizeof chunk->hash);
done:
    return st;
}

static Status fetch(Ctx *ctx, BackupSource *source, const BackupChunk *chunk, uint32_t offset,
                    uint32_t bytes, StrBuf *out)
{
    Collector collector = {out, bytes};
    Status st =
        upstream_request(ctx, (Upstream *)source, collect, &collector, COMMAND_FETCH " %td %u %u",
                         chunk - source->manifest.chunks, offset, bytes);

    return st == OK && collector.left ? fail_response(ctx) : st;
}

static Status open_source(Ctx *ctx, Upstream *upstream, const char *command, BackupSource **out)
{
    Status st = OK;
    Collector collector = {&upstream->response, INT32_MAX};
    BackupSource *source = *out = &upstream->source;

    source->hash = hash;
    source->fetch = fetch;
    TRY(upstream_request(ctx, upstream, collect, &collector, "%s", command));
    source->is_detached = PQparameterStatus(upstream->conn, REPLICATION_DETACHED) != NULL;
    if (!backup_manifest_decode(upstream->scope, strbuf_str(collector.out), &source->manifest))
        st = fail_response(ctx);
done:
    return st;
}

Status upstream_open_source(Ctx *ctx, Upstream *upstream, uint64_t slot, BackupSource **out)
{
    return open_source(ctx, upstream,
                       scope_printf(upstream->scope, COMMAND_CHECKPOINT " %" PRIu64, slot), out);
}

Status upstream_open_partial(Ctx *ctx, Upstream *upstream, BackupSource **out, const char **missing)
{
    Status st = OK;
    Collector collector = {&upstream->response, INT32_MAX};

    TRY(open_source(ctx, upstream, COMMAND_PARTIAL, out));
    strbuf_clear(collector.out);
    TRY(upstream_request(ctx, upstream, collect, &collector, COMMAND_MISSING));
    *missing = collector.out->len ? str_to_c(upstream->scope, strbuf_str(collector.out)) : NULL;
done:
    return st;
}

bool upstream_is_up(const char *url, const UpstreamIdentity *identity)
{
    Ctx ctx = {0};
    Status st = open_connection(&ctx, url, identity, NULL, NULL);

    ctx_free(&ctx);
    return st == OK;
}

Status upstream_call(Ctx *ctx, const char *url, const char *function, bool *out)
{
    Status st = OK;
    char *query = mem_printf("SELECT pg_catalog.%s()", function);
    PGconn *conn = NULL;
    PGresult *result = NULL;

    TRY(open_connection(ctx, url, &(UpstreamIdentity){0}, NULL, &conn));
    result = PQexec(conn, query);
    if (PQresultStatus(result) == PGRES_TUPLES_OK)
        *out = str_is(str_from(PQgetvalue(result, 0, 0)), "t");
    else
        st = fail_result(ctx, conn, result);
done:
    PQclear(result);
    PQfinish(conn);
    mem_free(query);
    return st;
}

Status upstream_select_part(Ctx *ctx, Upstream *upstream, uint32_t part, bool *found)
{
    Status st = OK;
    Collector collector = {&upstream->response, INT32_MAX};

    strbuf_clear(collector.out);
    TRY(upstream_request(ctx, upstream, collect, &collector, COMMAND_PART " %u", part));
    *found = collector.out->len > 0;
    if (*found && !backup_manifest_decode(upstream->scope, strbuf_str(collector.out),
                                          &upstream->source.manifest))
        st = fail_response(ctx);
done:
    return st;
}
