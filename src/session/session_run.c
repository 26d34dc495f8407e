// SPDX-License-Identifier: Apache-2.0
//
// Dispatches a client's statement, and supplies the plan and the sink of one that has a plan.
// run/lifecycle.h takes the steps. Rows that another attempt could repeat are held back until the
// statement has ended. One thread at a time.
#include "exec/point.h"
#include "session/custom_plan.h"
#include "session/session_cursor.h"
#include "session/session_replay.h"
#include "session/session_text.h"
#include "types/numeric.h"

#include "base/memory.h"
#include "bucket/bucket.h"
#include "exec/demand/stream.h"
#include "foreign/remote.h"
#include "os/file_wait.h"
#include "session/audit/audit.h"
#include "session/open_query.h"
#include "session/route/cursors.h"
#include "session/route/delegation.h"
#include "session/route/move.h"
#include "session/run/lifecycle.h"
#include "session/session_constraints.h"
#include "session/session_spot.h"
#include "sql/plan/effects.h"
#include "sql/plan/literal_context.h"
#include "sql/plan/result_columns.h"
#include "sql/plan/validity.h"
#include "txn/remote.h"

#include <stdio.h>

/* A follower leaves a larger result of routines to the leader, which can stream it. */
#define HELD_ROWS_MAX 16384u
/* A result that takes so many fetches is computed as they come. */
#define PARTS_MIN     20u

RunAnswer session_answer(Session *session, Status status)
{
    if (status == OK)
        return RUN_OK;
    if (status == STATUS_TO_POOL) {
        error_clear(&session->ctx);
        return RUN_POOL;
    }
    if (status == STATUS_LOCK_WAIT) {
        error_clear(&session->ctx);
        session->waits_for_lock = true;
        session_lock_wait_begin(session);
        return RUN_WAIT;
    }
    return RUN_FAILED;
}

static bool may_run_when_failed(const AstNode *ast)
{
    if (!ast_is(ast, AST_TRANSACTION))
        return false;
    AstTransactionKind kind = ((const AstTransaction *)ast)->kind;
    return kind == AST_TX_COMMIT || kind == AST_TX_ROLLBACK || kind == AST_TX_ROLLBACK_TO ||
           kind == AST_TX_PREPARE;
}

Status session_check_failed(Session *session, const AstNode *ast)
{
    if (UNLIKELY(session->routing.block_lost))
        return route_check_lost(session, ast);
    if (session->block != BLOCK_FAILED || may_run_when_failed(ast))
        return OK;
    return error_raise(&session->ctx, E_IN_FAILED_TRANSACTION,
                       "current transaction is aborted, commands ignored until end of transaction "
                       "block");
}

Status session_result_changed(Session *session)
{
    error_raise(&session->ctx, E_FEATURE_NOT_SUPPORTED, "cached plan must not change result type");
    session->ctx.error.routine = "RevalidateCachedQuery"; /* drivers prepare again on this */
    return E_FEATURE_NOT_SUPPORTED;
}

/* The parameters stay as they were: what is bound already has their types. */
static Status plan_again(Session *session, Prepared *prepared)
{
    Status st = OK;
    SqlType *params = prepared->params;
    uint32_t params_count = prepared->params_count;
    PlannedStatement plan;

    if (!literal_settings_equal(&prepared->io, &session->io))
        prepared->twin.shared = session->routing.twins_in_step = 0;
    prepared->io = session->io;
    TRY(session_plan_prepared(session, prepared, &params, &params_count, &plan));
    if (prepared->plan.scope && !result_columns_equal(&prepared->plan, &plan)) {
        session_plan_free(&plan);
        return session_result_changed(session);
    }
    session_plan_free(&prepared->plan);
    prepared->plan = plan;
    prepared->plan_epoch = session->plan_epoch;
    prepared->point_known = false;
    prepared->locks = (LockStamp){0};
    prepared->replans_count++;
done:
    return st;
}

