// SPDX-License-Identifier: Apache-2.0
//
// Restores a backup and applies the archived log to it as a replica would. The backup and the
// segments are chosen first, so an unreachable target fails before anything is copied. The result
// is a marked copy (storage/export/timeline.h). See backup.h.
#include "backup/backup.h"

#include "backup/archive.h"
#include "backup/commit_time.h"
#include "backup/rivals.h"
#include "backup/staging.h"
#include "node/node.h"
#include "os/kms/kms.h"
#include "storage/export/role.h"

typedef struct Restore {
    Repository *repository;
    const RestoreOptions *options;
    Meter *meter;
    RestoreResult *result;
    Timestamp target_ts;
    bool stops_at_gap;
    Archive archive;
    const TimelineHistory *history;
    BackupManifest manifest;
    ArchiveSegments chain;
    CheckpointWriter *writer;
    Node *node;
} Restore;

/* --- the plan ------------------------------------------------------------------------------- */

static Status choose_backup(Ctx *ctx, Restore *restore)
{
    Status st = OK;
    Repository *repository = restore->repository;
    const char *wanted = restore->options->backup_id;
    const TimelineHistory *own;
    StoreNames ids;

    TRY(repository_list_backups(ctx, repository, &ids));
    for (uint32_t i = ids.count; i-- > 0;) {
        if (wanted && strcmp(wanted, ids.data[i]) != 0)
            continue;
        Scope *scope = scope_open(repository->scope, "manifest");
        TRY(repository_get_manifest(ctx, scope, repository, ids.data[i], &restore->manifest));
        TRY(archive_find_history(ctx, &restore->archive,
                                 timeline_current(&restore->manifest.history)->id, 0, &own));
        if (!restore->history)
            TRY(archive_find_history(ctx, &restore->archive, restore->options->timeline,
                                     restore->target_ts, &restore->history));
        restore->result->backup_id = ids.data[i];
        if (restore->manifest.checkpoint.end_ts <= restore->target_ts &&
            archive_includes_backup(restore->history, &restore->manifest))
            goto done;
        scope_close(scope);
    }
    st = error_raise(ctx, E_UNDEFINED_FILE, "\"%s\" has no backup%s", repository->store->location,
                     ids.count ? " from which the target can be reached" : "");
    error_hint(ctx, "A restore starts from a backup that ends at or before its target.");
done:
    return st;
}

static Status choose_segments(Ctx *ctx, Restore *restore)
{
    Status st = OK;
    ArchiveWalk walk = {&restore->archive, restore->history, restore->manifest.checkpoint.end_ts,
                        0};
    const ArchiveSegment *segment = NULL;
    Timestamp counter = ((Timestamp)1 << TIMESTAMP_COUNTER_BITS) - 1;
    Timestamp needed_ts = restore->target_ts;

    if ((needed_ts & counter) == counter)
        needed_ts -= counter; /* a time, which any commit of that microsecond reaches */
    while (walk.ts < restore->target_ts) {
        bool reached = walk.ts >= needed_ts;

        st = archive_walk_next(ctx, &walk, &segment);
        if (st != OK && (reached || (st == E_UNDEFINED_FILE && restore->stops_at_gap))) {
            error_clear(ctx);
            return OK;
        }
        TRY(st);
        if (!segment)
            break;
        array_push(restore->repository->scope, &restore->chain, *segment);
    }
    if (restore->options->at_ts && walk.ts < needed_ts) {
        st = error_raise(ctx, E_INVALID_PARAMETER_VALUE, "the archive ends at %s, before %s",
                         commit_time_text(walk.ts).text, commit_time_text(needed_ts).text);
        error_hint(ctx, "Leave out --at to restore to the last archived commit.");
    }
done:
    return st;
}

static Status plan(Ctx *ctx, Restore *restore)
{
    Status st = OK;
    const RestoreOptions *options = restore->options;
    Repository *repository = restore->repository;

    if (options->backup_id && !options->at_ts && !options->timeline) {
        TRY(repository_get_manifest(ctx, repository->scope, repository, options->backup_id,
                                    &restore->manifest));
        restore->result->backup_id = options->backup_id;
        restore->history = &restore->manifest.history;
    } else {
        TRY(archive_list(ctx, repository, &restore->archive));
        TRY(choose_backup(ctx, restore));
        if (!options->timeline && options->attachment != ATTACHMENT_KEEP)
            TRY(rivals_check(ctx, &restore->archive, restore->history, restore->target_ts));
        TRY(choose_segments(ctx, restore));
    }
    restore->result->timeline = timeline_current(restore->history)->id;
    restore->result->end_ts = restore->manifest.checkpoint.end_ts;
    TRY(repository_unlock(ctx, repository, &restore->manifest,
                          kms_provider_from_settings(repository->scope, options->settings)));
done:
    return st;
}

/* --- the files ------------------------------------------------------------------------------ */

static Status fetch_chunk(Ctx *ctx, void *arg UNUSED, TransferItem *item)
{
    return repository_get_chunk(ctx, item->repository, item->chunk, &item->contents);
}

