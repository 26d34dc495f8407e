// SPDX-License-Identifier: Apache-2.0
//
// Making plan nodes, visiting the expressions they hold, and finding the columns that a subtree
// takes from outside. Called by one thread while a statement is planned.
#include "sql/plan/plan.h"

#include "sql/plan/idset.h"
#include "sql/plan/nearest.h"
#include "sql/plan/partition.h"
#include "sql/plan/published.h"
#include "sql/plan/recheck.h"
#include "sql/plan/term_plan.h"

typedef void (*VisitExpr)(void *arg, Expr **expr);

Plan *plan_new(Scope *scope, PlanKind kind, uint32_t columns_count)
{
    Plan *plan = scope_new(scope, Plan);

    plan->kind = kind;
    plan->columns_count = columns_count;
    if (columns_count > 0)
        plan->columns = scope_new_array(scope, PlanColumn, columns_count);
    return plan;
}

// --- expressions of a node ---------------------------------------------------------------------

static void each_one(Expr **expr, VisitExpr visit, void *arg)
{
    if (*expr)
        visit(arg, expr);
}

static void each_in(Expr **items, uint32_t count, VisitExpr visit, void *arg)
{
    for (uint32_t i = 0; i < count; i++)
        each_one(&items[i], visit, arg);
}

static void each_in_list(ExprList *list, VisitExpr visit, void *arg)
{
    each_in(list->data, list->count, visit, arg);
}

static void each_key(SortKey *keys, uint32_t count, VisitExpr visit, void *arg)
{
    for (uint32_t i = 0; i < count; i++)
        each_one(&keys[i].expr, visit, arg);
}

void plan_each_bound(ScanPlan *scan, VisitExpr visit, void *arg)
{
    key_bounds_each_expr(&scan->bounds, visit, arg);
    for (uint32_t i = 0; i < scan->branches.count; i++) {
        key_bounds_each_expr(&scan->branches.data[i].bounds, visit, arg);
        each_one(&scan->branches.data[i].matches_all, visit, arg);
    }
    for (uint32_t i = 0; scan->rivals && i < scan->rivals->branches.count; i++)
        key_bounds_each_expr(&scan->rivals->branches.data[i].bounds, visit, arg);
}

static void each_operand(TermPlan *terms, VisitExpr visit, void *arg)
{
    each_one(&terms->operand, visit, arg);
    if (terms->bounds)
        key_bounds_each_expr(terms->bounds, visit, arg);
    if (terms->nearest)
        each_one(&terms->nearest->count, visit, arg);
    for (uint32_t i = 0; i < terms->parts.count; i++)
        each_operand(terms->parts.data[i], visit, arg);
}

/* What else is evaluated before the scan begins: its guard, and the operands of its terms. */
void plan_each_guard(ScanPlan *scan, VisitExpr visit, void *arg)
{
    each_one(&scan->guard, visit, arg);
    if (scan->terms)
        each_operand((TermPlan *)scan->terms, visit, arg);
}

static void each_of_join(JoinPlan *join, VisitExpr visit, void *arg)
{
    each_in_list(&join->conditions, visit, arg);
    each_in_list(&join->left_keys, visit, arg);
    each_in_list(&join->right_keys, visit, arg);
    each_in_list(&join->residual, visit, arg);
}

static void each_of_window(WindowPlan *window, VisitExpr visit, void *arg)
{
    each_key(window->keys, window->keys_count, visit, arg);
    for (uint32_t i = 0; i < window->frames_count; i++) {
        each_one(&window->frames[i].start_offset, visit, arg);
        each_one(&window->frames[i].end_offset, visit, arg);
    }
    each_in_list(&window->calls, visit, arg);
}

static void each_of_recheck(Recheck *recheck, VisitExpr visit, void *arg)
{
    for (uint32_t i = 0; recheck && i < recheck->steps.count; i++) {
        each_one(&recheck->steps.data[i].column, visit, arg);
        each_one(&recheck->steps.data[i].value, visit, arg);
    }
}

static void each_of_modify(ModifyPlan *modify, VisitExpr visit, void *arg)
{
    for (uint32_t i = 0; i < modify->checks_count; i++)
        each_one(&modify->checks[i].expr, visit, arg);
    for (uint32_t i = 0; i < modify->actions_count; i++) { /* policies may hold subqueries */
        ModifyPlan *action = modify->actions[i].modify;
        for (uint32_t k = 0; action && k < action->checks_count && action->checks[k].policy; k++)
            each_one(&action->checks[k].expr, visit, arg);
    }
    for (uint32_t i = 0; i < modify->table->indexes_count; i++) {
        if (modify->index_exprs && modify->index_exprs[i])
            each_in(modify->index_exprs[i], modify->table->indexes[i]->columns_count, visit, arg);
        if (modify->index_predicates)
            each_one(&modify->index_predicates[i], visit, arg);
    }
    if (modify->published)
        each_in_list(&modify->published->filters, visit, arg);
    if (modify->conflict) {
        each_in_list(&modify->conflict->new_row, visit, arg);
        each_one(&modify->conflict->where, visit, arg);
    }
    each_in_list(&modify->returning, visit, arg);
    each_of_recheck(modify->recheck, visit, arg);
}

