// SPDX-License-Identifier: Apache-2.0
//
// read_postgres: a table of another PostgreSQL or dbaspot server, through libpq, which is loaded on
// first use. Each scan has its own connection, and streams COPY of a query with the wanted columns
// and the bounds. All waits for the server can be cancelled.
#include "foreign/csv/csv.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/thread.h"

#include <libpq-fe.h>

#define LIBRARY         "libpq.so.5"
#define POLL_MS         50
#define CONNECT_SECONDS 30
#define ROWS_ESTIMATE   100000
#define SETUP           "SET datestyle=ISO; SET intervalstyle=postgres; SET extra_float_digits=3"

// clang-format off
#define PQ_FUNCTIONS(X)                                                                           \
    X(connectStartParams) X(connectPoll) X(status) X(socket) X(finish) X(errorMessage) X(clear)   \
    X(connectionUsedPassword) X(setNoticeProcessor) X(sendQuery) X(consumeInput) X(isBusy)        \
    X(getResult) X(resultStatus) X(resultErrorField) X(nfields) X(fname) X(ftype) X(fmod)         \
    X(getCopyData) X(freemem) X(setnonblocking) X(flush)
// clang-format on

static struct {
#define DECLARE(name) __typeof__(PQ##name) *(name);
    PQ_FUNCTIONS(DECLARE)
#undef DECLARE
    bool loaded;
} pq;

typedef struct Remote {
    const ForeignSource *source;
    PGconn *conn;
    PGresult *result;
    bool at_end;
    StrBuf sql, value;
    CsvRecord record;
} Remote;

static void load_library(void)
{
    pq.loaded = true;
#define LOAD(name) pq.loaded &= host_load_function(LIBRARY, "PQ" #name, &pq.name);
    PQ_FUNCTIONS(LOAD)
#undef LOAD
}

static Status lost(Ctx *ctx, const Remote *r)
{
    Str reason = str_trim(str_from(pq.errorMessage(r->conn)));

    error_raise(ctx, E_CONNECTION_FAILURE, "the connection to the remote server failed");
    error_detail(ctx, "%.*s", (int)reason.len, reason.ptr);
    return E_CONNECTION_FAILURE;
}

/* The pool replaces a waiting thread: the remote server may be this one, and need it. */
static Status await(Ctx *ctx, const Remote *r, bool writing, int64_t deadline_ns)
{
    bool (*is_ready)(int, int) = writing ? host_wait_writable : host_wait_readable;
    const SessionInfo *session = r->source->session;
    Status st = ctx_check_cancel(ctx);

    if (st != OK || is_ready(pq.socket(r->conn), 1))
        return st;
    session->hooks->waits(session->session, true);
    while (st == OK && !is_ready(pq.socket(r->conn), POLL_MS)) {
        st = ctx_check_cancel(ctx);
        if (clock_mono_ns() > deadline_ns)
            st =
                error_raise(ctx, E_CONNECTION_FAILURE, "connecting to the remote server timed out");
    }
    session->hooks->waits(session->session, false);
    return st;
}

static Status receive(Ctx *ctx, const Remote *r)
{
    Status st = await(ctx, r, pq.flush(r->conn) == 1, INT64_MAX);

    return st != OK || pq.consumeInput(r->conn) ? st : lost(ctx, r);
}

/* Data and syntax errors keep their SQLSTATE. Others could be mistaken for this session's own. */
static Status remote_error(Ctx *ctx, Remote *r)
{
    const char *state = pq.resultErrorField(r->result, PG_DIAG_SQLSTATE);
    const char *message = pq.resultErrorField(r->result, PG_DIAG_MESSAGE_PRIMARY);
    Status st = E_CONNECTION_FAILURE;

    if (state == NULL || message == NULL)
        return lost(ctx, r);
    for (int i = STATUS_COUNT - 1; i > OK; i--) {
        if (strcmp(error_sqlstate((Status)i), state) == 0 && strchr("24", state[0]) &&
            state[1] == '2')
            st = (Status)i;
    }
    error_raise(ctx, st, "%s", message);
    error_where(ctx, "remote SQL command: %s", strbuf_c(&r->sql));
    return st;
}

