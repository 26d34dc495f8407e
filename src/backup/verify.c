// SPDX-License-Identifier: Apache-2.0
//
// Verifies a repository: each manifest, each file once however many backups share it, each log
// segment, and that the log of each timeline is unbroken from its oldest backup. See backup.h.
#include "backup/backup.h"

#include "backup/archive.h"
#include "backup/parts.h"
#include "backup/verify_file.h"
#include "base/hash.h"
#include "base/map.h"
#include "os/thread.h"

/* The files that no earlier backup has. */
typedef struct NewFiles {
    const char *id; /* of the backup */
    bool is_encrypted;
    ARRAY(BackupChunk) firsts; /* the first chunk of each */
    ARRAY(BackedUpFile) files;
} NewFiles;

typedef struct Verification {
    Repository *repository;
    const StorageReport *report;
    Meter *meter;
    Archive archive;
    Timestamp *oldest_ts;  /* of the backups in each history; 0: it has none */
    ARRAY(Timestamp) ends; /* of all backups */
    StrMap *seen;          /* hashes of chunks and of files */
    uint32_t chunks_count;
    ARRAY(NewFiles) backups;
    NewFiles *current;
    Mutex mutex; /* of `report` and `meter`, during a transfer */
} Verification;

/* Damage is reported and the verification goes on; other errors end it. */
static Status note(Ctx *ctx, const Verification *verification, Status st)
{
    if (st != E_DATA_CORRUPTED && st != E_UNDEFINED_FILE)
        return st;
    verification->report->problem(verification->report->arg, &ctx->error);
    error_clear(ctx);
    return OK;
}

static bool is_first_sight(Verification *verification, uint128_t hash)
{
    Scope *kept = verification->repository->scope;
    Str key = {(const char *)&hash, sizeof hash};

    if (strmap_get(verification->seen, key))
        return false;
    strmap_put(verification->seen, str_copy(kept, key), kept);
    return true;
}

static void add_file(Verification *verification, NewFiles *backup, const BackupChunk *chunks,
                     uint32_t count)
{
    Scope *kept = verification->repository->scope;
    uint128_t hash = 0;

    for (uint32_t i = 0; i < count; i++) {
        hash = hash_xxh128(&chunks[i].hash, sizeof hash, (uint64_t)hash);
        verification->chunks_count += is_first_sight(verification, chunks[i].hash);
    }
    if (!is_first_sight(verification, hash))
        return;
    BackupChunk *copies = scope_new_array(kept, BackupChunk, count);
    const char *path = scope_strdup(kept, chunks->path);
    for (uint32_t i = 0; i < count; i++) {
        copies[i] = chunks[i];
        copies[i].path = path;
        verification->meter->total_bytes += chunks[i].bytes;
    }
    array_push(kept, &backup->firsts, copies[0]);
    array_push(kept, &backup->files, ((BackedUpFile){.chunks = copies, .chunks_count = count}));
}

static Status add_backup(Ctx *ctx, Verification *verification, const char *id)
{
    Status st = OK;
    Scope *kept = verification->repository->scope, *scope = scope_open(NULL, "manifest");
    const Archive *archive = &verification->archive;
    const TimelineHistory *own;
    BackupManifest manifest;

    TRY(repository_get_manifest(ctx, scope, verification->repository, id, &manifest));
    NewFiles backup = {.id = id, .is_encrypted = backup_manifest_key(&manifest) != NULL};
    for (uint32_t first = 0, end = 0; first < manifest.chunks_count; first = end) {
        while (end < manifest.chunks_count &&
               manifest.chunks[end].file == manifest.chunks[first].file)
            end++;
        add_file(verification, &backup, &manifest.chunks[first], end - first);
    }
    array_push(kept, &verification->backups, backup);
    array_push(kept, &verification->ends, manifest.checkpoint.end_ts);
    for (uint32_t i = 0; i < archive->histories.count; i++) {
        if (!verification->oldest_ts[i] &&
            archive_includes_backup(&archive->histories.data[i], &manifest))
            verification->oldest_ts[i] = manifest.checkpoint.end_ts;
    }
    TRY(archive_find_history(ctx, archive, timeline_current(&manifest.history)->id, 0, &own));
done:
    scope_close(scope);
    return st;
}

static Status note_checked(Ctx *ctx, void *arg, const BackupChunk *chunk)
{
    Verification *verification = arg;

    mutex_lock(&verification->mutex);
    Status st = note(ctx, verification, ctx->error.status);
    if (st == OK && chunk)
        st = meter_advance(ctx, verification->meter, chunk->bytes, chunk->bytes);
    mutex_unlock(&verification->mutex);
    return st;
}

static Status verify_file(Ctx *ctx, void *arg, TransferItem *item)
{
    Verification *verification = arg;
    const NewFiles *backup = verification->current;
    BackedUpFile file = backup->files.data[item->chunk - backup->firsts.data];

    file.is_encrypted = backup->is_encrypted;
    file.keys = keyring_keys(verification->repository->keyring);
    file.checked = note_checked;
    file.arg = verification;
    return backup_verify_file(ctx, item->repository, &file);
}

