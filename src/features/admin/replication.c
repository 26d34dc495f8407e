// SPDX-License-Identifier: Apache-2.0
//
// The views of archiving and standbys, promotion and attaching. Every role may read the state and
// the lag. Locations and error texts, which name paths and hosts, are NULL for roles without
// REPLICATION.
#include "features/admin/admin_int.h"

#include "monitor/replication.h"
#include "os/clock.h"
#include "os/host.h"
#include "storage/export/attachment.h"
#include "storage/export/retention.h"

#define PROMOTION_WAIT_NS INT64_C(60000000000)
#define PROMOTION_POLL_NS INT64_C(5000000)

/* --- views ---------------------------------------------------------------------------------- */

static void write_private(const Session *session, RowWriter *writer, const StrBuf *text)
{
    if (text->len && replication_is_allowed(session_catalog(session), session_role(session)))
        writer_text(writer, str_copy(writer_scope(writer), strbuf_str(text)));
    else
        writer_null(writer);
}

/* The columns that both views begin with; false: there is no row. `source_ts` is the last commit to
   transfer, TIMESTAMP_MAX if that is not known here. */
static bool write_link(const Session *session, RowWriter *writer, ReplicationLink *link,
                       Timestamp source_ts)
{
    mutex_lock(&link->mutex);
    bool configured = link->state != NULL;
    if (configured) {
        int64_t lag_us = link->commit_ts < source_ts ? clock_wall_us() - link->current_us : 0;

        write_private(session, writer, &link->peer);
        writer_c(writer, link->is_failing ? "failing" : link->state);
        admin_write_time(writer, (int64_t)(link->commit_ts >> TIMESTAMP_COUNTER_BITS));
        if (link->current_us)
            writer_real(writer, (double)MAX(lag_us, 0) / 1e6);
        else
            writer_null(writer);
        writer_int(writer, (int64_t)link->transfers);
        writer_int(writer, (int64_t)link->failures);
        write_private(session, writer, &link->error);
        admin_write_time(writer, link->error_us);
    }
    mutex_unlock(&link->mutex);
    return configured;
}

/* The columns active_pid and state of a slot. */
static void write_stream(RowWriter *writer, ReplicationMonitor *monitor, const char *slot)
{
    mutex_lock(&monitor->streams_mutex);
    const ReplicationStream *stream = monitor->streams;
    while (stream && strcmp(stream->slot, slot) != 0)
        stream = stream->next;
    if (stream) {
        writer_int(writer, stream->pid);
        writer_c(writer, stream->has_caught_up ? "streaming" : "catchup");
    } else {
        writer_null(writer);
        writer_null(writer);
    }
    mutex_unlock(&monitor->streams_mutex);
}

Status admin_write_standby(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    if (write_link(session, writer, &session_node(session)->replication->standby, TIMESTAMP_MAX))
        writer_end(writer);
    return OK;
}

Status admin_write_archive(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    Node *node = session_node(session);
    RetentionStatus retention;

    if (!write_link(session, writer, &node->replication->archive,
                    storage_durable_ts(node->storage)))
        return OK;
    retention_status(node->storage, &retention);
    writer_int(writer, (int64_t)retention.bytes);
    int64_t limit = settings_int(session_settings(session), SETTING_MAX_SLOT_WAL_KEEP_SIZE);
    if (limit < 0)
        writer_null(writer);
    else
        writer_int(writer, limit);
    writer_end(writer);
    return OK;
}

Status admin_write_slots(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    Node *node = session_node(session);
    Timestamp durable_ts = storage_durable_ts(node->storage);
    RetentionStatus retention;

    retention_status(node->storage, &retention);
    for (uint32_t i = 0; i < retention.slots_count; i++) {
        writer_c(writer, scope_strdup(writer_scope(writer), retention.slots[i].name));
        admin_write_time(writer, (int64_t)(retention.slots[i].ts >> TIMESTAMP_COUNTER_BITS));
        writer_bool(writer, retention.slots[i].ts >= durable_ts);
        write_stream(writer, node->replication, retention.slots[i].name);
        writer_end(writer);
    }
    return OK;
}

/* --- functions ------------------------------------------------------------------------------ */

/* It must lose no commits unawares, and two primaries would both accept writes. */
static Status check_promotion(Session *session, FuncCall *call)
{
    ReplicationMonitor *monitor = session_node(session)->replication;
    bool is_forced = call->func->variant;
    Status st = is_forced ? OK : monitor->check_commits(call->ctx, monitor->server);

    if (st != OK || !monitor->is_primary_up(monitor->server))
        return st;
    if (!is_forced) {
        error_raise(call->ctx, E_NOT_IN_PREREQUISITE_STATE, "the primary is still running");
        error_hint(call->ctx, "Stop it first. With \"dbaspot promote --force\" or "
                              "dbaspot_force_promote(), both servers accept writes.");
        return E_NOT_IN_PREREQUISITE_STATE;
    }
    monitor->promotion_detaches = true;
    session_notice(session, NOTICE_WARNING, "01000",
                   "the primary is still running, so this server becomes a detached copy");
    return OK;
}

Status admin_promote(Session *session, FuncCall *call, const Datum *arg UNUSED, Datum *out)
{
    Node *node = session_node(session);
    int64_t deadline_ns = clock_mono_ns() + PROMOTION_WAIT_NS;

    if (!node->replication->is_standby)
        return error_raise(call->ctx, E_NOT_IN_PREREQUISITE_STATE, "this server is not a standby");
    exec_pool_wait_begin(node->pool);
    Status st = check_promotion(session, call);
    if (st == OK)
        node->replication->wants_promotion = true;
    while (st == OK && node->replication->is_standby && clock_mono_ns() < deadline_ns)
        st = host_sleep_until(call->ctx, clock_mono_ns() + PROMOTION_POLL_NS);
    exec_pool_wait_end(node->pool);
    out->boolean = !node_is_replica(node);
    return st;
}

Status admin_is_detached(Session *session, FuncCall *call, const Datum *arg UNUSED, Datum *out)
{
    return attachment_is_detached(call->ctx, session_node(session)->storage, &out->boolean);
}

Status admin_attach(Session *session, FuncCall *call, const Datum *arg UNUSED, Datum *out)
{
    Status st = OK;
    Node *node = session_node(session);

    if (node_is_replica(node) || session_is_read_only(session))
        FAIL(call->ctx, E_READ_ONLY_TRANSACTION,
             "cannot execute dbaspot_attach() in a read-only transaction");
    TRY(attachment_is_detached(call->ctx, node->storage, &out->boolean));
    if (!out->boolean)
        goto done;
    TRY(attachment_change(call->ctx, node->storage,
                          (AttachmentChange){.attachment = ATTACHMENT_ATTACH}));
    node->replication->archive.is_awaited = true;
    node_warn(node, "attached: this database has taken its original's place");
done:
    return st;
}