/* The plan of a prepared statement, made anew when an object it depends on has changed. */
static Status take_plan(Session *session, Run *run)
{
    Status st = OK;
    Prepared *prepared = run->prepared;
    SqlType *params = NULL;
    uint32_t params_count = 0;

    if (run->has_plan)
        goto done;
    if (prepared == NULL) {
        TRY(session_plan(session, run->ast, run->text, &params, &params_count, &run->plan));
        run->has_plan = true;
        if (run->plan.params_count)
            FAIL(&session->ctx, E_UNDEFINED_PARAMETER, "there is no parameter $%u",
                 run->plan.params_count);
        goto done;
    }
    if (session->search_path_stale)
        session_check_names(session);
    if (!prepared->plan.scope || prepared->plan_epoch != session->plan_epoch ||
        !plan_is_current(&prepared->plan, session->catalog))
        TRY(plan_again(session, prepared));
    if (UNLIKELY(prepared->plan.is_outline))
        TRY(custom_plan_replace_outline(session, run));
done:
    return st;
}

static const PlannedStatement *run_plan(const Run *run)
{
    return run->prepared && !run->has_plan ? &run->prepared->plan : &run->plan;
}

static void drop_plan(Run *run)
{
    if (run->has_plan)
        session_plan_free(&run->plan);
    run->has_plan = false;
}

void session_run_free(Run *run)
{
    session_copy_free(run);
    drop_plan(run);
    session_portal_free(run->declared);
    session_prepared_unref(run->held);
    scope_close(run->scope);
    *run = (Run){0};
}

static bool suits_loop(const Session *session, const PlannedStatement *plan)
{
    return plan->is_short || plan->is_cheap || delegation_suits_loop(session, plan);
}

static Status renew_plan(Session *session, Run *run, bool is_stale)
{
    if (is_stale && !run->has_plan)
        run->prepared->plan_epoch = PLAN_EPOCH_NONE;
    if (is_stale)
        drop_plan(run);
    return take_plan(session, run);
}

static Status plan_client(Lifecycle *self, bool is_stale)
{
    Session *session = self->session;
    Run *run = self->run;
    Status st = renew_plan(session, run, is_stale);

    if (st != OK)
        return st;
    self->plan = run_plan(run);
    self->locks = run->has_plan ? NULL : &run->prepared->locks; /* a custom plan may lock less */
    /* It may have been planned again, and the new plan may have no budget. */
    return session->request.on_loop && !suits_loop(session, self->plan) ? STATUS_TO_POOL : OK;
}

typedef struct RunSink {
    Session *session;
    Run *run;
    const PlannedStatement *plan;
    ResultStore *held; /* rows that wait for the end of the statement; may be NULL */
    bool may_move;     /* they wait because the statement may yet move to the leader */
    bool keeps;        /* the rows go into the portal's store instead */
    bool is_portable;  /* and can go along to the leader */
} RunSink;

static Status send_columns(RunSink *sink, Ctx *ctx)
{
    SessionSink *out = &sink->session->options.sink;

    if (sink->run->columns_sent || !sink->run->want_columns || out->columns == NULL)
        return OK;
    sink->run->columns_sent = true;
    return out->columns(out->arg, ctx, sink->plan);
}

static Status send_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    RunSink *sink = arg;
    SessionSink *out = &sink->session->options.sink;
    Status st = send_columns(sink, ctx);

    replay_note_rows(sink->session, batch, sink->plan->result_columns_count);
    sink->run->rows_sent = true;
    if (sink->session->routing.is_first)
        txn_offer_route(sink->session->txn, false);
    if (st == OK && out->batch)
        st = out->batch(out->arg, ctx, batch, sink->plan->result_columns_count);
    if (st == STATUS_TO_POOL) /* the sink has forgotten them */
        sink->run->rows_sent = false;
    return st;
}

static Status hold_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    RunSink *sink = arg;

    if (!sink->held)
        sink->held = session_result_store(sink->session, sink->run->scope);
    if (sink->may_move && sink->plan->runs_routines &&
        result_store_rows(sink->held) > HELD_ROWS_MAX)
        return move_to_leader(sink->session, ctx);
    return result_store_add(ctx, sink->held, batch, sink->plan->result_columns_count);
}

static Status send_held(RunSink *sink, Ctx *ctx)
{
    Status st = OK;
    Batch part;

    for (uint64_t at = 0; at < result_store_rows(sink->held); at += part.rows_count) {
        TRY(result_store_read(ctx, sink->run->scope, sink->held, at, &part));
        TRY(send_batch(sink, ctx, &part));
    }
done:
    return st;
}

