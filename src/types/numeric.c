// SPDX-License-Identifier: Apache-2.0
//
// Decimal arithmetic on 128-bit coefficients, with 256-bit intermediates where a product or a
// dividend needs them. What does not fit goes to decimal/decimal.h. See numeric.h.
#include "types/numeric.h"

#include "base/hash.h"
#include "types/decimal/decimal.h"
#include "types/decimal/digits.h"
#include "types/decimal/scaled.h"
#include "types/wide.h"

#define P18                    ((int128_t)1000000000000000000LL)
#define DIGITS_MAX             NUMERIC_PRECISION_MAX
#define MIN_SIGNIFICANT_DIGITS 16 /* NUMERIC_MIN_SIG_DIGITS */
#define QUOTIENT_SCALE_MAX     1000

const int128_t int128_pow10[DIGITS_MAX + 1] = {
    1,
    10,
    100,
    1000,
    10000,
    100000,
    1000000,
    10000000,
    100000000,
    1000000000,
    10000000000,
    100000000000,
    1000000000000,
    10000000000000,
    100000000000000,
    1000000000000000,
    10000000000000000,
    100000000000000000,
    P18,
    P18 * 10,
    P18 * 100,
    P18 * 1000,
    P18 * 10000,
    P18 * 100000,
    P18 * 1000000,
    P18 * 10000000,
    P18 * 100000000,
    P18 * 1000000000,
    P18 * 10000000000,
    P18 * 100000000000,
    P18 * 1000000000000,
    P18 * 10000000000000,
    P18 * 100000000000000,
    P18 * 1000000000000000,
    P18 * 10000000000000000,
    P18 * 100000000000000000,
    P18 *P18,
    P18 *P18 * 10,
    P18 *P18 * 100,
};

static uint128_t magnitude(int128_t x)
{
    return x < 0 ? -(uint128_t)x : (uint128_t)x;
}

static int128_t with_sign(uint128_t magnitude, bool negative)
{
    return negative ? (int128_t)-magnitude : (int128_t)magnitude;
}

static uint128_t pow10_of(int n)
{
    return (uint128_t)int128_pow10[n];
}

int int128_digits(uint128_t x)
{
    if (x == 0)
        return 0;
    int bits =
        x >> 64 ? 128 - __builtin_clzll((uint64_t)(x >> 64)) : 64 - __builtin_clzll((uint64_t)x);
    int guess = bits * 1233 >> 12; /* log10(2) */
    return guess + (guess > DIGITS_MAX || x >= pow10_of(guess));
}

Status numeric_overflow(Ctx *ctx)
{
    return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "value overflows numeric format");
}

Numeric numeric_special(NumericKind kind)
{
    return (Numeric){.kind = (int32_t)kind};
}

static Numeric make(int128_t coefficient, int scale)
{
    return (Numeric){.coefficient = coefficient, .scale = scale};
}

Numeric numeric_from_scaled(int128_t coefficient, int scale)
{
    if (UNLIKELY(coefficient == SCALED_NAN))
        return numeric_special(NUMERIC_NAN);
    if (scale < 0)
        return make(coefficient * int128_pow10[-scale], 0);
    return make(coefficient, scale);
}

Numeric numeric_from_int64(int64_t value)
{
    return make(value, 0);
}

/* A division of 128 bits is a call, and several times slower. */
static ALWAYS_INLINE uint128_t divide(uint128_t x, uint128_t y)
{
    return (x | y) >> 64 ? x / y : (uint64_t)x / (uint64_t)y;
}

/* x / 10^digits, half away from zero; digits may exceed 38. */
static uint128_t divide_pow10_round(uint128_t x, int digits)
{
    if (digits > DIGITS_MAX)
        return 0; /* x < 10^38 <= 10^digits / 10 */
    if (digits == 0)
        return x;
    uint128_t unit = pow10_of(digits), quotient = divide(x, unit);
    uint128_t rest = x - quotient * unit;
    return quotient + (rest >= unit - rest);
}

static uint128_t divide_pow10(uint128_t x, int digits)
{
    return digits > DIGITS_MAX ? 0 : divide(x, pow10_of(digits));
}

/* x * 10^digits; false if it has more than 38 digits. */
static bool multiply_pow10(uint128_t x, int digits, uint128_t *out)
{
    if (x == 0) {
        *out = 0;
        return true;
    }
    if (digits > DIGITS_MAX || int128_digits(x) + digits > DIGITS_MAX)
        return false;
    *out = x * pow10_of(digits);
    return true;
}

