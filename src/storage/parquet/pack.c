// SPDX-License-Identifier: Apache-2.0
//
// Each width has code of its own, in which all shifts are constants and nothing branches. See
// pack.h.
#include "storage/parquet/pack.h"

/* It writes up to eight bytes beyond the groups. */
static ALWAYS_INLINE void pack_width(char *to, const uint32_t *values, uint32_t groups,
                                     uint32_t width)
{
    for (; groups > 0; groups--, values += 8, to += width) {
        uint64_t held = 0;

#pragma GCC unroll 8
        for (uint32_t i = 0; i < 8; i++) {
            uint32_t at = i * width;

            held |= (uint64_t)values[i] << at % 64;
            if (at % 64 + width >= 64) {
                memcpy(to + at / 64 * sizeof held, &held, sizeof held);
                held = (uint64_t)values[i] >> 1 >> (63 - at % 64);
            }
        }
        if (width % 8)
            memcpy(to + width / 8 * sizeof held, &held, sizeof held);
    }
}

#define PACK(width)                            \
    case width:                                \
        pack_width(to, values, groups, width); \
        break;
#define PACK_FOUR(first) PACK(first) PACK(first + 1) PACK(first + 2) PACK(first + 3)

void pack_groups(StrBuf *out, const uint32_t *values, uint32_t groups, uint32_t width)
{
    size_t bytes = (size_t)groups * width;
    char *to = strbuf_reserve(out, bytes + sizeof(uint64_t));

    switch (width) {
        PACK_FOUR(1)
        PACK_FOUR(5)
        PACK_FOUR(9)
        PACK_FOUR(13)
        PACK_FOUR(17)
        PACK_FOUR(21)
        PACK_FOUR(25)
        PACK_FOUR(29)
    default: ASSERT(width == 0);
    }
    out->len += bytes;
}
