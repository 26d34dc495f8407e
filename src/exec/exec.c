// SPDX-License-Identifier: Apache-2.0
//
// The doors of the executor: a statement, an expression, a constant to be folded. Each makes a
// query in a scope of its own, runs it and closes the scope; the caller's thread is the first
// worker.
#include "catalog/fill_time.h"
#include "exec/eval/eval.h"
#include "exec/incremental/incremental.h"
#include "exec/modify/feed.h"
#include "exec/node_time.h"
#include "exec/referential/referential.h"
#include "exec/row_store.h"
#include "exec/trigger/trigger.h"
#include "os/clock.h"
#include "sql/plan/traits.h"
#include "txn/delegated.h"
#include "txn/frame.h"
#include "txn/rows/row_lock.h"
#include "txn/undo.h"

/* Then the whole statement restarts: the cause may be a stale plan. */
#define NESTED_ATTEMPTS_MAX 100

/* What one query may take in all where there are no files that the rest could go to. */
#define QUERY_WORK_MEMS 4
#define QUERY_BYTES_MIN ((size_t)64 << 20)

typedef struct ResultStage {
    Stage stage;
    const ExecSink *sink;
    uint64_t rows;
} ResultStage;

static Status result_push(Worker *worker, Stage *stage, void *state UNUSED, const Batch *in)
{
    ResultStage *self = (ResultStage *)stage;
    Status st = OK;

    self->rows += in->rows_count;
    if (self->sink && self->sink->batch)
        st = self->sink->batch(self->sink->arg, worker->ctx, in);
    if (st != STATUS_ENOUGH)
        return st;
    worker->query->has_enough = true;
    atomic_store_explicit(&worker->pipeline->stop, true, memory_order_relaxed);
    return OK;
}

static const StageOps result_ops = {.name = "result", .push = result_push};

/* What the statement itself does, without its common table expressions. */
static bool is_modification(const Plan *plan)
{
    while (plan->kind == PLAN_CTE)
        plan = plan->children[1];
    return plan->kind == PLAN_MODIFY;
}

bool exec_plan_modifies(const Plan *plan)
{
    if (plan->kind != PLAN_CTE)
        return plan->kind == PLAN_MODIFY;
    return exec_plan_modifies(plan->children[0]) || exec_plan_modifies(plan->children[1]);
}

static bool find_subquery(void *arg, Expr *expr)
{
    bool *found = arg;

    *found = *found || expr->kind == EXPR_SUBQUERY;
    return !*found;
}

static void find_subqueries(void *arg, Expr **expr)
{
    if (*expr)
        expr_walk(*expr, find_subquery, arg);
}

/* Parts of a statement modify data beside others, or queries run between the writes: those of
   RETURNING and ON CONFLICT. */
static bool has_parts(Plan *plan)
{
    bool found = false;

    if (plan->kind == PLAN_MODIFY)
        plan_each_expr(plan, find_subqueries, &found);
    return found || (plan->kind == PLAN_CTE && exec_plan_modifies(plan));
}

/* No part sees what another wrote; foreign keys look at the work of all. */
static const ExecEnv *hide_writes(Scope *scope, const ExecEnv *env, bool parts,
                                  const SnapshotOverlay *overlays)
{
    ExecEnv *hiding = scope_new(scope, ExecEnv);
    Snapshot *snapshot = scope_new(scope, Snapshot);

    *hiding = *env;
    *snapshot = *env->snapshot;
    if (snapshot->own && snapshot->own_mark == 0)
        snapshot->own_mark = env->own_mark ? env->own_mark : writeset_mark(snapshot->own);
    snapshot->overlays = overlays;
    hiding->snapshot = snapshot;
    hiding->written = env->snapshot;
    hiding->has_parts = parts;
    if (parts && env->referential == NULL)
        hiding->referential = referential_queue_new(scope);
    return hiding;
}

static Status run_consequences(Query *query, void *queue)
{
    return referential_queue_run(query->ctx, query->env, queue);
}

/* What is returned waits for the foreign keys. */
static Status build_parts(Query *query, const Plan *plan, Stage *to)
{
    Status st = OK;
    RowStore **rows = scope_new(query->scope, RowStore *);

    if (query->early_end) { /* a routine keeps its row to itself, and must be able to stop */
        TRY(build_plan(query, plan, to));
        query_add_step(query, run_consequences, query->env->referential);
        goto done;
    }
    *rows = scope_new(query->scope, RowStore);
    row_store_init(*rows, query->scope, plan_column_types(query->scope, plan), plan->columns_count);
    TRY(build_plan(query, plan, store_stage_new(query, *rows)));
    query_add_step(query, run_consequences, query->env->referential);
    pipeline_add(query, store_source_new(query, rows), to);
done:
    return st;
}