static Status write_chunk(Ctx *ctx, void *arg, TransferItem *item)
{
    Restore *restore = arg;
    const BackupChunk *chunk = item->chunk;
    Status st = checkpoint_writer_put(ctx, restore->writer, str_from(chunk->path), chunk->offset,
                                      item->contents);

    return st == OK ? meter_advance(ctx, restore->meter, chunk->bytes, chunk->bytes) : st;
}

static Status copy_files(Ctx *ctx, Restore *restore, const char *dir)
{
    Status st = OK;
    CopyMark mark;

    restore->meter->total_bytes = restore->manifest.checkpoint.bytes;
    TRY(checkpoint_writer_open(ctx, dir, &restore->writer));
    TRY(transfer_run(ctx, &(Transfer){.location = restore->repository->store->location,
                                      .chunks = restore->manifest.chunks,
                                      .chunks_count = restore->manifest.chunks_count,
                                      .parallel = fetch_chunk,
                                      .after = write_chunk,
                                      .arg = restore}));
    TRY(checkpoint_writer_finish(ctx, restore->writer));
    TRY(copy_mark_new(ctx, &mark));
    mark.base_ts = restore->manifest.checkpoint.end_ts;
    TRY(copy_mark_write(ctx, dir, &mark));
done:
    checkpoint_writer_close(restore->writer);
    return st;
}

/* --- the log -------------------------------------------------------------------------------- */

static Status apply_record(Ctx *ctx, void *arg, const StreamRecord *record)
{
    Restore *restore = arg;
    Status st = node_apply(ctx, restore->node, record);

    if (record->commit_ts > restore->result->end_ts) {
        restore->result->end_ts = record->commit_ts;
        restore->result->commits_count++;
    }
    restore->meter->total_bytes += record->payload.len;
    return st == OK ? meter_advance(ctx, restore->meter, record->payload.len, record->payload.len)
                    : st;
}

/* Also without segments: opening the copy proves that it recovers. */
static Status apply_log(Ctx *ctx, Restore *restore, const char *dir)
{
    Status st = OK;
    NodeOptions options = {.dir = dir, .settings = restore->options->settings, .replica = true};
    Scope *scope = scope_open(NULL, "log");

    archive_read_ahead(scope, restore->repository, restore->chain);
    TRY(node_open(ctx, &options, &restore->node));
    for (uint32_t i = 0; i < restore->chain.count; i++) {
        const ArchiveSegment *segment = &restore->chain.data[i];
        Timestamp end_ts = archive_segment_end(restore->history, segment);

        TRY(archive_read_segment(ctx, restore->repository, segment, MIN(end_ts, restore->target_ts),
                                 apply_record, restore));
    }
    TRY(checkpoint_sync_log(ctx, node_storage(restore->node)));
    Timestamp ts = restore->options->at_ts ? restore->options->at_ts : restore->result->end_ts;
    if (restore->options->finish)
        TRY(restore->options->finish(ctx, restore->options->finish_arg, restore->node, ts));
done:
    scope_close(scope);
    node_close_fast(restore->node);
    return st;
}

Status backup_restore(Ctx *ctx, Repository *repository, const RestoreOptions *options, Meter *meter,
                      RestoreResult *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "restore");
    Restore restore = {.repository = repository,
                       .options = options,
                       .meter = meter,
                       .result = out,
                       .target_ts = options->at_ts ? options->at_ts : TIMESTAMP_MAX};
    Staging *staging;

    *out = (RestoreResult){0};
    TRY(staging_open(ctx, scope, options->dir, false, &staging));
    TRY(plan(ctx, &restore));
    TRY(copy_files(ctx, &restore, staging->dir));
    TRY(apply_log(ctx, &restore, staging->dir));
    AttachmentChange pending = {options->attachment, options->abandons_rest ? out->timeline : 0};
    if (pending.attachment != ATTACHMENT_KEEP)
        TRY(role_write(ctx, staging->dir, &(DirectoryRole){.pending = pending}));
    TRY(staging_commit(ctx, staging));
done:
    scope_close(scope);
    return st;
}

Status backup_reach(Ctx *ctx, Repository *repository, ReachOptions options, Timestamp *out)
{
    Status st = OK;
    Restore restore = {.repository = repository,
                       .options = &(RestoreOptions){.timeline = options.timeline},
                       .result = &(RestoreResult){0},
                       .target_ts = options.limit_ts ? options.limit_ts : TIMESTAMP_MAX,
                       .stops_at_gap = options.stops_at_gap};

    TRY(options.stops_at_gap ? archive_list_present(ctx, repository, &restore.archive)
                             : archive_list(ctx, repository, &restore.archive));
    TRY(choose_backup(ctx, &restore));
    TRY(choose_segments(ctx, &restore));
    *out = restore.chain.count ? archive_segment_end(restore.history, &array_last(&restore.chain))
                               : restore.manifest.checkpoint.end_ts;
    *out = MIN(*out, restore.target_ts);
done:
    return st;
}

Status backup_check_reach(Ctx *ctx, Repository *repository, Timestamp ts)
{
    Status st = OK;
    Restore restore = {.repository = repository,
                       .options = &(RestoreOptions){.at_ts = ts},
                       .result = &(RestoreResult){0},
                       .target_ts = ts};

    TRY(archive_list_present(ctx, repository, &restore.archive));
    TRY(choose_backup(ctx, &restore));
    TRY(choose_segments(ctx, &restore));
done:
    return st;
}
