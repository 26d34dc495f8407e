// SPDX-License-Identifier: Apache-2.0
//
// Nested loops: the right side is kept in memory, and each left batch meets all of it. The shorter
// of the two is taken row by row as constants against the other's batches, so that conditions are
// evaluated on many pairs at once. All join types, any condition.
#include "base/scratch.h"
#include "exec/builders.h"
#include "exec/fast_paths.h"
#include "exec/join/join.h"
#include "exec/join/pair_index.h"
#include "exec/row_store.h"

#include <stdlib.h>

/* An index pays from so many rows on either side, and if it leaves one pair in so many. */
#define INDEX_LEFT_MIN  32
#define INDEX_RIGHT_MIN 64
#define INDEX_SHARE     32
#define ROW_PAIRS_MIN   16u
#define ROW_PAIRS_MAX   (1u << 20)
#define PAIRS_PER_ROUND (8 * BATCH_ROWS_MAX)

typedef struct NestedJoin {
    Stage stage;
    Source rest;
    const Plan *plan;
    Expr *condition; /* NULL: all pairs */
    RowStore right;
    uint8_t *right_matched; /* RIGHT, FULL: by right row, set by any worker */
    bool null_aware;
    /* The first worker that has had enough left rows builds the index, if one serves. */
    Scope *index_scope; /* NULL: there are too few right rows */
    Mutex lock;         /* of that scope and the two below */
    bool is_index_tried;
    const PairIndex *index;
    uint64_t *batch_starts; /* the number of the first row in each right batch */
} NestedJoin;

typedef struct NestedState {
    NestedJoin *self;
    Worker *worker;
    Eval *condition;
    uint8_t *matched; /* by left row: 1 a match, 2 unknown */
    Vector *out;      /* left columns, right columns */
    Vector *nulls;    /* of the right side */
    uint32_t *kept;
    uint64_t left_rows;
    PairSearch *search; /* NULL: all pairs are tested */
    uint64_t *pairs;    /* found by it, and not yet tested */
    uint32_t pairs_count, row_pairs_max;
} NestedState;

static Status nested_open(Worker *worker, Stage *stage, void **out)
{
    Status st = OK;
    NestedJoin *self = (NestedJoin *)stage;
    NestedState *state = scope_new(worker->scope, NestedState);
    const Plan *left = self->plan->children[0], *right = self->plan->children[1];
    Visible visible = join_visible(self->plan);

    state->self = self;
    state->worker = worker;
    if (self->condition)
        TRY(eval_compile(worker, self->condition, &visible, &state->condition));
    state->matched = scope_alloc(worker->scope, BATCH_ROWS_MAX);
    state->out =
        scope_new_array(worker->scope, Vector, left->columns_count + right->columns_count + 1);
    state->nulls = join_null_columns(worker->scope, right);
    state->kept = scope_new_scratch(worker->scope, uint32_t, BATCH_ROWS_MAX);
    *out = state;
done:
    return st;
}

/* One side's columns of a pair batch: the batch as it is, or one of its rows as constants. */
static void put_batch(Vector *to, const Batch *in)
{
    if (in->columns_count)
        memcpy(to, in->columns, in->columns_count * sizeof *to);
}

static void put_row(Scope *scope, Vector *to, const Batch *in, uint32_t row)
{
    for (uint32_t i = 0; i < in->columns_count; i++) {
        const Vector *v = &in->columns[i];
        bool is_null = vector_is_null(v, row);
        uint32_t at = vector_index(v, row);
        to[i] = *v;
        to[i].form = VECTOR_CONST;
        to[i].indexes = NULL;
        to[i].values = (char *)v->values + (size_t)at * phys_size[v->phys];
        to[i].validity = is_null ? scope_alloc(scope, sizeof(uint64_t)) : NULL;
    }
}

/* The pairs of state->out for which the condition is true, into state->kept; unknown ones are noted
   (in `unknown`, by pair, if it is not NULL). */
