// SPDX-License-Identifier: Apache-2.0
//
// Dispatches the functions of the session. A log position is a commit timestamp, which a standby
// shares with its primary. See functions.h.
#include "session/functions/functions.h"

#include "catalog/acl.h"
#include "func/datum_kernel.h"
#include "os/file.h"
#include "session/graph/graph.h"
#include "session/monitor/cluster_activity.h"
#include "session/monitor/replication.h"
#include "session/security/security_functions.h"
#include "session/session_cursor.h"
#include "session/sync/sync.h"
#include "sql/bind/model/bind_model.h"
#include "storage/export/retention.h"
#include "txn/remote.h"
#include "types/scalar/lsn.h"

static Status log_position(const Session *session, FuncCall *call, Datum *out)
{
    const Node *node = session->node;
    int variant = call->func->variant;
    bool is_standby = node->replication->is_standby;
    bool follows = variant == SESSION_WAL_REPLAY && !is_standby && session_in_recovery(session);
    Timestamp ts = variant == SESSION_WAL_INSERT || follows ? txn_manager_cluster_ts(node->txns)
                                                            : storage_durable_ts(node->storage);

    if (variant == SESSION_WAL_REPLAY)
        out->is_null = !is_standby && !follows;
    else if (is_standby != (variant == SESSION_WAL_PAUSED))
        return error_raise(call->ctx, E_NOT_IN_PREREQUISITE_STATE, "recovery is %sin progress",
                           is_standby ? "" : "not ");
    if (out->type.oid == OID_TIMESTAMPTZ)
        out->int64 = (int64_t)(ts >> TIMESTAMP_COUNTER_BITS) - EPOCH_2000_US;
    else if (out->type.oid == OID_PG_LSN)
        out->string = lsn_value(ts);
    else if (out->type.oid == OID_TEXT) /* replay cannot be paused */
        return kernel_return(STR("not paused"), out);
    return OK;
}

