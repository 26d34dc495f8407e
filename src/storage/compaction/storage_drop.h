// SPDX-License-Identifier: Apache-2.0
//
// Dropped relations within storage: when their rows may go, and how that survives a crash.
// Private to storage/; any thread.
#ifndef DBASPOT_STORAGE_COMPACTION_STORAGE_DROP_H
#define DBASPOT_STORAGE_COMPACTION_STORAGE_DROP_H

#include "base/map.h"
#include "os/thread.h"
#include "storage/compaction/storage_files.h"
#include "storage/wal/wal.h"

typedef struct Drop {
    RelationId relation;
    bool is_saved;        /* tier 3's meta may have it as pending */
    Timestamp ts;         /* it takes effect once this is durable and below the horizon */
    LogPosition position; /* of a recorded one: the log has no rows of it from here on */
} Drop;

typedef struct Drops {
    Mutex mutex; /* held by whoever changes entries of the queue, or removes them */
    bool must_save_again;
    RwLock lock; /* guards what follows; no other lock is taken under it */
    /* First the recorded drops, then those that are only effective, then the pending ones. */
    Drop *queue;
    uint32_t recorded_end, effective_end, count, cap;
    Scope *scope;
    U64Map *pages;        /* of a bitmap of all relations whose drops have taken effect */
    _Atomic bool has_any; /* bits in it */
} Drops;

void storage_drops_init(Storage *storage);
void storage_drops_free(Storage *storage);
/* Schedules the drops that tier 3's meta, a commit's RELATION_DROPS or the replayed log has. */
Status storage_read_drops(Ctx *ctx, Storage *storage);
void storage_commit_drops(Storage *storage, const WriteSet *set, Timestamp commit_ts);
void storage_replay_drops(Storage *storage);

bool storage_is_dropped(Storage *storage, RelationId relation);
bool storage_has_unripe_drops(Storage *storage);
/* True if all drops up to `ts` are recorded. */
bool storage_has_finished_drops(Storage *storage, Timestamp ts);
/* Makes those effective whose time has come; true if there are some to be recorded. */
bool storage_ripen_drops(Storage *storage);
/* Counts the drops that took effect while a generation was being built. Call it once the generation
   is in the current view. */
void storage_find_drops(Storage *storage, DeltaGeneration *generation);
/* Deletes their files and their rows in tier 3, and says so in meta. The flusher's thread. */
Status storage_record_drops(Ctx *ctx, Storage *storage);

/* Around the write of a batch that lets the log before `position` go, with the commits up to `ts`.
   The batch gets the pending drops among those, and loses the notes that replay no longer needs.
   Drops.mutex is held in between. */
void storage_begin_saving_drops(Storage *storage, LogPosition position, Timestamp ts,
                                MetaBatch *batch);
void storage_end_saving_drops(Storage *storage, LogPosition position, bool is_written);

#endif
