// SPDX-License-Identifier: Apache-2.0
//
// A timeline's commits are known from the names of its segments and the ends of its backups. The
// manifests are read only if the repository has several timelines. See rivals.h.
#include "backup/rivals.h"

#include "backup/commit_time.h"

#include <inttypes.h>

typedef struct BackupEnd {
    uint64_t timeline;
    Timestamp ts;
} BackupEnd;
typedef ARRAY(BackupEnd) BackupEnds;

/* A damaged backup that is not needed must not prevent a restore, so it is left out. */
static Status list_backup_ends(Ctx *ctx, Repository *repository, BackupEnds *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "manifest");
    BackupManifest manifest;
    StoreNames ids;

    TRY(repository_list_backups(ctx, repository, &ids));
    for (uint32_t i = 0; i < ids.count; i++) {
        scope_reset(scope);
        st = repository_get_manifest(ctx, scope, repository, ids.data[i], &manifest);
        if (st == E_DATA_CORRUPTED || st == E_UNDEFINED_FILE) {
            error_clear(ctx);
            st = OK;
            continue;
        }
        TRY(st);
        array_push(
            repository->scope, out,
            (BackupEnd){timeline_current(&manifest.history)->id, manifest.checkpoint.end_ts});
    }
done:
    scope_close(scope);
    return st;
}

/* What was stored for that timeline itself, as far as `at_ts`. */
static Rival describe(const Archive *archive, const BackupEnds *backups,
                      const TimelineHistory *history, Timestamp at_ts)
{
    uint64_t id = timeline_current(history)->id;
    Rival rival = {.history = history};

    for (uint32_t i = 0; i < archive->segments.count; i++) {
        const ArchiveSegment *segment = &archive->segments.data[i];

        if (segment->timeline == id && segment->through_ts <= at_ts)
            rival.last_ts = MAX(rival.last_ts, segment->through_ts);
    }
    for (uint32_t i = 0; i < backups->count; i++) {
        BackupEnd end = backups->data[i];

        if (end.ts > at_ts)
            continue;
        if (end.timeline == id)
            rival.last_ts = MAX(rival.last_ts, end.ts);
        if (end.ts <= timeline_limit(history, end.timeline))
            rival.has_backup = true;
    }
    return rival;
}

/* *chosen_ts is the last commit of `chosen`. */
static Status list(Ctx *ctx, const Archive *archive, const TimelineHistory *chosen, Timestamp at_ts,
                   Rivals *out, Timestamp *chosen_ts)
{
    Status st = OK;
    BackupEnds backups = {0};

    *out = (Rivals){0};
    if (archive->histories.count > 1)
        TRY(list_backup_ends(ctx, archive->repository, &backups));
    *chosen_ts = describe(archive, &backups, chosen, at_ts).last_ts;
    for (uint32_t i = 0; i < archive->histories.count; i++) {
        Rival other = describe(archive, &backups, &archive->histories.data[i], at_ts);

        if (other.last_ts > timeline_limit(chosen, timeline_current(other.history)->id))
            array_push(archive->repository->scope, out, other);
    }
done:
    return st;
}

Status rivals_list(Ctx *ctx, const Archive *archive, const TimelineHistory *chosen, Timestamp at_ts,
                   Rivals *out)
{
    Timestamp chosen_ts;

    return list(ctx, archive, chosen, at_ts, out, &chosen_ts);
}

/* BACKUP-7. Commits from before `chosen` claimed the repository were given up by attaching it.
   Later ones count until pruning has made them impossible to restore. */
Status rivals_check(Ctx *ctx, const Archive *archive, const TimelineHistory *chosen,
                    Timestamp at_ts)
{
    Status st = OK;
    const Timeline *own = timeline_current(chosen);
    Timestamp own_ts = 0, claimed_ts = 0;
    Rivals rivals;

    TRY(list(ctx, archive, chosen, at_ts, &rivals, &own_ts));
    if (rivals.count)
        TRY(repository_get_claim(ctx, archive->repository, own->id, &claimed_ts));
    for (uint32_t i = 0; i < rivals.count; i++) {
        const Rival *rival = &rivals.data[i];
        bool is_newer = rival->last_ts > MAX(own_ts, own->created_ts);
        bool is_concurrent = claimed_ts && rival->last_ts > claimed_ts && rival->has_backup;

        if (!is_newer && !is_concurrent)
            continue;
        st = error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                         "two servers have written to \"%s\" at the same time",
                         archive->repository->store->location);
        error_detail(ctx,
                     "Timeline %016" PRIx64 " began later, at %s, but timeline %016" PRIx64
                     " has commits up to %s.",
                     own->id, commit_time_text(own->created_ts).text,
                     timeline_current(rival->history)->id, commit_time_text(rival->last_ts).text);
        error_hint(ctx, "Choose one with --timeline.");
        break;
    }
done:
    return st;
}
