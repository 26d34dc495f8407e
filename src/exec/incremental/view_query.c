// SPDX-License-Identifier: Apache-2.0
//
// Runs variants of a view's query in which scans or the aggregate are replaced with given rows.
// Each variant is bound and optimised anew, so its joins are planned for the actual number of
// changes. A variant that would only pick columns of the given rows needs no plan.
#include "catalog/fill_time.h"
#include "catalog/security/policy.h"
#include "exec/incremental/incremental_int.h"
#include "exec/internal.h"
#include "sql/stored/stored.h"

static void find_scans(ViewQuery *query, Plan *plan)
{
    if (plan == NULL)
        return;
    if (plan->kind == PLAN_SCAN && query->scans_count++ < INCREMENTAL_SCANS_MAX)
        query->scans[query->scans_count - 1] = plan;
    find_scans(query, plan->children[0]);
    find_scans(query, plan->children[1]);
}

/* `tree` is NULL if the query has not been parsed yet. */
static Status bind_tree(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                        AstNode *tree, ViewQuery *out)
{
    Status st = OK;
    Oid *path = scope_new_array(scope, Oid, 2);

    path[0] = OID_SCHEMA_PG_CATALOG;
    path[1] = view->object.schema;
    *out = (ViewQuery){.scope = scope,
                       .bind = {.catalog = env->catalog,
                                .database = view->object.database,
                                .role = view->object.owner,
                                .search_path = path,
                                .search_path_count = 2,
                                .io = env->io,
                                .session = env->session,
                                .view = view->definition,
                                .stored = true,
                                .defines = true}};
    if (tree == NULL)
        TRY(stored_parse_query(ctx, scope, view->definition->query_sql, &tree));
    out->tree = tree;
    TRY(sql_bind(ctx, scope, &out->bind, tree, &out->statement));
    /* The owner's privileges are checked when a statement that reads the view is bound. */
    out->statement.authorized = true;
    Plan *plan = out->statement.plan;
    while (plan->kind == PLAN_PROJECT || plan->kind == PLAN_FILTER)
        plan = plan->children[0];
    out->aggregate = plan->kind == PLAN_AGGREGATE ? plan : NULL;
    find_scans(out, plan);
    if (MAX(out->scans_count, view->definition->sources_count) > INCREMENTAL_SCANS_MAX)
        TRY(incremental_refuse(ctx,
                               scope_printf(scope, "more than %d tables", INCREMENTAL_SCANS_MAX)));
    for (uint32_t i = 0; i < out->statement.tables_count; i++)
        TRY(row_security_refuse(ctx, env->catalog, view->object.owner,
                                catalog_by_oid(env->catalog, out->statement.tables[i]),
                                "an incremental materialized view"));
done:
    return st;
}

Status view_query_bind(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                       ViewQuery *out)
{
    return bind_tree(ctx, scope, env, view, NULL, out);
}

Status view_query_bind_again(const Maintenance *m, Scope *scope, ViewQuery *out)
{
    return bind_tree(m->ctx, scope, &m->env, m->view, m->shape.tree, out);
}

static void add_columns(Scope *scope, Plan *plan, const PlanColumn *more, uint32_t count)
{
    PlanColumn *columns = scope_new_array(scope, PlanColumn, plan->columns_count + count + 1);

    for (uint32_t i = 0; i < plan->columns_count + count; i++)
        columns[i] = i < plan->columns_count ? plan->columns[i] : more[i - plan->columns_count];
    plan->columns = columns;
    plan->columns_count += count;
}

static Expr *reference(Scope *scope, const PlanColumn *column)
{
    return expr_column(scope, column->id, column->type, column->name);
}

void view_query_replace(ViewQuery *query, Plan *node, const Batch *rows)
{
    PlanColumn tag = {query->statement.columns_next++, rows->columns[node->columns_count].type,
                      "tag"};

    add_columns(query->scope, node, &tag, 1);
    *node = (Plan){.kind = PLAN_ROWS,
                   .columns = node->columns,
                   .columns_count = node->columns_count,
                   .batch = *rows};
}

/* Makes every node pass on the tags from below it, and appends them to `tags`. */
static void carry_tags(Scope *scope, Plan *plan, ExprList *tags)
{
    uint32_t first = tags->count;

    if (plan->kind == PLAN_ROWS)
        array_push(scope, tags, reference(scope, &plan->columns[plan->columns_count - 1]));
    if (plan->kind == PLAN_FILTER || plan->kind == PLAN_JOIN)
        plan->columns_count = 0;
    for (uint32_t i = 0; i < 2 && plan->children[i]; i++) {
        carry_tags(scope, plan->children[i], tags);
        if (plan->kind != PLAN_PROJECT)
            add_columns(scope, plan, plan->children[i]->columns, plan->children[i]->columns_count);
    }
    for (uint32_t i = first; plan->kind == PLAN_PROJECT && i < tags->count; i++) {
        Expr *tag = tags->data[i];
        add_columns(scope, plan, &(PlanColumn){tag->column.id, tag->type, "tag"}, 1);
        array_push(scope, &plan->project.exprs, tag);
    }
}

