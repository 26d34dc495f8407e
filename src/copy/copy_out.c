// SPDX-License-Identifier: Apache-2.0
//
// Rows are written into a buffer, which goes to a file in pieces and to a client row by row.
// See copy_out.h.
#include "copy/copy_out.h"

#include "copy/copy_target.h"

#define OUT_PIECE_BYTES ((size_t)64 << 10)

static Status flush_out(CopyOut *out, Ctx *ctx)
{
    Status st = OK;

    if (out->file) {
        TRY(file_write(ctx, out->file, out->buffer.ptr, out->buffer.len, out->offset));
        out->offset += out->buffer.len;
    }
    strbuf_clear(&out->buffer);
done:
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

Status copy_out_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    Status st = OK;
    CopyOut *out = arg;

    if (out->parquet) {
        Batch columns = {batch->rows_count, out->columns_count, batch->columns};
        out->rows += batch->rows_count;
        return copy_parquet_write(ctx, out->parquet, &columns, out->io);
    }
    if (out->options.format == COPY_BINARY)
        TRY(copy_check_row_ids(ctx, out->plan, batch));
    if (batch->rows_count)
        copy_prepare_writer(&out->writer, batch);
    for (uint32_t row = 0; row < batch->rows_count; row++) {
        size_t start = out->buffer.len;
        copy_write_row(&out->buffer, &out->writer, batch, row);
        TRY(copy_encode(ctx, &out->buffer, start, &out->options, batch));
        out->rows++;
        TRY(send_out(out, ctx));
        if (out->buffer.len >= OUT_PIECE_BYTES)
            TRY(flush_out(out, ctx));
    }
done:
    return st;
}

static void write_header(CopyOut *out, const PlannedStatement *plan, Scope *scope)
{
    const char **names = scope_new_array(scope, const char *, plan->result_columns_count + 1);

    for (uint32_t i = 0; i < plan->result_columns_count; i++)
        names[i] = plan->result_columns[i].name;
    copy_write_header(&out->buffer, &out->options, names, plan->result_columns_count);
}

Status copy_out_begin(Ctx *ctx, Scope *scope, CopyOut *out)
{
    Status st = OK;
    const PlannedStatement *plan = out->plan;
    CopyColumn *columns = scope_new_array(scope, CopyColumn, out->columns_count + 1);

    for (uint32_t i = 0; i < out->columns_count; i++)
        columns[i].force_quote =
            out->options.force_quote_all ||
            copy_names_include(&out->options.force_quote, str_from(plan->result_columns[i].name));
    out->writer = (CopyRowWriter){&out->options, out->io, columns, out->columns_count};
    if (out->options.format == COPY_PARQUET)
        TRY(copy_parquet_writer(ctx, scope, out->file, &out->options, plan, &out->parquet));
    if (out->options.format == COPY_BINARY)
        copy_write_binary_start(&out->buffer); /* goes with the first row, as clients expect */
    if (out->options.header != COPY_HEADER_NONE) {
        write_header(out, plan, scope);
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
        return parquet_writer_finish(ctx, out->parquet, &out->offset);
    if (out->options.format == COPY_BINARY)
        copy_write_binary_end(&out->buffer);
    TRY(send_out(out, ctx));
    TRY(flush_out(out, ctx));
done:
    return st;
}
