// SPDX-License-Identifier: Apache-2.0
//
// With AVX-512, whole blocks of 64 rows are tested and compressed 16 at a time. The portable loops
// take the rows that are left, or all of them. See select.h.
#include "base/select.h"

#include "base/vectorize.h"

#define BLOCK_ROWS 64

/* How far a selection has come. */
typedef struct Progress {
    uint32_t row, count;
} Progress;

#ifdef HAS_AVX512
#include <immintrin.h>

/* Compressing in a register is many times faster on AMD's processors than compressing to memory. */
AVX512 static ALWAYS_INLINE void take_16(Progress *at, __mmask16 passed, uint32_t *out)
{
    __m512i lanes = _mm512_setr_epi32(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
    __m512i rows = _mm512_add_epi32(lanes, _mm512_set1_epi32((int)at->row));

    _mm512_storeu_si512(out + at->count, _mm512_mask_compress_epi32(rows, passed, rows));
    at->count += (uint32_t)__builtin_popcount(passed);
    at->row += 16;
}

AVX512 static Progress bytes_wide(const uint8_t *bytes, const uint64_t *validity, uint32_t rows,
                                  uint32_t *out)
{
    Progress at = {0};

    while (at.row + BLOCK_ROWS <= rows) {
        uint64_t passed =
            _mm512_test_epi8_mask(_mm512_loadu_si512(bytes + at.row), _mm512_set1_epi8(1));

        passed &= validity ? validity[at.row / 64] : UINT64_MAX;
        for (int shift = 0; shift < BLOCK_ROWS; shift += 16)
            take_16(&at, (__mmask16)(passed >> shift), out);
    }
    return at;
}

/* The bits are numbered modulo 32. */
AVX512 static ALWAYS_INLINE __mmask16 have_bits(__m512i words, __m512i bit_at)
{
    return _mm512_test_epi32_mask(_mm512_rorv_epi32(words, bit_at), _mm512_set1_epi32(1));
}

/* Gathers read aligned words, which never reach into another page. */
AVX512 static ALWAYS_INLINE __mmask16 test_bits(const void *words, __m512i word_at, __m512i bit_at,
                                                __mmask16 wanted)
{
    __m512i found = _mm512_mask_i32gather_epi32(_mm512_setzero_si512(), wanted, word_at, words, 4);

    return have_bits(found, bit_at);
}

AVX512 static Progress indexed_bytes_wide(const uint8_t *bytes, const uint32_t *indexes,
                                          uint32_t rows, uint32_t *out)
{
    int skew = (int)((uintptr_t)bytes % 4);
    Progress at = {0};

    while (at.row < rows / BLOCK_ROWS * BLOCK_ROWS) {
        __m512i byte_at =
            _mm512_add_epi32(_mm512_loadu_si512(indexes + at.row), _mm512_set1_epi32(skew));

        take_16(&at,
                test_bits(bytes - skew, _mm512_srli_epi32(byte_at, 2),
                          _mm512_slli_epi32(byte_at, 3), UINT16_MAX),
                out);
    }
    return at;
}

/* Of eight rows, from `low`; at most UINT32_MAX. */
AVX512 static ALWAYS_INLINE __m256i distances_8(Integers column, uint32_t row, int64_t low)
{
    __m512i values =
        column.indexes
            ? _mm512_i32gather_epi64(_mm256_loadu_si256((const __m256i *)(column.indexes + row)),
                                     column.values, 8)
            : _mm512_loadu_si512((const int64_t *)column.values + row);

    return _mm512_cvtusepi64_epi32(_mm512_sub_epi64(values, _mm512_set1_epi64(low)));
}

AVX512 static ALWAYS_INLINE __m512i distances_16(Integers column, uint32_t row, int64_t low)
{
    if (column.width == 8)
        return _mm512_inserti64x4(_mm512_castsi256_si512(distances_8(column, row, low)),
                                  distances_8(column, row + 8, low), 1);
    __m512i values =
        column.indexes
            ? _mm512_i32gather_epi32(_mm512_loadu_si512(column.indexes + row), column.values, 4)
            : _mm512_loadu_si512((const int32_t *)column.values + row);
    return _mm512_sub_epi32(values, _mm512_set1_epi32((int32_t)low));
}

/* As long as the values of 16 rows lie close together, as sorted keys and those of a small set do,
   one load has all their bits. */
AVX512 static ALWAYS_INLINE Progress close_members(IntegerSet set, Integers column, uint32_t rows,
                                                   uint32_t *out)
{
    uint32_t words = (uint32_t)set.count / 32 + 1, held = MIN(words, 16);
    Progress at = {0};

    while (at.row < rows) {
        __m512i bit_at = distances_16(column, at.row, set.low);
        __mmask16 within = _mm512_cmplt_epu32_mask(bit_at, _mm512_set1_epi32((int)set.count));
        uint32_t first = MIN((uint32_t)_mm512_cvtsi512_si32(bit_at) / 32, words - held);
        __m512i word_at =
            _mm512_sub_epi32(_mm512_srli_epi32(bit_at, 5), _mm512_set1_epi32((int)first));

        if (_mm512_mask_cmpge_epu32_mask(within, word_at, _mm512_set1_epi32(16)))
            break;
        __m512i window = _mm512_maskz_loadu_epi32((__mmask16)((1u << held) - 1),
                                                  (const uint32_t *)set.bits + first);
        take_16(&at, have_bits(_mm512_maskz_permutexvar_epi32(within, word_at, window), bit_at),
                out);
    }
    return at;
}

AVX512 static Progress members_wide(IntegerSet set, Integers column, uint32_t rows, uint32_t *out)
{
    Progress at = {0};

    /* Distances have 32 bits here, so none from outside the set may wrap around into it. */
    if (column.width == 2 || set.count > INT32_MAX ||
        (column.width == 4 && (set.low < INT32_MIN || set.low > INT32_MAX - (int64_t)set.count)))
        return at;
    at = close_members(set, column, rows / BLOCK_ROWS * BLOCK_ROWS, out);
    while (at.row < rows / BLOCK_ROWS * BLOCK_ROWS) {
        __m512i bit_at = distances_16(column, at.row, set.low);
        __mmask16 within = _mm512_cmplt_epu32_mask(bit_at, _mm512_set1_epi32((int)set.count));

        take_16(&at, test_bits(set.bits, _mm512_srli_epi32(bit_at, 5), bit_at, within), out);
    }
    return at;
}

#define WIDE(rows, call) ((rows) >= BLOCK_ROWS && cpu_has_avx512() ? (call) : (Progress){0})
#else
#define WIDE(rows, call) ((Progress){0})
#endif

typedef uint32_t Rows4 __attribute__((vector_size(16)));

static ALWAYS_INLINE void take_4(Progress *at, uint32_t passed, uint32_t *out)
{
    static const Rows4 places[16] = {{0},    {0},       {1},       {0, 1},      {2},    {0, 2},
                                     {1, 2}, {0, 1, 2}, {3},       {0, 3},      {1, 3}, {0, 1, 3},
                                     {2, 3}, {0, 2, 3}, {1, 2, 3}, {0, 1, 2, 3}};
    Rows4 rows = places[passed] + at->row;

    memcpy(out + at->count, &rows, sizeof rows);
    at->count += (uint32_t)__builtin_popcount(passed);
    at->row += 4;
}

static ALWAYS_INLINE void take_1(Progress *at, uint32_t passed, uint32_t *out)
{
    out[at->count] = at->row++;
    at->count += passed & 1;
}

static ALWAYS_INLINE uint32_t valid_from(const uint64_t *validity, uint32_t row)
{
    return validity ? (uint32_t)(validity[row / 64] >> row % 64) : UINT32_MAX;
}

uint32_t select_bytes(const uint8_t *bytes, const uint64_t *validity, uint32_t rows, uint32_t *out)
{
    Progress at = WIDE(rows, bytes_wide(bytes, validity, rows, out));
    uint32_t four;

    while (at.row + 4 <= rows) {
        memcpy(&four, bytes + at.row, sizeof four);
        uint32_t passed = (four & 0x01010101u) * 0x01020408u >> 24; /* byte i is bit i */
        take_4(&at, passed & valid_from(validity, at.row), out);
    }
    while (at.row < rows)
        take_1(&at, bytes[at.row] & valid_from(validity, at.row), out);
    return at.count;
}

uint32_t select_indexed_bytes(const uint8_t *bytes, const uint32_t *indexes, uint32_t rows,
                              uint32_t *out)
{
    Progress at = WIDE(rows, indexed_bytes_wide(bytes, indexes, rows, out));

    while (at.row + 4 <= rows) {
        const uint32_t *next = indexes + at.row;

        take_4(&at,
               bytes[next[0]] | bytes[next[1]] << 1 | bytes[next[2]] << 2 | bytes[next[3]] << 3,
               out);
    }
    while (at.row < rows)
        take_1(&at, bytes[indexes[at.row]], out);
    return at.count;
}

#define MEMBERS(T, index)                                                                        \
    _Pragma("GCC unroll 4") while (at.row < rows)                                                \
    {                                                                                            \
        uint64_t bit = (uint64_t)(int64_t)((const T *)column.values)[index] - (uint64_t)set.low; \
        bit = MIN(bit, set.count);                                                               \
        take_1(&at, (uint32_t)(set.bits[bit / 64] >> bit % 64), out);                            \
    }

VECTORIZED static uint32_t members_from(Progress at, IntegerSet set, Integers column, uint32_t rows,
                                        uint32_t *out)
{
    if (column.width == 2) {
        MEMBERS(int16_t, column.indexes ? column.indexes[at.row] : at.row)
    } else if (column.width == 4 && column.indexes) {
        MEMBERS(int32_t, column.indexes[at.row])
    } else if (column.width == 4) {
        MEMBERS(int32_t, at.row)
    } else if (column.indexes) {
        MEMBERS(int64_t, column.indexes[at.row])
    } else {
        MEMBERS(int64_t, at.row)
    }
    return at.count;
}

uint32_t select_members(IntegerSet set, Integers column, uint32_t rows, uint32_t *out)
{
    ASSERT(column.width == 2 || column.width == 4 || column.width == 8);
    return members_from(WIDE(rows, members_wide(set, column, rows, out)), set, column, rows, out);
}
