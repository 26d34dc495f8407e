// SPDX-License-Identifier: Apache-2.0
//
// Merging sorted runs from temporary files: a binary heap of the runs' next rows. What is given out
// lives in one of two scopes that take turns, a batch each; rows still waiting move along.
#include "exec/sorter.h"

#define SKIPPED_BYTES_MAX (32u << 10)

typedef struct Run {
    SpillFile *file; /* a reader of its own */
    uint64_t row;    /* of the head */
    SortEntry head;  /* with its first word */
} Run;

struct RunMerge {
    const SortOrder *order;
    Scope *scopes[2];
    uint32_t current;
    TupleBuffer tuples;
    Run *runs;
    Run **heap;
    uint32_t count;
    const RunCut *end; /* NULL: the runs are read to their ends */
    uint64_t end_word;
};

static bool before(const RunMerge *merge, const Run *a, const Run *b)
{
    if (a->head.word != b->head.word)
        return a->head.word < b->head.word;
    int order = order_compare(merge->order, a->head.tuple, b->head.tuple);

    return order ? order < 0 : a < b;
}

static void sift_down(RunMerge *merge, uint32_t at)
{
    for (;;) {
        uint32_t child = 2 * at + 1;
        if (child + 1 < merge->count && before(merge, merge->heap[child + 1], merge->heap[child]))
            child++;
        if (child >= merge->count || !before(merge, merge->heap[child], merge->heap[at]))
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
    run->head.word = order_first_word(merge->order, run->head.tuple);
    if (merge->end && run->head.word >= merge->end_word)
        *found = run_row_is_before(merge->order, merge->end, (uint32_t)(run - merge->runs),
                                   run->row, run->head.tuple);
done:
    return st;
}

static void use_scope(RunMerge *merge, uint32_t which)
{
    merge->current = which;
    scope_reset(merge->scopes[which]);
    tuple_buffer_init(&merge->tuples, merge->scopes[which], merge->order->layout);
}

/* Sets run->row to the first row after the cut, and *found if the merge has that row. */
static Status seek(Ctx *ctx, RunMerge *merge, uint32_t number, const RunCut *cut, bool *found)
{
    Status st = OK;
    Run *run = &merge->runs[number];
    TupleBuffer kept = merge->tuples;
    Scope *skipped = merge->scopes[!merge->current];

    tuple_buffer_init(&merge->tuples, skipped, merge->order->layout);
    for (;; run->row++) {
        if (merge->tuples.bytes > SKIPPED_BYTES_MAX) {
            TRY(ctx_check_cancel(ctx));
            scope_reset(skipped);
            tuple_buffer_init(&merge->tuples, skipped, merge->order->layout);
        }
        TRY(read_head(ctx, merge, run, found));
        if (!*found || !run_row_is_before(merge->order, cut, number, run->row, run->head.tuple))
            break;
    }
    merge->tuples = kept;
    if (*found)
        TRY(tuple_buffer_copy(ctx, &merge->tuples, run->head.tuple, &run->head.tuple));
done:
    scope_reset(skipped);
    return st;
}

Status run_merge_open_stretch(Ctx *ctx, Scope *scope, const SortedRuns *runs, RunStretch stretch,
                              RunMerge **out, uint64_t *rows_before)
{
    Status st = OK;
    RunMerge *merge = scope_new(scope, RunMerge);
    bool found;

    merge->order = runs->order;
    merge->scopes[0] = scope_open(scope, "merge");
    merge->scopes[1] = scope_open(scope, "merge");
    merge->runs = scope_new_array(scope, Run, runs->count + 1);
    merge->heap = scope_new_array(scope, Run *, runs->count + 1);
    merge->end = stretch.end;
    merge->end_word = stretch.end ? order_first_word(runs->order, stretch.end->tuple) : 0;
    use_scope(merge, 0);
    *rows_before = 0;
    for (uint32_t i = 0; i < runs->count; i++) {
        const SpillMark *mark = stretch.begin ? stretch.begin->marks[i] : NULL;
        Run *run = &merge->runs[i];

        run->file = spill_reader_open(scope, runs->files[i], mark);
        run->row = mark ? mark->row : 0;
        TRY(stretch.begin ? seek(ctx, merge, i, stretch.begin, &found)
                          : read_head(ctx, merge, run, &found));
        *rows_before += run->row;
        if (found)
            merge->heap[merge->count++] = run;
    }
    for (uint32_t i = merge->count; i > 0; i--)
        sift_down(merge, i - 1);
    *out = merge;
done:
    return st;
}

Status run_merge_open(Ctx *ctx, Scope *scope, const SortOrder *order, SpillFile *const *runs,
                      uint32_t count, RunMerge **out)
{
    uint64_t rows_before;

    return run_merge_open_stretch(ctx, scope, &(SortedRuns){order, runs, count}, (RunStretch){0},
                                  out, &rows_before);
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

    merge->heap[0]->row++;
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

Status runs_join(Worker *worker, const SortOrder *order, SpillFile *const *runs, uint32_t count,
                 SpillFile **out)
{
    Status st = OK;
    Scope *scope = scope_open(worker->scope, "joined runs");
    RunMerge *merge;

    TRY(spill_file_open(worker, worker->scope, order->layout, out));
    TRY(run_merge_open(worker->ctx, scope, order, runs, count, &merge));
    for (uint64_t rows = 1; merge->count; rows++) {
        TRY(spill_write_marked(worker->ctx, worker->scope, *out, merge->heap[0]->head.tuple));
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
