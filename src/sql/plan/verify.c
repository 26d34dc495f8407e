// SPDX-License-Identifier: Apache-2.0
//
// Walks a plan with the set of columns that its expressions can see, and checks each node against
// its children. See verify.h.
#include "sql/plan/verify.h"

#include "base/map.h"
#include "sql/plan/collation_key.h"

typedef struct Sight {
    uint32_t count; /* of the nodes in sight that have the column */
    SqlType type;
} Sight;

typedef struct Verifier {
    Scope *scope;
    const char *fault;
    ARRAY(Sight) columns; /* by ColumnId */
    U64Map *subqueries;   /* plans that have been checked */
    U64Map *ctes;         /* id -> the Plan whose columns its references have */
    bool in_modify;       /* expressions also see rows that are no node's output */
} Verifier;

static void verify_plan(Verifier *v, const Plan *plan);

#define EXPECT(v, holds, ...)                                   \
    do {                                                        \
        if (!(holds) && (v)->fault == NULL)                     \
            (v)->fault = scope_printf((v)->scope, __VA_ARGS__); \
    } while (0)

Status plan_broken(Ctx *ctx, const char *step, const char *fault)
{
    error_raise(ctx, E_INTERNAL, "invalid plan after %s: %s", step, fault);
    error_hint(ctx, "This is a bug. The query may work with dbaspot.optimiser = off.");
    return E_INTERNAL;
}

/* A typmod matters where it decides how a value is held or printed. */
static bool same_form(SqlType a, SqlType b)
{
    if (a.oid != b.oid)
        return false;
    if (a.oid == OID_NUMERIC && (type_is_scaled(a) || type_is_scaled(b)))
        return type_phys(a) == type_phys(b) && type_numeric_scale(a) == type_numeric_scale(b);
    return true;
}

// --- the output ----------------------------------------------------------------------------------

PlanOutput plan_output(Scope *scope, const Plan *plan)
{
    PlanColumn *columns = scope_new_array(scope, PlanColumn, plan->columns_count + 1);

    for (uint32_t i = 0; i < plan->columns_count; i++)
        columns[i] = plan->columns[i];
    return (PlanOutput){columns, plan->columns_count};
}

/* PLAN-3. A column's collation belongs to its id, so equal ids mean equal collations. */
Status plan_verify_output(Ctx *ctx, const PlannedStatement *statement, PlanOutput bound,
                          const char *step)
{
    const Plan *plan = statement->plan;

    if (plan->columns_count != bound.count || bound.count < statement->result_columns_count)
        return plan_broken(ctx, step, "the number of output columns has changed");
    for (uint32_t i = 0; i < bound.count; i++) {
        const PlanColumn *column = &plan->columns[i];
        const PlanColumn *result =
            i < statement->result_columns_count ? &statement->result_columns[i] : column;
        if (column->id != bound.columns[i].id || column->id != result->id)
            return plan_broken(ctx, step, "an output column has been replaced or moved");
        if (!type_equal(column->type, bound.columns[i].type) ||
            column->type.oid != result->type.oid)
            return plan_broken(ctx, step, "the type of an output column has changed");
    }
    return OK;
}

// --- expressions ---------------------------------------------------------------------------------

static void show(Verifier *v, const Plan *plan)
{
    for (uint32_t i = 0; plan && i < plan->columns_count; i++) {
        const PlanColumn *column = &plan->columns[i];
        while (v->columns.count <= column->id)
            array_push(v->scope, &v->columns, (Sight){0});
        v->columns.data[column->id].count++;
        v->columns.data[column->id].type = column->type;
    }
}

static void hide(Verifier *v, const Plan *plan)
{
    for (uint32_t i = 0; plan && i < plan->columns_count; i++)
        v->columns.data[plan->columns[i].id].count--;
}

static const Sight *sight_of(const Verifier *v, ColumnId id)
{
    return id < v->columns.count && v->columns.data[id].count ? &v->columns.data[id] : NULL;
}

/* PLAN-2 */
static void verify_reference(Verifier *v, ColumnId id, SqlType type, const char *name)
{
    const Sight *sight = sight_of(v, id);

    name = name ? name : "?";
    EXPECT(v, sight || v->in_modify, "column %u (%s) is made nowhere below its use", id, name);
    EXPECT(v, !sight || same_form(sight->type, type), "column %u (%s) is %s, but is used as %s", id,
           name, type_format(v->scope, sight->type), type_format(v->scope, type));
}

static void verify_subquery(Verifier *v, const Expr *expr)
{
    const Plan *plan = expr->subquery.plan;

    if (u64map_get(v->subqueries, (uintptr_t)plan) == NULL) {
        u64map_put(v->subqueries, (uintptr_t)plan, v);
        verify_plan(v, plan);
    }
    if (expr->subquery.kind == SUBQUERY_EXISTS)
        return;
    for (uint32_t i = 0; i < expr->subquery.outputs_count; i++) {
        uint32_t at = 0;
        while (at < plan->columns_count && plan->columns[at].id != expr->subquery.outputs[i])
            at++;
        EXPECT(v, at < plan->columns_count, "a subquery has lost an output column");
        EXPECT(v,
               at == plan->columns_count || expr->subquery.kind != SUBQUERY_SCALAR ||
                   same_form(plan->columns[at].type, expr->type),
               "a scalar subquery differs in type from its column");
    }
}

