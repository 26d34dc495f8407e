// SPDX-License-Identifier: Apache-2.0
//
// Access paths: the ways to read a table, given conjuncts over it. Columns of other relations in
// the conjuncts count as known values, which makes index joins. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_ACCESS_H
#define DBASPOT_SQL_OPTIMISE_ACCESS_H

#include "sql/optimise/optimise_int.h"

typedef struct AccessPath {
    ScanMethod method;
    const Index *index; /* SCAN_INDEX */
    KeyBounds bounds;
    ScanBranches branches; /* as in ScanPlan */
    bool unique;           /* at most one row */
    bool *used;            /* by conjunct: the bounds imply it */
    bool *served;          /* by conjunct: it narrows the bounds */
    double ranges;
    double rows; /* read from the table */
    double cost;
    const struct TermPlan *terms; /* SCAN_FULL */
} AccessPath;

/* Whether the scan has no path yet, and no index serves its filters. */
bool access_reads_all(Optimiser *o, const Plan *scan);
/* The cheapest path. */
void access_choose(Optimiser *o, const Plan *scan, const ExprList *conjuncts, AccessPath *out);
/* Fills in the scan, with the conjuncts that the path leaves as its filters. */
void access_apply(Optimiser *o, Plan *scan, const ExprList *conjuncts, const AccessPath *path);
/* Lets a table scan try indexes first, where only values known at run time tell if they pay. */
void access_add_trials(Optimiser *o, Plan *scan);
/* Under a policy: how many times its estimated rows the path should be ready for, because a column
   that it fixes has a very common value. Otherwise 1. */
double access_hidden_skew(Optimiser *o, const Plan *scan, const AccessPath *path);
/* Under a policy, estimates do not know which values are common. So an index scan, to which the
   path was applied, gets other indexes that it may turn to. */
void access_add_rivals(Optimiser *o, Plan *scan, const ExprList *conjuncts, const AccessPath *path);
/* For a scan that would fetch its rows through an index: a copy that tries the index, and reads the
   table if it finds too many. NULL for any other scan. */
Plan *access_adaptive_copy(Optimiser *o, const Plan *scan);
/* Chooses the key of a system view, and corrects its cost. */
void access_system_view(Optimiser *o, Plan *plan);
/* True if the index holds all the scan's columns that are in `columns` (NULL: all). */
bool access_is_covered(const Plan *scan, const Index *index, const IdSet *columns);

#endif
