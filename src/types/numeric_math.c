// SPDX-License-Identifier: Apache-2.0
//
// Roots, exponentials, logarithms, powers and divisors of numerics: their domains, special values
// and result scales, which are PostgreSQL's choice for the same input. The digits come from
// decimal/decimal.h.
#include "types/decimal/decimal.h"
#include "types/decimal/digits.h"
#include "types/wide.h"

#include <math.h>

#define MIN_SIGNIFICANT_DIGITS 16
#define RESULT_SCALE_MAX       1000
#define EXP_ARGUMENT_END       6000
#define FACTORIAL_MAX          32177
#define LOG10_E                0.434294481903252

static int clamp_scale(int scale, int low)
{
    return MAX(MIN(MAX(scale, low), RESULT_SCALE_MAX), 0);
}

static bool is_negative(const Numeric *x)
{
    return x->kind != NUMERIC_NAN && numeric_signum(x) < 0;
}

static bool is_zero(const Numeric *x)
{
    return !numeric_is_special(x) && numeric_signum(x) == 0;
}

/* The result of a calculation whose magnitude is out of reach: an error, or zero. */
static Decimal out_of_reach(Calculation *c, bool too_large, int scale)
{
    if (too_large && c->status == OK)
        c->status = numeric_overflow(c->ctx);
    return (Decimal){.scale = scale};
}

/* Decimal weight of ln(x): PostgreSQL's estimate_ln_dweight. */
static int ln_weight(Calculation *c, const Numeric *x)
{
    Numeric low = {.coefficient = 9, .scale = 1};
    Numeric high = {.coefficient = 11, .scale = 1};
    NumericDigits digits;

    if (numeric_compare(x, &low) >= 0 && numeric_compare(x, &high) <= 0) {
        Decimal rest = decimal_sub(c, decimal_from(c, x), decimal_from_scaled(c, 1, 0));
        return rest.count == 0 ? 0 : decimal_exponent(rest) - 1;
    }
    digits_of(x, &digits);
    double first = digits_group(&digits, 0) * 10000 + digits_group(&digits, 1);
    return (int)log10(fabs(log(first) + (digits_weight(&digits) - 1) * 4 * M_LN10));
}

Status numeric_sqrt_to_scale(Ctx *ctx, Scope *scope, const Numeric *x, int scale, Numeric *out)
{
    int shift = 2 * scale - x->scale;

    /* A square of up to 74 digits has a root that fits a coefficient. */
    if (x->kind == NUMERIC_FINITE && scale <= NUMERIC_PRECISION_MAX && shift >= 0 &&
        shift <= NUMERIC_PRECISION_MAX - 2) {
        Wide square = wide_mul((uint128_t)x->coefficient, (uint128_t)int128_pow10[shift]);
        uint128_t root = wide_sqrt(&square);
        /* (root + 1/2)^2 = root * (root + 1) + 1/4 */
        Wide middle = wide_mul(root, root + 1);
        *out = numeric_from_scaled((int128_t)root + (wide_compare(&square, &middle) > 0), scale);
        return OK;
    }
    Calculation c = decimal_begin(ctx, scope);
    return decimal_finish(&c, decimal_sqrt(&c, decimal_from(&c, x), scale), out);
}

Status numeric_sqrt(Ctx *ctx, Scope *scope, const Numeric *x, Numeric *out)
{
    NumericDigits digits;

    if (is_negative(x))
        return error_raise(ctx, E_INVALID_ARGUMENT_FOR_POWER,
                           "cannot take square root of a negative number");
    if (numeric_is_special(x)) {
        *out = *x;
        return OK;
    }
    digits_of(x, &digits);
    int weight = digits_weight(&digits) * 2 + 1;
    return numeric_sqrt_to_scale(ctx, scope, x,
                                 clamp_scale(MIN_SIGNIFICANT_DIGITS - weight, x->scale), out);
}

static Decimal bounded_exp(Calculation *c, Decimal x, int scale)
{
    if (fabs(decimal_to_double(x)) >= EXP_ARGUMENT_END)
        return out_of_reach(c, !x.negative, scale);
    return decimal_exp(c, x, scale);
}

Status numeric_exp(Ctx *ctx, Scope *scope, const Numeric *x, Numeric *out)
{
    if (numeric_is_special(x)) {
        *out = x->kind == NUMERIC_NEG_INF ? (Numeric){0} : *x;
        return OK;
    }
    double weight = fmin(fmax(numeric_to_double(x) * LOG10_E, -2000), 2000);
    int scale = clamp_scale(MIN_SIGNIFICANT_DIGITS - (int)weight, x->scale);
    Calculation c = decimal_begin(ctx, scope);
    return decimal_finish(&c, bounded_exp(&c, decimal_from(&c, x), scale), out);
}

