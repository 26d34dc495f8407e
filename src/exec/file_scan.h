// SPDX-License-Identifier: Apache-2.0
//
// Comparisons of a file's columns with values, and the row groups that they rule out. Made by the
// calling thread before a scan of files begins.
#ifndef DBASPOT_EXEC_FILE_SCAN_H
#define DBASPOT_EXEC_FILE_SCAN_H

#include "exec/exec_int.h"
#include "foreign/foreign.h"
#include "storage/parquet/set.h"

Status build_foreign(Query *query, const Plan *plan, Stage *to);

/* What the plan's filters say; those that say nothing here are left out. */
Status file_bounds_new(Query *query, const Plan *plan, FileBounds *out);
/* False if no row of the group can pass. `sources`: by column of the plan. */
Status file_bounds_admit(Ctx *ctx, const FileBounds *bounds, const ParquetFile *file,
                         uint32_t group, const ParquetSource *sources, bool *admitted);

#endif
