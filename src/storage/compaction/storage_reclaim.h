// SPDX-License-Identifier: Apache-2.0
//
// The account of garbage in tier 3: the space of dropped relations, deleted rows and replaced large
// values. Private to storage/; any thread, unless a function names one.
#ifndef DBASPOT_STORAGE_COMPACTION_STORAGE_RECLAIM_H
#define DBASPOT_STORAGE_COMPACTION_STORAGE_RECLAIM_H

#include "os/thread.h"
#include "storage/compaction/storage_files.h"

typedef struct Garbage {
    RelationId relation;
    uint64_t bytes;
    Timestamp ts; /* a compaction removes it once the horizon is there */
} Garbage;

typedef struct Reclaimer {
    Mutex mutex;    /* no other lock is taken under it */
    Garbage *items; /* only the merger reorders or removes them */
    uint32_t count, cap;
    bool is_stored;           /* tier 3's meta may have an account */
    _Atomic Timestamp due_ts; /* the horizon at which to look again; TIMESTAMP_MAX: none */
    _Atomic uint64_t requested, answered; /* calls of storage_vacuum */
} Reclaimer;

/* What one flush turns into garbage. Starts as zeros but for the scope. */
typedef struct GarbageMeter {
    Scope *scope;
    ARRAY(Garbage) found;       /* by relation */
    uint64_t versions, samples; /* of the last relation */
} GarbageMeter;

void storage_reclaimer_init(Storage *storage);
void storage_reclaimer_free(Storage *storage);
Status storage_read_garbage(Ctx *ctx, Storage *storage);
/* Adds the account to the batch. */
void storage_save_garbage(Storage *storage, MetaBatch *batch);

void storage_note_garbage(Storage *storage, Garbage garbage);
/* Counts what tier 3 has of the version's key. Call it before the version is ingested. */
void storage_meter_garbage(Storage *storage, RelationId relation, const DeltaVersion *version,
                           GarbageMeter *meter);
/* Notes what the meter has counted, once the versions are ingested. */
void storage_note_metered(Storage *storage, const GarbageMeter *meter);

/* True if storage_reclaim_due has work, now or when the horizon has advanced. */
bool storage_reclaim_waits(const Storage *storage);
/* True if storage_vacuum waits for it. */
bool storage_reclaim_is_urgent(const Storage *storage);
/* Compacts where it pays; false: nothing was due. The merger's thread. */
bool storage_reclaim_due(Storage *storage);

#endif
