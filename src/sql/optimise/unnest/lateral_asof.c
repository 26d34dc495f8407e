// SPDX-License-Identifier: Apache-2.0
//
// The right side must read one table, with comparisons to the left row as its only correlation, and
// take the first row in the order of the one inequality. The as-of join evaluates everything for
// all rows of that table, so nothing in it may fail or have effects. See lateral_asof.h.
#include "sql/optimise/unnest/lateral_asof.h"

#include "catalog/row_stamp.h"
#include "catalog/statistics.h"
#include "sql/plan/asof.h"

/* For fewer left rows, searching the table for each costs about as much as sorting it. */
#define LEFT_ROWS_MIN   100
/* The as-of join cannot spill, while the LATERAL join needs no memory. */
#define RIGHT_BYTES_MAX (64 << 20)
/* What the join keeps for each right row beside its values. */
#define ROW_EXTRA_BYTES 16

/* The right side, with all expressions over the columns of its scan. */
typedef struct Nearest {
    ExprList outputs; /* one for each of its columns */
    ExprList order;   /* the one key */
    bool is_descending;
    ExprList conditions;
    Plan *scan;
} Nearest;

static Plan *below_projections(Optimiser *o, Plan *plan, Nearest *n)
{
    for (; plan->kind == PLAN_PROJECT; plan = plan->children[0]) {
        U64Map *values = u64map_new(o->scope);

        for (uint32_t i = 0; i < plan->columns_count; i++)
            u64map_put(values, plan->columns[i].id, plan->project.exprs.data[i]);
        list_substitute(o, &n->outputs, values);
        list_substitute(o, &n->order, values);
    }
    return plan;
}

/* The files are compressed, so the widths of the values count too. */
static bool fits_in_memory(Optimiser *o, const Plan *scan)
{
    const Table *table = scan->scan.table;
    const TableSize *size = table_size(o, table);
    double share = o->env->planner.operator_kib * 1024.0, width = ROW_EXTRA_BYTES;

    for (uint32_t i = 0; i + scan->scan.with_key < scan->columns_count; i++) {
        uint32_t id = table_stored_column(table, scan->scan.column_at[i])->id;
        const ColumnStatistics *column = statistics_column(table->statistics, id);

        width += column ? column->width : 0;
    }
    double bytes = MAX(size->bytes, size->rows * width);
    return bytes <= RIGHT_BYTES_MAX && (share == 0 || bytes <= share);
}

static bool is_limit_one(const Plan *plan)
{
    const Expr *limit = plan->kind == PLAN_LIMIT ? plan->limit.limit : NULL;

    return limit && !plan->limit.offset && !plan->limit.with_ties && limit->kind == EXPR_CONST &&
           limit->type.oid == OID_INT8 && !limit->constant.is_null && limit->constant.int64 == 1;
}

static bool match_right_side(Optimiser *o, Plan *plan, Nearest *n)
{
    for (uint32_t i = 0; i < plan->columns_count; i++)
        array_push(o->scope, &n->outputs, plan_column_expr(o->scope, &plan->columns[i]));
    plan = below_projections(o, plan, n);
    if (!is_limit_one(plan))
        return false;
    plan = below_projections(o, plan->children[0], n);
    if (plan->kind != PLAN_SORT || plan->sort.keys_count != 1 || plan->sort.limit ||
        plan->sort.offset)
        return false;
    array_push(o->scope, &n->order, plan->sort.keys[0].expr);
    n->is_descending = plan->sort.keys[0].descending;
    plan = below_projections(o, plan->children[0], n);
    if (plan->kind != PLAN_FILTER)
        return false;
    n->conditions = plan->filter.conditions;
    n->scan = plan->children[0];
    return n->scan->kind == PLAN_SCAN && n->scan->scan.method == SCAN_METHOD_NONE &&
           !n->scan->scan.is_protected && !n->scan->scan.guard && !n->scan->scan.filters.count;
}

static bool are_harmless(const ExprList *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const Expr *expr = list->data[i];

        if (expr_can_fail(expr) || expr_is_volatile(expr) || expr_has_subquery(expr))
            return false;
    }
    return true;
}

