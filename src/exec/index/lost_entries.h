// SPDX-License-Identifier: Apache-2.0
//
// The entries of an inverted index that some rows had and no longer have, in key order. A head is
// an entry's key without the row's key. One thread.
#ifndef DBASPOT_EXEC_INDEX_LOST_ENTRIES_H
#define DBASPOT_EXEC_INDEX_LOST_ENTRIES_H

#include "func/index/opclass.h"

typedef struct LostEntries LostEntries;

/* All memory is charged to `scope`. */
LostEntries *lost_entries_new(Ctx *ctx, Scope *scope, uint32_t columns_count);
/* REQUIRES: the keys ascend, and live as long as the scope. */
void lost_entries_begin_row(LostEntries *entries, Str row_key);
/* Terms that the row has now. REQUIRES: nothing was added for the row yet. */
Status lost_entries_keep_terms(LostEntries *entries, uint32_t column, const Terms *terms);
/* Terms that the row once had; they may repeat. */
Status lost_entries_add_terms(LostEntries *entries, uint32_t column, const Terms *terms);
/* The same for one term, by its head. */
Status lost_entries_add_head(LostEntries *entries, Str head);
/* The keys of the entries that were added and not kept, ascending. It is the last call. */
Status lost_entries_sort(LostEntries *entries, Str **out, uint32_t *count);

#endif
