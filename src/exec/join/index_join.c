// SPDX-License-Identifier: Apache-2.0
//
// Index nested loops: for a batch of left rows the keys of the right side's rows are made from left
// columns and fetched together: by the full key, or through ranges of the table or an index. Pairs
// are tested against the scan's filters and the join's conditions.
#include "exec/builders.h"
#include "exec/demand/pace.h"
#include "exec/fast_paths.h"
#include "exec/index/key_cursor.h"
#include "exec/join/hash_join.h"
#include "exec/join/join.h"
#include "exec/limit.h"
#include "sql/plan/fallback.h"

/* Keys that a semijoin fetches for a row before it checks for a match. */
#define SEMI_FIRST_KEYS 4u

typedef struct IndexJoin {
    Stage stage;
    const Plan *plan;
    const Plan *scan; /* the right side */
    const Snapshot *snapshot;
    uint32_t rows_max; /* of a LimitedLookup; else 0 */
    /* With a fallback: the hash join that takes the left rows beyond the first `lookups_max`. */
    Stage *hash_sink;
    uint64_t lookups_max;
    _Atomic uint64_t left_rows;
} IndexJoin;

typedef struct IndexState {
    IndexJoin *self;
    Worker *worker;
    KeyCursor *cursor;
    Filter *filter;    /* the scan's, over right columns */
    Filter *condition; /* the join's, over both; NULL: none */
    Scope *scope;      /* of the keys and their rows */
    RowKeys keys;      /* found, and not yet fetched */
    uint64_t fetched;
    uint32_t padded; /* left rows before this one have been emitted if they had no match */
    uint8_t matched[BATCH_ROWS_MAX];
    Vector *out;
    Vector *nulls;
} IndexState;

static Status index_open(Worker *worker, Stage *stage, void **out)
{
    Status st = OK;
    IndexJoin *self = (IndexJoin *)stage;
    IndexState *state = scope_new(worker->scope, IndexState);
    const ScanPlan *scan = &self->scan->scan;
    const JoinPlan *join = &self->plan->join;
    const ExprList *conditions = self->rows_max ? &join->conditions : &join->residual;
    Visible left = visible_of(self->plan->children[0]), both = join_visible(self->plan);
    Visible right = visible_of(self->scan);

    state->self = self;
    state->worker = worker;
    TRY(key_cursor_new(worker, self->scan, &left, &state->cursor));
    if (scan->filters.count)
        TRY(filter_new(worker, scan->filters.data, scan->filters.count, &right, &state->filter));
    if (conditions->count)
        TRY(filter_new(worker, conditions->data, conditions->count, &both, &state->condition));
    state->scope = scope_open(worker->scope, "index join");
    state->out =
        scope_new_array(worker->scope, Vector, left.first_count + self->scan->columns_count + 1);
    state->nulls = join_null_columns(worker->scope, self->scan);
    *out = state;
done:
    return st;
}

/* For EXPLAIN ANALYZE: the nodes of the right side do not run on their own here. */
static void count_scan(const IndexState *state, uint64_t rows, uint64_t loops)
{
    ExecCounters *counters = state->worker->query->env->counters;

    scan_count_usage(state->worker->query, &state->self->scan->scan, loops, rows);
    if (counters == NULL)
        return;
    for (const Plan *node = state->self->plan->children[1]; node; node = node->children[0]) {
        if (node->node_id >= counters->count)
            continue;
        atomic_fetch_add_explicit(&counters->nodes[node->node_id].rows, rows, memory_order_relaxed);
        atomic_fetch_add_explicit(&counters->nodes[node->node_id].loops, loops,
                                  memory_order_relaxed);
    }
}

// --- pairs --------------------------------------------------------------------------------------

static Status note_matches(IndexState *state, const uint32_t *left_rows, const uint32_t *kept,
                           uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t row = left_rows[kept ? kept[i] : i];
        if (state->self->plan->join.type == JOIN_SINGLE && state->matched[row])
            return join_single_violation(state->worker->ctx);
        state->matched[row] = 1;
    }
    return OK;
}

static bool pads(JoinType type)
{
    return type == JOIN_LEFT || type == JOIN_SINGLE;
}

