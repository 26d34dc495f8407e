// SPDX-License-Identifier: Apache-2.0
//
// Conditions tried on the rows that ANALYZE kept: the only way to know of a LIKE or a function how
// much it lets pass, and of several conditions whether they go together. Conditions with parameters
// or subqueries, and those over several tables, cannot be tried.
#include "sql/optimise/optimise_int.h"
#include "sql/plan/expr_cancel.h"

#define HITS_MIN 4 /* fewer tell little of how rare it is */

typedef struct Trial {
    Optimiser *o;
    const Plan *scan;
    const Table *table;
    Batch batch;
    bool possible;
} Trial;

/* The columns of the table get slots in the batch. */
static Expr *take_column(void *arg, Expr *expr)
{
    Trial *trial = arg;

    if (expr->kind == EXPR_PARAM || expr->kind == EXPR_SUBQUERY)
        trial->possible = false;
    if (expr->kind != EXPR_COLUMN || !trial->possible)
        return expr;
    const ColumnOrigin *origin = column_origin(trial->o, expr->column.id);
    if (origin && trial->table == NULL) {
        trial->scan = origin->scan;
        trial->table = origin->table;
    }
    if (origin == NULL || origin->scan != trial->scan || origin->statistics == NULL ||
        origin->statistics->sample.values == NULL ||
        trial->batch.columns_count == trial->table->columns_count) {
        trial->possible = false;
        return expr;
    }
    if (trial->batch.columns == NULL)
        trial->batch.columns =
            scope_new_array(trial->o->scope, Vector, trial->table->columns_count);
    trial->batch.columns[trial->batch.columns_count] = origin->statistics->sample;
    Expr *column = scope_new(trial->o->scope, Expr);
    *column = *expr;
    column->column.slot = (int32_t)trial->batch.columns_count++;
    return column;
}

static const SampleShare *try_condition(Optimiser *o, const Expr *condition)
{
    SampleShare *share = scope_new(o->scope, SampleShare);
    Trial trial = {.o = o,
                   .possible = ctx_check_cancel(o->ctx) == OK && !expr_is_volatile(condition)};
    Vector passes;

    if (!trial.possible)
        return share;
    const Expr *placed =
        expr_rewrite_unless_cancelled(o->ctx, o->scope, condition, take_column, &trial);
    if (!trial.possible || trial.table == NULL || ctx_check_cancel(o->ctx) != OK)
        return share;
    const TableStatistics *statistics = trial.table->statistics;
    trial.batch.rows_count = statistics->sample_rows;
    if (!sql_evaluate(o->scope, o->env, placed, &trial.batch, &passes))
        return share;
    share->rows = statistics->sample_rows;
    share->complete = statistics->sample_rows >= statistics->rows;
    share->passes = scope_new_array(o->scope, bool, share->rows);
    for (uint32_t row = 0; row < share->rows; row++) {
        share->passes[row] = !vector_is_null(&passes, row) &&
                             ((const uint8_t *)passes.values)[vector_index(&passes, row)];
        share->hits += share->passes[row];
    }
    return share;
}

const SampleShare *sample_try(Optimiser *o, const Expr *condition)
{
    const SampleShare *share = u64map_get(o->tried, (uintptr_t)condition);

    if (share == NULL) {
        share = try_condition(o, condition);
        u64map_put(o->tried, (uintptr_t)condition, (void *)share);
    }
    return share->rows ? share : NULL;
}

double sample_correct(const SampleShare *share, double otherwise)
{
    if (share == NULL)
        return otherwise;
    double of_sample = (double)share->hits / share->rows;
    if (share->complete || share->hits >= HITS_MIN)
        return of_sample;
    return MIN(otherwise, (share->hits + 1.0) / share->rows);
}

double sample_selectivity(Optimiser *o, const ExprList *conditions, double otherwise)
{
    if (conditions->count < 2)
        return otherwise;
    return sample_correct(sample_try(o, expr_and(o->scope, conditions->data, conditions->count)),
                          otherwise);
}
