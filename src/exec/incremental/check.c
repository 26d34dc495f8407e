// SPDX-License-Identifier: Apache-2.0
//
// Decides from the bound, unoptimised plan whether a view's query and indexes can be maintained.
// Called by DDL; maintenance itself relies on these checks.
#include "catalog/partition/partition.h"
#include "exec/incremental/incremental_int.h"
#include "exec/incremental/state/accumulator.h"
#include "storage/format.h"

typedef struct Check {
    Scope *scope;
    const ViewQuery *query;
    uint32_t joins_count;
    const char *refused;
    bool needs_finalizing; /* release 0.2.0 could not maintain the view */
} Check;

Status incremental_refuse(Ctx *ctx, const char *what)
{
    Status st = error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                            "incremental materialized views do not support %s", what);

    error_hint(ctx, "The query may use filters, joins and one GROUP BY. To aggregate twice, read "
                    "another incremental materialized view.");
    return st;
}

/* Whether it puts values into a document, in a form that settings or names of labels decide. */
static bool prints_by_settings(const Expr *agg)
{
    bool is_bound = false;

    for (uint32_t i = 0; i < agg->args_count; i++)
        is_bound |= type_is_settings_bound(agg->args[i]->type.oid);
    return is_bound && (agg->type.oid == OID_JSON || agg->type.oid == OID_JSONB) &&
           !agg_picks_by_key(agg->agg.info);
}

static const char *refused_aggregate(Scope *scope, const Expr *agg)
{
    const AggInfo *info = agg->agg.info;

    if (info->is_routine)
        return "user-defined aggregates";
    if (info->known == AGG_ANY_VALUE) /* the binder's own has no location */
        return agg->location < 0 ? "grouping under a nondeterministic collation" : "any_value";
    if (info->ordered && !info->ordered_set && !agg->agg.distinct && agg->agg.order_count == 0)
        return scope_printf(scope, "%s without ORDER BY", info->name);
    if (prints_by_settings(agg))
        return scope_printf(scope, "%s of values whose text is not immutable", info->name);
    return NULL;
}

static bool is_aggregate_of_0_2(const Expr *agg)
{
    switch (agg->agg.info->known) {
    case AGG_COUNT:
    case AGG_MIN:
    case AGG_MAX: return !agg->agg.distinct;
    case AGG_SUM:
    case AGG_AVG: return !agg->agg.distinct && accumulator_can_subtract(agg->args[0]->type);
    default: return false;
    }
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
    else if (expr->kind == EXPR_AGG)
        check->refused = refused_aggregate(check->scope, expr);
    check->needs_finalizing |= expr->kind == EXPR_AGG && !is_aggregate_of_0_2(expr);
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
    case PLAN_PROJECT:
    case PLAN_VALUES: return NULL;
    case PLAN_SCAN:
        return plan->columns_count > plan->scan.table->columns_count
                   ? "system columns or TABLESAMPLE"
                   : NULL;
    case PLAN_JOIN: return plan->join.dependent ? "LATERAL" : NULL;
    case PLAN_AGGREGATE:
        if (plan != query->aggregate)
            return "aggregation below a join or another aggregation";
        return plan->aggregate.sets_count ? "grouping sets" : NULL;
    case PLAN_ASOF_JOIN: return "ASOF JOIN";
    case PLAN_DISTINCT: return "DISTINCT";
    case PLAN_SORT: return "ORDER BY";
    case PLAN_LIMIT: return plan->limit.is_barrier ? NULL : "LIMIT or OFFSET";
    case PLAN_SETOP: return plan->setop.of_partitions ? NULL : "UNION, INTERSECT or EXCEPT";
    case PLAN_CTE:
    case PLAN_RECURSIVE: return "materialized or recursive WITH queries";
    case PLAN_WINDOW: return "window functions";
    case PLAN_FUNCTION:
    case PLAN_PROJECT_SET: return "set-returning functions";
    case PLAN_LOCK_ROWS: return "row locks";
    default: return "sources other than tables and views";
    }
}

static void check_plan(Check *check, Plan *plan)
{
    if (plan == NULL || check->refused)
        return;
    check->refused = refused_operator(check->query, plan);
    check->joins_count += plan->kind == PLAN_JOIN;
    check->needs_finalizing |= plan->kind == PLAN_VALUES || plan->kind == PLAN_LIMIT ||
                               (plan->kind == PLAN_JOIN && plan->join.type != JOIN_INNER);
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

/* A node of release 0.2.0 maintains every view without checking it, so any other shape would give
   wrong rows there. */
static Status check_finalized(Ctx *ctx, const Catalog *catalog, const Check *check,
                              const Relations *sources)
{
    bool is_new = check->needs_finalizing || sources->count > INCREMENTAL_SCANS_MAX;

    if (storage_has_current_format(catalog_storage(catalog)))
        return OK;
    for (uint32_t i = 0; i < sources->count; i++) {
        const Object *source = sources->data[i];

        is_new |= source->kind != OBJECT_TABLE || ((const Table *)source)->definition ||
                  catalog_partition_key(catalog, check->scope, source->oid);
    }
    if (!is_new)
        return OK;
    error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                "this incremental materialized view cannot be created during an upgrade");
    error_hint(ctx,
               "Finalize the upgrade. Until then the query may use unpartitioned tables, inner "
               "joins, and count, sum, avg, min and max without DISTINCT.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

Status incremental_check(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                         const Index *index)
{
    Status st = OK;
    ViewQuery query;
    Check check = {.scope = scope, .query = &query};
    Relations sources = incremental_sources(env->catalog, scope, view);

    TRY(view_query_bind(ctx, scope, env, view, &query));
    check_plan(&check, query.statement.plan);
    if (check.joins_count >= INCREMENTAL_SCANS_MAX)
        check.refused = scope_printf(scope, "more than %d tables", INCREMENTAL_SCANS_MAX);
    if (sources.count > INCREMENTAL_SOURCES_MAX)
        check.refused =
            scope_printf(scope, "more than %d tables and views", INCREMENTAL_SOURCES_MAX);
    if (check.refused)
        return incremental_refuse(ctx, check.refused);
    TRY(check_finalized(ctx, env->catalog, &check, &sources));
    if (index)
        TRY(check_index(ctx, &query, index));
done:
    return st;
}