static Status unlock(Ctx *ctx, Repository *repository, const char *id, KeyProvider keys)
{
    Scope *scope = scope_open(NULL, "manifest");
    BackupManifest manifest;
    Status st = repository_get_manifest(ctx, scope, repository, id, &manifest);

    if (st == OK)
        st = repository_unlock(ctx, repository, &manifest, keys);
    scope_close(scope);
    return st;
}

static Status verify_files(Ctx *ctx, Verification *verification, NewFiles *backup, KeyProvider keys)
{
    Status st = OK;
    Repository *repository = verification->repository;

    if (backup->is_encrypted && keys.unwrap)
        TRY(note(ctx, verification, unlock(ctx, repository, backup->id, keys)));
    verification->current = backup;
    TRY(transfer_run(ctx, &(Transfer){.location = repository->store->location,
                                      .chunks = backup->firsts.data,
                                      .chunks_count = backup->firsts.count,
                                      .parallel = verify_file,
                                      .arg = verification}));
done:
    keyring_close(repository->keyring); /* the log is verified without keys */
    repository->keyring = NULL;
    repository->log->unlock = NULL;
    return st;
}

/* BACKUP-5: what a restored directory commits before it archives is in a backup, not in the log. */
static bool begins_timeline(const Verification *verification, const ArchiveWalk *walk,
                            Timestamp gap_ts)
{
    const TimelineHistory *history = walk->history;
    uint64_t timeline = walk->archive->segments.data[walk->next].timeline;
    bool is_at_fork = false, has_backup = false;

    for (uint32_t i = 1; i < history->count; i++)
        is_at_fork |=
            history->timelines[i].id == timeline && gap_ts <= history->timelines[i].fork_ts;
    for (uint32_t i = 0; i < verification->ends.count; i++)
        has_backup |= verification->ends.data[i] == walk->ts;
    return is_at_fork && has_backup;
}

static Status verify_log(Ctx *ctx, Verification *verification)
{
    Status st = OK;
    const Archive *archive = &verification->archive;
    Repository *repository = verification->repository;
    Scope *scope = scope_open(NULL, "log");

    archive_read_ahead(scope, repository, archive->segments);
    repository->log->checks_only = true;
    for (uint32_t i = 0; i < archive->segments.count; i++) {
        TRY(note(ctx, verification,
                 archive_read_segment(ctx, repository, &archive->segments.data[i], TIMESTAMP_MAX,
                                      NULL, NULL)));
        verification->meter->total_bytes += repository->log->offset;
        TRY(meter_advance(ctx, verification->meter, repository->log->offset,
                          repository->log->offset));
    }
    for (uint32_t i = 0; i < archive->histories.count; i++) {
        ArchiveWalk walk = {archive, &archive->histories.data[i], verification->oldest_ts[i], 0};
        const ArchiveSegment *segment;

        while (walk.ts && walk.next < archive->segments.count) {
            Timestamp from_ts = walk.ts;

            st = archive_walk_next(ctx, &walk, &segment);
            if (st == E_UNDEFINED_FILE && begins_timeline(verification, &walk, from_ts))
                error_clear(ctx);
            TRY(note(ctx, verification, ctx->error.status));
        }
    }
done:
    scope_close(scope);
    repository->log->checks_only = false;
    return st;
}

/* An archiver may add a backup meanwhile, and then the log that begins there. */
static Status list_contents(Ctx *ctx, Repository *repository, StoreNames *ids, Archive *archive)
{
    Status st = OK;

    TRY(repository_list_backups(ctx, repository, ids));
    for (uint32_t before = UINT32_MAX; before != ids->count;) {
        before = ids->count;
        TRY(ctx_check_cancel(ctx));
        TRY(archive_list(ctx, repository, archive));
        TRY(repository_list_backups(ctx, repository, ids));
    }
done:
    return st;
}

Status backup_verify(Ctx *ctx, Repository *repository, KeyProvider keys,
                     const StorageReport *report, Meter *meter, BackupCounts *checked)
{
    Status st = OK;
    Verification verification = {.repository = repository,
                                 .report = report,
                                 .meter = meter,
                                 .seen = strmap_new(repository->scope)};
    StoreNames ids;

    mutex_init(&verification.mutex);
    TRY(list_contents(ctx, repository, &ids, &verification.archive));
    verification.oldest_ts =
        scope_new_array(repository->scope, Timestamp, verification.archive.histories.count + 1);
    if (ids.count == 0)
        TRY(note(ctx, &verification,
                 error_raise(ctx, E_UNDEFINED_FILE, "\"%s\" has no backup to restore from",
                             repository->store->location)));
    for (uint32_t i = 0; i < ids.count; i++)
        TRY(note(ctx, &verification, add_backup(ctx, &verification, ids.data[i])));
    for (uint32_t i = 0; i < verification.backups.count; i++)
        TRY(verify_files(ctx, &verification, &verification.backups.data[i], keys));
    TRY(verify_log(ctx, &verification));
    *checked =
        (BackupCounts){ids.count, verification.chunks_count, verification.archive.segments.count};
    TRY(parts_verify(ctx, repository, keys, report, meter, checked));
done:
    mutex_free(&verification.mutex);
    return st;
}
