// SPDX-License-Identifier: Apache-2.0
//
// Diffs: a long row that an update has changed little lies in tier 3 as its difference from the
// same key's row in a column file, its base (decision 0049). Flushes make them, and lookups and
// merges turn them back into rows. Nothing above these sees one. Any thread.
#ifndef DBASPOT_STORAGE_TABLE_ROW_DIFF_H
#define DBASPOT_STORAGE_TABLE_ROW_DIFF_H

#include "storage/table/table_int.h"

/* Sets *diff, in `scope`, or empties it if the row had better be stored whole.
   REQUIRES: the version is at or below the horizon (TABLE-4), and `table` is the current one. */
void row_diff_make(Scope *scope, const RosTable *table, const DeltaVersion *version, Str *diff);

typedef struct RowDiff {
    Str key;
    Str *row; /* has the diff, and gets the row */
} RowDiff;

/* The rows live in `scope`. Neighbouring keys are read together. */
Status row_diffs_apply(Ctx *ctx, Scope *scope, const Snapshot *snapshot, RelationId relation,
                       const RowDiff *diffs, uint32_t count);

#endif
