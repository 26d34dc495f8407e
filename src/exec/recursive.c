// SPDX-License-Identifier: Apache-2.0
//
// WITH RECURSIVE. The step runs as a nested query, again and again, over the rows that the last run
// added, until there are none; UNION drops rows seen before.
#include "exec/agg/agg_table.h"
#include "exec/builders.h"
#include "exec/cte.h"
#include "exec/demand/pace.h"
#include "exec/demand/producer.h"
#include "sql/plan/traits.h"

/* Gives the base's rows, then runs the step when they have been read, and so on: a LIMIT above ends
   an endless recursion. */
typedef struct RecursiveSource {
    Source source;
    const Plan *plan;
    AggTable *seen; /* UNION; NULL: UNION ALL */
    RowStore working[2];
    Scope *scopes[2]; /* of the working tables, in turn */
    Scope *scratch;
    uint32_t reading;
    uint32_t next; /* batch of the working table being read */
    CteSlot slot;
    const SqlType *types;
    /* A step that is built once and run again, from `input` to `output`; may be NULL. */
    Query *step;
    RowStore input, output;
    /* Where rows are computed on demand: the base or the step that is running, and how much of the
       working table that it fills has been passed on. */
    const Stage *to;
    Producer *producer;
    StoreReader reader;
} RecursiveSource;

/* Its stages keep nothing from one batch to the next. */
static bool is_stateless(const Plan *plan)
{
    while (plan->kind == PLAN_FILTER || plan->kind == PLAN_PROJECT ||
           (plan->kind == PLAN_JOIN && (plan->join.method == JOIN_INDEX || plan->join.dependent)))
        plan = plan->children[0];
    return plan->kind == PLAN_CTE_REF;
}

/* Building a step costs more than running it on a few rows. */
static Status run_part(Worker *worker, RecursiveSource *self, const NestedRun *run, RowStore *to)
{
    Status st = OK;
    const Query *parent = worker->query;

    if (run->plan != self->plan->children[1] || self->input.batches.count > 1 ||
        parent->env->counters || !is_stateless(run->plan))
        return query_run_nested(worker, run, to);
    if (self->step == NULL) {
        self->step = query_new(worker->ctx, scope_open(worker->scope, "recursion step"),
                               parent->env, parent, parent->outer);
        self->step->workers_max = 1;
        TRY(build_plan(self->step, run->plan, store_stage_new(self->step, &self->output)));
    }
    self->output = *to;
    TRY(query_execute(self->step));
    *to = self->output;
done:
    return st;
}

static Status add_new_rows(Ctx *ctx, RecursiveSource *self, const Batch *batch, RowStore *to)
{
    Status st = OK;
    uint32_t added[BATCH_ROWS_MAX], count;
    Batch fresh;

    TRY(agg_table_add_new(ctx, self->seen, batch, added, &count));
    batch_slice(&fresh, self->scratch, batch, added, count);
    TRY(row_store_append(ctx, to, &fresh));
done:
    return st;
}

/* Runs a plan into the other working table, without the rows seen before. */
static Status fill_working(Worker *worker, RecursiveSource *self, const Plan *plan)
{
    Status st = OK;
    uint32_t filling = !self->reading;
    RowStore *to = &self->working[filling], produced;
    NestedRun run = {.plan = plan, .scope = self->scratch};

    scope_reset(self->scopes[filling]);
    row_store_init(to, self->scopes[filling], self->types, self->plan->columns_count);
    if (self->seen == NULL) {
        TRY(run_part(worker, self, &run, to));
        goto done;
    }
    row_store_init(&produced, run.scope, self->types, self->plan->columns_count);
    TRY(run_part(worker, self, &run, &produced));
    for (uint32_t i = 0; i < produced.batches.count; i++)
        TRY(add_new_rows(worker->ctx, self, &produced.batches.data[i], to));
done:
    scope_reset(run.scope);
    return st;
}

static Status recursive_begin(Worker *worker, Source *source, uint32_t morsel UNUSED,
                              void **state UNUSED)
{
    RecursiveSource *self = (RecursiveSource *)source;
    Status st = fill_working(worker, self, self->plan->children[0]);

    self->reading = !self->reading;
    return st;
}