static void verify_arguments(Verifier *v, const Expr *expr, uint32_t first, uint32_t step,
                             SqlType type)
{
    for (uint32_t i = first; i < expr->args_count; i += step)
        EXPECT(v, same_form(expr->args[i]->type, type), "an operand is %s instead of %s",
               type_format(v->scope, expr->args[i]->type), type_format(v->scope, type));
}

/* Collation keys have an order only among those of the same collation. */
static void verify_collations(Verifier *v, const Expr *expr)
{
    Str first = {0};

    for (uint32_t i = 0; expr->func.op && i < expr->args_count; i++) {
        Str order = collation_key_order(expr->args[i]);
        EXPECT(v, !first.len || !order.len || str_equal(first, order),
               "values are compared under two collations");
        first = order.len ? order : first;
    }
}

static bool verify_node(void *arg, Expr *expr)
{
    Verifier *v = arg;

    switch (expr->kind) {
    case EXPR_COLUMN: verify_reference(v, expr->column.id, expr->type, expr->column.name); break;
    case EXPR_SUBQUERY: verify_subquery(v, expr); break;
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_NOT: verify_arguments(v, expr, 0, 1, sql_type(OID_BOOL)); break;
    case EXPR_CASE:
        verify_arguments(v, expr, 1, 2, expr->type);
        verify_arguments(v, expr, expr->args_count - 1, 1, expr->type);
        break;
    case EXPR_COALESCE:
    case EXPR_GREATEST:
    case EXPR_LEAST: verify_arguments(v, expr, 0, 1, expr->type); break;
    case EXPR_FUNC:
    case EXPR_ANY: verify_collations(v, expr); break;
    default: break;
    }
    return v->fault == NULL;
}

static void verify_expr(void *arg, Expr **expr)
{
    expr_walk(*expr, verify_node, arg);
}

// --- nodes: PLAN-4 -------------------------------------------------------------------------------

static void verify_conditions(Verifier *v, const ExprList *conditions)
{
    for (uint32_t i = 0; i < conditions->count; i++)
        EXPECT(v, conditions->data[i]->type.oid == OID_BOOL, "a condition is not boolean");
}

/* The first `count` columns come from a child. */
static void verify_passed(Verifier *v, const Plan *plan, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        verify_reference(v, plan->columns[i].id, plan->columns[i].type, plan->columns[i].name);
}

/* The node passes on its child's batches as they are. */
static void verify_same_columns(Verifier *v, const Plan *plan, const Plan *child)
{
    EXPECT(v, plan->columns_count == child->columns_count, "a node changes the number of columns");
    for (uint32_t i = 0; !v->fault && i < plan->columns_count; i++)
        EXPECT(v,
               plan->columns[i].id == child->columns[i].id &&
                   same_form(plan->columns[i].type, child->columns[i].type),
               "a node changes its child's column %u", i + 1);
}

static void verify_positional(Verifier *v, const Plan *plan, const Plan *input)
{
    EXPECT(v, plan->columns_count == input->columns_count, "inputs differ in number of columns");
    for (uint32_t i = 0; !v->fault && i < plan->columns_count; i++)
        EXPECT(v, same_form(plan->columns[i].type, input->columns[i].type),
               "inputs differ in the type of column %u", i + 1);
}

/* The expressions compute the columns from `first` on. */
static void verify_computed(Verifier *v, const Plan *plan, uint32_t first, const ExprList *exprs)
{
    EXPECT(v, first + exprs->count <= plan->columns_count, "a node has too few columns");
    for (uint32_t i = 0; !v->fault && i < exprs->count; i++) {
        const PlanColumn *column = &plan->columns[first + i];
        EXPECT(v, same_form(column->type, exprs->data[i]->type),
               "column %u is %s, but is computed as %s", column->id,
               type_format(v->scope, column->type), type_format(v->scope, exprs->data[i]->type));
    }
}

static void verify_row(Verifier *v, const Plan *plan, const ExprList *exprs)
{
    EXPECT(v, exprs->count == plan->columns_count, "a column has no expression");
    verify_computed(v, plan, 0, exprs);
}

static void verify_join(Verifier *v, const Plan *plan)
{
    const JoinPlan *join = &plan->join;
    bool hides_right = join->type == JOIN_SEMI || join->type == JOIN_ANTI ||
                       join->type == JOIN_ANTI_NULL || join->type == JOIN_MARK;

    verify_conditions(v, &join->conditions);
    verify_conditions(v, &join->residual);
    EXPECT(v, join->left_keys.count == join->right_keys.count, "a join key has no counterpart");
    if (hides_right)
        hide(v, plan->children[1]);
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        const PlanColumn *column = &plan->columns[i];
        if (join->type != JOIN_MARK || column->id != join->mark)
            verify_reference(v, column->id, column->type, column->name);
    }
    if (hides_right)
        show(v, plan->children[1]);
}

