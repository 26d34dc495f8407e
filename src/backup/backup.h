// SPDX-License-Identifier: Apache-2.0
//
// The operations on a repository: back up, restore, verify, prune. Each blocks its caller and can
// be cancelled through the context. Strings in results live in the repository's scope.
#ifndef DBASPOT_BACKUP_BACKUP_H
#define DBASPOT_BACKUP_BACKUP_H

#include "backup/source.h"
#include "backup/transfer.h"
#include "base/settings.h"
#include "node/node.h"
#include "storage/export/attachment.h"

/* Fails if the source is a detached copy and the repository holds its original. Call it before
   anything is written there. */
Status backup_check_destination(Ctx *ctx, Repository *repository, const BackupSource *source);
/* Stores the chunks that the repository lacks, or with `full` all of them, then the manifest. */
Status backup_create(Ctx *ctx, Repository *repository, BackupSource *source, bool full,
                     Meter *meter, const char **id);
/* The same for a storage of this process. The backup has the commits up to *end_ts. */
Status backup_create_locally(Ctx *ctx, const char *location, Storage *storage, Timestamp *end_ts);

typedef struct RestoreOptions {
    const char *dir;       /* missing or empty */
    const char *backup_id; /* NULL: the newest that fits. Without at_ts, no log is applied to it */
    Timestamp at_ts;       /* the last commit wanted; 0: all */
    uint64_t timeline;     /* 0: the newest one that existed at at_ts */
    const Settings *settings; /* of the node that applies the log; names the key file */
    /* What the directory becomes; ATTACHMENT_KEEP for a set, which has no role of its own. */
    Attachment attachment;
    bool abandons_rest; /* the commits after its end are given up on purpose */
    /* Called with the restored replica, which is the database at `ts`. May be NULL. */
    Status (*finish)(Ctx *ctx, void *arg, Node *node, Timestamp ts);
    void *finish_arg;
} RestoreOptions;

typedef struct RestoreResult {
    const char *backup_id;
    uint64_t timeline;
    uint64_t commits_count; /* applied from the archive */
    Timestamp end_ts;
} RestoreResult;

/* After an error the directory is as it was. */
Status backup_restore(Ctx *ctx, Repository *repository, const RestoreOptions *options, Meter *meter,
                      RestoreResult *out);

typedef struct ReachOptions {
    uint64_t timeline;  /* as in RestoreOptions */
    Timestamp limit_ts; /* 0: none */
    bool stops_at_gap;  /* instead of failing where a segment of the archive is missing */
} ReachOptions;

/* The newest timestamp that can be restored. */
Status backup_reach(Ctx *ctx, Repository *repository, ReachOptions options, Timestamp *out);
/* Fails where a restore to `ts` would before it copies anything, and if a segment of it is missing.
 */
Status backup_check_reach(Ctx *ctx, Repository *repository, Timestamp ts);

typedef struct BackupCounts {
    uint32_t backups, chunks, segments;
} BackupCounts;

/* Reads every object and reports each missing or damaged one, and each gap in the archive. Without
   `keys` it does not look into the table files of an encrypted backup. An error means that the
   verification itself could not be done. */
Status backup_verify(Ctx *ctx, Repository *repository, KeyProvider keys,
                     const StorageReport *report, Meter *meter, BackupCounts *checked);
/* Removes all but the newest `keep` backups, and the chunks and log that those do not need. The
   newest backup that is not partial stays in any case, and so does one for each other timeline that
   has commits after those that stay. */
Status backup_prune(Ctx *ctx, Repository *repository, uint32_t keep, bool dry_run,
                    BackupCounts *removed);

#endif
