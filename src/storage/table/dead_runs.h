// SPDX-License-Identifier: Apache-2.0
//
// Remembers long runs of keys that had no live row at a timestamp, so that later scans can seek
// past them: the head of a queue, or what a mass delete left. A reader must still look for rows
// newer than the run. Each view has its own cache. Any thread.
#ifndef DBASPOT_STORAGE_TABLE_DEAD_RUNS_H
#define DBASPOT_STORAGE_TABLE_DEAD_RUNS_H

#include "storage/relation.h"

/* After so many entries without a live row, the cache is consulted. */
#define DEAD_ENTRIES 32

/* From `from` up to, but without, `to`, in the direction of the scan. */
typedef struct DeadRun {
    RelationId relation;
    bool descending;
    Timestamp ts;
    Str from, to;
} DeadRun;

typedef struct DeadRuns DeadRuns;

DeadRuns *dead_runs_new(void);
void dead_runs_free(DeadRuns *cache);
/* Finds a run that contains at->from and is not newer than at->ts. Its keys are copied. */
bool dead_runs_find(DeadRuns *cache, Scope *scope, const DeadRun *at, DeadRun *out);
/* Replaces a run that it overlaps, or else the least recently used. */
void dead_runs_add(DeadRuns *cache, const DeadRun *run);

#endif
