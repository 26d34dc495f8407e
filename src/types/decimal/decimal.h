// SPDX-License-Identifier: Apache-2.0
//
// Arbitrary-precision decimals: the slow path of numeric arithmetic. Values are immutable and live
// in the arena of one calculation, which is charged to the caller's memory budget and checks for
// cancellation.
//
// Errors are sticky: after the first one every operation returns zero, and decimal_finish reports
// it. A calculation belongs to one thread.
#ifndef DBASPOT_TYPES_DECIMAL_DECIMAL_H
#define DBASPOT_TYPES_DECIMAL_DECIMAL_H

#include "types/numeric.h"

/* coefficient * 10^-scale. The scale may be negative. */
typedef struct Decimal {
    uint32_t *limbs; /* base 10^9, least significant first; the last one is not zero */
    int count;       /* 0: the value is zero */
    int scale;
    bool negative;
} Decimal;

typedef struct Calculation {
    Ctx *ctx;
    Scope *result_scope;
    Scope *arena;
    Status status;
} Calculation;

Calculation decimal_begin(Ctx *ctx, Scope *result_scope);
/* Ends the calculation with this result; E_NUMERIC_OUT_OF_RANGE beyond numeric's range. */
Status decimal_finish(Calculation *c, Decimal result, Numeric *out);
/* Frees all values but these, which are moved. */
void decimal_keep_only(Calculation *c, Decimal *values, int count);

/* REQUIRES: finite. */
Decimal decimal_from(Calculation *c, const Numeric *x);
Decimal decimal_from_scaled(Calculation *c, int64_t coefficient, int scale);
/* The least e with |x| < 10^e. REQUIRES: not zero. */
int decimal_exponent(Decimal x);
/* Estimates with about 15 digits. decimal_log10 is of the magnitude, which must not be zero. */
double decimal_to_double(Decimal x);
double decimal_log10(Decimal x);

/* Exact. */
Decimal decimal_add(Calculation *c, Decimal a, Decimal b);
Decimal decimal_sub(Calculation *c, Decimal a, Decimal b);
Decimal decimal_mul(Calculation *c, Decimal a, Decimal b);
Decimal decimal_mod(Calculation *c, Decimal a, Decimal b);
/* These give exactly `scale`: truncated toward zero, or rounded half away from it. */
Decimal decimal_trunc(Calculation *c, Decimal x, int scale);
Decimal decimal_round(Calculation *c, Decimal x, int scale);
Decimal decimal_div_trunc(Calculation *c, Decimal a, Decimal b, int scale);
Decimal decimal_div(Calculation *c, Decimal a, Decimal b, int scale);

/* elementary.c: rounded to `scale`. The caller checks the domain and bounds the result's size. */
Decimal decimal_sqrt(Calculation *c, Decimal x, int scale);
Decimal decimal_exp(Calculation *c, Decimal x, int scale);
Decimal decimal_ln(Calculation *c, Decimal x, int scale);
Decimal decimal_power(Calculation *c, Decimal base, int32_t exponent, int scale);

#endif