static Status lift_budget(Query *query, void *arg UNUSED)
{
    query->budget = NULL;
    query->ctx->work_left = 0;
    return OK;
}

/* No row is sent while the statement may still restart. */
static Status build_held_back(Query *query, const Plan *plan, Stage *to)
{
    RowStore **rows = scope_new(query->scope, RowStore *);

    *rows = scope_new(query->scope, RowStore);
    row_store_init(*rows, query->scope, plan_column_types(query->scope, plan), plan->columns_count);
    Status st = build_plan(query, plan, store_stage_new(query, *rows));
    query_add_step(query, lift_budget, NULL);
    pipeline_add(query, store_source_new(query, rows), to);
    return st;
}

/* The query reads a snapshot of its own, since the writer changes the transaction's. */
static void prepare_feed(Query *query, const Plan *plan)
{
    const ExecEnv *env = query->env;
    const ModifyPlan *insert = modify_fed_insert(plan);

    if (!insert && !env->feed)
        return;
    query->written = env->snapshot;
    query->env = env_without_later_writes(query->scope, env);
    query->overlaps_writes = query->workers_max > 1 &&
                             feed_may_overlap(env, plan, insert ? insert->table : env->feed->table);
}

Status query_of_statement(Ctx *ctx, Scope *scope, const PlannedStatement *statement,
                          const ExecEnv *env, bool pauses, Query **out)
{
    Status st = OK;
    bool parts = has_parts(statement->plan);
    const SnapshotOverlay *overlays;

    if (!statement->authorized)
        FAIL(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied: the statement was not authorized");
    if (statement->last_filled)
        TRY(table_open_at(ctx, statement->last_filled, env->snapshot));
    TRY(incremental_overlays(ctx, scope, statement, env, &overlays));
    bool hides = parts || pauses || overlays || statement->runs_routines ||
                 statement->row_order == ROW_ORDER_WRITES;
    Query *query =
        query_new(ctx, scope, hides ? hide_writes(scope, env, parts, overlays) : env, NULL, NULL);
    if (env->work_mem && !env->temp_dir)
        scope_set_budget(scope, MAX(env->work_mem * QUERY_WORK_MEMS, QUERY_BYTES_MIN));
    query->row_by_row = statement->row_order != ROW_ORDER_NONE;
    if (statement->is_short || statement->is_small || statement->runs_routines ||
        (env->rows_sent && statement->is_cheap) ||
        (query->workers_max > 1 && plan_traits(statement->plan).needs_session_thread))
        query->workers_max = 1;
    if (!query->env->written)
        prepare_feed(query, statement->plan);
    *out = query;
done:
    return st;
}

static Status run_plan(Ctx *ctx, Scope *scope, const PlannedStatement *statement,
                       const ExecEnv *env, const ExecSink *sink, uint64_t *rows_affected)
{
    Status st = OK;
    Scope *own = scope_open(scope, "query");
    ResultStage *result = scope_new(own, ResultStage);
    bool is_metered = false;
    Query *query;

    TRY(query_of_statement(ctx, own, statement, env, false, &query));
    bool parts = query->env != env && query->env->has_parts;
    result->sink = sink;
    if (env->rows_sent && statement->is_cheap && !statement->is_short) {
        query->budget = scope_new(own, int64_t);
        *query->budget = BUDGET_OF_LOOP;
        ctx->work_left = BUDGET_OF_FUNCTIONS;
        is_metered = true;
    }
    Stage *entry = stage_init(query, &result->stage, &result_ops, NULL, true);
    query->below_limit = env->wants_first_rows;
    query->early_end = query->below_limit ? &result->stage : NULL;
    if (parts)
        TRY(build_parts(query, statement->plan, entry));
    else if (env->feed)
        TRY(build_feed(query, statement->plan, env->feed, entry));
    else if (query->budget || (statement->waits_in_place && env->rows_sent))
        TRY(build_held_back(query, statement->plan, entry));
    else
        TRY(build_plan(query, statement->plan, entry));
    int64_t begin_ns = env->counters ? clock_mono_ns() : 0;
    TRY(query_execute(query));
    if (env->counters)
        node_time_finish(env->counters, clock_mono_ns() - begin_ns);
    if (rows_affected)
        *rows_affected = is_modification(statement->plan) ? query->rows_modified : result->rows;
done:
    /* Another limit with this status fails again on the pool. */
    if (is_metered && ctx->work_left && st == E_PROGRAM_LIMIT_EXCEEDED) {
        error_clear(ctx);
        st = STATUS_TO_POOL;
    }
    if (is_metered)
        ctx->work_left = 0;
    scope_close(own);
    return st;
}

/* Fires the BEFORE STATEMENT triggers, then runs the plan as a nested statement, so that a newer
 * row restarts only the plan. A follower restarts it all, since only that retracts notices. */
static Status run_after_triggers(Ctx *ctx, Scope *scope, const PlannedStatement *statement,
                                 const ExecEnv *env, const ExecSink *sink, uint64_t *rows_affected)
{
    Status st = OK;
    const Plan *plan = statement->plan;
    ExecEnv nested = *env;
    TxnFrame frame;

    while (plan->kind == PLAN_CTE)
        plan = plan->children[1];
    if (plan->kind != PLAN_MODIFY || txn_isolation(env->txn) != ISOLATION_READ_COMMITTED)
        return run_plan(ctx, scope, statement, env, sink, rows_affected);
    nested.own_mark = env->snapshot->own ? writeset_mark(env->snapshot->own) : TXN_BEGINNING.writes;
    Timestamp began_ts = env->snapshot->cluster_ts;
    TRY(triggers_fire_early(ctx, env, &plan->modify));
    TriggerQueue before = *env->triggers;
    if (before.targets == NULL)
        return run_plan(ctx, scope, statement, env, sink, rows_affected);
    txn_frame_push(env->txn, &frame);
    bool is_delegated = txn_runs_delegated_routines(env->txn);
    DelegatedStatement rest = {
        .nests_snapshots = true, .is_nested = true, .continues_ts = began_ts};
    st = STATUS_RETRY;
    for (uint32_t i = 0; st == STATUS_RETRY && i < (is_delegated ? 1 : NESTED_ATTEMPTS_MAX); i++) {
        error_clear(ctx);
        trigger_queue_rewind(env->triggers, &before);
        st = txn_statement_begin(ctx, env->txn, false, &nested.snapshot);
        if (st == OK && is_delegated)
            st = txn_begin_delegated_statement(ctx, env->txn, &rest);
        if (st == OK)
            st = run_plan(ctx, scope, statement, &nested, sink, rows_affected);
        txn_statement_finish(env->txn, st);
    }
    txn_frame_pop(env->txn, &frame);
done:
    return st;
}

Status exec_run(Ctx *ctx, Scope *scope, const PlannedStatement *statement, const ExecEnv *env,
                const ExecSink *sink, uint64_t *rows_affected)
{
    Status st = OK;
    ActiveStatement active = {.statement = statement, .scope = scope};
    TriggerQueue queue = {.scope = scope};
    ExecEnv own = *env;

    if (own.triggers == NULL)
        own.triggers = &queue;
    if (statement->runs_routines)
        env->session->routines->enter(env->session->session, &active);
    if (statement->waits_in_place)
        txn_wait_in_place(env->txn, true);
    TRY((statement->runs_routines && !env->triggers ? run_after_triggers : run_plan)(
        ctx, scope, statement, &own, sink, rows_affected));
    TRY(trigger_queue_run(&queue));
done:
    if (statement->waits_in_place)
        txn_wait_in_place(env->txn, false);
    if (statement->runs_routines)
        env->session->routines->leave(env->session->session);
    return st;
}

Status exec_eval(Ctx *ctx, Scope *scope, const Expr *expr, const ExecEnv *env, const Batch *input,
                 Vector *out)
{
    Status st = OK;
    Scope *own = scope_open(scope, "expression");
    Query *query = query_new(ctx, own, env, NULL, NULL);
    Batch one = {.rows_count = 1};
    const Vector *v;
    Eval *eval;

    query->workers_max = 1;
    TRY(eval_compile(query->caller, expr, NULL, &eval));
    TRY(eval_run(query->caller, eval, input ? input : &one, &v));
    TRY(vector_copy_flat(ctx, scope, v, input ? input->rows_count : 1, true, out));
done:
    scope_close(own);
    return st;
}

Status exec_evaluate(Ctx *ctx, Scope *scope, const Expr *expr, const BindEnv *bind,
                     const Batch *input, Vector *out)
{
    ExecEnv env = {.io = bind->io, .session = bind->session, .threads = 1};

    return exec_eval(ctx, scope, expr, &env, input, out);
}