static Numeric trim_long(Numeric x)
{
    NumericDigits digits;

    digits_of(&x, &digits);
    int scale = MAX(digits.count - digits.exponent, 0);
    if (MAX(digits.exponent, 0) + scale <= DIGITS_MAX)
        return make(digits_leading(&digits, digits.exponent + scale), scale);
    x.text.len -= (uint32_t)(x.scale - scale + (scale == 0 && x.scale > 0));
    x.scale = scale;
    return x;
}

Numeric numeric_trim(Numeric x)
{
    if (numeric_is_special(&x))
        return x;
    if (x.kind == NUMERIC_LONG)
        return trim_long(x);
    if (x.coefficient == 0)
        x.scale = 0;
    while (x.scale > 0 && x.coefficient % 10 == 0) {
        x.coefficient /= 10;
        x.scale--;
    }
    return x;
}

/* True if both have a coefficient. */
static bool both_short(const Numeric *a, const Numeric *b)
{
    return a->kind == NUMERIC_FINITE && b->kind == NUMERIC_FINITE;
}

/* False if the value needs the long form. */
static bool make_short(int128_t coefficient, int scale, Numeric *out)
{
    if (magnitude(coefficient) >= pow10_of(DIGITS_MAX) || scale > DIGITS_MAX)
        return false;
    *out = make(coefficient, scale);
    return true;
}

/* Both coefficients at the larger scale; false if they do not fit. */
static bool align(const Numeric *a, const Numeric *b, int128_t *x, int128_t *y)
{
    *x = a->coefficient;
    *y = b->coefficient;
    if (!both_short(a, b))
        return false;
    if (a->scale < b->scale)
        return !__builtin_mul_overflow(a->coefficient, int128_pow10[b->scale - a->scale], x);
    return a->scale == b->scale ||
           !__builtin_mul_overflow(b->coefficient, int128_pow10[a->scale - b->scale], y);
}

typedef Decimal (*ExactOp)(Calculation *c, Decimal a, Decimal b);

static NOINLINE Status compute_long(Ctx *ctx, Scope *scope, ExactOp op, const Numeric *a,
                                    const Numeric *b, Numeric *out)
{
    Calculation c = decimal_begin(ctx, scope);
    Decimal result = op(&c, decimal_from(&c, a), decimal_from(&c, b));

    return decimal_finish(&c, decimal_round(&c, result, MIN(result.scale, NUMERIC_SCALE_MAX)), out);
}

/* NaN and infinities of a sum; `b_sign` -1 for a difference. False if both are finite. */
static bool add_special(const Numeric *a, const Numeric *b, bool subtract, Numeric *out)
{
    int b_kind = b->kind == NUMERIC_LONG ? NUMERIC_FINITE : b->kind;

    if (!numeric_is_special(a) && !numeric_is_special(b))
        return false;
    if (subtract && b_kind >= NUMERIC_POS_INF)
        b_kind = b_kind == NUMERIC_POS_INF ? NUMERIC_NEG_INF : NUMERIC_POS_INF;
    if (a->kind == NUMERIC_NAN || b_kind == NUMERIC_NAN)
        *out = numeric_special(NUMERIC_NAN);
    else if (numeric_is_special(a) && b_kind != NUMERIC_FINITE && a->kind != b_kind)
        *out = numeric_special(NUMERIC_NAN);
    else
        *out = numeric_special(numeric_is_special(a) ? (NumericKind)a->kind : (NumericKind)b_kind);
    return true;
}

Status numeric_add(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out)
{
    int128_t x, y, result;

    if (align(a, b, &x, &y) && !__builtin_add_overflow(x, y, &result) &&
        make_short(result, MAX(a->scale, b->scale), out))
        return OK;
    return add_special(a, b, false, out) ? OK : compute_long(ctx, scope, decimal_add, a, b, out);
}

Status numeric_sub(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out)
{
    int128_t x, y, result;

    if (align(a, b, &x, &y) && !__builtin_sub_overflow(x, y, &result) &&
        make_short(result, MAX(a->scale, b->scale), out))
        return OK;
    return add_special(a, b, true, out) ? OK : compute_long(ctx, scope, decimal_sub, a, b, out);
}

