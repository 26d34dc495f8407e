// SPDX-License-Identifier: Apache-2.0
//
// Packing and unpacking of bits, runs. Groups of eight values of a known width are unpacked by code
// made for that width: constant shifts, no loop over bits. With AVX2 a group takes one shuffle and
// one shift. See bits.h.
#include "storage/parquet/bits.h"

#include "storage/parquet/bits_avx2.h"
#include "storage/parquet/pack.h"

bool varint_read(const uint8_t **at, const uint8_t *end, uint64_t *out)
{
    *out = 0;
    for (uint32_t shift = 0; shift < 64; shift += 7) {
        if (*at == end)
            return false;
        uint8_t byte = *(*at)++;
        *out |= (uint64_t)(byte & 0x7f) << shift;
        if (!(byte & 0x80))
            return true;
    }
    return false;
}

bool zigzag_read(const uint8_t **at, const uint8_t *end, int64_t *out)
{
    uint64_t value;

    if (!varint_read(at, end, &value))
        return false;
    *out = (int64_t)(value >> 1 ^ -(value & 1));
    return true;
}

void varint_write(StrBuf *out, uint64_t value)
{
    for (; value >= 0x80; value >>= 7)
        strbuf_append_char(out, (char)(value | 0x80));
    strbuf_append_char(out, (char)value);
}

void zigzag_write(StrBuf *out, int64_t value)
{
    varint_write(out, (uint64_t)value << 1 ^ (uint64_t)(value >> 63));
}

/* The eight values that start at a byte. */
#define UNPACK_8(width)                                                \
    case width:                                                        \
        for (uint32_t group = 0; group < groups; group++) {            \
            for (uint32_t i = 0; i < 8; i++) {                         \
                uint64_t word = load_u64(packed + i * (width) / 8);    \
                out[i] = (uint32_t)(word >> (i * (width) % 8)) & mask; \
            }                                                          \
            packed += (width);                                         \
            out += 8;                                                  \
        }                                                              \
        break

#ifdef __x86_64__
AVX2 static void unpack_avx2(const uint8_t *packed, uint32_t width, uint32_t groups, uint32_t *out)
{
    const Unpacker unpacker = unpacker_of(width);

    for (uint32_t group = 0; group < groups; group++, packed += width, out += 8)
        _mm256_storeu_si256((void *)out, unpacker_read(&unpacker, packed));
}
#endif

static void unpack_groups(const uint8_t *packed, uint32_t width, uint32_t groups, uint32_t *out)
{
    const uint32_t mask = width == 32 ? UINT32_MAX : (1U << width) - 1;

#ifdef __x86_64__
    if (unpacker_suits(width)) {
        unpack_avx2(packed, width, groups, out);
        return;
    }
#endif
    switch (width) {
        UNPACK_8(1);
        UNPACK_8(2);
        UNPACK_8(3);
        UNPACK_8(4);
        UNPACK_8(5);
        UNPACK_8(6);
        UNPACK_8(7);
        UNPACK_8(8);
        UNPACK_8(9);
        UNPACK_8(10);
        UNPACK_8(11);
        UNPACK_8(12);
        UNPACK_8(13);
        UNPACK_8(14);
        UNPACK_8(15);
        UNPACK_8(16);
        UNPACK_8(17);
        UNPACK_8(18);
        UNPACK_8(19);
        UNPACK_8(20);
        UNPACK_8(21);
        UNPACK_8(22);
        UNPACK_8(23);
        UNPACK_8(24);
        UNPACK_8(25);
        UNPACK_8(26);
        UNPACK_8(27);
        UNPACK_8(28);
        UNPACK_8(29);
        UNPACK_8(30);
        UNPACK_8(31);
        UNPACK_8(32);
    }
}

void bits_unpack(const uint8_t *packed, uint32_t width, uint32_t first, uint32_t count,
                 uint32_t *out)
{
    uint32_t at = 0;

    ASSERT(width <= 32);
    if (width == 0) {
        memset(out, 0, count * sizeof *out);
        return;
    }
    for (; at < count && (first + at) % 8; at++)
        out[at] = (uint32_t)bits_get(packed, width, first + at);
    uint32_t groups = (count - at) / 8;
    unpack_groups(packed + (uint64_t)(first + at) * width / 8, width, groups, out + at);
    for (at += groups * 8; at < count; at++)
        out[at] = (uint32_t)bits_get(packed, width, first + at);
}

void bits_pack(StrBuf *out, const uint64_t *values, uint32_t count, uint32_t width)
{
    uint32_t bytes = (count * width + 7) / 8;
    char *to = strbuf_reserve(out, bytes + sizeof(uint64_t));
    uint64_t held = 0;
    uint32_t held_bits = 0;

    ASSERT((uint64_t)count * width % 8 == 0);
    for (uint32_t i = 0; i < count; i++) {
        held |= values[i] << held_bits;
        if (held_bits + width >= 64) {
            memcpy(to, &held, sizeof held);
            to += sizeof held;
            held = values[i] >> 1 >> (63 - held_bits);
        }
        held_bits = (held_bits + width) % 64;
    }
    memcpy(to, &held, sizeof held);
    out->len += bytes;
}

