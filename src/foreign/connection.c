// SPDX-License-Identifier: Apache-2.0
//
// libpq in nonblocking mode. Sessions use ISO dates and exact floats.
// See connection.h.
#include "foreign/connection.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/thread.h"

#include <libpq-fe.h>

#define LIBRARY "libpq.so.5"
#define POLL_MS 50
#define SETUP   "SET datestyle=ISO; SET intervalstyle=postgres; SET extra_float_digits=3"

// clang-format off
#define PQ_FUNCTIONS(X)                                                                           \
    X(connectStartParams) X(connectPoll) X(status) X(socket) X(finish) X(errorMessage) X(clear)   \
    X(connectionUsedPassword) X(setNoticeProcessor) X(sendQuery) X(consumeInput) X(isBusy)        \
    X(getResult) X(resultStatus) X(resultErrorField) X(nfields) X(fname) X(ftype) X(fmod)         \
    X(getCopyData) X(freemem) X(setnonblocking) X(flush) X(ntuples) X(getvalue) X(putCopyData)    \
    X(serverVersion) X(sendQueryParams) X(getlength)
// clang-format on

static struct {
#define DECLARE(name) __typeof__(PQ##name) *(name);
    PQ_FUNCTIONS(DECLARE)
#undef DECLARE
    bool loaded;
} pq;

struct Connection {
    const SessionInfo *session;
    PGconn *conn;
    PGresult *result;
    const char *sql;
    char *data;
};

static void load_library(void)
{
    pq.loaded = true;
#define LOAD(name) pq.loaded &= host_load_function(LIBRARY, "PQ" #name, &pq.name);
    PQ_FUNCTIONS(LOAD)
#undef LOAD
}

static Status lost(Ctx *ctx, const Connection *self)
{
    Str reason = str_trim(str_from(pq.errorMessage(self->conn)));

    error_raise(ctx, E_CONNECTION_FAILURE, "the connection to the remote server failed");
    error_detail(ctx, "%.*s", (int)reason.len, reason.ptr);
    return E_CONNECTION_FAILURE;
}

/* The pool replaces a waiting thread: the remote server may be this one, and need it. */
static Status await(Ctx *ctx, const Connection *self, bool writing, int64_t deadline_ns)
{
    bool (*is_ready)(int, int) = writing ? host_wait_writable : host_wait_readable;
    const SessionInfo *session = self->session;
    Status st = ctx_check_cancel(ctx);

    if (st != OK || clock_mono_ns() >= deadline_ns || is_ready(pq.socket(self->conn), 1))
        return st;
    if (session)
        session->hooks->waits(session->session, true);
    while (st == OK && clock_mono_ns() < deadline_ns && !is_ready(pq.socket(self->conn), POLL_MS))
        st = ctx_check_cancel(ctx);
    if (session)
        session->hooks->waits(session->session, false);
    return st;
}

static Status receive(Ctx *ctx, const Connection *self, int64_t deadline_ns)
{
    Status st = await(ctx, self, pq.flush(self->conn) == 1, deadline_ns);

    return st != OK || pq.consumeInput(self->conn) ? st : lost(ctx, self);
}

/* Data and syntax errors keep their SQLSTATE. Others could be mistaken for this session's own. */
static Status remote_error(Ctx *ctx, Connection *self)
{
    const char *state = pq.resultErrorField(self->result, PG_DIAG_SQLSTATE);
    const char *message = pq.resultErrorField(self->result, PG_DIAG_MESSAGE_PRIMARY);
    Status st = E_CONNECTION_FAILURE;

    if (state == NULL || message == NULL)
        return lost(ctx, self);
    for (int i = STATUS_COUNT - 1; i > OK; i--) {
        if (strcmp(error_sqlstate((Status)i), state) == 0 && strchr("24", state[0]) &&
            state[1] == '2')
            st = (Status)i;
    }
    error_raise(ctx, st, "%s", message);
    error_where(ctx, "remote SQL command: %s", self->sql);
    return st;
}

/* Keeps the last result, or that which starts a COPY. */
static Status read_results(Ctx *ctx, Connection *self)
{
    Status st = OK;

    do {
        while (pq.isBusy(self->conn))
            TRY(receive(ctx, self, INT64_MAX));
        PGresult *result = pq.getResult(self->conn);
        if (result == NULL)
            break;
        pq.clear(self->result);
        self->result = result;
        ExecStatusType kind = pq.resultStatus(result);
        if (kind == PGRES_COPY_BOTH)
            break;
        if (kind != PGRES_COMMAND_OK && kind != PGRES_TUPLES_OK && kind != PGRES_COPY_OUT)
            return remote_error(ctx, self);
    } while (pq.resultStatus(self->result) != PGRES_COPY_OUT);
done:
    return st;
}

Status connection_execute(Ctx *ctx, Connection *self, const char *sql)
{
    self->sql = sql;
    return pq.sendQuery(self->conn, sql) ? read_results(ctx, self) : lost(ctx, self);
}

Status connection_call(Ctx *ctx, Connection *self, const char *sql, Str argument, Str *out)
{
    const int length = (int)argument.len, binary = 1;

    self->sql = sql;
    Status st =
        pq.sendQueryParams(self->conn, sql, 1, NULL, &argument.ptr, &length, &binary, binary)
            ? read_results(ctx, self)
            : lost(ctx, self);
    *out = str_make(connection_value(self, 0, 0), (size_t)pq.getlength(self->result, 0, 0));
    return st;
}

static void release(void *arg)
{
    Connection *self = arg;

    pq.clear(self->result);
    pq.finish(self->conn);
    pq.freemem(self->data);
}

static void ignore_notice(void *arg UNUSED, const char *message UNUSED)
{
}

