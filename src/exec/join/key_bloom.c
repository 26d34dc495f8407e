// SPDX-License-Identifier: Apache-2.0
//
// The loops over a Bloom filter of join keys. Called by a spilling join's build and probe
// (hash_spill.c), and by the scans that feed it. See key_bloom.h.
#include "exec/join/key_bloom.h"

#define MARK_NUMBERS(T)                                                 \
    do {                                                                \
        for (uint32_t row = 0; row < rows; row++)                       \
            out[row] = key_bloom_number_mark(vector_at(&copy, T, row)); \
    } while (0)

void key_bloom_number_marks(const Vector *numbers, uint32_t rows, uint64_t *out)
{
    const Vector copy = *numbers; /* which no store below can change */

    switch (copy.phys) {
    case PHYS_INT16: MARK_NUMBERS(int16_t); break;
    case PHYS_INT32: MARK_NUMBERS(int32_t); break;
    default: MARK_NUMBERS(int64_t); break;
    }
}

uint32_t key_bloom_select(const KeyBloom *bloom, const uint64_t *marks, uint32_t rows,
                          uint32_t *out)
{
    const KeyBloom copy = *bloom;
    uint32_t kept = 0;

    for (uint32_t row = 0; row < rows; row++) {
        out[kept] = row;
        kept += key_bloom_may_have(&copy, marks[row]);
    }
    return kept;
}

void key_bloom_merge(const KeyBloom *into, const KeyBloom *from)
{
    ASSERT(into->mask <= from->mask);
    for (uint64_t at = 0; at <= from->mask; at++)
        into->words[at & into->mask] |= from->words[at];
}
