// SPDX-License-Identifier: Apache-2.0
//
// Fetches ahead for a series of short reads of a sharded table or its indexes, which would
// otherwise take a round trip each. The reads are known beforehand, unlike those of a subquery
// (join/look_ahead.h). One thread at a time.
#ifndef DBASPOT_EXEC_INDEX_PREFETCH_H
#define DBASPOT_EXEC_INDEX_PREFETCH_H

#include "exec/scan.h"
#include "storage/sharded/read_ahead.h"

typedef struct ReadSeries {
    Scope *scope; /* outlives the Prefetch */
    const ExecEnv *env;
    const Snapshot *snapshot;
    RelationId table;
    uint32_t count;
    /* Tells the cache what read `at` will ask for. */
    Status (*want)(void *arg, uint32_t at, ReadAhead *cache);
    void *arg;
} ReadSeries;

/* Zeroed is empty. */
typedef struct Prefetch {
    Scope *scope;
    const Snapshot *cached; /* NULL: the current reads go straight to the shards */
    uint32_t end;           /* of those reads */
    uint32_t window;        /* how many were fetched last */
    bool is_last;           /* the current morsel ends its scan */
} Prefetch;

/* Before read `at`. The reads come in ascending order, and 0 begins a new series. Rows and scans of
   earlier reads may become invalid. */
Status prefetch_prepare(Ctx *ctx, Prefetch *self, const ReadSeries *series, uint32_t at);
/* The same for the ranges of a scan. */
Status prefetch_for_morsel(Worker *worker, Prefetch *self, ScanSource *source, uint32_t morsel);
/* Frees what was fetched after the last one: a query may scan thousands of partitions. */
void prefetch_end_morsel(Prefetch *self);
/* Frees what was fetched. */
void prefetch_end(Prefetch *self);

/* The snapshot for the prepared read, in place of that of its series. */
static inline const Snapshot *prefetch_snapshot(const Prefetch *self, const Snapshot *direct)
{
    return self->cached ? self->cached : direct;
}

#endif
