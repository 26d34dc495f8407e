// SPDX-License-Identifier: Apache-2.0
//
// The timeline history is a row of RELATION_TIMELINE; the mark of a copy is the file
// DIR/dbaspot.copy. The mark goes after the new timeline is committed, so a crash in between only
// starts one timeline more. See timeline.h.
#include "storage/export/timeline.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/random.h"
#include "os/steady_clock.h"
#include "storage/storage_core.h"
#include "storage/table/table.h"

#define HISTORY_VERSION 1u
#define HISTORY_KEY     STR("history")
#define MARK_VERSION    1u
#define MARK_PATH       "%s/dbaspot.copy"

Timestamp timeline_limit(const TimelineHistory *history, uint64_t id)
{
    for (uint32_t i = 0; i < history->count; i++) {
        if (history->timelines[i].id == id)
            return i + 1 < history->count ? history->timelines[i + 1].fork_ts : TIMESTAMP_MAX;
    }
    return 0;
}

void timeline_encode(StrBuf *out, const TimelineHistory *history)
{
    bytes_put_u8(out, HISTORY_VERSION);
    bytes_put_u32(out, history->count);
    for (uint32_t i = 0; i < history->count; i++) {
        bytes_put_u64(out, history->timelines[i].id);
        bytes_put_u64(out, history->timelines[i].fork_ts);
        bytes_put_u64(out, history->timelines[i].created_ts);
    }
}

TimelineHistory timeline_decode(Scope *scope, ByteReader *reader)
{
    uint8_t version = bytes_take_u8(reader);
    uint32_t count = bytes_take_count(reader, sizeof(Timeline));
    Timeline *timelines = scope_new_array(scope, Timeline, count + 1); /* room for a fork */

    for (uint32_t i = 0; i < count; i++) {
        timelines[i].id = bytes_take_u64(reader);
        timelines[i].fork_ts = bytes_take_u64(reader);
        timelines[i].created_ts = bytes_take_u64(reader);
    }
    reader->bad = reader->bad || version != HISTORY_VERSION || count == 0;
    return (TimelineHistory){timelines, count};
}

bool timeline_is_history_key(Str key)
{
    return str_equal(key, HISTORY_KEY);
}

/* out->count is 0 if there is no row. */
static Status read_at(Ctx *ctx, Scope *scope, Storage *storage, Timestamp ts, TimelineHistory *out)
{
    Status st = OK;
    Snapshot snapshot = {.view = storage_view_pin(storage), .read_ts = ts};
    bool found = false;
    Str row = {0};

    TRY(table_get(ctx, scope, &snapshot, RELATION_TIMELINE, HISTORY_KEY, &row, &found));
    ByteReader reader = {.rest = found ? row : STR("")};
    *out = timeline_decode(scope, &reader);
    if (found && reader.bad)
        FAIL(ctx, E_DATA_CORRUPTED, "the timeline history is damaged or has an unknown format");
done:
    storage_view_unpin(snapshot.view);
    return st;
}

Status timeline_read(Ctx *ctx, Scope *scope, Storage *storage, TimelineHistory *out)
{
    Status st = read_at(ctx, scope, storage, storage->dir ? wal_durable_ts(storage->wal) : 0, out);

    if (st == OK && out->count == 0)
        return error_raise(ctx, E_CANNOT_CONNECT_NOW, "the database system is starting up");
    return st;
}

Status timeline_claim(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    Timestamp ts = storage_installed_ts(storage);
    TimelineHistory history = {0};
    StrBuf row = {0};
    CopyMark mark;

    if (!storage->dir || storage->options.read_only)
        return OK;
    Scope *scope = scope_open(NULL, "timeline");
    WriteSet *set = writeset_new();
    TRY(copy_mark_read(ctx, storage->dir, &mark));
    TRY(read_at(ctx, scope, storage, ts, &history));
    if (history.count && !mark.id)
        goto done;
    Timeline *fork = &history.timelines[history.count++];
    Timestamp now = (Timestamp)clock_steady_us() << TIMESTAMP_COUNTER_BITS;
    *fork = (Timeline){.fork_ts = MAX(ts, mark.base_ts), .created_ts = MAX(now, ts + 1)};
    TRY(random_entropy(ctx, &fork->id, sizeof fork->id));
    timeline_encode(&row, &history);
    TRY(writeset_put(ctx, set, RELATION_TIMELINE, HISTORY_KEY, strbuf_str(&row), 0));
    TRY(storage_commit(ctx, storage, set, 0, NULL, NULL, &ts));
    TRY(storage_wait_durable(ctx, storage, ts));
    if (mark.id) {
        TRY(files_unlink(ctx, files_os(), scope_printf(scope, MARK_PATH, storage->dir)));
        TRY(files_sync_dir(ctx, files_os(), storage->dir));
    }
done:
    strbuf_free(&row);
    writeset_free(set);
    scope_close(scope);
    return st;
}

Status copy_mark_new(Ctx *ctx, CopyMark *out)
{
    *out = (CopyMark){0};
    Status st = random_entropy(ctx, &out->id, sizeof out->id);
    out->id |= 1;
    return st;
}

Status copy_mark_write(Ctx *ctx, const char *dir, const CopyMark *mark)
{
    char *path = mem_printf(MARK_PATH, dir);
    uint64_t fields[] = {MARK_VERSION, mark->id, mark->base_ts};
    Status st = files_replace(ctx, files_os(), path, str_make((const char *)fields, sizeof fields));

    mem_free(path);
    return st;
}

Status copy_mark_read(Ctx *ctx, const char *dir, CopyMark *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "copy mark");
    const char *path = scope_printf(scope, MARK_PATH, dir);
    ByteReader reader = {0};
    bool exists = false;

    *out = (CopyMark){0};
    TRY(files_exists(ctx, files_os(), path, &exists));
    if (!exists)
        goto done;
    TRY(files_read_all(ctx, scope, files_os(), path, &reader.rest));
    uint64_t version = bytes_take_u64(&reader);
    out->id = bytes_take_u64(&reader);
    out->base_ts = bytes_take_u64(&reader);
    if (reader.bad || version != MARK_VERSION || out->id == 0)
        FAIL(ctx, E_DATA_CORRUPTED, "file \"%s\" is damaged or has an unknown format", path);
done:
    scope_close(scope);
    return st;
}
