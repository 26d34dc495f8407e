// SPDX-License-Identifier: Apache-2.0
//
// One execution of a plan: its memory, its workers, its steps. A worker other than the caller is
// made when the first parallel step needs it, and kept to the end, since stages keep state for it.
#include "exec/demand/producer.h"
#include "exec/eval/eval.h"
#include "exec/node_time.h"
#include "exec/pool.h"
#include "exec/row_store.h"
#include "os/file_wait.h"

#define QUERY_DEPTH_MAX 64

Query *query_new(Ctx *ctx, Scope *scope, const ExecEnv *env, const Query *parent,
                 const OuterFrame *outer)
{
    Query *query = scope_new(scope, Query);
    Worker *caller = scope_new(scope, Worker);

    query->ctx = ctx;
    query->scope = scope;
    query->env = env;
    query->parent = parent;
    query->depth = parent ? parent->depth + 1 : 0;
    query->outer = outer;
    query->budget = parent ? parent->budget : NULL;
    query->row_by_row = parent && parent->row_by_row;
    query->workers_max = env->pool ? MIN(MAX(env->threads, 1), QUERY_WORKERS_MAX) : 1;
    if (parent)
        query->workers_max = MIN(query->workers_max, parent->workers_max);
    query->workers = scope_new_array(scope, Worker *, query->workers_max);
    query->workers[0] = caller;
    query->caller = caller;
    query->steps_end = &query->steps;
    mutex_init(&query->lock);
    scope_defer(scope, shared_subqueries_close, query);
    scope_defer(scope, virtual_rows_close, query);
    caller->query = query;
    caller->ctx = ctx;
    caller->scope = scope;
    caller->batch = scope_open(scope, "batch");
    return query;
}

const ExecEnv *env_without_later_writes(Scope *scope, const ExecEnv *env)
{
    if (env->snapshot == NULL || env->written)
        return env;
    ExecEnv *copy = scope_new(scope, ExecEnv);
    Snapshot *snapshot = scope_new(scope, Snapshot);

    *copy = *env;
    *snapshot = *env->snapshot;
    if (snapshot->own && snapshot->own_mark == 0)
        snapshot->own_mark = writeset_mark(snapshot->own);
    copy->snapshot = snapshot;
    return copy;
}

static void free_ctx(void *ctx)
{
    ctx_free(ctx);
}

Worker *query_worker(Query *query, uint32_t id)
{
    Worker *worker = query->workers[id];

    if (worker)
        return worker;
    worker = query->workers[id] = scope_new(query->scope, Worker);
    worker->query = query;
    worker->ctx = &worker->own_ctx;
    worker->id = id;
    ctx_init(&worker->own_ctx);
    worker->own_ctx.cancel = query->ctx->cancel;
    scope_defer(query->scope, free_ctx, &worker->own_ctx);
    worker->scope = scope_open(query->scope, "worker");
    worker->batch = scope_open(worker->scope, "batch");
    return worker;
}

// --- steps --------------------------------------------------------------------------------------

void query_add_step(Query *query, Status (*run)(Query *query, void *arg), void *arg)
{
    Step *step = scope_new(query->scope, Step);

    step->run = run;
    step->arg = arg;
    step->node = query->counted;
    *query->steps_end = step;
    query->steps_end = &step->next;
}

Status query_run_step(Query *query, const Step *step)
{
    if (query->env->counters == NULL)
        return step->run(query, step->arg);
    ExecCounter *before = node_time_switch(step->node);
    Status st = step->run(query, step->arg);

    node_time_switch(before);
    return st;
}

Status query_execute(Query *query)
{
    Status st = OK;

    for (Step *step = query->steps; step; step = step->next)
        TRY(query_run_step(query, step));
done:
    return st;
}

// --- working in parallel ------------------------------------------------------------------------

typedef struct ParallelTask {
    PoolTask task;
    Worker *worker;
    Status (*fn)(Worker *worker, void *arg);
    void *arg;
    ExecCounter *node; /* that the caller works for */
    Status status;
} ParallelTask;

