// SPDX-License-Identifier: Apache-2.0
//
// What SQL can ask about publications. A table's metadata is for those who may read all of its
// columns; its progress is for monitoring roles too. The session's thread. See iceberg_int.h.
#include "features/iceberg/iceberg_int.h"

#include "catalog/acl.h"
#include "features/iceberg/format/metadata.h"
#include "features/iceberg/source.h"
#include "os/clock.h"
#include "types/json.h"

static bool may_read(const Session *session, const Object *table)
{
    const Catalog *catalog = session_catalog(session);
    Oid role = session_role(session);

    return (acl_privileges(catalog, role, table) & ACL_SELECT) &&
           (acl_privileges(catalog, role, catalog_by_oid(catalog, table->schema)) & ACL_USAGE);
}

static bool may_publish(const Session *session, const Object *table)
{
    return acl_may_maintain(session_catalog(session), session_role(session), table);
}

static Status check_table(Session *session, Ctx *ctx, Oid oid,
                          bool (*is_allowed)(const Session *session, const Object *table))
{
    const Object *table = catalog_by_oid(session_catalog(session), oid);

    if (!table || table->kind != OBJECT_TABLE || table->database != session_database_oid(session))
        return error_raise(ctx, E_UNDEFINED_TABLE, "table with OID %u does not exist", oid);
    if (!is_allowed(session, table))
        return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for table %s",
                           table->name.ptr);
    if (!iceberg_is_published((const Table *)table,
                              iceberg_node_target(session_node(session)).group))
        return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                           "table \"%s\" is not published to Iceberg", table->name.ptr);
    return OK;
}

Status iceberg_publish_now(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Node *node = session_node(session);
    Status st = check_table(session, call->ctx, (Oid)arg[0].int32, may_publish);

    if (st != OK)
        return st;
    exec_pool_wait_begin(node->pool);
    st = publisher_publish(call->ctx, node, (Oid)arg[0].int32, &out->int64);
    exec_pool_wait_end(node->pool);
    return st;
}

static Str metadata_uri(Scope *scope, const TablePlace *place, const PublishedState *state)
{
    return place_uri(scope, place, place_metadata_key(scope, place, state->version));
}

Status iceberg_load_table(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Publications *all = node_publications(session_node(session));
    Oid table = (Oid)arg[0].int32;
    StrBuf json = {0};

    TRY(check_table(session, call->ctx, table, may_read));
    TRY(publisher_load(call->ctx, all->node));
    TablePlace place = publications_place(all, table);
    mutex_lock(&all->mutex);
    const Publication *publication = u64map_get(all->by_table, table);
    if (publication && publication->shown->state.snapshots.count) {
        strbuf_append_c(&json, "{\"metadata-location\":");
        json_append_string(&json, metadata_uri(call->scope, &place, &publication->shown->state));
        strbuf_append_c(&json, ",\"metadata\":");
        metadata_put_table(&json, &place, &publication->shown->state);
        strbuf_append_char(&json, '}');
    }
    mutex_unlock(&all->mutex);
    if (json.len)
        *out = datum_string(OID_JSON, str_copy(call->scope, strbuf_str(&json)));
    else
        out->is_null = true;
done:
    strbuf_free(&json);
    return st;
}

// --- the view -----------------------------------------------------------------------------------

typedef struct TablesView {
    Session *session;
    RowWriter *writer;
    Publications *all;
    uint32_t group;
} TablesView;

enum { SNAPSHOT_COLUMNS = 9 };

static void write_snapshot(RowWriter *writer, const TablePlace *place, const PublishedState *state)
{
    const PublishedSnapshot *snapshot = &array_last(&state->snapshots);
    uint64_t shared_bytes = 0;

    for (uint32_t i = 0; i < state->files.count; i++) {
        if (state->files.data[i].name.kind == KIND_COLUMNS)
            shared_bytes += state->files.data[i].bytes;
    }
    writer_text(writer, metadata_uri(writer_scope(writer), place, state));
    writer_int(writer, snapshot->id);
    writer_int(writer, snapshot->published_us - EPOCH_2000_US);
    writer_int(writer, state->snapshots.count);
    writer_int(writer, (int64_t)(snapshot->totals.records - snapshot->totals.deletes));
    writer_int(writer, (int64_t)snapshot->totals.data_files);
    writer_int(writer, (int64_t)snapshot->totals.delete_files);
    writer_int(writer, (int64_t)shared_bytes);
    writer_int(writer, (int64_t)(snapshot->totals.bytes - shared_bytes));
}

