// SPDX-License-Identifier: Apache-2.0
//
// A rehearsal sees wrong data, so its rows and errors are dropped, and only plans without effects
// are rehearsed. See look_ahead.h.
#include "exec/join/look_ahead.h"

#include "exec/row_store.h"
#include "exec/scan.h"
#include "storage/sharded/read_ahead.h"

#define REHEARSALS_MAX 6u

typedef struct Review {
    Worker *worker;
    LookAhead *look_ahead;
    Status status;
    bool is_plain, is_far;
} Review;

static void review_plan(Review *review, const Plan *plan);

static bool review_node(void *arg, Expr *expr)
{
    Review *review = arg;
    bool is_call = expr->kind == EXPR_FUNC || expr->kind == EXPR_NULLIF || expr->kind == EXPR_ANY;
    const FuncInfo *info = is_call ? expr->func.info : NULL;

    review->is_plain &= !info || (!info->is_routine && info->placement == ON_ANY_NODE);
    review->is_plain &= expr->kind != EXPR_AGG || !expr->agg.info->is_routine;
    if (expr->kind == EXPR_SUBQUERY) {
        review->is_plain &= !expr->subquery.reads_present;
        review_plan(review, expr->subquery.plan);
    }
    return review->is_plain;
}

static void review_expr(void *arg, Expr **expr)
{
    expr_walk(*expr, review_node, arg);
}

static void note_relations(Review *review, const ScanPlan *scan)
{
    Scope *scope = review->worker->scope;
    LookAhead *self = review->look_ahead;
    const Table *table = scan->table;

    if (!scan_uses_index(scan) || !scan->index_only)
        array_push(scope, &self->relations, table->relation_id);
    if (scan_uses_index(scan))
        array_push(scope, &self->relations, scan->index->relation_id);
    self->has_other_relations |= scan->branches.count || scan->terms;
}

static void review_scan(Review *review, const ScanPlan *scan)
{
    Worker *worker = review->worker;
    RemoteRead request = {.snapshot = worker->query->env->snapshot,
                          .relation = scan->table->relation_id};

    if (relation_is_sharded(request.relation))
        note_relations(review, scan);
    if (relation_is_sharded(request.relation) && !review->is_far && review->status == OK)
        review->status =
            request.snapshot->remote->ops->is_far(worker->ctx, &request, &review->is_far);
}

static void review_plan(Review *review, const Plan *plan)
{
    if (!plan || !review->is_plain)
        return;
    switch (plan->kind) {
    case PLAN_SCAN: review_scan(review, &plan->scan); break;
    case PLAN_VALUES:
    case PLAN_FILTER:
    case PLAN_PROJECT:
    case PLAN_JOIN:
    case PLAN_SORT:
    case PLAN_LIMIT:
    case PLAN_DISTINCT:
    case PLAN_WINDOW:
    case PLAN_AGGREGATE:
    case PLAN_SETOP: break;
    default: review->is_plain = false; return;
    }
    plan_each_expr((Plan *)plan, review_expr, review);
    review_plan(review, plan->children[0]);
    review_plan(review, plan->children[1]);
}

static Status decide(Worker *worker, LookAhead *self, const Plan *plan)
{
    const Snapshot *snapshot = worker->query->env->snapshot;
    Review review = {.worker = worker,
                     .look_ahead = self,
                     .is_plain = snapshot && snapshot->remote && !read_ahead_serves(snapshot) &&
                                 !plan_is_volatile(plan)};

    review_plan(&review, plan);
    self->verdict = review.is_plain && review.is_far ? LOOK_WORTHWHILE : LOOK_NEVER;
    if (self->verdict == LOOK_WORTHWHILE) {
        self->scope = scope_open(worker->scope, "look-ahead");
        self->rehearsals = 1;
    }
    return review.status;
}

static Status rehearse(Worker *worker, const LookAhead *self, NestedRun run)
{
    Status st = OK;
    OuterFrame frame = *run.row;
    ExecEnv env = *worker->query->env;
    SqlType *types = scope_new_array(self->scope, SqlType, run.plan->columns_count + 1);
    RowStore rows;

    for (uint32_t i = 0; i < run.plan->columns_count; i++)
        types[i] = run.plan->columns[i].type;
    env.snapshot = read_ahead_snapshot(self->cache, true);
    env.counters = NULL;
    env.usage = NULL;
    run.env = &env;
    run.row = &frame;
    run.scope = scope_open(self->scope, "rehearsal");
    for (; frame.row < self->end_row; frame.row++, scope_reset(run.scope)) {
        row_store_init(&rows, run.scope, types, run.plan->columns_count);
        if (query_run_nested(worker, &run, &rows) != OK)
            error_clear(worker->ctx);
        TRY(ctx_check_cancel(worker->ctx));
    }
done:
    scope_close(run.scope);
    return st;
}

static Status open_window(Worker *worker, LookAhead *self, const NestedRun *run)
{
    Status st = OK;
    const ExecEnv *env = worker->query->env;

    CopyQuestion question = {.snapshot = env->snapshot,
                             .relations = self->relations.data,
                             .relations_count = self->relations.count};
    bool is_copied = false;

    if (!self->has_other_relations)
        TRY(env->snapshot->remote->ops->has_copies(worker->ctx, &question, &is_copied));
    if (!is_copied && self->cache && read_ahead_misses(self->cache) > self->window_rows / 8)
        self->rehearsals = MIN(self->rehearsals + 1, REHEARSALS_MAX);
    self->window_rows = read_ahead_next_window(self->window_rows);
    self->end_row = MIN(run->row->row + self->window_rows, run->row->batch->rows_count);
    scope_reset(self->scope);
    self->cache = read_ahead_new(self->scope, env->snapshot, env->work_mem);
    for (uint32_t round = 0; !is_copied && round < self->rehearsals; round++) {
        TRY(rehearse(worker, self, *run));
        if (read_ahead_misses(self->cache) == 0)
            break;
        TRY(read_ahead_fetch(worker->ctx, self->cache));
    }
    self->env = scope_new(self->scope, ExecEnv);
    *self->env = *env;
    self->env->snapshot = read_ahead_snapshot(self->cache, false);
done:
    return st;
}

Status look_ahead_prepare(Worker *worker, LookAhead *self, NestedRun *run)
{
    Status st = OK;
    uint32_t row = run->row->row;

    run->env = NULL;
    if (row == 0)
        self->end_row = 0;
    if (row >= self->end_row) {
        if (self->verdict == LOOK_NEVER ||
            run->row->batch->rows_count - row < READ_AHEAD_WINDOW_MIN)
            return OK;
        if (self->verdict == LOOK_UNDECIDED)
            TRY(decide(worker, self, run->plan));
        if (self->verdict == LOOK_NEVER)
            return OK;
        TRY(open_window(worker, self, run));
    }
    run->env = self->env;
done:
    return st;
}

const ExecEnv *look_ahead_real_env(const Query *query)
{
    for (;; query = query->parent) {
        const Snapshot *snapshot = query->env->snapshot;
        if (!snapshot || !snapshot->remote || !read_ahead_serves(snapshot))
            return query->env;
        ASSERT(query->parent != NULL);
    }
}
