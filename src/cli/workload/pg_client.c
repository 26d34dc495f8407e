// SPDX-License-Identifier: Apache-2.0
//
// The libpq adapter of the workloads (see pg_client.h). The last result is kept until the next
// statement; the server's notices are dropped. One thread a connection.
#include "cli/workload/pg_client.h"

#include <libpq-fe.h>

struct PgClient {
    PGconn *conn;
    PGresult *result; /* of the last statement */
};

/* The status whose SQLSTATE a server sent; E_INTERNAL if we have none. */
static Status status_of_sqlstate(const char *sqlstate)
{
    for (int status = OK + 1; sqlstate && status < STATUS_COUNT; status++)
        if (strcmp(error_sqlstate((Status)status), sqlstate) == 0)
            return (Status)status;
    return E_INTERNAL;
}

/* Text of libpq without its line end. */
static Str without_line_end(const char *text)
{
    Str line = str_trim(str_from(text));

    return line.len ? line : STR("no reason given");
}

static Status raise_connection(Ctx *ctx, const PgClient *client)
{
    Str text = without_line_end(PQerrorMessage(client->conn));

    return error_raise(ctx, E_CONNECTION_FAILURE, "%.*s", (int)text.len, text.ptr);
}

static Status raise_result(Ctx *ctx, const PgClient *client, const PGresult *result)
{
    const char *message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    const char *detail = PQresultErrorField(result, PG_DIAG_MESSAGE_DETAIL);
    const char *hint = PQresultErrorField(result, PG_DIAG_MESSAGE_HINT);
    const char *context = PQresultErrorField(result, PG_DIAG_CONTEXT);
    Status st;

    if (!message || PQstatus(client->conn) != CONNECTION_OK)
        return raise_connection(ctx, client);
    st = error_raise(ctx, status_of_sqlstate(PQresultErrorField(result, PG_DIAG_SQLSTATE)), "%s",
                     message);
    if (detail)
        error_detail(ctx, "%s", detail);
    if (hint)
        error_hint(ctx, "%s", hint);
    if (context)
        error_where(ctx, "%s", context);
    return st;
}

/* Keeps a result that is none of an error. */
static Status take(Ctx *ctx, PgClient *client, PGresult *result)
{
    ExecStatusType kind = PQresultStatus(result);

    PQclear(client->result);
    client->result = result;
    if (kind == PGRES_COMMAND_OK || kind == PGRES_TUPLES_OK || kind == PGRES_EMPTY_QUERY ||
        kind == PGRES_COPY_IN)
        return OK;
    return raise_result(ctx, client, result);
}

static void drop_notice(void *arg UNUSED, const PGresult *result UNUSED)
{
}

static void close_connection(void *arg)
{
    PgClient *client = arg;

    PQclear(client->result);
    PQfinish(client->conn);
}

Status pg_client_open(Ctx *ctx, Scope *scope, const char *url, PgClient **out)
{
    return pg_client_open_database(ctx, scope, url, NULL, out);
}

static Status adopt(Ctx *ctx, Scope *scope, PGconn *conn, PgClient **out)
{
    Status st = OK;
    PgClient *client = scope_new(scope, PgClient);

    client->conn = conn;
    if (!client->conn)
        FAIL(ctx, E_OUT_OF_MEMORY, "out of memory");
    scope_defer(scope, close_connection, client);
    if (PQstatus(client->conn) != CONNECTION_OK)
        TRY(raise_connection(ctx, client));
    PQsetNoticeReceiver(client->conn, drop_notice, NULL);
    *out = client;
done:
    return st;
}

Status pg_client_open_database(Ctx *ctx, Scope *scope, const char *url, const char *database,
                               PgClient **out)
{
    /* libpq expands only the first dbname as a connection string. */
    return adopt(ctx, scope,
                 database ? PQconnectdbParams((const char *[]){"dbname", "dbname", NULL},
                                              (const char *[]){url, database, NULL}, true)
                          : PQconnectdb(url),
                 out);
}

Status pg_client_open_at(Ctx *ctx, Scope *scope, const char *url, const char *host,
                         const char *port, PgClient **out)
{
    const char *keys[] = {"dbname", "host", "port", "connect_timeout", "target_session_attrs",
                          NULL};
    const char *values[] = {url, host, port, "5", "any", NULL};

    return adopt(ctx, scope, PQconnectdbParams(keys, values, true), out);
}

bool pg_client_is_unavailable(const char *url)
{
    PGPing answer = PQping(url);

    return answer == PQPING_NO_RESPONSE || answer == PQPING_REJECT;
}

Status pg_client_execute(Ctx *ctx, PgClient *client, const char *sql)
{
    return take(ctx, client, PQexec(client->conn, sql));
}

Status pg_client_prepare(Ctx *ctx, PgClient *client, const char *name, const char *sql)
{
    return take(ctx, client, PQprepare(client->conn, name, sql, 0, NULL));
}

Status pg_client_run(Ctx *ctx, PgClient *client, const char *name, const char *const *values,
                     int values_count)
{
    return take(ctx, client,
                PQexecPrepared(client->conn, name, values_count, values, NULL, NULL, 0));
}

Status pg_client_run_with_bytes(Ctx *ctx, PgClient *client, const char *sql, const char *text,
                                Str bytes)
{
    return take(ctx, client,
                PQexecParams(client->conn, sql, 2, NULL, (const char *[]){text, bytes.ptr},
                             (int[]){0, (int)bytes.len}, (int[]){0, 1}, 0));
}

int pg_client_rows_count(const PgClient *client)
{
    return PQntuples(client->result);
}

const char *pg_client_value(const PgClient *client, int row, int column)
{
    ASSERT(row < PQntuples(client->result) && column < PQnfields(client->result));
    return PQgetvalue(client->result, row, column);
}

Status pg_client_copy_begin(Ctx *ctx, PgClient *client, const char *sql)
{
    Status st = pg_client_execute(ctx, client, sql);

    ASSERT(st != OK || PQresultStatus(client->result) == PGRES_COPY_IN);
    return st;
}

Status pg_client_copy_put(Ctx *ctx, PgClient *client, Str data)
{
    if (PQputCopyData(client->conn, data.ptr, (int)data.len) != 1)
        return raise_connection(ctx, client);
    return OK;
}

Status pg_client_copy_end(Ctx *ctx, PgClient *client, const char *abandon)
{
    PGresult *result;
    Status st = OK;

    if (PQputCopyEnd(client->conn, abandon) != 1)
        st = raise_connection(ctx, client);
    while ((result = PQgetResult(client->conn))) {
        if (PQresultStatus(result) != PGRES_COMMAND_OK && st == OK && !abandon)
            st = raise_result(ctx, client, result);
        PQclear(result);
    }
    return st;
}

Status pg_client_copy_out(Ctx *ctx, PgClient *client, const char *sql,
                          void (*receive)(void *arg, Str row), void *arg)
{
    PGresult *result = PQexec(client->conn, sql);
    char *row;

    if (PQresultStatus(result) != PGRES_COPY_OUT)
        return take(ctx, client, result);
    PQclear(result);
    for (int bytes; (bytes = PQgetCopyData(client->conn, &row, 0)) > 0; PQfreemem(row))
        receive(arg, str_make(row, (size_t)bytes));
    return take(ctx, client, PQgetResult(client->conn));
}
