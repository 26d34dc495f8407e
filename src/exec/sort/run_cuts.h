// SPDX-License-Identifier: Apache-2.0
//
// Places at which a merge of sorted runs can begin and end. Workers then merge different stretches
// of the result at once, and an OFFSET skips stretches without reading them. Rows that are equal
// are ordered by their run and by their position in it, so a cut may lie between any two rows.
#ifndef DBASPOT_EXEC_SORT_RUN_CUTS_H
#define DBASPOT_EXEC_SORT_RUN_CUTS_H

#include "exec/sort/order.h"
#include "exec/spill.h"

typedef struct SortedRuns {
    const SortOrder *order;
    SpillFile *const *files; /* finished */
    uint32_t count;
} SortedRuns;

/* The place before row `row` of run `run`, which has a mark (spill.h). */
typedef struct RunCut {
    Tuple tuple;
    uint32_t run;
    uint64_t row;
    const SpillMark **marks;     /* by run: its last mark that is not after the cut; NULL: none */
    uint64_t rows_min, rows_max; /* bounds of the number of rows before the cut, in all runs */
} RunCut;

typedef ARRAY(RunCut) RunCuts;

/* Appends cuts in ascending order. They are so far apart that finding one costs little beside
   merging the rows up to the next. */
Status runs_find_cuts(Ctx *ctx, Scope *scope, const SortedRuns *runs, RunCuts *out);
/* Whether row `row` of run `run` comes before the cut. */
bool run_row_is_before(const SortOrder *order, const RunCut *cut, uint32_t run, uint64_t row,
                       Tuple tuple);

#endif
