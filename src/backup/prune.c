// SPDX-License-Identifier: Apache-2.0
//
// Prunes a repository by mark and sweep, under its exclusive lock. Nothing is removed unless all
// chunks of the backups that stay are present. An interrupted prune can be repeated. See backup.h.
#include "backup/backup.h"

#include "backup/archive.h"
#include "backup/parts.h"
#include "base/map.h"

typedef struct Prune {
    Repository *repository;
    bool dry_run;
    Archive archive;
    const TimelineHistory *newest;
    bool newest_has_backup;
    StrMap *chunks;      /* name -> bool: a backup that stays has it */
    Timestamp oldest_ts; /* the least end of those backups */
} Prune;

/* The newest timeline, which a plain restore follows, keeps a whole backup even if it is not
 * `wanted`. */
static Status mark_backup(Ctx *ctx, Prune *prune, const char *id, bool wanted, bool *stays)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "manifest");
    BackupManifest manifest;
    bool is_partial;

    TRY(repository_get_manifest(ctx, scope, prune->repository, id, &manifest));
    TRY(parts_is_partial(ctx, prune->repository, manifest.checkpoint.end_ts, &is_partial));
    if (!is_partial && archive_includes_backup(prune->newest, &manifest))
        prune->newest_has_backup = true;
    else if (!wanted)
        goto done;
    *stays = true;
    prune->oldest_ts = MIN(prune->oldest_ts, manifest.checkpoint.end_ts);
    for (uint32_t i = 0; i < manifest.chunks_count; i++) {
        ObjectName name = repository_chunk_name(&manifest.chunks[i]);
        bool *used = strmap_get(prune->chunks, str_from(name.text));

        if (!used)
            FAIL(ctx, E_UNDEFINED_FILE,
                 "nothing was pruned: \"" CHUNKS_FOLDER "/%s\" of backup %s is missing", name.text,
                 id);
        *used = true;
    }
done:
    scope_close(scope);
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
    StoreNames ids, chunks = {0}, old_backups = {0}, old_chunks = {0};

    ASSERT(keep > 0);
    *removed = (BackupCounts){0};
    TRY(archive_list(ctx, repository, &prune.archive));
    TRY(archive_find_history(ctx, &prune.archive, 0, TIMESTAMP_MAX, &prune.newest));
    TRY(store->ops->lock(ctx, store, true));
    TRY(repository_list_backups(ctx, repository, &ids));
    TRY(store->ops->list(ctx, scope, store, CHUNKS_FOLDER, &chunks));
    bool *used = scope_new_array(scope, bool, chunks.count + 1);
    bool *stays = scope_new_array(scope, bool, ids.count + 1);
    for (uint32_t i = 0; i < chunks.count; i++)
        strmap_put(prune.chunks, str_from(chunks.data[i]), &used[i]);
    for (uint32_t i = ids.count; i-- > 0 && (ids.count - i <= keep || !prune.newest_has_backup);)
        TRY(mark_backup(ctx, &prune, ids.data[i], ids.count - i <= keep, &stays[i]));
    for (uint32_t i = 0; i < ids.count; i++) {
        if (!stays[i])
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
