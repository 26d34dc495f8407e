// SPDX-License-Identifier: Apache-2.0
//
// libpq in nonblocking mode. Sessions use ISO dates and exact floats.
// See connection.h.
#include "foreign/connection.h"

#include "base/array.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/thread.h"

#include <libpq-fe.h>
#include <stdlib.h>

#define LIBRARY "libpq.so.5"
#define POLL_MS 50
#define SETUP   "SET datestyle=ISO; SET intervalstyle=postgres; SET extra_float_digits=3"

// clang-format off
#define PQ_FUNCTIONS(X)                                                                           \
    X(connectStartParams) X(connectPoll) X(status) X(socket) X(finish) X(errorMessage) X(clear)   \
    X(connectionUsedPassword) X(setNoticeProcessor) X(sendQuery) X(consumeInput) X(isBusy)        \
    X(getResult) X(resultStatus) X(resultErrorField) X(nfields) X(fname) X(ftype) X(fmod)         \
    X(getCopyData) X(freemem) X(setnonblocking) X(flush) X(ntuples) X(getvalue) X(putCopyData)    \
    X(serverVersion) X(sendQueryParams) X(getlength) X(conninfo) X(conninfoFree) X(host) \
    X(port) X(hostaddr) X(conninfoParse) X(getisnull) X(transactionStatus) X(cmdStatus)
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

static bool has_library(void)
{
    static Once once = ONCE_INIT;

    once_run(&once, load_library);
    return pq.loaded;
}

Status connection_check_info(Ctx *ctx, Scope *scope, Str info)
{
    if (!has_library()) /* connection_open reports that */
        return OK;
    PQconninfoOption *options = pq.conninfoParse(str_to_c(scope, info), NULL);

    if (options == NULL)
        return error_raise(ctx, E_SYNTAX, "invalid connection string syntax");
    pq.conninfoFree(options);
    return OK;
}

/* Empty if it has no value. */
static const char *option(const PQconninfoOption *options, const char *keyword)
{
    while (options->keyword && strcmp(options->keyword, keyword) != 0)
        options++;
    return options->val ? options->val : "";
}

bool connection_info_has_password(Scope *scope, Str info)
{
    PQconninfoOption *options =
        has_library() ? pq.conninfoParse(str_to_c(scope, info), NULL) : NULL;
    bool has_password = options && *option(options, "password");

    if (options)
        pq.conninfoFree(options);
    return has_password;
}

static Status lost(Ctx *ctx, const Connection *self)
{
    Str reason = str_trim(str_from(pq.errorMessage(self->conn)));

    error_raise(ctx, E_CONNECTION_FAILURE, "the connection to the remote server failed");
    error_detail(ctx, "%.*s", (int)reason.len, reason.ptr);
    return E_CONNECTION_FAILURE;
}

