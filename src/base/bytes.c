// SPDX-License-Identifier: Apache-2.0
//
// Messages between nodes consist mostly of integers, so each is stored with one instruction and no
// call into the C library. See bytes.h.
#include "base/bytes.h"

static inline void put(StrBuf *out, const void *value, size_t width)
{
    if (UNLIKELY(out->cap - out->len < width))
        strbuf_reserve(out, width);
    memcpy(out->ptr + out->len, value, width);
    out->len += width;
}

void bytes_put_u8(StrBuf *out, uint8_t value)
{
    put(out, &value, sizeof value);
}

void bytes_put_u32(StrBuf *out, uint32_t value)
{
    put(out, &value, sizeof value);
}

void bytes_put_u64(StrBuf *out, uint64_t value)
{
    put(out, &value, sizeof value);
}

void bytes_put_str(StrBuf *out, Str value)
{
    ASSERT(value.len <= UINT32_MAX);
    bytes_put_u32(out, (uint32_t)value.len);
    strbuf_append_str(out, value);
}
