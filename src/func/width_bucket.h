// SPDX-License-Identifier: Apache-2.0
//
// The bucket of a value among `count` equal ones between two bounds, for width_bucket and
// histogram. Values outside the bounds get 0 and count + 1. Private to this layer.
#ifndef DBASPOT_FUNC_WIDTH_BUCKET_H
#define DBASPOT_FUNC_WIDTH_BUCKET_H

#include "func/func.h"

#include <math.h>

static inline Status width_bucket(Ctx *ctx, double x, double low, double high, int32_t count,
                                  int32_t *out)
{
    Status st = OK;
    bool descending = low > high;

    if (count <= 0)
        FAIL(ctx, E_INVALID_ARGUMENT_FOR_WIDTH_BUCKET, "count must be greater than zero");
    if (isnan(x) || isnan(low) || isnan(high))
        FAIL(ctx, E_INVALID_ARGUMENT_FOR_WIDTH_BUCKET,
             "operand, lower bound, and upper bound cannot be NaN");
    if (isinf(low) || isinf(high))
        FAIL(ctx, E_INVALID_ARGUMENT_FOR_WIDTH_BUCKET, "lower and upper bounds must be finite");
    if (low == high)
        FAIL(ctx, E_INVALID_ARGUMENT_FOR_WIDTH_BUCKET, "lower bound cannot equal upper bound");
    if (descending ? x > low : x < low) {
        *out = 0;
    } else if (descending ? x <= high : x >= high) {
        if (__builtin_add_overflow(count, 1, out))
            FAIL(ctx, E_NUMERIC_OUT_OF_RANGE, "integer out of range");
    } else {
        /* Halves keep differences of huge bounds finite. */
        double part = (x / 2 - low / 2) / (high / 2 - low / 2);
        *out = (int32_t)MIN(part * count, (double)count - 1) + 1;
    }
done:
    return st;
}

#endif
