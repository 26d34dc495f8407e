// SPDX-License-Identifier: Apache-2.0
//
// The words of each type. A NULL has the least or the greatest word. A value of up to 32 bits takes
// one word, which is never one of those two. A wider number may have them, so where it does, a
// further word tells it from NULL. A string takes a word for each seven bytes, and the word's last
// byte says how many were left. See order.h.
#include "exec/sort/order.h"

#include "base/vectorize.h"
#include "types/blanks.h"

#define SIGN_BIT       (UINT64_C(1) << 63)
#define WORD_BYTES     7
#define STRING_GOES_ON 9 /* the last byte of a word that is not the string's last */
#define TUPLES_AHEAD   24
#define STRINGS_AHEAD  12

/* SortStep.part of a number. */
enum { PART_HIGH, PART_IS_NULL, PART_LOW };

bool order_reads_plainly(const KeyColumn *column)
{
    Oid type = column->type.oid;

    switch (type_phys(column->type)) {
    case PHYS_STRING:
        return (key_type_takes_collation(type) || type == OID_BYTEA) &&
               !key_column_collation(column);
    case PHYS_NUMERIC:
    case PHYS_INTERVAL: return false;
    default: return true;
    }
}

OrderKey order_key_of(const KeyColumn *column, const TupleField *field)
{
    return (OrderKey){.field = *field,
                      .inversion = column->descending ? UINT64_MAX : 0,
                      .null_word = column->nulls_first ? 0 : UINT64_MAX};
}

// --- one word -----------------------------------------------------------------------------------

static inline uint64_t load_big_endian(const void *at)
{
    uint64_t word;

    memcpy(&word, at, sizeof word);
    return __builtin_bswap64(word);
}

/* As in PostgreSQL, -0 equals 0, and every NaN is greater than infinity. */
static inline uint64_t float_word(double value)
{
    uint64_t bits;

    if (value != value)
        return UINT64_C(0xfff8) << 48;
    memcpy(&bits, &value, sizeof bits);
    uint64_t magnitude = bits & ~SIGN_BIT, negative = -(bits >> 63);
    return SIGN_BIT + ((magnitude ^ negative) - negative);
}

static inline Str string_of(const OrderKey *key, const void *value)
{
    return significant_bytes(key->field.type.oid, strview_str(value));
}

/* Even a shorter string has eight bytes to read, in its view. */
static inline uint64_t string_word(Str text, uint32_t offset)
{
    size_t left = text.len - offset, from = MAX(text.len, sizeof(uint64_t)) - sizeof(uint64_t);

    if (left > WORD_BYTES)
        return (load_big_endian(text.ptr + offset) & ~UINT64_C(0xff)) | STRING_GOES_ON;
    if (left == 0)
        return 1;
    uint64_t bytes = load_big_endian(text.ptr + from) << 8 * (offset - from);
    return (bytes & ~(UINT64_MAX >> 8 * left)) | (left + 1);
}

static ALWAYS_INLINE uint64_t ascending_word(const OrderKey *key, PhysType phys, uint32_t part,
                                             const void *value)
{
    switch (phys) {
    case PHYS_STRING: return string_word(string_of(key, value), part);
    case PHYS_BOOL: return SIGN_BIT + *(const uint8_t *)value;
    case PHYS_INT16: return SIGN_BIT + (uint64_t) * (const int16_t *)value;
    case PHYS_INT32: return SIGN_BIT + (uint64_t) * (const int32_t *)value;
    case PHYS_INT64: return SIGN_BIT + (uint64_t) * (const int64_t *)value;
    case PHYS_FLOAT32: return float_word((double)*(const float *)value);
    case PHYS_FLOAT64: return float_word(*(const double *)value);
    case PHYS_UUID: return load_big_endian((const char *)value + (part == PART_LOW ? 8 : 0));
    default: break;
    }
    int128_t number = *(const int128_t *)value;
    return part == PART_LOW ? (uint64_t)number : SIGN_BIT + (uint64_t)(number >> 64);
}

