// SPDX-License-Identifier: Apache-2.0
//
// Reading the log archive: finding an unbroken chain of segments for a timeline history, and the
// commit stream in them. One thread, that of the repository.
#ifndef DBASPOT_BACKUP_ARCHIVE_H
#define DBASPOT_BACKUP_ARCHIVE_H

#include "backup/repository.h"
#include "storage/replica/stream.h"

/* What the archive held when it was listed. */
typedef struct Archive {
    Repository *repository;
    TimelineHistories histories;
    ArchiveSegments segments; /* by after_ts; includes each head, whether or not it still exists */
} Archive;

Status archive_list(Ctx *ctx, Repository *repository, Archive *out);
/* Leaves out the heads whose segments are missing. */
Status archive_list_present(Ctx *ctx, Repository *repository, Archive *out);
/* The history with this id; with id 0, the newest one that existed at `at_ts`. */
Status archive_find_history(Ctx *ctx, const Archive *archive, uint64_t id, Timestamp at_ts,
                            const TimelineHistory **out);
/* Where the part of a segment that belongs to the history ends; 0: no part does. */
Timestamp archive_segment_end(const TimelineHistory *history, const ArchiveSegment *segment);
bool archive_includes_backup(const TimelineHistory *history, const BackupManifest *manifest);

/* A walk along a history. Set the first three fields. */
typedef struct ArchiveWalk {
    const Archive *archive;
    const TimelineHistory *history;
    Timestamp ts; /* every commit up to here has been passed */
    uint32_t next;
} ArchiveWalk;

/* The segment that continues after walk->ts, which moves to its end; NULL at the archive's end.
   E_UNDEFINED_FILE for a gap, after which the walk can go on. */
Status archive_walk_next(Ctx *ctx, ArchiveWalk *walk, const ArchiveSegment **out);
/* Announces the segments that archive_read_segment is about to get, in that order, so that they are
   fetched in parallel. That ends when `scope` closes. */
void archive_read_ahead(Scope *scope, Repository *repository, ArchiveSegments segments);
/* Emits a segment's records, and stops before the commit record of the first commit after
   `last_ts`. */
Status archive_read_segment(Ctx *ctx, Repository *repository, const ArchiveSegment *segment,
                            Timestamp last_ts, StreamEmit emit, void *arg);

#endif
