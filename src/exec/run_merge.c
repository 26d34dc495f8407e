// SPDX-License-Identifier: Apache-2.0
//
// Merging sorted runs from temporary files: a binary heap of the runs' next rows. What is given out
// lives in one of two scopes that take turns, a batch each; rows still waiting move along.
#include "exec/sorter.h"

typedef struct Run {
    SpillFile *file;
    SortEntry head; /* its key lies in the file's buffer */
} Run;

struct RunMerge {
    const TupleLayout *layout;
    Scope *scopes[2];
    uint32_t current;
    TupleBuffer tuples;
    Run *runs;
    Run **heap;
    uint32_t count;
};

static bool before(const Run *a, const Run *b)
{
    int order = sort_entry_compare(&a->head, &b->head);

    return order ? order < 0 : a < b;
}

static void sift_down(RunMerge *merge, uint32_t at)
{
    for (;;) {
        uint32_t child = 2 * at + 1;
        if (child + 1 < merge->count && before(merge->heap[child + 1], merge->heap[child]))
            child++;
        if (child >= merge->count || !before(merge->heap[child], merge->heap[at]))
            return;
        Run *moved = merge->heap[at];
        merge->heap[at] = merge->heap[child];
        merge->heap[child] = moved;
        at = child;
    }
}

static Status read_head(Ctx *ctx, RunMerge *merge, Run *run, bool *found)
{
    Status st = OK;
    Str key;

    TRY(spill_read(ctx, run->file, &merge->tuples, &run->head.tuple, &key, found));
    if (!*found)
        goto done;
    run->head.key = (const uint8_t *)key.ptr;
    sort_entry_set_prefix(&run->head, (uint32_t)key.len);
done:
    return st;
}

static void use_scope(RunMerge *merge, uint32_t which)
{
    merge->current = which;
    scope_reset(merge->scopes[which]);
    tuple_buffer_init(&merge->tuples, merge->scopes[which], merge->layout);
}

Status run_merge_open(Ctx *ctx, Scope *scope, const TupleLayout *layout, SpillFile *const *runs,
                      uint32_t count, RunMerge **out)
{
    Status st = OK;
    RunMerge *merge = scope_new(scope, RunMerge);
    bool found;

    merge->layout = layout;
    merge->scopes[0] = scope_open(scope, "merge");
    merge->scopes[1] = scope_open(scope, "merge");
    merge->runs = scope_new_array(scope, Run, count + 1);
    merge->heap = scope_new_array(scope, Run *, count + 1);
    use_scope(merge, 0);
    for (uint32_t i = 0; i < count; i++) {
        merge->runs[i].file = runs[i];
        TRY(spill_rewind(ctx, runs[i]));
        TRY(read_head(ctx, merge, &merge->runs[i], &found));
        if (found)
            merge->heap[merge->count++] = &merge->runs[i];
    }
    for (uint32_t i = merge->count; i > 0; i--)
        sift_down(merge, i - 1);
    *out = merge;
done:
    return st;
}

/* The rows still waiting move into the other scope, which is emptied first. */
static Status turn(Ctx *ctx, RunMerge *merge)
{
    Status st = OK;

    use_scope(merge, !merge->current);
    for (uint32_t i = 0; i < merge->count; i++) {
        Tuple moved = merge->heap[i]->head.tuple;
        TRY(tuple_buffer_copy(ctx, &merge->tuples, moved, &merge->heap[i]->head.tuple));
    }
done:
    return st;
}

/* Goes on from the first run's row, which was taken. */
static Status advance(Ctx *ctx, RunMerge *merge)
{
    Status st = OK;
    bool found;

    TRY(read_head(ctx, merge, merge->heap[0], &found));
    if (!found)
        merge->heap[0] = merge->heap[--merge->count];
    sift_down(merge, 0);
done:
    return st;
}

Status run_merge_next(Ctx *ctx, RunMerge *merge, Tuple *tuples, uint32_t max, uint32_t *count)
{
    Status st = OK;

    *count = 0;
    TRY(ctx_check_cancel(ctx));
    TRY(turn(ctx, merge));
    while (*count < max && merge->count) {
        tuples[(*count)++] = merge->heap[0]->head.tuple;
        TRY(advance(ctx, merge));
    }
done:
    return st;
}

Status runs_join(Worker *worker, const TupleLayout *layout, SpillFile *const *runs, uint32_t count,
                 SpillFile **out)
{
    Status st = OK;
    Scope *scope = scope_open(worker->scope, "joined runs");
    RunMerge *merge;

    TRY(spill_file_open(worker, worker->scope, layout, out));
    TRY(run_merge_open(worker->ctx, scope, layout, runs, count, &merge));
    for (uint64_t rows = 1; merge->count; rows++) {
        const SortEntry *head = &merge->heap[0]->head;
        Str key = {(const char *)head->key, sort_key_length(head->key)};
        TRY(spill_write(worker->ctx, *out, head->tuple, key));
        TRY(advance(worker->ctx, merge));
        if (rows % BATCH_ROWS_MAX == 0)
            TRY(turn(worker->ctx, merge));
    }
    TRY(spill_finish(worker->ctx, *out));
    for (uint32_t i = 0; i < count; i++)
        spill_close(runs[i]);
done:
    scope_close(scope);
    return st;
}
