// SPDX-License-Identifier: Apache-2.0
//
// Every role may read the state and the lag. Locations and error texts, which name paths and hosts,
// are NULL for roles without REPLICATION. See replication.h.
#include "session/monitor/replication.h"

#include "catalog/acl.h"
#include "catalog/system_views.h"
#include "os/clock.h"
#include "os/host.h"
#include "session/session_int.h"
#include "session/stream/slots.h"
#include "storage/export/retention.h"

#define PROMOTION_WAIT_NS INT64_C(60000000000)
#define PROMOTION_POLL_NS INT64_C(5000000)

static void link_free(void *arg)
{
    ReplicationLink *link = arg;

    strbuf_free(&link->peer);
    strbuf_free(&link->error);
    mutex_free(&link->mutex);
}

static void free_mutex(void *mutex)
{
    mutex_free(mutex);
}

ReplicationMonitor *replication_monitor_new(Scope *scope)
{
    ReplicationMonitor *monitor = scope_new(scope, ReplicationMonitor);

    mutex_init(&monitor->archive.mutex);
    mutex_init(&monitor->standby.mutex);
    scope_defer(scope, link_free, &monitor->archive);
    scope_defer(scope, link_free, &monitor->standby);
    mutex_init(&monitor->streams_mutex);
    scope_defer(scope, free_mutex, &monitor->streams_mutex);
    return monitor;
}

ReplicationMonitor *node_replication(Node *node)
{
    return node->replication;
}

void replication_stream_add(ReplicationMonitor *monitor, ReplicationStream *stream)
{
    mutex_lock(&monitor->streams_mutex);
    stream->next = monitor->streams;
    monitor->streams = stream;
    mutex_unlock(&monitor->streams_mutex);
}

void replication_stream_remove(ReplicationMonitor *monitor, const ReplicationStream *stream)
{
    ReplicationStream **link = &monitor->streams;

    mutex_lock(&monitor->streams_mutex);
    while (*link != stream)
        link = &(*link)->next;
    *link = stream->next;
    mutex_unlock(&monitor->streams_mutex);
}

void replication_link_set_peer(ReplicationLink *link, const char *peer)
{
    mutex_lock(&link->mutex);
    strbuf_clear(&link->peer);
    strbuf_append_c(&link->peer, peer);
    mutex_unlock(&link->mutex);
}

void replication_link_set_state(ReplicationLink *link, const char *state, bool is_current)
{
    mutex_lock(&link->mutex);
    link->state = state;
    link->is_failing = false;
    if (is_current)
        link->current_us = clock_wall_us();
    mutex_unlock(&link->mutex);
}

void replication_link_advance(ReplicationLink *link, Timestamp commit_ts, uint32_t transfers)
{
    mutex_lock(&link->mutex);
    link->commit_ts = commit_ts;
    link->current_us = MAX(link->current_us, (int64_t)(commit_ts >> TIMESTAMP_COUNTER_BITS));
    link->transfers += transfers;
    mutex_unlock(&link->mutex);
}

bool replication_link_fail(ReplicationLink *link, const Error *error)
{
    mutex_lock(&link->mutex);
    bool is_new = !link->is_failing || !str_is(strbuf_str(&link->error), error->message);
    link->is_failing = true;
    link->failures++;
    link->error_us = clock_wall_us();
    strbuf_clear(&link->error);
    strbuf_append_c(&link->error, error->message);
    mutex_unlock(&link->mutex);
    return is_new;
}

static bool may_replicate(const Catalog *catalog, Oid oid)
{
    const Role *role = (const Role *)catalog_by_oid(catalog, oid);

    return role && (role->superuser || role->replication);
}

Status session_check_replication(Ctx *ctx, const Session *session)
{
    Scope *scope = scope_open(NULL, "privilege");
    bool may = may_replicate(catalog_open(session->node->catalogs, scope, 0, NULL), session->role);

    scope_close(scope);
    if (may)
        return OK;
    return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE,
                       "permission denied: backup and replication need a role with REPLICATION");
}

