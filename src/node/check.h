// SPDX-License-Identifier: Apache-2.0
//
// Checking a database that nobody has open: `dbaspot check`. The directory stays as it is.
// One thread a directory.
#ifndef DBASPOT_API_CHECK_H
#define DBASPOT_API_CHECK_H

#include "node/node.h"
#include "storage/report.h"

/* What was looked at. */
typedef struct CheckCounts {
    uint64_t tables, rows, indexes, shards, problems;
    uint64_t checksum; /* see checksum.h; meaningful only without problems */
} CheckCounts;

/* Reports each thing that is wrong: a directory that cannot be opened at all is one of them. An
   error: the check itself could not be done (the directory is in use, there is none). */
Status node_check(Ctx *ctx, const NodeOptions *options, const StorageReport *report,
                  CheckCounts *out);

#endif
