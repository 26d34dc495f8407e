// SPDX-License-Identifier: Apache-2.0
//
// A marker is an empty object named parts/DATABASE-END; the set's repository is set-DATABASE.
// The marker of a partial backup has the database 0. See parts.h.
#include "backup/parts.h"
#include "backup/archive.h"

#include <inttypes.h>
#include <stdlib.h>

#define PARTS_FOLDER "parts"
#define MARKER_NAME  PARTS_FOLDER "/%016" PRIx64 "-%016" PRIx64
#define NO_DATABASE  UINT64_C(0)
#define ID_DIGITS    16u

typedef ARRAY(PartMarker) PartMarkers;

Status parts_open(Ctx *ctx, const Repository *outer, uint64_t database_id, Repository **out)
{
    Str location = str_from(outer->store->location);

    while (location.len > 1 && location.ptr[location.len - 1] == '/')
        location.len--;
    return repository_open(ctx, outer->scope,
                           scope_printf(outer->scope, "%.*s/set-%016" PRIx64, (int)location.len,
                                        location.ptr, database_id),
                           out);
}

Status parts_mark(Ctx *ctx, Repository *outer, PartMarker marker)
{
    frames_begin(outer->objects, MARKER_NAME, marker.database_id, marker.end_ts);
    return frames_write(ctx, outer->objects, STR(""), FRAME_LAST);
}

Status parts_mark_partial(Ctx *ctx, Repository *outer, Timestamp end_ts)
{
    return parts_mark(ctx, outer, (PartMarker){NO_DATABASE, end_ts});
}

Status parts_create(Ctx *ctx, Repository *outer, BackupSource *source, bool full, Meter *meter)
{
    Status st = OK;
    PartMarker marker = {timeline_database_id(&source->manifest.history),
                         source->manifest.checkpoint.end_ts};
    Repository *part;
    const char *id;

    TRY(parts_open(ctx, outer, marker.database_id, &part));
    TRY(backup_create(ctx, part, source, full, meter, &id));
    TRY(parts_mark(ctx, outer, marker));
    meter->done_bytes = 0;
done:
    return st;
}

Status parts_ensure_base(Ctx *ctx, Repository *outer, Repository *part, Storage *storage)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "base backup");
    PartMarker marker = {0};
    Timestamp end_ts;
    StoreNames ids;

    TRY(repository_open(ctx, scope, part->store->location, &part));
    TRY(repository_identify(ctx, part, &marker.database_id));
    TRY(repository_list_backups(ctx, part, &ids));
    if (ids.count == 0)
        TRY(backup_create_locally(ctx, part->store->location, storage, &end_ts));
    TRY(parts_mark(ctx, outer, marker));
done:
    scope_close(scope);
    return st;
}

static int compare_markers(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(uint64_t));
}

/* Those of one set are next to each other. */
static Status list_markers(Ctx *ctx, Repository *outer, PartMarkers *out)
{
    StoreNames names = {0};
    Status st = outer->store->ops->list(ctx, outer->scope, outer->store, PARTS_FOLDER, &names);

    for (uint32_t i = 0; i < names.count; i++) {
        const char *name = names.data[i];
        if (strlen(name) == 2 * ID_DIGITS + 1 && name[ID_DIGITS] == '-')
            array_push(
                outer->scope, out,
                (PartMarker){strtoull(name, NULL, 16), strtoull(name + ID_DIGITS + 1, NULL, 16)});
    }
    if (out->count)
        qsort(out->data, out->count, sizeof *out->data, compare_markers);
    return st;
}

Status parts_is_partial(Ctx *ctx, Repository *outer, Timestamp end_ts, bool *out)
{
    PartMarkers markers = {0};
    Status st = list_markers(ctx, outer, &markers);

    *out = false;
    for (uint32_t i = 0; i < markers.count; i++)
        *out |= markers.data[i].database_id == NO_DATABASE && markers.data[i].end_ts == end_ts;
    return st;
}

/* The newest backup that ends at or before `ts`: its end, or 0, and how many there are from it on.
 */
static Status find_backup(Ctx *ctx, Repository *part, Timestamp ts, Timestamp *end_ts,
                          uint32_t *newer)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "manifest");
    BackupManifest manifest;
    StoreNames ids;

    *end_ts = 0;
    TRY(repository_list_backups(ctx, part, &ids));
    for (*newer = 0; *newer < ids.count && !*end_ts; scope_reset(scope)) {
        TRY(repository_get_manifest(ctx, scope, part, ids.data[ids.count - ++*newer], &manifest));
        *end_ts = manifest.checkpoint.end_ts <= ts ? manifest.checkpoint.end_ts : 0;
    }
done:
    scope_close(scope);
    return st;
}

static bool is_first_of_set(const PartMarkers *markers, uint32_t at)
{
    return at == 0 || markers->data[at].database_id != markers->data[at - 1].database_id;
}

