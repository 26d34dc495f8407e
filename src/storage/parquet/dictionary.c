// SPDX-License-Identifier: Apache-2.0
//
// Finds the distinct values of a column chunk, and gives up as soon as they take more than
// PARQUET_DICTIONARY_BYTES: then the column has too many to gain from codes. Integers in a narrow
// range index a table, and other values are hashed. Called by the writer.
#include "storage/parquet/bits.h"
#include "storage/parquet/writer_int.h"

#include "base/hash.h"

/* An entry takes four bytes at least, so this is never more than half full. */
#define VALUES_MAX         (PARQUET_DICTIONARY_BYTES / 4 + 1)
#define SLOTS_MAX          (2 * PARQUET_DICTIONARY_BYTES / 4)
/* With as many distinct values as a dictionary can hold, these would have about 30 repetitions. */
#define PROBED_VALUES      1024
#define PROBED_REPEATS_MIN 4
static_assert((SLOTS_MAX & (SLOTS_MAX - 1)) == 0, "slots are chosen by a mask");

/* One multiplication. Numbers that are close together, as most of a column's are, do not collide.
 */
static inline uint64_t hash_number(uint64_t number)
{
    return number * UINT64_C(0x9e3779b97f4a7c15) >> (64 - __builtin_ctz(SLOTS_MAX));
}

static ALWAYS_INLINE uint64_t hash_value(Physical physical, const Leaf *leaf, const void *value)
{
    switch (physical) {
    case PHYSICAL_BYTES:
        if (((const StrView *)value)->len > STRVIEW_INLINE_MAX)
            return hash_str(strview_str(value));
        return hash_u64(load_u64(value) * 31 + load_u64((const void *)((const char *)value + 8)));
    case PHYSICAL_INT32:
    case PHYSICAL_FLOAT: return hash_number(load_u32(value));
    case PHYSICAL_INT64:
    case PHYSICAL_DOUBLE: return hash_number(load_u64(value) ^ load_u64(value) >> 32);
    default: return hash_memory(value, leaf->width);
    }
}

static ALWAYS_INLINE bool is_number(Physical physical)
{
    return physical == PHYSICAL_INT32 || physical == PHYSICAL_INT64;
}

static ALWAYS_INLINE uint64_t load_number(Physical physical, const void *value)
{
    return physical == PHYSICAL_INT32 ? load_u32(value) : load_u64(value);
}

static ALWAYS_INLINE bool has_value(const DictionaryBuilder *dictionary, uint32_t code,
                                    Physical physical, const Leaf *leaf, const void *value)
{
    if (is_number(physical))
        return dictionary->numbers[code] == load_number(physical, value);
    if (physical == PHYSICAL_BYTES)
        return strview_equal(dictionary->values[code], value);
    return memcmp(dictionary->values[code], value, leaf->width) == 0;
}

/* Numbers are copied, because they would miss the processor's cache among the pages. */
static inline uint32_t add_number(DictionaryBuilder *dictionary, uint64_t number)
{
    uint32_t code = dictionary->count++;

    dictionary->numbers[code] = number;
    dictionary->values[code] = &dictionary->numbers[code];
    return code;
}

/* False if the dictionary is full. */
static ALWAYS_INLINE bool find_code(DictionaryBuilder *dictionary, Physical physical,
                                    const Leaf *leaf, const void *value, uint32_t *code)
{
    uint32_t slot = (uint32_t)hash_value(physical, leaf, value) & dictionary->mask;

    for (; dictionary->slots[slot]; slot = (slot + 1) & dictionary->mask) {
        *code = dictionary->slots[slot] - 1;
        if (has_value(dictionary, *code, physical, leaf, value))
            return true;
    }
    uint64_t bytes = leaf->width;
    if (physical == PHYSICAL_BYTES)
        bytes = 4 + (uint64_t)((const StrView *)value)->len;
    if (dictionary->bytes + bytes > PARQUET_DICTIONARY_BYTES)
        return false;
    dictionary->bytes += (uint32_t)bytes;
    if (is_number(physical)) {
        *code = add_number(dictionary, load_number(physical, value));
    } else {
        *code = dictionary->count++;
        dictionary->values[*code] = value;
    }
    dictionary->slots[slot] = *code + 1;
    return true;
}

/* No more slots than the values may need: they are cleared for each column chunk. */
static uint32_t count_slots(uint32_t values)
{
    uint32_t slots = 2;

    while (slots < SLOTS_MAX && slots / 2 < values)
        slots *= 2;
    return slots;
}

static void clear(ColumnEncoder *encoder, uint32_t slots)
{
    DictionaryBuilder *dictionary = &encoder->dictionary;

    if (dictionary->slots == NULL) {
        dictionary->slots = scope_new_array(encoder->scope, uint32_t, SLOTS_MAX);
        dictionary->values = scope_new_array(encoder->scope, const void *, VALUES_MAX);
        dictionary->numbers = scope_new_array(encoder->scope, uint64_t, VALUES_MAX);
    }
    memset(dictionary->slots, 0, slots * sizeof(uint32_t));
    dictionary->mask = slots - 1;
    dictionary->count = dictionary->bytes = 0;
}

