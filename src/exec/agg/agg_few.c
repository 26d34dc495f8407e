// SPDX-License-Identifier: Apache-2.0
//
// A row's raw code is a number in mixed radix, a digit a key. Those that occur get groups in turn,
// and one row of each is looked up in the table. See agg_few.h.
#include "exec/agg/agg_few.h"
#include "base/vectorize.h"

#define CODES_MAX  1024 /* raw ones */
#define ROWS_MIN   256
#define MISSES_MAX 16
#define NO_ROW     UINT16_MAX

/* How a key becomes a digit: its value less `base`, 0 for NULL if there may be any. */
typedef struct Digit {
    int64_t base;
    uint32_t radix;
} Digit;

#define LIMITS(T)                                                \
    do {                                                         \
        const T *values = v->values;                             \
        T min = values[vector_index(v, 0)], max = min;           \
        if (v->form == VECTOR_FLAT) {                            \
            for (uint32_t row = 0; row < rows; row++) {          \
                min = MIN(min, values[row]);                     \
                max = MAX(max, values[row]);                     \
            }                                                    \
        } else {                                                 \
            for (uint32_t row = 0; row < rows; row++) {          \
                min = MIN(min, values[v->indexes[row]]);         \
                max = MAX(max, values[v->indexes[row]]);         \
            }                                                    \
        }                                                        \
        range = (uint64_t)(int64_t)max - (uint64_t)(int64_t)min; \
        out->base = (int64_t)min;                                \
    } while (0)

/* Whole numbers: what extract() gives. */
static bool find_numeric_limits(const Vector *v, uint32_t rows, Digit *out, uint64_t *range)
{
    const Numeric *values = v->values;
    int128_t min = values[vector_index(v, 0)].coefficient, max = min;
    int32_t other = 0;

    for (uint32_t row = 0; row < rows; row++) {
        const Numeric *value = &values[vector_index(v, row)];
        other |= value->scale | (value->kind ^ NUMERIC_FINITE);
        min = MIN(min, value->coefficient);
        max = MAX(max, value->coefficient);
    }
    if (other || min < INT32_MIN || max > INT32_MAX)
        return false;
    out->base = (int64_t)min;
    *range = (uint64_t)(max - min);
    return true;
}

/* False if it is not one of few values. */
VECTORIZED static bool find_digit(const Vector *v, uint32_t rows, Digit *out)
{
    uint64_t range = 0;
    uint32_t last = 0;

    *out = (Digit){.radix = 1};
    if (v->form == VECTOR_CONST)
        return true;
    switch ((PhysType)v->phys) {
    case PHYS_BOOL: LIMITS(uint8_t); break;
    case PHYS_INT16: LIMITS(int16_t); break;
    case PHYS_INT32: LIMITS(int32_t); break;
    case PHYS_INT64: LIMITS(int64_t); break;
    case PHYS_NUMERIC:
        if (!find_numeric_limits(v, rows, out, &range))
            return false;
        break;
    case PHYS_STRING:
        if (v->form != VECTOR_DICT)
            return false;
        for (uint32_t row = 0; row < rows; row++)
            last = MAX(last, v->indexes[row]);
        range = last;
        break;
    default: return false;
    }
    if (range >= CODES_MAX)
        return false;
    out->base = (int64_t)((uint64_t)out->base - (v->validity != NULL));
    range += v->validity != NULL;
    out->radix = (uint32_t)range + 1;
    return range < CODES_MAX;
}

#define PLAIN(x)       (x)
#define COEFFICIENT(x) ((x).coefficient)
#define ADD_DIGITS(T, number)                                                        \
    do {                                                                             \
        const T *values = v.values;                                                  \
        for (uint32_t row = 0; row < rows; row++) {                                  \
            uint32_t at = vector_index(&v, row);                                     \
            bool null = v.validity && !bitmap_get(v.validity, at);                   \
            uint64_t value = (uint64_t)(int64_t)number(values[at]) - (uint64_t)base; \
            codes[row] = (uint16_t)(codes[row] * radix + (null ? 0 : value));        \
        }                                                                            \
    } while (0)

