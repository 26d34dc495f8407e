// SPDX-License-Identifier: Apache-2.0
//
// The search for NaN in a vector of scaled integers, for loops that are too tight to test each
// value. Any thread. See scaled.h.
#include "types/decimal/scaled.h"

#include "base/vectorize.h"

static_assert((int64_t)SCALED_NAN == SCALED_NAN_64, "TYPES-6: narrowing keeps NaN");

/* Includes the meaningless values of NULL rows. */
VECTORIZED static bool has_nan_bits(const int64_t *values, uint32_t count)
{
    uint64_t found = 0;

    for (uint32_t i = 0; i < count; i++)
        found |= values[i] == SCALED_NAN_64;
    return found != 0;
}

bool scaled_has_nan(const Vector *v, uint32_t rows)
{
    if (v->form == VECTOR_CONST)
        rows = MIN(rows, 1);
    if (v->form == VECTOR_FLAT && v->phys == PHYS_INT64 && !has_nan_bits(v->values, rows))
        return false;
    for (uint32_t row = 0; row < rows; row++) {
        if (scaled_load(v, vector_index(v, row)) == SCALED_NAN && !vector_is_null(v, row))
            return true;
    }
    return false;
}