static void verify_shape(Verifier *v, const Plan *plan)
{
    const Plan *child = plan->children[0], *common;

    switch (plan->kind) {
    case PLAN_SCAN: verify_conditions(v, &plan->scan.filters); break;
    case PLAN_VALUES:
        for (uint32_t i = 0; i < plan->values.rows_count; i++)
            verify_row(v, plan, &plan->values.rows[i]);
        break;
    case PLAN_FILTER:
        verify_conditions(v, &plan->filter.conditions);
        verify_passed(v, plan, plan->columns_count);
        break;
    case PLAN_DISTINCT:
    case PLAN_SORT:
    case PLAN_LIMIT:
    case PLAN_LOCK_ROWS:
    case PLAN_EXCHANGE: verify_same_columns(v, plan, child); break;
    case PLAN_PROJECT: verify_row(v, plan, &plan->project.exprs); break;
    case PLAN_PROJECT_SET: verify_row(v, plan, &plan->project_set.exprs); break;
    case PLAN_ASOF_JOIN:
    case PLAN_JOIN: verify_join(v, plan); break;
    case PLAN_AGGREGATE:
        verify_computed(v, plan, 0, &plan->aggregate.groups);
        verify_computed(v, plan, plan->aggregate.groups.count, &plan->aggregate.aggs);
        break;
    case PLAN_WINDOW:
        verify_computed(v, plan, child->columns_count, &plan->window.calls);
        verify_passed(v, plan, MIN(child->columns_count, plan->columns_count));
        break;
    case PLAN_SETOP:
    case PLAN_RECURSIVE:
        verify_positional(v, plan, child);
        verify_positional(v, plan, plan->children[1]);
        break;
    case PLAN_CTE: verify_same_columns(v, plan, plan->children[1]); break;
    case PLAN_CTE_REF:
        common = u64map_get(v->ctes, plan->cte.id);
        EXPECT(v, common, "the common table expression %s is not in sight", plan->cte.name);
        if (common)
            verify_positional(v, plan, common);
        break;
    case PLAN_MODIFY: verify_row(v, plan, &plan->modify.returning); break;
    case PLAN_VIRTUAL:
    case PLAN_FUNCTION:
    case PLAN_ROWS: break;
    }
}

static int children_count(PlanKind kind)
{
    switch (kind) {
    case PLAN_SCAN:
    case PLAN_VIRTUAL:
    case PLAN_FUNCTION:
    case PLAN_VALUES:
    case PLAN_ROWS:
    case PLAN_CTE_REF: return 0;
    case PLAN_ASOF_JOIN:
    case PLAN_JOIN:
    case PLAN_SETOP:
    case PLAN_CTE:
    case PLAN_RECURSIVE: return 2;
    default: return 1;
    }
}

static void verify_children(Verifier *v, const Plan *plan)
{
    const Plan *left = plan->children[0], *right = plan->children[1];
    bool sees_left =
        plan->kind == PLAN_JOIN && (plan->join.dependent || plan->join.method == JOIN_INDEX);

    if (left)
        verify_plan(v, left);
    if (plan->kind == PLAN_CTE || plan->kind == PLAN_RECURSIVE)
        u64map_put(v->ctes, plan->cte.id, (void *)left);
    show(v, sees_left ? left : NULL);
    if (right)
        verify_plan(v, right);
    hide(v, sees_left ? left : NULL);
}

static void verify_plan(Verifier *v, const Plan *plan)
{
    int children = children_count(plan->kind);
    bool in_modify = v->in_modify;

    EXPECT(v, !plan->children[0] == (children < 1) && !plan->children[1] == (children < 2),
           "a node has the wrong number of children");
    for (uint32_t i = 0; i < plan->columns_count; i++)
        EXPECT(v, plan->columns[i].id != 0, "a column has no id");
    if (v->fault == NULL)
        verify_children(v, plan);
    if (v->fault)
        return;
    /* The filters of a scan see its own columns. */
    const Plan *input =
        plan->kind == PLAN_SCAN || plan->kind == PLAN_VIRTUAL ? plan : plan->children[0];
    show(v, input);
    show(v, plan->children[1]);
    verify_shape(v, plan);
    v->in_modify |= plan->kind == PLAN_MODIFY;
    plan_each_expr((Plan *)plan, verify_expr, v);
    v->in_modify = in_modify;
    hide(v, plan->children[1]);
    hide(v, input);
}

Status plan_verify(Ctx *ctx, Scope *scope, const Plan *plan, const char *step)
{
    Scope *scratch = scope_open(scope, "verify");
    Verifier v = {.scope = scratch, .subqueries = u64map_new(scratch), .ctes = u64map_new(scratch)};

    verify_plan(&v, plan);
    Status st = v.fault ? plan_broken(ctx, step, v.fault) : OK;
    scope_close(scratch);
    return st;
}
