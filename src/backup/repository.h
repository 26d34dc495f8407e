// SPDX-License-Identifier: Apache-2.0
//
// A repository: the backups and the log archive of one database, in an object store. The README
// describes the layout. One thread per Repository; any number of them may share a location.
#ifndef DBASPOT_BACKUP_REPOSITORY_H
#define DBASPOT_BACKUP_REPOSITORY_H

#include "backup/frame.h"
#include "backup/manifest.h"
#include "os/store/window.h"
#include "storage/keys/keyring.h"

#define BACKUPS_FOLDER  "backups"
#define CHUNKS_FOLDER   "data"
#define SEGMENTS_FOLDER "log"

typedef struct Repository {
    Scope *scope; /* of itself and of everything that is read from it */
    Store *store;
    FrameStream *objects;
    FrameStream *log;              /* for segments: with the data key, if there is one */
    StoreWindow *ahead;            /* fetches the next segments; may be NULL */
    Keyring *keyring;              /* of the backup that was unlocked */
    StrBuf wrapped_key;            /* of the last segment that was read */
    uint8_t key[CIPHER_KEY_BYTES]; /* the same, unwrapped */
} Repository;

/* Holds the commits in (after_ts, through_ts] of a timeline's history. Segments may overlap. */
typedef struct ArchiveSegment {
    Timestamp after_ts, through_ts;
    uint64_t timeline;
} ArchiveSegment;

/* A name, by value. */
typedef struct ObjectName {
    char text[64];
} ObjectName;

/* Does not touch the location yet. */
Status repository_open(Ctx *ctx, Scope *scope, const char *location, Repository **out);
/* E_UNDEFINED_FILE with a clear message if the location holds no repository. */
Status repository_identify(Ctx *ctx, Repository *repository, uint64_t *database_id);
/* Fails unless it holds the database with that history. */
Status repository_check_owner(Ctx *ctx, Repository *repository, const TimelineHistory *history);
/* Before writing: creates the repository, or checks that it is this database's, and records the
   current timeline. */
Status repository_claim(Ctx *ctx, Repository *repository, const TimelineHistory *history);
/* When a timeline was first recorded. 0 if only release 0.2.0 or earlier has recorded it. */
Status repository_get_claim(Ctx *ctx, Repository *repository, uint64_t timeline, Timestamp *out);

/* The ids of complete backups, oldest first. */
Status repository_list_backups(Ctx *ctx, Repository *repository, StoreNames *out);
/* Gives it an id: the current time. */
Status repository_put_manifest(Ctx *ctx, Repository *repository, const BackupManifest *manifest,
                               const char **id);
Status repository_get_manifest(Ctx *ctx, Scope *scope, Repository *repository, const char *id,
                               BackupManifest *out);
ObjectName repository_chunk_name(const BackupChunk *chunk);
/* True for the name of a chunk, or of a draft of one. */
bool repository_is_chunk(const char *name);
/* Verified against its hash; valid until the repository's next call. */
Status repository_get_chunk(Ctx *ctx, Repository *repository, const BackupChunk *chunk, Str *out);
/* Lets `log` decrypt. The provider must live as long as the repository; E_CONFIG_FILE if it is
   missing, wrong or not needed. */
Status repository_unlock(Ctx *ctx, Repository *repository, const BackupManifest *manifest,
                         KeyProvider provider);
/* Starts `log` on a segment that is to be read. */
void repository_begin_segment(Repository *repository, const ArchiveSegment *segment);

typedef ARRAY(TimelineHistory) TimelineHistories;
Status repository_list_timelines(Ctx *ctx, Repository *repository, TimelineHistories *out);
typedef ARRAY(ArchiveSegment) ArchiveSegments;
/* Ordered by after_ts. */
Status repository_list_segments(Ctx *ctx, Repository *repository, ArchiveSegments *out);
ObjectName repository_segment_name(const ArchiveSegment *segment);
/* A timeline's head is its newest segment. It lets archivers resume without a listing, and readers
   notice that the newest segments are missing. Zeros: it has none. */
Status repository_get_head(Ctx *ctx, Repository *repository, uint64_t timeline,
                           ArchiveSegment *out);
Status repository_put_head(Ctx *ctx, Repository *repository, const ArchiveSegment *segment);
/* The last commit of a history that was archived, by the heads of its timelines; 0: none. */
Status repository_archive_end(Ctx *ctx, Repository *repository, const TimelineHistory *history,
                              Timestamp *out);

#endif
