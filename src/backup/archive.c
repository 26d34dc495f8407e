// SPDX-License-Identifier: Apache-2.0
//
// A segment of an ancestor timeline counts only up to the fork. Overlapping segments hold the same
// commits, so any that continues the walk will do. See archive.h.
#include "backup/archive.h"

#include "backup/commit_time.h"

#include <inttypes.h>
#include <stdlib.h>

static int compare_segments(const void *a, const void *b)
{
    const ArchiveSegment *left = a, *right = b;

    if (left->after_ts != right->after_ts)
        return left->after_ts < right->after_ts ? -1 : 1;
    return memcmp(a, b, sizeof *left);
}

static const TimelineHistory *history_by_id(const Archive *archive, uint64_t id)
{
    for (uint32_t i = 0; i < archive->histories.count; i++) {
        if (timeline_current(&archive->histories.data[i])->id == id)
            return &archive->histories.data[i];
    }
    return NULL;
}

static Status fail_no_timeline(Ctx *ctx, const Archive *archive, uint64_t id)
{
    return error_raise(ctx, E_UNDEFINED_FILE, "timeline %016" PRIx64 " is missing from \"%s\"", id,
                       archive->repository->store->location);
}

static Status list(Ctx *ctx, Repository *repository, bool with_heads, Archive *out)
{
    Status st = OK;
    ArchiveSegments heads = {0}, *segments = &out->segments;
    uint64_t database_id;
    uint32_t kept = 0;

    *out = (Archive){.repository = repository};
    TRY(repository_identify(ctx, repository, &database_id));
    TRY(repository_list_timelines(ctx, repository, &out->histories));
    /* Heads first: every segment before a head is then in the listing. */
    for (uint32_t i = 0; with_heads && i < out->histories.count; i++) {
        array_push(repository->scope, &heads, (ArchiveSegment){0});
        TRY(repository_get_head(ctx, repository, timeline_current(&out->histories.data[i])->id,
                                &array_last(&heads)));
    }
    TRY(repository_list_segments(ctx, repository, segments));
    for (uint32_t i = 0; i < heads.count; i++) {
        if (heads.data[i].through_ts)
            array_push(repository->scope, segments, heads.data[i]);
    }
    if (segments->count)
        qsort(segments->data, segments->count, sizeof *segments->data, compare_segments);
    for (uint32_t i = 0; i < segments->count; i++) {
        if (!history_by_id(out, segments->data[i].timeline)) /* it may have just begun */
            TRY(repository_list_timelines(ctx, repository, &out->histories));
        if (!history_by_id(out, segments->data[i].timeline))
            return fail_no_timeline(ctx, out, segments->data[i].timeline);
        if (i == 0 || compare_segments(&segments->data[i], &segments->data[kept - 1]) != 0)
            segments->data[kept++] = segments->data[i];
    }
    segments->count = kept;
done:
    return st;
}

Status archive_list(Ctx *ctx, Repository *repository, Archive *out)
{
    return list(ctx, repository, true, out);
}

Status archive_list_present(Ctx *ctx, Repository *repository, Archive *out)
{
    return list(ctx, repository, false, out);
}

Status archive_find_history(Ctx *ctx, const Archive *archive, uint64_t id, Timestamp at_ts,
                            const TimelineHistory **out)
{
    *out = history_by_id(archive, id);
    if (id)
        return *out ? OK : fail_no_timeline(ctx, archive, id);
    for (uint32_t i = 0; i < archive->histories.count; i++) {
        const TimelineHistory *history = &archive->histories.data[i];
        Timestamp created_ts = timeline_current(history)->created_ts;

        if (created_ts <= at_ts && (!*out || created_ts > timeline_current(*out)->created_ts))
            *out = history;
    }
    if (*out)
        return OK;
    error_raise(ctx, E_UNDEFINED_FILE, "\"%s\" has no backup that is old enough",
                archive->repository->store->location);
    error_hint(ctx, "\"dbaspot backup list\" shows the times that can be restored.");
    return E_UNDEFINED_FILE;
}

Timestamp archive_segment_end(const TimelineHistory *history, const ArchiveSegment *segment)
{
    Timestamp limit = timeline_limit(history, segment->timeline);

    return limit > segment->after_ts ? MIN(segment->through_ts, limit) : 0;
}

bool archive_includes_backup(const TimelineHistory *history, const BackupManifest *manifest)
{
    return manifest->checkpoint.end_ts <=
           timeline_limit(history, timeline_current(&manifest->history)->id);
}

Status archive_walk_next(Ctx *ctx, ArchiveWalk *walk, const ArchiveSegment **out)
{
    const ArchiveSegments *segments = &walk->archive->segments;

    *out = NULL;
    while (walk->next < segments->count &&
           archive_segment_end(walk->history, &segments->data[walk->next]) <= walk->ts)
        walk->next++;
    if (walk->next == segments->count)
        return OK;
    const ArchiveSegment *segment = &segments->data[walk->next];
    if (segment->after_ts <= walk->ts) {
        walk->ts = archive_segment_end(walk->history, segment);
        *out = segment;
        return OK;
    }
    ArchiveSegment gap = {walk->ts, segment->after_ts, segment->timeline};
    Status st = store_fail_missing(ctx, walk->archive->repository->store,
                                   repository_segment_name(&gap).text);
    error_detail(ctx, "The archive has a gap from %s to %s.", commit_time_text(gap.after_ts).text,
                 commit_time_text(gap.through_ts).text);
    error_hint(ctx, "The last commit before it can be restored with --at %" PRIu64 ".", walk->ts);
    walk->ts = segment->after_ts;
    return st;
}

static void end_read_ahead(void *repository)
{
    ((Repository *)repository)->ahead = NULL;
}

void archive_read_ahead(Scope *scope, Repository *repository, ArchiveSegments segments)
{
    StoreNames names = {0};

    for (uint32_t i = 0; i < segments.count; i++)
        array_push(scope, &names,
                   scope_strdup(scope, repository_segment_name(&segments.data[i]).text));
    repository->ahead = store_window_open(scope, repository->store->location, WINDOW_READ, names);
    scope_defer(scope, end_read_ahead, repository);
}

Status archive_read_segment(Ctx *ctx, Repository *repository, const ArchiveSegment *segment,
                            Timestamp last_ts, StreamEmit emit, void *arg)
{
    Status st = OK;
    FrameStream *stream = repository->log;
    StreamRecord record = {0};
    Str rest;

    repository_begin_segment(repository, segment);
    if (repository->ahead)
        (void)store_window_take(ctx, repository->ahead, strbuf_c(&stream->name), &stream->stored);
    while (!stream->at_end) {
        TRY(frames_read(ctx, stream, &rest));
        while (rest.len) {
            TRY(ctx_check_cancel(ctx));
            TRY(stream_record_decode(ctx, &rest, &record));
            if (record.commit_ts > last_ts)
                goto done;
            TRY(emit(ctx, arg, &record));
            if (record.commit_ts == last_ts)
                goto done;
        }
    }
    if (!stream->checks_only && record.commit_ts != segment->through_ts)
        st = frames_fail(ctx, stream, "it does not end with the commit in its name");
done:
    return st;
}