static inline bool may_look_like_null(PhysType phys)
{
    return phys == PHYS_INT64 || phys == PHYS_INT128 || phys == PHYS_UUID;
}

/* `value` is NULL for a NULL. */
static ALWAYS_INLINE uint64_t word_of(const OrderKey *key, PhysType phys, uint32_t part,
                                      const void *value)
{
    if (value == NULL)
        return key->null_word;
    if (may_look_like_null(phys) && part == PART_IS_NULL)
        return ~key->null_word;
    return ascending_word(key, phys, part, value) ^ key->inversion;
}

static inline const void *value_in_tuple(const OrderKey *key, const uint8_t *tuple)
{
    return tuple_field_is_null(&key->field, tuple) ? NULL : tuple + key->field.offset;
}

static inline const void *value_in_vector(const Vector *v, uint32_t row)
{
    if (vector_is_null(v, row))
        return NULL;
    return (const char *)v->values + (size_t)vector_index(v, row) * phys_size[v->phys];
}

/* The part of the key that follows; 0 if none does. */
static inline uint32_t next_part(const OrderKey *key, uint32_t part, uint64_t word)
{
    PhysType phys = key->field.phys;

    if (phys == PHYS_STRING)
        return (uint8_t)(word ^ key->inversion) == STRING_GOES_ON ? part + WORD_BYTES : 0;
    if (!may_look_like_null(phys) || part == PART_LOW)
        return 0;
    if (part == PART_HIGH && word == key->null_word)
        return PART_IS_NULL;
    return phys == PHYS_INT64 ? 0 : PART_LOW;
}

SortStep order_next_step(const SortOrder *order, SortStep step, uint64_t word)
{
    uint32_t part = next_part(&order->keys[step.key], step.part, word);

    return (SortStep){step.key + (part == 0), part};
}

uint64_t order_first_word(const SortOrder *order, Tuple tuple)
{
    const OrderKey *key = order->keys;

    return order->keys_count ? word_of(key, key->field.phys, 0, value_in_tuple(key, tuple)) : 0;
}

void order_first_words(const KeyColumn *column, const Vector *v, uint32_t rows, uint64_t *out)
{
    const OrderKey key = order_key_of(column, &(TupleField){.type = v->type, .phys = v->phys});
    const Vector values = *v; /* which no store can change */

    for (uint32_t row = 0; row < rows; row++)
        out[row] = word_of(&key, values.phys, 0, value_in_vector(&values, row));
}

// --- the words of many tuples -------------------------------------------------------------------

/* Tuples are scattered in memory, and so are their long strings. */
static ALWAYS_INLINE void fetch_ahead(const OrderKey *key, PhysType phys, uint32_t part,
                                      const SortEntry *entries, size_t left)
{
    if (left > TUPLES_AHEAD) {
        prefetch_far(entries[TUPLES_AHEAD].tuple + key->field.null_at);
        prefetch_far(entries[TUPLES_AHEAD].tuple + key->field.offset);
    }
    if (phys == PHYS_STRING && left > STRINGS_AHEAD) {
        const StrView *view = (const StrView *)(entries[STRINGS_AHEAD].tuple + key->field.offset);

        if (view->len > STRVIEW_INLINE_MAX)
            prefetch_far(view->ptr + part);
    }
}

static ALWAYS_INLINE void load_words(OrderKey key, PhysType phys, uint32_t part, SortEntry *entries,
                                     size_t count)
{
    for (size_t i = 0; i < count; i++) {
        fetch_ahead(&key, phys, part, entries + i, count - i);
        entries[i].word = word_of(&key, phys, part, value_in_tuple(&key, entries[i].tuple));
    }
}

