// SPDX-License-Identifier: Apache-2.0
//
// Writing tier 5: batches go to a Parquet writer; beside it the first key of each row group and the
// last key of the file are kept for the manifest. A row group ends at its number of rows, or
// earlier when its rows are large, since writers and scans hold a whole group in memory. A file
// ends at its number of rows too, or at a number of row groups that bounds its bytes and its
// footer.
#include "storage/ros/writer.h"

#include "base/array.h"

#include <limits.h>

/* Of a column in a row group, on average. Smaller chunks would cost too much metadata. */
#define CHUNK_BYTES_MIN ((uint64_t)16 << 10)
#define WIDE_ROW_BYTES  512
#define WIDE_PAGE_ROWS  128
/* Of zstd. Its default takes half as long again for pages this small, and saves little. */
#define ZSTD_LEVEL      2
/* Compression takes most of the time of a move of wide rows. */
#define WIDE_LEVEL      1
#define FILE_GROUPS_MAX 64u
#define FILE_CHUNKS_MAX 16384u
/* A file of this size counts as full, however few rows it has. */
#define FULL_FILE_BYTES ((uint64_t)128 << 20)

struct RosWriter {
    RosWriterSpec spec;
    Scope *scope;
    ParquetColumn *columns; /* the key, then the schema's */
    ARRAY(RosFile *) files;
    /* The file being written; NULL between files. */
    Scope *own;
    File *file;
    uint64_t id;
    ParquetWriter *parquet;
    ARRAY(RosGroup) groups;
    uint32_t rows_count;
    uint64_t group_bytes_max;
    uint64_t group_bytes; /* of the last group */
    StrBuf last_key;
    TaskRunner runner;
    bool skips_syncs;
    /* The file before, while a task syncs it. */
    File *unsynced;
    void *sync_task;
    bool was_synced;
    Status sync_status;
    Ctx sync_ctx;
};

static uint32_t groups_max(const RowSchema *schema)
{
    return MAX(MIN(FILE_CHUNKS_MAX / (schema->columns_count + 1), FILE_GROUPS_MAX), 1u);
}

uint64_t ros_file_fullness(const RosFile *file, uint32_t file_rows)
{
    uint64_t by_groups = (uint64_t)file_rows * file->groups_count / groups_max(&file->schema);
    uint64_t by_bytes = file_rows * MIN(file->bytes, FULL_FILE_BYTES) / FULL_FILE_BYTES;

    return MAX(MAX(file->rows_count, by_groups), by_bytes);
}

static void sync_file(void *arg)
{
    RosWriter *writer = arg;

    writer->sync_status = file_sync(&writer->sync_ctx, writer->unsynced);
    writer->was_synced = true;
}

static void finish_sync_task(RosWriter *writer)
{
    if (writer->sync_task)
        writer->runner.finish(writer->runner.pool, writer->sync_task);
    writer->sync_task = NULL;
}

/* Makes the file before durable, and closes it. */
static Status await_sync(Ctx *ctx, RosWriter *writer)
{
    if (!writer->unsynced)
        return OK;
    finish_sync_task(writer);
    if (!writer->was_synced)
        sync_file(writer);
    file_close(writer->unsynced);
    writer->unsynced = NULL;
    if (writer->sync_status != OK)
        error_adopt(ctx, &writer->sync_ctx);
    return writer->sync_status;
}

/* Takes over the file that was being written. */
static Status begin_sync(Ctx *ctx, RosWriter *writer)
{
    if (writer->skips_syncs) {
        file_close(writer->file);
        writer->file = NULL;
        return OK;
    }
    writer->unsynced = writer->file;
    writer->file = NULL;
    writer->was_synced = false;
    if (writer->runner.tasks_max == 0)
        return await_sync(ctx, writer);
    writer->sync_task = writer->runner.start(writer->runner.pool, sync_file, writer);
    return OK;
}

static void abandon_sync(void *arg)
{
    RosWriter *writer = arg;

    finish_sync_task(writer);
    if (writer->unsynced)
        file_close(writer->unsynced);
    ctx_free(&writer->sync_ctx);
}

static void unref_files(void *arg)
{
    RosWriter *writer = arg;

    for (uint32_t i = 0; i < writer->files.count; i++)
        ros_file_unref(writer->files.data[i]);
}

/* The file that is being written is given up, if there is one. */
static void abandon(void *arg)
{
    RosWriter *writer = arg;
    Ctx ctx;

    if (!writer->file)
        return;
    file_close(writer->file);
    ctx_init(&ctx);
    if (files_unlink(&ctx, writer->spec.store->files,
                     ros_file_path(writer->scope, writer->spec.store, writer->spec.relation,
                                   writer->id)) != OK)
        error_clear(&ctx); /* swept at the next opening */
    ctx_free(&ctx);
    writer->file = NULL;
}

/* The file need not know of modifiers that do not change how a value lies in memory. */
static SqlType plain_type(SqlType type)
{
    return type.oid == OID_NUMERIC ? type : sql_type(type.oid);
}

