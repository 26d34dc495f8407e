// SPDX-License-Identifier: Apache-2.0
//
// Square roots, exponentials, logarithms and integer powers of decimals; see decimal.h. Roots are
// exact before rounding; the others carry GUARD_DIGITS beyond the scale that is asked for.
#include "types/decimal/decimal.h"

#include <math.h>

#define GUARD_DIGITS 12

static Decimal integer(Calculation *c, int64_t value)
{
    return decimal_from_scaled(c, value, 0);
}

/* a * b, truncated to `digits` significant ones. */
static Decimal multiply_digits(Calculation *c, Decimal a, Decimal b, int digits)
{
    Decimal product = decimal_mul(c, a, b);

    return decimal_trunc(c, product, MIN(product.scale, digits - decimal_exponent(product)));
}

/* The root truncated to `scale`: one Newton step from a root of half the digits, then a correction.
 */
static Decimal sqrt_trunc(Calculation *c, Decimal x, int scale)
{
    Decimal root, unit = decimal_from_scaled(c, 1, scale);

    x = decimal_trunc(c, x, 2 * scale);
    int digits = decimal_exponent(x) + x.scale;
    if (digits <= 28) {
        Decimal coefficient = x;
        coefficient.scale = 0;
        root = decimal_from_scaled(c, (int64_t)(sqrt(decimal_to_double(coefficient)) + 0.5), scale);
    } else {
        root = sqrt_trunc(c, x, scale - digits / 4 + 1);
        root = decimal_add(c, root, decimal_div_trunc(c, x, root, scale));
        root = decimal_div_trunc(c, root, integer(c, 2), scale);
    }
    while (decimal_sub(c, x, decimal_mul(c, root, root)).negative)
        root = decimal_sub(c, root, unit);
    return root;
}

Decimal decimal_sqrt(Calculation *c, Decimal x, int scale)
{
    return decimal_round(c, sqrt_trunc(c, x, scale + 1), scale);
}

/* exp(x) = exp(x / 2^n)^(2^n) to `digits` significant digits, by Taylor's series. */
static Decimal exp_digits(Calculation *c, Decimal x, int digits)
{
    int halvings;

    (void)frexp(decimal_to_double(x) * 128, &halvings);
    halvings = MAX(halvings, 0);
    digits += halvings / 3 + 4;
    x = decimal_div_trunc(c, x, integer(c, INT64_C(1) << halvings), digits);
    Decimal sum = integer(c, 1), term = x;
    for (int n = 2; term.count > 0; n++) {
        sum = decimal_add(c, sum, term);
        term = decimal_div_trunc(c, decimal_mul(c, x, term), integer(c, n), digits);
    }
    for (; halvings > 0; halvings--)
        sum = multiply_digits(c, sum, sum, digits);
    return sum;
}

Decimal decimal_exp(Calculation *c, Decimal x, int scale)
{
    int digits = MAX((int)(decimal_to_double(x) * M_LOG10E) + scale, 0) + GUARD_DIGITS;

    return decimal_round(c, exp_digits(c, x, digits), scale);
}

/* With an estimate y, ln(x) = y + 2 atanh((x - e^y) / (x + e^y)), whose series gains some twenty
   digits a term. */
Decimal decimal_ln(Calculation *c, Decimal x, int scale)
{
    int digits = scale + GUARD_DIGITS;
    Decimal sum = decimal_from_scaled(c, llround(decimal_log10(x) * M_LN10 * 1e12), 12);
    Decimal near = exp_digits(c, sum, digits);
    Decimal ratio = decimal_div_trunc(c, decimal_sub(c, x, near), decimal_add(c, x, near), digits);
    Decimal square = decimal_trunc(c, decimal_mul(c, ratio, ratio), digits);
    Decimal power = decimal_add(c, ratio, ratio);

    for (int n = 1; power.count > 0; n += 2) {
        sum = decimal_add(c, sum, decimal_div_trunc(c, power, integer(c, n), digits));
        power = decimal_trunc(c, decimal_mul(c, power, square), digits);
    }
    return decimal_round(c, sum, scale);
}

Decimal decimal_power(Calculation *c, Decimal base, int32_t exponent, int scale)
{
    /* The relative error grows with the exponent, which has up to ten digits. */
    int digits = MAX((int)(decimal_log10(base) * exponent) + scale, 0) + GUARD_DIGITS + 10;
    Decimal one = integer(c, 1), result = one;

    for (uint32_t bits = exponent < 0 ? -(uint32_t)exponent : (uint32_t)exponent; bits;
         bits >>= 1) {
        if (bits & 1)
            result = multiply_digits(c, result, base, digits);
        if (bits > 1)
            base = multiply_digits(c, base, base, digits);
    }
    return exponent < 0 ? decimal_div(c, one, result, scale) : decimal_round(c, result, scale);
}