/* --- views ---------------------------------------------------------------------------------- */

static void write_time(RowWriter *writer, int64_t us)
{
    if (us)
        writer_int(writer, us - EPOCH_2000_US);
    else
        writer_null(writer);
}

static void write_private(const Session *session, RowWriter *writer, const StrBuf *text)
{
    if (text->len && may_replicate(session->catalog, session->role))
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
        write_time(writer, (int64_t)(link->commit_ts >> TIMESTAMP_COUNTER_BITS));
        if (link->current_us)
            writer_real(writer, (double)MAX(lag_us, 0) / 1e6);
        else
            writer_null(writer);
        writer_int(writer, (int64_t)link->transfers);
        writer_int(writer, (int64_t)link->failures);
        write_private(session, writer, &link->error);
        write_time(writer, link->error_us);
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

bool replication_write_view(const Session *session, const char *name, void *writer)
{
    Node *node = session->node;
    Timestamp durable_ts = storage_durable_ts(node->storage);
    RetentionStatus retention;

    if (strcmp(name, "standby") == 0) {
        if (write_link(session, writer, &node->replication->standby, TIMESTAMP_MAX))
            writer_end(writer);
    } else if (strcmp(name, "archive") == 0) {
        if (!write_link(session, writer, &node->replication->archive, durable_ts))
            return true;
        retention_status(node->storage, &retention);
        writer_int(writer, (int64_t)retention.bytes);
        writer_int(writer, settings_int(session->settings, SETTING_MAX_SLOT_WAL_KEEP_SIZE));
        writer_end(writer);
    } else if (strcmp(name, "replication_slots") == 0) {
        retention_status(node->storage, &retention);
        for (uint32_t i = 0; i < retention.slots_count; i++) {
            writer_c(writer, scope_strdup(writer_scope(writer), retention.slots[i].name));
            write_time(writer, (int64_t)(retention.slots[i].ts >> TIMESTAMP_COUNTER_BITS));
            writer_bool(writer, retention.slots[i].ts >= durable_ts);
            write_stream(writer, node->replication, retention.slots[i].name);
            writer_end(writer);
        }
    } else {
        return false;
    }
    return true;
}

/* --- functions ------------------------------------------------------------------------------ */

static Status promote(Ctx *ctx, const Session *session, int64_t *out)
{
    Status st = OK;
    Node *node = session->node;
    int64_t deadline_ns = clock_mono_ns() + PROMOTION_WAIT_NS;

    if (!acl_is_superuser(session->catalog, session->role))
        FAIL(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for function pg_promote");
    if (!node->replication->is_standby)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "this server is not a standby");
    node->replication->wants_promotion = true;
    exec_pool_wait_begin(node->pool);
    while (st == OK && node->replication->is_standby && clock_mono_ns() < deadline_ns)
        st = host_sleep_until(ctx, clock_mono_ns() + PROMOTION_POLL_NS);
    exec_pool_wait_end(node->pool);
    *out = !node_is_replica(node);
done:
    return st;
}

static Status drop_slot(Ctx *ctx, Session *session, Str name)
{
    Status st = OK;
    char text[RETENTION_NAME_SIZE] = "";

    TRY(session_check_replication(ctx, session));
    memcpy(text, name.ptr, MIN(name.len, sizeof text - 1));
    if (str_is(name, ARCHIVE_SLOT))
        FAIL(ctx, E_OBJECT_IN_USE, "the archive's slot is dropped by a restart without --archive");
    if (!retention_release(session->node->storage, text))
        TRY(slot_drop(ctx, session, name));
done:
    return st;
}

Status replication_function(Session *session, Ctx *ctx, const char *name, const Datum *args,
                            int64_t *out, bool *handled)
{
    *handled = true;
    *out = 0;
    if (strcmp(name, "pg_promote") == 0)
        return promote(ctx, session, out);
    if (strcmp(name, "pg_drop_replication_slot") == 0)
        return drop_slot(ctx, session, strview_str(&args[0].string));
    *handled = false;
    return OK;
}
