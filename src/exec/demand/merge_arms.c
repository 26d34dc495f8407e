// SPDX-License-Identifier: Apache-2.0
//
// Each arm is a producer. A binary heap orders them by the encoded sort keys of their next rows.
// See presorted.h.
#include "exec/demand/presorted.h"

#include "exec/demand/pace.h"
#include "exec/limit.h"
#include "sql/plan/partition.h"

#define BUDGET_OF_MERGED_ROW (BUDGET_OF_LOOKUP / 2)

typedef struct Arm {
    Puller input;
    Scope *scope; /* of `row` */
    Batch row;    /* the next one; empty at the end */
    StrBuf key;
    uint64_t read;
} Arm;

typedef struct Merge {
    Source source;
    const Plan *sort;
    const Stage *to;
    SortKeys keys;
    ARRAY(Arm *) heap;
    RowStore rows; /* merged, and given out batch by batch */
    StoreReader reader;
    uint64_t merged;
} Merge;

static Status advance(Worker *worker, Merge *self, Arm *arm)
{
    Status st = OK;

    scope_reset(arm->scope);
    TRY(budget_spend(worker->ctx, worker->query->budget, BUDGET_OF_MERGED_ROW));
    TRY(puller_next(&arm->input, arm->scope, ++arm->read, 1, &arm->row));
    if (arm->row.rows_count == 0)
        return OK;
    TRY(sort_keys_evaluate(worker, &self->keys, &arm->row));
    sort_keys_encode(&self->keys, 0, &arm->key);
done:
    return st;
}

/* Arms that have ended come last. */
static bool precedes(const Arm *a, const Arm *b)
{
    return a->row.rows_count &&
           (b->row.rows_count == 0 || str_compare(strbuf_str(&a->key), strbuf_str(&b->key)) < 0);
}

static void sift_down(Merge *self, uint32_t at)
{
    Arm **heap = self->heap.data, *arm = heap[at];

    for (uint32_t child = 2 * at + 1; child < self->heap.count; child = 2 * at + 1) {
        child += child + 1 < self->heap.count && precedes(heap[child + 1], heap[child]);
        if (!precedes(heap[child], arm))
            break;
        heap[at] = heap[child];
        at = child;
    }
    heap[at] = arm;
}

static Status merge_begin(Worker *worker, Source *source, uint32_t morsel UNUSED,
                          void **state UNUSED)
{
    Status st = OK;
    Merge *self = (Merge *)source;

    TRY(sort_keys_compile(worker, self->sort->children[0], &self->keys));
    for (uint32_t i = self->heap.count; i-- > 0;) {
        TRY(advance(worker, self, self->heap.data[i]));
        sift_down(self, i);
    }
done:
    return st;
}

static Status merge_next(Worker *worker, Source *source, void *state UNUSED, Batch *out)
{
    Status st = OK;
    Merge *self = (Merge *)source;
    RowStore *rows = &self->rows;

    store_reader_next(&self->reader, worker->batch, rows, BATCH_ROWS_MAX, out);
    if (out->rows_count)
        return OK;
    scope_reset(rows->scope);
    row_store_init(rows, rows->scope, rows->types, rows->columns_count);
    self->reader = (StoreReader){0};
    uint32_t wanted = limit_batch_rows(worker, self->to, self->merged, BATCH_ROWS_MAX);
    while (rows->rows_count < wanted && self->heap.data[0]->row.rows_count) {
        TRY(row_store_append(worker->ctx, rows, &self->heap.data[0]->row));
        TRY(advance(worker, self, self->heap.data[0]));
        sift_down(self, 0);
    }
    self->merged += rows->rows_count;
    store_reader_next(&self->reader, worker->batch, rows, BATCH_ROWS_MAX, out);
done:
    return st;
}

static const SourceOps merge_ops = {
    .name = "merge", .prepare = source_one_morsel, .begin = merge_begin, .next = merge_next};

static Status add_arms(Query *query, Merge *self, const Plan *plan)
{
    if (plan_is_merged(plan)) {
        Status st = add_arms(query, self, plan->children[0]);
        return st == OK ? add_arms(query, self, plan->children[1]) : st;
    }
    Arm *arm = scope_new(query->scope, Arm);
    arm->scope = scope_open(query->scope, "merged row");
    strbuf_init_in(&arm->key, query->scope);
    array_push(query->scope, &self->heap, arm);
    return puller_init(query, plan, &arm->input);
}

Status build_merged_arms(Query *query, const Plan *sort, Stage *to)
{
    Merge *self = scope_new(query->scope, Merge);
    const Plan *arms = sort->children[0];

    *self = (Merge){.source.ops = &merge_ops,
                    .sort = sort,
                    .to = to,
                    .keys = {.keys = sort->sort.keys, .count = sort->sort.keys_count}};
    row_store_init(&self->rows, scope_open(query->scope, "merged rows"),
                   plan_column_types(query->scope, arms), arms->columns_count);
    pipeline_add(query, &self->source, to);
    /* The arms have copies of the same conditions. */
    Query *sharing = query->sharing;
    query->sharing = sharing ? sharing : query;
    Status st = add_arms(query, self, arms);
    query->sharing = sharing;
    return st;
}
