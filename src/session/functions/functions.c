// SPDX-License-Identifier: Apache-2.0
//
// The small functions of functions.def, about the connection, the transaction and other sessions,
// and the registration of all of them. See functions.h.
#include "catalog/class/class.h"
#include "catalog/row_stamp.h"
#include "catalog/table_shards.h"
#include "commands/introspect/describe.h"
#include "func/datum_kernel.h"
#include "monitor/cluster_activity.h"
#include "monitor/replication.h"
#include "session/monitor/figures.h"
#include "session/route/cursors.h"
#include "session/session_cursor.h"
#include "session/session_int.h"
#include "sql/plan/cursor_key.h"
#include "sql/plan/partition.h"
#include "storage/table/table.h"
#include "txn/frame.h"
#include "txn/writer_id.h"
#include "types/scalar/snapshot.h"

#include <inttypes.h>

Status session_server_address(Session *session, FuncCall *call, const Datum *arg UNUSED, Datum *out)
{
    const SessionOptions *options = &session->options;

    if (options->server_address.len == 0)
        return kernel_return_null(out);
    if (out->type.oid == OID_INET)
        return type_input(call->ctx, call->scope, out->type, options->server_address, call->io,
                          out);
    out->int32 = options->server_port;
    return OK;
}

/* Where the changes of keys are not all known, the row under the key must be the version that the
   cursor has fetched, whose stamp is `fetched`, or one that this transaction has made of it. */
static Status check_same_row(Session *session, FuncCall *call, const Table *table, Str key,
                             Str fetched, Followed known)
{
    Status st = OK;
    const Snapshot *snapshot = txn_statement_snapshot(session->txn); /* NULL for an estimate */
    uint32_t own = (uint32_t)txn_writer_id(session->txn), stamp = 0;
    bool found = false;
    Batch row;

    if (snapshot && table && table_has_stamps(table)) {
        RowCodec *codec = row_codec_new(call->scope, &table->relation, &table->columns_count, 1);

        TRY(table_get_many(call->ctx, call->scope, snapshot, &table->relation, codec, &key, 1,
                           &found, &row));
    }
    if (found)
        stamp = (uint32_t)vector_at(&row.columns[0], int32_t, 0);
    uint32_t sent = __builtin_bswap32(stamp); /* as by int4send */
    bool is_same = stamp == own ? known == FOLLOWED_UNLESS_OTHERS
                                : str_equal(fetched, (Str){(const char *)&sent, sizeof sent});

    if (found && is_same)
        return OK;
    st = error_raise(call->ctx, E_SERIALIZATION_FAILURE,
                     "the cursor's row has changed, and could not be followed");
    error_hint(call->ctx, "Declare the cursor with FOR UPDATE.");
done:
    return st;
}

