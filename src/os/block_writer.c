// SPDX-License-Identifier: Apache-2.0
//
// The buffer holds the file from a block's beginning on; what is in whole blocks leaves it with
// each write. A block that is written again has the same bytes as before where those were valid, so
// a crash in the middle of it harms nothing that was durable.
#include "os/block_writer.h"

#include "base/memory.h"

#define BLOCK_BYTES BLOCK_WRITER_BLOCK_BYTES

struct BlockWriter {
    File *file;
    uint64_t at;  /* where the buffer's first byte lies; a block's beginning */
    size_t bytes; /* of the buffer that are valid */
    size_t bytes_max;
    char *buffer;
};

BlockWriter *block_writer_new(size_t buffer_bytes)
{
    BlockWriter *writer = mem_alloc_zero(sizeof *writer);

    writer->bytes_max = BLOCK_BYTES + align_up(buffer_bytes, BLOCK_BYTES);
    writer->buffer = mem_try_alloc_aligned(BLOCK_BYTES, writer->bytes_max);
    ASSERT(writer->buffer != NULL && "out of memory");
    return writer;
}

void block_writer_free(BlockWriter *writer)
{
    if (writer)
        mem_free(writer->buffer);
    mem_free(writer);
}

void block_writer_begin(BlockWriter *writer, File *file)
{
    file_write_directly(file);
    writer->file = file;
    writer->at = 0;
    writer->bytes = 0;
}

/* What is in the buffer, up to a block's end. */
static Status write_buffer(Ctx *ctx, BlockWriter *writer)
{
    Status st = OK;
    size_t end = align_up(writer->bytes, BLOCK_BYTES);
    size_t whole = writer->bytes / BLOCK_BYTES * BLOCK_BYTES;

    memset(writer->buffer + writer->bytes, 0, end - writer->bytes);
    TRY(file_write(ctx, writer->file, writer->buffer, end, writer->at));
    memmove(writer->buffer, writer->buffer + whole, writer->bytes - whole);
    writer->at += whole;
    writer->bytes -= whole;
done:
    return st;
}

Status block_writer_put(Ctx *ctx, BlockWriter *writer, const void *bytes, size_t count)
{
    Status st = OK;

    while (count) {
        size_t part = MIN(count, writer->bytes_max - writer->bytes);

        memcpy(writer->buffer + writer->bytes, bytes, part);
        writer->bytes += part;
        bytes = (const char *)bytes + part;
        count -= part;
        TRY(write_buffer(ctx, writer));
    }
done:
    return st;
}