/* Keeps a copy for a portal that is fetched in parts. */
static Status keep_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    Status st = OK;
    RunSink *sink = arg;
    Portal *portal = sink->run->portal;

    if (portal->packed)
        TRY(cursors_pack_rows(sink->session, ctx, portal, batch));
    TRY(result_store_add(ctx, portal->rows, batch,
                         sink->plan->result_columns_count + sink->plan->cursor_keys.count));
done:
    return st;
}

/* Sends up to rows_max kept rows; *suspended if more may be left. */
static Status send_kept(Session *session, Run *run, bool *suspended)
{
    Status st = OK;
    Portal *portal = run->portal;
    RunSink sink = {.session = session, .run = run, .plan = run_plan(run)};
    uint64_t left = run->rows_max ? run->rows_max : UINT64_MAX;

    TRY(open_query_fill(portal->query, run->rows_max ? portal->row_at + left : left));
    while (left && portal->row_at < result_store_rows(portal->rows)) {
        Batch part;
        TRY(result_store_read(&session->ctx, run->scope, portal->rows, portal->row_at, &part));
        part.rows_count = (uint32_t)MIN(left, part.rows_count);
        TRY(send_batch(&sink, &session->ctx, &part));
        run->rows += part.rows_count;
        left -= part.rows_count;
        portal->row_at += part.rows_count;
    }
    *suspended = left == 0;
done:
    return st;
}

static bool returns_rows(const Run *run)
{
    return run->ast->kind == AST_SELECT || run_plan(run)->result_columns_count > 0;
}

/* NULL: the plan is more than a look-up by key. */
static PointQuery *find_point(const Session *session, Run *run)
{
    Prepared *prepared = run->prepared;

    if (prepared == NULL)
        return point_query_new(run->scope, &run->plan, &session->info);
    if (!prepared->point_known)
        prepared->point = point_query_new(prepared->plan.scope, &prepared->plan, &session->info);
    prepared->point_known = true;
    return prepared->point;
}

static Status run_point(Session *session, Run *run, PointQuery *point, const Snapshot *snapshot,
                        RunSink *sink)
{
    Status st = OK;
    Batch found;

    session_use_spot(session, session->txn);
    TRY(point_query_look(&session->ctx, run->scope, point, snapshot, run->params, &found));
    run->rows = found.rows_count;
    session_usage_point_read(&session->usage, point_query_index(point), found.rows_count);
    if (found.rows_count)
        TRY(send_batch(sink, &session->ctx, &found));
done:
    return st;
}

static Status run_pipelines(Session *session, Run *run, const Snapshot *snapshot,
                            const ExecSink *sink)
{
    const PlannedStatement *plan = run_plan(run);
    ExecEnv env;

    session_exec_env(session, snapshot, run->params, run->params_count, &env);
    env.counters = session_count_plan(session, plan);
    env.progress = &session->progress;
    env.rows_sent = session->request.on_loop ? &run->rows_sent : NULL;
    atomic_store_explicit(&session->progress.done, 0, memory_order_relaxed);
    atomic_store_explicit(&session->progress.whole, 0, memory_order_relaxed);
    Status st = exec_run(&session->ctx, run->scope, plan, &env, sink, &run->rows);
    if (st == OK && env.counters)
        session_keep_plan(session, plan, env.counters);
    return st;
}

/* A foreign key's action fires triggers that the plan does not know of, after its last row. */
static bool may_cause_actions(const PlannedStatement *statement)
{
    const Plan *plan = statement->plan;

    return !statement->reads_only &&
           (plan->kind != PLAN_MODIFY || plan->modify.kind != MODIFY_INSERT ||
            (plan->modify.conflict && plan->modify.conflict->do_update));
}

/* A changed row can make it run again. On an event loop the executor holds such rows back. What a
   write leads to can move it after its last row, to the pool or to another node. */
static bool holds_rows(const Session *session, const RunSink *sink)
{
    const PlannedStatement *plan = sink->plan;

    return sink->may_move ||
           (session->request.on_loop ? may_cause_actions(plan) : plan->waits_in_place) ||
           (!plan->reads_only && session_coordinates(session));
}

