// SPDX-License-Identifier: Apache-2.0
//
// Parquet has checksums for the contents of pages, but not for their headers or for Bloom filters.
// A lossless file therefore has the CRC-32C of each block before its page index in its metadata, as
// hexadecimal digits after the number of bytes that they cover. Verifying them needs no decoding.
#include "storage/parquet/writer_int.h"

#include "base/crc32c.h"
#include "base/memory.h"

#include <stdio.h>
#include <stdlib.h>

#define KEY           "dbaspot.checksums"
#define BLOCK_BYTES   ((uint64_t)64 << 10)
#define READ_BYTES    (4 * BLOCK_BYTES)
#define LENGTH_DIGITS 16
#define CRC_DIGITS    8
#define BATCH_ROWS    1024u

void checksums_add(ParquetWriter *writer, Str bytes)
{
    for (size_t done = 0, count; done < bytes.len; done += count) {
        uint64_t within = (writer->at + done) % BLOCK_BYTES;

        if (within == 0)
            array_push(writer->appended, &writer->checksums, 0);
        count = MIN(bytes.len - done, BLOCK_BYTES - within);
        uint32_t *crc = &array_last(&writer->checksums);
        *crc = crc32c(*crc, bytes.ptr + done, count);
    }
}

void checksums_store(ParquetWriter *writer)
{
    StrBuf text = {0};

    ASSERT(writer->out.len == 0);
    strbuf_printf(&text, "%0*llx", LENGTH_DIGITS, (unsigned long long)writer->at);
    for (uint32_t i = 0; i < writer->checksums.count; i++)
        strbuf_printf(&text, "%0*x", CRC_DIGITS, writer->checksums.data[i]);
    parquet_writer_set(writer, STR(KEY), strbuf_str(&text));
    strbuf_free(&text);
}

static uint64_t number_at(const char *digits, int count)
{
    char text[LENGTH_DIGITS + 1];

    snprintf(text, sizeof text, "%.*s", count, digits);
    return strtoull(text, NULL, 16);
}

/* The blocks that hold any of the bytes [from, to). */
static Status verify_blocks(Ctx *ctx, const ParquetFile *file, Str checksums, uint64_t from,
                            uint64_t to)
{
    Status st = OK;
    uint64_t covered = checksums.len >= LENGTH_DIGITS ? number_at(checksums.ptr, LENGTH_DIGITS) : 0;

    if (covered > file->bytes ||
        checksums.len != LENGTH_DIGITS + align_up(covered, BLOCK_BYTES) / BLOCK_BYTES * CRC_DIGITS)
        return parquet_corrupted(ctx, file->file, file->bytes, "its checksums are malformed");
    char *buffer = mem_alloc(READ_BYTES);
    to = MIN(align_up(to, BLOCK_BYTES), covered);
    for (uint64_t at = from - from % BLOCK_BYTES; at < to; at += READ_BYTES) {
        size_t count = MIN(READ_BYTES, to - at);

        TRY(file_read(ctx, file->file, buffer, count, at));
        for (size_t done = 0; done < count; done += BLOCK_BYTES) {
            size_t place = LENGTH_DIGITS + (at + done) / BLOCK_BYTES * CRC_DIGITS;

            if (crc32c(0, buffer + done, MIN(BLOCK_BYTES, count - done)) !=
                number_at(checksums.ptr + place, CRC_DIGITS))
                TRY(parquet_corrupted(ctx, file->file, at + done, "a block's checksum differs"));
        }
    }
done:
    mem_free(buffer);
    return st;
}

static Status decode_chunk(Ctx *ctx, const ParquetFile *file, uint32_t group, uint32_t column)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "verify");
    uint32_t rows_count = file->info.groups[group].rows_count;
    ParquetCursor *cursor;
    Vector values;

    TRY(parquet_cursor_open(ctx, scope, file, group, column, &cursor));
    for (uint32_t row = 0; row < rows_count; row += BATCH_ROWS)
        TRY(parquet_cursor_read(ctx, cursor, MIN(rows_count - row, BATCH_ROWS), &values));
done:
    scope_close(scope);
    return st;
}

Status parquet_verify(Ctx *ctx, const ParquetFile *file)
{
    Status st = OK;
    const Str *checksums = parquet_value(file, STR(KEY));

    if (checksums)
        return verify_blocks(ctx, file, *checksums, 0, file->bytes);
    for (uint32_t group = 0; group < file->info.groups_count; group++) {
        for (uint32_t column = 0; column < file->info.columns_count; column++)
            TRY(decode_chunk(ctx, file, group, column));
    }
done:
    return st;
}

Status parquet_verify_bloom(Ctx *ctx, const ParquetFile *file, uint32_t group, uint32_t column)
{
    const Str *checksums = parquet_value(file, STR(KEY));
    const Chunk *chunk = file_chunk(file, group, column);

    if (!checksums)
        return OK;
    return verify_blocks(ctx, file, *checksums, chunk->bloom_offset,
                         chunk->bloom_offset + chunk->bloom_bytes);
}
