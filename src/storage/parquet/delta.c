// SPDX-License-Identifier: Apache-2.0
//
// The encoding: block size, miniblocks a block, number of values, first value; then blocks of least
// difference, a bit width a miniblock, packed differences above the least one. See delta.h.
#include "storage/parquet/delta.h"
#include "base/vectorize.h"
#include "storage/parquet/bits_avx2.h"
#include "storage/parquet/pack.h"

#define BLOCK_VALUES     128
#define BLOCK_MINIBLOCKS 4

bool delta_read_init(DeltaReader *reader, const uint8_t *at, const uint8_t *end, uint64_t *count)
{
    uint64_t block_values, miniblocks;

    *reader = (DeltaReader){.end = end};
    if (!varint_read(&at, end, &block_values) || !varint_read(&at, end, &miniblocks) ||
        !varint_read(&at, end, count) || !zigzag_read(&at, end, &reader->value))
        return false;
    if (miniblocks == 0 || miniblocks > DELTA_MINIBLOCKS || block_values > UINT32_MAX / 64 ||
        block_values == 0 || block_values % (miniblocks * DELTA_UNIT))
        return false;
    reader->at = at;
    reader->miniblocks = reader->miniblock = (uint32_t)miniblocks;
    reader->miniblock_values = (uint32_t)(block_values / miniblocks);
    reader->left = *count;
    if (*count) {
        reader->left--;
        reader->ready[0] = (uint64_t)reader->value;
        reader->ready_end = 1;
    }
    return true;
}

/* A failure changes nothing, so it happens again at the next call. */
static ALWAYS_INLINE bool next_block(DeltaReader *reader)
{
    const uint8_t *at = reader->at;

    if (!zigzag_read(&at, reader->end, &reader->min_delta) ||
        (size_t)(reader->end - at) < reader->miniblocks)
        return false;
    reader->widths = at;
    reader->at = at + reader->miniblocks;
    reader->miniblock = 0;
    reader->unit_at = 0;
    return true;
}

/* The width of the next unit; false if its `count` values are not there. */
static ALWAYS_INLINE bool begin_unit(DeltaReader *reader, uint32_t count, uint32_t *width)
{
    if (count == 0 || (reader->miniblock == reader->miniblocks && !next_block(reader)))
        return false;
    *width = reader->widths[reader->miniblock];
    /* The last values need not be followed by the rest of their miniblock. */
    return *width <= 64 && (size_t)(reader->end - reader->at) >= (count * *width + 7) / 8;
}

static ALWAYS_INLINE void end_unit(DeltaReader *reader, uint32_t count, uint32_t width)
{
    reader->left -= count;
    reader->at += MIN(width * DELTA_UNIT / 8, (size_t)(reader->end - reader->at));
    reader->unit_at += DELTA_UNIT;
    if (reader->unit_at == reader->miniblock_values) {
        reader->unit_at = 0;
        reader->miniblock++;
    }
}

/* Decodes the next DELTA_UNIT values, or what is left, into reader->ready. */
static bool decode_unit(DeltaReader *reader)
{
    uint32_t count = (uint32_t)MIN(reader->left, (uint64_t)DELTA_UNIT), width;

    if (!begin_unit(reader, count, &width))
        return false;
    uint64_t value = (uint64_t)reader->value, least = (uint64_t)reader->min_delta;
    if (width <= 32) {
        uint32_t deltas[DELTA_UNIT];
        bits_unpack(reader->at, width, 0, count, deltas);
        for (uint32_t i = 0; i < count; i++)
            reader->ready[i] = value += least + deltas[i];
    } else {
        for (uint32_t i = 0; i < count; i++)
            reader->ready[i] = value += least + bits_get(reader->at, width, i);
    }
    reader->value = (int64_t)value;
    reader->ready_at = 0;
    reader->ready_end = count;
    end_unit(reader, count, width);
    return true;
}

#ifdef __x86_64__
/* With a least difference below this, the differences of a unit add up to less than 2^31. */
#define SUMMED_DELTA_MAX (1 << SHUFFLED_WIDTH_MAX)

/* Each lane's sum with the lanes before it. */
AVX2 static ALWAYS_INLINE __m256i running_sums(__m256i x)
{
    x = _mm256_add_epi32(x, _mm256_slli_si256(x, 4));
    x = _mm256_add_epi32(x, _mm256_slli_si256(x, 8));
    return _mm256_add_epi32(x, _mm256_shuffle_epi32(_mm256_permute2x128_si256(x, x, 0x08), 0xff));
}