/* REQUIRES(all->mutex). `publication` may be NULL. */
static void write_state_locked(const TablesView *view, const Source *source,
                               const Publication *publication)
{
    RowWriter *writer = view->writer;
    Scope *scope = writer_scope(writer);
    TablePlace place = publications_place(view->all, source->table->object.oid);
    bool has_snapshot = publication && publication->shown->state.snapshots.count;
    Timestamp changed_ts;
    const char *state = "pending";
    int64_t lag_us = publication ? clock_wall_us() - publication->progress.current_us : 0;

    if (publication && *publication->progress.error) {
        state = "failed";
    } else if (has_snapshot && publication->progress.stamp ==
                                   source_stamp(source, view->all->node->storage, &changed_ts)) {
        state = "current";
        lag_us = 0;
    } else if (has_snapshot) {
        state = "behind";
    }
    writer_c(writer, state);
    writer_real(writer, (double)MAX(lag_us, 0) / 1e6);
    writer_text(writer, place_uri(scope, &place, place_folder(scope, &place)));
    if (has_snapshot)
        write_snapshot(writer, &place, &publication->shown->state);
    for (uint32_t i = 0; !has_snapshot && i < SNAPSHOT_COLUMNS; i++)
        writer_null(writer);
}

static bool write_table(void *arg, const Object *table)
{
    const TablesView *view = arg;
    RowWriter *writer = view->writer;
    const Catalog *catalog = writer_catalog(writer);
    Scope *scope = writer_scope(writer);
    Oid role = session_role(view->session);
    const char *error = "";

    if (!iceberg_is_published((const Table *)table, view->group) ||
        !(may_read(view->session, table) || acl_has_role(catalog, role, ROLE_READ_ALL_STATS)))
        return true;
    Source source = source_describe(catalog, scope, (const Table *)table);
    writer_int(writer, table->oid);
    writer_text(writer, catalog_by_oid(catalog, table->schema)->name);
    writer_text(writer, table->name);
    mutex_lock(&view->all->mutex);
    const Publication *publication = u64map_get(view->all->by_table, table->oid);
    write_state_locked(view, &source, publication);
    if (publication && acl_is_superuser(catalog, role)) /* it may name other tables' files */
        error = scope_strdup(scope, publication->progress.error);
    mutex_unlock(&view->all->mutex);
    if (*error)
        writer_c(writer, error);
    else
        writer_null(writer);
    writer_end(writer);
    return true;
}

Status iceberg_write_view(Session *session, Ctx *ctx, RowWriter *writer)
{
    Node *node = session_node(session);
    TablesView view = {session, writer, node_publications(node), iceberg_node_target(node).group};

    if (view.group == 0)
        return OK;
    if (!view.all->is_loaded && session_is_on_loop(session))
        return STATUS_TO_POOL;
    Status st = publisher_load(ctx, node);
    if (st == OK)
        catalog_each(writer_catalog(writer), OBJECT_TABLE, write_table, &view);
    return st;
}

// --- erasure ------------------------------------------------------------------------------------

Status iceberg_list_unerased(Ctx *ctx, Scope *scope, Node *node, Timestamp ts, IcebergNames *out)
{
    Publications *all = node_publications(node);
    Status st = node->bucket && !node_is_replica(node) ? publisher_load(ctx, node) : OK;
    uint64_t table;
    void *each;

    mutex_lock(&all->mutex);
    for (uint32_t at = 0; u64map_next(all->by_table, &at, &table, &each);) {
        const PublishedState *state = &((const Publication *)each)->shown->state;
        TablePlace place = publications_place(all, (Oid)table);
        Str location = place_uri(scope, &place, place_folder(scope, &place));
        for (uint32_t i = 0; state->erased_ts < ts && i < state->snapshots.count; i++)
            array_push(scope, out,
                       scope_printf(scope, "%lld of %.*s", (long long)state->snapshots.data[i].id,
                                    STR_ARGS(location)));
    }
    mutex_unlock(&all->mutex);
    return st;
}
