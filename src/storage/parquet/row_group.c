// SPDX-License-Identifier: Apache-2.0
//
// Encodes a full row group and appends it to the file. With a task runner this happens in the
// background, while the writer's thread gathers the next group: tasks take steps by a counter.
// The first step appends the group before, and each other one encodes a column. The writer's thread
// takes the steps that are left when it needs the group's place. The file's bytes do not depend on
// who did what.
#include "storage/parquet/writer_int.h"

#include "storage/parquet/thrift.h"

#define TASKS_MAX 16u

/* ---- appending ---- */

/* The chunk's offset index, once its place in the file is known. */
static Str encode_locations(Scope *scope, const ColumnBuffer *column, uint64_t base)
{
    StrBuf out = {0};
    uint32_t first_row = 0;
    int last = 0;

    thrift_write_list(&out, &last, 1, THRIFT_STRUCT, column->pages.count);
    for (uint32_t i = 0; i < column->pages.count; i++) {
        const PageValues *page = &column->pages.data[i];
        int field = 0;

        thrift_write_int(&out, &field, 1, THRIFT_I64, (int64_t)(base + page->offset));
        thrift_write_int(&out, &field, 2, THRIFT_I32, (int64_t)page->bytes);
        thrift_write_int(&out, &field, 3, THRIFT_I64, first_row);
        thrift_write_stop(&out);
        first_row += page->rows;
    }
    thrift_write_stop(&out);
    Str locations = str_copy(scope, strbuf_str(&out));
    strbuf_free(&out);
    return locations;
}

static Status append_column(Ctx *ctx, ParquetWriter *writer, ColumnBuffer *column)
{
    WrittenChunk *chunk = column->chunk;
    uint64_t base = writer_position(writer);

    chunk->offset += base;
    if (chunk->encoding == ENCODING_RLE_DICTIONARY)
        chunk->dictionary_offset = base;
    if (chunk->bloom_bytes)
        chunk->bloom_offset += base;
    chunk->locations = encode_locations(writer->appended, column, base);
    Status st = writer_append(ctx, writer, strbuf_str(&column->encoded));
    strbuf_free(&column->encoded);
    return st;
}

static void clear_group(const ParquetWriter *writer, RowGroup *group)
{
    for (uint32_t i = 0; i < writer->options.columns_count; i++) {
        strbuf_free(&group->columns[i].encoded);
        group->columns[i] = (ColumnBuffer){0};
    }
    scope_reset(group->scope);
}

/* ---- in the background ---- */

static Status append_encoded(Ctx *ctx, ParquetWriter *writer)
{
    Status st = OK;

    if (!writer->has_encoded)
        return OK;
    for (uint32_t i = 0; i < writer->options.columns_count; i++)
        TRY(append_column(ctx, writer, &writer->encoded.columns[i]));
    clear_group(writer, &writer->encoded);
    writer->has_encoded = false;
done:
    return st;
}

/* Keeps what appending needs of the group that the tasks have encoded, and frees its values. */
static void keep_encoded(ParquetWriter *writer)
{
    ASSERT(!writer->has_encoded);
    for (uint32_t i = 0; i < writer->options.columns_count; i++) {
        ColumnBuffer *from = &writer->encoding.columns[i], *to = &writer->encoded.columns[i];

        *to = (ColumnBuffer){.encoded = from->encoded, .chunk = from->chunk};
        from->encoded = (StrBuf){0};
        for (const PageValues *page = from->pages.data; to->pages.count < from->pages.count; page++)
            array_push(
                writer->encoded.scope, &to->pages,
                (PageValues){.rows = page->rows, .offset = page->offset, .bytes = page->bytes});
    }
    clear_group(writer, &writer->encoding);
    writer->has_encoded = true;
}

static void encode_columns(void *arg)
{
    ColumnEncoder *self = arg;
    ParquetWriter *writer = self->writer;
    RowGroup *group = &writer->encoding;
    uint32_t count = writer->options.columns_count;

    while (!writer->has_failed) {
        uint32_t step = atomic_fetch_add(&writer->steps_taken, 1);

        if (step > count)
            break;
        if (step == 0)
            self->status = append_encoded(&self->ctx, writer);
        else
            self->status = column_encode(&self->ctx, self, step - 1, &group->columns[step - 1]);
        if (self->status != OK)
            writer->has_failed = true;
    }
}

static void finish_tasks(ParquetWriter *writer)
{
    const TaskRunner *runner = &writer->options.runner;

    for (uint32_t i = 1; writer->is_encoding && i < writer->encoders_count; i++)
        runner->finish(runner->pool, writer->encoders[i].task);
    writer->is_encoding = false;
}

