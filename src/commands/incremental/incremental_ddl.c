// SPDX-License-Identifier: Apache-2.0
//
// See incremental_ddl.h.
// A view is subscribed to its tables and their partitions exactly while it is populated.
#include "commands/incremental/incremental_ddl.h"

#include "catalog/acl.h"
#include "catalog/external/external.h"
#include "catalog/partition/inheritance.h"
#include "catalog/property/stale.h"
#include "catalog/table_layout.h"
#include "commands/acl/privilege.h"
#include "commands/materialized.h"
#include "commands/table/alter_int.h"
#include "exec/incremental/incremental.h"
#include "storage/format.h"
#include "txn/spot/append.h"

static bool is_sharded(const Table *table)
{
    return relation_is_sharded(table->relation_id) || table_layout(table->options).is_sharded;
}

/* The resolved query names types by their oids, so it binds without these sources. */
static const View *without_type_sources(Ddl *d, const View *definition)
{
    View *copy = scope_new(d->scope, View);
    ViewSource *sources = scope_new_array(d->scope, ViewSource, definition->sources_count + 1);

    *copy = *definition;
    copy->sources = sources;
    copy->sources_count = 0;
    for (uint32_t i = 0; i < definition->sources_count; i++) {
        if (catalog_by_oid(d->catalog, definition->sources[i].oid)->kind != OBJECT_TYPE)
            sources[copy->sources_count++] = definition->sources[i];
    }
    return copy;
}

void incremental_ddl_prepare(Ddl *d, Table *view)
{
    if (!view->definition || !table_layout(view->options).is_incremental)
        return;
    /* A node of release 0.2.0 takes every source for a table. */
    if (!storage_has_current_format(catalog_storage(d->catalog)))
        view->definition = without_type_sources(d, view->definition);
    incremental_set_state_relation(d->scope, &view->object, ddl_new_relation(d));
}

typedef struct TableSearch {
    Ddl *d;
    Oid view; /* finds the tables that it is subscribed to; 0: finds the incremental views */
    OidList found;
} TableSearch;

static bool add_table(void *arg, const Object *table)
{
    TableSearch *search = arg;
    Ddl *d = search->d;

    if (search->view ? incremental_is_subscribed(d->scope, table, search->view)
                     : table->database == d->bind->database && incremental_state_relation(table))
        array_push(d->scope, &search->found, table->oid);
    return true;
}

static OidList find_tables(Ddl *d, Oid view)
{
    TableSearch search = {.d = d, .view = view};

    catalog_each(d->catalog, OBJECT_TABLE, add_table, &search);
    return search.found;
}

OidList incremental_ddl_views(Ddl *d)
{
    return find_tables(d, OID_INVALID);
}

// --- checks -------------------------------------------------------------------------------------

static Status check_source(Ddl *d, const Object *source)
{
    if (source->kind != OBJECT_TABLE && (source->kind != OBJECT_VIEW || is_foreign_table(source)))
        return incremental_refuse(d->ctx, "sources other than tables and views");
    if (inheritance_has_children(d->catalog, d->scope, source->oid))
        return incremental_refuse(d->ctx, "tables with children");
    return OK;
}

/* `sponsor` is a role whose TRIGGER privilege counts beside the current role's; it may be 0. */
static Status check_view(Ddl *d, const Table *view, Oid sponsor)
{
    Status st = OK;
    Relations sources = incremental_sources(d->catalog, d->scope, view);

    if (sources.count == 0)
        return incremental_refuse(d->ctx, "queries without a table");
    for (uint32_t i = 0; i < sources.count; i++) {
        TRY(check_source(d, sources.data[i]));
        if (!sponsor || !(acl_privileges(d->catalog, sponsor, sources.data[i]) & ACL_TRIGGER))
            TRY(ddl_check_privilege(d, sources.data[i], ACL_TRIGGER));
    }
    if (incremental_level(d->catalog, d->scope, &view->object) > INCREMENTAL_LEVELS_MAX)
        return incremental_refuse(
            d->ctx,
            scope_printf(d->scope, "reading themselves, or more than %d levels of such views",
                         INCREMENTAL_LEVELS_MAX));
    TRY(incremental_check(d->ctx, d->scope, &d->env->exec, view, NULL));
done:
    return st;
}

