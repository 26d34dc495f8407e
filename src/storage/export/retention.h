// SPDX-License-Identifier: Apache-2.0
//
// Log retention: keeps WAL segments and bulk-loaded files that recovery no longer needs, for
// consumers of the commit stream. Each consumer has a named slot, which survives restarts. Beyond
// the size limit, or when it has nearly filled the disk, the oldest log goes, and with it the slots
// that needed it. Any thread.
#ifndef DBASPOT_STORAGE_EXPORT_RETENTION_H
#define DBASPOT_STORAGE_EXPORT_RETENTION_H

#include "storage/ros/manifest.h"
#include "storage/wal/wal.h"

#define RETENTION_SLOTS_MAX 64u
#define RETENTION_NAME_SIZE 64u
/* Below the data directory. It describes the log, so remove it when the log is replaced. */
#define RETENTION_DIR       "%s/export"

typedef struct RetentionSlot {
    char name[RETENTION_NAME_SIZE];
    Timestamp ts; /* its consumer has every commit up to here */
} RetentionSlot;

typedef struct RetentionStatus {
    Timestamp floor_ts; /* every commit after it can be read */
    uint64_t bytes;     /* of disk space that only slots need */
    uint32_t slots_count;
    RetentionSlot slots[RETENTION_SLOTS_MAX];
} RetentionStatus;

void retention_set_limit(Storage *storage, uint64_t bytes_max);
/* Creates or moves a slot. Commits after *held_ts are kept: that is `ts`, or a later timestamp if
   the log no longer reaches back that far. */
Status retention_hold(Ctx *ctx, Storage *storage, const char *name, Timestamp ts,
                      Timestamp *held_ts);
/* False: there is no such slot. */
bool retention_release(Storage *storage, const char *name);
void retention_status(Storage *storage, RetentionStatus *out);

// --- inside storage/ ----------------------------------------------------------------------------

/* Reads the saved state, before recovery; *keep_from is the oldest log position still wanted. */
Status retention_open(Ctx *ctx, Storage *storage, LogPosition *keep_from);
/* After recovery: removes what a crash left behind. */
Status retention_start(Ctx *ctx, Storage *storage);
void retention_close(Storage *storage);
/* Recovery now starts at `position`, with the commits after `ts`. Trims the log. */
void retention_note_flush(Storage *storage, LogPosition position, Timestamp ts);
/* Keeps the files of a bulk load. REQUIRES(commit_mutex), before the commit record is written. */
void retention_note_load(Storage *storage, const RosTable *loaded, Timestamp commit_ts);

/* Keeps the log from the flushed position on, whatever the limit, until it is unpinned. */
typedef struct RetentionPin {
    struct RetentionPin *next;
    LogPosition position;
    const char *scratch_dir;  /* an unused path, removed at the next start if it still exists */
    struct PinnedLoad *loads; /* committed since, newest first; see retention_pinned_loads */
} RetentionPin;
Status retention_pin(Ctx *ctx, Scope *scope, Storage *storage, RetentionPin *pin);
void retention_unpin(Storage *storage, RetentionPin *pin);

/* Its files stay as long as the pin. */
typedef struct PinnedLoad {
    struct PinnedLoad *next;
    RosTable *table;
    Timestamp commit_ts;
} PinnedLoad;
const PinnedLoad *retention_pinned_loads(Storage *storage, const RetentionPin *pin);

/* A position before all records of the commits after `ts`. E_SNAPSHOT_TOO_OLD: they are gone. */
Status retention_seek(Ctx *ctx, Storage *storage, Timestamp ts, LogPosition *out);
/* The path and id of the index-th file that a commit loaded; NULL: it has no more. Trust NULL only
   if retention_seek still succeeds afterwards. */
const char *retention_loaded_file(Scope *scope, Storage *storage, Timestamp commit_ts,
                                  uint32_t index, uint64_t *id);

/* The directory of the log; NULL for a database in memory. */
const char *retention_log_dir(Scope *scope, const Storage *storage);

#endif