static Status test_pairs(NestedState *state, const Batch *pairs, uint32_t *count, uint8_t *unknown)
{
    Status st = OK;
    const Vector *v;

    if (state->condition == NULL) {
        for (uint32_t i = 0; i < pairs->rows_count; i++)
            state->kept[i] = i;
        *count = pairs->rows_count;
        goto done;
    }
    TRY(eval_run(state->worker, state->condition, pairs, &v));
    *count = eval_select_true(v, pairs->rows_count, state->kept);
    for (uint32_t i = 0; unknown && i < pairs->rows_count; i++)
        unknown[i] = eval_bool_at(v, i) < 0;
done:
    return st;
}

static Status emit_pairs(NestedState *state, const Batch *pairs, uint32_t count)
{
    Batch out = *pairs;

    if (count == 0 || join_is_left_only(state->self->plan->join.type))
        return OK;
    if (count < pairs->rows_count)
        batch_slice(&out, state->worker->batch, pairs, state->kept, count);
    out.rows_count = count;
    return stage_push(state->worker, state->self->stage.next, &out);
}

static Status note_left(NestedState *state, uint32_t row)
{
    if (state->self->plan->join.type == JOIN_SINGLE && state->matched[row] == 1)
        return join_single_violation(state->worker->ctx);
    state->matched[row] = 1;
    return OK;
}

static void note_right(NestedState *state, uint64_t row)
{
    if (state->self->right_matched)
        __atomic_store_n(&state->self->right_matched[row], 1, __ATOMIC_RELAXED);
}

/* One left row against a batch of right rows. */
static Status left_row(NestedState *state, const Batch *left, uint32_t row, const Batch *right,
                       uint64_t right_first)
{
    Status st = OK;
    uint8_t unknown[BATCH_ROWS_MAX];
    bool null_aware = state->self->null_aware;
    uint32_t count;

    put_row(state->worker->batch, state->out, left, row);
    put_batch(state->out + left->columns_count, right);
    Batch pairs = {right->rows_count, left->columns_count + right->columns_count, state->out};
    TRY(test_pairs(state, &pairs, &count, null_aware ? unknown : NULL));
    for (uint32_t i = 0; i < count; i++) {
        TRY(note_left(state, row));
        note_right(state, right_first + state->kept[i]);
    }
    for (uint32_t i = 0; null_aware && state->matched[row] == 0 && i < right->rows_count; i++)
        state->matched[row] = unknown[i] ? 2 : 0;
    TRY(emit_pairs(state, &pairs, count));
done:
    return st;
}

/* One right row against all left rows. */
static Status right_row(NestedState *state, const Batch *left, const Batch *right, uint32_t row,
                        uint64_t right_at)
{
    Status st = OK;
    uint8_t unknown[BATCH_ROWS_MAX];
    bool null_aware = state->self->null_aware;
    uint32_t count;

    put_batch(state->out, left);
    put_row(state->worker->batch, state->out + left->columns_count, right, row);
    Batch pairs = {left->rows_count, left->columns_count + right->columns_count, state->out};
    TRY(test_pairs(state, &pairs, &count, null_aware ? unknown : NULL));
    for (uint32_t i = 0; i < count; i++)
        TRY(note_left(state, state->kept[i]));
    if (count)
        note_right(state, right_at);
    for (uint32_t i = 0; null_aware && i < left->rows_count; i++) {
        if (unknown[i] && state->matched[i] == 0)
            state->matched[i] = 2;
    }
    TRY(emit_pairs(state, &pairs, count));
done:
    return st;
}

/* The left batch against one batch of the right side. */
static Status meet(NestedState *state, const Batch *left, const Batch *right, uint64_t first)
{
    Status st = OK;
    bool enough = join_is_left_only(state->self->plan->join.type);

    TRY(budget_spend(state->worker->ctx, state->worker->query->budget,
                     BATCH_ROWS_MAX / 4 + (uint64_t)left->rows_count * right->rows_count));
    if (right->rows_count < left->rows_count) {
        for (uint32_t row = 0; row < right->rows_count; row++)
            TRY(right_row(state, left, right, row, first + row));
        goto done;
    }
    for (uint32_t row = 0; row < left->rows_count; row++) {
        if (!enough || state->matched[row] != 1)
            TRY(left_row(state, left, row, right, first));
    }
done:
    return st;
}