Status session_log_files(Session *session, Ctx *ctx, Scope *scope, Datum **out, uint32_t *count)
{
    Status st = OK;
    const char *dir = retention_log_dir(scope, session->node->storage);
    uint32_t names_count = 0;
    char **names = NULL;

    if (!acl_has_role(session->catalog, session->role, ROLE_MONITOR))
        FAIL(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for function pg_ls_waldir");
    if (dir)
        TRY(files_list(ctx, scope, files_os(), dir, &names, &names_count));
    Datum *value = *out = scope_new_array(scope, Datum, 3 * names_count + 1);
    *count = 0;
    for (uint32_t i = 0; i < names_count; i++) {
        File *file = NULL;
        FileStamp stamp;
        if (file_open(ctx, files_os(), scope_printf(scope, "%s/%s", dir, names[i]), FILE_READ,
                      &file) != OK) {
            error_clear(ctx); /* removed since it was listed */
        } else if (file_stamp(file, &stamp)) {
            *value++ =
                (Datum){.type = sql_type(OID_TEXT), .string = kernel_string(str_from(names[i]))};
            *value++ = (Datum){.type = sql_type(OID_INT8), .int64 = (int64_t)stamp.bytes};
            *value++ = (Datum){.type = sql_type(OID_TIMESTAMPTZ),
                               .int64 = stamp.modified_ns / 1000 - EPOCH_2000_US};
            ++*count;
        }
        file_close(file);
    }
done:
    return st;
}

static Status server_address(const SessionOptions *options, FuncCall *call, Datum *out)
{
    if (options->server_address.len == 0)
        return kernel_return_null(out);
    if (out->type.oid == OID_INET)
        return type_input(call->ctx, call->scope, out->type, options->server_address, call->io,
                          out);
    out->int32 = options->server_port;
    return OK;
}

/* The key of the table's row on which the cursor stands. */
static Status current_key(Session *session, FuncCall *call, Str name, const Table *table, Str *out)
{
    Status st = OK;
    const Portal *portal = strmap_get(session->portals, name);
    uint32_t column = 0, matches = 0;
    Batch batch;

    if (portal == NULL)
        FAIL(call->ctx, E_INVALID_CURSOR_NAME, "cursor \"%.*s\" does not exist", STR_ARGS(name));
    const PlannedStatement *plan = &portal->prepared->plan;
    for (uint32_t i = 0; i < plan->cursor_keys.count; i++) {
        if (plan->cursor_keys.data[i] == table->relation_id) {
            column = plan->result_columns_count + i;
            matches++;
        }
    }
    if (matches != 1 || portal->cursor == NULL)
        FAIL(call->ctx, E_INVALID_CURSOR_STATE,
             "cursor \"%.*s\" is not a simply updatable scan of table \"%s\"", STR_ARGS(name),
             table->object.name.ptr);
    if (portal->cursor->hold && portal->cursor->kept)
        FAIL(call->ctx, E_INVALID_CURSOR_STATE,
             "cursor \"%.*s\" is held from a previous transaction", STR_ARGS(name));
    if (portal->row_at == 0 || portal->row_at > result_store_rows(portal->rows))
        FAIL(call->ctx, E_INVALID_CURSOR_STATE, "cursor \"%.*s\" is not positioned on a row",
             STR_ARGS(name));
    uint64_t row = portal->row_at - 1;
    TRY(result_store_row(call->ctx, portal->rows, &row, &batch));
    *out = vector_str(&batch.columns[column], (uint32_t)row);
done:
    return st;
}

static Status cursor_key(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    const Table *table = (const Table *)catalog_by_oid(session->catalog, (Oid)arg[1].int64);
    Str key = STR("");

    if (arg[0].is_null)
        FAIL(call->ctx, E_UNDEFINED_OBJECT, "the cursor variable is null");
    TRY(current_key(session, call, strview_str(&arg[0].string), table, &key));
    out->string = kernel_string(key);
    for (int32_t i = 0; i <= arg[2].int32; i++)
        TRY(key_decode(call->ctx, call->scope, &table->key_columns[i], &key, out));
done:
    return st;
}

static Status metrics(Session *session, FuncCall *call, int32_t seconds, Datum *out)
{
    if (!acl_has_role(session->catalog, session->role, ROLE_MONITOR))
        return error_raise(call->ctx, E_INSUFFICIENT_PRIVILEGE,
                           "permission denied for function dbaspot_metrics");
    if (session->request.on_loop)
        return STATUS_TO_POOL;
    return kernel_return(cluster_activity_metrics(call->scope, session->node, seconds), out);
}

/* Running a model does not entitle a role to its weights. */
static Status model_content(Session *session, FuncCall *call, Str text, Datum *out)
{
    Status st = OK;
    const ModelVersion *version;
    const Model *model;
    int32_t number;
    AstName name;
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    TRY(model_parse_name(call->ctx, call->scope, text, &name, &number));
    TRY(model_find(call->ctx, call->scope, &env, &name, &model));
    if (!acl_has_role(session->catalog, session->role, model->head.object.owner))
        FAIL(call->ctx, E_INSUFFICIENT_PRIVILEGE, "must be owner of model %s",
             model->head.object.name.ptr);
    TRY(model_find_version(call->ctx, call->scope, session->catalog, model, number, &version));
    TRY(kernel_return(version->content, out));
done:
    return st;
}

Status session_call_function(FuncCall *call, const Datum *arg, Datum *out)
{
    Session *session = call->session->session;

    switch (call->func->variant) {
    case SESSION_WAL_INSERT:
    case SESSION_WAL_FLUSH:
    case SESSION_WAL_REPLAY:
    case SESSION_WAL_PAUSED: return log_position(session, call, out);
    case SESSION_SERVER_ADDRESS: return server_address(&session->options, call, out);
    case SESSION_QUERY: return kernel_return(session->request.run.text, out);
    case SESSION_CALL_DATA:
        return session->options.call_data && session->options.call_data->len
                   ? kernel_return(strbuf_str(session->options.call_data), out)
                   : kernel_return_null(out);
    case SESSION_USER_ATTRIBUTE: return security_user_attribute(session, call, arg, out);
    case SESSION_REQUEST_ATTRIBUTE: return security_request_attribute(session, call, arg, out);
    case SESSION_ADMIN_CALL: return security_admin_call(session, call, arg, out);
    case SESSION_MODEL_CONTENT: return model_content(session, call, datum_str(arg), out);
    case SESSION_GRANT_SCHEMA: return security_grant_schema(session, call, arg);
    case SESSION_METRICS: return metrics(session, call, arg[0].int32, out);
    case SESSION_SYNC: return session_sync_call(session, call, arg, out);
    case SESSION_CLEAR_CONFLICTS: return conflicts_clear(session, call, arg, out);
    case SESSION_GRAPH: return graph_call(session, call, arg, out);
    case SESSION_CURSOR_KEY: return cursor_key(session, call, arg, out);
    default: return large_call(session, call, arg, out);
    }
}
