// SPDX-License-Identifier: Apache-2.0
//
// Schoolbook arithmetic in base 10^9; see decimal.h. A decimal base makes conversion from and to
// text linear. Division is Knuth's algorithm D.
#include "types/decimal/decimal.h"

#include "types/decimal/digits.h"

#include <math.h>

#define BASE        UINT64_C(1000000000)
#define LIMB_DIGITS 9

static const Decimal zero;

static uint32_t power_of_ten(int n)
{
    return (uint32_t)int128_pow10[n];
}

static bool may_continue(Calculation *c, int64_t limbs)
{
    if (c->status == OK)
        c->status = ctx_charge(c->ctx, (uint64_t)limbs);
    return c->status == OK;
}

/* Gives x `count` new limbs, all zero. False after an error. */
static bool allocate(Calculation *c, Decimal *x, int count)
{
    size_t bytes = ((size_t)count + 1) * sizeof(uint32_t);
    void *limbs;

    if (!may_continue(c, count))
        return false;
    c->status = scope_alloc_data(c->ctx, c->arena, bytes, &limbs);
    if (c->status != OK)
        return false;
    x->limbs = memset(limbs, 0, bytes);
    x->count = count;
    return true;
}

static Decimal normalized(Decimal x)
{
    while (x.count > 0 && x.limbs[x.count - 1] == 0)
        x.count--;
    x.negative &= x.count > 0;
    return x;
}

static uint32_t limb_at(Decimal x, int at)
{
    return at >= 0 && at < x.count ? x.limbs[at] : 0;
}

/* The coefficient times factor * BASE^shift, with one more limb, which may be zero. */
static Decimal multiply_limb(Calculation *c, Decimal x, uint32_t factor, int shift)
{
    Decimal out = x;
    uint64_t carry = 0;

    if (!allocate(c, &out, x.count + shift + 1))
        return zero;
    for (int i = 0; i <= x.count; i++, carry /= BASE) {
        carry += (uint64_t)limb_at(x, i) * factor;
        out.limbs[i + shift] = (uint32_t)(carry % BASE);
    }
    return out;
}

/* The coefficient divided by divisor * BASE^shift. */
static Decimal divide_limb(Calculation *c, Decimal x, uint32_t divisor, int shift)
{
    Decimal out = x;
    uint64_t rest = 0;

    if (!allocate(c, &out, MAX(x.count - shift, 0)))
        return zero;
    for (int i = out.count - 1; i >= 0; i--, rest %= divisor) {
        rest = rest * BASE + limb_at(x, i + shift);
        out.limbs[i] = (uint32_t)(rest / divisor);
    }
    return out;
}

Calculation decimal_begin(Ctx *ctx, Scope *result_scope)
{
    return (Calculation){ctx, result_scope, scope_open(result_scope, "decimal"), OK};
}

Status decimal_finish(Calculation *c, Decimal result, Numeric *out)
{
    Status st = OK;
    StrBuf text;

    strbuf_init(&text);
    TRY(c->status);
    strbuf_append_c(&text, result.negative ? "-0" : "0");
    for (int i = result.count - 1; i >= 0; i--, text.len += LIMB_DIGITS) {
        char *to = strbuf_reserve(&text, LIMB_DIGITS);
        for (uint32_t limb = result.limbs[i], at = LIMB_DIGITS; at > 0; limb /= 10)
            to[--at] = (char)('0' + limb % 10);
    }
    strbuf_append_char(&text, 'e');
    int64_print(&text, -result.scale);
    TRY(numeric_parse(c->ctx, c->result_scope, strbuf_str(&text), out));
done:
    strbuf_free(&text);
    scope_close(c->arena);
    return st;
}

void decimal_keep_only(Calculation *c, Decimal *values, int count)
{
    Scope *old = c->arena;

    c->arena = scope_open(c->result_scope, "decimal");
    for (int i = 0; i < count; i++)
        values[i] = normalized(multiply_limb(c, values[i], 1, 0));
    scope_close(old);
}

Decimal decimal_from(Calculation *c, const Numeric *x)
{
    NumericDigits digits;

    digits_of(x, &digits);
    Decimal out = {.scale = x->scale, .negative = digits.sign < 0};
    int length = digits.exponent + x->scale;
    if (!allocate(c, &out, length / LIMB_DIGITS + 1))
        return zero;
    for (int i = 0, place = length - 1; i < digits.count; i++, place--)
        out.limbs[place / LIMB_DIGITS] +=
            (uint32_t)digits_at(&digits, i) * power_of_ten(place % LIMB_DIGITS);
    return normalized(out);
}

Decimal decimal_from_scaled(Calculation *c, int64_t coefficient, int scale)
{
    Decimal out = {.scale = scale, .negative = coefficient < 0};
    uint64_t rest = out.negative ? -(uint64_t)coefficient : (uint64_t)coefficient;

    if (!allocate(c, &out, 3))
        return zero;
    for (int i = 0; i < out.count; i++, rest /= BASE)
        out.limbs[i] = (uint32_t)(rest % BASE);
    return normalized(out);
}

int decimal_exponent(Decimal x)
{
    return (x.count - 1) * LIMB_DIGITS + int128_digits(limb_at(x, x.count - 1)) - x.scale;
}

/* |x| is about the result times 10^*exponent. */
static double leading_limbs(Decimal x, int *exponent)
{
    *exponent = (x.count - 1) * LIMB_DIGITS - x.scale;
    return limb_at(x, x.count - 1) + limb_at(x, x.count - 2) * 1e-9 +
           limb_at(x, x.count - 3) * 1e-18;
}