/* A whole unit, as values of `size` bytes. */
AVX2 static ALWAYS_INLINE void sum_unit(DeltaReader *reader, uint32_t width, size_t size, char *out)
{
    const Unpacker unpacker = unpacker_of(width);
    const uint8_t *packed = reader->at;
    const __m256i least = _mm256_set1_epi32((int32_t)reader->min_delta);
    const __m256i first =
        size == 4 ? _mm256_set1_epi32((int32_t)reader->value) : _mm256_set1_epi64x(reader->value);
    __m256i before = _mm256_setzero_si256();

#pragma GCC unroll 4
    for (uint32_t i = 0; i < DELTA_UNIT / 8; i++, packed += width, out += 8 * size) {
        __m256i own = running_sums(_mm256_add_epi32(unpacker_read(&unpacker, packed), least));
        __m256i sums = _mm256_add_epi32(own, before);

        before = _mm256_add_epi32(before, _mm256_permutevar8x32_epi32(own, _mm256_set1_epi32(7)));
        if (size == 4) {
            _mm256_storeu_si256((void *)out, _mm256_add_epi32(first, sums));
            continue;
        }
        __m256i low = _mm256_cvtepi32_epi64(_mm256_castsi256_si128(sums));
        __m256i high = _mm256_cvtepi32_epi64(_mm256_extracti128_si256(sums, 1));
        _mm256_storeu_si256((void *)out, _mm256_add_epi64(first, low));
        _mm256_storeu_si256((void *)(out + sizeof low), _mm256_add_epi64(first, high));
    }
    reader->value = (int64_t)((uint64_t)reader->value + (uint64_t)_mm256_cvtsi256_si32(before));
}

/* Decodes whole units of small differences, `count` values at most, and returns how many. */
AVX2 static uint32_t sum_units(DeltaReader *reader, uint32_t count, size_t size, char *out)
{
    uint32_t done = 0, width;

    for (; count - done >= DELTA_UNIT && reader->left >= DELTA_UNIT; done += DELTA_UNIT) {
        if (!begin_unit(reader, DELTA_UNIT, &width) || width > SHUFFLED_WIDTH_MAX ||
            reader->min_delta < -SUMMED_DELTA_MAX || reader->min_delta >= SUMMED_DELTA_MAX)
            break;
        if (size == 4)
            sum_unit(reader, width, 4, out + done * size);
        else
            sum_unit(reader, width, 8, out + done * size);
        end_unit(reader, DELTA_UNIT, width);
    }
    return done;
}
#endif

static uint32_t take_ready(DeltaReader *reader, uint32_t count, size_t size, void *out)
{
    const uint64_t *ready = reader->ready + reader->ready_at;

    count = MIN(count, reader->ready_end - reader->ready_at);
    if (size == sizeof *ready)
        memcpy(out, ready, count * size);
    for (uint32_t i = 0; size == 4 && i < count; i++)
        ((uint32_t *)out)[i] = (uint32_t)ready[i];
    reader->ready_at += count;
    return count;
}

static bool read_values(DeltaReader *reader, uint32_t count, size_t size, char *out)
{
    for (uint32_t done = 0;;) {
        done += take_ready(reader, count - done, size, out + done * size);
#ifdef __x86_64__
        if (__builtin_cpu_supports("avx2"))
            done += sum_units(reader, count - done, size, out + done * size);
#endif
        if (done == count)
            return true;
        if (!decode_unit(reader))
            return false;
    }
}

bool delta_read_64(DeltaReader *reader, uint32_t count, uint64_t *out)
{
    return read_values(reader, count, sizeof *out, (char *)out);
}

bool delta_read_32(DeltaReader *reader, uint32_t count, uint32_t *out)
{
    return read_values(reader, count, sizeof *out, (char *)out);
}

const uint8_t *delta_end(const DeltaReader *reader)
{
    const uint8_t *at = reader->at;
    uint64_t left = reader->left;
    int64_t min_delta;

    ASSERT(reader->miniblock == reader->miniblocks);
    while (left) {
        if (!zigzag_read(&at, reader->end, &min_delta) ||
            (size_t)(reader->end - at) < reader->miniblocks)
            return NULL;
        const uint8_t *widths = at;
        at += reader->miniblocks;
        for (uint32_t i = 0; i < reader->miniblocks && left; i++) {
            uint64_t bytes = (uint64_t)widths[i] * reader->miniblock_values / 8;
            if (widths[i] > 64 || bytes > (uint64_t)(reader->end - at))
                return NULL;
            at += bytes;
            left -= MIN(left, (uint64_t)reader->miniblock_values);
        }
    }
    return at;
}