/* The key of the table's row on which the cursor stands; absent if that row is gone. */
static Status current_key(Session *session, FuncCall *call, Str name, const Table *table, Str *out)
{
    Status st = OK;
    Portal *portal = strmap_get(session->portals, name);
    uint32_t column = 0, matches = 0;
    bool is_locked = false;
    Batch batch;

    if (portal == NULL)
        FAIL(call->ctx, E_INVALID_CURSOR_NAME, "cursor \"%.*s\" does not exist", STR_ARGS(name));
    const PlannedStatement *plan = &portal->prepared->plan;
    for (uint32_t i = 0; i < plan->cursor_keys.count; i++) {
        if (plan->cursor_keys.data[i].relation == table->relation_id) {
            is_locked = plan->cursor_keys.data[i].is_locked;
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
    TRY(cursors_unpack_rows(session, call->ctx, portal));
    if (portal->row_at == 0 || portal->row_at > result_store_rows(portal->rows))
        FAIL(call->ctx, E_INVALID_CURSOR_STATE, "cursor \"%.*s\" is not positioned on a row",
             STR_ARGS(name));
    uint64_t row = portal->row_at - 1;
    TRY(result_store_row(call->ctx, portal->rows, &row, &batch));
    Str key = vector_str(&batch.columns[column], (uint32_t)row);
    KeyPlace at = {table->relation_id, key};
    if (table_spans_relations(session->catalog, call->scope, table->object.oid))
        at.relation = partition_split_key(&at.key);
    size_t prefix_bytes = key.len - at.key.len;
    *out = (Str){0};
    Followed known =
        txn_follow_row(session->txn, call->scope, &portal->cursor->opened, is_locked, &at);
    if (known > FOLLOWED_SAME) {
        bool has_stamp =
            column + 1 < plan->result_columns_count + plan->cursor_keys.count &&
            plan->cursor_keys.data[column + 1 - plan->result_columns_count].relation == 0;
        Str stamp = has_stamp ? vector_str(&batch.columns[column + 1], (uint32_t)row) : STR("");
        const Table *holder = at.relation == table->relation_id
                                  ? table
                                  : table_of_relation(session->catalog, call->scope, at.relation);

        TRY(check_same_row(session, call, holder, at.key, stamp, known));
    }
    if (known != FOLLOWED_GONE) {
        StrBuf *now = scope_new(call->scope, StrBuf);
        strbuf_init_in(now, call->scope);
        strbuf_append(now, key.ptr, prefix_bytes);
        strbuf_append_str(now, at.key);
        *out = strbuf_str(now);
    }
done:
    return st;
}

Status session_cursor_key(void *session_arg, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Session *session = session_arg;
    const Table *table = (const Table *)catalog_by_oid(session->catalog, (Oid)arg[1].int64);
    Str key = STR("");

    if (arg[0].is_null)
        FAIL(call->ctx, E_UNDEFINED_OBJECT, "the cursor variable is null");
    TRY(current_key(session, call, strview_str(&arg[0].string), table, &key));
    if (key.ptr == NULL)
        return kernel_return_null(out);
    out->string = kernel_string(key);
    for (int32_t i = 0; i <= arg[2].int32; i++)
        TRY(key_decode(call->ctx, call->scope, &table->key_columns[i], &key, out));
done:
    return st;
}

Status session_current_query(Session *session, FuncCall *call UNUSED, const Datum *arg UNUSED,
                             Datum *out)
{
    return kernel_return(session->request.run.text, out);
}

Status session_call_data(Session *session, FuncCall *call UNUSED, const Datum *arg UNUSED,
                         Datum *out)
{
    const StrBuf *data = session->options.call_data;

    return data && data->len ? kernel_return(strbuf_str(data), out) : kernel_return_null(out);
}

Status session_trigger_depth(Session *session, FuncCall *call UNUSED, const Datum *arg UNUSED,
                             Datum *out)
{
    out->int32 = (int32_t)(nested_trigger_depth(session) + session->nested.key_actions);
    return OK;
}

/* The variant gives NULL until the transaction has written. */
Status session_transaction_id(Session *session, FuncCall *call, const Datum *arg UNUSED, Datum *out)
{
    if (session->txn == NULL)
        return kernel_return_null(out);
    uint64_t id = txn_writer_id(session->txn);

    if (call->func->variant && !txn_has_written(session->txn) && session->usage.shown_id != id)
        return kernel_return_null(out);
    session->usage.shown_id = id;
    txn_show_writer_id(session->txn);
    out->int64 = (int64_t)id;
    return OK;
}

/* The ids up to 2, which old rows have as their xmin, are permanent ones in PostgreSQL too. */
Status session_writer_status(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    static const char *const words[] = {[WRITER_IN_PROGRESS] = "in progress",
                                        [WRITER_COMMITTED] = "committed",
                                        [WRITER_ABORTED] = "aborted"};
    Status st = OK;
    uint64_t id = (uint64_t)arg[0].int64;
    WriterStatus status = WRITER_COMMITTED;

    if (session->txn == NULL || id == 0)
        return kernel_return_null(out);
    if (id > 2)
        TRY(txn_writer_status(call->ctx, session->txn, id, &status));
    if (status == WRITER_IN_FUTURE)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "transaction ID %" PRIu64 " is in the future",
             id);
    if (status == WRITER_UNKNOWN) /* NULL would pass for "not committed" */
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED,
             "the status of transaction %" PRIu64 " is not kept", id);
    return kernel_return(str_from(words[status]), out);
done:
    return st;
}

/* The catalogs have 0 as their oldest unfrozen id, since no id needs freezing. */
Status session_writer_age(Session *session, FuncCall *call UNUSED, const Datum *arg, Datum *out)
{
    uint32_t xid = (uint32_t)arg[0].int64;

    if (xid <= ROW_STAMP_FROZEN) {
        out->int32 = xid == 0 ? 0 : INT32_MAX;
        return OK;
    }
    if (session->txn == NULL || !txn_writer_age(session->txn, xid, &out->int32))
        return kernel_return_null(out);
    return OK;
}