static Status execute_client(Lifecycle *self)
{
    Session *session = self->session;
    Run *run = self->run;
    RunSink *sink = self->arg;
    ExecSink exec_sink = {.batch = send_batch, .arg = sink};
    PointQuery *point = NULL;

    sink->plan = self->plan;
    sink->may_move = delegation_holds_rows(session, self->plan);
    if (sink->keeps) {
        exec_sink.batch = keep_batch;
        run->portal->rows = session_result_store(session, run->portal->scope);
    } else if (holds_rows(session, sink)) {
        exec_sink.batch = hold_batch;
    }
    if (sink->is_portable)
        cursors_make_portable(run->portal);
    if (!sink->keeps && session->slow_ns == INT64_MAX)
        point = find_point(session, run);
    const bool *outer_wait = file_wait.is_committed;
    file_wait.is_committed = session->request.on_loop ? &run->rows_sent : NULL;
    Status st = point ? run_point(session, run, point, self->snapshot, sink)
                      : run_pipelines(session, run, self->snapshot, &exec_sink);
    file_wait.is_committed = outer_wait;
    return st;
}

static Status deliver_client(Lifecycle *self)
{
    Status st = OK;
    RunSink *sink = self->arg;

    if (sink->held)
        TRY(send_held(sink, &self->session->ctx));
    if (returns_rows(self->run) && !sink->keeps)
        TRY(send_columns(sink, &self->session->ctx));
done:
    return st;
}

static void discard_output(RunSink *sink)
{
    scope_reset(sink->run->scope);
    replay_forget_rows(sink->session);
    sink->run->rows_sent = false;
    sink->held = NULL;
}

static bool rewind_client(Lifecycle *self)
{
    if (self->run->rows_sent)
        return false;
    discard_output(self->arg);
    return true;
}

/* Runs the statement to its end. With `keeps`, its rows go into the portal's store. */
static Status run_at_once(Session *session, Run *run, bool keeps)
{
    static const LifecycleOps ops = {plan_client, execute_client, deliver_client, rewind_client};
    RunSink sink = {.session = session,
                    .run = run,
                    .keeps = keeps,
                    .is_portable = keeps && (run->declared || run->portal->packed) &&
                                   session_coordinates(session)};
    Lifecycle steps = {.session = session,
                       .path = PATH_CLIENT,
                       .ast = run->ast,
                       .run = run,
                       .ops = &ops,
                       .arg = &sink};

    discard_output(&sink);
    Status st = lifecycle_run(&steps);
    return sink.is_portable ? cursors_defer_error(session, st) : st;
}

static bool has_limit_within(const Plan *plan, uint64_t rows)
{
    while (plan->kind == PLAN_PROJECT)
        plan = plan->children[0];
    const Expr *count = plan->kind == PLAN_LIMIT ? plan->limit.limit : NULL;
    return count && count->kind == EXPR_CONST && !count->constant.is_null &&
           !plan->limit.with_ties && (uint64_t)count->constant.int64 <= rows;
}

static bool fetches_small_part(const Session *session, const Run *run)
{
    return !session_coordinates(session) && run->rows_max <= PORTAL_FEW_ROWS_MAX &&
           run_plan(run)->plan->rows_estimate >
               (double)MAX(run->rows_max * PARTS_MIN, PORTAL_FEW_ROWS_MAX);
}

/* Outside a block, a held cursor's commit follows at once. Drivers set a row limit on all their
   queries, and most then fetch every row, which is faster in parallel. */
static bool runs_on_demand(const Session *session, const Run *run)
{
    const PlannedStatement *plan = run_plan(run);
    const Cursor *cursor = run->portal->cursor;

    if (run->ast->kind != AST_SELECT ||
        (cursor && cursor->hold && session->block != BLOCK_EXPLICIT))
        return false;
    if (!cursor && !run->only_opens &&
        (plan->is_short || has_limit_within(plan->plan, run->rows_max) ||
         !(exec_stream_matters(plan) || fetches_small_part(session, run))))
        return false;
    if (!session_coordinates(session))
        return cursor ? open_query_suits_cursor(session, plan) : open_query_suits(session, plan);
    return run->portal->name.len ? !cursors_suit_plan(plan) : !plan->is_small;
}

static void free_plan(void *plan)
{
    session_plan_free(plan);
}

static void release_prepared(void *prepared)
{
    session_prepared_unref(prepared);
}

