// SPDX-License-Identifier: Apache-2.0
//
// As bytes.h, in the forms of PostgreSQL's protocols: big-endian integers and terminated strings.
// Any thread.
#ifndef DBASPOT_BASE_NETWORK_BYTES_H
#define DBASPOT_BASE_NETWORK_BYTES_H

#include "base/bytes.h"

static inline uint64_t network_take_uint(ByteReader *reader, size_t width)
{
    return __builtin_bswap64(bytes_take_uint(reader, width)) >> (64 - 8 * width);
}

static inline void network_put_uint(StrBuf *out, uint64_t value, size_t width)
{
    uint64_t swapped = __builtin_bswap64(value << (64 - 8 * width));

    strbuf_append(out, &swapped, width);
}

/* The result is terminated. */
static inline Str network_take_text(ByteReader *reader)
{
    size_t length = reader->rest.len ? strnlen(reader->rest.ptr, reader->rest.len) : 0;
    Str text = bytes_take(reader, length + 1);

    return reader->bad ? STR("") : str_make(text.ptr, length);
}

static inline void network_put_text(StrBuf *out, Str text)
{
    strbuf_append_str(out, text);
    bytes_put_u8(out, 0);
}

#endif