/* As in PostgreSQL, xmax follows the last transaction that has ended. */
Status session_current_snapshot(Session *session, FuncCall *call, const Datum *arg UNUSED,
                                Datum *out)
{
    Status st = OK;
    UnseenWriters unseen;
    StrBuf *text = kernel_buffer(call);

    if (session->txn == NULL)
        return kernel_return_null(out);
    TRY(txn_unseen_writers(call->ctx, call->scope, session->txn, &unseen));
    const uint64_t *ids = unseen.ids.data;
    uint32_t count = unseen.ids.count;
    uint64_t xmax = unseen.next_id;

    while (count > 0 && ids[count - 1] == xmax - 1)
        xmax = ids[--count];
    strbuf_printf(text, "%" PRIu64 ":%" PRIu64 ":", count ? ids[0] : xmax, xmax);
    for (uint32_t i = 0; i < count; i++)
        strbuf_printf(text, "%s%" PRIu64, i ? "," : "", ids[i]);
    TRY(kernel_return(strbuf_str(text), out));
done:
    return st;
}

/* pg_dump can be given any application name, but it always empties the search path and then asks in
   these words. */
static bool is_asked_by_pg_dump(const Session *session)
{
    Str path = settings_string(session->settings, SETTING_SEARCH_PATH);

    return path.len == 0 &&
           str_is(session->request.run.text, "SELECT pg_catalog.pg_is_in_recovery()");
}

Status session_is_in_recovery(Session *session, FuncCall *call UNUSED, const Datum *arg UNUSED,
                              Datum *out)
{
    /* In recovery, pg_dump silently leaves out the rows of unlogged tables, which replicas have. */
    if (is_asked_by_pg_dump(session)) {
        out->boolean = false;
        return OK;
    }
    /* A relayed replication connection can change publications; Debezium asks first. */
    out->boolean = session->takes_commands ? session->node->replication->is_standby
                                           : session_in_recovery(session);
    return OK;
}

Status session_cluster_node(Session *session, FuncCall *call UNUSED, const Datum *arg UNUSED,
                            Datum *out)
{
    out->int32 = (int32_t)session->routing.context.node;
    return OK;
}

Status session_activity_rows(Session *session, FuncCall *call, const Datum *arg, FuncRows *out)
{
    Observer asks = session_observer(session);

    return cluster_activity_rows(call->ctx, call->state_scope, &asks, &arg[0], &out->values,
                                 &out->count);
}

/* The variant ends the session instead of its statement. */
Status session_stop_backend(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Observer asks = session_observer(session);
    bool found;

    TRY(cluster_activity_stop(call->ctx, &asks, arg[0].int32, call->func->variant, &found));
    out->boolean = found;
    if (!found)
        session_notice(session, NOTICE_WARNING, "01000",
                       "PID %d is not a PostgreSQL backend process", arg[0].int32);
    TRY(ctx_check_cancel(call->ctx)); /* it may have been this session */
done:
    return st;
}

Status session_usage_reset(Session *session, FuncCall *call, const Datum *arg UNUSED,
                           Datum *out UNUSED)
{
    Status st = cluster_figures_reset_usage(call->ctx, call->scope, session_figures(session),
                                            session->database, OID_INVALID);

    usage_add(&session->usage.counters, 0, USAGE_LAST_RESET,
              (uint64_t)session->info.statement_start_us);
    return st;
}

static const Declaration declarations[] = {
#define DECLARATIONS "session/functions/functions.def"
#include "catalog/declare/rows.def"
};

void session_register_declarations(void)
{
    declarations_register(describe_text_functions);
    declarations_register(describe_number_functions);
    declarations_register(describe_privilege_functions);
    declarations_register(declarations);
}

void session_set_system_user(Session *session, const char *method, Str user)
{
    session->system_user =
        str_from(scope_printf(session->scope, "%s:%.*s", method, (int)user.len, user.ptr));
}

Status session_system_user(Session *session, FuncCall *call UNUSED, const Datum *arg UNUSED,
                           Datum *out)
{
    *out = session->system_user.len ? datum_string(OID_TEXT, session->system_user)
                                    : datum_null(sql_type(OID_TEXT));
    return OK;
}
