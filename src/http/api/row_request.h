// SPDX-License-Identifier: Apache-2.0
//
// The URL of a row route as pieces of SQL. Names are always quoted and values are always
// parameters, so no text of the client's is ever parsed as SQL. No I/O; any thread.
#ifndef DBASPOT_HTTP_API_ROW_REQUEST_H
#define DBASPOT_HTTP_API_ROW_REQUEST_H

#include "base/array.h"
#include "base/str.h"

/* An expression that rows are ordered by. */
typedef struct RowKey {
    const char *sql;
    bool descends, has_nulls_first, is_nullable;
} RowKey;

typedef struct RowRequest {
    Scope *scope;
    Str schema, table; /* without a schema, the search path applies */
    Str select, order, limit, after, database, consistency;
    Str offset, shape, on_conflict, duplicates;
    ARRAY(RowKey) keys;             /* of `order`, if that names columns */
    bool descends;                  /* order=desc: by the primary key */
    const char *relation, *columns; /* as SQL; the table's alias is t */
    StrBuf *where;                  /* empty, or " WHERE ..." */
    StrBuf *params, *json_params;   /* as in QueryStatement */
    uint32_t params_count, texts_count;
} RowRequest;

/* row_request.c */
Status row_request_parse(Ctx *ctx, Scope *scope, Str table, Str query, RowRequest *out);
const char *row_request_quote(const RowRequest *request, Str name);
/* Adds a parameter, and returns its number. */
uint32_t row_request_bind(RowRequest *request, Str value);
/* The same for a filter's value. A JSON array also serves for an SQL array. */
uint32_t row_request_bind_value(Ctx *ctx, RowRequest *request, Str value);
/* Appends WHERE or AND, and returns the buffer for the condition. */
StrBuf *row_request_and(RowRequest *request);
/* " ORDER BY ..." for `keys`; empty if there are none. */
const char *row_request_order_by(const RowRequest *request);

/* row_filter.c */
/* Adds a query parameter to `where`. */
Status row_request_filter(Ctx *ctx, RowRequest *request, Str name, Str value);
/* Reads `order`. */
Status row_request_order(Ctx *ctx, RowRequest *request);

#endif
