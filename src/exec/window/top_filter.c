// SPDX-License-Identifier: Apache-2.0
//
// Each worker keeps, for each partition, a heap of the k lowest 64-bit prefixes of the first
// ordering key. A row whose prefix is above all k has k rows strictly before it. Other rows pass,
// so the sort still decides; a worker gives up when too few rows are dropped. See top_filter.h.
#include "exec/window/top_filter.h"

#include "exec/agg/agg_table.h"
#include "exec/eval/eval.h"
#include "exec/sort/order.h"
#include "exec/spill.h"

#define WANTED_MAX    1000
#define JUDGED_ROWS   (UINT64_C(1) << 18)
#define DROPPED_SHARE 10
#define MEMORY_SHARE  4
#define HEAPS_AHEAD   24

typedef struct TopFilter {
    Stage stage;
    const Plan *input;
    const SortKey *keys; /* of the partition, then the ordering key */
    uint32_t partition_count;
    uint32_t wanted;
} TopFilter;

typedef struct Heap {
    uint64_t count;
    uint64_t prefixes[]; /* the highest first */
} Heap;

typedef struct TopState {
    Eval **evals;
    Vector *keys;
    Scope *scope; /* of the table; NULL: the worker has given up */
    AggTable *table;
    StrBuf key;
    uint64_t seen, dropped;
} TopState;

static Status top_open(Worker *worker, Stage *stage, void **out)
{
    Status st = OK;
    const TopFilter *self = (TopFilter *)stage;
    uint32_t count = self->partition_count + 1;
    TopState *state = *out = scope_new(worker->scope, TopState);
    SqlType *types = scope_new_array(worker->scope, SqlType, count);
    Visible visible = visible_of(self->input);

    state->evals = scope_new_array(worker->scope, Eval *, count);
    state->keys = scope_new_array(worker->scope, Vector, count);
    strbuf_init_in(&state->key, worker->scope);
    for (uint32_t i = 0; i < count; i++) {
        types[i] = self->keys[i].expr->type;
        TRY(eval_compile(worker, self->keys[i].expr, &visible, &state->evals[i]));
    }
    state->scope = scope_open(worker->scope, "top filter");
    /* States are multiples of 16 bytes. */
    state->table = agg_table_new(state->scope, types, self->partition_count,
                                 sizeof(Heap) + (self->wanted | 1) * sizeof(uint64_t));
done:
    return st;
}

/* Never decreases along the sort order. */
static void find_prefixes(TopState *state, const SortKey *key, const Vector *v, uint32_t rows,
                          uint64_t *out)
{
    KeyColumn column = {
        .type = v->type, .descending = key->descending, .nulls_first = key->nulls_first};
    StrBuf *buffer = &state->key;

    if (v->phys != PHYS_INT128 && order_reads_plainly(&column)) {
        order_first_words(&column, v, rows, out);
        return;
    }
    for (uint32_t row = 0; row < rows; row++) {
        uint64_t prefix = 0;

        if (vector_is_null(v, row)) {
            out[row] = key->nulls_first ? 0 : UINT64_MAX;
            continue;
        }
        if (v->phys == PHYS_INT128) { /* its first word would be the same for all small values */
            int128_t value = MAX(vector_at(v, int128_t, row), INT64_MIN);
            prefix = (uint64_t)MIN(value, INT64_MAX) ^ UINT64_C(1) << 63;
        } else {
            strbuf_clear(buffer);
            key_append(buffer, &(KeyColumn){.type = v->type}, v, row);
            memcpy(&prefix, buffer->ptr + 1,
                   MIN(buffer->len - 1, sizeof prefix)); /* after the NULL marker */
            prefix = __builtin_bswap64(prefix);
        }
        out[row] = key->descending ? ~prefix : prefix;
    }
}

static bool heap_admits(Heap *heap, uint32_t capacity, uint64_t prefix)
{
    uint64_t *items = heap->prefixes, at = 0;

    if (heap->count < capacity) {
        for (at = heap->count++; at > 0 && items[(at - 1) / 2] < prefix; at = (at - 1) / 2)
            items[at] = items[(at - 1) / 2];
    } else if (prefix > items[0]) {
        return false;
    } else {
        for (uint64_t child = 1; child < capacity; at = child, child = 2 * at + 1) {
            child += child + 1 < capacity && items[child + 1] > items[child];
            if (items[child] <= prefix)
                break;
            items[at] = items[child];
        }
    }
    items[at] = prefix;
    return true;
}

/* Drops the admitted rows that later rows of the batch have pushed out of their heaps, as happens
   to nearly all when the newest rows are wanted and they arrive in the order of time. */
static uint32_t drop_overtaken(const AggTable *table, const Tuple *tuples, const uint64_t *prefixes,
                               uint32_t *rows, uint32_t count)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < count; i++) {
        const Heap *heap = agg_tuple_states(table, tuples[rows[i]]);

        rows[kept] = rows[i];
        kept += prefixes[rows[kept]] <= heap->prefixes[0];
    }
    return kept;
}

