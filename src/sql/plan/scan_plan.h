// SPDX-License-Identifier: Apache-2.0
//
// The table, columns, filters and access path of a scan node.
// Conventions as in plan.h, which includes this.
#ifndef DBASPOT_SQL_PLAN_SCAN_PLAN_H
#define DBASPOT_SQL_PLAN_SCAN_PLAN_H

#include "catalog/catalog.h"
#include "sql/plan/expr.h"
#include "sql/plan/key_bounds.h"
#include "sql/plan/plan_kinds.h"

typedef struct ScanPlan {
    const Table *table;
    const char *alias;         /* as the query calls it, for EXPLAIN; NULL: the table's name */
    const uint32_t *column_at; /* of the output columns, for table_stored_column */
    bool with_key;             /* the last output column is the row's key (bytea) */
    bool decodes_key;          /* ctid may be computed from it */
    ExprList filters;          /* conjuncts, evaluated in the scan, cheapest first */
    ScanMethod method;
    const Index *index; /* SCAN_INDEX: a secondary index */
    KeyBounds bounds;   /* SCAN_KEY_RANGE, SCAN_INDEX */
    bool descending;    /* order asked of the scan */
    bool unique_match;  /* at most one row: the point path */
    double rows_read;   /* estimate: within the bounds, whether they pass the filters or not */
    const struct TermPlan *terms;          /* of a scan without bounds (term_plan.h); may be NULL */
    const struct ScanPartition *partition; /* set when reached through a partitioned table */
    Expr *guard;       /* without own columns; unless it is true, the scan is skipped */
    bool is_picked;    /* the guard holds for at most one partition of the table */
    bool is_ordered;   /* a node above relies on the order of its rows */
    bool stops_early;  /* a LIMIT above is expected to need few rows: one thread reads them */
    bool index_only;   /* the columns are decoded from the index entries */
    bool is_protected; /* it reads rows that policies hide: see leakproof.h */
    /* With SCAN_FULL, the branches find candidate rows, and the table is scanned only if there are
       more than `candidates_max`. Otherwise they replace `bounds` and all use `index`. */
    ScanBranches branches;
    uint32_t candidates_max;
    uint32_t span_indexes, list_indexes; /* bits by index: exec/index/join_keys.h may use it */
    struct ScanRivals *rivals;           /* of SCAN_INDEX (key_bounds.h); may be NULL */
} ScanPlan;

#endif