// --- pairs from an index ------------------------------------------------------------------------

static Status open_search(NestedState *state)
{
    Status st = OK;
    NestedJoin *self = state->self;
    Worker *worker = state->worker;
    void *memory;

    mutex_lock(&self->lock);
    if (!self->is_index_tried)
        st = pair_index_new(worker, self->index_scope, self->plan, &self->right, &self->index);
    self->is_index_tried = true;
    const PairIndex *index = self->index;
    mutex_unlock(&self->lock);
    if (st != OK || index == NULL)
        return st;
    state->row_pairs_max =
        (uint32_t)MIN(MAX(self->right.rows_count / INDEX_SHARE, ROW_PAIRS_MIN), ROW_PAIRS_MAX);
    TRY(scope_alloc_data(worker->ctx, worker->scope,
                         (PAIRS_PER_ROUND + state->row_pairs_max) * sizeof(uint64_t), &memory));
    state->pairs = memory;
    TRY(pair_search_new(worker, index, &state->search));
done:
    return st;
}

/* Different pairs whose right rows lie in one batch. */
static Status meet_pairs(NestedState *state, const Batch *in, const uint64_t *found, uint32_t count)
{
    Status st = OK;
    Scope *scope = state->worker->batch;
    uint32_t at = pair_right_batch(found[0]), kept;
    uint32_t *left_rows = scope_new_array(scope, uint32_t, 2 * count);
    uint32_t *right_rows = left_rows + count;
    Batch left, right;

    for (uint32_t i = 0; i < count; i++) {
        left_rows[i] = pair_left_row(found[i]);
        right_rows[i] = pair_right_row(found[i]);
    }
    batch_slice(&left, scope, in, left_rows, count);
    batch_slice(&right, scope, &state->self->right.batches.data[at], right_rows, count);
    put_batch(state->out, &left);
    put_batch(state->out + in->columns_count, &right);
    Batch pairs = {count, in->columns_count + right.columns_count, state->out};
    TRY(budget_spend(state->worker->ctx, state->worker->query->budget, BUDGET_OF_LOOKUP + count));
    TRY(test_pairs(state, &pairs, &kept, NULL));
    for (uint32_t i = 0; i < kept; i++) {
        TRY(note_left(state, left_rows[state->kept[i]]));
        note_right(state, state->self->batch_starts[at] + right_rows[state->kept[i]]);
    }
    TRY(emit_pairs(state, &pairs, kept));
done:
    return st;
}

