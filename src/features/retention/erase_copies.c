// SPDX-License-Identifier: Apache-2.0
//
// The stored row has a format byte, the request's timestamp, and each place's kind, name and
// detail. See erase_copies.h.
#include "features/retention/erase_copies.h"

#include "catalog/incremental/incremental.h"
#include "catalog/sync/versions.h"
#include "commands/retention/purge.h"
#include "commands/stored/stored.h"
#include "exec/index/pending.h"
#include "features/retention/retention_int.h"
#include "session/audit/node_audit.h"
#include "session/own_session.h"
#include "session/route/route.h"
#include "session/session_handle.h"
#include "session/session_role.h"
#include "sql/deparse.h"
#include "sql/stored/show.h"

#define COPIES_KEY    STR("erase copies")
#define COPIES_FORMAT 1u
#define VIEW_KIND     "materialized view"

typedef struct Copy {
    ErasePlace place;
    /* Of an ordinary materialized view; else 0. */
    Oid database, view;
    RelationId relation;
} Copy;

struct Copies {
    Scope *scope;
    Session *session;
    int64_t lock_timeout_ms;
    ARRAY(Copy) all;
    uint64_t rows_count; /* that the last query has returned */
};

Copies *copies_new(Scope *scope, Session *session, int64_t lock_timeout_ms)
{
    Copies *self = scope_new(scope, Copies);

    *self = (Copies){.scope = scope, .session = session, .lock_timeout_ms = lock_timeout_ms};
    return self;
}

void copies_add(Copies *self, ErasePlace place)
{
    array_push(self->scope, &self->all, (Copy){.place = place});
}

static Status count_rows(void *arg, Ctx *ctx UNUSED, const Batch *batch, uint32_t columns UNUSED)
{
    ((Copies *)arg)->rows_count += batch->rows_count;
    return OK;
}

/* out->session stays NULL if the database has been dropped. */
static Status open_database(Copies *self, Oid oid, OwnSession *out)
{
    Status st = OK;
    Ctx *ctx = session_ctx(self->session);
    Node *node = session_node(self->session);
    const Object *database =
        catalog_by_oid(catalog_open(node->catalogs, self->scope, 0, NULL), oid);
    const char *timeout = scope_printf(self->scope, "%lld", (long long)self->lock_timeout_ms);

    if (database == NULL)
        return OK;
    TRY(own_session_open(ctx, node, session_login_name(self->session), database->name, STR("erase"),
                         &(SessionSink){.arg = self, .batch = count_rows}, out));
    TRY(session_parameter(ctx, out->session, STR("lock_timeout"), str_from(timeout)));
    TRY(session_parameter(ctx, out->session, STR("default_transaction_isolation"),
                          STR("read committed")));
    out->caller_cancel = ctx->cancel;
done:
    return st;
}

static const char *quoted_name(Scope *scope, const Catalog *catalog, const Object *table)
{
    StrBuf *name = scope_new(scope, StrBuf);

    strbuf_init_in(name, scope);
    sql_quote_identifier(name, catalog_by_oid(catalog, table->schema)->name);
    strbuf_append_char(name, '.');
    sql_quote_identifier(name, table->name);
    return strbuf_c(name);
}

// --- replacing ----------------------------------------------------------------------------------

typedef struct Tables {
    Scope *scope;
    ARRAY(const Table *) all;
} Tables;

static bool add_table(void *arg, const Object *table)
{
    Tables *tables = arg;

    array_push(tables->scope, &tables->all, (const Table *)table);
    return true;
}

static Copy copy_in(const Copies *self, const Catalog *catalog, const Table *table,
                    const char *kind, const char *detail)
{
    const char *name = scope_printf(self->scope, "%s of database %s",
                                    quoted_name(self->scope, catalog, &table->object),
                                    catalog_by_oid(catalog, table->object.database)->name.ptr);

    return (Copy){.place = {.kind = kind, .name = name, .detail = detail}};
}