#define MINIBLOCK_VALUES (BLOCK_VALUES / BLOCK_MINIBLOCKS)

/* Defines a function that takes the `count` differences after values[0], and returns the least. It
   sets by how much each is above that, padded with zeros to a block, and the miniblocks' widths. */
#define DEFINE_DIFFERENCES(name, Signed, Unsigned)                                                \
    VECTORIZED static Signed name(const Signed *values, uint32_t count, Unsigned *restrict above, \
                                  uint8_t *restrict widths)                                       \
    {                                                                                             \
        Signed least = (Signed)((Unsigned)values[1] - (Unsigned)values[0]);                       \
                                                                                                  \
        for (size_t i = 0; i < count; i++) {                                                      \
            above[i] = (Unsigned)values[i + 1] - (Unsigned)values[i];                             \
            least = MIN(least, (Signed)above[i]);                                                 \
        }                                                                                         \
        for (size_t i = count; i < BLOCK_VALUES; i++)                                             \
            above[i] = (Unsigned)least;                                                           \
        for (size_t block = 0; block < BLOCK_MINIBLOCKS; block++, above += MINIBLOCK_VALUES) {    \
            Unsigned bits = 0;                                                                    \
                                                                                                  \
            _Pragma("GCC unroll 1") for (size_t i = 0; i < MINIBLOCK_VALUES; i++) bits |=         \
                above[i] -= (Unsigned)least;                                                      \
            widths[block] = (uint8_t)bits_width(bits);                                            \
        }                                                                                         \
        return least;                                                                             \
    }

DEFINE_DIFFERENCES(find_differences_32, int32_t, uint32_t)
DEFINE_DIFFERENCES(find_differences_64, int64_t, uint64_t)

static void write_head(StrBuf *out, uint32_t count, int64_t first)
{
    varint_write(out, BLOCK_VALUES);
    varint_write(out, BLOCK_MINIBLOCKS);
    varint_write(out, count);
    zigzag_write(out, first);
}

void delta_write_32(StrBuf *out, const int32_t *values, uint32_t count)
{
    uint32_t above[BLOCK_VALUES];
    uint8_t widths[BLOCK_MINIBLOCKS];

    write_head(out, count, count ? values[0] : 0);
    for (uint32_t at = 1; at < count; at += BLOCK_VALUES) {
        uint32_t now = MIN(count - at, (uint32_t)BLOCK_VALUES);

        zigzag_write(out, find_differences_32(values + at - 1, now, above, widths));
        strbuf_append(out, widths, sizeof widths);
        for (uint32_t i = 0; i < BLOCK_MINIBLOCKS; i++) {
            if (widths[i])
                pack_groups(out, above + i * MINIBLOCK_VALUES, MINIBLOCK_VALUES / 8, widths[i]);
        }
    }
}

static void pack_miniblock(StrBuf *out, const uint64_t *above, uint32_t width)
{
    uint32_t narrow[MINIBLOCK_VALUES];

    if (width > 32) {
        bits_pack(out, above, MINIBLOCK_VALUES, width);
        return;
    }
    for (uint32_t i = 0; i < MINIBLOCK_VALUES; i++)
        narrow[i] = (uint32_t)above[i];
    pack_groups(out, narrow, MINIBLOCK_VALUES / 8, width);
}

void delta_write_64(StrBuf *out, const int64_t *values, uint32_t count)
{
    uint64_t above[BLOCK_VALUES];
    uint8_t widths[BLOCK_MINIBLOCKS];

    write_head(out, count, count ? values[0] : 0);
    for (uint32_t at = 1; at < count; at += BLOCK_VALUES) {
        uint32_t now = MIN(count - at, (uint32_t)BLOCK_VALUES);

        zigzag_write(out, find_differences_64(values + at - 1, now, above, widths));
        strbuf_append(out, widths, sizeof widths);
        for (uint32_t i = 0; i < BLOCK_MINIBLOCKS; i++) {
            if (widths[i])
                pack_miniblock(out, above + i * MINIBLOCK_VALUES, widths[i]);
        }
    }
}