static Status run(Maintenance *m, ViewQuery *query, Plan *plan, ExprList outputs,
                  const ExecSink *sink)
{
    Status st = OK;
    PlannedStatement *statement = &query->statement;

    carry_tags(query->scope, plan, &outputs);
    Plan *top = plan_new(query->scope, PLAN_PROJECT, outputs.count);
    for (uint32_t i = 0; i < outputs.count; i++)
        top->columns[i] = (PlanColumn){statement->columns_next++, outputs.data[i]->type, "output"};
    top->project.exprs = outputs;
    top->children[0] = plan;
    statement->plan = top;
    statement->result_columns = top->columns;
    statement->result_columns_count = outputs.count;
    query->bind.snapshot_ts = snapshot_time(m->env.snapshot);
    TRY(sql_optimise(m->ctx, query->scope, &query->bind, catalog_storage(m->env.catalog),
                     statement));
    if (m->is_on_loop && !statement->is_short && !statement->is_cheap)
        return STATUS_TO_POOL;
    /* The statement that reads or refreshes the view is the one that is audited. */
    InternalStatement internal = {.plan = statement,
                                  .role = INTERNAL_CURRENT_ROLE,
                                  .snapshot = INTERNAL_SEES_GIVEN,
                                  .audit = INTERNAL_NOT_AUDITED,
                                  .sink = sink};
    TRY(exec_run_internal(m->ctx, query->scope, &m->env, &internal, NULL));
done:
    return st;
}

/* What an aggregate accumulates: NULL for the rows that it skips. */
static Expr *argument_of(Scope *scope, const Expr *agg)
{
    Expr *value = agg->args_count ? agg->args[0] : expr_bool(scope, true);

    if (agg->agg.filter == NULL)
        return value;
    Expr *choice = expr_new(scope, EXPR_CASE, value->type, 3);
    choice->args[0] = agg->agg.filter;
    choice->args[1] = value;
    choice->args[2] = expr_null(scope, value->type);
    return choice;
}

static ExprList aggregate_inputs(Scope *scope, const AggregatePlan *aggregate)
{
    ExprList inputs = {0};

    for (uint32_t i = 0; i < aggregate->groups.count; i++)
        array_push(scope, &inputs, aggregate->groups.data[i]);
    for (uint32_t i = 0; i < aggregate->aggs.count; i++)
        array_push(scope, &inputs, argument_of(scope, aggregate->aggs.data[i]));
    return inputs;
}

static ExprList view_columns(Scope *scope, const PlannedStatement *statement)
{
    ExprList columns = {0};

    for (uint32_t i = 0; i < statement->result_columns_count; i++)
        array_push(scope, &columns, reference(scope, &statement->plan->columns[i]));
    return columns;
}

Status view_query_run_input(Maintenance *m, ViewQuery *query, ExprList conditions,
                            const ExecSink *sink)
{
    Plan *input = query->aggregate->children[0];

    if (conditions.count) {
        Plan *filter = plan_new(query->scope, PLAN_FILTER, 0);
        filter->filter.conditions = conditions;
        filter->children[0] = input;
        input = filter;
    }
    return run(m, query, input, aggregate_inputs(query->scope, &query->aggregate->aggregate), sink);
}

Status view_query_run(Maintenance *m, ViewQuery *query, const ExecSink *sink)
{
    return run(m, query, query->statement.plan, view_columns(query->scope, &query->statement),
               sink);
}

// --- without a plan -----------------------------------------------------------------------------

/* Follows an expression over `plan` down through projections. False unless it is a constant or one
   of the columns of `node`, which `rows` stands for. */
static bool pick_column(Scope *scope, const Plan *plan, const Expr *expr, const Plan *node,
                        const Batch *rows, Vector *out)
{
    while (expr->kind == EXPR_COLUMN) {
        uint32_t at = 0;

        while (at < plan->columns_count && plan->columns[at].id != expr->column.id)
            at++;
        if (at == plan->columns_count)
            return false;
        if (plan == node) {
            *out = rows->columns[at];
            return type_equal(out->type, expr->type);
        }
        expr = plan->project.exprs.data[at];
        plan = plan->children[0];
    }
    if (expr->kind == EXPR_CONST)
        datum_to_vector(&expr->constant, scope, out);
    return expr->kind == EXPR_CONST;
}

static bool pick_columns(Scope *scope, const Plan *plan, ExprList exprs, const Plan *node,
                         const Batch *rows, Batch *out)
{
    const Plan *source = plan;

    while (source->kind == PLAN_PROJECT)
        source = source->children[0];
    if (source != node || rows->rows_count > BATCH_ROWS_MAX)
        return false;
    *out =
        (Batch){rows->rows_count, exprs.count + 1, scope_new_array(scope, Vector, exprs.count + 1)};
    out->columns[exprs.count] = rows->columns[node->columns_count];
    for (uint32_t i = 0; i < exprs.count; i++) {
        if (!pick_column(scope, plan, exprs.data[i], node, rows, &out->columns[i]))
            return false;
    }
    return true;
}

bool view_query_pick(const Maintenance *m, Scope *scope, const Plan *node, const Batch *rows,
                     Batch *out)
{
    const ViewQuery *query = &m->shape;
    const Plan *aggregate = query->aggregate;

    if (m->env.snapshot->no_fast_paths)
        return false;
    if (aggregate && node != aggregate)
        return pick_columns(scope, aggregate->children[0],
                            aggregate_inputs(scope, &aggregate->aggregate), node, rows, out);
    return pick_columns(scope, query->statement.plan, view_columns(scope, &query->statement), node,
                        rows, out);
}
