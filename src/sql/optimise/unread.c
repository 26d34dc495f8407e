// SPDX-License-Identifier: Apache-2.0
//
// The scan of an UPDATE gets a copy of its table in which such columns have RowColumn.is_unread. It
// then gives placeholders (storage/overflow/overflow.h), which nothing but the row writer may look
// at. The scan of a DELETE loses the columns, and a projection puts NULL in their place.
#include "sql/optimise/unread.h"

#include "catalog/incremental/incremental.h"
#include "sql/optimise/optimise_int.h"
#include "sql/plan/recheck.h"
#include "storage/overflow/overflow.h"

/* For fewer rows, the projection costs more than it saves. */
#define DELETED_ROWS_MIN 16

typedef struct Uses {
    ColumnId id;
    uint32_t count;
} Uses;

static bool count_node(void *arg, Expr *expr)
{
    Uses *uses = arg;

    uses->count += expr->kind == EXPR_COLUMN && expr->column.id == uses->id;
    for (uint32_t i = 0; expr->kind == EXPR_SUBQUERY && i < expr->subquery.outer_count; i++)
        uses->count += expr->subquery.outer[i] == uses->id;
    return true;
}

static void count_expr(void *arg, Expr **expr)
{
    expr_walk(*expr, count_node, arg);
}

/* Projections that pass the column on under its own id do not count. */
static uint32_t count_uses(Plan *plan, ColumnId id)
{
    Uses uses = {id, 0};

    if (plan == NULL)
        return 0;
    plan_each_expr(plan, count_expr, &uses);
    for (uint32_t i = 0; plan->kind == PLAN_PROJECT && i < plan->columns_count; i++) {
        const Expr *expr = plan->project.exprs.data[i];
        uses.count -=
            plan->columns[i].id == id && expr->kind == EXPR_COLUMN && expr->column.id == id;
    }
    return uses.count + count_uses(plan->children[0], id) + count_uses(plan->children[1], id);
}

/* The scan that makes the column, if only nodes that do not compare whole rows lie above it. */
static Plan *find_scan(Plan *plan, ColumnId id)
{
    for (uint32_t i = 0; plan && plan->kind == PLAN_SCAN && i < plan->columns_count; i++) {
        if (plan->columns[i].id == id)
            return plan;
    }
    if (!plan || (plan->kind != PLAN_PROJECT && plan->kind != PLAN_FILTER &&
                  plan->kind != PLAN_JOIN && plan->kind != PLAN_LOCK_ROWS))
        return NULL;
    Plan *found = find_scan(plan->children[0], id);
    return found ? found : find_scan(plan->children[1], id);
}

static bool is_in_key(const Table *table, uint32_t column_id)
{
    bool found = false;

    for (uint32_t i = 0; i < table->indexes_count; i++) {
        for (uint32_t c = 0; c < table->indexes[i]->columns_count; c++)
            found |= table->indexes[i]->columns[c].column == column_id;
    }
    for (uint32_t i = 0; i < table->foreign_keys_count; i++) {
        for (uint32_t c = 0; c < table->foreign_keys[i].columns_count; c++)
            found |= table->foreign_keys[i].columns[c] == column_id;
    }
    return found;
}

/* Whether a trigger, a router, a publication or an incremental view may see the rows. */
static bool passes_rows_on(const ModifyPlan *modify)
{
    return modify->triggers || modify->routing || modify->published ||
           incremental_is_source(modify->table);
}

/* The rows keep their keys, and are not passed on. */
static bool is_plain_update(const ModifyPlan *modify)
{
    const Table *table = modify->table;

    if (modify->kind != MODIFY_UPDATE || !modify->updated || passes_rows_on(modify))
        return false;
    for (uint32_t i = 0; i < table->key_columns_count; i++) {
        if (modify->updated[table->key_column_at[i]])
            return false;
    }
    return true;
}

static void *copy_of(Scope *scope, const void *from, size_t bytes)
{
    return memcpy(scope_alloc(scope, bytes), from, bytes);
}

