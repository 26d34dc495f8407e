// SPDX-License-Identifier: Apache-2.0
//
// A deletion vector is a 64-bit Roaring bitmap between a length and a checksum. Sources: the Puffin
// specification's "deletion-vector-v1", and the Roaring format specification. See table.h.
#include "base/bytes.h"
#include "base/crc32.h"
#include "foreign/iceberg/table.h"

#define MAGIC               "\xd1\xd3\x39\x64"
#define COOKIE_WITHOUT_RUNS 12346
#define COOKIE_WITH_RUNS    12347
#define OFFSETS_FROM        4 /* containers; with runs, fewer have no table of offsets */
#define ARRAY_VALUES_MAX    4096
#define CONTAINER_VALUES    65536

typedef struct VectorReader {
    ByteReader in;
    uint64_t rows;
    uint64_t *bits;
} VectorReader;

static uint32_t take_u16(ByteReader *in)
{
    return (uint32_t)bytes_take_uint(in, sizeof(uint16_t));
}

static void mark(VectorReader *self, uint64_t position)
{
    self->in.bad |= position >= self->rows;
    if (!self->in.bad)
        self->bits[position / 64] |= UINT64_C(1) << (position % 64);
}

static void read_container(VectorReader *self, uint64_t base, uint32_t count, bool has_runs)
{
    ByteReader *in = &self->in;

    if (has_runs) {
        for (uint32_t runs = take_u16(in), next = 0; runs > 0 && !in->bad; runs--) {
            uint32_t first = take_u16(in), last = first + take_u16(in);
            in->bad |= first < next || last >= CONTAINER_VALUES;
            for (next = first; next <= last && !in->bad; next++)
                mark(self, base + next);
        }
    } else if (count <= ARRAY_VALUES_MAX) {
        for (; count > 0 && !in->bad; count--)
            mark(self, base + take_u16(in));
    } else {
        for (uint32_t first = 0; first < CONTAINER_VALUES && !in->bad; first += 64) {
            for (uint64_t word = bytes_take_u64(in); word; word &= word - 1)
                mark(self, base + first + (uint32_t)__builtin_ctzll(word));
        }
    }
}

static Status read_bitmap(Ctx *ctx, VectorReader *self, uint64_t base)
{
    Status st = OK;
    ByteReader *in = &self->in;
    uint32_t cookie = bytes_take_u32(in);
    bool has_runs = (cookie & 0xffff) == COOKIE_WITH_RUNS;
    size_t count = has_runs ? (cookie >> 16) + 1 : bytes_take_u32(in);

    in->bad |= !has_runs && cookie != COOKIE_WITHOUT_RUNS;
    Str run_flags = bytes_take(in, has_runs ? (count + 7) / 8 : 0);
    ByteReader headers = {.rest = bytes_take(in, count * 2 * sizeof(uint16_t))};
    if (!has_runs || count >= OFFSETS_FROM)
        bytes_take(in, count * sizeof(uint32_t));
    for (size_t i = 0; i < count && !in->bad; i++) {
        uint64_t key = take_u16(&headers);

        TRY(ctx_check_cancel(ctx));
        read_container(self, base + key * CONTAINER_VALUES, take_u16(&headers) + 1,
                       has_runs && ((uint8_t)run_flags.ptr[i / 8] >> (i % 8) & 1));
    }
done:
    return st;
}

Status iceberg_read_vector(Ctx *ctx, Str blob, uint64_t rows, uint64_t *bits)
{
    Status st = OK;
    ByteReader frame = {.rest = blob};
    Str body = bytes_take(&frame, __builtin_bswap32(bytes_take_u32(&frame)));
    uint32_t crc = __builtin_bswap32(bytes_take_u32(&frame));
    VectorReader self = {.in = {.rest = body}, .rows = rows};

    self.bits = bits;
    bool has_magic = str_equal(bytes_take(&self.in, strlen(MAGIC)), STR(MAGIC));
    self.in.bad |= frame.bad || !has_magic || crc != crc32_of(0, body.ptr, body.len);
    for (uint64_t count = bytes_take_u64(&self.in); count > 0 && !self.in.bad; count--)
        TRY(read_bitmap(ctx, &self, (uint64_t)bytes_take_u32(&self.in) << 32));
    if (self.in.bad || self.in.rest.len)
        FAIL(ctx, E_DATA_CORRUPTED, "an Iceberg deletion vector is damaged");
done:
    return st;
}