/* The portal of an EXECUTE runs another statement than its own, with other parameters. */
static void lend_to_portal(Run *run)
{
    Scope *scope = run->portal->scope;
    Datum *params = scope_new_array(scope, Datum, run->params_count + 1);

    for (uint32_t i = 0; i < run->params_count; i++)
        params[i] = datum_copy(scope, &run->params[i]);
    run->params = params;
    scope_defer(scope, release_prepared, session_prepared_ref(run->prepared));
}

/* The query has a plan of its own, since the prepared statement's may be replaced meanwhile. */
static Status plan_cursor(Lifecycle *self, bool is_stale)
{
    Status st = OK;
    PlannedStatement *plan = self->arg;

    TRY(renew_plan(self->session, self->run, is_stale));
    session_plan_free(plan);
    TRY(custom_plan_for_portal(self->session, self->run, plan));
    self->plan = plan;
done:
    return st;
}

static Status open_cursor(Lifecycle *self)
{
    Session *session = self->session;
    Portal *portal = self->run->portal;
    OpenQueryOptions options = {.statement = self->plan,
                                .params = self->run->params,
                                .rows = session_result_store(session, portal->scope),
                                .outlives_transaction = portal->cursor && portal->cursor->hold};

    portal->rows = options.rows;
    portal->savepoint = session->savepoints;
    return open_query_new(session, portal->scope, &options, self->snapshot, &portal->query);
}

static Status open_portal(Session *session, Run *run)
{
    static const LifecycleOps ops = {
        .plan = plan_cursor, .execute = open_cursor, .rewind = lifecycle_rewind_nothing};
    Status st = OK;
    Portal *portal = run->portal;

    TRY(move_to_leader(session, &session->ctx));
    if (session->request.on_loop)
        return STATUS_TO_POOL;
    if (run->prepared != portal->prepared)
        lend_to_portal(run);
    PlannedStatement *plan = scope_new(portal->scope, PlannedStatement);
    scope_defer(portal->scope, free_plan, plan);
    TRY(lifecycle_run(&(Lifecycle){.session = session,
                                   .path = PATH_CURSOR,
                                   .ast = run->ast,
                                   .run = run,
                                   .ops = &ops,
                                   .arg = plan}));
done:
    return st;
}

static Status execute(Session *session, Run *run)
{
    Status st = OK;
    bool suspended = false;
    Portal *portal = run->portal;

    if (portal && !session_coordinates(session)) /* it will not move any more */
        portal->packed = NULL;
    if (portal && portal->done) {
        if (!returns_rows(run))
            FAIL(&session->ctx, E_NOT_IN_PREREQUISITE_STATE, "portal \"%.*s\" cannot be run",
                 (int)portal->name.len, portal->name.ptr);
        run->rows = 0; /* all have been fetched */
    } else if (portal && (run->rows_max || portal->rows)) {
        if (!portal->complete) {
            TRY(runs_on_demand(session, run) ? open_portal(session, run)
                                             : run_at_once(session, run, true));
            portal->complete = true;
        } else {
            session_audit_plan(session, run_plan(run));
        }
        if (run->declared) {
            TRY(session_cursor_ready(session, run));
        } else if (run->only_opens) {
            run->rows = 0;
        } else if (returns_rows(run)) {
            run->rows = 0;
            TRY(send_kept(session, run, &suspended));
        }
    } else {
        TRY(run_at_once(session, run, false));
        if (portal)
            portal->done = true;
    }
    run->suspended = suspended;
done:
    return st;
}

static char *tag_append(char *at, const char *text)
{
    size_t bytes = strlen(text);

    memcpy(at, text, bytes);
    return at + bytes;
}

static void make_tag(Run *run)
{
    const char *command = ast_command_tag(run->ast);

    if (run->tag[0])
        return;
    if (!statement_is_planned(run->ast->kind)) {
        snprintf(run->tag, sizeof run->tag, "%s", command);
        return;
    }
    /* Without printf, which would be a noticeable part of a short statement. */
    char *at = tag_append(run->tag, command);
    at = tag_append(at, run->ast->kind == AST_INSERT ? " 0 " : " ");
    at[int64_format(at, (int64_t)run->rows)] = '\0';
}

