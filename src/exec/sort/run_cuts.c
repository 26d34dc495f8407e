// SPDX-License-Identifier: Apache-2.0
//
// The marks of all runs are merged, and every so many of them become a cut. The marks on
// either side of it, in each run, bound the number of rows before it. See run_cuts.h.
#include "exec/sort/run_cuts.h"

/* To find a cut, a merge reads about half the rows between two marks of each run. */
#define MARKS_PER_RUN 8

bool run_row_is_before(const SortOrder *order, const RunCut *cut, uint32_t run, uint64_t row,
                       Tuple tuple)
{
    if (run == cut->run)
        return row < cut->row;
    int result = order_compare(order, tuple, cut->tuple);

    return result ? result < 0 : run < cut->run;
}

/* The marks of a run that the merge of marks has not passed yet. */
typedef struct MarksLeft {
    const SpillMark *last; /* that it has passed; NULL: none */
    const SpillMark *next, *end;
} MarksLeft;

/* The run whose next mark is the first; runs->count if no run has one. */
static uint32_t find_first(const SortedRuns *runs, const MarksLeft *left)
{
    uint32_t first = runs->count;

    for (uint32_t run = 0; run < runs->count; run++) {
        if (left[run].next == left[run].end)
            continue;
        if (first == runs->count ||
            order_compare(runs->order, left[run].next->tuple, left[first].next->tuple) < 0)
            first = run;
    }
    return first;
}

static RunCut cut_at(Scope *scope, const SortedRuns *runs, const MarksLeft *left, uint32_t at)
{
    RunCut cut = {.tuple = left[at].last->tuple,
                  .run = at,
                  .row = left[at].last->row,
                  .marks = scope_new_array(scope, const SpillMark *, runs->count)};

    for (uint32_t run = 0; run < runs->count; run++) {
        bool has_more = left[run].next != left[run].end;

        cut.marks[run] = left[run].last;
        cut.rows_min += left[run].last ? left[run].last->row : 0;
        cut.rows_max += has_more ? left[run].next->row : spill_rows(runs->files[run]);
    }
    return cut;
}

Status runs_find_cuts(Ctx *ctx, Scope *scope, const SortedRuns *runs, RunCuts *out)
{
    Status st = OK;
    MarksLeft *left = scope_new_array(scope, MarksLeft, runs->count + 1);

    for (uint32_t run = 0; run < runs->count; run++) {
        uint32_t count;

        left[run].next = spill_marks(runs->files[run], &count);
        left[run].end = count ? left[run].next + count : left[run].next;
    }
    for (uint64_t passed = 1;; passed++) {
        uint32_t run = find_first(runs, left);

        if (run == runs->count)
            break;
        TRY(ctx_check_cancel(ctx));
        left[run].last = left[run].next++;
        if (passed % ((uint64_t)MARKS_PER_RUN * runs->count) == 0)
            array_push(scope, out, cut_at(scope, runs, left, run));
    }
done:
    return st;
}