VECTORIZED static void add_digits(const Vector *key, uint32_t rows, const Digit *digit,
                                  uint16_t *codes)
{
    const Vector v = *key; /* codes might lie in *key, for all that the compiler knows */
    uint32_t radix = digit->radix;
    int64_t base = digit->base;

    if (v.form == VECTOR_CONST)
        return;
    switch ((PhysType)v.phys) {
    case PHYS_BOOL: ADD_DIGITS(uint8_t, PLAIN); break;
    case PHYS_INT16: ADD_DIGITS(int16_t, PLAIN); break;
    case PHYS_INT32: ADD_DIGITS(int32_t, PLAIN); break;
    case PHYS_INT64: ADD_DIGITS(int64_t, PLAIN); break;
    case PHYS_NUMERIC: ADD_DIGITS(Numeric, COEFFICIENT); break;
    default:
        for (uint32_t row = 0; row < rows; row++)
            codes[row] = (uint16_t)(codes[row] * radix + v.indexes[row]);
    }
}

/* The raw codes; returns how many there may be, 0: too many. */
static uint32_t make_codes(const Batch *keys, uint16_t *codes)
{
    uint32_t rows = keys->rows_count;
    uint64_t all = 1;

    memset(codes, 0, rows * sizeof *codes);
    for (uint32_t i = 0; i < keys->columns_count; i++) {
        Digit digit;
        if (!find_digit(&keys->columns[i], rows, &digit))
            return 0;
        all *= digit.radix;
        if (all > CODES_MAX)
            return 0;
        add_digits(&keys->columns[i], rows, &digit, codes);
    }
    return (uint32_t)all;
}

/* In lanes, since a count that was just written is slow to read again. */
static void count_rows(const uint8_t *codes, uint32_t rows_count, uint32_t *counts, uint32_t count)
{
    uint32_t odd[AGG_FEW_MAX], row = 0;

    memset(counts, 0, count * sizeof *counts);
    memset(odd, 0, count * sizeof *odd);
    for (; row + 2 <= rows_count; row += 2) {
        counts[codes[row]]++;
        odd[codes[row + 1]]++;
    }
    if (row < rows_count)
        counts[codes[row]]++;
    for (uint32_t i = 0; i < count; i++)
        counts[i] += odd[i];
}

/* Numbers the codes that occur; rows[group] is a row of each. Returns how many, 0: too many. */
static uint32_t number_codes(AggGroups *groups, const uint16_t *codes, uint32_t codes_count,
                             uint32_t rows_count, uint32_t *rows)
{
    uint16_t row_of[CODES_MAX];
    uint8_t group_of[CODES_MAX];
    uint32_t count = 0;

    memset(row_of, 0xff, codes_count * sizeof *row_of);
    for (uint32_t row = 0; row < rows_count; row++)
        row_of[codes[row]] = (uint16_t)row;
    for (uint32_t code = 0; code < codes_count; code++) {
        if (row_of[code] == NO_ROW)
            continue;
        if (count == AGG_FEW_MAX)
            return 0;
        group_of[code] = (uint8_t)count;
        rows[count++] = row_of[code];
    }
    for (uint32_t row = 0; row < rows_count; row++)
        groups->codes[row] = group_of[codes[row]];
    count_rows(groups->codes, rows_count, groups->rows_of, count);
    return count;
}

Status agg_groups_find(Ctx *ctx, Scope *scope, AggGroups *groups, AggTable *table,
                       const Batch *keys)
{
    Status st = OK;
    uint16_t codes[BATCH_ROWS_MAX];
    uint32_t rows[AGG_FEW_MAX], count = 0;
    Batch some;

    groups->few.groups_count = 0;
    if (keys->rows_count < ROWS_MIN || groups->misses == MISSES_MAX)
        goto done;
    uint32_t codes_count = make_codes(keys, codes);
    if (codes_count)
        count = number_codes(groups, codes, codes_count, keys->rows_count, rows);
    groups->misses = count ? 0 : groups->misses + 1;
    if (count == 0)
        goto done;
    batch_slice(&some, scope, keys, rows, count);
    TRY(agg_table_find(ctx, table, &some, NULL, groups->tuples));
    groups->few = (AggFew){.rows_count = keys->rows_count,
                           .codes = groups->codes,
                           .groups_count = count,
                           .rows_of = groups->rows_of};
done:
    return st;
}
