// SPDX-License-Identifier: Apache-2.0
//
// The REST routes. A handler either fails, responds, or starts the call's query, whose result
// becomes the response. The loop's thread.
#ifndef DBASPOT_HTTP_API_API_H
#define DBASPOT_HTTP_API_API_H

#include "http/query/fields.h"
#include "http/response.h"

#define PASSWORD_BYTES_MAX 1024

typedef struct ApiCall ApiCall;
/* Responds with an error. */
typedef void (*ApiRefuse)(HttpConnection *connection, const Failure *failure);

/* Lives in the request's scope. */
struct ApiCall {
    Query query;
    QueryEvents events;
    HttpConnection *connection;
    Str segment; /* the variable part of the path */
    int status;  /* on success */
    bool is_streaming;
    /* Optional: runs before the response, and may replace the output or set the failure. */
    void (*finish)(ApiCall *call);
    ApiRefuse refuse;
    void *state; /* the handler's */
};

/* call.c */
ApiCall *api_call_new(HttpConnection *connection, Str segment);
/* Reads the body, and applies the members that choose the session and the format. */
Status api_read_body(Ctx *ctx, ApiCall *call, uint32_t required, uint32_t optional, Fields *out);
/* A body with one statement, which is added to the query. */
Status api_read_statement(Ctx *ctx, ApiCall *call, uint32_t optional);
void api_negotiate_format(ApiCall *call);
void api_run(ApiCall *call);
/* The query's output, emptied. */
StrBuf *api_replace_output(ApiCall *call);

/* sql.c */
Status api_sql(Ctx *ctx, ApiCall *call);
Status api_batch(Ctx *ctx, ApiCall *call);

/* login.c */
Status api_login(Ctx *ctx, ApiCall *call);
Status api_logout(Ctx *ctx, ApiCall *call);
Status api_describe_sign_in(Ctx *ctx, ApiCall *call);
/* The origin of the provider's token endpoint; empty unless the dashboard signs in there. */
const char *api_sign_in_origin(const ApiCall *call);

/* transactions.c */
Status api_begin(Ctx *ctx, ApiCall *call);
Status api_continue(Ctx *ctx, ApiCall *call);
Status api_commit(Ctx *ctx, ApiCall *call);
Status api_rollback(Ctx *ctx, ApiCall *call);
void api_expire_transactions(HttpLoop *loop);

/* branches.c */
Status api_list_branches(Ctx *ctx, ApiCall *call);
Status api_create_branch(Ctx *ctx, ApiCall *call);
Status api_reset_branch(Ctx *ctx, ApiCall *call);
Status api_drop_branch(Ctx *ctx, ApiCall *call);

/* rows.c */
Status api_select_rows(Ctx *ctx, ApiCall *call);
Status api_insert_rows(Ctx *ctx, ApiCall *call);
Status api_update_rows(Ctx *ctx, ApiCall *call);
Status api_delete_rows(Ctx *ctx, ApiCall *call);
Status api_call_function(Ctx *ctx, ApiCall *call);

/* iceberg.c */
Status api_iceberg_token(Ctx *ctx, ApiCall *call);
Status api_iceberg_config(Ctx *ctx, ApiCall *call);
Status api_iceberg_namespaces(Ctx *ctx, ApiCall *call);
Status api_iceberg_namespace(Ctx *ctx, ApiCall *call);
Status api_iceberg_tables(Ctx *ctx, ApiCall *call);
Status api_iceberg_table(Ctx *ctx, ApiCall *call);
void api_iceberg_refuse(HttpConnection *connection, const Failure *failure);
void api_iceberg_refuse_grant(HttpConnection *connection, const Failure *failure);

#endif
