// SPDX-License-Identifier: Apache-2.0
//
// The NULL rows of a vector, for loops that treat all rows alike and then correct these few.
// A flat vector costs only a step for each NULL and each word of its bitmap. Any thread.
#ifndef DBASPOT_TYPES_NULLS_H
#define DBASPOT_TYPES_NULLS_H

#include "types/vector.h"

/* Writes them in ascending order, and returns how many they are. `out` has room for all rows. */
static inline uint32_t vector_select_nulls(const Vector *from, uint32_t rows, uint32_t *out)
{
    const Vector v = *from;
    uint32_t count = 0, row = 0;

    if (v.validity == NULL)
        return 0;
    for (; v.form == VECTOR_FLAT && row + 64 <= rows; row += 64) {
        for (uint64_t nulls = ~v.validity[row / 64]; nulls; nulls &= nulls - 1)
            out[count++] = row + (uint32_t)__builtin_ctzll(nulls);
    }
    for (; row < rows; row++) {
        out[count] = row;
        count += vector_is_null(&v, row);
    }
    return count;
}

#endif
