// SPDX-License-Identifier: Apache-2.0
//
// The times stand outside the seal's hidden bytes, so replay can pass over old blocks without the
// master key that they were written under. See block.h.
#include "bucket/format/block.h"

#include "base/compress.h"

Status log_block_put(Ctx *ctx, const Sealer *sealer, const LogBlock *block, Str records,
                     StrBuf *out)
{
    Status st = OK;
    StrBuf packed = {0};
    size_t start = envelope_begin(out, ENVELOPE_BLOCK), contents = out->len;

    ASSERT(records.len <= LOG_BLOCK_BYTES_MAX);
    bytes_put_u64(out, block->after_ts);
    bytes_put_u64(out, block->through_ts);
    bytes_put_u64(out, block->last_ts);
    bytes_put_u32(out, block->part);
    bytes_put_u32(out, (uint32_t)records.len);
    char *room = strbuf_reserve(&packed, compress_bound(COMPRESSION_ZSTD, records.len));
    if (records.len)
        TRY(compress_block(ctx, COMPRESSION_ZSTD, 1, records, room, &packed.len));
    TRY(seal_put(ctx, sealer, out, contents, strbuf_str(&packed)));
    envelope_end(out, start);
done:
    strbuf_free(&packed);
    return st;
}

Status log_block_take(Ctx *ctx, const char *name, Str *rest, LogBlock *out)
{
    Status st = OK;

    TRY(envelope_open(ctx, ENVELOPE_BLOCK, name, rest, &out->rest));
    out->start = out->rest.rest.ptr;
    out->after_ts = bytes_take_u64(&out->rest);
    out->through_ts = bytes_take_u64(&out->rest);
    out->last_ts = bytes_take_u64(&out->rest);
    out->part = bytes_take_u32(&out->rest);
    if (out->rest.bad)
        st = envelope_close(ctx, name, &out->rest);
done:
    return st;
}

Status log_block_open(Ctx *ctx, Sealer *sealer, const char *name, const LogBlock *block,
                      StrBuf *records)
{
    Status st = OK;
    ByteReader reader = block->rest;
    size_t bytes = bytes_take_u32(&reader);
    StrBuf packed = {0};

    strbuf_clear(records);
    reader.bad |= bytes > LOG_BLOCK_BYTES_MAX;
    TRY(seal_take(ctx, sealer, &reader, block->start, &packed));
    TRY(envelope_close(ctx, name, &reader));
    if (bytes)
        TRY(decompress_block(ctx, COMPRESSION_ZSTD, strbuf_str(&packed),
                             strbuf_reserve(records, bytes), bytes));
    records->len = bytes;
done:
    strbuf_free(&packed);
    return st;
}
