// SPDX-License-Identifier: Apache-2.0
//
// Little-endian integers and length-prefixed strings, for file formats and protocols. A read past
// the end yields zeros and sets `bad`, so a decoder checks once, after its last field. Any thread.
#ifndef DBASPOT_BASE_BYTES_H
#define DBASPOT_BASE_BYTES_H

#include "base/str.h"

typedef struct ByteReader {
    Str rest;
    bool bad;
} ByteReader;

/* The next `count` bytes, in place. */
static inline Str bytes_take(ByteReader *reader, size_t count)
{
    Str taken = {reader->rest.ptr, count};

    reader->bad = reader->bad || count > reader->rest.len;
    if (reader->bad || count == 0)
        return STR("");
    reader->rest = str_make(taken.ptr + count, reader->rest.len - count);
    return taken;
}

static inline uint64_t bytes_take_uint(ByteReader *reader, size_t width)
{
    Str taken = bytes_take(reader, width);
    uint64_t value = 0;

    if (taken.len == width) /* a constant width becomes one load */
        memcpy(&value, taken.ptr, width);
    return value;
}

static inline uint8_t bytes_take_u8(ByteReader *reader)
{
    return (uint8_t)bytes_take_uint(reader, sizeof(uint8_t));
}

static inline uint32_t bytes_take_u32(ByteReader *reader)
{
    return (uint32_t)bytes_take_uint(reader, sizeof(uint32_t));
}

static inline uint64_t bytes_take_u64(ByteReader *reader)
{
    return bytes_take_uint(reader, sizeof(uint64_t));
}

static inline Str bytes_take_str(ByteReader *reader)
{
    return bytes_take(reader, bytes_take_u32(reader));
}

/* A count of items that take at least `item_bytes` each; 0 if that many cannot follow. */
static inline uint32_t bytes_take_count(ByteReader *reader, size_t item_bytes)
{
    uint32_t count = bytes_take_u32(reader);

    reader->bad = reader->bad || count > reader->rest.len / item_bytes;
    return reader->bad ? 0 : count;
}

/* A string into a terminated buffer; one that does not fit is malformed. */
static inline void bytes_take_text(ByteReader *reader, char *out, size_t size)
{
    Str text = bytes_take_str(reader);

    memset(out, 0, size);
    if (text.len < size)
        memcpy(out, text.ptr, text.len);
    else
        reader->bad = true;
}

void bytes_put_u8(StrBuf *out, uint8_t value);
void bytes_put_u32(StrBuf *out, uint32_t value);
void bytes_put_u64(StrBuf *out, uint64_t value);
void bytes_put_str(StrBuf *out, Str value);

#endif
