// SPDX-License-Identifier: Apache-2.0
//
// Running a pipeline. Alone: the caller reads morsel after morsel and pushes each batch. In
// parallel, workers take morsels by a counter. Where the chain has a sequential stage (a limit, the
// result, a modification), a gate stands before it (gate.h).
#include "exec/demand/pace.h"
#include "exec/gate.h"
#include "exec/join/hash_join.h"
#include "exec/limit.h"
#include "exec/node_time.h"
#include "exec/pool.h"
#include "exec/share/cpu_share.h"

#define PROGRESS_UNITS 1000 /* of a cost of 1: so that a morsel's part is not lost */

// --- stages -------------------------------------------------------------------------------------

static void *const no_state = (void *)1;

Status stage_open(Worker *worker, Stage *stage)
{
    Status st = OK;
    void *state = no_state;

    if (stage->ops->open)
        TRY(stage->ops->open(worker, stage, &state));
    stage->states[worker->id] = state;
done:
    return st;
}

Stage *stage_init(Query *query, Stage *stage, const StageOps *ops, Stage *next, bool sequential)
{
    stage->ops = ops;
    stage->next = next;
    stage->sequential = sequential;
    /* One side of a join is only kept: the work is in the other. */
    if (next || (query->building && query->building->kind != PLAN_JOIN)) {
        stage->cost = query->own_cost;
        query->own_cost = 0;
    }
    stage->states = scope_new_array(query->scope, void *, query->workers_max);
    if (!sequential || query->workers_max == 1)
        return stage;
    return gate_new(query, stage);
}

// --- one morsel ---------------------------------------------------------------------------------

bool pipeline_stops(const Pipeline *pipeline)
{
    return atomic_load_explicit(&pipeline->stop, memory_order_relaxed) ||
           query_stops(pipeline->query);
}

/* Tells the stages that keep something until the morsel's end. */
static Status flush_stages(Worker *worker, const Pipeline *pipeline)
{
    Status st = OK;

    for (Stage *stage = pipeline->first; stage; stage = stage->next) {
        if (stage->ops->flush && stage_state(stage, worker->id) && !pipeline_stops(pipeline))
            TRY(stage->ops->flush(worker, stage, stage_state(stage, worker->id)));
    }
done:
    return st;
}

/* *has_more: the morsel may have another batch. */
static ALWAYS_INLINE Status push_batch(Worker *worker, Pipeline *pipeline, bool *has_more)
{
    Status st = OK;
    Source *source = pipeline->source;
    Batch batch;

    *has_more = false;
    if (pipeline_stops(pipeline))
        return OK;
    TRY(ctx_check_cancel(worker->ctx));
    TRY(source->ops->next(worker, source, pipeline->states[worker->id], &batch));
    if (batch.rows_count == 0)
        return OK;
    worker->rows_read += batch.rows_count;
    TRY(budget_spend(worker->ctx, worker->query->budget, BUDGET_OF_LOOKUP + batch.rows_count));
    TRY(stage_push(worker, pipeline->first, &batch));
    if (source->single_batch)
        return OK;
    *has_more = true;
    scope_reset(worker->batch);
    pool_give_way();
    TRY(cpu_share_wait(worker->ctx));
done:
    return st;
}

Status pipeline_run_morsel(Worker *worker, Pipeline *pipeline, uint32_t morsel)
{
    Status st = OK;
    Source *source = pipeline->source;

    worker->position = pipeline->first_position + morsel;
    TRY(source->ops->begin(worker, source, morsel, &pipeline->states[worker->id]));
    for (bool has_more = true; has_more;)
        TRY(push_batch(worker, pipeline, &has_more));
    TRY(flush_stages(worker, pipeline));
    if (source->ops->end)
        source->ops->end(source, pipeline->states[worker->id]);
    if (pipeline->weight)
        atomic_fetch_add_explicit(&pipeline->query->env->progress->done,
                                  pipeline->weight / pipeline->morsels, memory_order_relaxed);
done:
    return st;
}

Status pipeline_run_batch(Pipeline *pipeline, bool *has_ended)
{
    Status st = OK;
    Worker *worker = pipeline->query->caller;
    Source *source = pipeline->source;

    if (!pipeline->is_prepared)
        TRY(source->ops->prepare(pipeline->query, source, &pipeline->morsels));
    pipeline->is_prepared = true;
    worker->pipeline = pipeline;
    if (!pipeline->in_morsel && pipeline->morsel_next < pipeline->morsels) {
        TRY(source->ops->begin(worker, source, pipeline->morsel_next++,
                               &pipeline->states[worker->id]));
        pipeline->in_morsel = true;
    }
    if (pipeline->in_morsel) {
        TRY(push_batch(worker, pipeline, &pipeline->in_morsel));
        if (!pipeline->in_morsel)
            TRY(flush_stages(worker, pipeline));
    }
    *has_ended = pipeline_stops(pipeline) ||
                 (!pipeline->in_morsel && pipeline->morsel_next == pipeline->morsels);
done:
    return st;
}