// --- subscriptions ------------------------------------------------------------------------------

/* Locks the view's sources and their partitions, and lists them as they are under those locks.
   Ordinary views get only the lock of a reader. */
static Status lock_sources(Ddl *d, const Table *view, TableLock mode, bool nowait, Relations *out)
{
    Status st = OK;
    uint64_t version;

    do {
        TRY(ctx_check_cancel(d->ctx));
        version = catalog_version(d->catalog);
        *out = incremental_sources(d->catalog, d->scope, view);
        incremental_add_partitions(d->catalog, d->scope, out);
        for (uint32_t i = 0; i < out->count; i++) {
            TableLock lock = out->data[i]->kind == OBJECT_TABLE ? mode : TABLE_ACCESS_SHARE;
            TxnVerdict verdict;
            TRY(nowait ? txn_lock_table(d->ctx, d->txn, out->data[i]->oid, lock, true, &verdict)
                       : ddl_lock(d, out->data[i]->oid, lock));
        }
        catalog_pin(d->catalog, d->scope);
        catalog_refresh(d->catalog);
    } while (version != catalog_version(d->catalog));
done:
    return st;
}

/* The lock waits for the writers that do not know of the change. */
static Status set_subscribed(Ddl *d, Oid oid, Oid view, bool subscribed)
{
    Status st = OK;
    TableDraft draft;

    TRY(ddl_lock(d, oid, TABLE_SHARE_ROW_EXCLUSIVE));
    const Table *table = (const Table *)catalog_by_oid(d->catalog, oid);
    if (!table || incremental_is_subscribed(d->scope, &table->object, view) == subscribed)
        return OK;
    ddl_draft_from(d, table, &draft);
    incremental_subscribe(d->scope, &draft.table.object, view, subscribed);
    ddl_permit(d, oid);
    TRY(alter_put(d, &draft, false));
done:
    return st;
}

/* The former subscriptions are searched for, since a view in between may have changed or gone. */
static Status subscribe(Ddl *d, const Table *view, bool subscribed)
{
    Status st = OK;
    Oid oid = view->object.oid;
    Relations wanted = {0};

    if (subscribed)
        TRY(lock_sources(d, view, TABLE_SHARE_ROW_EXCLUSIVE, false, &wanted));
    OidList former = find_tables(d, oid);
    for (uint32_t i = 0; i < former.count; i++) {
        if (incremental_source_number(&wanted, former.data[i]) == UINT32_MAX)
            TRY(set_subscribed(d, former.data[i], oid, false));
    }
    for (uint32_t i = 0; i < wanted.count; i++) {
        if (wanted.data[i]->kind == OBJECT_TABLE)
            TRY(set_subscribed(d, wanted.data[i]->oid, oid, true));
    }
done:
    return st;
}

static bool lies_in_sources(Ddl *d, const Relations *sources, const Table *table)
{
    while (table && incremental_source_number(sources, table->object.oid) == UINT32_MAX)
        table = catalog_partition_parent(d->catalog, d->scope, table->object.oid);
    return table != NULL;
}

Status incremental_ddl_relink(Ddl *d, Oid parent, Oid table)
{
    Status st = OK;
    Oid oid;

    for (Str rest = catalog_by_oid(d->catalog, parent)->properties;
         incremental_next_view(&rest, &oid);) {
        TRY(ddl_lock(d, oid, TABLE_ACCESS_SHARE)); /* against DDL that lists its subscriptions */
        const Table *view = (const Table *)catalog_by_oid(d->catalog, oid);
        if (!view || !view->definition->populated)
            continue;
        Relations sources = incremental_sources(d->catalog, d->scope, view), moved = {0};
        array_push(d->scope, &moved, catalog_by_oid(d->catalog, table));
        incremental_add_partitions(d->catalog, d->scope, &moved);
        for (uint32_t i = 0; i < moved.count; i++)
            TRY(set_subscribed(d, moved.data[i]->oid, oid,
                               lies_in_sources(d, &sources, (const Table *)moved.data[i])));
    }
done:
    return st;
}

