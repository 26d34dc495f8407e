// SPDX-License-Identifier: Apache-2.0
//
// Rows are written into a buffer, which goes to a file in pieces and to a client row by row.
// See copy_out.h.
#include "copy/copy_out.h"

#include "copy/copy_target.h"
#include "func/json_out.h"

#include <errno.h>

#define OUT_PIECE_BYTES ((size_t)64 << 10)

/* A Parquet file is written from front to back, so its bytes can go to the client as they come. */
typedef struct ClientFile {
    File file;
    const CopyOut *out;
    Ctx *ctx;      /* of the current call */
    Status status; /* of the last message, which an errno cannot carry */
} ClientFile;

static int send_piece(File *file, const void *bytes, size_t count, uint64_t offset UNUSED,
                      size_t *done)
{
    ClientFile *self = (ClientFile *)file;

    *done = MIN(count, OUT_PIECE_BYTES);
    self->status = self->out->send(self->out->send_arg, self->ctx, str_make(bytes, *done));
    return self->status == OK ? 0 : EIO;
}

static Status open_parquet(Ctx *ctx, Scope *scope, CopyOut *out)
{
    static const FilesOps ops = {.write = send_piece};
    static Files clients = {&ops};

    if (out->file == NULL) {
        out->client = scope_new(scope, ClientFile);
        *out->client = (ClientFile){.file = {&clients, scope_strdup(scope, "stdout")}, .out = out};
    }
    return copy_parquet_writer(ctx, scope, out->file ? out->file : &out->client->file,
                               &out->options, &(CopyFields){out->columns, out->columns_count},
                               &out->parquet);
}

/* Without rows, it ends the file. */
static Status write_parquet(Ctx *ctx, CopyOut *out, const Batch *rows)
{
    if (out->client)
        out->client->ctx = ctx;
    Status st = rows ? copy_parquet_write(ctx, out->parquet, rows, out->io)
                     : parquet_writer_finish(ctx, out->parquet, &out->offset);
    return out->client && out->client->status != OK ? out->client->status : st;
}

static Status flush_out(CopyOut *out, Ctx *ctx, bool is_last)
{
    Status st = OK;
    Str bytes = strbuf_str(&out->buffer);
    StrBuf compressed = {0};

    if (out->compressor) {
        TRY(compressor_write(ctx, out->compressor, bytes, is_last, &compressed));
        bytes = strbuf_str(&compressed);
    }
    if (out->file && bytes.len) {
        TRY(file_write(ctx, out->file, bytes.ptr, bytes.len, out->offset));
        out->offset += bytes.len;
    }
    strbuf_clear(&out->buffer);
done:
    strbuf_free(&compressed);
    return st;
}

/* What goes to the client goes at once: a row (or what stands around them) is one message. */
static Status send_out(CopyOut *out, Ctx *ctx)
{
    Status st = OK;

    if (out->file == NULL && out->buffer.len) {
        TRY(out->send(out->send_arg, ctx, strbuf_str(&out->buffer)));
        strbuf_clear(&out->buffer);
    }
done:
    return st;
}

/* An object on one line. A value of type json may have line breaks, but only between its tokens. */
static void write_json_row(CopyOut *out, const Batch *batch, uint32_t row)
{
    StrBuf *line = &out->buffer;
    size_t start = line->len;

    strbuf_append_c(line, "{");
    for (uint32_t i = 0; i < out->columns_count; i++) {
        Datum value = datum_from_vector(&batch->columns[i], row);

        strbuf_append_str(line, out->json_keys[i]);
        json_append_datum(line, out->io, &value);
    }
    for (size_t at = start; at < line->len; at++) {
        if (line->ptr[at] == '\n' || line->ptr[at] == '\r')
            line->ptr[at] = ' ';
    }
    strbuf_append_c(line, "}\n");
}

