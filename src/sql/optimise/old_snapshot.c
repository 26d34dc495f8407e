// SPDX-License-Identifier: Apache-2.0
//
// Statements are bound with the newest definitions, as in PostgreSQL. What those say about the rows
// need not hold for an older snapshot: its rows may be in a former relation, be missing from a new
// index, or violate a new constraint. Such a scan gets a copy of the table that describes only what
// the snapshot sees. See old_snapshot.h.
#include "sql/optimise/old_snapshot.h"

#include "catalog/fill_time.h"
#include "catalog/former_table.h"
#include "sql/parse/parse.h"
#include "storage/storage.h"

static bool index_suits(const Optimiser *o, const Table *table, const Index *index)
{
    /* The table's copy of an index has no version. */
    const Index *now = (const Index *)catalog_by_oid(o->env->catalog, index->object.oid);

    if (index->clustered)
        return true;
    if (now == NULL || now->relation_id != index->relation_id)
        return false;
    if (now->object.version != UINT64_MAX)
        return now->object.version <= o->env->snapshot_ts;
    /* The transaction has built it from the newest rows. */
    return o->storage && !relation_is_sharded(table->relation_id) &&
           storage_relation_changed(o->storage, table->relation_id) <= o->env->snapshot_ts;
}

static void forget_newer_constraints(const Optimiser *o, Table *table)
{
    const Index **indexes = scope_new_array(o->scope, const Index *, table->indexes_count + 1);
    Column *columns = scope_new_array(o->scope, Column, table->columns_count + 1);
    uint32_t count = 0;

    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (index_suits(o, table, table->indexes[i]))
            indexes[count++] = table->indexes[i];
    }
    for (uint32_t i = 0; i < table->columns_count; i++) {
        columns[i] = table->columns[i];
        columns[i].not_null = false;
    }
    for (uint32_t i = 0; i < table->key_columns_count; i++)
        columns[table->key_column_at[i]].not_null = true;
    table->indexes = indexes;
    table->indexes_count = count;
    table->columns = columns;
}

static bool has_same_key(const Table *a, const Table *b)
{
    bool is_same = a->key_columns_count == b->key_columns_count;

    for (uint32_t i = 0; is_same && i < a->key_columns_count; i++)
        is_same = a->columns[a->key_column_at[i]].id == b->columns[b->key_column_at[i]].id;
    return is_same;
}

/* Writes and row locks need the present relation, and so do the checks of foreign keys. */
static bool only_reads(const Optimiser *o, const Table *table)
{
    const PlannedStatement *statement = o->statement;

    for (uint32_t i = 0; i < statement->tables_count; i++) {
        if (statement->tables[i] == table->object.oid &&
            statement->table_modes[i] != TABLE_ACCESS_SHARE)
            return false;
    }
    return !o->env->is_referential;
}

/* NULL if the scan cannot read the former relation. */
static Table *find_former(const Optimiser *o, const ScanPlan *scan)
{
    Table *former =
        only_reads(o, scan->table)
            ? catalog_former_table(o->env->catalog, o->scope, scan->table, o->env->snapshot_ts)
            : NULL;

    if (former && scan->decodes_key && !has_same_key(former, scan->table))
        return NULL;
    return former;
}

/* From the ids of sql_bind_expr to those of the scan, which has the table's columns in order. */
static Expr *map_column(void *scan, Expr *expr)
{
    if (expr->kind == EXPR_COLUMN)
        expr->column.id = ((const Plan *)scan)->columns[expr->column.id - 1].id;
    return expr;
}

static Status bind_virtual_column(Optimiser *o, Plan *scan, const Column *column, Expr **out)
{
    Status st = OK;
    BindEnv env = *o->env;
    AstNode *ast;

    env.stored = env.defines = true;
    env.text = (Str){0};
    env.named = NULL;
    env.view = NULL;
    TRY(sql_parse_expr(o->ctx, o->scope, column->default_sql, &ast));
    TRY(sql_bind_expr(o->ctx, o->scope, &env, ast, scan->scan.table, column->type, out));
    *out = expr_rewrite(o->scope, *out, map_column, scan);
done:
    return st;
}

/* Virtual columns are stored too, but the former relation may lack them or have other values. */
static Status scan_former(Optimiser *o, Plan *plan, const Table *former)
{
    Status st = OK;
    const Table *table = plan->scan.table;
    Plan *scan = plan_new(o->scope, PLAN_SCAN, plan->columns_count);
    uint32_t *column_at = scope_new_array(o->scope, uint32_t, plan->columns_count + 1);
    ExprList outputs = {0};

    scan->scan = plan->scan;
    scan->scan.table = former;
    scan->scan.column_at = column_at;
    scan->columns_count = 0;
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        const PlanColumn *output = &plan->columns[i];
        const Column *column = i < table->columns_count ? &table->columns[i] : NULL;
        Expr *value = expr_column(o->scope, output->id, output->type, output->name);

        ASSERT(!column || plan->scan.column_at[i] == i);
        if (column && column->is_virtual) {
            TRY(bind_virtual_column(o, plan, column, &value));
        } else {
            column_at[scan->columns_count] =
                column ? table_column_position(former, column->id) : former->columns_count;
            scan->columns[scan->columns_count++] = *output;
        }
        array_push(o->scope, &outputs, value);
    }
    if (scan->columns_count == plan->columns_count)
        *plan = *scan;
    else
        *plan = (Plan){.kind = PLAN_PROJECT,
                       .columns_count = plan->columns_count,
                       .columns = plan->columns,
                       .children = {scan},
                       .project = {outputs}};
done:
    return st;
}

static void note_fill_time(PlannedStatement *statement, const Table *table)
{
    const Table *last = statement->last_filled;

    if (table_fill_time(&table->object) > (last ? table_fill_time(&last->object) : 0))
        statement->last_filled = table;
}

Status old_snapshot_adapt_scan(Optimiser *o, Plan *scan)
{
    const Table *table = scan->scan.table;
    Timestamp ts = o->env->snapshot_ts;

    o->statement->reads_materialized |= table->definition != NULL;
    if (ts == 0 || table->object.version <= ts || object_changed_at(&table->object) <= ts ||
        !catalog_committed_table(o->env->catalog, table->object.oid)) {
        note_fill_time(o->statement, table);
        return OK;
    }
    bool is_rewritten = table_fill_time(&table->object) > ts;
    Table *copy = is_rewritten ? find_former(o, &scan->scan) : scope_new(o->scope, Table);

    if (copy == NULL) { /* the statement fails when it runs */
        note_fill_time(o->statement, table);
        return OK;
    }
    if (!is_rewritten)
        *copy = *table;
    if (object_changed_at(&copy->object) > ts)
        forget_newer_constraints(o, copy);
    if (is_rewritten) {
        copy->object.version = 0; /* a second visit leaves it alone */
        return scan_former(o, scan, copy);
    }
    scan->scan.table = copy;
    return OK;
}
