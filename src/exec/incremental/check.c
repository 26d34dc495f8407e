// SPDX-License-Identifier: Apache-2.0
//
// Decides from the bound, unoptimised plan whether a view's query and indexes can be maintained.
// Called by DDL; maintenance itself relies on these checks.
#include "exec/incremental/accumulator.h"
#include "exec/incremental/incremental_int.h"

typedef struct Check {
    Scope *scope;
    const ViewQuery *query;
    const char *refused;
} Check;

Status incremental_refuse(Ctx *ctx, const char *what)
{
    Status st = error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                            "incremental materialized views do not support %s", what);

    error_hint(ctx, "The query may use filters, inner joins, and GROUP BY with count, sum, avg, "
                    "min and max.");
    return st;
}

static bool check_node(void *arg, Expr *expr)
{
    Check *check = arg;
    bool calls = expr->kind == EXPR_FUNC || expr->kind == EXPR_ANY || expr->kind == EXPR_NULLIF;

    if (expr->kind == EXPR_SUBQUERY)
        check->refused = "subqueries in expressions";
    else if (calls && expr->func.info->is_routine)
        check->refused = "user-defined functions";
    else if (calls && expr->func.info->result == OID_RECORD) /* ADD COLUMN would change them */
        check->refused = "row values";
    else if (expr->kind == EXPR_AGG && expr->location < 0 &&
             expr->agg.info->known == AGG_ANY_VALUE) /* the binder's own */
        check->refused = "grouping under a nondeterministic collation";
    else if (expr->kind == EXPR_AGG && accumulator_kind(expr) == ACCUMULATE_NONE)
        check->refused =
            scope_printf(check->scope, "the aggregate %s(%s)", expr->agg.info->name,
                         expr->args_count ? type_info(expr->args[0]->type.oid)->name : "*");
    else if (expr->kind == EXPR_AGG && expr->agg.distinct)
        check->refused = "DISTINCT in aggregates";
    return check->refused == NULL;
}

static void check_expr(void *arg, Expr **expr)
{
    Check *check = arg;

    if (*expr && !check->refused)
        expr_walk(*expr, check_node, check);
    if (*expr && !check->refused && !expr_is_immutable(*expr))
        check->refused = "expressions that are not immutable";
}

static const char *refused_operator(const ViewQuery *query, const Plan *plan)
{
    switch (plan->kind) {
    case PLAN_FILTER:
    case PLAN_PROJECT: return NULL;
    case PLAN_SCAN: return plan->scan.with_key ? "system columns or TABLESAMPLE" : NULL;
    case PLAN_JOIN:
        if (plan->join.type != JOIN_INNER)
            return "outer joins";
        return plan->join.dependent ? "LATERAL" : NULL;
    case PLAN_AGGREGATE:
        if (plan != query->aggregate)
            return "aggregation below a join or another aggregation";
        return plan->aggregate.sets_count ? "grouping sets" : NULL;
    case PLAN_ASOF_JOIN: return "ASOF JOIN";
    case PLAN_DISTINCT: return "DISTINCT";
    case PLAN_SORT: return "ORDER BY";
    case PLAN_LIMIT: return "LIMIT or OFFSET";
    case PLAN_SETOP: return "UNION, INTERSECT or EXCEPT";
    case PLAN_CTE:
    case PLAN_RECURSIVE: return "materialized or recursive WITH queries";
    case PLAN_WINDOW: return "window functions";
    case PLAN_FUNCTION:
    case PLAN_PROJECT_SET: return "set-returning functions";
    case PLAN_LOCK_ROWS: return "row locks";
    default: return "sources other than tables";
    }
}

static void check_plan(Check *check, Plan *plan)
{
    if (plan == NULL || check->refused)
        return;
    check->refused = refused_operator(check->query, plan);
    plan_each_expr(plan, check_expr, check);
    check_plan(check, plan->children[0]);
    check_plan(check, plan->children[1]);
}

/* The aggregate's output that a column of the view repeats; 0 if it is computed. */
static ColumnId origin_of(const ViewQuery *query, uint32_t position)
{
    const Plan *plan = query->statement.plan;
    ColumnId id = plan->columns[position].id;

    for (; plan != query->aggregate; plan = plan->children[0]) {
        for (uint32_t i = 0; plan->kind == PLAN_PROJECT && i < plan->columns_count; i++) {
            const Expr *expr = plan->project.exprs.data[i];
            if (plan->columns[i].id == id) {
                id = expr->kind == EXPR_COLUMN ? expr->column.id : 0;
                break;
            }
        }
    }
    return id;
}

/* Writers never touch the view, so only uniqueness that the query guarantees can be declared. */
static bool covers_groups(const ViewQuery *query, const Index *index)
{
    for (uint32_t i = 0; query->aggregate && i < query->aggregate->aggregate.groups.count; i++) {
        bool found = false;
        for (uint32_t k = 0; k < index->columns_count; k++)
            found |= origin_of(query, index->columns[k].column) == query->aggregate->columns[i].id;
        if (!found)
            return false;
    }
    return query->aggregate != NULL;
}

static Status check_index(Ctx *ctx, const ViewQuery *query, const Index *index)
{
    Status st = OK;
    bool is_plain = index->method == 0 && !index->constraint && !index->exclusion &&
                    index->predicate_sql.len == 0;

    for (uint32_t i = 0; i < index->columns_count; i++)
        is_plain &= index->columns[i].column != UINT32_MAX;
    if (!is_plain)
        FAIL(
            ctx, E_FEATURE_NOT_SUPPORTED,
            "incremental materialized views support only B-tree indexes on columns, without WHERE");
    if (index->unique && !covers_groups(query, index))
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "a unique index on an incremental materialized view must cover its GROUP BY columns");
done:
    return st;
}

Status incremental_check(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                         const Index *index)
{
    Status st = OK;
    ViewQuery query;
    Check check = {scope, &query, NULL};

    TRY(view_query_bind(ctx, scope, env, view, &query));
    check_plan(&check, query.statement.plan);
    if (check.refused)
        return incremental_refuse(ctx, check.refused);
    if (index)
        TRY(check_index(ctx, &query, index));
done:
    return st;
}