static Mutex policy_mutex = MUTEX_INIT;
static char *required_authority;

void connection_require_tls(const char *ca_file)
{
    mutex_lock(&policy_mutex);
    mem_free(required_authority);
    required_authority = ca_file ? mem_strdup(ca_file) : NULL;
    mutex_unlock(&policy_mutex);
}

static TlsClient tls_of(Scope *scope, const ConnectionOptions *options)
{
    TlsClient tls = options->tls;

    mutex_lock(&policy_mutex);
    if (required_authority && !tls.mode)
        tls = tls_client_verifying(scope_strdup(scope, required_authority));
    mutex_unlock(&policy_mutex);
    return tls;
}

/* PostgreSQL, and a dbaspot without that setting, take it for a custom one. */
static const char *setup_sql(Scope *scope, Str region)
{
    StrBuf *sql = scope_new(scope, StrBuf);

    strbuf_init_in(sql, scope);
    strbuf_append_str(sql, STR(SETUP));
    if (region.len)
        connection_append_quoted(sql, "; SET replication.region = ", region, '\'');
    return strbuf_c(sql);
}

Status connection_open(Ctx *ctx, Scope *scope, const ConnectionOptions *options, Connection **out)
{
    /* The connection string can override what precedes it. */
    static const char *const keys[] = {"keepalives_idle",  "keepalives_interval",
                                       "tcp_user_timeout", "sslcert",
                                       "sslkey",           "sslrootcert",
                                       "sslcrl",           "dbname",
                                       "sslmode",          "ssl_min_protocol_version",
                                       "client_encoding",  "fallback_application_name",
                                       "replication",      NULL};
    static Once once = ONCE_INIT;
    Status st = OK;
    TlsClient tls = tls_of(scope, options);
    const char *values[] = {"30",
                            "10",
                            "60000",
                            tls.cert_file,
                            tls.key_file,
                            tls.ca_file,
                            tls.crl_file,
                            str_to_c(scope, options->info),
                            tls.mode,
                            tls.min_version,
                            "UTF8",
                            options->application,
                            options->replicates ? "database" : NULL,
                            NULL};
    int64_t seconds = options->timeout_seconds;
    Connection *self = *out = scope_new(scope, Connection);

    once_run(&once, load_library);
    if (!pq.loaded)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "remote servers need " LIBRARY ", which could not be loaded");
    int64_t deadline_ns =
        clock_mono_ns() + (seconds > 0 ? MIN(seconds, INT32_MAX) : INT32_MAX) * 1000000000;
    self->session = options->session;
    self->conn = pq.connectStartParams(keys, values, true);
    scope_defer(scope, release, self);
    pq.setNoticeProcessor(self->conn, ignore_notice, NULL);
    for (PostgresPollingStatusType state = PGRES_POLLING_WRITING; state != PGRES_POLLING_OK;
         state = pq.connectPoll(self->conn)) {
        if (state == PGRES_POLLING_FAILED || pq.status(self->conn) == CONNECTION_BAD)
            return lost(ctx, self);
        TRY(await(ctx, self, state == PGRES_POLLING_WRITING, deadline_ns));
        if (clock_mono_ns() >= deadline_ns)
            FAIL(ctx, E_CONNECTION_FAILURE, "connecting to the remote server timed out");
    }
    if (options->needs_password && !pq.connectionUsedPassword(self->conn))
        FAIL(ctx, E_INSUFFICIENT_PRIVILEGE,
             "only superusers may use a remote server that asks for no password");
    pq.setnonblocking(self->conn, true);
    TRY(connection_execute(ctx, self, setup_sql(scope, options->region)));
done:
    return st;
}

void connection_append_quoted(StrBuf *sql, const char *before, Str text, char quote)
{
    strbuf_printf(sql, "%s%s%c", before, quote == '\'' ? "E" : "", quote);
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == quote || (text.ptr[i] == '\\' && quote == '\''))
            strbuf_append_char(sql, text.ptr[i]);
        strbuf_append_char(sql, text.ptr[i]);
    }
    strbuf_append_char(sql, quote);
}

int connection_server_version(const Connection *self)
{
    return pq.serverVersion(self->conn);
}

uint32_t connection_rows(const Connection *self)
{
    return (uint32_t)pq.ntuples(self->result);
}

uint32_t connection_columns(const Connection *self)
{
    return (uint32_t)pq.nfields(self->result);
}

Str connection_column(const Connection *self, uint32_t column, SqlType *type)
{
    *type = (SqlType){pq.ftype(self->result, (int)column), pq.fmod(self->result, (int)column)};
    return str_from(pq.fname(self->result, (int)column));
}

const char *connection_value(const Connection *self, uint32_t row, uint32_t column)
{
    const char *value = pq.getvalue(self->result, (int)row, (int)column);

    return value ? value : "";
}

Status connection_receive(Ctx *ctx, Connection *self, int64_t deadline_ns, Str *out)
{
    Status st = OK;
    bool is_late = false;
    int length;

    pq.freemem(self->data);
    while ((length = pq.getCopyData(self->conn, &self->data, true)) == 0 && !is_late) {
        TRY(receive(ctx, self, deadline_ns));
        is_late = clock_mono_ns() >= deadline_ns;
    }
    *out = str_make(self->data, (size_t)MAX(length, 0));
    if (length >= 0)
        return OK;
    TRY(length == -1 ? read_results(ctx, self) : lost(ctx, self));
    st = STATUS_ENOUGH;
done:
    return st;
}

Status connection_send(Ctx *ctx, Connection *self, Str data)
{
    return pq.putCopyData(self->conn, data.ptr, (int)data.len) < 0 || pq.flush(self->conn) < 0
               ? lost(ctx, self)
               : OK;
}
