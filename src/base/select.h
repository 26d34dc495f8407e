// SPDX-License-Identifier: Apache-2.0
//
// Selection kernels: each writes the numbers of the rows that pass a test, in ascending order, and
// returns how many they are. `out` has room for all rows, and may be overwritten beyond the result.
// Any thread.
#ifndef DBASPOT_BASE_SELECT_H
#define DBASPOT_BASE_SELECT_H

#include "base/base.h"

/* Rows whose byte is odd, and whose bit is set in `validity` unless that is NULL. */
uint32_t select_bytes(const uint8_t *bytes, const uint64_t *validity, uint32_t rows, uint32_t *out);
/* Rows for which bytes[indexes[row]], which is 0 or 1, is 1. */
uint32_t select_indexed_bytes(const uint8_t *bytes, const uint32_t *indexes, uint32_t rows,
                              uint32_t *out);

/* A set of integers. */
typedef struct IntegerSet {
    int64_t low;
    uint64_t count;
    const uint64_t *bits; /* for `count` values from `low` on, and a clear one after them */
} IntegerSet;

/* A column of signed integers. */
typedef struct Integers {
    const void *values;
    uint32_t width;          /* 2, 4 or 8 bytes */
    const uint32_t *indexes; /* where each row's value is; NULL: they are in order */
} Integers;

/* Rows whose value is in the set. */
uint32_t select_members(IntegerSet set, Integers column, uint32_t rows, uint32_t *out);

#endif
