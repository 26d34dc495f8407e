// SPDX-License-Identifier: Apache-2.0
//
// An exact running sum of numerics, for aggregate states. Values are added to a 128-bit integer;
// only what does not fit there takes the slow path. All zero is an empty sum. One thread at a time.
#ifndef DBASPOT_FUNC_NUMERIC_SUM_H
#define DBASPOT_FUNC_NUMERIC_SUM_H

#include "func/func.h"
#include "types/numeric.h"

typedef struct NumericSum {
    int64_t count;                /* kept by the caller */
    struct SumOverflow *overflow; /* the rest of the sum; NULL: none */
    /* Below 10^38 after each call here, so that callers may add 64-bit values without a check. */
    int128_t partial;
    int32_t scale; /* of `partial` */
} NumericSum;

Status numeric_sum_add_scaled(AggCall *call, NumericSum *sum, int128_t value, int scale);
Status numeric_sum_add(AggCall *call, NumericSum *sum, const Numeric *value);
Status numeric_sum_add_square(AggCall *call, NumericSum *sum, const Numeric *value);
/* Adds the counts too. */
Status numeric_sum_combine(AggCall *call, NumericSum *into, const NumericSum *from);
/* The result lies in call->scope. */
Status numeric_sum_total(AggCall *call, const NumericSum *sum, Numeric *out);

/* False, with nothing changed, if the result would have more than 38 digits. */
static inline bool numeric_sum_try(int128_t *partial, int128_t value)
{
    int128_t limit = int128_pow10[NUMERIC_PRECISION_MAX], result;

    if (__builtin_add_overflow(*partial, value, &result) || result >= limit || result <= -limit)
        return false;
    *partial = result;
    return true;
}

/* Adds a 64-bit value that needs no rescaling; false, with nothing changed, for any other. */
static inline bool numeric_sum_add_short(NumericSum *sum, const Numeric *value)
{
    int64_t low = (int64_t)value->coefficient;
    bool is_aligned = (value->scale == sum->scale) | ((low == 0) & (value->scale < sum->scale));

    if (!(is_aligned & (value->kind == NUMERIC_FINITE) & (low == value->coefficient)))
        return false;
    sum->partial += low;
    return true;
}

#endif
