// SPDX-License-Identifier: Apache-2.0
//
// The span of a join's keys and the distances in it: a loop for each width of whole number.
// Differences are taken modulo 2^64, so that neither the span of all numbers nor a value far
// outside overflows. Called by the join's build and probe (hash_build.c, hash_table.c), and by
// scans that feed it.
#include "exec/join/key_span.h"
#include "base/select.h"
#include "base/vectorize.h"

bool key_span_suits(SqlType type)
{
    switch (type.oid) {
    case OID_INT2:
    case OID_INT4:
    case OID_INT8:
    case OID_DATE: return true;
    default: return false;
    }
}

#define NOTE(T)                                               \
    do {                                                      \
        const T *values = v->values;                          \
        for (uint32_t i = 0; i < count; i++) {                \
            int64_t value = values[vector_index(v, rows[i])]; \
            low = MIN(low, value);                            \
            high = MAX(high, value);                          \
        }                                                     \
    } while (0)

void key_span_note(KeySpan *span, const Vector *v, const uint32_t *rows, uint32_t count)
{
    int64_t low = span->low, high = span->high;

    switch (v->phys) {
    case PHYS_INT16: NOTE(int16_t); break;
    case PHYS_INT32: NOTE(int32_t); break;
    default: NOTE(int64_t); break;
    }
    *span = (KeySpan){low, high};
}

uint64_t key_span_values(const KeySpan *span)
{
    return span->low > span->high ? 0 : (uint64_t)span->high - (uint64_t)span->low + 1;
}

#define DISTANCES(T)                                                                      \
    do {                                                                                  \
        const T *values = v->values;                                                      \
        if (v->form == VECTOR_FLAT) {                                                     \
            for (uint32_t row = 0; row < rows; row++)                                     \
                out[row] = MIN((uint64_t)(int64_t)values[row] - low, count);              \
            break;                                                                        \
        }                                                                                 \
        for (uint32_t row = 0; row < rows; row++)                                         \
            out[row] = MIN((uint64_t)(int64_t)values[vector_index(v, row)] - low, count); \
    } while (0)

VECTORIZED static void find_distances(const KeySpan *span, const Vector *from, uint32_t rows,
                                      uint64_t *out)
{
    const Vector copy = *from, *v = &copy;
    uint64_t low = (uint64_t)span->low, count = key_span_values(span);

    switch (v->phys) {
    case PHYS_INT16: DISTANCES(int16_t); break;
    case PHYS_INT32: DISTANCES(int32_t); break;
    default: DISTANCES(int64_t); break;
    }
}

void key_span_distances(const KeySpan *span, const Vector *from, uint32_t rows, uint64_t *out)
{
    find_distances(span, from, rows, out);
}

uint32_t key_span_select(const KeySpan *span, const uint64_t *present, const Vector *v,
                         uint32_t rows, uint32_t *out)
{
    static const uint32_t first_row[BATCH_ROWS_MAX];
    Integers keys = {v->values, phys_size[v->phys], NULL};

    if (v->form != VECTOR_FLAT)
        keys.indexes = v->form == VECTOR_DICT ? v->indexes : first_row;
    return select_members((IntegerSet){span->low, key_span_values(span), present}, keys, rows, out);
}
