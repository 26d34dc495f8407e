// SPDX-License-Identifier: Apache-2.0
//
// Unpacking eight values with one shuffle and one shift, for kernels whose callers have asked the
// processor for AVX2. It reads 16 bytes from the middle of the values on. Any thread.
#ifndef DBASPOT_STORAGE_PARQUET_BITS_AVX2_H
#define DBASPOT_STORAGE_PARQUET_BITS_AVX2_H

#include "base/base.h"

#ifdef __x86_64__
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2")))

/* A value must lie within four bytes, wherever in a byte it begins. */
#define SHUFFLED_WIDTH_MAX 25

typedef struct Unpacker {
    __m256i shuffle, shifts, mask;
    int skipped; /* bytes before those of the register's second half */
} Unpacker;

static inline bool unpacker_suits(uint32_t width)
{
    return width <= SHUFFLED_WIDTH_MAX && __builtin_cpu_supports("avx2");
}

/* Each half of the register gets the bytes of four values, and moves those of each to its lane. */
AVX2 static ALWAYS_INLINE Unpacker unpacker_of(uint32_t width)
{
    const int skipped = (int)(width / 2);
    __m256i bits = _mm256_mullo_epi16(_mm256_setr_epi32(0, 1, 2, 3, 4, 5, 6, 7),
                                      _mm256_set1_epi32((int)width));
    __m256i first_bytes =
        _mm256_sub_epi32(_mm256_srli_epi32(bits, 3),
                         _mm256_setr_epi32(0, 0, 0, 0, skipped, skipped, skipped, skipped));

    return (Unpacker){
        .shuffle = _mm256_add_epi32(_mm256_mullo_epi32(first_bytes, _mm256_set1_epi32(0x01010101)),
                                    _mm256_set1_epi32(0x03020100)),
        .shifts = _mm256_and_si256(bits, _mm256_set1_epi32(7)),
        .mask = _mm256_set1_epi32((1 << width) - 1),
        .skipped = skipped};
}

AVX2 static ALWAYS_INLINE __m256i unpacker_read(const Unpacker *self, const uint8_t *packed)
{
    __m256i bytes =
        _mm256_loadu2_m128i((const void *)(packed + self->skipped), (const void *)packed);

    return _mm256_and_si256(
        _mm256_srlv_epi32(_mm256_shuffle_epi8(bytes, self->shuffle), self->shifts), self->mask);
}
#endif

#endif