static void make_json_keys(CopyOut *out, Scope *scope)
{
    out->json_keys = scope_new_array(scope, Str, out->columns_count + 1);
    for (uint32_t i = 0; i < out->columns_count; i++) {
        Datum name = datum_string(OID_TEXT, out->columns[i].name);
        StrBuf key = {0};

        strbuf_append_c(&key, i ? "," : "");
        json_append_datum(&key, out->io, &name);
        strbuf_append_c(&key, ":");
        out->json_keys[i] = str_copy(scope, strbuf_str(&key));
        strbuf_free(&key);
    }
}

Status copy_out_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    Status st = OK;
    CopyOut *out = arg;

    if (out->parquet) {
        Batch columns = {batch->rows_count, out->columns_count, batch->columns};
        out->rows += batch->rows_count;
        return write_parquet(ctx, out, &columns);
    }
    if (out->options.format == COPY_BINARY)
        TRY(copy_check_row_ids(ctx, out->plan, batch));
    if (batch->rows_count && !out->json_keys)
        copy_prepare_writer(&out->writer, batch);
    for (uint32_t row = 0; row < batch->rows_count; row++) {
        size_t start = out->buffer.len;
        if (out->json_keys)
            write_json_row(out, batch, row);
        else
            copy_write_row(&out->buffer, &out->writer, batch, row);
        TRY(copy_encode(ctx, &out->buffer, start, &out->options, batch));
        out->rows++;
        TRY(send_out(out, ctx));
        if (out->buffer.len >= OUT_PIECE_BYTES)
            TRY(flush_out(out, ctx, false));
    }
done:
    return st;
}

static void write_header(CopyOut *out, Scope *scope)
{
    const char **names = scope_new_array(scope, const char *, out->columns_count + 1);

    for (uint32_t i = 0; i < out->columns_count; i++)
        names[i] = str_to_c(scope, out->columns[i].name);
    copy_write_header(&out->buffer, &out->options, names, out->columns_count);
}

void copy_out_describe(Scope *scope, CopyOut *out, const PlannedStatement *plan)
{
    RowField *columns = scope_new_array(scope, RowField, plan->result_columns_count + 1);

    /* The plan's own type has the precision that clients are not told. */
    for (uint32_t i = 0; i < plan->result_columns_count; i++)
        columns[i] = (RowField){str_from(plan->result_columns[i].name),
                                out->options.format == COPY_PARQUET ? plan->plan->columns[i].type
                                                                    : plan->result_columns[i].type};
    out->plan = plan;
    out->columns = columns;
    out->columns_count = plan->result_columns_count;
}

Status copy_out_begin(Ctx *ctx, Scope *scope, CopyOut *out)
{
    Status st = OK;
    CopyColumn *columns = scope_new_array(scope, CopyColumn, out->columns_count + 1);

    for (uint32_t i = 0; i < out->columns_count; i++)
        columns[i].force_quote =
            out->options.force_quote_all ||
            copy_names_include(&out->options.force_quote, out->columns[i].name);
    out->writer = (CopyRowWriter){&out->options, out->io, columns, out->columns_count};
    if (out->options.format == COPY_PARQUET)
        TRY(open_parquet(ctx, scope, out));
    else if (out->file)
        out->compressor = compressor_new(scope, out->path);
    if (out->options.format == COPY_JSON)
        make_json_keys(out, scope);
    if (out->options.format == COPY_BINARY)
        copy_write_binary_start(&out->buffer); /* goes with the first row, as clients expect */
    if (out->options.header != COPY_HEADER_NONE) {
        write_header(out, scope);
        TRY(copy_encode(ctx, &out->buffer, 0, &out->options, NULL));
        TRY(send_out(out, ctx));
    }
done:
    return st;
}

Status copy_out_end(Ctx *ctx, CopyOut *out)
{
    Status st = OK;

    if (out->parquet)
        return write_parquet(ctx, out, NULL);
    if (out->options.format == COPY_BINARY)
        copy_write_binary_end(&out->buffer);
    TRY(send_out(out, ctx));
    TRY(flush_out(out, ctx, true));
done:
    return st;
}