static Status top_push(Worker *worker, Stage *stage, void *arg, const Batch *in)
{
    Status st = OK;
    const TopFilter *self = (TopFilter *)stage;
    TopState *state = arg;
    uint32_t last = self->partition_count, count = 0;
    size_t bytes_max = spill_threshold(worker->query) / MEMORY_SHARE;
    const Vector *v = NULL;
    uint64_t prefixes[BATCH_ROWS_MAX];
    Batch out;

    if (state->scope == NULL)
        return stage_emit(worker, stage, in);
    Tuple *tuples = scope_new_array(worker->batch, Tuple, in->rows_count + 1);
    uint32_t *kept = scope_new_array(worker->batch, uint32_t, in->rows_count + 1);
    for (uint32_t i = 0; i <= last; i++) {
        TRY(eval_run(worker, state->evals[i], in, &v));
        state->keys[i] = *v;
    }
    TRY(agg_table_find_direct(worker->ctx, worker->batch, state->table,
                              &(Batch){in->rows_count, last, state->keys}, bytes_max, tuples));
    find_prefixes(state, &self->keys[last], v, in->rows_count, prefixes);
    for (uint32_t row = 0; row < in->rows_count; row++) {
        if (row + HEAPS_AHEAD < in->rows_count)
            __builtin_prefetch(agg_tuple_states(state->table, tuples[row + HEAPS_AHEAD]), 1);
        kept[count] = row;
        count +=
            heap_admits(agg_tuple_states(state->table, tuples[row]), self->wanted, prefixes[row]);
    }
    count = drop_overtaken(state->table, tuples, prefixes, kept, count);
    state->seen += in->rows_count;
    state->dropped += in->rows_count - count;
    if (state->table->tuples.bytes > bytes_max ||
        (state->seen > JUDGED_ROWS && state->dropped < state->seen / DROPPED_SHARE)) {
        scope_close(state->scope);
        state->scope = NULL;
    }
    batch_slice(&out, worker->batch, in, kept, count);
    TRY(stage_emit(worker, stage, &out));
done:
    return st;
}

static const StageOps top_ops = {.name = "top filter", .open = top_open, .push = top_push};

// --- where it applies ---------------------------------------------------------------------------

static void match_distinct_on(const Plan *sort, const Plan *distinct, TopFilter *out)
{
    const ExprList *on = &distinct->distinct.on;

    if (sort->sort.limit || sort->sort.offset || on->count == 0 ||
        on->count >= sort->sort.keys_count)
        return;
    for (uint32_t i = 0; i < on->count; i++) {
        bool leads = false;
        for (uint32_t k = 0; k < on->count; k++)
            leads |= expr_equal(on->data[i], sort->sort.keys[k].expr);
        if (!leads)
            return;
    }
    *out = (TopFilter){.keys = sort->sort.keys, .partition_count = on->count, .wanted = 1};
}

/* The constant in "column <= constant", "<" or "="; 0 for any other condition. */
static int64_t upper_bound(const Expr *condition, ColumnId column)
{
    if (condition->kind != EXPR_FUNC || !condition->func.op || condition->func.info->is_routine ||
        condition->args_count != 2)
        return 0;
    const Expr *left = condition->args[0], *right = condition->args[1];
    if (left->kind != EXPR_COLUMN || left->column.id != column || right->kind != EXPR_CONST ||
        right->constant.is_null || !compare_bounds_above(condition->func.op->means.compare))
        return 0;
    return right->type.oid == OID_INT8   ? right->constant.int64
           : right->type.oid == OID_INT4 ? right->constant.int32
                                         : 0;
}

/* Any other window function could depend on the dropped rows. */
static void match_ranks(const Plan *plan, const Plan *filter, TopFilter *out)
{
    const WindowPlan *window = &plan->window;
    const PlanColumn *results = plan->columns + plan->children[0]->columns_count;
    uint32_t wanted = 0;

    for (uint32_t i = 0; i < window->calls.count; i++) {
        const Expr *call = window->calls.data[i];
        if (call->kind != EXPR_WINDOW || window->frames[window->frame_at[i]].order_count == 0 ||
            (call->window->kind != WINDOW_RANK && call->window->kind != WINDOW_ROW_NUMBER))
            return;
        for (uint32_t k = 0; k < filter->filter.conditions.count; k++) {
            int64_t bound = upper_bound(filter->filter.conditions.data[k], results[i].id);
            if (bound > 0 && bound <= WANTED_MAX)
                wanted = (uint32_t)bound;
        }
    }
    *out = (TopFilter){
        .keys = window->keys, .partition_count = window->partition_count, .wanted = wanted};
}

Stage *top_filter_before(Query *query, const Plan *plan, const Plan *above, Stage *to)
{
    TopFilter found = {0};

    if (above == NULL || above->children[0] != plan)
        return to;
    if (plan->kind == PLAN_SORT && above->kind == PLAN_DISTINCT)
        match_distinct_on(plan, above, &found);
    else if (plan->kind == PLAN_WINDOW && above->kind == PLAN_FILTER)
        match_ranks(plan, above, &found);
    if (found.wanted == 0)
        return to;
    for (uint32_t i = 0; i <= found.partition_count; i++) { /* keys are evaluated twice */
        if (expr_is_volatile(found.keys[i].expr) || expr_has_subquery(found.keys[i].expr))
            return to;
    }
    TopFilter *self = scope_new(query->scope, TopFilter);
    *self = found;
    self->input = plan->children[0];
    return stage_init(query, &self->stage, &top_ops, to, false);
}