/* Inlined for each physical type. False if the dictionary is full. */
static ALWAYS_INLINE bool find_codes(ColumnEncoder *encoder, const ColumnBuffer *column,
                                     Physical physical, uint32_t *to)
{
    const Leaf *leaf = encoder->leaf;
    DictionaryBuilder dictionary = encoder->dictionary;
    size_t size = leaf_value_bytes(leaf);
    uint32_t code = 0;

    for (uint32_t i = 0; i < column->pages.count; i++) {
        const char *value = column->pages.data[i].values;
        uint32_t count = column->pages.data[i].count;
        bool has_one_value =
            count && (column->is_constant || memcmp(value, value + size, (count - 1) * size) == 0);

        if (has_one_value) {
            if (!find_code(&dictionary, physical, leaf, value, &code))
                return false;
            for (uint32_t at = 0; at < count; at++)
                *to++ = code;
            continue;
        }
        for (uint32_t at = 0; at < count; at++, value += size) {
            if (!find_code(&dictionary, physical, leaf, value, &code))
                return false;
            *to++ = code;
        }
    }
    encoder->dictionary = dictionary;
    return true;
}

/* The least integer of the column, if all others are less than `span_max` above it. */
static bool find_narrow_range(const Leaf *leaf, const ColumnBuffer *column, uint64_t span_max,
                              uint64_t *least, uint32_t *span)
{
    int64_t min = INT64_MAX, max = INT64_MIN;

    for (uint32_t i = 0; i < column->pages.count; i++) {
        const PageValues *page = &column->pages.data[i];
        Extent extent = extent_of(leaf, page->values, page->count);

        if (page->count == 0)
            continue;
        if (!extent.has_bounds)
            return false;
        min = MIN(min,
                  leaf->width == 4 ? (int32_t)load_u32(extent.min) : (int64_t)load_u64(extent.min));
        max = MAX(max,
                  leaf->width == 4 ? (int32_t)load_u32(extent.max) : (int64_t)load_u64(extent.max));
        if ((uint64_t)max - (uint64_t)min >= span_max)
            return false;
    }
    *least = (uint64_t)min;
    *span = (uint32_t)(max - min) + 1;
    return true;
}

/* Each integer of the range has its own slot, so no branch depends on a value. False if the
   dictionary is full. */
static ALWAYS_INLINE bool index_codes(ColumnEncoder *encoder, const ColumnBuffer *column,
                                      Physical physical, uint64_t least, uint32_t span,
                                      uint32_t *codes)
{
    DictionaryBuilder *dictionary = &encoder->dictionary;
    uint32_t *slots = dictionary->slots, *to = codes;
    size_t width = physical == PHYSICAL_INT32 ? 4 : 8;
    uint32_t count = 0;

    for (uint32_t i = 0; i < column->pages.count; i++) {
        const char *values = column->pages.data[i].values;

        for (size_t at = 0, end = column->pages.data[i].count; at < end; at++)
            *to++ = (uint32_t)(load_number(physical, values + at * width) - least);
    }
    for (const uint32_t *at = codes; at < to; at++)
        slots[*at] = 1;
    for (uint32_t slot = 0; slot < span; slot++)
        count += slots[slot];
    if (count * width > PARQUET_DICTIONARY_BYTES)
        return false;
    dictionary->bytes = (uint32_t)(count * width);
    for (uint32_t slot = 0; slot < span; slot++) {
        if (slots[slot])
            slots[slot] = add_number(dictionary, least + slot);
    }
    for (uint32_t *at = codes; count < span && at < to; at++)
        *at = slots[*at];
    return true;
}

static bool find_all_codes(ColumnEncoder *encoder, const ColumnBuffer *column, uint32_t *to)
{
    const Leaf *leaf = encoder->leaf;
    uint32_t slots = count_slots(column->is_constant ? 1 : column->count), span;
    uint64_t least;

    if (is_number(leaf->physical) && !column->is_constant &&
        find_narrow_range(leaf, column, slots, &least, &span)) {
        clear(encoder, span);
        return leaf->width == 4 ? index_codes(encoder, column, PHYSICAL_INT32, least, span, to)
                                : index_codes(encoder, column, PHYSICAL_INT64, least, span, to);
    }
    clear(encoder, slots);
    switch (encoder->leaf->physical) {
    case PHYSICAL_BYTES: return find_codes(encoder, column, PHYSICAL_BYTES, to);
    case PHYSICAL_INT32:
    case PHYSICAL_FLOAT: return find_codes(encoder, column, PHYSICAL_INT32, to);
    case PHYSICAL_INT64:
    case PHYSICAL_DOUBLE: return find_codes(encoder, column, PHYSICAL_INT64, to);
    default: return find_codes(encoder, column, PHYSICAL_FIXED, to);
    }
}

/* Whether the first values of the column hardly repeat. */
static bool begins_distinct(ColumnEncoder *encoder)
{
    PageValues page = encoder->column->pages.data[0];
    ColumnBuffer start = {.pages = {.data = &page, .count = 1}, .count = PROBED_VALUES};
    uint32_t codes[PROBED_VALUES];

    if (page.count < PROBED_VALUES)
        return false;
    page.count = PROBED_VALUES;
    return !find_all_codes(encoder, &start, codes) ||
           encoder->dictionary.count > PROBED_VALUES - PROBED_REPEATS_MIN;
}

Status dictionary_build(Ctx *ctx, ColumnEncoder *encoder, uint32_t **codes)
{
    Status st = OK;
    uint32_t count = encoder->column->count;
    bool *had_no_codes = &encoder->writer->had_no_codes[encoder->leaf - encoder->writer->leaves];
    void *memory;

    *codes = NULL;
    if (encoder->leaf->physical == PHYSICAL_BOOLEAN || count == 0)
        return OK;
    /* Filling a dictionary only to give it up costs as much as the rest of the encoding. */
    if (*had_no_codes && begins_distinct(encoder))
        return OK;
    TRY(scope_alloc_data(ctx, encoder->scratch, count * sizeof(uint32_t), &memory));
    *had_no_codes = !find_all_codes(encoder, encoder->column, memory);
    if (!*had_no_codes)
        *codes = memory;
done:
    return st;
}