/* What has no logarithm. */
static Status check_logarithm(Ctx *ctx, const Numeric *x)
{
    if (is_negative(x))
        return error_raise(ctx, E_INVALID_ARGUMENT_FOR_LOG,
                           "cannot take logarithm of a negative number");
    if (is_zero(x))
        return error_raise(ctx, E_INVALID_ARGUMENT_FOR_LOG, "cannot take logarithm of zero");
    return OK;
}

Status numeric_ln(Ctx *ctx, Scope *scope, const Numeric *x, Numeric *out)
{
    Status st = check_logarithm(ctx, x);

    if (st != OK)
        return st;
    if (numeric_is_special(x)) {
        *out = *x;
        return OK;
    }
    Calculation c = decimal_begin(ctx, scope);
    int scale = clamp_scale(MIN_SIGNIFICANT_DIGITS - ln_weight(&c, x), x->scale);
    return decimal_finish(&c, decimal_ln(&c, decimal_from(&c, x), scale), out);
}

Status numeric_log(Ctx *ctx, Scope *scope, const Numeric *base, const Numeric *x, Numeric *out)
{
    Status st = OK;

    if (base->kind == NUMERIC_NAN || x->kind == NUMERIC_NAN) {
        *out = numeric_special(NUMERIC_NAN);
        goto done;
    }
    TRY(check_logarithm(ctx, base));
    TRY(check_logarithm(ctx, x));
    if (numeric_is_special(base)) {
        *out = numeric_is_special(x) ? numeric_special(NUMERIC_NAN) : (Numeric){0};
        goto done;
    }
    if (numeric_is_special(x)) {
        *out = *x;
        goto done;
    }
    Calculation c = decimal_begin(ctx, scope);
    int x_weight = ln_weight(&c, x), base_weight = ln_weight(&c, base);
    int scale =
        clamp_scale(MIN_SIGNIFICANT_DIGITS - (x_weight - base_weight), MAX(base->scale, x->scale));
    int digits = scale + x_weight - base_weight + 8;
    Decimal dividend = decimal_ln(&c, decimal_from(&c, x), MAX(digits - x_weight, 0));
    Decimal divisor = decimal_ln(&c, decimal_from(&c, base), MAX(digits - base_weight, 0));
    TRY(decimal_finish(&c, decimal_div(&c, dividend, divisor, scale), out));
done:
    return st;
}

static bool is_integer(const Numeric *x)
{
    return numeric_trim(*x).scale == 0;
}

static bool is_odd(const Numeric *x)
{
    NumericDigits digits;

    digits_of(x, &digits);
    return digits_at(&digits, digits.exponent - 1) % 2 != 0;
}

/* |base| compared with 1. */
static int compare_size_with_one(const Numeric *base)
{
    Numeric size = numeric_abs(*base);

    return numeric_compare(&size, &(Numeric){.coefficient = 1});
}

/* POSIX's pow() for infinities and NaN. */
static Status power_special(Ctx *ctx, const Numeric *base, const Numeric *exponent, Numeric *out)
{
    const Numeric unit = {.coefficient = 1};
    bool base_one = numeric_compare(base, &unit) == 0;
    bool exponent_zero = is_zero(exponent);

    *out = unit;
    if (base_one || exponent_zero)
        return OK;
    if (base->kind == NUMERIC_NAN || exponent->kind == NUMERIC_NAN) {
        *out = numeric_special(NUMERIC_NAN);
        return OK;
    }
    bool base_zero = is_zero(base);
    bool negative_exponent = is_negative(exponent);
    if (base_zero && negative_exponent)
        return error_raise(ctx, E_INVALID_ARGUMENT_FOR_POWER,
                           "zero raised to a negative power is undefined");
    if (numeric_is_special(exponent)) {
        int order = numeric_is_special(base) ? 1 : compare_size_with_one(base);
        if (order == 0)
            return OK;
        bool grows = (order > 0) == (exponent->kind == NUMERIC_POS_INF);
        *out = grows ? numeric_special(NUMERIC_POS_INF) : (Numeric){0};
        return OK;
    }
    if (base->kind == NUMERIC_NEG_INF && !is_integer(exponent))
        return error_raise(ctx, E_INVALID_ARGUMENT_FOR_POWER,
                           "a negative number raised to a non-integer power yields a complex "
                           "result");
    bool negative = base->kind == NUMERIC_NEG_INF && is_odd(exponent);
    *out = negative_exponent ? (Numeric){0}
                             : numeric_special(negative ? NUMERIC_NEG_INF : NUMERIC_POS_INF);
    return OK;
}

