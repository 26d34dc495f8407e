// SPDX-License-Identifier: Apache-2.0
//
// The version is checked before the checksum, so a later format may change everything after it.
// See envelope.h.
#include "bucket/format/envelope.h"

#include "base/crc32c.h"

#define MAGIC_BYTES  8u
#define HEADER_BYTES (MAGIC_BYTES + sizeof(uint32_t) + sizeof(uint64_t))

static const char magics[ENVELOPE_KINDS_COUNT][MAGIC_BYTES + 1] = {
    [ENVELOPE_ROOT] = "dbspotRT",    [ENVELOPE_HEAD] = "dbspotHD",
    [ENVELOPE_IMAGE] = "dbspotCP",   [ENVELOPE_NAMES] = "dbspotNM",
    [ENVELOPE_BLOCK] = "dbspotLG",   [ENVELOPE_USAGE] = "dbspotUS",
    [ENVELOPE_STATE] = "dbspotST",   [ENVELOPE_TABLE] = "dbspotFT",
    [ENVELOPE_TENANTS] = "dbspotTN", [ENVELOPE_ADDITION] = "dbspotAD",
};

size_t envelope_begin(StrBuf *out, EnvelopeKind kind)
{
    return envelope_begin_format(out, kind, BUCKET_FORMAT);
}

size_t envelope_begin_format(StrBuf *out, EnvelopeKind kind, uint32_t format)
{
    size_t start = out->len;

    strbuf_append(out, magics[kind], MAGIC_BYTES);
    bytes_put_u32(out, format);
    bytes_put_u64(out, 0);
    return start;
}

void envelope_end(StrBuf *out, size_t start)
{
    uint64_t length = out->len - start - HEADER_BYTES;

    memcpy(out->ptr + start + HEADER_BYTES - sizeof length, &length, sizeof length);
    bytes_put_u32(out, crc32c(0, out->ptr + start, out->len - start));
}

Status envelope_fail_damaged(Ctx *ctx, const char *name)
{
    return error_raise(ctx, E_DATA_CORRUPTED, "\"%s\" of the object store is damaged", name);
}

Status envelope_open(Ctx *ctx, EnvelopeKind kind, const char *name, Str *rest, ByteReader *out)
{
    ByteReader reader = {.rest = *rest};
    bool is_ours = str_is(bytes_take(&reader, MAGIC_BYTES), magics[kind]);
    uint32_t version = bytes_take_u32(&reader);
    uint32_t newest = kind == ENVELOPE_HEAD ? BUCKET_FORMAT_ADDITIONS : BUCKET_FORMAT;

    if (is_ours && version > newest)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "\"%s\" of the object store has format %u, this program supports %u",
                           name, version, newest);
    *out = (ByteReader){.rest = bytes_take(&reader, bytes_take_u64(&reader))};
    uint32_t checksum = bytes_take_u32(&reader);
    if (!is_ours || version == 0 || reader.bad ||
        checksum != crc32c(0, rest->ptr, HEADER_BYTES + out->rest.len))
        return envelope_fail_damaged(ctx, name);
    *rest = reader.rest;
    return OK;
}

bool envelope_try_open(EnvelopeKind kind, Str *rest, ByteReader *out)
{
    if (rest->len <= HEADER_BYTES || memcmp(rest->ptr, magics[kind], MAGIC_BYTES) != 0)
        return false;
    Ctx ctx = {0};
    bool is_sound = envelope_open(&ctx, kind, "", rest, out) == OK;
    ctx_free(&ctx);
    return is_sound;
}

uint32_t envelope_format(Str bytes)
{
    ByteReader reader = {.rest = bytes};

    (void)bytes_take(&reader, MAGIC_BYTES);
    return bytes_take_u32(&reader);
}

bool envelope_follows(EnvelopeKind kind, Str bytes)
{
    ByteReader reader;

    for (size_t at = 1; at < bytes.len; at++) {
        if (envelope_try_open(kind, &(Str){bytes.ptr + at, bytes.len - at}, &reader))
            return true;
    }
    return false;
}

Status envelope_close(Ctx *ctx, const char *name, const ByteReader *reader)
{
    return reader->bad || reader->rest.len ? envelope_fail_damaged(ctx, name) : OK;
}

const char *envelope_take_text(Scope *scope, ByteReader *reader)
{
    Str text = bytes_take_str(reader);

    reader->bad |= memchr(text.ptr, 0, text.len) != NULL;
    return str_to_c(scope, text);
}

void names_encode(StrBuf *out, const ObjectId *ids, uint32_t count, uint32_t required_count)
{
    size_t start = envelope_begin(out, ENVELOPE_NAMES);

    bytes_put_u32(out, required_count);
    bytes_put_u32(out, count);
    for (uint32_t i = 0; i < count; i++)
        object_id_put(out, ids[i]);
    envelope_end(out, start);
}

Status names_decode(Ctx *ctx, Scope *scope, const char *name, Str bytes, ObjectIds *out,
                    uint32_t *required_count)
{
    Status st = OK;
    ByteReader reader;

    TRY(envelope_open(ctx, ENVELOPE_NAMES, name, &bytes, &reader));
    *required_count = bytes_take_u32(&reader);
    for (uint32_t left = bytes_take_count(&reader, OBJECT_ID_SIZE); left > 0; left--)
        array_push(scope, out, object_id_take(&reader));
    reader.bad |= *required_count > out->count;
    TRY(envelope_close(ctx, name, &reader));
done:
    return st;
}
