// SPDX-License-Identifier: Apache-2.0
//
// What a stage that does something to each row has to know of a LIMIT behind it: of LIMIT 0, that
// it wants no row. For the other stages' files; any thread, while the query runs.
#ifndef DBASPOT_EXEC_LIMIT_H
#define DBASPOT_EXEC_LIMIT_H

#include "exec/exec_int.h"

bool limit_is_among(const Stage *next);
/* Whether a LIMIT node has a number of rows. A barrier has none, and a one-time filter passes all
   rows or none. */
bool limit_cuts_rows(const Plan *limit);
/* Whether there is such a LIMIT among the stages from `next` on. */
bool limit_cuts_among(const Stage *next);
/* True if there is a LIMIT 0 among the stages from `next` on: no row is wanted at all. */
bool limit_is_zero(const Stage *next);
/* Whether any LIMIT among them has all its rows. */
bool limit_is_reached(const Stage *next);
/* How many more rows that LIMIT takes for certain; UINT64_MAX if there is none. REQUIRES: in the
   query's calling thread. */
uint64_t limit_rows_wanted(const Stage *next);
/* How many more rows these stages take before any LIMIT among them can be satisfied. 1 if a stage
   in front of one may add rows. REQUIRES: in the query's calling thread. */
uint64_t limit_rows_needed(const Stage *next);
/* How many rows, at most `max`, to produce next for these stages, after `read` rows. 0 once a LIMIT
   among them is satisfied. */
uint32_t limit_batch_rows(const Worker *worker, const Stage *next, uint64_t read, uint32_t max);
/* The OFFSET of a LIMIT right above a scan, which then has to skip these rows itself; else 0. */
uint64_t limit_take_offset(const Stage *next);

/* enough.c: a LIMIT node with drops_repeats. */
Status build_without_repeats(Query *query, const Plan *plan, Stage *to);

#endif