static Decimal power_of_integer(Calculation *c, const Numeric *base, int32_t exponent)
{
    Decimal x = decimal_from(c, base);
    int scale = clamp_scale(MIN_SIGNIFICANT_DIGITS, base->scale);
    double weight = decimal_log10(x) * exponent;

    if (weight > NUMERIC_WHOLE_DIGITS_MAX + 1 || weight + 1 < -scale ||
        (x.count == 0 && exponent != 0))
        return out_of_reach(c, weight > 0, scale);
    return decimal_power(c, x, exponent, scale);
}

/* exp(exponent * ln(|base|)). The scale follows from an estimate with 8 digits of the logarithm. */
static Decimal power_by_logarithm(Calculation *c, const Numeric *base, const Numeric *exponent)
{
    if (is_zero(base))
        return (Decimal){.scale = MIN_SIGNIFICANT_DIGITS};
    Numeric size = numeric_abs(*base);
    Decimal x = decimal_from(c, &size), factor = decimal_from(c, exponent);
    int extra = 8 - ln_weight(c, &size), ln_scale = MAX(extra, 0);
    double estimate = decimal_to_double(
        decimal_round(c, decimal_mul(c, decimal_ln(c, x, ln_scale), factor), ln_scale));
    if (fabs(estimate) > EXP_ARGUMENT_END + 20)
        return out_of_reach(c, estimate > 0, RESULT_SCALE_MAX);
    int weight = (int)(estimate * LOG10_E);
    int scale = clamp_scale(MIN_SIGNIFICANT_DIGITS - weight, MAX(base->scale, exponent->scale));
    ln_scale = MAX(MAX(scale + weight, 0) + extra, 0);
    Decimal result = bounded_exp(
        c, decimal_round(c, decimal_mul(c, decimal_ln(c, x, ln_scale), factor), ln_scale), scale);
    result.negative = is_negative(base) && is_odd(exponent);
    return result;
}

Status numeric_power(Ctx *ctx, Scope *scope, const Numeric *base, const Numeric *exponent,
                     Numeric *out)
{
    if (numeric_is_special(base) || numeric_is_special(exponent))
        return power_special(ctx, base, exponent, out);
    bool integer = is_integer(exponent);
    if (is_zero(base) && is_negative(exponent))
        return error_raise(ctx, E_INVALID_ARGUMENT_FOR_POWER,
                           "zero raised to a negative power is undefined");
    if (is_negative(base) && !integer)
        return error_raise(ctx, E_INVALID_ARGUMENT_FOR_POWER,
                           "a negative number raised to a non-integer power yields a complex "
                           "result");
    Calculation c = decimal_begin(ctx, scope);
    int64_t whole;
    if (integer && numeric_to_int64(exponent, &whole) && whole == (int32_t)whole)
        return decimal_finish(&c, power_of_integer(&c, base, (int32_t)whole), out);
    return decimal_finish(&c, power_by_logarithm(&c, base, exponent), out);
}

Status numeric_gcd(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out)
{
    if (numeric_is_special(a) || numeric_is_special(b)) {
        *out = numeric_special(NUMERIC_NAN);
        return OK;
    }
    Calculation c = decimal_begin(ctx, scope);
    Decimal pair[] = {decimal_from(&c, a), decimal_from(&c, b)};
    for (int step = 1; pair[1].count > 0; step++) {
        Decimal rest = decimal_mod(&c, pair[0], pair[1]);
        pair[0] = pair[1];
        pair[1] = rest;
        if (step % 16 == 0)
            decimal_keep_only(&c, pair, 2);
    }
    pair[0].negative = false;
    return decimal_finish(&c, decimal_trunc(&c, pair[0], MAX(a->scale, b->scale)), out);
}

Status numeric_lcm(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out)
{
    Status st = OK;
    Numeric x;

    TRY(numeric_gcd(ctx, scope, a, b, &x));
    int scale = x.scale;
    if (!is_zero(&x))
        TRY(numeric_div_trunc(ctx, scope, a, &x, &x));
    TRY(numeric_mul(ctx, scope, &x, b, &x));
    x = numeric_abs(x);
    TRY(numeric_trunc(ctx, scope, &x, scale, out));
done:
    return st;
}

static Decimal product_of_range(Calculation *c, int64_t low, int64_t high)
{
    int64_t middle = (low + high) / 2;

    if (low >= high)
        return decimal_from_scaled(c, low, 0);
    return decimal_mul(c, product_of_range(c, low, middle), product_of_range(c, middle + 1, high));
}

Status numeric_factorial(Ctx *ctx, Scope *scope, int64_t n, Numeric *out)
{
    if (n < 0)
        return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE,
                           "factorial of a negative number is undefined");
    if (n > FACTORIAL_MAX)
        return numeric_overflow(ctx);
    Calculation c = decimal_begin(ctx, scope);
    return decimal_finish(&c, product_of_range(&c, 1, n), out);
}