/* Emits the left rows before `end` that have no match. */
static Status emit_unmatched(IndexState *state, const Batch *in, uint32_t end)
{
    uint32_t *rows = scope_new_array(state->scope, uint32_t, end - state->padded + 1), count = 0;
    uint32_t right = state->self->scan->columns_count;
    Batch left;

    for (; state->padded < end; state->padded++) {
        rows[count] = state->padded;
        count += !state->matched[state->padded];
    }
    if (count == 0)
        return OK;
    batch_slice(&left, state->scope, in, rows, count);
    Batch out = {count, in->columns_count + right,
                 scope_new_array(state->scope, Vector, in->columns_count + right + 1)};
    for (uint32_t i = 0; i < out.columns_count; i++)
        out.columns[i] =
            i < in->columns_count ? left.columns[i] : state->nulls[i - in->columns_count];
    return stage_emit(state->worker, &state->self->stage, &out);
}

/* Emits the pairs of an outer join, with the unmatched left rows in their places between them. */
static Status emit_in_order(IndexState *state, const Batch *in, const Batch *pairs,
                            const uint32_t *left_rows)
{
    Status st = OK;
    Batch run;

    for (uint32_t first = 0, end = 0; first < pairs->rows_count; first = end) {
        end++;
        while (end < pairs->rows_count && left_rows[end] <= left_rows[end - 1] + 1)
            end++;
        TRY(emit_unmatched(state, in, left_rows[first]));
        batch_range(&run, state->scope, pairs, first, end - first);
        TRY(stage_emit(state->worker, &state->self->stage, &run));
    }
done:
    return st;
}

/* Fetches the rows of the keys gathered so far and pushes on the pairs. */
static Status flush(IndexState *state, const Batch *in)
{
    Status st = OK;
    Worker *worker = state->worker;
    IndexJoin *self = state->self;
    uint32_t count = state->keys.count, *rows = state->keys.outer, pairs = 0;
    const uint32_t *kept;
    Batch right, left;

    if (count == 0)
        return OK;
    state->fetched += count;
    TRY(key_cursor_fetch(state->cursor, state->scope, self->snapshot, &state->keys, &right));
    for (uint32_t i = 0; i < count; i++) {
        rows[pairs] = rows[i];
        pairs += state->keys.found[i];
    }
    if (state->filter && right.rows_count) {
        TRY(filter_run(worker, state->filter, &right, &right, &kept));
        for (uint32_t i = 0; kept && i < right.rows_count; i++)
            rows[i] = rows[kept[i]];
    }
    count_scan(state, right.rows_count, 0);
    if (right.rows_count == 0)
        goto done;
    batch_slice(&left, state->scope, in, rows, right.rows_count);
    if (in->columns_count)
        memcpy(state->out, left.columns, in->columns_count * sizeof(Vector));
    if (right.columns_count)
        memcpy(state->out + in->columns_count, right.columns, right.columns_count * sizeof(Vector));
    Batch out = {right.rows_count, in->columns_count + right.columns_count, state->out};
    kept = NULL;
    if (state->condition)
        TRY(filter_run(worker, state->condition, &out, &out, &kept));
    TRY(note_matches(state, rows, kept, out.rows_count));
    if (self->scan->scan.is_ordered && pads(self->plan->join.type)) {
        uint32_t *left_rows = scope_new_array(state->scope, uint32_t, out.rows_count + 1);
        for (uint32_t i = 0; i < out.rows_count; i++)
            left_rows[i] = rows[kept ? kept[i] : i];
        TRY(emit_in_order(state, in, &out, left_rows));
    } else if (!join_is_left_only(self->plan->join.type)) {
        TRY(stage_emit(worker, &self->stage, &out));
    }
done:
    state->keys.count = 0;
    scope_reset(state->scope);
    return st;
}

// --- the stage ----------------------------------------------------------------------------------

/* Gathers the keys of a left row, and fetches them whenever there are `*room`. That becomes 0 when
   a LIMIT has enough. */
static Status add_all(IndexState *state, const Batch *in, uint32_t *room)
{
    Status st = OK;

    while (*room) {
        TRY(key_cursor_next(state->cursor, state->scope, *room - state->keys.count, &state->keys));
        if (state->keys.count < *room)
            break;
        TRY(flush(state, in));
        *room = limit_batch_rows(state->worker, state->self->stage.next, state->fetched,
                                 BATCH_ROWS_MAX);
    }
done:
    return st;
}

/* The same where one match is enough. */
static Status add_until_match(IndexState *state, const Batch *in, uint32_t row)
{
    Status st = OK;

    for (uint32_t step = SEMI_FIRST_KEYS; !state->matched[row];
         step = MIN(4 * step, BATCH_ROWS_MAX)) {
        uint32_t end = MIN(state->keys.count + step, BATCH_ROWS_MAX);
        TRY(key_cursor_next(state->cursor, state->scope, end - state->keys.count, &state->keys));
        if (state->keys.count < end)
            break;
        TRY(flush(state, in));
    }
done:
    return st;
}