/* Keeps the last result, or that which starts a COPY. */
static Status read_results(Ctx *ctx, Remote *r)
{
    Status st = OK;

    do {
        while (pq.isBusy(r->conn))
            TRY(receive(ctx, r));
        PGresult *result = pq.getResult(r->conn);
        if (result == NULL)
            break;
        pq.clear(r->result);
        r->result = result;
        ExecStatusType kind = pq.resultStatus(result);
        if (kind != PGRES_COMMAND_OK && kind != PGRES_TUPLES_OK && kind != PGRES_COPY_OUT)
            return remote_error(ctx, r);
    } while (pq.resultStatus(r->result) != PGRES_COPY_OUT);
done:
    return st;
}

static Status execute(Ctx *ctx, Remote *r, const char *sql)
{
    return pq.sendQuery(r->conn, sql) ? read_results(ctx, r) : lost(ctx, r);
}

static void release(void *arg)
{
    Remote *r = arg;

    pq.clear(r->result);
    pq.finish(r->conn);
    strbuf_free(&r->sql);
    strbuf_free(&r->value);
}

static void ignore_notice(void *arg UNUSED, const char *message UNUSED)
{
}

static Status remote_open(Ctx *ctx, Scope *scope, const ForeignSource *source, Remote *r)
{
    static const char *const keys[] = {"dbname", "client_encoding", "fallback_application_name",
                                       NULL};
    static Once once = ONCE_INIT;
    Status st = OK;
    const char *values[] = {str_to_c(scope, source->locations.data[0]), "UTF8", "dbaspot", NULL};
    int64_t seconds = CONNECT_SECONDS;

    once_run(&once, load_library);
    if (!pq.loaded)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "remote tables need " LIBRARY ", which could not be loaded");
    TRY(foreign_option_number(ctx, scope, source, "connect_timeout", OID_INT8, &seconds));
    int64_t deadline_ns =
        clock_mono_ns() + (seconds > 0 ? MIN(seconds, INT32_MAX) : INT32_MAX) * 1000000000;
    r->source = source;
    r->conn = pq.connectStartParams(keys, values, true);
    scope_defer(scope, release, r);
    pq.setNoticeProcessor(r->conn, ignore_notice, NULL);
    for (PostgresPollingStatusType state = PGRES_POLLING_WRITING; state != PGRES_POLLING_OK;
         state = pq.connectPoll(r->conn)) {
        if (state == PGRES_POLLING_FAILED || pq.status(r->conn) == CONNECTION_BAD)
            return lost(ctx, r);
        TRY(await(ctx, r, state == PGRES_POLLING_WRITING, deadline_ns));
    }
    if (source->needs_password && !pq.connectionUsedPassword(r->conn))
        FAIL(ctx, E_INSUFFICIENT_PRIVILEGE,
             "only superusers may use a remote server that asks for no password");
    pq.setnonblocking(r->conn, true);
    TRY(execute(ctx, r, SETUP));
done:
    return st;
}

/* An identifier, or with `quote` ' a literal that is safe under any setting. */
static void append_quoted(StrBuf *sql, const char *before, Str text, char quote)
{
    strbuf_printf(sql, "%s%s%c", before, quote == '\'' ? "E" : "", quote);
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == quote || (text.ptr[i] == '\\' && quote == '\''))
            strbuf_append_char(sql, text.ptr[i]);
        strbuf_append_char(sql, text.ptr[i]);
    }
    strbuf_append_char(sql, quote);
}

static void append_from(Remote *r)
{
    const char *schema = foreign_option(r->source, "schema_name");

    append_quoted(&r->sql, " FROM ", str_from(schema ? schema : "public"), '"');
    append_quoted(&r->sql, ".", str_from(foreign_option(r->source, "table_name")), '"');
}

/* Whether values of the type mean the same, and compare alike, on both servers. */
static bool is_portable(Oid oid)
{
    static const Oid types[] = {OID_BOOL,        OID_INT2,     OID_INT4, OID_INT8,    OID_NUMERIC,
                                OID_FLOAT4,      OID_FLOAT8,   OID_TEXT, OID_VARCHAR, OID_BPCHAR,
                                OID_BYTEA,       OID_UUID,     OID_DATE, OID_TIME,    OID_TIMESTAMP,
                                OID_TIMESTAMPTZ, OID_INTERVAL, OID_JSON, OID_JSONB};

    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        if (types[i] == oid || type_info(types[i])->array == oid)
            return true;
    }
    return false;
}

