// SPDX-License-Identifier: Apache-2.0
//
// See incremental_ddl.h.
// A view is subscribed to its tables exactly while it is populated.
#include "commands/incremental/incremental_ddl.h"

#include "catalog/acl.h"
#include "catalog/partition/inheritance.h"
#include "catalog/table_layout.h"
#include "commands/materialized.h"

#include "commands/acl/privilege.h"
#include "commands/table/alter_int.h"
#include "exec/incremental/incremental.h"

#include "txn/spot/append.h"

static bool is_sharded(const Table *table)
{
    return relation_is_sharded(table->relation_id) || table_layout(table->options).is_sharded;
}

/* Maintenance takes every source for a table. The resolved query names types by their oids. */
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
    view->definition = without_type_sources(d, view->definition);
    incremental_set_state_relation(d->scope, &view->object, ddl_new_relation(d));
}

static Status check_source(Ddl *d, Oid oid)
{
    const Object *object = catalog_by_oid(d->catalog, oid);

    if (object->kind != OBJECT_TABLE || ((const Table *)object)->definition)
        return incremental_refuse(d->ctx, "sources other than tables");
    if (catalog_partition_key(d->catalog, d->scope, oid))
        return incremental_refuse(d->ctx, "partitioned tables");
    if (inheritance_has_children(d->catalog, d->scope, oid))
        return incremental_refuse(d->ctx, "tables with children");

    return ddl_check_privilege(d, object, ACL_TRIGGER);
}

/* The lock waits for the writers that do not know of the change. */
static Status subscribe(Ddl *d, const Table *view, bool subscribed)
{
    Status st = OK;
    TableDraft draft;

    for (uint32_t i = 0; i < view->definition->sources_count; i++) {
        Oid oid = view->definition->sources[i].oid;
        TRY(ddl_lock(d, oid, TABLE_SHARE_ROW_EXCLUSIVE));
        const Table *table = (const Table *)catalog_by_oid(d->catalog, oid);
        if (table == NULL)
            continue; /* dropped by the same statement */
        ddl_draft_from(d, table, &draft);
        incremental_subscribe(d->scope, &draft.table.object, view->object.oid, subscribed);
        ddl_permit(d, oid);
        TRY(alter_put(d, &draft, false));
    }
done:
    return st;
}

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

static Status fill(Ddl *d, const Table *view)
{
    Status st = subscribe(d, view, view->definition->populated);

    if (st != OK || !view->definition->populated)
        return st;
    TRY(incremental_ddl_fold(d, view));
    TRY(count_rows(d, view));
done:
    return st;
}

Status incremental_ddl_populate(Ddl *d, Oid oid)
{
    Status st = OK;
    const Table *view = alter_table_now(d, oid);
    const View *definition = view->definition;

    for (uint32_t i = 0; i < definition->sources_count; i++)
        TRY(check_source(d, definition->sources[i].oid));
    TRY(incremental_check(d->ctx, d->scope, &d->env->exec, view, NULL));
    TRY(fill(d, view));
done:
    return st;
}

Status incremental_ddl_lock_sources(Ddl *d, const Table *view)
{
    TxnVerdict verdict;

    /* A fold changes no result, so it gives way to DDL instead of risking a deadlock with it. */
    for (uint32_t i = 0; i < view->definition->sources_count; i++) {
        Status st = txn_lock_table(d->ctx, d->txn, view->definition->sources[i].oid,
                                   TABLE_ACCESS_SHARE, true, &verdict);
        if (st != OK)
            return st;
    }
    catalog_pin(d->catalog, d->scope);
    catalog_refresh(d->catalog);
    return OK;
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
    for (uint32_t i = 0; is_renewed && i < table->definition->sources_count; i++) {
        TxnVerdict verdict;
        TRY(txn_lock_table(d->ctx, d->txn, table->definition->sources[i].oid,
                           TABLE_SHARE_ROW_EXCLUSIVE, false, &verdict));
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
