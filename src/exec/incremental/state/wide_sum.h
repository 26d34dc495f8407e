// SPDX-License-Identifier: Apache-2.0
//
// Exact sums of floats, or of numerics, from which a value can be removed again. Accumulators use
// them for what does not fit in a 128-bit integer. One thread.
#ifndef DBASPOT_EXEC_INCREMENTAL_STATE_WIDE_SUM_H
#define DBASPOT_EXEC_INCREMENTAL_STATE_WIDE_SUM_H

#include "base/array.h"
#include "base/bytes.h"
#include "types/numeric.h"

/* All zero at first. */
typedef struct WideSum {
    Numeric total;       /* of the finite numerics */
    ARRAY(double) parts; /* of the finite floats, ascending in magnitude */
    int64_t nans, plus_infinities, minus_infinities;
} WideSum;

/* `sign` is 1 or -1. The sum's memory is in `scope`. */
Status wide_sum_add_float(Ctx *ctx, Scope *scope, WideSum *sum, double x, int sign);
/* Adds a * b without rounding it. REQUIRES: both are finite. */
Status wide_sum_add_product(Ctx *ctx, Scope *scope, WideSum *sum, double a, double b, int sign);
Status wide_sum_add_numeric(Ctx *ctx, Scope *scope, WideSum *sum, const Numeric *x, int sign);
/* The sum of the floats. For numerics too, it is NaN or infinite if their sum is. */
double wide_sum_float(const WideSum *sum);
/* count * squares - sum^2 of finite floats, without the cancellation that rounding would bring. */
Status wide_sum_spread(Ctx *ctx, Scope *scope, int64_t count, const WideSum *sum,
                       const WideSum *squares, double *out);

void wide_sum_encode(const WideSum *sum, bool of_floats, StrBuf *out);
/* The result keeps pointers into the bytes. */
WideSum *wide_sum_decode(Scope *scope, bool of_floats, ByteReader *in);

#endif