/* -1, 0, 1; infinities have signs, NaN is not asked. */
int numeric_signum(const Numeric *x)
{
    if (x->kind == NUMERIC_LONG) {
        NumericDigits digits;
        digits_of(x, &digits);
        return digits.sign;
    }
    if (numeric_is_special(x))
        return x->kind == NUMERIC_POS_INF ? 1 : -1;
    return (x->coefficient > 0) - (x->coefficient < 0);
}

Status numeric_mul(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out)
{
    if (numeric_is_special(a) || numeric_is_special(b)) {
        if (a->kind == NUMERIC_NAN || b->kind == NUMERIC_NAN) {
            *out = numeric_special(NUMERIC_NAN);
            return OK;
        }
        int sign = numeric_signum(a) * numeric_signum(b);
        *out = numeric_special(sign == 0  ? NUMERIC_NAN
                               : sign > 0 ? NUMERIC_POS_INF
                                          : NUMERIC_NEG_INF);
        return OK;
    }
    int128_t product;
    if (both_short(a, b) && !__builtin_mul_overflow(a->coefficient, b->coefficient, &product) &&
        make_short(product, a->scale + b->scale, out))
        return OK;
    return compute_long(ctx, scope, decimal_mul, a, b, out);
}

/* Weight of the first digit to the base 10000, and that digit: what PostgreSQL's rule looks at. */
static int base10000_weight(const Numeric *x, int *first)
{
    if (x->kind == NUMERIC_LONG) {
        NumericDigits all;
        digits_of(x, &all);
        *first = digits_group(&all, 0);
        return digits_weight(&all);
    }
    uint128_t coefficient = magnitude(x->coefficient);
    int digits = int128_digits(coefficient);

    *first = 0;
    if (digits == 0)
        return 0;
    int exponent = digits - 1 - x->scale;
    int weight = exponent >= 0 ? exponent / 4 : -((3 - exponent) / 4);
    int take = exponent - weight * 4 + 1; /* decimal digits in the first base-10000 digit */
    if (digits >= take)
        *first = (int)divide(coefficient, pow10_of(digits - take));
    else
        *first = (int)(coefficient * pow10_of(take - digits));
    return weight;
}

int numeric_div_scale(const Numeric *a, const Numeric *b)
{
    int a_first, b_first;
    int weight = base10000_weight(a, &a_first) - base10000_weight(b, &b_first);

    if (a_first <= b_first)
        weight--;
    int scale = MIN_SIGNIFICANT_DIGITS - weight * 4;
    scale = MAX(scale, a->scale);
    scale = MAX(scale, b->scale);
    return MIN(scale, QUOTIENT_SCALE_MAX);
}

/* a * 10^shift / b with its remainder; false if the dividend does not fit 256 bits. */
static bool divide_shifted(const Numeric *a, const Numeric *b, int shift, Wide *quotient,
                           uint128_t *rest, uint128_t *divisor)
{
    uint128_t dividend = magnitude(a->coefficient);

    *divisor = magnitude(b->coefficient);
    if (shift < 0) {
        /* Scale the divisor instead; if it leaves 38 digits the quotient is below one. */
        if (!multiply_pow10(*divisor, -shift, divisor)) {
            *quotient = (Wide){{0}};
            *rest = dividend;
            *divisor = UINT64_MAX;
            *divisor = *divisor << 64 | UINT64_MAX;
            return true;
        }
        shift = 0;
    }
    if (int128_digits(dividend) + shift > 2 * DIGITS_MAX)
        return false;
    Wide x = wide_mul(dividend, pow10_of(MIN(shift, DIGITS_MAX)));
    if (shift > DIGITS_MAX)
        x = wide_mul_u128(&x, pow10_of(shift - DIGITS_MAX));
    *quotient = wide_div(&x, *divisor, rest);
    return true;
}

static Status division_special(Ctx *ctx, const Numeric *a, const Numeric *b, Numeric *out)
{
    if (a->kind == NUMERIC_NAN || b->kind == NUMERIC_NAN) {
        *out = numeric_special(NUMERIC_NAN);
    } else if (numeric_is_special(a) && numeric_is_special(b)) {
        *out = numeric_special(NUMERIC_NAN);
    } else if (numeric_is_special(a)) {
        if (numeric_signum(b) == 0)
            return error_raise(ctx, E_DIVISION_BY_ZERO, "division by zero");
        bool positive = numeric_signum(a) * numeric_signum(b) > 0;
        *out = numeric_special(positive ? NUMERIC_POS_INF : NUMERIC_NEG_INF);
    } else {
        *out = make(0, 0);
    }
    return OK;
}

