// SPDX-License-Identifier: Apache-2.0
//
// The shortest way of a row into a table: a prepared INSERT … VALUES of one row, whose writer is
// made once a transaction and used for each run. Parameters and constants go straight into the row;
// other expressions (defaults) are evaluated one by one. See exec/insert.h.
#include "exec/eval/eval.h"
#include "exec/insert.h"
#include "sql/plan/row_order.h"
#include "types/cast.h"

struct InsertQuery {
    ExecEnv env; /* of the run */
    Inserter *inserter;
    const Expr **values; /* by column of the table */
    Batch row;
    uint64_t *nulls; /* the validity of a NULL */
    Scope *scratch;  /* of the run */
    bool is_plain;
};

static bool note_column(void *arg, Expr *expr)
{
    *(bool *)arg |= expr->kind == EXPR_COLUMN || expr->kind == EXPR_SUBQUERY;
    return true;
}

/* What column `at` of a plan's only row is made of; NULL if the plan is of another form. */
static const Expr *find_value(const Plan *plan, uint32_t at)
{
    while (plan->kind == PLAN_PROJECT) {
        Expr *expr = plan->project.exprs.data[at];
        bool reads = false;
        if (expr->kind == EXPR_COLUMN && expr->column.slot >= 0) {
            at = (uint32_t)expr->column.slot;
            plan = plan->children[0];
            continue;
        }
        expr_walk(expr, note_column, &reads);
        if (reads)
            return NULL;
        const Plan *child = plan->children[0];
        return child->kind == PLAN_VALUES && child->values.rows_count == 1 ? expr : NULL;
    }
    if (plan->kind != PLAN_VALUES || plan->values.rows_count != 1)
        return NULL;
    Expr *expr = plan->values.rows[0].data[at];
    return expr_has_subquery(expr) ? NULL : expr;
}

/* Values are evaluated once for each column that has them, so those below the top must have no
   effects. */
static bool is_one_plain_row(const Plan *plan)
{
    while (plan->kind == PLAN_PROJECT) {
        plan = plan->children[0];
        if (node_is_volatile(plan))
            return false;
    }
    return plan->kind == PLAN_VALUES && plan->values.rows_count == 1;
}

bool insert_query_fits(const PlannedStatement *statement)
{
    const Plan *plan = statement->plan;

    if (!plan_allows_fast_path(statement) || plan->kind != PLAN_MODIFY ||
        plan->modify.kind != MODIFY_INSERT || plan->modify.conflict || plan->modify.has_returning ||
        plan->modify.table->foreign_keys_count || plan->modify.has_policies ||
        !is_one_plain_row(plan->children[0]))
        return false;
    for (uint32_t i = 0; i < plan->modify.table->columns_count; i++) {
        if (find_value(plan->children[0], i) == NULL)
            return false;
    }
    return true;
}

Status insert_query_new(Ctx *ctx, Scope *scope, const ExecEnv *env,
                        const PlannedStatement *statement, InsertQuery **out)
{
    Status st = OK;
    const ModifyPlan *plan = &statement->plan->modify;
    uint32_t count = plan->table->columns_count;
    InsertQuery *query = scope_new(scope, InsertQuery);

    query->env = *env;
    query->scratch = scope_open(scope, "values");
    query->nulls = scope_new(scope, uint64_t);
    query->values = scope_new_array(scope, const Expr *, count + 1);
    query->row = (Batch){1, count, scope_new_array(scope, Vector, count + 1)};
    query->is_plain = plan->checks_count == 0 && !plan->index_exprs && !plan->index_predicates &&
                      !plan->published && !env->quota;
    for (uint32_t i = 0; i < count; i++) {
        query->values[i] = find_value(statement->plan->children[0], i);
        query->is_plain = query->is_plain && (query->values[i]->kind == EXPR_PARAM ||
                                              query->values[i]->kind == EXPR_CONST);
        vector_init_flat(&query->row.columns[i], scope, plan->table->columns[i].type, 1);
    }
    TRY(inserter_open(ctx, scope, &query->env, plan, &query->inserter));
    *out = query;
done:
    return st;
}

static Status eval_value(Ctx *ctx, InsertQuery *query, const Expr *expr, Datum *out)
{
    Status st = OK;
    Vector v;

    if (expr->kind == EXPR_PARAM) {
        *out = query->env.params[expr->param.at];
    } else if (expr->kind == EXPR_CONST) {
        *out = expr->constant;
    } else {
        TRY(exec_eval(ctx, query->scratch, expr, &query->env, NULL, &v));
        *out = datum_from_vector(&v, 0);
    }
done:
    return st;
}

bool insert_query_is_plain(const InsertQuery *query)
{
    return query->is_plain;
}

Status insert_query_run(Ctx *ctx, InsertQuery *query, const ExecEnv *env)
{
    Status st = OK;
    Datum value;

    ASSERT(env || query->is_plain);
    if (env)
        query->env = *env;
    scope_reset(query->scratch);
    for (uint32_t i = 0; i < query->row.columns_count; i++) {
        Vector *v = &query->row.columns[i];
        TRY(eval_value(ctx, query, query->values[i], &value));
        if (!value.is_null && !type_equal(value.type, v->type))
            TRY(cast_datum(ctx, query->scratch, &value, v->type, false, query->env.io, &value));
        v->validity = value.is_null ? query->nulls : NULL;
        memcpy(v->values, value.bytes, phys_size[v->phys]);
    }
    TRY(inserter_batch(ctx, query->inserter, &query->row));
    TRY(inserter_finish(ctx, query->inserter));
done:
    return st;
}
