// SPDX-License-Identifier: Apache-2.0
//
// PostgreSQL's hash functions, which applications use for advisory lock keys and sampling. They are
// Bob Jenkins's lookup3 with another initial state, and the last word shifted by one byte. The
// engine's own hash tables do not use them.
#include "func/rows.h"

static uint32_t rotate(uint32_t x, unsigned bits)
{
    return x << bits | x >> (32 - bits);
}

static void mix(uint32_t s[3])
{
    static const uint8_t bits[] = {4, 6, 8, 16, 19, 4};

    for (unsigned i = 0; i < ARRAY_COUNT(bits); i++) {
        uint32_t *previous = &s[(i + 2) % 3];
        s[i % 3] = (s[i % 3] - *previous) ^ rotate(*previous, bits[i]);
        *previous += s[(i + 1) % 3];
    }
}

static uint64_t hash(Str bytes, uint64_t seed)
{
    static const uint8_t bits[] = {14, 11, 25, 16, 4, 14, 24};
    uint32_t start = 0x9e3779b9U + (uint32_t)bytes.len + 3923095U;
    uint32_t s[3] = {start + (uint32_t)(seed >> 32), start + (uint32_t)seed, start};
    size_t whole = bytes.len - bytes.len % 12;

    if (seed)
        mix(s);
    for (size_t i = 0; i < bytes.len; i++) {
        size_t at = i % 12 + (i >= whole + 8);
        s[at / 4] += (uint32_t)(uint8_t)bytes.ptr[i] << (at % 4 * 8);
        if (i % 12 == 11)
            mix(s);
    }
    for (unsigned i = 0; i < ARRAY_COUNT(bits); i++) {
        uint32_t previous = s[(i + 1) % 3];
        s[(i + 2) % 3] = (s[(i + 2) % 3] ^ previous) - rotate(previous, bits[i]);
    }
    return (uint64_t)s[1] << 32 | s[2];
}

static uint64_t hash_row(const Vector *v, uint32_t row, uint64_t seed)
{
    Datum value = datum_from_vector(v, row);

    if (v->phys == PHYS_STRING || v->phys == PHYS_UUID)
        return hash(datum_flat_bytes(&value), seed);
    /* Equal integers of any width hash alike. */
    int64_t n = v->phys == PHYS_INT16   ? value.int16
                : v->phys == PHYS_INT32 ? value.int32
                                        : value.int64;
    uint32_t folded = (uint32_t)n ^ (uint32_t)((n < 0 ? ~n : n) >> 32);
    return hash(str_make((const char *)&folded, sizeof folded), seed);
}

KERNEL_ROWS(func_jenkins, KERNEL_RESULT(int32_t) = (int32_t)hash_row(args[0], i, 0);)
KERNEL_ROWS(func_jenkins_seeded,
            KERNEL_RESULT(uint64_t) = hash_row(args[0], i, KERNEL_ARG(uint64_t, 1));)
