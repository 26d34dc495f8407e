// SPDX-License-Identifier: Apache-2.0
//
// The streaming operators that keep nothing from batch to batch: filter and project. Their stages
// run in any worker.
#include "exec/project.h"

#include "exec/builders.h"
#include "exec/eval/eval.h"
#include "exec/gate.h"
#include "exec/limit.h"
#include "sql/plan/effects.h"

typedef struct PlanStage {
    Stage stage;
    const Plan *plan;
    bool paced; /* its effects must not run ahead of a LIMIT */
} PlanStage;

static const StageOps project_ops;

/* Only select lists stand between here and the LIMIT or the result. */
static bool gives_result(Stage *to)
{
    while (to->ops == &project_ops || to == (Stage *)gate_find(to))
        to = to->next;
    return to->sequential;
}

static PlanStage *plan_stage_new(Query *query, const Plan *plan, const ExprList *exprs, Stage *to)
{
    PlanStage *self = scope_new(query->scope, PlanStage);
    bool is_last = query->below_limit && plan->kind == PLAN_PROJECT && gives_result(to);

    self->plan = plan;
    for (uint32_t i = 0; query->below_limit && i < exprs->count; i++)
        self->paced |= (query->workers_max == 1 && expr_is_volatile(exprs->data[i])) ||
                       (is_last && expr_is_partial(exprs->data[i]));
    return self;
}

typedef Status (*PushPart)(Worker *worker, Stage *stage, void *state, const Batch *in);

static uint64_t rows_wanted(const Worker *worker, const Stage *stage)
{
    uint64_t wanted = limit_rows_wanted(stage->next);

    while (stage->next)
        stage = stage->next;
    return stage == worker->query->early_end ? wanted && !worker->pipeline->stop : wanted;
}

/* Evaluates no more rows at once than are certain to be needed. */
static Status push_in_parts(Worker *worker, Stage *stage, void *state, const Batch *in,
                            PushPart push)
{
    Status st = OK;
    const PlanStage *self = (const PlanStage *)stage;
    Batch part;

    if (LIKELY(!self->paced))
        return push(worker, stage, state, in);
    for (uint32_t row = 0; row < in->rows_count; row += part.rows_count) {
        uint64_t wanted = rows_wanted(worker, stage);
        if (wanted == 0) {
            atomic_store_explicit(&worker->pipeline->stop, true, memory_order_relaxed);
            break;
        }
        batch_range(&part, worker->batch, in, row, (uint32_t)MIN(wanted, in->rows_count - row));
        TRY(push(worker, stage, state, &part));
    }
done:
    return st;
}

// --- filter -------------------------------------------------------------------------------------

static Status filter_open(Worker *worker, Stage *stage, void **state)
{
    Status st = OK;
    const Plan *plan = ((PlanStage *)stage)->plan;
    const ExprList *conditions = &plan->filter.conditions;
    Visible visible = visible_of(plan->children[0]);
    Filter *filter;

    TRY(filter_new(worker, conditions->data, conditions->count, &visible, &filter));
    *state = filter;
done:
    return st;
}

static Status filter_part(Worker *worker, Stage *stage, void *state, const Batch *in)
{
    Status st = OK;
    Batch out;

    TRY(filter_run(worker, state, in, &out, NULL));
    TRY(stage_emit(worker, stage, &out));
done:
    return st;
}

static Status filter_push(Worker *worker, Stage *stage, void *state, const Batch *in)
{
    return push_in_parts(worker, stage, state, in, filter_part);
}

static const StageOps filter_ops = {.name = "filter", .open = filter_open, .push = filter_push};

Status build_filter(Query *query, const Plan *plan, Stage *to)
{
    PlanStage *self = plan_stage_new(query, plan, &plan->filter.conditions, to);

    if (plan->filter.conditions.count == 0)
        return build_plan(query, plan->children[0], to);
    return build_plan(query, plan->children[0],
                      stage_init(query, &self->stage, &filter_ops, to, false));
}

// --- project ------------------------------------------------------------------------------------

typedef struct ProjectState {
    Eval **evals; /* NULL for a column of the input */
    Vector *columns;
} ProjectState;

static Status project_open(Worker *worker, Stage *stage, void **out)
{
    Status st = OK;
    const Plan *plan = ((PlanStage *)stage)->plan;
    Visible visible = visible_of(plan->children[0]);
    ProjectState *state = scope_new(worker->scope, ProjectState);

    state->evals = scope_new_array(worker->scope, Eval *, plan->project.exprs.count + 1);
    for (uint32_t i = 0; i < plan->project.exprs.count; i++) {
        const Expr *expr = plan->project.exprs.data[i];
        if (expr->kind != EXPR_COLUMN || expr->column.slot < 0)
            TRY(eval_compile(worker, expr, &visible, &state->evals[i]));
    }
    state->columns = scope_new_array(worker->scope, Vector, plan->project.exprs.count + 1);
    *out = state;
done:
    return st;
}

static Status project_part(Worker *worker, Stage *stage, void *arg, const Batch *in)
{
    Status st = OK;
    const Plan *plan = ((PlanStage *)stage)->plan;
    ProjectState *state = arg;
    uint32_t count = plan->project.exprs.count;
    const Vector *v;

    for (uint32_t i = 0; i < count; i++) {
        if (state->evals[i])
            TRY(eval_run(worker, state->evals[i], in, &v));
        else
            v = &in->columns[plan->project.exprs.data[i]->column.slot];
        state->columns[i] = *v;
    }
    Batch out = {in->rows_count, count, state->columns};
    TRY(stage_push(worker, stage->next, &out));
done:
    return st;
}

static Status project_push(Worker *worker, Stage *stage, void *state, const Batch *in)
{
    return push_in_parts(worker, stage, state, in, project_part);
}

static const StageOps project_ops = {.name = "project", .open = project_open, .push = project_push};

bool stage_is_filter_or_projection(const Stage *stage)
{
    return stage->ops == &filter_ops || stage->ops == &project_ops;
}

Status build_project(Query *query, const Plan *plan, Stage *to)
{
    PlanStage *self = plan_stage_new(query, plan, &plan->project.exprs, to);

    return build_plan(query, plan->children[0],
                      stage_init(query, &self->stage, &project_ops, to, self->paced));
}
