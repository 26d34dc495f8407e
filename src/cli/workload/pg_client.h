// SPDX-License-Identifier: Apache-2.0
//
// A connection to any server that speaks PostgreSQL's protocol, for the workloads: the only file of
// theirs that knows libpq. Calls block; libpq's errors become ours (message, detail, hint and, by
// the SQLSTATE, the status; E_CONNECTION_FAILURE when the connection is lost). One thread at a
// time.
#ifndef DBASPOT_CLI_WORKLOAD_PG_CLIENT_H
#define DBASPOT_CLI_WORKLOAD_PG_CLIENT_H

#include "base/str.h"

#define PG_CLIENT_VALUES_MAX 16

typedef struct PgClient PgClient;

/* Connects; `url` is a libpq connection string or URI. The connection is closed with `scope`. */
Status pg_client_open(Ctx *ctx, Scope *scope, const char *url, PgClient **out);
/* The same, to another database of that server; NULL: the one in `url`. */
Status pg_client_open_database(Ctx *ctx, Scope *scope, const char *url, const char *database,
                               PgClient **out);
/* The same, to another server with the credentials in `url`. It gives up after a few seconds. */
Status pg_client_open_at(Ctx *ctx, Scope *scope, const char *url, const char *host,
                         const char *port, PgClient **out);
/* Whether the server at `url` does not answer, or is still starting. False for a wrong URL or
   password, which waiting would not cure. */
bool pg_client_is_unavailable(const char *url);
/* Runs a text; of several statements the last one's rows are kept. */
Status pg_client_execute(Ctx *ctx, PgClient *client, const char *sql);
Status pg_client_prepare(Ctx *ctx, PgClient *client, const char *name, const char *sql);
/* Runs a prepared statement with values as text. */
Status pg_client_run(Ctx *ctx, PgClient *client, const char *name, const char *const *values,
                     int values_count);
/* Runs a statement whose $1 is the text, and $2 the bytea. */
Status pg_client_run_with_bytes(Ctx *ctx, PgClient *client, const char *sql, const char *text,
                                Str bytes);
/* Of the last statement, until the next one. NULL is "". */
int pg_client_rows_count(const PgClient *client);
const char *pg_client_value(const PgClient *client, int row, int column);

/* COPY … FROM STDIN: `sql` begins one; `abandon` says why it is given up (NULL: it is not). */
Status pg_client_copy_begin(Ctx *ctx, PgClient *client, const char *sql);
Status pg_client_copy_put(Ctx *ctx, PgClient *client, Str data);
Status pg_client_copy_end(Ctx *ctx, PgClient *client, const char *abandon);
/* Runs a COPY … TO STDOUT, and passes on each row. */
Status pg_client_copy_out(Ctx *ctx, PgClient *client, const char *sql,
                          void (*receive)(void *arg, Str row), void *arg);

#endif
