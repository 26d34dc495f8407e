// SPDX-License-Identifier: Apache-2.0
//
// Runs the nearest-neighbour searches of sql/plan/nearest.h: scans through a vector index, and
// sorts that repeat their input with more candidates. The calling thread builds the steps.
#ifndef DBASPOT_EXEC_INDEX_NEAREST_H
#define DBASPOT_EXEC_INDEX_NEAREST_H

#include "exec/scan.h"
#include "sql/plan/nearest.h"

#define NEAREST_EXACT UINT32_MAX

/* nearest_scan.c: a source of the candidates, and of the ranges that `table` must scan. */
Source *nearest_scan_new(Query *query, ScanSource *table);
/* The breadth of a search under the session's settings, or NEAREST_EXACT. */
Status nearest_breadth(Worker *worker, const NearestPlan *plan, uint32_t *out);

/* nearest_cut.c: whether there is a cut with an open limit for this sort. */
bool nearest_has_cut(const Plan *sort);
/* Runs the sort with growing limits of its cut, until it has enough rows. */
Status build_nearest_cut(Query *query, const Plan *sort, Stage *to);

/* nearest_rounds.c. REQUIRES: nearest_limit_is_of_rounds(sort->sort.limit). */
Status build_nearest_rounds(Query *query, const Plan *sort, Stage *to);

#endif