void order_load_words(const SortOrder *order, SortStep step, SortEntry *entries, size_t count)
{
    const OrderKey *key = &order->keys[step.key];

    switch (key->field.phys) {
    case PHYS_STRING: load_words(*key, PHYS_STRING, step.part, entries, count); break;
    case PHYS_INT32: load_words(*key, PHYS_INT32, step.part, entries, count); break;
    case PHYS_INT64: load_words(*key, PHYS_INT64, step.part, entries, count); break;
    case PHYS_FLOAT64: load_words(*key, PHYS_FLOAT64, step.part, entries, count); break;
    default: load_words(*key, key->field.phys, step.part, entries, count); break;
    }
}

/* REQUIRES: `count` is at least WORD_BYTES. */
static size_t equal_bytes(const char *a, const char *b, size_t count)
{
    size_t at = 0;

    while (at + sizeof(uint64_t) <= count && memcmp(a + at, b + at, sizeof(uint64_t)) == 0)
        at += sizeof(uint64_t);
    if (at == 0 && memcmp(a, b, WORD_BYTES) == 0)
        return WORD_BYTES;
    while (at < count && a[at] == b[at])
        at++;
    return at;
}

uint32_t order_shared_bytes(const SortOrder *order, SortStep step, Tuple like,
                            const SortEntry *entries, size_t count)
{
    const OrderKey key = order->keys[step.key];

    if (key.field.phys != PHYS_STRING || tuple_field_is_null(&key.field, like))
        return 0;
    Str first = string_of(&key, like + key.field.offset);
    size_t shared = first.len - step.part;

    for (size_t i = 0; i < count && shared >= WORD_BYTES; i++) {
        fetch_ahead(&key, PHYS_STRING, step.part, entries + i, count - i);
        if (tuple_field_is_null(&key.field, entries[i].tuple))
            return 0;
        Str text = string_of(&key, entries[i].tuple + key.field.offset);
        shared = MIN(shared, text.len - step.part);
        if (shared >= WORD_BYTES)
            shared = equal_bytes(first.ptr + step.part, text.ptr + step.part, shared);
    }
    return shared >= WORD_BYTES ? (uint32_t)shared : 0;
}

// --- comparing ----------------------------------------------------------------------------------

static int compare_values(const OrderKey *key, const void *a, const void *b)
{
    PhysType phys = key->field.phys;
    uint32_t part = 0;

    if (phys == PHYS_STRING && a && b) {
        int order = str_compare(string_of(key, a), string_of(key, b));
        int sign = (order > 0) - (order < 0);

        return key->inversion ? -sign : sign;
    }
    do {
        uint64_t left = word_of(key, phys, part, a), right = word_of(key, phys, part, b);

        if (left != right)
            return left < right ? -1 : 1;
        part = next_part(key, part, left);
    } while (part);
    return 0;
}

int order_compare(const SortOrder *order, Tuple a, Tuple b)
{
    int result = 0;

    for (uint32_t i = 0; i < order->keys_count && result == 0; i++) {
        const OrderKey *key = &order->keys[i];

        result = compare_values(key, value_in_tuple(key, a), value_in_tuple(key, b));
    }
    return result;
}

static bool row_is_before(const SortOrder *order, const Vector *const *keys, uint32_t row,
                          Tuple tuple)
{
    int result = 0;

    for (uint32_t i = 0; i < order->keys_count && result == 0; i++) {
        const OrderKey *key = &order->keys[i];

        result = compare_values(key, value_in_vector(keys[i], row), value_in_tuple(key, tuple));
    }
    return result < 0;
}

uint32_t order_select_before(const SortOrder *order, const Vector *const *keys, Tuple tuple,
                             uint32_t *rows, uint32_t count)
{
    uint32_t kept = 0;

    if (order->keys_count == 0)
        return 0;
    const OrderKey key = order->keys[0];
    const Vector first = *keys[0];
    uint64_t bound = order_first_word(order, tuple);

    ASSERT(first.phys == key.field.phys);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t row = rows[i];
        uint64_t word = word_of(&key, key.field.phys, 0, value_in_vector(&first, row));

        rows[kept] = row;
        kept += word == bound ? row_is_before(order, keys, row, tuple) : word < bound;
    }
    return kept;
}
