// SPDX-License-Identifier: Apache-2.0
//
// Reads TZif files of version 2 and later (RFC 8536): the 64-bit data block and the footer. Every
// count and index is checked against the file's size.
#include "types/tz/tzdata.h"

#include "base/memory.h"
#include "types/datetime.h"

#define HEADER_BYTES  44
#define TYPE_BYTES    6
#define OFFSET_S_MAX  93599
#define INSTANT_S_MAX (INT64_C(1) << 60)

typedef struct Block {
    uint64_t leaps_count, times_count, types_count, chars_count;
    const uint8_t *times, *indexes, *types, *chars;
} Block;

static uint64_t big_endian(const uint8_t *bytes, int count)
{
    uint64_t value = 0;

    for (int i = 0; i < count; i++)
        value = value << 8 | bytes[i];
    return value;
}

static bool take_block(Str *in, uint64_t time_bytes, Block *out)
{
    const uint8_t *at = (const uint8_t *)in->ptr;

    if (in->len < HEADER_BYTES || memcmp(at, "TZif", 4) != 0)
        return false;
    uint64_t indicators_count = big_endian(at + 20, 4) + big_endian(at + 24, 4);
    out->leaps_count = big_endian(at + 28, 4);
    out->times_count = big_endian(at + 32, 4);
    out->types_count = big_endian(at + 36, 4);
    out->chars_count = big_endian(at + 40, 4);
    uint64_t bytes = HEADER_BYTES + out->times_count * (time_bytes + 1) +
                     out->types_count * TYPE_BYTES + out->chars_count +
                     out->leaps_count * (time_bytes + 4) + indicators_count;
    if (bytes > in->len)
        return false;
    out->times = at + HEADER_BYTES;
    out->indexes = out->times + out->times_count * time_bytes;
    out->types = out->indexes + out->times_count;
    out->chars = out->types + out->types_count * TYPE_BYTES;
    *in = str_make(in->ptr + bytes, in->len - bytes);
    return true;
}

static bool read_type(const Block *block, uint8_t index, ZoneTransition *out)
{
    if (index >= block->types_count)
        return false;
    const uint8_t *type = block->types + index * TYPE_BYTES;
    out->offset_s = (int32_t)big_endian(type, 4);
    out->is_dst = type[4] != 0;
    if (type[5] >= block->chars_count)
        return false;
    memcpy(out->abbreviation, block->chars + type[5],
           MIN(block->chars_count - type[5], ZONE_ABBREVIATION_MAX));
    return out->offset_s >= -OFFSET_S_MAX && out->offset_s <= OFFSET_S_MAX;
}

static bool read_transitions(const Block *block, ZoneTransition *out)
{
    out[0].at_s = INT64_MIN;
    for (uint64_t i = 0; i < block->times_count; i++) {
        int64_t unix_s = (int64_t)big_endian(block->times + i * 8, 8);
        if (unix_s < -INSTANT_S_MAX || unix_s > INSTANT_S_MAX)
            return false;
        out[i + 1].at_s = unix_s - EPOCH_DAYS_1970 * (US_PER_DAY / US_PER_SECOND);
        if (out[i + 1].at_s <= out[i].at_s || !read_type(block, block->indexes[i], &out[i + 1]))
            return false;
    }
    return read_type(block, 0, &out[0]);
}

TimeZone *tzif_parse(Str bytes)
{
    Block block;

    if (!take_block(&bytes, 4, &block) || !take_block(&bytes, 8, &block) || block.leaps_count > 0)
        return NULL;
    TimeZone *zone =
        mem_alloc_zero(sizeof *zone + (block.times_count + 1) * sizeof(ZoneTransition));
    ZoneTransition *transitions = (ZoneTransition *)(zone + 1);
    Str footer = str_trim(bytes);
    if (!read_transitions(&block, transitions) ||
        (footer.len > 0 && !posix_rule_parse(footer, &zone->rule))) {
        mem_free(zone);
        return NULL;
    }
    zone->transitions = transitions;
    zone->count = (uint32_t)block.times_count + 1;
    if (!zone->rule.has_dst)
        zone->rule.standard = transitions[block.times_count];
    return zone;
}
