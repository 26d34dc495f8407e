// SPDX-License-Identifier: Apache-2.0
//
// Encoding of commit stream records: version, kind, commit timestamp, then the length-prefixed
// payload. See stream.h. Any thread.
#include "storage/replica/stream.h"

void stream_record_encode(StrBuf *out, const StreamRecord *record)
{
    bytes_put_u8(out, STREAM_VERSION);
    bytes_put_u8(out, (uint8_t)record->kind);
    bytes_put_u64(out, record->commit_ts);
    bytes_put_str(out, record->payload);
}

Status stream_record_decode(Ctx *ctx, Str *rest, StreamRecord *out)
{
    ByteReader reader = {.rest = *rest};
    uint8_t version = bytes_take_u8(&reader);
    uint8_t kind = bytes_take_u8(&reader);
    bool commits = kind == STREAM_COMMIT || kind == STREAM_END;

    out->kind = (StreamKind)kind;
    out->commit_ts = bytes_take_u64(&reader);
    out->payload = bytes_take_str(&reader);
    if (version > STREAM_VERSION)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "commit stream has format %u, this program supports %u", version,
                           STREAM_VERSION);
    if (reader.bad || kind < STREAM_COMMIT || kind > STREAM_OBJECT ||
        commits != (out->commit_ts != 0))
        return error_raise(ctx, E_DATA_CORRUPTED, "malformed record in the commit stream");
    *rest = reader.rest;
    return OK;
}

Status stream_emit_file(Ctx *ctx, File *file, uint64_t id, StreamEmit emit, void *arg)
{
    Status st = OK;
    StrBuf piece = {0};
    uint64_t size = 0;

    TRY(file_size(ctx, file, &size));
    for (uint64_t offset = 0; offset < size;) {
        size_t count = MIN(size - offset, STREAM_PIECE_BYTES - sizeof id);

        strbuf_clear(&piece);
        bytes_put_u64(&piece, id);
        TRY(file_read(ctx, file, strbuf_reserve(&piece, count), count, offset));
        piece.len += count;
        offset += count;
        TRY(emit(ctx, arg, &(StreamRecord){.kind = STREAM_FILE, .payload = strbuf_str(&piece)}));
    }
done:
    strbuf_free(&piece);
    return st;
}

Status stream_emit_object(Ctx *ctx, Str description, uint64_t id, StreamEmit emit, void *arg)
{
    StrBuf payload = {0};

    bytes_put_u64(&payload, id);
    strbuf_append_str(&payload, description);
    Status st =
        emit(ctx, arg, &(StreamRecord){.kind = STREAM_OBJECT, .payload = strbuf_str(&payload)});
    strbuf_free(&payload);
    return st;
}