static bool has_bloom(const RosWriterSpec *spec, uint32_t column_id)
{
    for (uint32_t i = 0; i < spec->bloom_count; i++) {
        if (spec->bloom[i] == column_id)
            return true;
    }
    return false;
}

Status ros_writer_open(Ctx *ctx UNUSED, Scope *scope, const RosWriterSpec *spec, RosWriter **out)
{
    RosWriter *writer = scope_new(scope, RosWriter);
    const RowSchema *schema = spec->schema;

    writer->spec = *spec;
    writer->scope = scope;
    writer->group_bytes_max =
        MAX(spec->store->group_bytes_max, schema->columns_count * CHUNK_BYTES_MIN);
    writer->columns = scope_new_array(scope, ParquetColumn, schema->columns_count + 1);
    writer->columns[0] = (ParquetColumn){
        .name = STR("__key"), .type = sql_type(OID_BYTEA), .field_id = INT32_MAX, .not_null = true};
    for (uint32_t i = 0; i < schema->columns_count; i++)
        writer->columns[i + 1] =
            (ParquetColumn){.name = spec->names[i],
                            .type = plain_type(schema->columns[i].type),
                            .field_id = (int32_t)schema->columns[i].column_id,
                            .bloom = has_bloom(spec, schema->columns[i].column_id)};
    strbuf_init_in(&writer->last_key, scope);
    scope_defer(scope, unref_files, writer);
    scope_defer(scope, abandon, writer);
    ctx_init(&writer->sync_ctx);
    scope_defer(scope, abandon_sync, writer);
    *out = writer;
    return OK;
}

void ros_writer_set_runner(RosWriter *writer, TaskRunner runner)
{
    ASSERT(!writer->sync_task);
    writer->runner = runner;
}

void ros_writer_skip_syncs(RosWriter *writer)
{
    ASSERT(!writer->file && writer->files.count == 0);
    writer->skips_syncs = true;
}

Status ros_writer_sync_skipped(Ctx *ctx, RosWriter *writer)
{
    Status st = OK;
    RosStore *store = writer->spec.store;
    File *file;

    for (uint32_t i = 0; i < writer->files.count; i++) {
        const char *path =
            ros_file_path(writer->scope, store, writer->spec.relation, writer->files.data[i]->id);

        TRY(file_open(ctx, store->files, path, FILE_READ, &file));
        st = file_sync(ctx, file);
        file_close(file);
        TRY(st);
    }
    TRY(files_sync_dir(ctx, store->files, store->dir));
done:
    return st;
}

static Status begin_file(Ctx *ctx, RosWriter *writer, uint32_t page_rows)
{
    Status st = OK;
    RosStore *store = writer->spec.store;
    int usual_level = writer->spec.compression == COMPRESSION_ZSTD ? ZSTD_LEVEL : 0;
    ParquetWriterOptions options = {.columns = writer->columns,
                                    .columns_count = writer->spec.schema->columns_count + 1,
                                    .compression = writer->spec.compression,
                                    .level = page_rows == WIDE_PAGE_ROWS ? WIDE_LEVEL : usual_level,
                                    .group_rows = writer->spec.group_rows,
                                    .page_rows = page_rows,
                                    .sorted_columns = 1,
                                    .lossless = true,
                                    .runner = writer->runner};

    writer->id = atomic_fetch_add(&store->next_id, 1);
    char *path = ros_file_path(writer->scope, store, writer->spec.relation, writer->id);
    TRY(file_open(ctx, store->files, path, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE,
                  &writer->file));
    writer->own = scope_open(writer->scope, "tier 5 file");
    writer->groups.count = 0;
    writer->rows_count = 0;
    writer->group_bytes = 0;
    TRY(parquet_writer_open(ctx, writer->own, writer->file, &options, &writer->parquet));
done:
    return st;
}

Status ros_writer_cut(Ctx *ctx, RosWriter *writer)
{
    Status st = OK;
    RosFileSpec spec = {.relation = writer->spec.relation,
                        .id = writer->id,
                        .schema = writer->spec.schema,
                        .groups = writer->groups.data,
                        .groups_count = writer->groups.count,
                        .last_key = strbuf_str(&writer->last_key)};

    if (!writer->file)
        goto done;
    TRY(parquet_writer_finish(ctx, writer->parquet, &spec.bytes));
    spec.tail = parquet_writer_tail(writer->parquet);
    TRY(await_sync(ctx, writer));
    RosFile *file = ros_file_new(writer->spec.store, &spec);
    atomic_store(&file->obsolete, true);
    array_push(writer->scope, &writer->files, file);
    scope_close(writer->own);
    TRY(begin_sync(ctx, writer));
done:
    return st;
}

static Str key_at(const Batch *batch, uint32_t row)
{
    const Vector *keys = &batch->columns[batch->columns_count - 1];

    return strview_str((const StrView *)keys->values + vector_index(keys, row));
}