static Status recursive_next(Worker *worker, Source *source, void *state UNUSED, Batch *out)
{
    Status st = OK;
    RecursiveSource *self = (RecursiveSource *)source;
    RowStore *rows = &self->working[self->reading];

    out->rows_count = 0;
    if (rows->rows_count && self->next == rows->batches.count) {
        self->input = *rows;
        TRY(fill_working(worker, self, self->plan->children[1]));
        self->reading = !self->reading;
        self->next = 0;
        rows = &self->working[self->reading];
    }
    if (self->next < rows->batches.count)
        *out = rows->batches.data[self->next++];
done:
    return st;
}

static const SourceOps recursive_ops = {.name = "recursive",
                                        .prepare = source_one_morsel,
                                        .begin = recursive_begin,
                                        .next = recursive_next};

// --- on demand ----------------------------------------------------------------------------------

static Status keep_rows(void *arg, Ctx *ctx, const Batch *batch)
{
    RecursiveSource *self = arg;
    RowStore *to = &self->working[self->reading];

    return self->seen ? add_new_rows(ctx, self, batch, to) : row_store_append(ctx, to, batch);
}

static Status start_round(Worker *worker, RecursiveSource *self, const Plan *plan)
{
    self->input = self->working[self->reading];
    self->reading = !self->reading;
    self->reader = (StoreReader){0};
    scope_reset(self->scratch);
    scope_reset(self->scopes[self->reading]);
    row_store_init(&self->working[self->reading], self->scopes[self->reading], self->types,
                   self->plan->columns_count);
    return producer_new_part(worker->query, self->scratch, plan, (ExecSink){keep_rows, self},
                             &self->producer);
}

static Status on_demand_begin(Worker *worker, Source *source, uint32_t morsel UNUSED,
                              void **state UNUSED)
{
    RecursiveSource *self = (RecursiveSource *)source;

    return start_round(worker, self, self->plan->children[0]);
}

static Status on_demand_next(Worker *worker, Source *source, void *state UNUSED, Batch *out)
{
    Status st = OK;
    RecursiveSource *self = (RecursiveSource *)source;

    for (;;) {
        const RowStore *rows = &self->working[self->reading];
        store_reader_next(&self->reader, worker->batch, rows, BATCH_ROWS_MAX, out);
        if (out->rows_count || pace_rows(worker->query, self->to) == 0)
            break;
        if (!producer_has_ended(self->producer))
            TRY(producer_run(self->producer, 1));
        else if (rows->rows_count)
            TRY(start_round(worker, self, self->plan->children[1]));
        else
            break;
    }
done:
    return st;
}

static const SourceOps on_demand_ops = {.name = "recursive",
                                        .prepare = source_one_morsel,
                                        .begin = on_demand_begin,
                                        .next = on_demand_next};

/* One run of it may have no end, or must not go further than its reader. */
static bool must_pause(const Plan *part)
{
    return plan_is_volatile(part) || plan_traits(part).is_recursive;
}

Status build_recursive(Query *query, const Plan *plan, Stage *to)
{
    RecursiveSource *self = scope_new(query->scope, RecursiveSource);

    bool pauses = pace_may_end_early(query, to) &&
                  (must_pause(plan->children[0]) || must_pause(plan->children[1]));
    self->source.ops = pauses ? &on_demand_ops : &recursive_ops;
    self->to = to;
    self->plan = plan;
    self->types = plan_column_types(query->scope, plan);
    self->scopes[0] = scope_open(query->scope, "working table");
    self->scopes[1] = scope_open(query->scope, "working table");
    self->scratch = scope_open(query->scope, "recursion");
    if (plan->cte.distinct)
        self->seen = agg_table_new(query->scope, self->types, plan->columns_count, 0);
    self->slot = (CteSlot){.id = plan->cte.id, .rows = &self->input};
    query_add_cte(query, &self->slot);
    pipeline_add(query, &self->source, to);
    return OK;
}
