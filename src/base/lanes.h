// SPDX-License-Identifier: Apache-2.0
//
// Sixteen bytes in a SIMD register, for scanning text. C's operators work on each lane, and a
// comparison gives 0xFF or 0. Any thread.
#ifndef DBASPOT_BASE_LANES_H
#define DBASPOT_BASE_LANES_H

#include "base/base.h"

#include <string.h>

#define LANES_COUNT 16

typedef uint8_t Lanes __attribute__((vector_size(LANES_COUNT)));

/* REQUIRES: sixteen bytes are readable. */
static ALWAYS_INLINE Lanes lanes_load(const char *at)
{
    Lanes lanes;

    memcpy(&lanes, at, sizeof lanes);
    return lanes;
}

/* Bit i is the highest bit of lane i. */
static ALWAYS_INLINE uint32_t lanes_mask(Lanes lanes)
{
#ifdef __SSE2__
    typedef char Chars __attribute__((vector_size(LANES_COUNT)));

    return (uint32_t)__builtin_ia32_pmovmskb128((Chars)lanes);
#else
    uint32_t mask = 0;

    for (uint32_t i = 0; i < LANES_COUNT; i++)
        mask |= (uint32_t)(lanes[i] >> 7) << i;
    return mask;
#endif
}

/* The lanes in which a comparison holds, as bits. */
#define LANES_WHERE(comparison) lanes_mask((Lanes)(comparison))

#endif
