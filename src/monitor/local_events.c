// SPDX-License-Identifier: Apache-2.0
//
// The file is a CRC-32C of the rest, and then the key and the row of each event as events.c encodes
// them. Events are rare, so each one replaces the file. See local_events.h.
#include "monitor/local_events.h"

#include "base/bytes.h"
#include "base/crc32c.h"
#include "os/thread.h"

#define KEPT_BYTES_MAX ((size_t)64 << 10)

static Mutex writer_mutex = MUTEX_INIT;

static const char *path_in(Scope *scope, const char *dir)
{
    return scope_printf(scope, "%s/" LOCAL_EVENTS_FILE, dir);
}

static ByteReader read_events(Scope *scope, Files *files, const char *dir)
{
    ByteReader reader = {0};
    Ctx ctx = {0};
    bool is_read = files_read_all(&ctx, scope, files, path_in(scope, dir), &reader.rest) == OK;

    ctx_free(&ctx);
    if (!is_read)
        return (ByteReader){0};
    uint32_t crc = bytes_take_u32(&reader);
    if (reader.bad || crc != crc32c(0, reader.rest.ptr, reader.rest.len))
        return (ByteReader){0};
    return reader;
}

static Status write_events(Ctx *ctx, Scope *scope, Files *files, const char *dir, Str events)
{
    StrBuf file = {0};

    bytes_put_u32(&file, crc32c(0, events.ptr, events.len));
    strbuf_append_str(&file, events);
    Status st = files_replace(ctx, files, path_in(scope, dir), strbuf_str(&file));

    strbuf_free(&file);
    return st;
}

Status local_events_add(Ctx *ctx, Files *files, const char *dir, const ClusterEvent *event)
{
    Scope *scope = scope_open(NULL, "local events");
    StrBuf events, key, row;

    strbuf_init_in(&events, scope);
    strbuf_init_in(&key, scope);
    strbuf_init_in(&row, scope);
    cluster_event_encode(event, &key, &row);
    mutex_lock(&writer_mutex);
    ByteReader earlier = read_events(scope, files, dir);
    while (earlier.rest.len > KEPT_BYTES_MAX && !earlier.bad) {
        (void)bytes_take_str(&earlier);
        (void)bytes_take_str(&earlier);
    }
    strbuf_append_str(&events, earlier.rest);
    bytes_put_str(&events, strbuf_str(&key));
    bytes_put_str(&events, strbuf_str(&row));
    Status st = write_events(ctx, scope, files, dir, strbuf_str(&events));
    mutex_unlock(&writer_mutex);
    scope_close(scope);
    return st;
}

Status local_events_rewrite(Ctx *ctx, Files *from, Files *to, const char *dir)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "local events");
    bool exists;

    mutex_lock(&writer_mutex);
    TRY(files_exists(ctx, from, path_in(scope, dir), &exists));
    if (exists)
        TRY(write_events(ctx, scope, to, dir, read_events(scope, from, dir).rest));
done:
    mutex_unlock(&writer_mutex);
    scope_close(scope);
    return st;
}

void local_events_each(Scope *scope, Files *files, const char *dir, EventVisitor visit, void *arg)
{
    ByteReader reader = read_events(scope, files, dir);

    while (reader.rest.len && !reader.bad) {
        Str key = bytes_take_str(&reader);
        Str row = bytes_take_str(&reader);
        ClusterEvent event;

        if (cluster_event_decode(key, row, &event))
            visit(arg, &event);
    }
}
