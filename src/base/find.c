// SPDX-License-Identifier: Apache-2.0
//
// Sixteen places are looked at at once: where the piece's first and last byte stand it is compared
// whole (W. Mula, SIMD-friendly algorithms for substring searching). Short texts, and processors
// without SSE2, go to the C library.
#include "base/find.h"

#if defined(__SSE2__)
#include <immintrin.h>

/* Longer needles could make the search below quadratic; memmem is linear. */
#define PIECE_BYTES_MAX 256

const char *str_find(Str text, Str piece)
{
    size_t last = piece.len - 1;

    if (piece.len < 2 || piece.len > PIECE_BYTES_MAX || text.len < last + 16)
        return piece.len > text.len ? NULL : memmem(text.ptr, text.len, piece.ptr, piece.len);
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
