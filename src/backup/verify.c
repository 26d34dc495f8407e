// SPDX-License-Identifier: Apache-2.0
//
// Verifies a repository: each manifest, each chunk once however many backups share it, each log
// segment, and that the log of each timeline is unbroken from its oldest backup. See backup.h.
#include "backup/backup.h"

#include "backup/archive.h"
#include "backup/parts.h"
#include "base/map.h"

typedef struct Verification {
    Repository *repository;
    const StorageReport *report;
    Meter *meter;
    Archive archive;
    Timestamp *oldest_ts;  /* of the backups in each history; 0: it has none */
    ARRAY(Timestamp) ends; /* of all backups */
    StrMap *seen;          /* hashes of `chunks` */
    ARRAY(BackupChunk) chunks;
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

static Status add_backup(Ctx *ctx, Verification *verification, const char *id)
{
    Status st = OK;
    Scope *kept = verification->repository->scope, *scope = scope_open(NULL, "manifest");
    const Archive *archive = &verification->archive;
    const TimelineHistory *own;
    BackupManifest manifest;

    TRY(repository_get_manifest(ctx, scope, verification->repository, id, &manifest));
    for (uint32_t i = 0; i < manifest.chunks_count; i++) {
        BackupChunk chunk = manifest.chunks[i];
        Str hash = {(const char *)&chunk.hash, sizeof chunk.hash};

        if (strmap_get(verification->seen, hash))
            continue;
        strmap_put(verification->seen, str_copy(kept, hash), kept);
        chunk.path = scope_strdup(kept, chunk.path);
        array_push(kept, &verification->chunks, chunk);
        verification->meter->total_bytes += chunk.bytes;
    }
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

static Status read_chunk(Ctx *ctx, void *arg UNUSED, TransferItem *item)
{
    Status st = repository_get_chunk(ctx, item->repository, item->chunk, &item->contents);

    if (st != OK)
        error_adopt(item->problem, ctx);
    return OK;
}

static Status note_chunk(Ctx *ctx, void *arg, TransferItem *item)
{
    Verification *verification = arg;

    error_adopt(ctx, item->problem);
    Status st = note(ctx, verification, ctx->error.status);
    return st == OK
               ? meter_advance(ctx, verification->meter, item->chunk->bytes, item->chunk->bytes)
               : st;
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

Status backup_verify(Ctx *ctx, Repository *repository, const StorageReport *report, Meter *meter,
                     BackupCounts *checked)
{
    Status st = OK;
    Verification verification = {.repository = repository,
                                 .report = report,
                                 .meter = meter,
                                 .seen = strmap_new(repository->scope)};
    StoreNames ids;

    TRY(list_contents(ctx, repository, &ids, &verification.archive));
    verification.oldest_ts =
        scope_new_array(repository->scope, Timestamp, verification.archive.histories.count + 1);
    if (ids.count == 0)
        TRY(note(ctx, &verification,
                 error_raise(ctx, E_UNDEFINED_FILE, "\"%s\" has no backup to restore from",
                             repository->store->location)));
    for (uint32_t i = 0; i < ids.count; i++)
        TRY(note(ctx, &verification, add_backup(ctx, &verification, ids.data[i])));
    TRY(transfer_run(ctx, &(Transfer){.location = repository->store->location,
                                      .chunks = verification.chunks.data,
                                      .chunks_count = verification.chunks.count,
                                      .parallel = read_chunk,
                                      .after = note_chunk,
                                      .arg = &verification}));
    TRY(verify_log(ctx, &verification));
    *checked =
        (BackupCounts){ids.count, verification.chunks.count, verification.archive.segments.count};
    TRY(parts_verify(ctx, repository, report, meter, checked));
done:
    return st;
}
