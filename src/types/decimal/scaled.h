// SPDX-License-Identifier: Apache-2.0
//
// Reading and writing the scaled integers of numeric(p,s), in 64 or 128 bits. NaN is an integer
// with more digits than any such type has (TYPES-6). So comparisons, keys and statistics need no
// case for it, but arithmetic and conversions do. Any thread.
#ifndef DBASPOT_TYPES_DECIMAL_SCALED_H
#define DBASPOT_TYPES_DECIMAL_SCALED_H

#include "types/datum.h"
#include "types/numeric.h"

/* A cast to 64 bits turns the first into the second; scaled_widen does the reverse. */
#define SCALED_NAN    ((int128_t)INT64_MAX << 64 | INT64_MAX)
#define SCALED_NAN_64 INT64_MAX

static inline int128_t scaled_widen(int64_t value)
{
    return UNLIKELY(value == SCALED_NAN_64) ? SCALED_NAN : value;
}

/* REQUIRES: the vector is a scaled numeric, as for the next two. `at` is an index into its values.
 */
static inline int128_t scaled_load(const Vector *v, uint32_t at)
{
    return v->phys == PHYS_INT64 ? scaled_widen(((const int64_t *)v->values)[at])
                                 : ((const int128_t *)v->values)[at];
}

static inline void scaled_store(Vector *v, uint32_t at, int128_t value)
{
    if (v->phys == PHYS_INT64)
        vector_flat(v, int64_t)[at] = (int64_t)value;
    else
        vector_flat(v, int128_t)[at] = value;
}

/* Whether a row that is not NULL is NaN. */
bool scaled_has_nan(const Vector *v, uint32_t rows);

/* REQUIRES: it is a scaled numeric and not NULL. */
static inline int128_t scaled_of_datum(const Datum *value)
{
    return type_phys(value->type) == PHYS_INT64 ? scaled_widen(value->int64) : value->int128;
}

/* A numeric of any physical form, by its index into the vector's values. */
static inline Numeric numeric_load(const Vector *v, uint32_t at)
{
    if (v->phys == PHYS_NUMERIC)
        return ((const Numeric *)v->values)[at];
    return numeric_from_scaled(scaled_load(v, at), type_numeric_scale(v->type));
}

#endif