double decimal_to_double(Decimal x)
{
    int exponent;
    double leading = leading_limbs(x, &exponent);

    return x.count == 0 ? 0 : (x.negative ? -leading : leading) * pow(10, exponent);
}

double decimal_log10(Decimal x)
{
    int exponent;
    double leading = leading_limbs(x, &exponent);

    return x.count == 0 ? 0 : log10(leading) + exponent;
}

Decimal decimal_trunc(Calculation *c, Decimal x, int scale)
{
    int more = scale - x.scale;

    x.scale = scale;
    if (more == 0 || x.count == 0)
        return x;
    if (more > 0)
        return normalized(
            multiply_limb(c, x, power_of_ten(more % LIMB_DIGITS), more / LIMB_DIGITS));
    return normalized(divide_limb(c, x, power_of_ten(-more % LIMB_DIGITS), -more / LIMB_DIGITS));
}

Decimal decimal_round(Calculation *c, Decimal x, int scale)
{
    if (scale < x.scale)
        x = decimal_add(c, x, decimal_from_scaled(c, x.negative ? -5 : 5, scale + 1));
    return decimal_trunc(c, x, scale);
}

static bool coefficient_less(Decimal a, Decimal b)
{
    int at = MAX(a.count, b.count);

    while (at > 0 && limb_at(a, at) == limb_at(b, at))
        at--;
    return limb_at(a, at) < limb_at(b, at);
}

Decimal decimal_add(Calculation *c, Decimal a, Decimal b)
{
    a = decimal_trunc(c, a, MAX(a.scale, b.scale));
    b = decimal_trunc(c, b, a.scale);
    bool swap = coefficient_less(a, b);
    Decimal large = swap ? b : a, small = swap ? a : b, out = large;
    int64_t sign = a.negative == b.negative ? 1 : -1, carry = 0;

    if (!allocate(c, &out, large.count + 1))
        return zero;
    for (int i = 0; i < out.count; i++) {
        int64_t sum = carry + limb_at(large, i) + sign * limb_at(small, i);
        carry = (sum >= (int64_t)BASE) - (sum < 0);
        out.limbs[i] = (uint32_t)(sum - carry * (int64_t)BASE);
    }
    return normalized(out);
}

Decimal decimal_sub(Calculation *c, Decimal a, Decimal b)
{
    b.negative = !b.negative;
    return decimal_add(c, a, b);
}

Decimal decimal_mul(Calculation *c, Decimal a, Decimal b)
{
    Decimal out = {.scale = a.scale + b.scale, .negative = a.negative != b.negative};

    if (!allocate(c, &out, a.count + b.count))
        return zero;
    for (int i = 0; i < a.count; i++) {
        uint64_t factor = a.limbs[i], carry = 0;
        if (!may_continue(c, b.count))
            return zero;
        for (int k = 0; factor != 0 && k < b.count; k++, carry /= BASE) {
            carry += factor * b.limbs[k] + out.limbs[i + k];
            out.limbs[i + k] = (uint32_t)(carry % BASE);
        }
        out.limbs[i + b.count] = (uint32_t)carry;
    }
    return normalized(out);
}

/* One limb of a quotient; the n + 1 limbs at `rest` become the remainder. The divisor's top limb is
   at least BASE / 2, so the estimate is at most two too large. */
static uint32_t divide_step(uint32_t *rest, const uint32_t *divisor, int n)
{
    uint64_t estimate = MIN((rest[n] * BASE + rest[n - 1]) / divisor[n - 1], BASE - 1);
    uint64_t borrow = 0;

    for (int i = 0; estimate != 0 && i < n; i++) {
        uint64_t product = estimate * divisor[i] + borrow, low = product % BASE;
        bool under = rest[i] < low;
        rest[i] = (uint32_t)(rest[i] + under * BASE - low);
        borrow = product / BASE + under;
    }
    for (int64_t top = (int64_t)rest[n] - (int64_t)borrow; top < 0; estimate--) {
        uint32_t carry = 0;
        for (int i = 0; i < n; i++) {
            uint32_t sum = rest[i] + divisor[i] + carry;
            carry = sum >= BASE;
            rest[i] = (uint32_t)(sum - carry * BASE);
        }
        top += carry;
    }
    return (uint32_t)estimate;
}

Decimal decimal_div_trunc(Calculation *c, Decimal a, Decimal b, int scale)
{
    if (b.count == 0 && c->status == OK)
        c->status = error_raise(c->ctx, E_DIVISION_BY_ZERO, "division by zero");
    if (b.count == 0)
        return zero;
    Decimal out = decimal_trunc(c, a, scale + b.scale);
    out.scale = scale;
    out.negative = a.negative != b.negative;
    if (b.count == 1)
        return normalized(divide_limb(c, out, b.limbs[0], 0));
    uint32_t factor = (uint32_t)(BASE / (b.limbs[b.count - 1] + 1));
    Decimal rest = multiply_limb(c, out, factor, 0), divisor = multiply_limb(c, b, factor, 0);
    if (rest.limbs == NULL || divisor.limbs == NULL ||
        !allocate(c, &out, MAX(rest.count - b.count, 0)))
        return zero;
    for (int i = out.count - 1; i >= 0; i--) {
        if (!may_continue(c, b.count))
            return zero;
        out.limbs[i] = divide_step(rest.limbs + i, divisor.limbs, b.count);
    }
    return normalized(out);
}

Decimal decimal_div(Calculation *c, Decimal a, Decimal b, int scale)
{
    return decimal_round(c, decimal_div_trunc(c, a, b, scale + 1), scale);
}

Decimal decimal_mod(Calculation *c, Decimal a, Decimal b)
{
    return decimal_sub(c, a, decimal_mul(c, decimal_div_trunc(c, a, b, 0), b));
}
