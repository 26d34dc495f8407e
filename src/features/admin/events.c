// SPDX-License-Identifier: Apache-2.0
//
// The views dbaspot.events and dbaspot.backups. They read the committed event log, and the events
// that a server outside a cluster keeps in its directory. The thread that runs the statement.
#include "features/admin/admin_int.h"
#include "monitor/local_events.h"
#include "storage/table/table.h"

/* An event's texts last only until `visit` returns. */
static Status each_event(Ctx *ctx, const Node *node, EventVisitor visit, void *arg)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "events");
    Snapshot snapshot = {.read_ts = storage_durable_ts(node->storage),
                         /* a leader can lose the rest */ .view = storage_view_pin(node->storage)};
    ClusterEvent event;
    RawScan *scan;
    Str key, row;

    TRY(table_raw_scan_open(ctx, scope, &snapshot, RELATION_EVENTS, (KeyRange){0}, false, &scan));
    for (uint32_t count = 1; count;) {
        TRY(table_raw_scan_next(ctx, scan, &key, &row, 1, &count));
        if (count && cluster_event_decode(key, row, &event))
            visit(arg, &event);
    }
    if (node->dir)
        local_events_each(scope, storage_files(node->storage), node->dir, visit, arg);
done:
    scope_close(scope);
    storage_view_unpin(snapshot.view);
    return st;
}

static void write_copy(RowWriter *writer, Str text)
{
    if (text.len)
        writer_text(writer, str_copy(writer_scope(writer), text));
    else
        writer_null(writer);
}

static void write_event(void *writer, const ClusterEvent *event)
{
    admin_write_time(writer, event->time_us);
    writer_c(writer, cluster_event_kind_name(event->kind));
    writer_nonzero(writer, event->node);
    writer_nonzero(writer, event->set);
    write_copy(writer, event->user);
    write_copy(writer, event->database);
    writer_text(writer, str_copy(writer_scope(writer), event->message));
    writer_end(writer);
}

Status admin_write_events(Session *session, Ctx *ctx, RowWriter *writer)
{
    return each_event(ctx, session_node(session), write_event, writer);
}

/* --- backups -------------------------------------------------------------------------------- */

static bool is_about_backup(const ClusterEvent *event)
{
    Str prefix = STR(BACKUP_FAILURE_PREFIX);
    Str start = str_make(event->message.ptr, MIN(event->message.len, prefix.len));

    return event->kind == EVENT_BACKUP ||
           (event->kind == EVENT_PROBLEM && str_equal(start, prefix));
}

static void write_backup(void *writer, const ClusterEvent *event)
{
    if (!is_about_backup(event))
        return;
    admin_write_time(writer, event->time_us);
    writer_nonzero(writer, event->node);
    write_copy(writer, event->user);
    writer_bool(writer, event->kind == EVENT_BACKUP);
    write_copy(writer, event->message);
    writer_end(writer);
}

Status admin_write_backups(Session *session, Ctx *ctx, RowWriter *writer)
{
    return each_event(ctx, session_node(session), write_backup, writer);
}

typedef struct LastBackup {
    Scope *scope;
    int64_t time_us;
    const char *failure;
} LastBackup;

static void note_backup(void *arg, const ClusterEvent *event)
{
    LastBackup *last = arg;

    if (!is_about_backup(event) || event->time_us < last->time_us)
        return;
    last->time_us = event->time_us;
    last->failure = event->kind == EVENT_BACKUP ? NULL : str_to_c(last->scope, event->message);
}

const char *admin_last_backup_failure(Scope *scope, const Node *node)
{
    LastBackup last = {.scope = scope};
    Ctx ctx = {0};
    bool is_known = each_event(&ctx, node, note_backup, &last) == OK;

    ctx_free(&ctx);
    return is_known ? last.failure : NULL;
}
