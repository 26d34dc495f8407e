// SPDX-License-Identifier: Apache-2.0
//
// The parts of a sharded cluster's repository. Each set is a database of its own, with a nested
// repository. A marker in the outer one says that a set has a backup that ends at some timestamp;
// those of one cluster backup all end where the home group's does.
#ifndef DBASPOT_BACKUP_PARTS_H
#define DBASPOT_BACKUP_PARTS_H

#include "backup/backup.h"

typedef struct PartMarker {
    uint64_t database_id;
    Timestamp end_ts; /* 0: the set archives its log */
} PartMarker;

Status parts_open(Ctx *ctx, const Repository *outer, uint64_t database_id, Repository **out);
Status parts_mark(Ctx *ctx, Repository *outer, PartMarker marker);
/* The cluster's backup that ends at `end_ts` lacks a set that has shards. */
Status parts_mark_partial(Ctx *ctx, Repository *outer, Timestamp end_ts);
Status parts_is_partial(Ctx *ctx, Repository *outer, Timestamp end_ts, bool *out);
/* The times between which a set's archive has a gap and no backup, so that the cluster cannot be
   restored. `through_ts` is TIMESTAMP_MAX if no backup follows. */
Status parts_find_gaps(Ctx *ctx, Repository *outer, ArchiveSegments *out);
/* Backs a set up, before the home group. */
Status parts_create(Ctx *ctx, Repository *outer, BackupSource *source, bool full, Meter *meter);
/* For a set's archiver: takes the set's first backup, if it has none. */
Status parts_ensure_base(Ctx *ctx, Repository *outer, Repository *part, Storage *storage);

/* These add to the counts of the outer repository. */
Status parts_verify(Ctx *ctx, Repository *outer, KeyProvider keys, const StorageReport *report,
                    Meter *meter, BackupCounts *checked);
/* Keeps what restores to `oldest_ts` and later need. */
Status parts_prune(Ctx *ctx, Repository *outer, Timestamp oldest_ts, bool dry_run,
                   BackupCounts *removed);

#endif