/* The quotient, if the shifted dividend fits 128 bits as it does for averages; else false. */
static bool divide_short(const Numeric *a, const Numeric *b, int scale, Numeric *out)
{
    uint128_t dividend = magnitude(a->coefficient), divisor = magnitude(b->coefficient);
    int shift = scale + b->scale - a->scale;

    if (shift < 0 || int128_digits(dividend) + shift >= DIGITS_MAX)
        return false;
    dividend *= pow10_of(shift);
    uint128_t quotient = divide(dividend, divisor);
    uint128_t rest = dividend - quotient * divisor;
    quotient += rest >= divisor - rest;
    *out = make(with_sign(quotient, (a->coefficient < 0) != (b->coefficient < 0)), scale);
    return true;
}

static bool make_quotient(const Numeric *a, const Numeric *b, const Wide *size, int scale,
                          Numeric *out)
{
    if (!wide_fits_128(size) || wide_low(size) >= pow10_of(DIGITS_MAX))
        return false;
    *out = make(with_sign(wide_low(size), (a->coefficient < 0) != (b->coefficient < 0)), scale);
    return true;
}

Status numeric_div(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out)
{
    Wide quotient;
    uint128_t rest, divisor;

    if (numeric_is_special(a) || numeric_is_special(b))
        return division_special(ctx, a, b, out);
    if (numeric_signum(b) == 0)
        return error_raise(ctx, E_DIVISION_BY_ZERO, "division by zero");
    int scale = numeric_div_scale(a, b);
    bool is_short = both_short(a, b) && scale <= DIGITS_MAX;
    if (is_short && divide_short(a, b, scale, out))
        return OK;
    if (is_short && divide_shifted(a, b, scale + b->scale - a->scale, &quotient, &rest, &divisor)) {
        quotient = wide_add(&quotient, rest >= divisor - rest);
        if (make_quotient(a, b, &quotient, scale, out))
            return OK;
    }
    Calculation c = decimal_begin(ctx, scope);
    return decimal_finish(&c, decimal_div(&c, decimal_from(&c, a), decimal_from(&c, b), scale),
                          out);
}

Status numeric_div_trunc(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out)
{
    Wide quotient;
    uint128_t rest, divisor;

    if (numeric_is_special(a) || numeric_is_special(b))
        return division_special(ctx, a, b, out);
    if (numeric_signum(b) == 0)
        return error_raise(ctx, E_DIVISION_BY_ZERO, "division by zero");
    if (both_short(a, b) && divide_shifted(a, b, b->scale - a->scale, &quotient, &rest, &divisor) &&
        make_quotient(a, b, &quotient, 0, out))
        return OK;
    Calculation c = decimal_begin(ctx, scope);
    return decimal_finish(&c, decimal_div_trunc(&c, decimal_from(&c, a), decimal_from(&c, b), 0),
                          out);
}

Status numeric_mod(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out)
{
    if (a->kind == NUMERIC_NAN || b->kind == NUMERIC_NAN || numeric_is_special(a)) {
        if (a->kind != NUMERIC_NAN && !numeric_is_special(b) && numeric_signum(b) == 0)
            return error_raise(ctx, E_DIVISION_BY_ZERO, "division by zero");
        *out = numeric_special(NUMERIC_NAN);
        return OK;
    }
    if (numeric_is_special(b)) {
        *out = *a;
        return OK;
    }
    if (numeric_signum(b) == 0)
        return error_raise(ctx, E_DIVISION_BY_ZERO, "division by zero");
    int128_t x, y;
    if (align(a, b, &x, &y) && make_short(x % y, MAX(a->scale, b->scale), out))
        return OK;
    return compute_long(ctx, scope, decimal_mod, a, b, out);
}

Status numeric_negate(Ctx *ctx, Scope *scope, const Numeric *x, Numeric *out)
{
    return numeric_sub(ctx, scope, &(Numeric){0}, x, out);
}

Numeric numeric_abs(Numeric x)
{
    if (x.kind == NUMERIC_NEG_INF)
        x.kind = NUMERIC_POS_INF;
    if (x.kind == NUMERIC_LONG && x.text.ptr[0] == '-')
        x.text = strview_make(x.text.ptr + 1, x.text.len - 1);
    if (x.kind == NUMERIC_FINITE && x.coefficient < 0)
        x.coefficient = -x.coefficient;
    return x;
}

Numeric numeric_sign(Numeric x)
{
    if (x.kind == NUMERIC_NAN)
        return x;
    return make(numeric_signum(&x), 0);
}

