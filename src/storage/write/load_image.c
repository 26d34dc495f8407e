// SPDX-License-Identifier: Apache-2.0
//
// Each load is its relation, its table as in the manifest, and the contents of its files in order.
// Relation 0 ends the list. See load_image.h.
#include "storage/write/load_image.h"

#include "storage/remote_files.h"
#include "storage/storage_core.h"
#include "storage/write/gap.h"
#include "storage/write/load.h"

static Status put_file(Ctx *ctx, Scope *scope, const RosFile *loaded, const ImageSink *out)
{
    Status st = OK;
    File *file = NULL;

    TRY(file_open(ctx, loaded->store->files,
                  ros_file_path(scope, loaded->store, loaded->relation, loaded->id), FILE_READ,
                  &file));
    for (uint64_t at = 0; at < loaded->bytes; at += IMAGE_PIECE_BYTES) {
        size_t count = MIN(loaded->bytes - at, (uint64_t)IMAGE_PIECE_BYTES);

        TRY(ctx_check_cancel(ctx));
        TRY(file_read(ctx, file, strbuf_reserve(out->bytes, count), count, at));
        out->bytes->len += count;
        TRY(image_sink_drain(ctx, out));
    }
done:
    file_close(file);
    return st;
}

/* What precedes the contents of the table's files. */
static void put_header(const RosTable *table, StrBuf *out)
{
    StrBuf encoded = {0};

    ros_table_encode(&encoded, table);
    bytes_put_u32(out, table->relation);
    bytes_put_str(out, strbuf_str(&encoded));
    strbuf_free(&encoded);
}

static Status put_table(Ctx *ctx, const RosTable *table, bool is_lent, const ImageSink *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "image of a load");

    put_header(table, out->bytes);
    for (uint32_t i = 0; i < table->segments_count; i++) {
        if (table->segments[i].file && !is_lent)
            TRY(put_file(ctx, scope, table->segments[i].file, out));
    }
done:
    scope_close(scope);
    return st;
}

static uint64_t image_bytes(const WriteSet *set)
{
    uint64_t bytes = sizeof(RelationId); /* the end of the list */
    StrBuf headers = {0};

    for (const TableLoad *load = writeset_first_load(set); load; load = load_next(load)) {
        const RosTable *table = load_table(load);

        if (!table)
            continue;
        put_header(table, &headers);
        for (uint32_t i = 0; i < table->segments_count; i++)
            bytes += table->segments[i].file ? table->segments[i].file->bytes : 0;
    }
    bytes += headers.len;
    strbuf_free(&headers);
    return bytes;
}

Status load_image_encode(Ctx *ctx, const WriteSet *set, const ImageSink *out)
{
    Status st = OK;

    if (loads_are_borrowed(set))
        FAIL(ctx, E_SERIALIZATION_FAILURE, "a commit of borrowed files has come too late");
    bytes_put_u64(out->bytes, image_bytes(set));
    for (const TableLoad *load = writeset_first_load(set); load; load = load_next(load)) {
        if (load_table(load))
            TRY(put_table(ctx, load_table(load), false, out));
    }
    bytes_put_u32(out->bytes, 0);
done:
    return st;
}

Status load_image_of_file(Ctx *ctx, RosFile *file, RelationId relation, bool is_lent, StrBuf *out)
{
    StrBuf end = {0};

    strbuf_append_str(&end, file->last_key);
    strbuf_append_char(&end, '\0');
    Segment segments[] = {{.file = NULL},
                          {.low = file->groups[0].first_key, .since = 1, .file = file},
                          {.low = strbuf_str(&end)}};
    RosTable *table = ros_table_new(relation, segments, ARRAY_COUNT(segments));
    Status st = put_table(ctx, table, is_lent, &(ImageSink){.bytes = out});
    bytes_put_u32(out, 0);
    ros_table_unref(table);
    strbuf_free(&end);
    return st;
}

static Status malformed(Ctx *ctx)
{
    return error_raise(ctx, E_DATA_CORRUPTED,
                       "the loaded files of a prepared transaction cannot be read");
}

/* Gives it an id of this storage, and returns its path. A crash leaves the file to the sweep at the
   next start. */
static const char *name_file(Scope *scope, RosFile *loaded)
{
    loaded->id = atomic_fetch_add(&loaded->store->next_id, 1);
    atomic_store(&loaded->obsolete, true); /* until the commit publishes it */
    return ros_file_path(scope, loaded->store, loaded->relation, loaded->id);
}

static Status borrow_file(Ctx *ctx, Scope *scope, const RemoteFiles *remote, Str description,
                          RosFile *loaded)
{
    uint64_t bytes;
    Status st = remote->adopt(ctx, remote->files, name_file(scope, loaded), description, &bytes);

    loaded->borrowed = str_copy(loaded->scope, description);
    return st == OK && bytes != loaded->bytes ? malformed(ctx) : st;
}

static Status take_file(Ctx *ctx, Scope *scope, ByteReader *reader, RosFile *loaded)
{
    Status st = OK;
    Str contents = bytes_take(reader, loaded->bytes);
    File *file = NULL;

    if (reader->bad)
        return malformed(ctx);
    TRY(file_open(ctx, loaded->store->files, name_file(scope, loaded), FILE_WRITE | FILE_CREATE,
                  &file));
    TRY(file_write(ctx, file, contents.ptr, contents.len, 0));
    TRY(file_sync(ctx, file));
done:
    file_close(file);
    return st;
}

Status load_check_room(Ctx *ctx, Scope *scope, Storage *storage, const RosTable *table, bool *fits)
{
    Status st = OK;

    for (uint32_t i = 0; i < table->segments_count; i++) {
        KeyPlace from = {table->relation, table->segments[i].low};
        Str high, next;
        bool found;

        if (!table->segments[i].file)
            continue;
        TRY(gap_end(ctx, scope, storage, NULL, &from, &next, &found));
        if (found && (!ros_table_high(table, i, &high) || str_compare(next, high) < 0))
            *fits = false;
    }
done:
    return st;
}

Status load_image_decode(Ctx *ctx, Storage *storage, ByteReader *reader, Str borrowed,
                         WriteSet *set)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "image of loads");
    bool fits = true;

    for (RelationId relation; (relation = bytes_take_u32(reader)) != 0;) {
        RosTable *table;

        TRY(ros_table_decode(ctx, &storage->ros, relation, bytes_take_str(reader), &table));
        writeset_adopt_load(set, table);
        for (uint32_t i = 0; i < table->segments_count; i++) {
            RosFile *file = table->segments[i].file;

            if (file && borrowed.len)
                TRY(borrow_file(ctx, scope, storage->options.remote, borrowed, file));
            else if (file)
                TRY(take_file(ctx, scope, reader, file));
        }
        TRY(load_check_room(ctx, scope, storage, table, &fits));
    }
    if (reader->bad)
        TRY(malformed(ctx));
    TRY(fits ? files_sync_dir(ctx, storage->ros.files, storage->ros.dir)
             : writeset_unload(ctx, set));
done:
    scope_close(scope);
    return st;
}

bool loads_are_borrowed(const WriteSet *set)
{
    for (const TableLoad *load = writeset_first_load(set); load; load = load_next(load)) {
        const RosTable *table = load_table(load);

        for (uint32_t i = 0; table && i < table->segments_count; i++) {
            if (table->segments[i].file && table->segments[i].file->borrowed.len)
                return true;
        }
    }
    return false;
}
