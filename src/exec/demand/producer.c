// SPDX-License-Identifier: Apache-2.0
//
// Runs the steps of a query one at a time, and its last pipelines one batch at a time. See
// producer.h.
#include "exec/demand/producer.h"

#include "exec/gate.h"
#include "storage/write/writeset.h"

struct Producer {
    Stage stage; /* the last of the query */
    Query *query;
    ExecSink sink;
    Step *step;         /* the next one, or the one that has paused */
    uint64_t wanted;    /* in this run */
    uint64_t delivered; /* likewise */
    /* The parts that were made while its query was built. */
    Producer *parts, *next_part;
    bool is_built;
    bool is_pure; /* see producer_new_pure_part */
};

static Status deliver(Worker *worker, Stage *stage, void *state UNUSED, const Batch *in)
{
    Producer *self = (Producer *)stage;

    self->delivered += in->rows_count;
    return in->rows_count ? self->sink.batch(self->sink.arg, worker->ctx, in) : OK;
}

static const StageOps producer_ops = {.name = "producer", .push = deliver};

uint64_t producer_rows_wanted(const Stage *stage)
{
    while (stage->next)
        stage = stage->next;
    if (stage->ops != &producer_ops)
        return 0;
    const Producer *self = (const Producer *)stage;
    return self->wanted > self->delivered ? self->wanted - self->delivered : 1;
}

static Status build_given_plan(Query *query, void *plan, Stage *to)
{
    return build_plan(query, plan, to);
}

Status producer_new(Query *query, const Plan *plan, ExecSink sink, Producer **out)
{
    return producer_new_built(query, build_given_plan, (void *)plan, sink, out);
}

Status producer_new_built(Query *query, Status (*build)(Query *query, void *arg, Stage *to),
                          void *arg, ExecSink sink, Producer **out)
{
    Producer *self = scope_new(query->scope, Producer);

    self->query = query;
    self->sink = sink;
    query->producer = self;
    query->below_limit = true;
    Status st = build(query, arg, stage_init(query, &self->stage, &producer_ops, NULL, true));
    self->step = query->steps;
    self->is_built = true;
    *out = self;
    return st;
}

Query *query_new_part(const Query *parent, Scope *scope, const ExecEnv *env)
{
    Query *query = query_new(parent->ctx, scope, env, parent, parent->outer);

    query->depth = parent->depth;
    query->counted = parent->counted;
    query->sharing = parent->sharing;
    return query;
}

static Status new_part(Query *parent, Scope *scope, const ExecEnv *env, const Plan *plan,
                       ExecSink sink, Producer **out)
{
    Status st = OK;
    Producer *whole = parent->producer;

    TRY(producer_new(query_new_part(parent, scope, env), plan, sink, out));
    if (whole && !whole->is_built) {
        (*out)->next_part = whole->parts;
        whole->parts = *out;
    }
done:
    return st;
}

Status producer_new_part(Query *parent, Scope *scope, const Plan *plan, ExecSink sink,
                         Producer **out)
{
    return new_part(parent, scope, env_without_later_writes(scope, parent->env), plan, sink, out);
}

Status producer_new_pure_part(Query *parent, const Plan *plan, ExecSink sink, Producer **out)
{
    Scope *scope = parent->scope;
    const ExecEnv *env = parent->outer ? parent->env : env_without_later_writes(scope, parent->env);
    Status st = new_part(parent, scope, env, plan, sink, out);

    (*out)->is_pure = true;
    return st;
}

bool producer_runs_ahead(const Query *query)
{
    return query->producer && query->producer->is_pure && query->workers_max > 1;
}

Status producer_new_nested(Worker *worker, Scope *scope, const OuterFrame *row, const Plan *plan,
                           ExecSink sink, Producer **out)
{
    Status st = OK;
    Query *query;

    TRY(query_new_nested(worker, scope, env_without_later_writes(scope, worker->query->env), row,
                         &query));
    TRY(producer_new(query, plan, sink, out));
done:
    return st;
}

static Status advance(Producer *self)
{
    Step *step = self->step;
    Pipeline *pipeline = step_pipeline(step);
    bool has_ended = true;
    Status st;

    if (pipeline == NULL || producer_rows_wanted(pipeline->first) == 0) {
        st = query_run_step(self->query, step);
    } else if (producer_runs_ahead(self->query) && gate_can_continue(pipeline)) {
        self->wanted = UINT64_MAX;
        st = gate_continue(pipeline, &has_ended);
    } else {
        st = pipeline_run_batch(pipeline, &has_ended);
    }
    if (has_ended)
        self->step = step->next;
    return st;
}

Status producer_run(Producer *producer, uint64_t wanted)
{
    Status st = OK;

    ASSERT(wanted > 0);
    producer->wanted = wanted;
    producer->delivered = 0;
    while (producer->step && producer->delivered == 0)
        TRY(advance(producer));
done:
    return st;
}

bool producer_has_ended(const Producer *producer)
{
    return producer->step == NULL;
}

Status producer_read_ahead(Producer *producer, bool *needs_all)
{
    Status st = OK;

    *needs_all = producer->query->reads_tables;
    if (*needs_all || producer_has_ended(producer))
        return OK;
    for (Producer *part = producer->parts; part; part = part->next_part) {
        bool is_needed;
        TRY(producer_read_ahead(part, &is_needed));
        while (is_needed && !producer_has_ended(part))
            TRY(producer_run(part, UINT64_MAX));
    }
done:
    return st;
}

static Status append(void *store, Ctx *ctx, const Batch *batch)
{
    return row_store_append(ctx, store, batch);
}

ExecSink row_store_sink(RowStore *store)
{
    return (ExecSink){append, store};
}

void store_reader_next(StoreReader *reader, Scope *scope, const RowStore *store, uint64_t rows_max,
                       Batch *out)
{
    const Batch *batches = store->batches.data;

    while (reader->batch + 1 < store->batches.count &&
           reader->row == batches[reader->batch].rows_count)
        *reader = (StoreReader){reader->batch + 1, 0};
    uint32_t left = store->batches.count ? batches[reader->batch].rows_count - reader->row : 0;
    uint32_t count = (uint32_t)MIN(left, rows_max);

    out->rows_count = 0;
    if (count)
        batch_range(out, scope, &batches[reader->batch], reader->row, count);
    reader->row += count;
}
