// SPDX-License-Identifier: Apache-2.0
//
// REFRESH MATERIALIZED VIEW: the query, bound as it was meant when the view was made, fills new
// relations, which take the place of the old ones when the transaction commits. Older snapshots go
// on reading the old ones, so CONCURRENTLY differs only in its lock. One thread asks; the query may
// use workers.
#include "commands/materialized.h"
#include "catalog/fill_time.h"
#include "catalog/property/stale.h"
#include "commands/incremental/incremental_ddl.h"
#include "sql/parse/parse.h"

static Status open_view(Ddl *d, const AstRefresh *ast, const Table **out)
{
    Status st = OK;
    TableLock lock = ast->concurrently ? TABLE_EXCLUSIVE : TABLE_ACCESS_EXCLUSIVE;
    const Object *object = NULL;

    if (ast->concurrently)
        TRY(ddl_open(d, &ast->view->name,
                     (OpenSpec){.lock = TABLE_SHARE_UPDATE_EXCLUSIVE, .maintains = true}, &object));
    if (!incremental_state_relation(object))
        TRY(ddl_open(d, &ast->view->name, (OpenSpec){.lock = lock, .maintains = true}, &object));
    *out = (const Table *)object;
    if (object->kind != OBJECT_TABLE || (*out)->definition == NULL)
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "\"%.*s\" is not a materialized view",
             STR_ARGS(object->name));
done:
    return st;
}

/* Others may read meanwhile only if each row can be told from the others, says PostgreSQL. */
static Status check_concurrent(Ddl *d, const AstRefresh *ast, const Table *table)
{
    Status st = OK;

    if (!ast->concurrently)
        return OK;
    if (ast->with_no_data)
        FAIL(d->ctx, E_SYNTAX, "CONCURRENTLY and WITH NO DATA options cannot be used together");
    if (!table->definition->populated)
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
             "CONCURRENTLY cannot be used when the materialized view is not populated");
    if (incremental_state_relation(&table->object))
        return view_check_fresh(d->ctx, table);
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (table->indexes[i]->unique && table->indexes[i]->predicate_sql.len == 0)
            return OK;
    }
    Str name = ddl_qualified_name(d, &table->object);
    st = error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                     "cannot refresh materialized view \"%.*s\" concurrently", STR_ARGS(name));
    error_hint(d->ctx, "Create a unique index with no WHERE clause on one or more columns of the "
                       "materialized view.");
done:
    return st;
}

static Status bind_definition(Ddl *d, const View *view, PlannedStatement *out)
{
    Status st = OK;
    BindEnv *env = d->bind;
    BindEnv saved = *env;
    AstList statements;

    env->view = view;
    env->stored = true;
    env->text = (Str){0};
    TRY(sql_parse(d->ctx, d->scope, view->query_sql, &statements));
    TRY(ddl_bind_query(d, ((const AstStatement *)statements.items[0])->body, out));
done:
    *env = saved;
    return st;
}

typedef struct Refresh {
    Ddl *d;
    const Table *table;
} Refresh;

/* ALTER TABLE can add a column, for which the query has no value. */
static Status check_columns(Ddl *d, const Table *table, const PlannedStatement *query)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id < query->result_columns_count)
            continue;
        Status st = error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                                "column \"%.*s\" is not in the query of materialized view \"%.*s\"",
                                STR_ARGS(table->columns[i].name), STR_ARGS(table->object.name));
        error_hint(d->ctx, "Drop the column, or create the view again.");
        return st;
    }
    return OK;
}

static Status populate(void *arg)
{
    Status st = OK;
    const Refresh *refresh = arg;
    Ddl *d = refresh->d;
    const Table *table = refresh->table;
    PlannedStatement query;
    ExecSink sink;

    TRY(bind_definition(d, table->definition, &query));
    TRY(check_columns(d, table, &query));
    TRY(ddl_copy_sink(d, table, &sink));
    /* At READ COMMITTED, a refresh that has waited for another must not store older rows. */
    bool sees_newest = txn_isolation(d->txn) == ISOLATION_READ_COMMITTED;
    TRY(ddl_run_insert(d, &query, sees_newest ? ddl_fresh_snapshot(d) : NULL, &sink));
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (!table->indexes[i]->clustered)
            TRY(ddl_build_index(d, table, table->indexes[i]));
    }
done:
    return st;
}

static Status check_readable(void *arg)
{
    const Refresh *refresh = arg;
    PlannedStatement unused;

    return bind_definition(refresh->d, refresh->table->definition, &unused);
}

/* `old` is the view before it got its new relation. */
static Status note_refresh(Ddl *d, const Table *old)
{
    Table table = *(const Table *)catalog_by_oid(d->catalog, old->object.oid);

    table_note_rewrite(d->catalog, d->scope, old, &table, old->definition->populated);
    return catalog_put(d->ctx, d->catalog, &table.object);
}

Status ddl_refresh(Ddl *d, const AstRefresh *ast)
{
    Status st = OK;
    const Table *table;

    TRY(open_view(d, ast, &table));
    TRY(check_concurrent(d, ast, table));
    bool is_incremental = incremental_state_relation(&table->object) != 0;
    if (is_incremental && ast->concurrently)
        TRY(incremental_ddl_lock_sources(d, table));
    if (is_incremental && !ast->with_no_data)
        TRY(d->env->hooks->run_as(d->bind->session->session, table->object.owner, check_readable,
                                  &(Refresh){d, table}));
    if (is_incremental && ast->concurrently)
        return incremental_ddl_fold(d, table);
    View definition = *table->definition;
    Table changed = *table;
    definition.populated = !ast->with_no_data;
    changed.definition = &definition;
    TRY(ddl_empty_table(d, &changed));
    TRY(table_set_stale(d->ctx, d->scope, d->catalog, table->object.oid, false));
    if (is_incremental)
        return incremental_ddl_populate(d, table->object.oid);
    if (ast->with_no_data)
        return OK;
    TRY(note_refresh(d, table));
    Refresh refresh = {d, (const Table *)catalog_by_oid(d->catalog, table->object.oid)};
    TRY(d->env->hooks->run_as(d->bind->session->session, table->object.owner, populate, &refresh));
done:
    return st;
}
