// SPDX-License-Identifier: Apache-2.0
//
// The encoding: block size, miniblocks a block, number of values, first value; then blocks of least
// difference, a bit width a miniblock, packed differences above the least one. See delta.h.
#include "storage/parquet/delta.h"
#include "base/vectorize.h"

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

static bool next_block(DeltaReader *reader)
{
    if (!zigzag_read(&reader->at, reader->end, &reader->min_delta) ||
        (size_t)(reader->end - reader->at) < reader->miniblocks)
        return false;
    memcpy(reader->widths, reader->at, reader->miniblocks);
    reader->at += reader->miniblocks;
    reader->miniblock = 0;
    reader->unit_at = 0;
    return true;
}

/* The next DELTA_UNIT values, or what is left, into out[0 .. DELTA_UNIT). */
static bool decode_unit(DeltaReader *reader, uint64_t *out, uint32_t *count)
{
    if (reader->left == 0 || (reader->miniblock == reader->miniblocks && !next_block(reader)))
        return false;
    uint32_t width = reader->widths[reader->miniblock];
    uint32_t bytes = width * DELTA_UNIT / 8;
    *count = (uint32_t)MIN(reader->left, (uint64_t)DELTA_UNIT);
    /* The last values need not be followed by the rest of their miniblock. */
    if (width > 64 || (size_t)(reader->end - reader->at) < (*count * width + 7) / 8)
        return false;
    uint64_t value = (uint64_t)reader->value;
    if (width == 0) {
        for (uint32_t i = 0; i < *count; i++)
            out[i] = value += (uint64_t)reader->min_delta;
    } else if (width <= 32) {
        uint32_t deltas[DELTA_UNIT];
        bits_unpack(reader->at, width, 0, *count, deltas);
        for (uint32_t i = 0; i < *count; i++)
            out[i] = value += (uint64_t)reader->min_delta + deltas[i];
    } else {
        for (uint32_t i = 0; i < *count; i++)
            out[i] = value += (uint64_t)reader->min_delta + bits_get(reader->at, width, i);
    }
    reader->value = (int64_t)value;
    reader->left -= *count;
    reader->at += MIN(bytes, (size_t)(reader->end - reader->at));
    reader->unit_at += DELTA_UNIT;
    if (reader->unit_at == reader->miniblock_values) {
        reader->unit_at = 0;
        reader->miniblock++;
    }
    return true;
}

bool delta_read_64(DeltaReader *reader, uint32_t count, uint64_t *out)
{
    while (count) {
        uint32_t ready = reader->ready_end - reader->ready_at;
        uint32_t now = MIN(count, ready);
        if (ready) {
            memcpy(out, reader->ready + reader->ready_at, now * sizeof *out);
            reader->ready_at += now;
        } else if (count >= DELTA_UNIT) {
            if (!decode_unit(reader, out, &now))
                return false;
        } else {
            reader->ready_at = 0;
            if (!decode_unit(reader, reader->ready, &reader->ready_end))
                return false;
        }
        out += now;
        count -= now;
    }
    return true;
}

bool delta_read_32(DeltaReader *reader, uint32_t count, uint32_t *out)
{
    uint64_t wide[256];

    while (count) {
        uint32_t now = MIN(count, (uint32_t)ARRAY_COUNT(wide));
        if (!delta_read_64(reader, now, wide))
            return false;
        for (uint32_t i = 0; i < now; i++)
            out[i] = (uint32_t)wide[i];
        out += now;
        count -= now;
    }
    return true;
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

VECTORIZED static void write_block(StrBuf *out, const int64_t *deltas, uint32_t count)
{
    const uint32_t each = BLOCK_VALUES / BLOCK_MINIBLOCKS;
    uint64_t above[BLOCK_VALUES] = {0};
    int64_t min = INT64_MAX;

    for (uint32_t i = 0; i < count; i++)
        min = MIN(min, deltas[i]);
    zigzag_write(out, min);
    uint8_t widths[BLOCK_MINIBLOCKS] = {0};
    for (uint32_t i = 0; i < count; i++)
        above[i] = (uint64_t)deltas[i] - (uint64_t)min;
    for (uint32_t block = 0; block < BLOCK_MINIBLOCKS; block++) {
        uint64_t bits = 0;
        for (uint32_t i = 0; i < each; i++)
            bits |= above[block * each + i];
        widths[block] = (uint8_t)bits_width(bits);
    }
    strbuf_append(out, widths, sizeof widths);
    for (uint32_t i = 0; i * each < count; i++) {
        if (widths[i])
            bits_pack(out, above + i * each, each, widths[i]);
    }
}

void delta_write(StrBuf *out, const int64_t *values, uint32_t count, bool narrow)
{
    int64_t deltas[BLOCK_VALUES];

    varint_write(out, BLOCK_VALUES);
    varint_write(out, BLOCK_MINIBLOCKS);
    varint_write(out, count);
    zigzag_write(out, count ? values[0] : 0);
    for (uint32_t at = 1; at < count; at += BLOCK_VALUES) {
        uint32_t now = MIN(count - at, (uint32_t)BLOCK_VALUES);
        for (uint32_t i = 0; i < now; i++) {
            uint64_t delta = (uint64_t)values[at + i] - (uint64_t)values[at + i - 1];
            deltas[i] = narrow ? (int32_t)delta : (int64_t)delta;
        }
        write_block(out, deltas, now);
    }
}
