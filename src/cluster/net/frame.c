// SPDX-License-Identifier: Apache-2.0
//
// See frame.h. The version and the length are checked as soon as the header is there, so a peer
// cannot make us buffer more than one frame of the largest size.
#include "cluster/net/frame.h"

#include "base/crc32c.h"

enum { LENGTH_AT = 2, CHECKSUM_AT = 6 };

static uint32_t checksum_of(const char *frame, size_t payload_bytes)
{
    return crc32c(crc32c(0, frame, CHECKSUM_AT), frame + FRAME_HEADER_BYTES, payload_bytes);
}

size_t frame_open(StrBuf *out, FrameKind kind)
{
    uint8_t header[FRAME_HEADER_BYTES] = {FRAME_VERSION, (uint8_t)kind};

    strbuf_append(out, header, sizeof header);
    return out->len - sizeof header;
}

void frame_close(StrBuf *out, size_t start)
{
    uint32_t length = (uint32_t)(out->len - start - FRAME_HEADER_BYTES);

    ASSERT(length <= FRAME_PAYLOAD_MAX);
    memcpy(out->ptr + start + LENGTH_AT, &length, sizeof length);
    uint32_t checksum = checksum_of(out->ptr + start, length);
    memcpy(out->ptr + start + CHECKSUM_AT, &checksum, sizeof checksum);
}

void frame_put(StrBuf *out, FrameKind kind, Str payload)
{
    size_t start = frame_open(out, kind);

    strbuf_append_str(out, payload);
    frame_close(out, start);
}

void frame_put_refusal(StrBuf *out, uint8_t version, Str reason)
{
    size_t start = frame_open(out, FRAME_REFUSE);

    out->ptr[start] = (char)version;
    strbuf_append_str(out, reason);
    frame_close(out, start);
}

Status frame_take(Ctx *ctx, Str *rest, Frame *out, bool *found)
{
    ByteReader reader = {.rest = *rest};
    uint8_t version = bytes_take_u8(&reader);
    uint8_t kind = bytes_take_u8(&reader);
    uint32_t length = bytes_take_u32(&reader);
    uint32_t checksum = bytes_take_u32(&reader);

    *found = false;
    if (reader.bad)
        return OK;
    if (version != FRAME_VERSION && kind != FRAME_HELLO && kind != FRAME_SET_HELLO &&
        kind != FRAME_REFUSE)
        return error_raise(ctx, E_PROTOCOL_VIOLATION,
                           "the peer speaks protocol version %u, this node version %u", version,
                           FRAME_VERSION);
    if (length > FRAME_PAYLOAD_MAX)
        return error_raise(ctx, E_PROTOCOL_VIOLATION, "a frame of %u bytes is too long", length);
    *out = (Frame){
        .version = version, .kind = (FrameKind)kind, .payload.rest = bytes_take(&reader, length)};
    if (reader.bad)
        return OK;
    if (checksum != checksum_of(rest->ptr, length))
        return error_raise(ctx, E_PROTOCOL_VIOLATION, "a frame has a wrong checksum");
    *rest = reader.rest;
    *found = true;
    return OK;
}