/* A table that cannot be renewed now is reported, and does not keep the rest from being erased. */
static Status renew_table(Copies *self, OwnSession *own, const Catalog *catalog, const Table *table)
{
    bool needs_purge = table_needs_purge(catalog, self->scope, table);
    const Object *schema = catalog_by_oid(catalog, table->object.schema);
    const char *why = NULL;

    if (table->definition && !table->definition->populated)
        return OK;
    if (table->definition && !incremental_state_relation(&table->object)) {
        Copy copy = copy_in(self, catalog, table, VIEW_KIND, "it has not been checked");
        copy.database = table->object.database;
        copy.view = table->object.oid;
        copy.relation = table->relation_id;
        array_push(self->scope, &self->all, copy);
        return OK;
    }
    if (!table->definition && !needs_purge)
        return OK;
    if (own_session_run(own,
                        needs_purge ? "VACUUM (FULL)" : "REFRESH MATERIALIZED VIEW CONCURRENTLY",
                        schema, &table->object) != OK)
        why = session_ctx(own->session)->error.message;
    catalog_refresh(session_catalog(own->session));
    const Table *now =
        (const Table *)catalog_by_oid(session_catalog(own->session), table->object.oid);
    if (now && needs_purge && table_needs_purge(catalog, self->scope, now))
        array_push(self->scope, &self->all,
                   copy_in(self, catalog, table, "table",
                           scope_printf(self->scope, "%s remain: %s",
                                        table_keeps_versions(&now->object)
                                            ? "kept versions"
                                            : "values of added or dropped columns",
                                        why ? why : "it cannot be rewritten")));
    else if (now && why && !needs_purge)
        array_push(self->scope, &self->all,
                   copy_in(self, catalog, table, VIEW_KIND,
                           scope_printf(self->scope, "REFRESH failed with SQLSTATE %s",
                                        error_code(&session_ctx(own->session)->error))));
    return ctx_check_cancel(session_ctx(self->session));
}

/* Pending deletions hold the deleted values, and the stale entries their terms. */
static Status clean_indexes(Copies *self, OwnSession *own, const Catalog *catalog,
                            const Table *table)
{
    const Object *schema = catalog_by_oid(catalog, table->object.schema);

    if (!table_may_defer(table) || catalog_is_temp(catalog, &table->object) ||
        own_session_run(own, "VACUUM (ONLY_INDEXES)", schema, &table->object) == OK)
        return OK;
    array_push(self->scope, &self->all,
               copy_in(self, catalog, table, "indexes of table",
                       scope_printf(self->scope, "VACUUM failed with SQLSTATE %s; erase again",
                                    error_code(&session_ctx(own->session)->error))));
    return ctx_check_cancel(session_ctx(self->session));
}

Status copies_renew(Copies *self, Oid database)
{
    Status st = OK;
    Tables tables = {.scope = scope_open(self->scope, "erased tables")};
    OwnSession own = {0};

    TRY(open_database(self, database, &own));
    if (own.session == NULL)
        goto done;
    session_switch_role(own.session, session_role(self->session), true);
    const Catalog *catalog =
        catalog_open(session_node(self->session)->catalogs, tables.scope, database, NULL);
    catalog_each(catalog, OBJECT_TABLE, add_table, &tables);
    /* The fold of a view logs the erased values for the views that read it. */
    for (uint32_t level = 0; level <= INCREMENTAL_LEVELS_MAX + 1; level++) {
        for (uint32_t i = 0; i < tables.all.count; i++) {
            if (incremental_level(catalog, tables.scope, &tables.all.data[i]->object) == level)
                TRY(renew_table(self, &own, catalog, tables.all.data[i]));
        }
    }
    for (uint32_t i = 0; i < tables.all.count; i++)
        TRY(clean_indexes(self, &own, catalog, tables.all.data[i]));
    st = own_session_query(&own, "ANALYZE");
    error_adopt(session_ctx(self->session), session_ctx(own.session));
done:
    session_close(own.session);
    scope_close(tables.scope);
    return st;
}

// --- storing ------------------------------------------------------------------------------------

Status copies_put(Ctx *ctx, const Copies *self, Timestamp ts, WriteSet *set)
{
    StrBuf row = {0};

    bytes_put_u8(&row, COPIES_FORMAT);
    bytes_put_u64(&row, ts);
    for (uint32_t i = 0; i < self->all.count; i++) {
        const ErasePlace *place = &self->all.data[i].place;
        if (place->is_erased)
            continue;
        bytes_put_str(&row, str_from(place->kind));
        bytes_put_str(&row, str_from(place->name));
        bytes_put_str(&row, str_from(place->detail));
    }
    Status st =
        writeset_put(ctx, set, RELATION_COMPLIANCE, COPIES_KEY, strbuf_str(&row), TIMESTAMP_MAX);
    strbuf_free(&row);
    return st;
}

