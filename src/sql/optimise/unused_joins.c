// SPDX-License-Identifier: Apache-2.0
//
// One walk from the top collects the columns in use, so a join that only served a removed one goes
// too. A removed join becomes a projection that gives NULL for its right side's columns, which
// prune.c then drops. See unused_joins.h.
#include "sql/optimise/unused_joins.h"

#include "sql/plan/effects.h"
#include "sql/plan/partition.h"
#include "sql/plan/row_order.h"

typedef struct Walk {
    Optimiser *o;
    IdSet used;
} Walk;

static void visit(Walk *walk, Plan *plan, bool uses_all);

static bool visit_subquery(void *arg, Expr *expr)
{
    if (expr->kind == EXPR_SUBQUERY)
        visit(arg, expr->subquery.plan, true);
    return true;
}

static void note_expr(void *arg, Expr **expr)
{
    Walk *walk = arg;

    idset_add_expr(walk->o->scope, &walk->used, *expr);
    expr_walk(*expr, visit_subquery, walk);
}

/* Whether values that differ in the one type also differ when they are compared with the other. */
static bool keeps_apart(Oid inner, Oid outer)
{
    bool are_integers = (inner == OID_INT2 || inner == OID_INT4 || inner == OID_INT8) &&
                        (outer == OID_INT2 || outer == OID_INT4 || outer == OID_INT8);
    bool are_texts =
        (inner == OID_TEXT || inner == OID_VARCHAR) && (outer == OID_TEXT || outer == OID_VARCHAR);

    return inner == outer || are_integers || are_texts;
}

static bool has_position(const Plan *scan, uint32_t position, const IdSet *columns)
{
    for (uint32_t i = 0; i + scan->scan.with_key < scan->columns_count; i++) {
        if (scan->scan.column_at[i] == position && idset_has(columns, scan->columns[i].id))
            return true;
    }
    return false;
}

/* Whether the values of these columns determine the partition, at every level above the leaf. */
static bool has_partition_keys(const Plan *scan, const IdSet *columns)
{
    for (const ScanPartition *level = scan->scan.partition; level; level = level->above) {
        if (level->surveyed)
            return false;
        for (uint32_t i = 0; i < level->key->columns_count; i++) {
            const Expr *key = level->keys[i];
            if (key->kind != EXPR_PARAM || !has_position(scan, key->param.at, columns))
                return false;
        }
    }
    return scan->scan.partition != NULL;
}

/* The columns of an input that a projection or a union passes on as one of `columns`. */
static IdSet input_columns(Scope *scope, const Plan *plan, const Plan *input, const IdSet *columns)
{
    IdSet found = {0};

    for (uint32_t i = 0; i < plan->columns_count; i++) {
        if (!idset_has(columns, plan->columns[i].id))
            continue;
        if (plan->kind == PLAN_SETOP)
            idset_add(scope, &found, input->columns[i].id);
        else if (plan->project.exprs.data[i]->kind == EXPR_COLUMN)
            idset_add(scope, &found, plan->project.exprs.data[i]->column.id);
    }
    return found;
}

/* Whether a unique index of the table has only these columns. Unlike a key, it may allow NULLs. Of
   a partitioned table, each partition needs one, and equal values must lie in one partition. */
static bool has_unique_index(Scope *scope, const Plan *plan, const IdSet *columns, bool is_arm)
{
    while (plan->kind == PLAN_FILTER || (plan->kind == PLAN_LIMIT && plan->limit.is_barrier))
        plan = plan->children[0];
    if (plan->kind == PLAN_SCAN)
        return scan_is_unique_unless_null(plan, columns) &&
               (!is_arm || has_partition_keys(plan, columns));
    bool is_union = plan->kind == PLAN_SETOP && plan->setop.of_partitions;

    if (!is_union && (plan->kind != PLAN_PROJECT || plan->children[0] == NULL))
        return false;
    for (int i = 0; i < (is_union ? 2 : 1); i++) {
        IdSet below = input_columns(scope, plan, plan->children[i], columns);
        if (!has_unique_index(scope, plan->children[i], &below, is_arm || is_union))
            return false;
    }
    return true;
}

static bool is_unused(const Walk *walk, const Plan *plan)
{
    Optimiser *o = walk->o;
    const Plan *right = plan->children[1];
    IdSet own = idset_of_plan(o->scope, right), matched = {0}, equal = {0};

    if (idset_overlaps(&own, &walk->used))
        return false;
    for (uint32_t i = 0; i < plan->join.conditions.count; i++) {
        Expr *condition = plan->join.conditions.data[i], *inner, *outer;
        if (!condition_separates(o, condition, &own, &inner, &outer))
            continue;
        inner = expr_without_text_cast(inner);
        if (inner->kind != EXPR_COLUMN || !keeps_apart(inner->type.oid, outer->type.oid))
            continue;
        idset_add(o->scope, &matched, inner->column.id);
        if (condition->kind != EXPR_DISTINCT)
            idset_add(o->scope, &equal, inner->column.id);
    }
    return (plan_is_unique(o, right, &matched) ||
            has_unique_index(o->scope, right, &equal, false)) &&
           !node_is_volatile(plan) && !plan_is_volatile(right);
}

static void drop_right_side(Optimiser *o, Plan *plan)
{
    IdSet right = idset_of_plan(o->scope, plan->children[1]);
    ExprList exprs = {0};

    for (uint32_t i = 0; i < plan->columns_count; i++) {
        const PlanColumn *column = &plan->columns[i];
        array_push(o->scope, &exprs,
                   idset_has(&right, column->id) ? expr_null(o->scope, column->type)
                                                 : plan_column_expr(o->scope, column));
    }
    plan->kind = PLAN_PROJECT;
    plan->project.exprs = exprs;
    plan->children[1] = NULL;
}

/* An expression whose value nobody reads must still see its columns if it can have effects. */
static void note_projection(Walk *walk, Plan *plan)
{
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        Expr **expr = &plan->project.exprs.data[i];
        if (idset_has(&walk->used, plan->columns[i].id) || expr_is_volatile(*expr) ||
            expr_has_subquery(*expr) || expr_is_costly(*expr))
            note_expr(walk, expr);
    }
}

static void visit(Walk *walk, Plan *plan, bool uses_all)
{
    for (uint32_t i = 0; uses_all && i < plan->columns_count; i++)
        idset_add(walk->o->scope, &walk->used, plan->columns[i].id);
    if (plan->kind == PLAN_JOIN && plan->join.type == JOIN_LEFT && is_unused(walk, plan))
        drop_right_side(walk->o, plan);
    if (plan->kind == PLAN_PROJECT)
        note_projection(walk, plan);
    else
        plan_each_expr(plan, note_expr, walk);
    for (int i = 1; i >= 0; i--) { /* a lateral right side uses columns of the left */
        bool passes_on = plan->kind == PLAN_CTE && i == 1;
        if (plan->children[i])
            visit(walk, plan->children[i], !passes_on && !plan_names_its_inputs(plan));
    }
}

void drop_unused_joins(Optimiser *o, Plan *plan)
{
    visit(&(Walk){.o = o}, plan, true);
}