static int compare_pairs(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

static Status meet_found(NestedState *state, const Batch *in)
{
    Status st = OK;
    uint64_t *pairs = state->pairs;
    uint32_t count = 0;

    qsort(pairs, state->pairs_count, sizeof *pairs, compare_pairs);
    for (uint32_t i = 0; i < state->pairs_count; i++) { /* two arms of an OR may find the same */
        if (count == 0 || pairs[i] != pairs[count - 1])
            pairs[count++] = pairs[i];
    }
    state->pairs_count = 0;
    for (uint32_t first = 0, end = 0; first < count; first = end) {
        while (end < count && end - first < BATCH_ROWS_MAX &&
               pair_right_batch(pairs[end]) == pair_right_batch(pairs[first]))
            end++;
        TRY(meet_pairs(state, in, pairs + first, end - first));
    }
done:
    return st;
}

/* Left rows that match much of the right side meet all of it, which is faster. */
static Status meet_crowded(NestedState *state, const Batch *in, const uint32_t *rows,
                           uint32_t count)
{
    Status st = OK;
    const NestedJoin *self = state->self;
    bool needs_one = join_is_left_only(self->plan->join.type);

    for (uint32_t at = 0; at < self->right.batches.count && count; at++) {
        const Batch *right = &self->right.batches.data[at];
        TRY(budget_spend(state->worker->ctx, state->worker->query->budget,
                         (uint64_t)count * right->rows_count));
        for (uint32_t i = 0; i < count; i++) {
            if (!needs_one || state->matched[rows[i]] != 1)
                TRY(left_row(state, in, rows[i], right, self->batch_starts[at]));
        }
    }
done:
    return st;
}

static Status meet_by_index(NestedState *state, const Batch *in)
{
    Status st = OK;
    uint32_t *crowded = scope_new_array(state->worker->batch, uint32_t, in->rows_count + 1);
    uint32_t crowded_count = 0;

    for (uint32_t row = 0; row < in->rows_count; row++) {
        uint32_t count = pair_search_row(state->search, row, state->pairs + state->pairs_count,
                                         state->row_pairs_max);
        if (count == state->row_pairs_max)
            crowded[crowded_count++] = row;
        else
            state->pairs_count += count;
        if (state->pairs_count >= PAIRS_PER_ROUND)
            TRY(meet_found(state, in));
    }
    TRY(meet_found(state, in));
    TRY(meet_crowded(state, in, crowded, crowded_count));
    if (crowded_count >= INDEX_LEFT_MIN && crowded_count > in->rows_count - in->rows_count / 8)
        state->search = NULL;
done:
    return st;
}

// --- the stage ----------------------------------------------------------------------------------

static Status emit_unmatched(NestedState *state, const Batch *in)
{
    uint32_t count = 0, right = state->self->plan->children[1]->columns_count;
    Batch left;

    for (uint32_t row = 0; row < in->rows_count; row++) {
        state->kept[count] = row;
        count += state->matched[row] != 1;
    }
    if (count == 0)
        return OK;
    batch_slice(&left, state->worker->batch, in, state->kept, count);
    put_batch(state->out, &left);
    memcpy(state->out + in->columns_count, state->nulls, right * sizeof(Vector));
    Batch out = {count, in->columns_count + right, state->out};
    return stage_push(state->worker, state->self->stage.next, &out);
}

static Status nested_push(Worker *worker, Stage *stage, void *arg, const Batch *in)
{
    Status st = OK;
    NestedState *state = arg;
    NestedJoin *self = state->self;
    JoinType type = self->plan->join.type;
    uint64_t first = 0;
    bool uses_index = false;

    memset(state->matched, 0, in->rows_count);
    if (self->index_scope && state->left_rows < INDEX_LEFT_MIN &&
        state->left_rows + in->rows_count >= INDEX_LEFT_MIN)
        TRY(open_search(state));
    state->left_rows += in->rows_count;
    if (state->search)
        TRY(pair_search_begin(worker, state->search, in, &uses_index));
    if (uses_index)
        TRY(meet_by_index(state, in));
    for (uint32_t i = 0; i < self->right.batches.count && !uses_index; i++) {
        const Batch *right = &self->right.batches.data[i];
        TRY(meet(state, in, right, first));
        first += right->rows_count;
    }
    if (join_is_left_only(type))
        TRY(join_emit_marked(worker, stage, self->plan, in, state->matched));
    else if (type == JOIN_LEFT || type == JOIN_FULL || type == JOIN_SINGLE)
        TRY(emit_unmatched(state, in));
done:
    return st;
}

static const StageOps nested_ops = {
    .name = "nested loop", .open = nested_open, .push = nested_push};

// --- right rows without a match -----------------------------------------------------------------

typedef struct RestState {
    uint32_t next;
    uint64_t first;
    Vector *out;
    uint32_t kept[BATCH_ROWS_MAX];
} RestState;

static NestedJoin *join_of(Source *source)
{
    return (NestedJoin *)((char *)source - offsetof(NestedJoin, rest));
}

static Status rest_prepare(Query *query UNUSED, Source *source UNUSED, uint32_t *morsels)
{
    *morsels = 1;
    return OK;
}

static Status rest_begin(Worker *worker, Source *source, uint32_t morsel UNUSED, void **out)
{
    NestedJoin *self = join_of(source);
    const Plan *left = self->plan->children[0], *right = self->plan->children[1];
    RestState *state = scope_new(worker->scope, RestState);

    state->out =
        scope_new_array(worker->scope, Vector, left->columns_count + right->columns_count + 1);
    memcpy(state->out, join_null_columns(worker->scope, left),
           left->columns_count * sizeof(Vector));
    *out = state;
    return OK;
}

static Status rest_next(Worker *worker, Source *source, void *arg, Batch *out)
{
    NestedJoin *self = join_of(source);
    RestState *state = arg;
    uint32_t left = self->plan->children[0]->columns_count, count = 0;
    Batch slice;

    out->rows_count = 0;
    while (count == 0 && state->next < self->right.batches.count) {
        const Batch *right = &self->right.batches.data[state->next++];
        for (uint32_t row = 0; row < right->rows_count; row++) {
            state->kept[count] = row;
            count += !self->right_matched[state->first + row];
        }
        state->first += right->rows_count;
        if (count == 0)
            continue;
        batch_slice(&slice, worker->batch, right, state->kept, count);
        put_batch(state->out + left, &slice);
        *out = (Batch){count, left + right->columns_count, state->out};
    }
    return OK;
}

static const SourceOps rest_ops = {
    .name = "nested rest", .prepare = rest_prepare, .begin = rest_begin, .next = rest_next};

// --- building -----------------------------------------------------------------------------------

static void free_lock(void *lock)
{
    mutex_free(lock);
}

static void allow_index(Query *query, NestedJoin *self)
{
    const RowStore *right = &self->right;

    self->index_scope = scope_open(query->scope, "pair index");
    mutex_init(&self->lock);
    scope_defer(query->scope, free_lock, &self->lock);
    self->batch_starts = scope_new_array(query->scope, uint64_t, right->batches.count);
    for (uint32_t i = 1; i < right->batches.count; i++)
        self->batch_starts[i] = self->batch_starts[i - 1] + right->batches.data[i - 1].rows_count;
}

static Status right_complete(Query *query, void *arg)
{
    Status st = OK;
    NestedJoin *self = arg;
    JoinType type = self->plan->join.type;
    void *memory;

    /* An index leaves out the pairs for which the condition is unknown. */
    if (self->condition && !self->null_aware && self->right.rows_count >= INDEX_RIGHT_MIN &&
        query_has_fast_paths(query) && !query->row_by_row && !expr_is_volatile(self->condition))
        allow_index(query, self);
    if (type != JOIN_RIGHT && type != JOIN_FULL)
        goto done;
    TRY(scope_alloc_data(query->ctx, query->scope, self->right.rows_count + 1, &memory));
    memset(memory, 0, self->right.rows_count + 1);
    self->right_matched = memory;
done:
    return st;
}

Status build_nested_join(Query *query, const Plan *plan, Stage *to)
{
    Status st = OK;
    NestedJoin *self = scope_new(query->scope, NestedJoin);
    const Plan *right = plan->children[1];
    SqlType *types = scope_new_array(query->scope, SqlType, right->columns_count + 1);

    for (uint32_t i = 0; i < right->columns_count; i++)
        types[i] = right->columns[i].type;
    self->plan = plan;
    self->condition = join_condition(query->scope, plan);
    self->null_aware = plan->join.type == JOIN_MARK || plan->join.type == JOIN_ANTI_NULL;
    row_store_init(&self->right, query->scope, types, right->columns_count);
    TRY(build_plan(query, right, store_stage_new(query, &self->right)));
    query_add_step(query, right_complete, self);
    TRY(build_plan(query, plan->children[0],
                   stage_init(query, &self->stage, &nested_ops, to, false)));
    if (plan->join.type != JOIN_RIGHT && plan->join.type != JOIN_FULL)
        goto done;
    self->rest = (Source){.ops = &rest_ops, .cheap = true};
    pipeline_add(query, &self->rest, to);
done:
    return st;
}
