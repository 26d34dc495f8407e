// SPDX-License-Identifier: Apache-2.0
//
// The functions about the server process and its log. A log position is a commit timestamp, which a
// standby shares with its primary.
#include "features/admin/admin_int.h"

#include "monitor/cluster_activity.h"
#include "monitor/replication.h"
#include "os/file.h"
#include "storage/export/retention.h"
#include "txn/remote.h"
#include "types/scalar/lsn.h"

Status admin_reload(Session *session, FuncCall *call UNUSED, const Datum *arg UNUSED, Datum *out)
{
    const NodeControl *control = &session_node(session)->control;

    out->boolean = control->reload && control->reload(control->arg);
    return OK;
}

Status admin_rotate_log(Session *session, FuncCall *call UNUSED, const Datum *arg UNUSED,
                        Datum *out)
{
    const NodeControl *control = &session_node(session)->control;

    out->boolean = control->rotate_log && control->rotate_log(control->arg);
    return OK;
}

Status admin_start_time(Session *session, FuncCall *call UNUSED, const Datum *arg UNUSED,
                        Datum *out)
{
    out->int64 = session_node(session)->started_us;
    return OK;
}

Status admin_load_time(Session *session, FuncCall *call UNUSED, const Datum *arg UNUSED, Datum *out)
{
    out->int64 = session_node(session)->configured_us;
    return OK;
}

Status admin_metrics(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    MonitoredNode node = node_monitored(session_node(session));

    if (session_is_on_loop(session))
        return STATUS_TO_POOL;
    return kernel_return(cluster_activity_metrics(call->scope, &node, arg[0].int32), out);
}

bool admin_metrics_are_kept(const Node *node)
{
    return node->control.save_metrics != NULL;
}

Status admin_metrics_start(Job *job)
{
    job->state = scope_new(job->lifetime, uint64_t);
    return OK;
}

/* The longer ranges change more slowly, so they are copied less often. */
Status admin_metrics_step(Job *job)
{
    static const struct {
        int32_t seconds;
        uint64_t steps;
    } ranges[] = {{300, 2}, {3600, 12}, {86400, 150}};
    uint64_t step = (*(uint64_t *)job->state)++;
    Scope *scope = scope_open(NULL, "metrics");
    MonitoredNode node = node_monitored(job->node);

    for (size_t i = 0; i < ARRAY_COUNT(ranges); i++) {
        if (step % ranges[i].steps == 0)
            cluster_activity_share_metrics(scope, &node, ranges[i].seconds);
    }
    scope_close(scope);
    return admin_metrics_finish(job, true);
}

Status admin_metrics_finish(Job *job, bool saves UNUSED)
{
    const NodeControl *control = &job->node->control;

    return control->save_metrics ? control->save_metrics(control->arg, job->ctx) : OK;
}

Status admin_log_position(Session *session, FuncCall *call, const Datum *arg UNUSED, Datum *out)
{
    const Node *node = session_node(session);
    int variant = call->func->variant;
    bool is_standby = node->replication->is_standby;
    bool follows = variant == POSITION_REPLAY && !is_standby && session_in_recovery(session);
    Timestamp ts = variant == POSITION_INSERT || follows ? txn_manager_cluster_ts(node->txns)
                                                         : storage_durable_ts(node->storage);

    if (variant == POSITION_REPLAY)
        out->is_null = !is_standby && !follows;
    else if (is_standby != (variant == POSITION_PAUSED))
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

Status admin_log_files(Session *session, FuncCall *call, const Datum *arg UNUSED, FuncRows *out)
{
    Status st = OK;
    Ctx *ctx = call->ctx;
    Scope *scope = call->state_scope;
    const char *dir = retention_log_dir(scope, session_node(session)->storage);
    uint32_t names_count = 0;
    char **names = NULL;

    if (dir)
        TRY(files_list(ctx, scope, files_os(), dir, &names, &names_count));
    Datum *value = out->values = scope_new_array(scope, Datum, 3 * names_count + 1);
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
            out->count++;
        }
        file_close(file);
    }
done:
    return st;
}

static void write_log_line(void *writer, int64_t time_us, const char *level, const char *message)
{
    admin_write_time(writer, time_us);
    writer_c(writer, level);
    writer_c(writer, scope_strdup(writer_scope(writer), message));
    writer_end(writer);
}

Status admin_write_server_log(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    const NodeControl *control = &session_node(session)->control;

    if (control->log_lines)
        control->log_lines(control->arg, write_log_line, writer);
    return OK;
}
