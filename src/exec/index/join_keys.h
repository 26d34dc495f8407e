// SPDX-License-Identifier: Apache-2.0
//
// The keys of a finished hash join as the bounds of an index, for a scan on the join's probe side.
// The calling thread.
#ifndef DBASPOT_EXEC_INDEX_JOIN_KEYS_H
#define DBASPOT_EXEC_INDEX_JOIN_KEYS_H

#include "exec/scan.h"

/* Both set the index and the bounds of *out. They are false unless an index serves the keys of a
   join above the scan, and finding their rows should cost no more than fetching `rows_max`. */

/* The range from the least key to the greatest. */
bool join_keys_as_span(Query *query, const Plan *scan, uint32_t rows_max, ScanBranch *out);
/* Each key by itself. */
bool join_keys_as_list(Query *query, const Plan *scan, uint32_t rows_max, ScanBranch *out);

#endif