Status copies_report(Ctx *ctx, Scope *scope, Node *node, Timestamp ts, EraseReport *report)
{
    ByteReader row = {0};
    Status st = node_compliance_row(ctx, scope, node, COPIES_KEY, &row.rest);

    if (row.rest.len == 0) /* an earlier release has made the request */
        return st;
    if (bytes_take_u8(&row) != COPIES_FORMAT || bytes_take_u64(&row) != ts) {
        array_push(
            scope, &report->places,
            (ErasePlace){VIEW_KIND, "of any database", "another erasure has overlapped", false});
        return st;
    }
    while (row.rest.len && !row.bad) {
        ErasePlace place = {.kind = str_to_c(scope, bytes_take_str(&row))};
        place.name = str_to_c(scope, bytes_take_str(&row));
        place.detail = str_to_c(scope, bytes_take_str(&row));
        array_push(scope, &report->places, place);
    }
    return st;
}

// --- ordinary materialized views ----------------------------------------------------------------

/* As the view's owner: selects one row that the view has and its query does not give. */
static Status select_outdated_row(Scope *scope, OwnSession *own, const Table *view)
{
    Status st = OK;
    Session *session = own->session;
    const char *name = quoted_name(scope, session_catalog(session), &view->object);
    BindEnv env;
    Str query;

    TRY(session_parameter(session_ctx(session), session, STR("default_transaction_read_only"),
                          STR("on")));
    TRY(session_become(session, view->object.owner));
    session_bind_env(session, &env, NULL, 0);
    const BindEnv *reader = ddl_display_env(scope, &env);
    TRY(ddl_display_view(session_ctx(session), scope, reader, view->definition, &query));
    query = show_query(scope, reader, query, false);
    query.len -= query.len && query.ptr[query.len - 1] == ';';
    TRY(own_session_query(own,
                          scope_printf(scope,
                                       "SELECT ROW(v.*)::pg_catalog.text FROM %s v EXCEPT ALL "
                                       "SELECT ROW(q.*)::pg_catalog.text FROM (%.*s) q LIMIT 1",
                                       name, STR_ARGS(query))));
done:
    return st;
}

static Status check_view(Copies *self, Copy *copy)
{
    Status st = OK;
    Scope *scope = scope_open(self->scope, "erased view");
    Catalog *catalog =
        catalog_open(session_node(self->session)->catalogs, scope, copy->database, NULL);
    const Table *view = (const Table *)catalog_by_oid(catalog, copy->view);
    OwnSession own = {0};

    self->rows_count = 0;
    TRY(open_database(self, copy->database, &own));
    if (view && own.session && select_outdated_row(scope, &own, view) != OK)
        copy->place.detail = scope_printf(self->scope, "its query failed with SQLSTATE %s",
                                          error_code(&session_ctx(own.session)->error));
    else if (view && own.session && self->rows_count == 0)
        copy->place.is_erased = true;
    else
        copy->place.detail = "it has outdated rows; refresh it and erase again";
    catalog_refresh(catalog);
    view = (const Table *)catalog_by_oid(catalog, copy->view);
    if (view == NULL || view->relation_id != copy->relation) {
        copy->place.is_erased = false;
        copy->place.detail = "it was refreshed or dropped meanwhile; erase again";
    }
    TRY(ctx_check_cancel(session_ctx(self->session)));
done:
    session_close(own.session);
    scope_close(scope);
    return st;
}

Status copies_check_views(Copies *self, Timestamp ts)
{
    Status st = OK;
    Ctx *ctx = session_ctx(self->session);
    Node *node = session_node(self->session);
    WriteSet *set = writeset_new();
    bool has_views = false;
    EraseRequest last;
    Timestamp commit_ts;

    for (uint32_t i = 0; i < self->all.count; i++) {
        if (self->all.data[i].view == 0)
            continue;
        has_views = true;
        TRY(check_view(self, &self->all.data[i]));
    }
    TRY(erase_read_request(ctx, self->scope, node, &last));
    if (!has_views || last.ts != ts)
        goto done;
    TRY(copies_put(ctx, self, ts, set));
    TRY(storage_commit(ctx, node->storage, set, 0, NULL, NULL, &commit_ts));
    TRY(storage_wait_durable(ctx, node->storage, commit_ts));
done:
    writeset_free(set);
    return st;
}