// --- filling ------------------------------------------------------------------------------------

/* A fold needs the newest state, which a transaction with one snapshot must not get to see in the
   view. Its readers compute the rows themselves until a background fold has run. */
Status incremental_ddl_fold(Ddl *d, const Table *view)
{
    ExecEnv env = d->env->exec;

    if (txn_isolation(d->txn) != ISOLATION_READ_COMMITTED)
        return OK;
    Timestamp floor = txn_append_floor(d->txn);
    env.snapshot = ddl_fresh_snapshot(d);
    return incremental_fold(d->ctx, d->scope, &env, view, floor);
}

static Status count_rows(Ddl *d, const Table *view)
{
    Status st = OK;
    TableScan *scan;
    Batch batch;

    TRY(table_scan_open(d->ctx, d->scope, ddl_fresh_snapshot(d),
                        &(ScanSpec){.relation = &view->relation}, &scan));
    do {
        TRY(table_scan_next(d->ctx, scan, &batch));
        d->env->rows += batch.rows_count;
    } while (batch.rows_count);
done:
    return st;
}

/* A fold reads the stored rows of the views below, which must be current if its own are to be. */
static Status fold_with_sources(Ddl *d, const Table *view, uint32_t level)
{
    Status st = OK;
    Relations sources;

    TRY(lock_sources(d, view, TABLE_ACCESS_SHARE, false, &sources));
    for (uint32_t i = 0; i < sources.count; i++) {
        Oid oid = sources.data[i]->oid;
        if (sources.data[i]->kind == OBJECT_TABLE)
            TRY(view_check_populated(d->ctx, (const Table *)sources.data[i]));
        if (!incremental_state_relation(sources.data[i]) || level == INCREMENTAL_LEVELS_MAX)
            continue;
        TRY(ddl_lock(d, oid, TABLE_SHARE_UPDATE_EXCLUSIVE));
        TRY(fold_with_sources(d, alter_table_now(d, oid), level + 1));
    }
    TRY(incremental_ddl_fold(d, view));
done:
    return st;
}

static Status fill(Ddl *d, const Table *view)
{
    Status st = subscribe(d, view, view->definition->populated);

    if (st != OK || !view->definition->populated)
        return st;
    TRY(fold_with_sources(d, view, 1));
    TRY(count_rows(d, view));
done:
    return st;
}

Status incremental_ddl_populate(Ddl *d, Oid oid)
{
    const Table *view = alter_table_now(d, oid);
    Status st = check_view(d, view, OID_INVALID);

    return st == OK ? fill(d, view) : st;
}

/* A fold changes no result, so it gives way to DDL instead of risking a deadlock with it. The check
   of its owner's privileges needs the sources of the views below it too. */
Status incremental_ddl_lock_sources(Ddl *d, const Table *view)
{
    Status st = OK;
    Relations views = {0}, sources;

    array_push(d->scope, &views, &view->object);
    for (uint32_t i = 0; i < views.count; i++) {
        TRY(lock_sources(d, (const Table *)views.data[i], TABLE_ACCESS_SHARE, true, &sources));
        for (uint32_t k = 0; k < sources.count; k++) {
            if (incremental_state_relation(sources.data[k]) &&
                incremental_source_number(&views, sources.data[k]->oid) == UINT32_MAX)
                array_push(d->scope, &views, sources.data[k]);
        }
    }
done:
    return st;
}

