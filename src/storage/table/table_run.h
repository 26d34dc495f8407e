// SPDX-License-Identifier: Apache-2.0
//
// Random access to the index entries of a raw scan, where these lie together in memory.
// One thread.
#ifndef DBASPOT_STORAGE_TABLE_TABLE_RUN_H
#define DBASPOT_STORAGE_TABLE_TABLE_RUN_H

#include "storage/ros/entries.h"
#include "storage/table/table.h"

/* Cuts a range where segments and row groups begin. Returns the number of pieces, or 0 if the
   relation has no files, or if they are over `max`. The keys live as long as the snapshot and the
   range. REQUIRES: the range has an end. */
uint32_t table_cut_at_groups(const Snapshot *snapshot, RelationId relation, KeyRange range,
                             uint32_t max, KeyRange *out);
/* Sets *is_run if the rest of the scan is a part of one cached row group, with nothing newer among
   it, and nobody observes how far the snapshot reads. The run may be empty, and lives as long as
   `scope`. */
Status table_raw_scan_as_run(Ctx *ctx, Scope *scope, const RawScan *scan, EntryRun *out,
                             bool *is_run);

#endif