static Status describe(Ctx *ctx, Scope *scope, ForeignSource *source)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "remote table");
    Remote *r = scope_new(scratch, Remote);
    bool *is_converted = source->format = scope_new_array(scope, bool, FOREIGN_COLUMNS_MAX);

    source->rows_estimate = ROWS_ESTIMATE;
    if (source->locations.count != 1 || foreign_option(source, "table_name") == NULL)
        FAIL(ctx, E_UNDEFINED_FUNCTION, "read_postgres needs one connection string and table_name");
    if (source->is_declared)
        goto done;
    TRY(remote_open(ctx, scratch, source, r));
    strbuf_append_c(&r->sql, "SELECT *");
    append_from(r);
    strbuf_append_c(&r->sql, " LIMIT 0");
    TRY(execute(ctx, r, strbuf_c(&r->sql)));
    for (int i = 0; i < MIN(pq.nfields(r->result), FOREIGN_COLUMNS_MAX); i++) {
        SqlType type = {pq.ftype(r->result, i), pq.fmod(r->result, i)};
        is_converted[i] = !is_portable(type.oid);
        ForeignColumn column = {str_copy(scope, str_from(pq.fname(r->result, i))),
                                is_converted[i] ? sql_type(OID_TEXT) : type};
        array_push(scope, &source->columns, column);
    }
done:
    scope_close(scratch);
    return st;
}

static void append_bound(Remote *r, uint32_t at, const FileBound *bound)
{
    const ForeignColumn *column = &r->source->columns.data[at];
    const bool *is_converted = r->source->format;
    bool is_equality = strcmp(bound->op, "=") == 0;

    /* The order of text depends on the remote collation. */
    if (is_converted[at] || !is_portable(column->type.oid) ||
        (!is_equality && type_phys(column->type) == PHYS_STRING))
        return;
    append_quoted(&r->sql, " AND ", column->name, '"');
    strbuf_printf(&r->sql, " %s (", is_equality ? "IN" : bound->op);
    for (uint32_t i = 0; i < bound->values_count; i++) {
        strbuf_clear(&r->value);
        type_output_datum(&r->value, &bound->values[i], &(TypeIoContext){0});
        append_quoted(&r->sql, i ? ", " : "", strbuf_str(&r->value), '\'');
    }
    strbuf_append_char(&r->sql, ')');
}

static Status start(Ctx *ctx, Scope *scope, ForeignScan *scan)
{
    Status st = OK;
    Remote *r = scan->state = scope_new(scope, Remote);

    TRY(remote_open(ctx, scope, scan->source, r));
    scan->io.interval_style = INTERVAL_STYLE_POSTGRES;
    strbuf_append_c(&r->sql, scan->columns_count ? "COPY (SELECT " : "COPY (SELECT 1");
    for (uint32_t i = 0; i < scan->columns_count; i++)
        append_quoted(&r->sql, i ? ", " : "", scan->source->columns.data[scan->column_at[i]].name,
                      '"');
    append_from(r);
    strbuf_append_c(&r->sql, " WHERE true");
    for (uint32_t i = 0; i < scan->bounds.count; i++)
        append_bound(r, scan->column_at[scan->bounds.data[i].column], &scan->bounds.data[i]);
    strbuf_append_c(&r->sql, ") TO STDOUT (FORMAT csv)");
    TRY(execute(ctx, r, strbuf_c(&r->sql)));
done:
    return st;
}

static Status next(Ctx *ctx, Scope *scope, ForeignScan *scan, Str *values, bool *found)
{
    static const CsvDialect dialect = {',', '"', '"'};
    Status st = OK;
    Remote *r = scan->state;
    char *row = NULL;
    int length;

    *found = false;
    if (r->at_end)
        return OK;
    while ((length = pq.getCopyData(r->conn, &row, true)) == 0)
        TRY(receive(ctx, r));
    r->at_end = length < 0;
    if (r->at_end)
        return length == -1 ? read_results(ctx, r) : lost(ctx, r);
    Str text = str_make(row, (size_t)length);
    TRY(type_check_utf8(ctx, text));
    if (csv_split(dialect, &text, true, &r->record) != CSV_RECORD || text.len ||
        r->record.count < scan->columns_count)
        FAIL(ctx, E_PROTOCOL_VIOLATION, "the remote server sent a malformed row");
    for (uint32_t i = 0; i < scan->columns_count; i++) {
        const CsvField *field = &r->record.fields[i];
        values[i] =
            field->quoted || field->text.len ? csv_field_text(scope, dialect, field) : (Str){0};
    }
    scan->line++;
    *found = true;
done:
    pq.freemem(row);
    return st;
}

const ForeignReader postgres_reader = {
    .name = "read_postgres",
    .options = "schema_name, table_name, connect_timeout",
    .describe = describe,
    .start = start,
    .next = next,
};