/* The same where only the first rows are wanted. */
static Status add_first(IndexState *state, const Batch *in)
{
    uint32_t rows_max = state->self->rows_max;
    Status st = key_cursor_next(state->cursor, state->scope, rows_max, &state->keys);

    return st == OK && state->keys.count + rows_max > BATCH_ROWS_MAX ? flush(state, in) : st;
}

static Status look_up(Worker *worker, Stage *stage, IndexState *state, const Batch *in)
{
    Status st = OK;
    const Plan *plan = state->self->plan;
    bool left_only = join_is_left_only(plan->join.type);
    /* A single join must see a second match. */
    uint32_t room = plan->join.type == JOIN_SINGLE
                        ? BATCH_ROWS_MAX
                        : limit_batch_rows(worker, stage->next, state->fetched, BATCH_ROWS_MAX);

    memset(state->matched, 0, in->rows_count);
    state->padded = 0;
    count_scan(state, 0, in->rows_count);
    TRY(key_cursor_eval(state->cursor, in));
    for (uint32_t row = 0; row < in->rows_count && room; row++) {
        TRY(key_cursor_seek(state->cursor, row));
        if (state->self->rows_max)
            TRY(add_first(state, in));
        else
            TRY(left_only ? add_until_match(state, in, row) : add_all(state, in, &room));
    }
    TRY(flush(state, in));
    if (room && left_only)
        TRY(join_emit_marked(worker, stage, plan, in, state->matched));
    else if (room && pads(plan->join.type))
        TRY(emit_unmatched(state, in, in->rows_count));
    scope_reset(state->scope);
done:
    return st;
}

static Status index_push(Worker *worker, Stage *stage, void *state, const Batch *in)
{
    IndexJoin *self = (IndexJoin *)stage;

    if (self->hash_sink && (self->left_rows += in->rows_count) > self->lookups_max)
        return stage_push(worker, self->hash_sink, in);
    return look_up(worker, stage, state, in);
}

static const StageOps index_ops = {.name = "index join", .open = index_open, .push = index_push};

/* The hash join reads the whole left side before it gives a row. */
static bool may_hash(const Query *query, const Fallback *fallback, const Stage *to)
{
    return fallback && fallback->kind == FALLBACK_HASH_REST && !query->budget && !query->outer &&
           !query->producer && !query->row_by_row && !query->below_limit &&
           query_has_fast_paths(query) && !pace_may_end_early(query, to);
}

Status build_index_join(Query *query, const Plan *plan, Stage *to)
{
    JoinType type = plan->join.type;
    IndexJoin *self = scope_new(query->scope, IndexJoin);
    const Plan *right = plan->children[1];

    if (right->kind != PLAN_SCAN || type == JOIN_RIGHT || type == JOIN_FULL ||
        type == JOIN_ANTI_NULL)
        return error_raise(query->ctx, E_INTERNAL, "this join cannot be made through an index");
    Status st = scan_check_indexes(query, &right->scan);
    if (st != OK)
        return st;
    self->plan = plan;
    self->scan = right;
    self->snapshot = scan_snapshot(query, right);
    Stage *entry = stage_init(query, &self->stage, &index_ops, to, false);
    const Fallback *fallback = plan_fallback(plan);
    if (may_hash(query, fallback, to)) {
        self->hash_sink = hash_join_sink(query, fallback->join);
        self->lookups_max = (uint64_t)fallback->patience;
    }
    st = build_plan(query, plan->children[0], entry);
    if (st != OK || self->hash_sink == NULL)
        return st;
    return hash_join_add_probe(query, self->hash_sink,
                               join_trim_columns(query, fallback->join, plan, to));
}

Status limited_lookup_stage(Query *query, const Plan *plan, LimitedLookup lookup, Stage *to,
                            Stage **out)
{
    IndexJoin *self = scope_new(query->scope, IndexJoin);
    Status st = scan_check_indexes(query, &lookup.scan->scan);

    if (st != OK)
        return st;
    self->plan = plan;
    self->scan = lookup.scan;
    self->snapshot = scan_snapshot(query, lookup.scan);
    self->rows_max = lookup.rows_max;
    *out = stage_init(query, &self->stage, &index_ops, to, false);
    return OK;
}
