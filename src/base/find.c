// SPDX-License-Identifier: Apache-2.0
//
// Sixteen places are looked at at once, or 32 with AVX2: where the piece's first and last byte
// stand it is compared whole (W. Mula, SIMD-friendly algorithms for substring searching). Short
// texts, and processors without SSE2, go to the C library.
#include "base/find.h"

#if defined(__SSE2__)
#include <immintrin.h>

/* Longer needles could make the search below quadratic; memmem is linear. */
#define PIECE_BYTES_MAX 256

#define AVX2 __attribute__((target("avx2")))

AVX2 static __m256i equal_32(const char *at, char byte)
{
    return _mm256_cmpeq_epi8(_mm256_loadu_si256((const __m256i *)at), _mm256_set1_epi8(byte));
}

/* Its texts are long, so the middle byte is tested too: a false candidate costs a wrong branch. */
AVX2 static const char *find_32(Str text, Str piece)
{
    size_t last = piece.len - 1, middle = piece.len / 2, places = text.len - last;

    for (size_t at = 0;; at = MIN(at + 32, places - 32)) {
        const char *from = text.ptr + at;
        uint32_t all = (uint32_t)_mm256_movemask_epi8(equal_32(from, piece.ptr[0]) &
                                                      equal_32(from + middle, piece.ptr[middle]) &
                                                      equal_32(from + last, piece.ptr[last]));

        for (; all; all &= all - 1) {
            if (memcmp(from + __builtin_ctz(all), piece.ptr, piece.len) == 0)
                return from + __builtin_ctz(all);
        }
        if (at + 32 == places)
            return NULL;
    }
}

const char *str_find(Str text, Str piece)
{
    size_t last = piece.len - 1;

    if (piece.len < 2 || piece.len > PIECE_BYTES_MAX || text.len < last + 16)
        return piece.len > text.len ? NULL : memmem(text.ptr, text.len, piece.ptr, piece.len);
    if (text.len >= last + 32 && __builtin_cpu_supports("avx2"))
        return find_32(text, piece);
    const __m128i first_byte = _mm_set1_epi8(piece.ptr[0]);
    const __m128i last_byte = _mm_set1_epi8(piece.ptr[last]);
    size_t places = text.len - last;
    for (size_t at = 0;; at = MIN(at + 16, places - 16)) {
        __m128i first = _mm_loadu_si128((const __m128i *)(text.ptr + at));
        __m128i end = _mm_loadu_si128((const __m128i *)(text.ptr + at + last));
        uint32_t both = (uint32_t)_mm_movemask_epi8(
            _mm_and_si128(_mm_cmpeq_epi8(first, first_byte), _mm_cmpeq_epi8(end, last_byte)));

        for (; both; both &= both - 1) {
            const char *found = text.ptr + at + __builtin_ctz(both);
            if (memcmp(found, piece.ptr, piece.len) == 0)
                return found;
        }
        if (at + 16 == places)
            return NULL;
    }
}
#else
const char *str_find(Str text, Str piece)
{
    return piece.len > text.len ? NULL : memmem(text.ptr, text.len, piece.ptr, piece.len);
}
#endif