/* The view is not computed here: its errors could show rows that the current role may not read. */
static Status restart(Ddl *d, const Table *view)
{
    Status st = check_view(d, view, view->object.owner);

    if (st != OK)
        error_add_context(d->ctx, "incremental materialized view \"%s\"", view->object.name.ptr);
    if (st != OK || !view->definition->populated)
        return st;
    ddl_permit(d, view->object.oid);
    TRY(ddl_empty_table(d, view));
    TRY(subscribe(d, alter_table_now(d, view->object.oid), true));
done:
    return st;
}

Status incremental_ddl_view_replaced(Ddl *d, Oid replaced)
{
    Status st = OK;
    OidList views = incremental_ddl_views(d);

    for (uint32_t i = 0; i < views.count; i++) {
        const Table *view = (const Table *)catalog_by_oid(d->catalog, views.data[i]);
        Relations sources = view ? incremental_sources(d->catalog, d->scope, view) : (Relations){0};
        if (incremental_source_number(&sources, replaced) == UINT32_MAX)
            continue;
        TRY(ddl_lock(d, views.data[i], TABLE_ACCESS_EXCLUSIVE));
        view = (const Table *)catalog_by_oid(d->catalog, views.data[i]);
        if (view)
            TRY(restart(d, view));
    }
done:
    return st;
}

Status incremental_ddl_recompute(Ddl *d, Oid oid)
{
    Status st = OK;

    if (!incremental_state_relation(catalog_by_oid(d->catalog, oid)))
        return OK;
    TRY(ddl_lock(d, oid, TABLE_ACCESS_EXCLUSIVE));
    const Table *view = (const Table *)catalog_by_oid(d->catalog, oid);
    if (!view || !view->definition->populated)
        return OK;
    ddl_permit(d, oid);
    TRY(ddl_empty_table(d, view));
    TRY(fill(d, alter_table_now(d, oid)));
done:
    return st;
}

Status incremental_ddl_drop(Ddl *d, const Object *object)
{
    return incremental_state_relation(object) ? subscribe(d, (const Table *)object, false) : OK;
}

static Status guard_table(Ddl *d, const Table *before, const Table *table)
{
    Status st = OK;
    bool is_incremental = incremental_state_relation(&table->object) != 0;

    if (table_layout(table->options).is_incremental != is_incremental &&
        !(before && str_equal(before->options, table->options)))
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
             "the option \"incremental\" can only be set by CREATE MATERIALIZED VIEW");
    if (is_sharded(table) && is_incremental)
        TRY(incremental_refuse(d->ctx, "sharding options"));
    if (is_incremental && before &&
        (before->columns_count != table->columns_count ||
         before->next_column_id != table->next_column_id || table->key_columns_count))
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
             "cannot change the columns of an incremental materialized view");
    /* Open writers would log into the old state relation. */
    bool is_renewed = is_incremental && before && before->relation_id != table->relation_id;
    OidList logging = is_renewed ? find_tables(d, table->object.oid) : (OidList){0};
    for (uint32_t i = 0; i < logging.count; i++) {
        TxnVerdict verdict;
        TRY(txn_lock_table(d->ctx, d->txn, logging.data[i], TABLE_SHARE_ROW_EXCLUSIVE, false,
                           &verdict));
        if (verdict != TXN_GRANTED)
            return STATUS_LOCK_WAIT;
    }
done:
    return st;
}

Status incremental_ddl_guard(Ddl *d, const Object *before, const Object *after)
{
    if (after->kind == OBJECT_TABLE)
        return guard_table(d, (const Table *)before, (const Table *)after);
    /* An index in another database is a copy from a template, where it was checked. */
    if (after->kind != OBJECT_INDEX || before || after->database != d->bind->database)
        return OK;
    const Index *index = (const Index *)after;
    const Object *table = catalog_by_oid(d->catalog, index->table);
    if (!incremental_state_relation(table))
        return OK;
    return incremental_check(d->ctx, d->scope, &d->env->exec, (const Table *)table, index);
}
