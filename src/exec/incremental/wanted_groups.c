// SPDX-License-Identifier: Apache-2.0
//
// A statement that filters a view by its GROUP BY columns needs only the changes to the groups that
// pass. The other groups stay out of date in its overlay, and the same filters discard their rows.
#include "exec/incremental/incremental_int.h"
#include "exec/join/join.h"
#include "types/compare.h"

#define NO_KEY UINT32_MAX

typedef struct Conjunct {
    const uint32_t *key_at; /* by column of the scan */
    bool reads_only_keys;
} Conjunct;

static void note_subquery(void *arg, Expr **expr)
{
    bool *found = arg;

    *found |= expr_has_subquery(*expr);
}

/* The plan's scan, if it reads nothing else. */
static const Plan *only_scan(const Plan *plan)
{
    bool has_subquery = false;

    plan_each_expr((Plan *)plan, note_subquery, &has_subquery);
    if (has_subquery || plan->children[1] || plan->kind == PLAN_MODIFY)
        return NULL;
    if (plan->children[0])
        return only_scan(plan->children[0]);
    return plan->kind == PLAN_SCAN ? plan : NULL;
}

const Plan *wanted_groups_scan(const PlannedStatement *statement, const Table *view)
{
    const Plan *plan = statement->runs_routines ? NULL : only_scan(statement->plan);

    if (plan == NULL || plan->scan.table->object.oid != view->object.oid)
        return NULL;
    for (uint32_t i = 0; i < plan->scan.filters.count; i++) {
        /* It could fail on a row that is out of date. */
        if (expr_can_fail(plan->scan.filters.data[i]) ||
            expr_is_volatile(plan->scan.filters.data[i]))
            return NULL;
    }
    return plan->scan.filters.count ? plan : NULL;
}

static uint32_t position_of(const Plan *plan, ColumnId id)
{
    uint32_t at = 0;

    while (at < plan->columns_count && plan->columns[at].id != id)
        at++;
    return at;
}

/* The number of the GROUP BY expression that a column of the view shows unchanged, or NO_KEY. */
static uint32_t key_of_column(const Maintenance *m, uint32_t column)
{
    const Plan *plan = m->shape.statement.plan, *aggregate = m->shape.aggregate;

    if (column >= m->view->columns_count)
        return NO_KEY;
    ColumnId id = plan->columns[column].id;
    for (; plan != aggregate; plan = plan->children[0]) {
        if (plan->kind != PLAN_PROJECT)
            continue;
        const Expr *expr = plan->project.exprs.data[position_of(plan, id)];
        if (expr->kind != EXPR_COLUMN)
            return NO_KEY;
        id = expr->column.id;
    }
    uint32_t at = position_of(aggregate, id);
    SqlType type = m->view->columns[column].type;
    bool is_key = at < aggregate->aggregate.groups.count && type_has_one_form(type) &&
                  type_equal(type, aggregate->aggregate.groups.data[at]->type);
    return is_key ? at : NO_KEY;
}

static bool check_column(void *arg, Expr *expr)
{
    Conjunct *conjunct = arg;

    if (expr->kind == EXPR_COLUMN)
        conjunct->reads_only_keys &=
            expr->column.slot >= 0 && conjunct->key_at[expr->column.slot] != NO_KEY;
    return true;
}

Status wanted_groups_select(Maintenance *m, const Batch *batch, int8_t *signs)
{
    Status st = OK;
    const Plan *plan = m->reader;
    uint32_t *key_at = scope_new_array(m->scratch, uint32_t, plan->columns_count + 1);
    Batch rows = {batch->rows_count, plan->columns_count, join_null_columns(m->scratch, plan)};
    Vector passes;

    for (uint32_t i = 0; i < plan->columns_count; i++) {
        bool is_row_key = plan->scan.with_key && i == plan->columns_count - 1;

        key_at[i] = is_row_key ? NO_KEY : key_of_column(m, plan->scan.column_at[i]);
        if (key_at[i] != NO_KEY)
            rows.columns[i] = batch->columns[key_at[i]];
    }
    for (uint32_t i = 0; i < plan->scan.filters.count; i++) {
        Expr *filter = plan->scan.filters.data[i];
        Conjunct conjunct = {key_at, true};

        expr_walk(filter, check_column, &conjunct);
        if (!conjunct.reads_only_keys)
            continue;
        TRY(exec_eval(m->ctx, m->scratch, filter, &m->env, &rows, &passes));
        for (uint32_t row = 0; row < rows.rows_count; row++) {
            if (vector_is_null(&passes, row) || !vector_at(&passes, uint8_t, row))
                signs[row] = 0;
        }
    }
done:
    return st;
}
