// SPDX-License-Identifier: Apache-2.0
//
// The operands become the statement's result columns, so they may hold subqueries and calls that
// need a snapshot. See assignment.h.
#include "exec/eval/assignment.h"

/* Of a plan that computes one row from no table; else NULL. */
static ExprList *row_exprs(Plan *plan)
{
    const Plan *source = plan->kind == PLAN_PROJECT ? plan->children[0] : plan;

    if (source->kind != PLAN_VALUES || source->values.rows_count != 1)
        return NULL;
    return source == plan ? plan->values.rows : &plan->project.exprs;
}

static void search_plan(SplitAssignment *split, Plan *plan);

static bool search_node(void *arg, Expr *expr)
{
    SplitAssignment *split = arg;

    split->is_read |= expr->kind == EXPR_PARAM && expr->param.at == split->param;
    if (expr->kind == EXPR_SUBQUERY)
        search_plan(split, expr->subquery.plan);
    return !split->is_read;
}

static void search_expr(void *split, Expr **expr)
{
    expr_walk(*expr, search_node, split);
}

static void search_plan(SplitAssignment *split, Plan *plan)
{
    plan_each_expr(plan, search_expr, split);
    for (int i = 0; i < 2 && plan->children[i]; i++)
        search_plan(split, plan->children[i]);
}

static void replace_columns(PlannedStatement *statement, const ExprList *exprs)
{
    Scope *scope = statement->scope;
    PlanColumn *columns = scope_new_array(scope, PlanColumn, exprs->count);

    for (uint32_t i = 0; i < exprs->count; i++)
        columns[i] = (PlanColumn){statement->columns_next++, exprs->data[i]->type, "operand"};
    statement->plan->columns = columns;
    statement->plan->columns_count = statement->result_columns_count = exprs->count;
    statement->result_columns = memcpy(scope_new_array(scope, PlanColumn, exprs->count), columns,
                                       exprs->count * sizeof *columns);
    statement->result_tables = scope_new_array(scope, Oid, exprs->count);
    statement->result_attnums = scope_new_array(scope, int16_t, exprs->count);
    statement->result_domains = statement->result_collations = NULL;
}

SplitAssignment assignment_split(PlannedStatement *statement, const VariableRefs *refs,
                                 uint32_t slot, Str field)
{
    ExprList *exprs = row_exprs(statement->plan), operands;
    SplitAssignment split = {0};

    while (split.param < refs->count && (refs->data[split.param].slot != slot ||
                                         !str_equal(refs->data[split.param].field, field)))
        split.param++;
    if (exprs == NULL || exprs->count != 1 || split.param == refs->count)
        return split;
    split.change = cell_change_new(statement->scope, exprs->data[0], split.param, &operands);
    if (split.change == NULL)
        return split;
    *exprs = operands;
    replace_columns(statement, exprs);
    search_plan(&split, statement->plan);
    return split;
}