static Status timed_out(Ctx *ctx)
{
    return error_raise(ctx, E_CONNECTION_FAILURE, "connecting to the remote server timed out");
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

void connection_complete_error(Ctx *ctx, const Connection *self)
{
    const char *state = pq.resultErrorField(self->result, PG_DIAG_SQLSTATE);
    const char *detail = pq.resultErrorField(self->result, PG_DIAG_MESSAGE_DETAIL);
    const char *hint = pq.resultErrorField(self->result, PG_DIAG_MESSAGE_HINT);

    if (!connection_is_ready(self) || state == NULL ||
        strlen(state) != sizeof ctx->error.sqlstate - 1)
        return;
    memcpy(ctx->error.sqlstate, state, sizeof ctx->error.sqlstate);
    if (detail)
        error_detail(ctx, "%s", detail);
    if (hint)
        error_hint(ctx, "%s", hint);
    error_object(ctx, NULL, NULL, NULL, pq.resultErrorField(self->result, PG_DIAG_CONSTRAINT_NAME));
}

/* libpq takes no further command before it has returned the end of this one. */
static void finish_failed_command(Ctx *ctx, Connection *self)
{
    while (pq.isBusy(self->conn)) {
        if (receive(ctx, self, INT64_MAX) != OK)
            return;
    }
    pq.clear(pq.getResult(self->conn));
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
        if (kind != PGRES_COMMAND_OK && kind != PGRES_TUPLES_OK && kind != PGRES_COPY_OUT) {
            st = remote_error(ctx, self);
            if (kind == PGRES_FATAL_ERROR)
                finish_failed_command(ctx, self);
            break;
        }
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

/* --- connecting ------------------------------------------------------------------------------ */

static Str list_item(const char *list, size_t index)
{
    for (; index > 0 && strchr(list, ','); index--)
        list = strchr(list, ',') + 1;
    return index ? STR("") : str_make(list, strcspn(list, ","));
}

static size_t list_count(const char *list)
{
    size_t count = 1;

    for (; *list; list++)
        count += *list == ',';
    return count;
}

/* A list of one item, such as a port for all hosts, stays. */
static const char *list_without(Scope *scope, const char *list, size_t index)
{
    if (index >= list_count(list) || list_count(list) == 1)
        return list;
    Str item = list_item(list, index);
    const char *after = item.ptr + item.len;
    return *after ? scope_printf(scope, "%.*s%s", (int)(item.ptr - list), list, after + 1)
                  : scope_strndup(scope, list, (size_t)(item.ptr - list) - 1);
}

/* The position of the host that is being tried; SIZE_MAX if there is no other. */
static size_t current_host(const PGconn *conn, const PQconninfoOption *options)
{
    const char *hosts = option(options, "host"), *addresses = option(options, "hostaddr");
    const char *ports = option(options, "port");
    size_t count = list_count(*addresses ? addresses : hosts);

    for (size_t i = 0; count > 1 && i < count; i++) {
        Str name = list_item(hosts, i), address = list_item(addresses, i);
        Str port = list_item(ports, list_count(ports) > 1 ? i : 0);
        const char *tried_port = pq.port(conn);

        if (str_is(name.len ? name : address, pq.host(conn)) &&
            (!name.len || !address.len || str_is(address, pq.hostaddr(conn))) &&
            (str_is(port, tried_port) || (!port.len && str_is(STR("5432"), tried_port))))
            return i;
    }
    return SIZE_MAX;
}

static void free_options(void *options)
{
    pq.conninfoFree(options);
}

static const PQconninfoOption *options_in_effect(Scope *scope, PGconn *conn)
{
    static const PQconninfoOption none = {0};
    PQconninfoOption *options = pq.conninfo(conn);

    scope_defer(scope, free_options, options);
    return options ? options : &none;
}

/* Starts again without the host that is being tried. False: it is the only one. */
static bool drop_host(Scope *scope, Connection *self)
{
    const PQconninfoOption *options = options_in_effect(scope, self->conn);
    size_t index = current_host(self->conn, options);
    ARRAY(const char *) keys = {0}, values = {0};

    if (index == SIZE_MAX)
        return false;
    for (; options->keyword; options++) {
        const char *key = options->keyword;
        bool is_list = !strcmp(key, "host") || !strcmp(key, "hostaddr") || !strcmp(key, "port");

        array_push(scope, &keys, key);
        array_push(scope, &values,
                   is_list && options->val ? list_without(scope, options->val, index)
                                           : options->val);
    }
    array_push(scope, &keys, NULL);
    pq.finish(self->conn);
    self->conn = pq.connectStartParams(keys.data, values.data, false);
    return true;
}

/* libpq's polling leaves connect_timeout to its caller, and moves on only after a failure. So an
   address that does not answer is made to fail, and a host that accepts the connection and then
   stays silent is taken off the list. */
static Status poll_hosts(Ctx *ctx, Scope *scope, Connection *self)
{
    Status st = OK;
    long long seconds =
        strtoll(option(options_in_effect(scope, self->conn), "connect_timeout"), NULL, 10);
    int64_t timeout_ns = (seconds > 0 ? MIN(seconds, INT32_MAX) : INT32_MAX) * 1000000000,
            deadline_ns = 0;
    PostgresPollingStatusType state = PGRES_POLLING_WRITING;
    bool has_timed_out = false;

    while (state != PGRES_POLLING_OK) {
        if (state == PGRES_POLLING_FAILED || pq.status(self->conn) == CONNECTION_BAD)
            return has_timed_out ? timed_out(ctx) : lost(ctx, self);
        bool is_dialing = pq.status(self->conn) == CONNECTION_STARTED;
        pq.setNoticeProcessor(self->conn, ignore_notice, NULL);
        if (is_dialing || deadline_ns == 0)
            deadline_ns = clock_mono_ns() + timeout_ns;
        TRY(await(ctx, self, state == PGRES_POLLING_WRITING, deadline_ns));
        has_timed_out = clock_mono_ns() >= deadline_ns;
        if (has_timed_out && is_dialing && !host_wait_writable(pq.socket(self->conn), 0)) {
            host_abort_connecting(pq.socket(self->conn));
        } else if (has_timed_out) {
            if (!drop_host(scope, self))
                return timed_out(ctx);
            state = PGRES_POLLING_WRITING;
            deadline_ns = 0;
            has_timed_out = false;
            continue;
        }
        state = pq.connectPoll(self->conn);
    }
done:
    return st;
}

Status connection_open(Ctx *ctx, Scope *scope, const ConnectionOptions *options, Connection **out)
{
    /* The connection string can override what precedes it. */
    static const char *const keys[] = {"connect_timeout",
                                       "keepalives_idle",
                                       "keepalives_interval",
                                       "tcp_user_timeout",
                                       "sslcert",
                                       "sslkey",
                                       "sslrootcert",
                                       "sslcrl",
                                       "dbname",
                                       "sslmode",
                                       "ssl_min_protocol_version",
                                       "client_encoding",
                                       "fallback_application_name",
                                       "replication",
                                       NULL};
    Status st = OK;
    TlsClient tls = tls_of(scope, options);
    const char *values[] = {
        scope_printf(scope, "%lld", (long long)MIN(MAX(options->timeout_seconds, 0), INT32_MAX)),
        "30",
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
    Connection *self = *out = scope_new(scope, Connection);

    if (!has_library())
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "remote servers need " LIBRARY ", which could not be loaded");
    self->session = options->session;
    self->conn = pq.connectStartParams(keys, values, true);
    scope_defer(scope, release, self);
    TRY(poll_hosts(ctx, scope, self));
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

bool connection_is_null(const Connection *self, uint32_t row, uint32_t column)
{
    return pq.getisnull(self->result, (int)row, (int)column);
}

const char *connection_tag(const Connection *self)
{
    const char *tag = pq.cmdStatus(self->result);

    return tag ? tag : "";
}

bool connection_in_transaction(const Connection *self)
{
    return pq.transactionStatus(self->conn) != PQTRANS_IDLE;
}

bool connection_is_ready(const Connection *self)
{
    PGTransactionStatusType status = pq.transactionStatus(self->conn);

    return status != PQTRANS_ACTIVE && status != PQTRANS_UNKNOWN;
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