static void run_task(void *arg)
{
    ParallelTask *task = arg;
    ExecCounter *before = task->node ? node_time_switch(task->node) : NULL;
    const _Atomic bool *outer_cancel = file_wait_watch(task->worker->ctx->cancel);

    task->status = task->fn(task->worker, task->arg);
    file_wait_watch(outer_cancel);
    if (task->node)
        node_time_switch(before);
    if (task->status != OK)
        atomic_store(&task->worker->query->failed, true);
}

Status query_parallel(Query *query, uint32_t workers, Status (*fn)(Worker *worker, void *arg),
                      void *arg)
{
    ParallelTask tasks[QUERY_WORKERS_MAX];
    ExecCounter *node = query->env->counters ? node_time_current() : NULL;
    Status st;

    workers = MIN(workers, query->workers_max);
    for (uint32_t i = 1; i < workers; i++) {
        tasks[i] =
            (ParallelTask){.worker = query_worker(query, i), .fn = fn, .arg = arg, .node = node};
        pool_task_start(query->env->pool, &tasks[i].task, run_task, &tasks[i]);
    }
    st = fn(query->caller, arg);
    if (st != OK)
        atomic_store(&query->failed, true);
    if (node) /* waiting is no work */
        node_time_switch(NULL);
    for (uint32_t i = 1; i < workers; i++) {
        pool_task_finish(query->env->pool, &tasks[i].task);
        if (tasks[i].status == OK)
            continue;
        if (st == OK) {
            st = tasks[i].status;
            error_adopt(query->ctx, tasks[i].worker->ctx);
        }
    }
    if (node)
        node_time_switch(node);
    return st;
}

// --- nested queries -----------------------------------------------------------------------------

typedef struct StoreStage {
    Stage stage;
    RowStore *store;
    uint64_t rows_max;
} StoreStage;

static Status store_push(Worker *worker, Stage *stage, void *state UNUSED, const Batch *in)
{
    Status st = OK;
    StoreStage *self = (StoreStage *)stage;

    TRY(row_store_append(worker->ctx, self->store, in));
    if (self->rows_max && self->store->rows_count >= self->rows_max) {
        worker->query->has_enough = true;
        atomic_store_explicit(&worker->pipeline->stop, true, memory_order_relaxed);
    }
done:
    return st;
}

static const StageOps store_ops = {.name = "store", .push = store_push};

static StoreStage *store_new(Query *query, RowStore *store, Stage **entry)
{
    StoreStage *self = scope_new(query->scope, StoreStage);

    self->store = store;
    *entry = stage_init(query, &self->stage, &store_ops, NULL, true);
    return self;
}

Stage *store_stage_new(Query *query, RowStore *store)
{
    Stage *entry;

    store_new(query, store, &entry);
    return entry;
}

Status query_new_nested(Worker *worker, Scope *scope, const ExecEnv *env, const OuterFrame *row,
                        Query **out)
{
    Status st = OK;
    const Query *parent = worker->query;

    if (parent->depth >= QUERY_DEPTH_MAX)
        FAIL(worker->ctx, E_STATEMENT_TOO_COMPLEX, "subqueries are nested too deeply");
    TRY(budget_spend(worker->ctx, parent->budget, BUDGET_OF_LOOKUP));
    *out = query_new(worker->ctx, scope, env, parent, row ? row : parent->outer);
    if (row)
        (*out)->workers_max = 1;
    if (parent->env->counters)
        (*out)->counted = node_time_current();
done:
    return st;
}

Status query_run_nested(Worker *worker, const NestedRun *run, RowStore *out)
{
    Status st = OK;
    Scope *scope = scope_open(run->scope, "nested query");
    Query *query;
    Stage *entry;

    TRY(query_new_nested(worker, scope, run->env ? run->env : worker->query->env, run->row,
                         &query));
    StoreStage *store = store_new(query, out, &entry);
    store->rows_max = run->rows_max;
    query->below_limit = run->rows_max > 0;
    query->early_end = query->below_limit ? &store->stage : NULL;
    TRY(build_plan(query, run->plan, entry));
    TRY(query_execute(query));
done:
    scope_close(scope);
    return st;
}
