// SPDX-License-Identifier: Apache-2.0
//
// Finds the candidate rows of a scan in its inverted indexes.
// One thread.
#ifndef DBASPOT_EXEC_INDEX_TERM_SEARCH_H
#define DBASPOT_EXEC_INDEX_TERM_SEARCH_H

#include "exec/index/inverted.h"
#include "exec/scan.h"
#include "sql/plan/term_plan.h"

typedef struct Candidates {
    ARRAY(Str) keys; /* of rows, ascending */
    bool overflow;   /* there are too many: `keys` is of no use */
} Candidates;

/* At most `limit` candidates, in query->scope. */
Status term_search_run(Query *query, const Plan *scan, uint32_t limit, Candidates *out);

/* cell_sweep.c: the rows that the top-N sort above a scan_sweep() may keep. It gives up after
   about `limit` entries. */
Status cell_sweep_run(Query *query, const ScanSource *table, uint32_t limit, Candidates *out);

/* term_scan.c: a source that reads the candidates, or else behaves as `table_scan`. */
Source *term_scan_new(Query *query, Source *table_scan);

#endif