/* Returns the columns of the copy's current schema. */
static RowColumn *copy_table(Scope *scope, ScanPlan *scan)
{
    Table *table = copy_of(scope, scan->table, sizeof *table);
    Relation *relation = &table->relation;
    RowSchema *schema = copy_of(scope, relation_schema(relation), sizeof *schema);
    RowColumn *columns = copy_of(scope, schema->columns, schema->columns_count * sizeof *columns);
    const RowSchema **schemas =
        copy_of(scope, relation->schemas, relation->schemas_count * sizeof(void *));

    schema->columns = columns;
    schemas[relation->schemas_count - 1] = schema;
    relation->schemas = schemas;
    scan->table = table;
    return columns;
}

void unread_mark_columns(Scope *scope, Plan *plan)
{
    if (plan->kind != PLAN_MODIFY || !overflow_may_exist(plan->modify.table->relation_id) ||
        !is_plain_update(&plan->modify) || plan->children[0]->kind != PLAN_PROJECT)
        return;
    const Table *table = plan->modify.table;
    Plan *rows = plan->children[0];
    RowColumn *columns = NULL;
    Plan without_recheck = *plan; /* which reads the row anew, with its large values */

    without_recheck.modify.recheck = NULL;
    plan = &without_recheck;
    for (uint32_t c = 0; c < table->columns_count; c++) {
        const Expr *value = rows->project.exprs.data[c];
        if (plan->modify.updated[c] || value->kind != EXPR_COLUMN ||
            type_phys(value->type) != PHYS_STRING || is_in_key(table, table->columns[c].id) ||
            count_uses(plan, rows->columns[c].id) > 0 || count_uses(plan, value->column.id) > 1)
            continue;
        Plan *scan = find_scan(rows, value->column.id);
        if (scan && !columns)
            columns = copy_table(scope, &scan->scan);
        if (scan)
            columns[c].is_unread = true;
    }
}

/* A recheck loads all columns of the newest version, which is no use of those that were scanned. */
static bool delete_uses(const Plan *plan, ColumnId id)
{
    const Recheck *recheck = plan->modify.recheck;
    Plan without_recheck = *plan;

    without_recheck.modify.recheck = NULL;
    Uses uses = {id, count_uses(&without_recheck, id)};
    for (uint32_t i = 0; recheck && i < recheck->steps.count; i++) {
        const RecheckStep *step = &recheck->steps.data[i];

        if (step->kind != RECHECK_LOAD && step->column)
            expr_walk(step->column, count_node, &uses);
        if (step->value)
            expr_walk(step->value, count_node, &uses);
    }
    return uses.count > 0;
}

void unread_drop_deleted_columns(Scope *scope, Plan *plan)
{
    if (plan->kind != PLAN_MODIFY || plan->modify.kind != MODIFY_DELETE ||
        passes_rows_on(&plan->modify))
        return;
    const Table *table = plan->modify.table;
    Plan *scan = plan->children[0];

    if (scan->kind != PLAN_SCAN || !scan->scan.with_key || scan->rows_estimate < DELETED_ROWS_MIN ||
        relation_is_sharded(table->relation_id))
        return;
    Plan *rows = plan_over(scope, PLAN_PROJECT, scan);
    PlanColumn *columns = scope_new_array(scope, PlanColumn, scan->columns_count);
    uint32_t *column_at = scope_new_array(scope, uint32_t, scan->columns_count), kept = 0;

    for (uint32_t i = 0; i < scan->columns_count; i++) {
        const PlanColumn *column = &scan->columns[i];

        if (i < table->columns_count && !is_in_key(table, table->columns[i].id) &&
            !delete_uses(plan, column->id)) {
            Datum null = datum_null(column->type);

            array_push(scope, &rows->project.exprs, expr_const(scope, &null));
            continue;
        }
        array_push(scope, &rows->project.exprs, plan_column_expr(scope, column));
        if (i + 1 < scan->columns_count) /* the last one is the key */
            column_at[kept] = scan->scan.column_at[i];
        columns[kept++] = *column;
    }
    if (kept == scan->columns_count)
        return;
    scan->columns = columns;
    scan->columns_count = kept;
    scan->scan.column_at = column_at;
    plan->children[0] = rows;
}
