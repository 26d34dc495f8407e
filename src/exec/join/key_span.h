// SPDX-License-Identifier: Apache-2.0
//
// Join keys that are whole numbers close together, as surrogate keys are: each has a bucket of its
// own, by its distance from the least. The distance takes the place of the hash, and rows that meet
// in a bucket are equal without being compared. Workers note the span of what they build, each its
// own; the table is made by it or not (hash_table.c).
#ifndef DBASPOT_EXEC_JOIN_KEY_SPAN_H
#define DBASPOT_EXEC_JOIN_KEY_SPAN_H

#include "exec/tuple.h"

typedef struct KeySpan {
    int64_t low, high; /* low > high: no value yet */
} KeySpan;

#define KEY_SPAN_NONE ((KeySpan){INT64_MAX, INT64_MIN})

/* True if equal values of the type are equal numbers. */
bool key_span_suits(SqlType type);
/* Widens the span by some rows, none of them NULL. */
void key_span_note(KeySpan *span, const Vector *v, const uint32_t *rows, uint32_t count);
/* How many values lie within; 0: none, or more than can be counted. */
uint64_t key_span_values(const KeySpan *span);
/* Each row's distance from the least value; of those outside, the number of values. */
void key_span_distances(const KeySpan *span, const Vector *v, uint32_t rows, uint64_t *out);
/* The rows whose distance has its bit set in `present`, and how many they are. */
uint32_t key_span_select(const KeySpan *span, const uint64_t *present, const Vector *v,
                         uint32_t rows, uint32_t *out);

static inline int64_t key_span_number(const TupleField *field, const uint8_t *tuple)
{
    const void *at = tuple + field->offset;

    switch (field->phys) {
    case PHYS_INT16: return *(const int16_t *)at;
    case PHYS_INT32: return *(const int32_t *)at;
    default: return *(const int64_t *)at;
    }
}

/* The distance of a value that lies within. */
static inline uint64_t key_span_distance(const KeySpan *span, const TupleField *field,
                                         const uint8_t *tuple)
{
    return (uint64_t)key_span_number(field, tuple) - (uint64_t)span->low;
}

#endif