void plan_each_expr(Plan *plan, VisitExpr visit, void *arg)
{
    switch (plan->kind) {
    case PLAN_SCAN:
        each_in_list(&plan->scan.filters, visit, arg);
        if (plan->scan.rivals)
            each_in_list(&plan->scan.rivals->rechecks, visit, arg);
        if (scan_sweep(&plan->scan))
            visit(arg, &scan_sweep(&plan->scan)->point);
        plan_each_bound(&plan->scan, visit, arg);
        plan_each_guard(&plan->scan, visit, arg);
        break;
    case PLAN_VIRTUAL:
        each_in_list(&plan->virtual_table.filters, visit, arg);
        each_one(&plan->virtual_table.key, visit, arg);
        break;
    case PLAN_FUNCTION: each_one(&plan->function.call, visit, arg); break;
    case PLAN_VALUES:
        for (uint32_t i = 0; i < plan->values.rows_count; i++)
            each_in_list(&plan->values.rows[i], visit, arg);
        break;
    case PLAN_FILTER: each_in_list(&plan->filter.conditions, visit, arg); break;
    case PLAN_PROJECT: each_in_list(&plan->project.exprs, visit, arg); break;
    case PLAN_PROJECT_SET: each_in_list(&plan->project_set.exprs, visit, arg); break;
    case PLAN_ASOF_JOIN:
    case PLAN_JOIN: each_of_join(&plan->join, visit, arg); break;
    case PLAN_AGGREGATE:
        each_in_list(&plan->aggregate.groups, visit, arg);
        each_in_list(&plan->aggregate.aggs, visit, arg);
        break;
    case PLAN_DISTINCT: each_in_list(&plan->distinct.on, visit, arg); break;
    case PLAN_SORT:
        each_key(plan->sort.keys, plan->sort.keys_count, visit, arg);
        each_one(&plan->sort.limit, visit, arg);
        each_one(&plan->sort.offset, visit, arg);
        break;
    case PLAN_LIMIT:
        each_key(plan->limit.keys, plan->limit.keys_count, visit, arg);
        each_one(&plan->limit.limit, visit, arg);
        each_one(&plan->limit.offset, visit, arg);
        break;
    case PLAN_EXCHANGE: each_in_list(&plan->exchange.keys, visit, arg); break;
    case PLAN_WINDOW: each_of_window(&plan->window, visit, arg); break;
    case PLAN_MODIFY: each_of_modify(&plan->modify, visit, arg); break;
    case PLAN_LOCK_ROWS: each_of_recheck(plan->lock_rows.recheck, visit, arg); break;
    case PLAN_ROWS:
    case PLAN_SETOP:
    case PLAN_CTE:
    case PLAN_CTE_REF:
    case PLAN_RECURSIVE: break;
    }
}

// --- columns from outside ----------------------------------------------------------------------

typedef struct OuterSearch {
    Scope *scope;
    IdSet made;
    ColumnList used; /* in the order met, repeats included */
} OuterSearch;

static void search_plan(OuterSearch *search, Plan *plan);

static bool search_node(void *arg, Expr *expr)
{
    OuterSearch *search = arg;

    if (expr->kind == EXPR_COLUMN)
        array_push(search->scope, &search->used, expr->column.id);
    else if (expr->kind == EXPR_SUBQUERY)
        search_plan(search, expr->subquery.plan);
    return true;
}

static void search_expr(void *arg, Expr **expr)
{
    expr_walk(*expr, search_node, arg);
}

static void mark_made(OuterSearch *search, ColumnId id)
{
    if (id != 0)
        idset_add(search->scope, &search->made, id);
}

static void search_plan(OuterSearch *search, Plan *plan)
{
    for (uint32_t i = 0; i < plan->columns_count; i++)
        mark_made(search, plan->columns[i].id);
    if (plan->kind == PLAN_JOIN)
        mark_made(search, plan->join.mark);
    for (uint32_t i = 0; plan->kind == PLAN_MODIFY && i < plan->modify.returned_count; i++)
        mark_made(search, plan->modify.returned[i].id);
    if (plan->kind == PLAN_MODIFY && plan->modify.conflict && plan->modify.conflict->do_update) {
        mark_made(search, plan->modify.conflict->stamp);
        for (uint32_t i = 0; i < plan->modify.table->columns_count; i++) {
            mark_made(search, plan->modify.conflict->existing[i]);
            mark_made(search, plan->modify.conflict->excluded[i]);
        }
    }
    plan_each_expr(plan, search_expr, search);
    for (int i = 0; i < 2; i++) {
        if (plan->children[i])
            search_plan(search, plan->children[i]);
    }
}

void plan_outer_columns(Scope *scope, const Plan *plan, ColumnList *out)
{
    OuterSearch search = {.scope = scope};

    search_plan(&search, (Plan *)plan);
    for (uint32_t i = 0; i < search.used.count; i++) {
        ColumnId id = search.used.data[i];
        if (idset_has(&search.made, id))
            continue;
        mark_made(&search, id);
        array_push(scope, out, id);
    }
}

SqlType *plan_column_types(Scope *scope, const Plan *plan)
{
    SqlType *types = scope_new_array(scope, SqlType, plan->columns_count + 1);

    for (uint32_t i = 0; i < plan->columns_count; i++)
        types[i] = plan->columns[i].type;
    return types;
}

/* A projection that a later pass put between two unions would hide the order of the lower one's
 * arms. */
static bool has_plain_arms(const Plan *plan)
{
    if (plan_is_merged(plan))
        return has_plain_arms(plan->children[0]) && has_plain_arms(plan->children[1]);
    while (plan->kind == PLAN_PROJECT)
        plan = plan->children[0];
    return !plan_is_merged(plan);
}

bool plan_merges_arms(const Plan *sort)
{
    return sort->sort.has_sorted_arms && has_plain_arms(sort->children[0]);
}