Status source_one_morsel(Query *query UNUSED, Source *source UNUSED, uint32_t *morsels)
{
    *morsels = 1;
    return OK;
}

Status source_begin_nothing(Worker *worker UNUSED, Source *source UNUSED, uint32_t morsel UNUSED,
                            void **state UNUSED)
{
    return OK;
}

static Status run_alone(Query *query, Pipeline *pipeline)
{
    Status st = OK;

    query->caller->pipeline = pipeline;
    for (uint32_t morsel = 0; morsel < pipeline->morsels && !pipeline_stops(pipeline); morsel++)
        TRY(pipeline_run_morsel(query->caller, pipeline, morsel));
done:
    return st;
}

static Status run_unordered(Worker *worker, void *arg)
{
    Status st = OK;
    Pipeline *pipeline = arg;

    worker->pipeline = pipeline;
    while (!pipeline_stops(pipeline)) {
        uint32_t morsel = atomic_fetch_add(&pipeline->morsel_next, 1);
        if (morsel >= pipeline->morsels)
            break;
        TRY(pipeline_run_morsel(worker, pipeline, morsel));
    }
done:
    return st;
}

// --- pipelines ----------------------------------------------------------------------------------

static Status pipeline_run(Query *query, void *arg)
{
    Status st = OK;
    Pipeline *pipeline = arg;

    /* An earlier arm of a UNION ALL has given a LIMIT, a semijoin or the query's reader its rows.
     */
    if (limit_batch_rows(query->caller, pipeline->first, 0, 1) == 0 ||
        pace_reader_is_done(query, pipeline->first) || hash_probe_is_done(pipeline->first))
        return OK;
    TRY(pipeline->source->ops->prepare(query, pipeline->source, &pipeline->morsels));
    if (pipeline->morsels == 0)
        goto done;
    pipeline->first_position = query->positions_count + 1;
    query->positions_count += pipeline->morsels + 1;
    uint32_t workers =
        pipeline->source->reads_ahead ? 1 : MIN(query->workers_max, pipeline->morsels);
    Gate *gate = workers > 1 ? gate_find(pipeline->first) : NULL;
    bool only_copies = gate && pipeline->first == (Stage *)gate && pipeline->source->cheap;
    if (workers <= 1 || only_copies)
        st = run_alone(query, pipeline);
    else if (gate)
        st = gate_run(pipeline, gate, workers);
    else
        st = query_parallel(query, workers, run_unordered, pipeline);
    query->caller->position = query->positions_count; /* for rows that later steps push */
done:
    return st;
}

Pipeline *step_pipeline(const Step *step)
{
    return step->run == pipeline_run ? step->arg : NULL;
}

/* A pipeline's part in the statement's progress: the cost of its source, and of what its rows pass.
 */
static uint64_t add_weight(Query *query, const Stage *stage)
{
    double cost = query->own_cost;

    if (query->parent || query->env->progress == NULL)
        return 0;
    query->own_cost = 0;
    for (; stage; stage = stage->next)
        cost += stage->cost;
    uint64_t weight = 1 + (uint64_t)(cost * PROGRESS_UNITS);
    atomic_fetch_add_explicit(&query->env->progress->whole, weight, memory_order_relaxed);
    return weight;
}

Pipeline *pipeline_new(Query *query, Source *source, Stage *first)
{
    Pipeline *pipeline = scope_new(query->scope, Pipeline);

    pipeline->query = query;
    pipeline->source = source;
    pipeline->first = first;
    pipeline->states = scope_new_array(query->scope, void *, query->workers_max);
    return pipeline;
}

Status pipeline_run_again(Pipeline *pipeline)
{
    pipeline->morsel_next = 0;
    return pipeline_run(pipeline->query, pipeline);
}

Pipeline *pipeline_add(Query *query, Source *source, Stage *first)
{
    Pipeline *pipeline = pipeline_new(query, source, first);

    pipeline->weight = add_weight(query, first);
    query_add_step(query, pipeline_run, pipeline);
    return pipeline;
}
