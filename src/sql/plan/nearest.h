// SPDX-License-Identifier: Apache-2.0
//
// Nearest-neighbour search in plans. A scan with a NearestPlan may leave out all but the `count`
// nearest rows that pass its filters, and the top-N sort above it ranks the rest exactly. If a join
// or filter lies between the two, a second sort, the cut, stands directly above the scan. Its limit
// is open, and the executor raises it until the upper sort has enough rows. The index is a vector
// index, or a geometric one with cells. Below row locks, or joins that look up rows, the
// sort has no number of rows, and the executor searches such an index in rounds. Any thread.
#ifndef DBASPOT_SQL_PLAN_NEAREST_H
#define DBASPOT_SQL_PLAN_NEAREST_H

#include "sql/plan/plan.h"
#include "sql/plan/term_plan.h"
#include "storage/ann/ann.h"

#define HNSW_M_DEFAULT               16
#define HNSW_EF_CONSTRUCTION_DEFAULT 64

typedef struct NearestPlan {
    AnnSpec spec;
    uint32_t lists;   /* of an ivfflat index; 0 for hnsw */
    uint32_t breadth; /* in a fragment, from the coordinator's settings; else 0 */
    bool is_forced;   /* dbaspot.fast_paths */
    bool wants_ties;  /* further sort keys choose among rows with equal vectors */
    Expr *count;      /* bigint; NULL as a value: all rows */
    Expr *distance;   /* only for EXPLAIN; may be NULL */
    Expr *point;      /* of a sweep: the indexed value, over the scan's columns; else NULL */
} NearestPlan;

/* The search of either kind; NULL: there is none. */
static inline NearestPlan *scan_neighbours(const ScanPlan *scan)
{
    return scan->terms ? scan->terms->nearest : NULL;
}

/* A search through a vector index, which may miss rows. */
static inline NearestPlan *scan_nearest(const ScanPlan *scan)
{
    NearestPlan *search = scan_neighbours(scan);

    return search && search->point == NULL ? search : NULL;
}

/* A search through a geometric index. It is exact, and keeps all ties. */
static inline NearestPlan *scan_sweep(const ScanPlan *scan)
{
    NearestPlan *search = scan_neighbours(scan);

    return search && search->point ? search : NULL;
}

/* The open limit of a cut. Unless the executor replaces it, it is NULL, which keeps all rows. */
Expr *nearest_open_limit(Scope *scope);
bool nearest_limit_is_open(const Expr *limit);
/* The same for a sort that runs in rounds, and for the counts of its sweeps. */
Expr *nearest_rounds_limit(Scope *scope);
bool nearest_limit_is_of_rounds(const Expr *limit);
/* A copy of a scan's search, for another number of rows. */
TermPlan *nearest_terms_with_count(Scope *scope, const TermPlan *terms, Expr *count);

/* An option's value in an index's stored options. */
uint32_t vector_index_option(Str options, const char *name, uint32_t otherwise);
/* False unless it is an hnsw or ivfflat index on a vector column, or on a cast of one. */
bool vector_index_spec(Scope *scope, const Table *table, const Index *index, AnnSpec *out);

#endif
