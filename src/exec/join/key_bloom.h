// SPDX-License-Identifier: Apache-2.0
//
// A Bloom filter of the keys of a hash join that has spilled. It takes a 64-bit mark for each key.
// The mark is the key's hash, unless the key is one whole number. Then neighbouring numbers get
// neighbouring bits, as in a bitmap, so a scan in key order reads the filter in sequence and needs
// no hashes. A filter is written by one thread, and then read by any.
#ifndef DBASPOT_EXEC_JOIN_KEY_BLOOM_H
#define DBASPOT_EXEC_JOIN_KEY_BLOOM_H

#include "base/hash.h"
#include "types/vector.h"

/* Numbers that agree above so many bits keep their distances in the filter. */
#define KEY_BLOOM_RUN_BITS 25

typedef struct KeyBloom {
    uint64_t *words;
    uint64_t mask; /* of a word's index */
} KeyBloom;

/* A mark has its word's index in its low bits, and the numbers of three bits at the top. */
static inline uint64_t key_bloom_bits(uint64_t mark)
{
    return UINT64_C(1) << (mark >> 46 & 63) | UINT64_C(1) << (mark >> 52 & 63) |
           UINT64_C(1) << (mark >> 58);
}

/* Each run of numbers begins at a random place, so that those with a large stride spread too. */
static inline uint64_t key_bloom_number_mark(int64_t number)
{
    const uint64_t index_mask = (UINT64_C(1) << 46) - 1, thrice = 1 | 1 << 6 | 1 << 12;
    uint64_t bit = (uint64_t)number + hash_u64((uint64_t)number >> KEY_BLOOM_RUN_BITS);

    return (bit / 64 & index_mask) | (bit % 64 * thrice) << 46;
}

static inline void key_bloom_add(const KeyBloom *bloom, uint64_t mark)
{
    bloom->words[mark & bloom->mask] |= key_bloom_bits(mark);
}

static inline bool key_bloom_may_have(const KeyBloom *bloom, uint64_t mark)
{
    uint64_t bits = key_bloom_bits(mark);

    return (bloom->words[mark & bloom->mask] & bits) == bits;
}

/* The marks of a vector of whole numbers. That of a NULL is arbitrary. */
void key_bloom_number_marks(const Vector *numbers, uint32_t rows, uint64_t *out);
/* The rows whose marks the filter may have, and how many they are. */
uint32_t key_bloom_select(const KeyBloom *bloom, const uint64_t *marks, uint32_t rows,
                          uint32_t *out);
/* Adds all keys of a filter that is at least as large. */
void key_bloom_merge(const KeyBloom *into, const KeyBloom *from);

#endif
