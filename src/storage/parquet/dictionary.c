// SPDX-License-Identifier: Apache-2.0
//
// Finds the distinct values of a column chunk by hashing, and gives up as soon as they take more
// than PARQUET_DICTIONARY_BYTES: then the column has too many to gain from codes. Called by the
// writer.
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

static ALWAYS_INLINE bool same_value(Physical physical, const Leaf *leaf, const void *a,
                                     const void *b)
{
    switch (physical) {
    case PHYSICAL_BYTES: return strview_equal(a, b);
    case PHYSICAL_INT32:
    case PHYSICAL_FLOAT: return load_u32(a) == load_u32(b);
    case PHYSICAL_INT64:
    case PHYSICAL_DOUBLE: return load_u64(a) == load_u64(b);
    default: return memcmp(a, b, leaf->width) == 0;
    }
}

/* False if the dictionary is full. */
static ALWAYS_INLINE bool find_code(DictionaryBuilder *dictionary, Physical physical,
                                    const Leaf *leaf, const void *value, uint32_t *code)
{
    uint32_t slot = (uint32_t)hash_value(physical, leaf, value) & dictionary->mask;

    for (; dictionary->slots[slot]; slot = (slot + 1) & dictionary->mask) {
        *code = dictionary->slots[slot] - 1;
        if (same_value(physical, leaf, dictionary->values[*code], value))
            return true;
    }
    uint64_t bytes = leaf->width;
    if (physical == PHYSICAL_BYTES)
        bytes = 4 + (uint64_t)((const StrView *)value)->len;
    if (dictionary->bytes + bytes > PARQUET_DICTIONARY_BYTES)
        return false;
    dictionary->bytes += (uint32_t)bytes;
    *code = dictionary->count++;
    dictionary->values[*code] = value;
    dictionary->slots[slot] = *code + 1;
    return true;
}

/* No more slots than the values may need: they are cleared for each column chunk. */
static void clear(ColumnEncoder *encoder, uint32_t values)
{
    DictionaryBuilder *dictionary = &encoder->dictionary;
    uint32_t slots = 2;

    if (dictionary->slots == NULL) {
        dictionary->slots = scope_new_array(encoder->scope, uint32_t, SLOTS_MAX);
        dictionary->values = scope_new_array(encoder->scope, const void *, VALUES_MAX);
    }
    while (slots < SLOTS_MAX && slots / 2 < values)
        slots *= 2;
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

        if (count && memcmp(value, value + size, (count - 1) * size) == 0) { /* one value */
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

static bool find_all_codes(ColumnEncoder *encoder, const ColumnBuffer *column, uint32_t *to)
{
    clear(encoder, column->count);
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