/* To `scale` digits behind the point (below 0: before it), rounding or cutting. */
static Status set_scale(Ctx *ctx, Scope *scope, const Numeric *x, int scale, bool round,
                        Numeric *out)
{
    uint128_t value = magnitude(x->coefficient);
    bool negative = x->coefficient < 0;

    if (numeric_is_special(x)) {
        *out = *x;
        return OK;
    }
    scale = MAX(MIN(scale, NUMERIC_SCALE_MAX), -NUMERIC_WHOLE_DIGITS_MAX - 1);
    if (x->kind == NUMERIC_FINITE) {
        int kept = MIN(scale, x->scale), shown = MAX(scale, 0);
        value = round ? divide_pow10_round(value, x->scale - kept)
                      : divide_pow10(value, x->scale - kept);
        if (multiply_pow10(value, shown - kept, &value) &&
            make_short(with_sign(value, negative), shown, out))
            return OK;
    }
    Calculation c = decimal_begin(ctx, scope);
    return decimal_finish(
        &c, (round ? decimal_round : decimal_trunc)(&c, decimal_from(&c, x), scale), out);
}

Status numeric_round(Ctx *ctx, Scope *scope, const Numeric *x, int scale, Numeric *out)
{
    return set_scale(ctx, scope, x, scale, true, out);
}

Status numeric_trunc(Ctx *ctx, Scope *scope, const Numeric *x, int scale, Numeric *out)
{
    return set_scale(ctx, scope, x, scale, false, out);
}

static Status integer_towards(Ctx *ctx, Scope *scope, const Numeric *x, bool up, Numeric *out)
{
    Status st = OK;
    Numeric whole;

    if (x->kind == NUMERIC_FINITE) {
        bool negative = x->coefficient < 0;
        uint128_t size = magnitude(x->coefficient), unit = pow10_of(x->scale);
        uint128_t quotient = divide(size, unit);

        quotient += negative != up && quotient * unit != size;
        *out = make(with_sign(quotient, negative), 0);
        return OK;
    }
    TRY(numeric_trunc(ctx, scope, x, 0, &whole));
    int order = numeric_compare(x, &whole);
    Numeric step = make(up ? order > 0 : -(order < 0), 0);
    TRY(numeric_add(ctx, scope, &whole, &step, out));
done:
    return st;
}

Status numeric_ceil(Ctx *ctx, Scope *scope, const Numeric *x, Numeric *out)
{
    return integer_towards(ctx, scope, x, true, out);
}

Status numeric_floor(Ctx *ctx, Scope *scope, const Numeric *x, Numeric *out)
{
    return integer_towards(ctx, scope, x, false, out);
}

bool numeric_to_int64(const Numeric *x, int64_t *out)
{
    if (numeric_is_special(x))
        return false;
    if (x->kind == NUMERIC_LONG) {
        NumericDigits digits;
        digits_of(x, &digits);
        return digits.exponent < DIGITS_MAX &&
               numeric_to_int64(
                   &(Numeric){.coefficient = digits_leading(&digits, digits.exponent + 1),
                              .scale = 1},
                   out);
    }
    uint128_t value = divide_pow10_round(magnitude(x->coefficient), x->scale);
    uint128_t limit = (uint128_t)1 << 63;
    if (value > limit || (value == limit && x->coefficient > 0))
        return false;
    *out = x->coefficient < 0 ? (int64_t) - (uint64_t)value : (int64_t)value;
    return true;
}

static Status field_overflow(Ctx *ctx, SqlType type)
{
    int precision = type_numeric_precision(type);
    int scale = type_numeric_scale(type);
    int digits = precision - scale;
    Status st = error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "numeric field overflow");

    error_detail(ctx,
                 "A field with precision %d, scale %d must round to an absolute value less than "
                 "%s%d.",
                 precision, scale, digits ? "10^" : "", digits ? digits : 1);
    return st;
}

Status scaled_rescale(Ctx *ctx, int128_t value, int scale, SqlType type, int128_t *out)
{
    int change = type_numeric_scale(type) - scale;
    uint128_t size = magnitude(value);

    if (change < 0)
        size = divide_pow10_round(size, -change);
    else if (change > 0 && !multiply_pow10(size, change, &size))
        return field_overflow(ctx, type);
    if (size >= pow10_of(type_numeric_precision(type)))
        return field_overflow(ctx, type);
    *out = with_sign(size, value < 0);
    return OK;
}