static RunAnswer run_planned(Session *session, Run *run, bool on_pool)
{
    Status st = OK;

    if (run->phase == RUN_PREPARE) {
        TRY(session_txn_ensure(session));
        if (session->routing.context.enabled && !session->nested.frame)
            move_note_start(session);
        TRY(take_plan(session, run));
        TRY(custom_plan_try(session, run));
        run->phase = RUN_EXECUTE;
    }
    if (session->routing.context.enabled && !session->nested.frame)
        TRY(delegation_enter(session, run_plan(run), on_pool));
    if (!on_pool && !suits_loop(session, run_plan(run)))
        return RUN_POOL;
    if (!on_pool && session->tenancy.storage.bytes_max && !run_plan(run)->reads_only)
        return RUN_POOL; /* a charge may have to measure */
    for (uint32_t i = 0; !on_pool && i < run->params_count; i++) {
        if (datum_stalls_loop(&run->params[i]))
            return RUN_POOL;
    }
    error_clear(&session->ctx);
    st = execute(session, run);
    if (UNLIKELY(run_plan(run)->reads_outside) && run->prepared && !run->suspended &&
        !(run->portal && run->portal->rows))
        run->prepared->plan_epoch = PLAN_EPOCH_NONE;
done:
    return session_answer(session, st);
}

/* Whether an event loop may try the statement although its transaction is spread. */
static bool may_park(const Session *session, const AstNode *ast)
{
    bool commits = ast_is(ast, AST_TRANSACTION) && session->block == BLOCK_EXPLICIT &&
                   ((const AstTransaction *)ast)->kind == AST_TX_COMMIT;

    return (commits || statement_is_planned(ast->kind)) && !txn_needs_pool(session->txn);
}

RunAnswer session_run(Session *session, Run *run, bool on_pool)
{
    if (!on_pool && session->txn &&
        ((txn_is_spread(session->txn) && !may_park(session, run->ast)) ||
         (ast_is(run->ast, AST_TRANSACTION) &&
          (session_has_deferred(session) || session->nested.open_queries ||
           remote_transactions_have_writes(session->info.remotes)))))
        return RUN_POOL;
    RunAnswer answer;

    session->waits_for_lock = false;
    session_lock_wait_end(session);
    if (UNLIKELY(session->tenancy.cpu) && !on_pool && cpu_account_is_ahead(session->tenancy.cpu))
        return RUN_POOL;
    if (UNLIKELY(session->node->bucket)) {
        if (!on_pool && file_waiters_exist() && statement_is_planned(run->ast->kind))
            return RUN_POOL;
        if (!may_run_when_failed(run->ast) &&
            bucket_check_ownership(&session->ctx, session->node->bucket) != OK)
            return RUN_FAILED;
    }
    if (ctx_check_cancel(&session->ctx) != OK ||
        (UNLIKELY(session->tenancy.cpu) && cpu_share_wait(&session->ctx) != OK))
        return RUN_FAILED;
    if (run->phase == RUN_PREPARE && (session_check_failed(session, run->ast) != OK ||
                                      session_audit_admit(session, run->ast) != OK))
        return RUN_FAILED;
    if (UNLIKELY(session->tenancy.shared) && run == &session->request.run &&
        run->phase == RUN_PREPARE) {
        answer = session_answer(session, tenancy_admit(session, run->ast, on_pool));
        if (answer != RUN_OK)
            return answer;
    }
    if (run->phase == RUN_PREPARE && ast_is(run->ast, AST_EXECUTE)) {
        answer = session_answer(session, session_execute_statement(session, run));
        if (answer != RUN_OK)
            return answer;
    }
    if (run->phase == RUN_PREPARE && ast_is(run->ast, AST_DECLARE_CURSOR)) {
        answer = session_answer(session, session_declare_cursor(session, run));
        if (answer != RUN_OK)
            return answer;
    }
    if (run->phase == RUN_COPY)
        answer = on_pool ? session_copy_continue(session, run) : RUN_POOL;
    else if (statement_is_planned(run->ast->kind))
        answer = run_planned(session, run, on_pool);
    else
        answer = session_utility(session, run, on_pool);
    if (answer == RUN_OK)
        make_tag(run);
    return answer;
}

Status session_run_to_end(Session *session, Run *run)
{
    Status st = OK;
    RunAnswer answer;

    while ((answer = session_run(session, run, true)) == RUN_WAIT)
        TRY(session_wait_for_lock(session, &session->ctx));
    ASSERT(answer == RUN_OK || answer == RUN_FAILED);
    st = answer == RUN_OK ? OK : session->ctx.error.status;
done:
    return st;
}