/* The end of the oldest backup that ends at or after `ts`; TIMESTAMP_MAX: there is none. */
static Status find_next_backup(Ctx *ctx, Repository *part, Timestamp ts, Timestamp *end_ts)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "manifest");
    BackupManifest manifest;
    StoreNames ids;

    *end_ts = TIMESTAMP_MAX;
    TRY(repository_list_backups(ctx, part, &ids));
    for (uint32_t i = 0; i < ids.count && *end_ts == TIMESTAMP_MAX; i++, scope_reset(scope)) {
        TRY(repository_get_manifest(ctx, scope, part, ids.data[i], &manifest));
        *end_ts = manifest.checkpoint.end_ts >= ts ? manifest.checkpoint.end_ts : TIMESTAMP_MAX;
    }
done:
    scope_close(scope);
    return st;
}

static Status add_gaps(Ctx *ctx, Repository *part, ArchiveSegments *out)
{
    Status st = OK;
    Archive archive;
    ArchiveWalk walk = {.archive = &archive};
    const ArchiveSegment *segment;

    TRY(archive_list_present(ctx, part, &archive));
    TRY(archive_find_history(ctx, &archive, 0, TIMESTAMP_MAX, &walk.history));
    TRY(find_next_backup(ctx, part, 0, &walk.ts));
    while (walk.next < archive.segments.count) {
        ArchiveSegment gap = {.after_ts = walk.ts};

        if (archive_walk_next(ctx, &walk, &segment) == OK)
            continue;
        error_clear(ctx);
        TRY(find_next_backup(ctx, part, walk.ts, &gap.through_ts));
        array_push(part->scope, out, gap);
    }
done:
    return st;
}

Status parts_find_gaps(Ctx *ctx, Repository *outer, ArchiveSegments *out)
{
    Status st = OK;
    PartMarkers markers = {0};
    Repository *part;

    *out = (ArchiveSegments){0};
    TRY(list_markers(ctx, outer, &markers));
    for (uint32_t i = 0; i < markers.count; i++) {
        if (markers.data[i].database_id == NO_DATABASE || !is_first_of_set(&markers, i))
            continue;
        TRY(parts_open(ctx, outer, markers.data[i].database_id, &part));
        TRY(add_gaps(ctx, part, out));
    }
done:
    return st;
}

Status parts_verify(Ctx *ctx, Repository *outer, KeyProvider keys, const StorageReport *report,
                    Meter *meter, BackupCounts *checked)
{
    Status st = OK;
    PartMarkers markers = {0};
    Repository *part = NULL;

    TRY(list_markers(ctx, outer, &markers));
    for (uint32_t i = 0; i < markers.count; i++) {
        BackupCounts counts = {0};
        Timestamp end_ts = 0;
        uint32_t newer;
        if (markers.data[i].database_id == NO_DATABASE)
            continue;
        if (is_first_of_set(&markers, i)) {
            TRY(parts_open(ctx, outer, markers.data[i].database_id, &part));
            st = backup_verify(ctx, part, keys, report, meter, &counts);
        }
        checked->chunks += counts.chunks;
        checked->segments += counts.segments;
        if (st == OK && markers.data[i].end_ts)
            st = find_backup(ctx, part, markers.data[i].end_ts, &end_ts, &newer);
        if (st == OK && end_ts != markers.data[i].end_ts)
            st = error_raise(ctx, E_UNDEFINED_FILE, "\"%s\" lacks its part of a cluster backup",
                             part->store->location);
        if (st != E_UNDEFINED_FILE && st != E_DATA_CORRUPTED) {
            TRY(st);
            continue;
        }
        report->problem(report->arg, &ctx->error);
        error_clear(ctx);
        st = OK;
    }
done:
    return st;
}

Status parts_prune(Ctx *ctx, Repository *outer, Timestamp oldest_ts, bool dry_run,
                   BackupCounts *removed)
{
    Status st = OK;
    PartMarkers markers = {0};
    Repository *part;

    TRY(list_markers(ctx, outer, &markers));
    for (uint32_t i = 0; !dry_run && i < markers.count; i++) {
        PartMarker marker = markers.data[i];
        if (marker.end_ts && marker.end_ts < oldest_ts)
            TRY(outer->store->ops->erase(
                ctx, outer->store,
                scope_printf(outer->scope, MARKER_NAME, marker.database_id, marker.end_ts)));
    }
    for (uint32_t i = 0; i < markers.count; i++) {
        BackupCounts counts;
        Timestamp end_ts;
        uint32_t keep = 0;
        if (!is_first_of_set(&markers, i) || markers.data[i].database_id == NO_DATABASE)
            continue;
        TRY(parts_open(ctx, outer, markers.data[i].database_id, &part));
        TRY(find_backup(ctx, part, oldest_ts, &end_ts, &keep));
        TRY(backup_prune(ctx, part, MAX(keep, 1), dry_run, &counts));
        removed->chunks += counts.chunks;
        removed->segments += counts.segments;
    }
done:
    return st;
}