Status numeric_to_scaled(Ctx *ctx, const Numeric *x, SqlType type, int128_t *out)
{
    if (UNLIKELY(x->kind == NUMERIC_LONG))
        return numeric_parse_scaled(ctx, strview_str(&x->text), type, out);
    if (LIKELY(!numeric_is_special(x)))
        return scaled_rescale(ctx, x->coefficient, x->scale, type, out);
    if (x->kind == NUMERIC_NAN) {
        *out = SCALED_NAN;
        return OK;
    }
    Status st = error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "numeric field overflow");
    error_detail(ctx, "A field with precision %d, scale %d cannot hold an infinite value.",
                 type_numeric_precision(type), type_numeric_scale(type));
    return st;
}

Status numeric_apply_typmod(Ctx *ctx, Scope *scope, Numeric *x, SqlType type)
{
    Status st = OK;
    NumericDigits digits;
    int128_t unused;

    if (type.typmod < 0 || x->kind == NUMERIC_NAN)
        return OK;
    if (numeric_is_special(x))
        return numeric_to_scaled(ctx, x, type, &unused);
    TRY(numeric_round(ctx, scope, x, type_numeric_scale(type), x));
    digits_of(x, &digits);
    if (digits.sign != 0 &&
        digits.exponent > type_numeric_precision(type) - type_numeric_scale(type))
        TRY(field_overflow(ctx, type));
done:
    return st;
}

int scaled_compare(int128_t a, int a_scale, int128_t b, int b_scale)
{
    if (a_scale < 0)
        return scaled_compare(a * int128_pow10[-a_scale], 0, b, b_scale);
    if (b_scale < 0)
        return scaled_compare(a, a_scale, b * int128_pow10[-b_scale], 0);
    if ((a < 0) != (b < 0) || a == 0 || b == 0 || a_scale == b_scale)
        return (a > b) - (a < b);
    int128_t wide_a = a, wide_b = b, *coarser = a_scale < b_scale ? &wide_a : &wide_b;
    int128_t factor = (int128_t)pow10_of(MAX(a_scale, b_scale) - MIN(a_scale, b_scale));
    if (!__builtin_mul_overflow(a_scale < b_scale ? a : b, factor, coarser))
        return (wide_a > wide_b) - (wide_a < wide_b);
    Wide x = wide_mul(magnitude(a), pow10_of(MAX(b_scale - a_scale, 0)));
    Wide y = wide_mul(magnitude(b), pow10_of(MAX(a_scale - b_scale, 0)));
    int order = wide_compare(&x, &y);
    return a < 0 ? -order : order;
}

static int special_rank(const Numeric *x)
{
    static const int8_t ranks[] = {[NUMERIC_FINITE] = 0,
                                   [NUMERIC_LONG] = 0,
                                   [NUMERIC_NAN] = 2,
                                   [NUMERIC_POS_INF] = 1,
                                   [NUMERIC_NEG_INF] = -1};

    return ranks[x->kind];
}

int numeric_compare(const Numeric *a, const Numeric *b)
{
    if (numeric_is_special(a) || numeric_is_special(b))
        return special_rank(a) - special_rank(b);
    if (UNLIKELY(!both_short(a, b)))
        return digits_compare(a, b);
    return scaled_compare(a->coefficient, a->scale, b->coefficient, b->scale);
}

static uint64_t special_hash(NumericKind kind)
{
    return hash_u64(0xdead0000ULL + (uint64_t)kind);
}

uint64_t scaled_hash(int128_t value, int scale)
{
    if (value == 0)
        return hash_u64(0);
    if ((int64_t)value == value) {
        int64_t narrow = (int64_t)value;
        while (narrow % 10 == 0) {
            narrow /= 10;
            scale--;
        }
        value = narrow;
    } else if (value == SCALED_NAN) {
        return special_hash(NUMERIC_NAN);
    } else {
        while (value % 10 == 0) {
            value /= 10;
            scale--;
        }
    }
    uint64_t hash = hash_u64((uint64_t)value ^ ((uint64_t)(int64_t)scale << 56));
    uint64_t high = (uint64_t)(value >> 64);
    return high + 1 <= 1 ? hash : hash_combine(hash, high);
}

uint64_t numeric_hash(const Numeric *x)
{
    if (numeric_is_special(x))
        return special_hash(x->kind);
    return x->kind == NUMERIC_LONG ? digits_hash(x) : scaled_hash(x->coefficient, x->scale);
}
