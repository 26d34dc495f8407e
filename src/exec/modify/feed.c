// SPDX-License-Identifier: Apache-2.0
//
// The first rows are held back until they are enough for a bulk load or the query ends. So a large
// result is loaded from its beginning, and a small one makes no file, whatever was estimated. Later
// rows are held only to fill batches. Where reads and writes share state, the workers are paused
// for each write, and more rows are held so that pauses are rare. See feed.h.
#include "exec/modify/feed.h"

#include "exec/builders.h"
#include "exec/gate.h"
#include "exec/row_store.h"
#include "sql/plan/seen_plans.h"

#define HELD_BYTES_MAX ((size_t)8 << 20)
#define BATCH_ROWS_MIN (BATCH_ROWS_MAX / 4)

typedef struct FeedStage {
    Stage stage;
    WriteFeed *feed;
    double rows_estimate;
    RowStore held;
} FeedStage;

// --- what may overlap ---------------------------------------------------------------------------

typedef struct ReadWalk {
    RelationId written;
    SeenPlans seen;
    bool shares_state;
} ReadWalk;

static void walk_plan(ReadWalk *walk, const Plan *plan);

static bool walk_subquery(void *arg, Expr *expr)
{
    ReadWalk *walk = arg;

    if (expr->kind == EXPR_SUBQUERY && seen_plans_add(&walk->seen, expr->subquery.plan))
        walk_plan(walk, expr->subquery.plan);
    return true;
}

static void walk_expr(void *walk, Expr **expr)
{
    expr_walk(*expr, walk_subquery, walk);
}

/* Reads of shards go through the transaction, and a system view may read anything. */
static bool shares_state(const Plan *plan, RelationId written)
{
    switch (plan->kind) {
    case PLAN_SCAN:
        return plan->scan.table->relation_id == written ||
               relation_is_sharded(plan->scan.table->relation_id);
    case PLAN_VIRTUAL: return !plan->virtual_table.files;
    case PLAN_EXCHANGE: return true;
    /* ON CONFLICT undoes writes, which scans watch for. Partitions are other relations. */
    case PLAN_MODIFY: return plan->modify.conflict || plan->modify.routing;
    default: return false;
    }
}

static void walk_plan(ReadWalk *walk, const Plan *plan)
{
    if (plan == NULL || walk->shares_state)
        return;
    walk->shares_state = shares_state(plan, walk->written);
    plan_each_expr((Plan *)plan, walk_expr, walk);
    walk_plan(walk, plan->children[0]);
    walk_plan(walk, plan->children[1]);
}

/* A write set has a tree for each relation, and a relation can be looked up while another is added.
   A SERIALIZABLE transaction records its reads and its writes in one place. */
bool feed_may_overlap(const ExecEnv *env, const Plan *plan, const Table *table)
{
    if (table == NULL || relation_is_sharded(table->relation_id) || env->snapshot->observer)
        return false;
    ReadWalk walk = {.written = table->relation_id};
    walk_plan(&walk, plan);
    return !walk.shares_state;
}

// --- the stage ----------------------------------------------------------------------------------

/* The first row goes alone, as an ordinary write. It takes the relation's locks and puts the
   relation into the write set, which a load relies on. */
static Status write_first(Worker *worker, const FeedStage *self, const Batch *rows)
{
    Status st = OK;
    Batch part;

    batch_range(&part, worker->batch, rows, 0, 1);
    TRY(stage_push(worker, self->stage.next, &part));
    if (rows->rows_count == 1)
        goto done;
    batch_range(&part, worker->batch, rows, 1, rows->rows_count - 1);
    TRY(stage_push(worker, self->stage.next, &part));
done:
    return st;
}

/* The worker's batch memory may be in use before this stage, so the writer gets its own. */
static Status write_held(Worker *worker, FeedStage *self, bool begins_load)
{
    Status st = OK;
    RowStore *held = &self->held;
    Scope *batch = worker->batch;
    bool pauses = !worker->query->overlaps_writes;

    if (pauses)
        gate_pause(worker->query);
    worker->batch = scope_open(held->scope, "written batch");
    for (uint32_t i = 0; i < held->batches.count; i++) {
        TRY(ctx_check_cancel(worker->ctx));
        if (i == 0 && begins_load)
            TRY(write_first(worker, self, &held->batches.data[i]));
        else
            TRY(stage_push(worker, self->stage.next, &held->batches.data[i]));
        scope_reset(worker->batch);
    }
done:
    worker->batch = batch;
    if (pauses)
        gate_resume(worker->query);
    scope_reset(held->scope);
    row_store_init(held, held->scope, held->types, held->columns_count);
    return st;
}

static Status feed_push(Worker *worker, Stage *stage, void *state UNUSED, const Batch *in)
{
    Status st = OK;
    FeedStage *self = (FeedStage *)stage;
    const RowStore *held = &self->held;
    bool overlaps = worker->query->overlaps_writes || worker->query->workers_max == 1;

    if (self->feed->is_large && overlaps && held->rows_count == 0 &&
        in->rows_count >= BATCH_ROWS_MIN)
        return stage_push(worker, stage->next, in);
    TRY(row_store_append(worker->ctx, &self->held, in));
    if (held->rows_count < (self->feed->is_large && overlaps ? BATCH_ROWS_MIN : LOAD_ROWS_MIN) &&
        scope_data_bytes(held->scope) < HELD_BYTES_MAX)
        goto done;
    bool begins_load = !self->feed->is_large &&
                       (held->rows_count >= LOAD_ROWS_MIN || self->rows_estimate >= LOAD_ROWS_MIN);
    self->feed->is_large |= begins_load;
    TRY(write_held(worker, self, begins_load));
done:
    return st;
}

static Status write_rest(Query *query, void *arg)
{
    return write_held(query->caller, arg, false);
}

static const StageOps feed_ops = {.name = "feed", .push = feed_push};

Status build_feed(Query *query, const Plan *plan, WriteFeed *feed, Stage *to)
{
    FeedStage *self = scope_new(query->scope, FeedStage);

    self->feed = feed;
    self->rows_estimate = plan->rows_estimate;
    row_store_init(&self->held, scope_open(query->scope, "held rows"),
                   plan_column_types(query->scope, plan), plan->columns_count);
    Status st = build_plan(query, plan, stage_init(query, &self->stage, &feed_ops, to, true));
    query_add_step(query, write_rest, self);
    return st;
}