static Status await_tasks(Ctx *ctx, ParquetWriter *writer)
{
    bool was_encoding = writer->is_encoding;

    if (was_encoding)
        encode_columns(&writer->encoders[0]);
    finish_tasks(writer);
    for (uint32_t i = 0; i < writer->encoders_count; i++) {
        if (writer->encoders[i].status != OK) {
            error_adopt(ctx, &writer->encoders[i].ctx);
            return writer->encoders[i].status;
        }
    }
    if (was_encoding)
        keep_encoded(writer);
    return OK;
}

Status row_group_await(Ctx *ctx, ParquetWriter *writer)
{
    Status st = await_tasks(ctx, writer);

    return st == OK ? append_encoded(ctx, writer) : st;
}

static void start_tasks(ParquetWriter *writer)
{
    const TaskRunner *runner = &writer->options.runner;
    RowGroup empty = writer->encoding;

    writer->encoding = writer->group;
    writer->group = empty;
    writer->steps_taken = 0;
    writer->is_encoding = true;
    for (uint32_t i = 1; i < writer->encoders_count; i++)
        writer->encoders[i].task =
            runner->start(runner->pool, encode_columns, &writer->encoders[i]);
}

/* ---- the writer's thread ---- */

/* Only one encoded column is in memory at a time. */
static Status write_alone(Ctx *ctx, ParquetWriter *writer)
{
    Status st = OK;

    for (uint32_t i = 0; i < writer->options.columns_count; i++) {
        TRY(column_encode(ctx, &writer->encoders[0], i, &writer->group.columns[i]));
        TRY(append_column(ctx, writer, &writer->group.columns[i]));
    }
    clear_group(writer, &writer->group);
done:
    return st;
}

Status parquet_writer_end_group(Ctx *ctx, ParquetWriter *writer)
{
    Status st = OK;
    WrittenGroup group = {.rows = writer->rows};

    if (writer->rows == 0)
        return OK;
    TRY(await_tasks(ctx, writer));
    group.chunks = scope_new_array(writer->scope, WrittenChunk, writer->options.columns_count);
    for (uint32_t i = 0; i < writer->options.columns_count; i++)
        writer->group.columns[i].chunk = &group.chunks[i];
    array_push(writer->scope, &writer->groups, group);
    if (writer->encoders_count > 1)
        start_tasks(writer);
    else
        TRY(write_alone(ctx, writer));
    writer->strings_left = 0;
    writer->rows = 0;
done:
    return st;
}

static void close_groups(void *arg)
{
    ParquetWriter *writer = arg;

    writer->has_failed = true;
    finish_tasks(writer);
    clear_group(writer, &writer->group);
    clear_group(writer, &writer->encoding);
    clear_group(writer, &writer->encoded);
    for (uint32_t i = 0; i < writer->encoders_count; i++) {
        strbuf_free(&writer->encoders[i].page);
        strbuf_free(&writer->encoders[i].packed);
        strbuf_free(&writer->encoders[i].run_lengths.encoded);
        ctx_free(&writer->encoders[i].ctx);
    }
}

static RowGroup new_group(const ParquetWriter *writer)
{
    return (RowGroup){
        .scope = scope_open(writer->scope, "parquet row group"),
        .columns = scope_new_array(writer->scope, ColumnBuffer, writer->options.columns_count)};
}

void row_groups_open(ParquetWriter *writer)
{
    uint32_t tasks = MIN(writer->options.runner.tasks_max, writer->options.columns_count);

    writer->group = new_group(writer);
    writer->encoding = new_group(writer);
    writer->encoded = new_group(writer);
    writer->appended = scope_open(writer->scope, "parquet chunks");
    writer->encoders_count = 1 + MIN(tasks, TASKS_MAX);
    writer->encoders = scope_new_array(writer->scope, ColumnEncoder, writer->encoders_count);
    for (uint32_t i = 0; i < writer->encoders_count; i++) {
        ColumnEncoder *encoder = &writer->encoders[i];

        encoder->writer = writer;
        encoder->scope = scope_open(writer->scope, "parquet encoder");
        encoder->scratch = scope_open(writer->scope, "parquet column");
        ctx_init(&encoder->ctx);
    }
    /* The newest scope is closed first, so the tasks end before their memory does. */
    scope_defer(scope_open(writer->scope, "parquet tasks"), close_groups, writer);
}
