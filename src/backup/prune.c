// SPDX-License-Identifier: Apache-2.0
//
// Prunes a repository by mark and sweep, under its exclusive lock. Nothing is removed unless all
// chunks of the backups that stay are present. An interrupted prune can be repeated. See backup.h.
#include "backup/backup.h"

#include "backup/archive.h"
#include "backup/parts.h"
#include "backup/rivals.h"
#include "base/map.h"

typedef struct Prune {
    Repository *repository;
    bool dry_run;
    Archive archive;
    StoreNames ids;      /* of the backups, oldest first */
    bool *stays;         /* for each of them */
    StrMap *chunks;      /* name -> bool: a backup that stays has it */
    Timestamp oldest_ts; /* the least end of those backups */
} Prune;

static Status mark_backup(Ctx *ctx, Prune *prune, uint32_t index, const BackupManifest *manifest)
{
    prune->stays[index] = true;
    prune->oldest_ts = MIN(prune->oldest_ts, manifest->checkpoint.end_ts);
    for (uint32_t i = 0; i < manifest->chunks_count; i++) {
        ObjectName name = repository_chunk_name(&manifest->chunks[i]);
        bool *used = strmap_get(prune->chunks, str_from(name.text));

        if (!used)
            return error_raise(ctx, E_UNDEFINED_FILE,
                               "nothing was pruned: \"" CHUNKS_FOLDER
                               "/%s\" of backup %s is missing",
                               name.text, prune->ids.data[index]);
        *used = true;
    }
    return OK;
}

/* Marks the newest `keep` backups, and the newest whole one from which `history` can be restored.
 */
static Status mark_history(Ctx *ctx, Prune *prune, const TimelineHistory *history, uint32_t keep)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "manifest");
    uint32_t count = prune->ids.count;
    bool has_base = false;

    for (uint32_t i = count; i-- > 0 && (count - i <= keep || !has_base);) {
        BackupManifest manifest;
        bool is_partial;

        scope_reset(scope);
        TRY(repository_get_manifest(ctx, scope, prune->repository, prune->ids.data[i], &manifest));
        TRY(parts_is_partial(ctx, prune->repository, manifest.checkpoint.end_ts, &is_partial));
        bool is_base = !is_partial && archive_includes_backup(history, &manifest);
        if (is_base || count - i <= keep)
            TRY(mark_backup(ctx, prune, i, &manifest));
        has_base |= is_base;
    }
done:
    scope_close(scope);
    return st;
}

/* BACKUP-9. A plain restore follows the newest timeline. */
static Status mark_backups(Ctx *ctx, Prune *prune, uint32_t keep)
{
    Status st = OK;
    const TimelineHistory *newest;
    Rivals rivals;

    TRY(archive_find_history(ctx, &prune->archive, 0, TIMESTAMP_MAX, &newest));
    TRY(mark_history(ctx, prune, newest, keep));
    Timestamp kept_ts = prune->oldest_ts;
    TRY(rivals_list(ctx, &prune->archive, newest, TIMESTAMP_MAX, &rivals));
    for (uint32_t i = 0; i < rivals.count; i++) {
        if (rivals.data[i].has_backup && rivals.data[i].last_ts > kept_ts)
            TRY(mark_history(ctx, prune, rivals.data[i].history, 0));
    }
done:
    return st;
}

/* In parallel, so in no certain order. */
static Status erase(Ctx *ctx, const Prune *prune, StoreNames names, uint32_t *count)
{
    Status st = OK;
    Store *store = prune->repository->store;
    Scope *scope = scope_open(NULL, "erase");

    *count += names.count;
    if (prune->dry_run)
        goto done;
    TRY(store->ops->lock(ctx, store, true));
    StoreWindow *window = store_window_open(scope, store->location, WINDOW_ERASE, names);
    for (uint32_t i = 0; i < names.count; i++) {
        TRY(ctx_check_cancel(ctx));
        TRY(store->ops->lock(ctx, store, true));
        if (!store_window_take(ctx, window, names.data[i], NULL))
            TRY(store->ops->erase(ctx, store, names.data[i]));
    }
done:
    scope_close(scope);
    return st;
}

/* The segment that a timeline's head names stays. */
static Status sweep_log(Ctx *ctx, const Prune *prune, uint32_t *count)
{
    Status st = OK;
    const Archive *archive = &prune->archive;
    Scope *scope = prune->repository->scope;
    StoreNames names = {0};
    ArchiveSegment head;

    for (uint32_t i = 0; i < archive->histories.count; i++) {
        TRY(repository_get_head(ctx, prune->repository,
                                timeline_current(&archive->histories.data[i])->id, &head));
        for (uint32_t j = 0; j < archive->segments.count; j++) {
            const ArchiveSegment *segment = &archive->segments.data[j];

            if (segment->timeline == head.timeline && segment->through_ts < head.through_ts &&
                segment->through_ts <= prune->oldest_ts)
                array_push(scope, &names,
                           scope_strdup(scope, repository_segment_name(segment).text));
        }
    }
    TRY(erase(ctx, prune, names, count));
done:
    return st;
}

Status backup_prune(Ctx *ctx, Repository *repository, uint32_t keep, bool dry_run,
                    BackupCounts *removed)
{
    Status st = OK;
    Scope *scope = repository->scope;
    Store *store = repository->store;
    Prune prune = {.repository = repository,
                   .dry_run = dry_run,
                   .chunks = strmap_new(scope),
                   .oldest_ts = TIMESTAMP_MAX};
    StoreNames chunks = {0}, old_backups = {0}, old_chunks = {0};

    ASSERT(keep > 0);
    *removed = (BackupCounts){0};
    TRY(archive_list(ctx, repository, &prune.archive));
    TRY(store->ops->lock(ctx, store, true));
    TRY(repository_list_backups(ctx, repository, &prune.ids));
    StoreNames ids = prune.ids;
    TRY(store->ops->list(ctx, scope, store, CHUNKS_FOLDER, &chunks));
    bool *used = scope_new_array(scope, bool, chunks.count + 1);
    prune.stays = scope_new_array(scope, bool, ids.count + 1);
    for (uint32_t i = 0; i < chunks.count; i++)
        strmap_put(prune.chunks, str_from(chunks.data[i]), &used[i]);
    TRY(mark_backups(ctx, &prune, keep));
    for (uint32_t i = 0; i < ids.count; i++) {
        if (!prune.stays[i])
            array_push(scope, &old_backups, scope_printf(scope, BACKUPS_FOLDER "/%s", ids.data[i]));
    }
    for (uint32_t i = 0; i < chunks.count; i++) {
        if (!used[i] && repository_is_chunk(chunks.data[i]))
            array_push(scope, &old_chunks,
                       scope_printf(scope, CHUNKS_FOLDER "/%s", chunks.data[i]));
    }
    TRY(erase(ctx, &prune, old_backups, &removed->backups)); /* BACKUP-1 */
    TRY(erase(ctx, &prune, old_chunks, &removed->chunks));
    if (ids.count)
        TRY(sweep_log(ctx, &prune, &removed->segments));
    if (ids.count)
        TRY(parts_prune(ctx, repository, prune.oldest_ts, dry_run, removed));
done:
    return st;
}
