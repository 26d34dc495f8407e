// SPDX-License-Identifier: Apache-2.0
//
// Under a row policy the planner does not know which values are common, so the index that it has
// chosen may have far more entries for the scan than another one. The scan then turns to that one,
// its rival. The keys of a hash join above the scan can be a rival too. Belongs to one worker.
#ifndef DBASPOT_EXEC_INDEX_RIVALS_H
#define DBASPOT_EXEC_INDEX_RIVALS_H

#include "exec/index/key_cursor.h"

typedef struct Rivals Rivals;

/* Before the scan reads a row. *out is NULL if it has no rivals. */
Status rivals_new(Query *query, const Plan *scan, Rivals **out);
/* Before each batch, with the number of entries that the scan has read. If a rival has no more than
   that, this replaces the scan's cursor and filter. That happens at most once. */
Status rivals_try(Rivals *self, uint64_t entries_count, KeyCursor **cursor, Filter **filter);
/* After a fetch: notes the rows that the scan gives. `selected` is as filter_run has set it. */
Status rivals_note_given(Rivals *self, const RowKeys *rows, const uint32_t *selected,
                         uint32_t given_count);
/* Before a fetch: removes the keys of the rows that the scan gave before it turned to a rival. */
void rivals_drop_given(const Rivals *self, RowKeys *rows);

#endif