void rle_read_init(RleReader *reader, const uint8_t *at, const uint8_t *end, uint32_t width)
{
    ASSERT(width <= 32);
    *reader = (RleReader){.at = at, .end = end, .width = width};
}

static bool next_run(RleReader *reader)
{
    uint64_t head;

    if (!varint_read(&reader->at, reader->end, &head) || head > UINT32_MAX)
        return false;
    uint64_t bytes = head & 1 ? (head >> 1) * reader->width : (reader->width + 7) / 8;
    uint64_t there = (uint64_t)(reader->end - reader->at);
    uint64_t values = head & 1 ? (head >> 1) * 8 : head >> 1;
    if (head & 1 && bytes > there) {
        /* Some writers leave out the padding of the last group. */
        values = there * 8 / reader->width;
        bytes = there;
    }
    if (bytes > there || values == 0 || values > UINT32_MAX)
        return false;
    reader->packed = head & 1 ? reader->at : NULL;
    reader->value = 0;
    if (!(head & 1))
        memcpy(&reader->value, reader->at, bytes);
    reader->at += bytes;
    reader->done = 0;
    reader->left = (uint32_t)values;
    return true;
}

bool rle_read(RleReader *reader, uint32_t count, uint32_t *out)
{
    while (count) {
        if (reader->left == 0 && !next_run(reader))
            return false;
        uint32_t now = MIN(count, reader->left);
        if (reader->packed) {
            bits_unpack(reader->packed, reader->width, reader->done, now, out);
        } else {
            for (uint32_t i = 0; i < now; i++)
                out[i] = reader->value;
        }
        reader->done += now;
        reader->left -= now;
        out += now;
        count -= now;
    }
    return true;
}

/* Ors `count` <= 64 bits into the bitmap. */
static void put_bits(uint64_t *bits, uint32_t first, uint64_t word, uint32_t count)
{
    uint32_t shift = first & 63;

    bits[first >> 6] |= word << shift;
    if (shift + count > 64)
        bits[(first >> 6) + 1] |= word >> (64 - shift);
}

bool rle_read_bits(RleReader *reader, uint32_t count, uint64_t *bits, uint32_t first,
                   uint32_t *ones)
{
    ASSERT(reader->width == 1);
    *ones = 0;
    while (count) {
        if (reader->left == 0 && !next_run(reader))
            return false;
        uint32_t now = MIN(count, reader->left);
        for (uint32_t at = 0; at < now; at += 56) {
            uint32_t some = MIN(now - at, 56U);
            uint64_t word = reader->value ? UINT64_MAX : 0;
            if (reader->packed) {
                uint32_t bit = reader->done + at;
                word = load_u64(reader->packed + (bit >> 3)) >> (bit & 7);
            }
            word &= (1ULL << some) - 1;
            *ones += (uint32_t)__builtin_popcountll(word);
            put_bits(bits, first + at, word, some);
        }
        reader->done += now;
        reader->left -= now;
        first += now;
        count -= now;
    }
    return true;
}

/* Values as packed groups, the last one filled up with zeros. */
static void write_packed(StrBuf *out, const uint32_t *values, uint32_t count, uint32_t width)
{
    uint32_t groups = (count + 7) / 8;

    if (count == 0)
        return;
    varint_write(out, groups << 1 | 1);
    pack_groups(out, values, count / 8, width);
    if (count % 8) {
        uint32_t padded[8] = {0};

        memcpy(padded, values + count / 8 * 8, count % 8 * sizeof *values);
        pack_groups(out, padded, 1, width);
    }
}

void rle_write(StrBuf *out, const uint32_t *values, uint32_t count, uint32_t width)
{
    uint32_t from = 0; /* the first value that is not written yet */

    /* A run starts where packed groups are full, so only every eighth value can start one. */
    for (uint32_t at = 0; at + 8 <= count;) {
        uint32_t end = at + 8, differing = 0;
        for (uint32_t i = 1; i < 8; i++)
            differing |= values[at + i] ^ values[at];
        while (!differing && end < count && values[end] == values[at])
            end++;
        if (!differing) {
            write_packed(out, values + from, at - from, width);
            varint_write(out, (end - at) << 1);
            for (uint32_t i = 0; i < (width + 7) / 8; i++)
                strbuf_append_char(out, (char)(values[at] >> (8 * i)));
            from = end;
        }
        at = end;
    }
    write_packed(out, values + from, count - from, width);
}
