// SPDX-License-Identifier: Apache-2.0
//
// A connection to another PostgreSQL or dbaspot server, through libpq, which is loaded on first
// use. It ends with its scope. All waits can be cancelled. One thread at a time.
#ifndef DBASPOT_FOREIGN_CONNECTION_H
#define DBASPOT_FOREIGN_CONNECTION_H

#include "func/func.h"
#include "os/tls.h"

typedef struct Connection Connection;

typedef struct ConnectionOptions {
    Str info;                /* a connection string */
    const char *application; /* unless that names one */
    int64_t timeout_seconds; /* for each host, unless `info` has connect_timeout; 0: none */
    Str region;              /* stated as replication.region, unless empty */
    bool needs_password, replicates;
    const SessionInfo *session; /* whose pool thread waits; may be NULL */
    TlsClient tls; /* the server's own identity: only for a URL that its administrator set */
} ConnectionOptions;

#define CONNECT_SECONDS 30

/* From now on, all connections of the process use TLS 1.3 and verify the server, by default against
   this authority. NULL ends that. Any thread. */
void connection_require_tls(const char *ca_file);

/* 42601 if `info` is no connection string. The error does not quote it, as it may hold a password.
 */
Status connection_check_info(Ctx *ctx, Scope *scope, Str info);
bool connection_info_has_password(Scope *scope, Str info);
Status connection_open(Ctx *ctx, Scope *scope, const ConnectionOptions *options, Connection **out);
/* Keeps the last result. `sql` must stay while the rows of a COPY are read. */
Status connection_execute(Ctx *ctx, Connection *self, const char *sql);
/* After that has failed: shows the client the remote SQLSTATE, detail and hint, whatever they are.
   The status stays, so this session does not take the error for its own. */
void connection_complete_error(Ctx *ctx, const Connection *self);
/* A query from one bytea to another, which is valid until the next. */
Status connection_call(Ctx *ctx, Connection *self, const char *sql, Str argument, Str *out);
int connection_server_version(const Connection *self);
uint32_t connection_rows(const Connection *self);
uint32_t connection_columns(const Connection *self);
Str connection_column(const Connection *self, uint32_t column, SqlType *type);
/* Empty for NULL, and outside the result. */
const char *connection_value(const Connection *self, uint32_t row, uint32_t column);
bool connection_is_null(const Connection *self, uint32_t row, uint32_t column);
const char *connection_tag(const Connection *self);
bool connection_in_transaction(const Connection *self);
/* False if the connection is lost, or a cancelled command is still running. */
bool connection_is_ready(const Connection *self);
/* The next CopyData, valid until the next call; empty if none comes by the deadline. STATUS_ENOUGH
   at the end. */
Status connection_receive(Ctx *ctx, Connection *self, int64_t deadline_ns, Str *out);
Status connection_send(Ctx *ctx, Connection *self, Str data);

/* An identifier, or with `quote` ' a literal that is safe under any setting. */
void connection_append_quoted(StrBuf *sql, const char *before, Str text, char quote);

#endif
