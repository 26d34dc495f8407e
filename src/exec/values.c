// SPDX-License-Identifier: Apache-2.0
//
// VALUES: rows of expressions. One empty row is SELECT without FROM. Each column of a batch is one
// constant, or values evaluated one by one into a flat vector. Rows that the plan has as vectors go
// on as they are, cut into batches.
#include "exec/builders.h"
#include "exec/demand/pace.h"
#include "exec/eval/eval.h"
#include "sql/plan/row_order.h"

typedef struct ValuesSource {
    Source source;
    const Plan *plan;
    uint32_t rows_max; /* of one batch */
} ValuesSource;

typedef struct ValuesState {
    uint32_t next;
} ValuesState;

static Status values_prepare(Query *query UNUSED, Source *source, uint32_t *morsels)
{
    *morsels = ((ValuesSource *)source)->plan->values.rows_count > 0;
    return OK;
}

static Status values_begin(Worker *worker, Source *source UNUSED, uint32_t morsel UNUSED,
                           void **state)
{
    *state = scope_new(worker->scope, ValuesState);
    return OK;
}

/* Whether the expression is a parameter whose value needs no cast. */
static bool is_bound_param(const ExecEnv *env, const Expr *expr)
{
    return expr->kind == EXPR_PARAM && expr->param.at < env->params_count &&
           type_equal(env->params[expr->param.at].type, expr->type);
}

static Status one_value(Worker *worker, const Expr *expr, Vector *to, uint32_t row, uint32_t rows)
{
    Status st = OK;
    Eval *eval;
    Datum datum;

    if (expr->kind == EXPR_CONST) {
        datum = expr->constant;
    } else if (is_bound_param(worker->query->env, expr)) {
        datum = worker->query->env->params[expr->param.at];
    } else {
        TRY(eval_compile(worker, expr, NULL, &eval));
        TRY(eval_datum(worker, eval, &datum));
    }
    if (datum.is_null)
        bitmap_clear(vector_make_validity(to, worker->batch, rows), row);
    else
        memcpy((char *)to->values + (size_t)row * phys_size[to->phys], datum.bytes,
               phys_size[to->phys]);
done:
    return st;
}

static Status values_next(Worker *worker, Source *source, void *arg, Batch *out)
{
    Status st = OK;
    const Plan *plan = ((ValuesSource *)source)->plan;
    ValuesState *state = arg;
    uint32_t rows = MIN(plan->values.rows_count - state->next, ((ValuesSource *)source)->rows_max);

    *out = (Batch){.rows_count = rows, .columns_count = plan->columns_count};
    if (rows == 0)
        goto done;
    out->columns = scope_new_array(worker->batch, Vector, plan->columns_count + 1);
    for (uint32_t i = 0; i < plan->columns_count; i++)
        vector_init_flat(&out->columns[i], worker->batch, plan->columns[i].type, rows);
    for (uint32_t row = 0; row < rows; row++) {
        const ExprList *exprs = &plan->values.rows[state->next + row];
        for (uint32_t i = 0; i < plan->columns_count; i++)
            TRY(one_value(worker, exprs->data[i], &out->columns[i], row, rows));
    }
    state->next += rows;
done:
    return st;
}

static const SourceOps values_ops = {
    .name = "values", .prepare = values_prepare, .begin = values_begin, .next = values_next};

Status build_values(Query *query, const Plan *plan, Stage *to)
{
    ValuesSource *self = scope_new(query->scope, ValuesSource);

    self->source.ops = &values_ops;
    self->source.cheap = true;
    bool is_paced = plan->values.rows_count > 1 &&
                    (query->row_by_row || pace_may_end_early(query, to)) && node_is_volatile(plan);
    self->rows_max = is_paced || query_runs_routines(query) ? 1 : BATCH_ROWS_MAX;
    self->source.single_batch = plan->values.rows_count <= self->rows_max;
    self->plan = plan;
    pipeline_add(query, &self->source, to);
    return OK;
}

// --- rows that are there -----------------------------------------------------------------------

static Status rows_next(Worker *worker, Source *source, void *arg, Batch *out)
{
    const Batch *all = &((ValuesSource *)source)->plan->batch;
    ValuesState *state = arg;

    batch_range(out, worker->batch, all, state->next,
                MIN(all->rows_count - state->next, BATCH_ROWS_MAX));
    state->next += out->rows_count;
    return OK;
}

static const SourceOps rows_ops = {
    .name = "rows", .prepare = source_one_morsel, .begin = values_begin, .next = rows_next};

Status build_rows(Query *query, const Plan *plan, Stage *to)
{
    ValuesSource *self = scope_new(query->scope, ValuesSource);

    self->source.ops = &rows_ops;
    self->source.cheap = true;
    self->source.single_batch = plan->batch.rows_count <= BATCH_ROWS_MAX;
    self->plan = plan;
    pipeline_add(query, &self->source, to);
    return OK;
}