static uint64_t string_bytes(const Batch *batch, uint32_t first, uint32_t rows)
{
    uint64_t bytes = 0;

    for (const Vector *v = batch->columns; v < batch->columns + batch->columns_count; v++) {
        if (v->phys == PHYS_STRING && !v->validity) {
            for (uint32_t row = first; row < first + rows; row++)
                bytes += vector_at(v, StrView, row).len;
            continue;
        }
        for (uint32_t row = first; phys_has_payload(v->phys) && row < first + rows; row++) {
            if (v->phys == PHYS_STRING && !vector_is_null(v, row))
                bytes += vector_at(v, StrView, row).len;
            else if (vector_payload(v, row))
                bytes += vector_payload(v, row)->len;
        }
    }
    return bytes;
}

/* Reading one row decodes a page of each column, so wide rows get short pages. */
static uint32_t choose_page_rows(const Batch *batch)
{
    bool is_wide = string_bytes(batch, 0, batch->rows_count) / batch->rows_count >= WIDE_ROW_BYTES;

    return is_wide ? WIDE_PAGE_ROWS : PARQUET_PAGE_ROWS;
}

static uint64_t rows_bytes(const Batch *batch, uint32_t first, uint32_t rows)
{
    uint64_t width = 0;

    for (uint32_t i = 0; i < batch->columns_count; i++)
        width += phys_size[batch->columns[i].phys];
    return width * rows + string_bytes(batch, first, rows);
}

/* How many of the rows from `first` on still fit the group, by their bytes. */
static uint32_t fitting_rows(RosWriter *writer, const Batch *batch, uint32_t first, uint32_t rows)
{
    uint64_t all = writer->group_bytes + rows_bytes(batch, first, rows);

    if (all <= writer->group_bytes_max) {
        writer->group_bytes = all;
        return rows;
    }
    for (uint32_t row = 0; row < rows; row++) {
        writer->group_bytes += rows_bytes(batch, first + row, 1);
        if (writer->group_bytes > writer->group_bytes_max)
            return row + 1;
    }
    return rows;
}

static bool is_group_full(const RosWriter *writer)
{
    return array_last(&writer->groups).rows_count == writer->spec.group_rows ||
           writer->group_bytes > writer->group_bytes_max;
}

/* Some rows from `first` on: no more than the group and the file have room for. */
static Status add_some(Ctx *ctx, RosWriter *writer, const Batch *batch, uint32_t first,
                       uint32_t *added)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "rows");
    Batch rows;

    if (!writer->file)
        TRY(begin_file(ctx, writer, choose_page_rows(batch)));
    if (writer->groups.count == 0 || is_group_full(writer)) {
        if (writer->group_bytes > writer->group_bytes_max)
            TRY(parquet_writer_end_group(ctx, writer->parquet));
        writer->group_bytes = 0;
        array_push(writer->scope, &writer->groups,
                   (RosGroup){.first_row = writer->rows_count,
                              .first_key = str_copy(writer->own, key_at(batch, first))});
    }
    RosGroup *group = &array_last(&writer->groups);
    uint32_t room = writer->spec.group_rows - group->rows_count;
    *added = fitting_rows(writer, batch, first, MIN(room, batch->rows_count - first));
    batch_range(&rows, scope, batch, first, *added);
    /* The file has the key first. */
    Vector *columns = scope_new_array(scope, Vector, rows.columns_count);
    columns[0] = rows.columns[rows.columns_count - 1];
    memcpy(columns + 1, rows.columns, (rows.columns_count - 1) * sizeof *columns);
    rows.columns = columns;
    TRY(parquet_writer_write(ctx, writer->parquet, &rows));
    group->rows_count += *added;
    writer->rows_count += *added;
done:
    scope_close(scope);
    return st;
}

Status ros_writer_add(Ctx *ctx, RosWriter *writer, const Batch *batch)
{
    Status st = OK;
    uint32_t added;

    ASSERT(batch->columns_count == writer->spec.schema->columns_count + 1);
    for (uint32_t row = 0; row < batch->rows_count; row += added) {
        TRY(add_some(ctx, writer, batch, row, &added));
        Str last = key_at(batch, row + added - 1);
        strbuf_clear(&writer->last_key);
        strbuf_append_str(&writer->last_key, last);
        if (writer->rows_count >= writer->spec.file_rows ||
            (writer->groups.count == groups_max(writer->spec.schema) && is_group_full(writer)))
            TRY(ros_writer_cut(ctx, writer));
    }
done:
    return st;
}

Status ros_writer_finish(Ctx *ctx, RosWriter *writer, RosFile *const **files, uint32_t *count)
{
    Status st = OK;

    TRY(ros_writer_cut(ctx, writer));
    TRY(await_sync(ctx, writer));
    if (!writer->skips_syncs)
        TRY(files_sync_dir(ctx, writer->spec.store->files, writer->spec.store->dir));
    *files = writer->files.data;
    *count = writer->files.count;
done:
    return st;
}