/* Whether an index begins with an expression, or with a column that the conditions read. */
static bool may_use_index(Optimiser *o, const Nearest *n)
{
    const Table *table = n->scan->scan.table;
    IdSet read = {0};

    for (uint32_t i = 0; i < n->conditions.count; i++)
        idset_add_expr(o->scope, &read, n->conditions.data[i]);
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        uint32_t first = table->indexes[i]->columns[0].column;

        for (uint32_t k = 0; k < n->scan->columns_count - n->scan->scan.with_key; k++) {
            uint32_t at = n->scan->scan.column_at[k];

            if (first == UINT32_MAX ||
                (at < table->columns_count && table->columns[at].id == first &&
                 idset_has(&read, n->scan->columns[k].id)))
                return true;
        }
    }
    return false;
}

/* The scan's columns, and those of `right` that are computed from them; NULL if they need more. */
static Plan *all_right_rows(Optimiser *o, const Plan *right, const Nearest *n)
{
    IdSet scanned = idset_of_plan(o->scope, n->scan);
    Plan *plan = plan_new(o->scope, PLAN_PROJECT, n->scan->columns_count + right->columns_count);

    plan->children[0] = n->scan;
    plan->columns_count = 0;
    for (uint32_t i = 0; i < n->scan->columns_count; i++) {
        plan->columns[plan->columns_count++] = n->scan->columns[i];
        array_push(o->scope, &plan->project.exprs,
                   plan_column_expr(o->scope, &n->scan->columns[i]));
    }
    for (uint32_t i = 0; i < right->columns_count; i++) {
        IdSet used = idset_of_expr(o->scope, n->outputs.data[i]);

        if (!idset_within(&used, &scanned))
            return NULL;
        if (idset_has(&scanned, right->columns[i].id))
            continue;
        plan->columns[plan->columns_count++] = right->columns[i];
        array_push(o->scope, &plan->project.exprs, n->outputs.data[i]);
    }
    return plan;
}

/* Whether the nearest row is the first in the order that the query asks for. */
static bool agrees_with_order(const JoinPlan *join, const Nearest *n)
{
    const Expr *key = array_last(&join->right_keys), *order = n->order.data[0];
    bool is_widened = key->kind == EXPR_CAST && key->type.oid == OID_INT8 &&
                      (order->type.oid == OID_INT2 || order->type.oid == OID_INT4);

    return expr_equal(is_widened ? key->args[0] : key, order) &&
           n->is_descending == (join->match == ASOF_GE || join->match == ASOF_GT);
}

static bool is_candidate(const Optimiser *o, const Plan *plan)
{
    if (plan->kind != PLAN_JOIN || !plan->join.dependent || paths_are_off(o) ||
        (plan->join.type != JOIN_INNER && plan->join.type != JOIN_LEFT) ||
        !o->statement->reads_only || o->may_change_settings)
        return false;
    for (uint32_t i = 0; i < plan->join.conditions.count; i++) {
        if (!expr_is_true(plan->join.conditions.data[i]))
            return false;
    }
    return plan->children[0]->rows_estimate >= LEFT_ROWS_MIN;
}

Status lateral_as_asof_join(Optimiser *o, Plan *plan)
{
    Status st = OK;
    Nearest n = {0};
    Expr *culprit;

    if (!is_candidate(o, plan) || !match_right_side(o, plan->children[1], &n) ||
        !are_harmless(&n.outputs) || !are_harmless(&n.conditions) || may_use_index(o, &n) ||
        !fits_in_memory(o, n.scan))
        return OK;
    Plan *join = plan_new(o->scope, PLAN_JOIN, 0);

    join->children[0] = plan->children[0];
    join->children[1] = all_right_rows(o, plan->children[1], &n);
    join->join = (JoinPlan){.type = plan->join.type, .conditions = n.conditions};
    if (join->children[1] == NULL || plan_make_asof(o->scope, join, &culprit) != ASOF_VALID ||
        !agrees_with_order(&join->join, &n))
        return OK;
    TRY(push_conditions(o, &join->children[1], &(ExprList){0}));
    join_set_columns(o, join);
    estimate_node(o, join);
    join_set_columns(o, plan);
    plan->kind = PLAN_PROJECT;
    plan->project.exprs = (ExprList){0};
    for (uint32_t i = 0; i < plan->columns_count; i++)
        array_push(o->scope, &plan->project.exprs, plan_column_expr(o->scope, &plan->columns[i]));
    plan->children[0] = join;
    plan->children[1] = NULL;
done:
    return st;
}
