// SPDX-License-Identifier: Apache-2.0
//
// Floating point and its decimal text: see float.h. Shortest digits are by Schubfach (R. Giulietti,
// "The Schubfach way to render doubles", 2020), with the bounds of the rounding interval left out
// as PostgreSQL leaves them out. Up to 19 digits are read by one wide multiplication (D. Lemire,
// "Number parsing at a gigabyte per second", 2021). The C library reads and rounds the hard cases,
// from texts without a decimal point, since what that is depends on the host's locale.
#include "types/float.h"

#include <errno.h>
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define POW10_MIN   (-292)
#define DIGITS_KEPT 800 /* more significant digits never change a double */

static const struct {
    uint64_t high;
    uint64_t low;
} pow10_words[] = {
#define FLOAT_POW10(high, low) {high, low},
#include "types/float_pow10.def"
#undef FLOAT_POW10
};

static const double exact_pow10[] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                     1e8,  1e9,  1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
                                     1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};

double float_exact_pow10(int n)
{
    ASSERT(n >= 0 && n <= 22);
    return exact_pow10[n];
}

/* floor(e * log2(10)), floor(e * log10(2)) and floor(e * log10(2) + log10(3/4)). */
static int floor_log2_pow10(int e)
{
    return (e * 1741647) >> 19;
}

static int floor_log10_pow2(int e, bool three_quarters)
{
    return (e * 1262611 - (three_quarters ? 524031 : 0)) >> 22;
}

static uint64_t round_to_odd(uint64_t high, uint64_t low, uint64_t cp)
{
    uint128_t x = (uint128_t)low * cp;
    uint128_t y = (uint128_t)high * cp + (uint64_t)(x >> 64);

    return (uint64_t)(y >> 64) | ((uint64_t)y > 1);
}

static uint32_t round_to_odd_32(uint64_t g, uint32_t cp)
{
    uint128_t p = (uint128_t)g * cp;

    return (uint32_t)(p >> 64) | ((uint32_t)(p >> 32) > 1);
}

/* The choice among the candidates s, s+1 and their shorter neighbours, times 4 all three bounds. */
static uint64_t choose(uint64_t lower, uint64_t value, uint64_t upper, int *exponent)
{
    uint64_t s = value / 4;

    if (s >= 10) {
        uint64_t shorter = s / 10;
        bool below = lower <= 40 * shorter;
        bool above = 40 * shorter + 40 <= upper;
        if (below != above) {
            (*exponent)++;
            return shorter + above;
        }
    }
    bool below = lower <= 4 * s;
    bool above = 4 * s + 4 <= upper;
    if (below != above)
        return s + above;
    uint64_t middle = 4 * s + 2;
    return s + (value > middle || (value == middle && (s & 1)));
}

static ALWAYS_INLINE void strip_zeros(uint64_t *decimal, int *exponent, uint64_t power, int zeros)
{
    while (*decimal % power == 0) {
        *decimal /= power;
        *exponent += zeros;
    }
}

static void set_digits(uint64_t decimal, int exponent, FloatDigits *out)
{
    char buffer[24];
    int at = (int)sizeof buffer;

    if (decimal != 0 && decimal % 10 == 0) { /* a short value comes with up to 16 zeros */
        strip_zeros(&decimal, &exponent, 100000000, 8);
        strip_zeros(&decimal, &exponent, 10000, 4);
        strip_zeros(&decimal, &exponent, 100, 2);
        strip_zeros(&decimal, &exponent, 10, 1);
    }
    for (; decimal >= 100; decimal /= 100) {
        uint32_t pair = (uint32_t)(decimal % 100);

        buffer[--at] = (char)('0' + pair % 10);
        buffer[--at] = (char)('0' + pair / 10);
    }
    do {
        buffer[--at] = (char)('0' + decimal % 10);
        decimal /= 10;
    } while (decimal);
    out->count = (int)sizeof buffer - at;
    memcpy(out->digits, buffer + at, (size_t)out->count);
    out->exponent = out->digits[0] == '0' ? 0 : exponent;
}

void float_shortest_digits(double value, FloatDigits *out)
{
    uint64_t bits;

    memcpy(&bits, &value, sizeof bits);
    uint64_t fraction = bits & (((uint64_t)1 << 52) - 1);
    int biased = (int)(bits >> 52 & 0x7ff);
    ASSERT(biased != 0x7ff);
    uint64_t c = biased ? fraction | (uint64_t)1 << 52 : fraction;
    int q = (biased ? biased : 1) - 1075;
    if (c == 0) {
        set_digits(0, 0, out);
        return;
    }
    if (q <= 0 && q > -53 && (c & (((uint64_t)1 << -q) - 1)) == 0) {
        set_digits(c >> -q, 0, out);
        return;
    }
    bool closer = fraction == 0 && biased > 1;
    int k = floor_log10_pow2(q, closer);
    int h = q + floor_log2_pow10(-k) + 1;
    uint64_t high = pow10_words[-k - POW10_MIN].high;
    uint64_t low = pow10_words[-k - POW10_MIN].low;
    uint64_t lower = round_to_odd(high, low, (4 * c - 2 + closer) << h) + 1;
    uint64_t middle = round_to_odd(high, low, (4 * c) << h);
    uint64_t upper = round_to_odd(high, low, (4 * c + 2) << h) - 1;
    uint64_t decimal = choose(lower, middle, upper, &k);
    set_digits(decimal, k, out);
}

void float32_shortest_digits(float value, FloatDigits *out)
{
    uint32_t bits;

    memcpy(&bits, &value, sizeof bits);
    uint32_t fraction = bits & ((1U << 23) - 1);
    int biased = (int)(bits >> 23 & 0xff);
    ASSERT(biased != 0xff);
    uint32_t c = biased ? fraction | 1U << 23 : fraction;
    int q = (biased ? biased : 1) - 150;
    if (c == 0) {
        set_digits(0, 0, out);
        return;
    }
    if (q <= 0 && q > -24 && (c & ((1U << -q) - 1)) == 0) {
        set_digits(c >> -q, 0, out);
        return;
    }
    bool closer = fraction == 0 && biased > 1;
    int k = floor_log10_pow2(q, closer);
    int h = q + floor_log2_pow10(-k) + 1;
    uint64_t g = pow10_words[-k - POW10_MIN].high + (pow10_words[-k - POW10_MIN].low != 0);
    uint32_t lower = round_to_odd_32(g, (4 * c - 2 + closer) << h) + 1;
    uint32_t middle = round_to_odd_32(g, (4 * c) << h);
    uint32_t upper = round_to_odd_32(g, (4 * c + 2) << h) - 1;
    uint64_t decimal = choose(lower, middle, upper, &k);
    set_digits(decimal, k, out);
}

/* Rounds the shortest digits instead of the exact ones. No tie lies between the two, or it would be
   shorter or closer itself. False if the shortest digits are a tie, or too few to decide. */
static bool round_shortest(double value, int digits, FloatDigits *out)
{
    uint64_t decimal = 0;

    if (digits < 1 || digits > DBL_DIG || !(isnormal(value) || value == 0))
        return false;
    float_shortest_digits(value, out);
    if (out->count <= digits)
        return true;
    if (out->count == digits + 1 && out->digits[digits] == '5')
        return false;
    for (int i = 0; i < digits; i++)
        decimal = decimal * 10 + (uint64_t)(out->digits[i] - '0');
    set_digits(decimal + (out->digits[digits] >= '5'), out->exponent + out->count - digits, out);
    return true;
}

void float_round_digits(double value, int digits, FloatDigits *out)
{
    char text[64];
    int count = 0;
    const char *p = text;

    if (round_shortest(value, digits, out))
        return;
    /* d<point>ddde+xx: the point is whatever the host's locale says. */
    snprintf(text, sizeof text, "%.*e", digits - 1, fabs(value));
    for (; *p != 'e'; p++) {
        if (*p >= '0' && *p <= '9')
            out->digits[count++] = *p;
    }
    int exponent = (int)strtol(p + 1, NULL, 10) - (count - 1);
    while (count > 1 && out->digits[count - 1] == '0') {
        count--;
        exponent++;
    }
    out->count = count;
    out->exponent = out->digits[0] == '0' ? 0 : exponent;
}

/* A scanned number: digits without the point, as strtod takes them everywhere. */
typedef struct FloatText {
    char text[DIGITS_KEPT + 32];
    int count;
    int64_t exponent;
    bool negative;
} FloatText;

static void add_digit(FloatText *out, char digit, bool fraction)
{
    if (out->count == 0 && digit == '0') {
        out->exponent -= fraction;
        return;
    }
    if (out->count < DIGITS_KEPT) {
        out->text[1 + out->count++] = digit;
        out->exponent -= fraction;
        return;
    }
    /* What is beyond matters only as being there. */
    out->exponent += !fraction;
    if (digit != '0')
        out->text[DIGITS_KEPT] = '1';
}

static bool scan_exponent(const char **at, const char *end, int64_t *exponent)
{
    const char *p = *at + 1;
    bool negative = false;
    int64_t value = 0;

    if (p < end && (*p == '+' || *p == '-'))
        negative = *p++ == '-';
    if (p == end || *p < '0' || *p > '9')
        return false;
    for (; p < end && *p >= '0' && *p <= '9'; p++)
        value = MIN(value * 10 + (*p - '0'), 1000000);
    *exponent += negative ? -value : value;
    *at = p;
    return true;
}

static bool scan(Str text, FloatText *out)
{
    const char *p = text.ptr;
    const char *end = p + text.len;
    bool fraction = false;
    bool any = false;

    out->count = 0;
    out->exponent = 0;
    out->negative = false;
    if (p < end && (*p == '+' || *p == '-'))
        out->negative = *p++ == '-';
    for (; p < end; p++) {
        if (*p >= '0' && *p <= '9') {
            any = true;
            add_digit(out, *p, fraction);
        } else if (*p == '.' && !fraction) {
            fraction = true;
        } else {
            break;
        }
    }
    if (!any)
        return false;
    if (p < end && (*p == 'e' || *p == 'E') && !scan_exponent(&p, end, &out->exponent))
        return false;
    return p == end;
}

/* Makes text ready for strtod. */
static const char *finish(FloatText *text)
{
    if (text->count == 0)
        text->text[1 + text->count++] = '0';
    text->text[0] = text->negative ? '-' : '+';
    snprintf(text->text + 1 + text->count, 24, "e%lld",
             (long long)MAX(MIN(text->exponent, 100000), -100000));
    return text->text;
}

/* A number of at most 19 significant digits: digits * 10^exponent. */
typedef struct ShortNumber {
    uint64_t digits;
    int64_t exponent;
    bool negative;
} ShortNumber;

/* Appends the digits from `p` on, as far as they fit, and returns where they end. */
static inline const char *take_digits(const char *p, const char *end, uint64_t *digits)
{
    for (; p < end && (uint8_t)(*p - '0') <= 9 && *digits < UINT64_C(1000000000000000000); p++)
        *digits = *digits * 10 + (uint8_t)(*p - '0');
    return p;
}

/* False if the text is no such number. */
static bool scan_short(Str text, ShortNumber *out)
{
    const char *p = text.ptr, *end = p + text.len;
    uint64_t digits = 0;

    *out = (ShortNumber){0};
    if (p < end && (*p == '+' || *p == '-'))
        out->negative = *p++ == '-';
    const char *whole = p;
    p = take_digits(p, end, &digits);
    bool has_whole = p > whole;
    if (p < end && *p == '.') {
        const char *fraction = p + 1;

        p = take_digits(fraction, end, &digits);
        out->exponent = fraction - p;
    }
    out->digits = digits;
    if (!has_whole && out->exponent == 0)
        return false;
    if (p < end && (*p == 'e' || *p == 'E') && !scan_exponent(&p, end, &out->exponent))
        return false;
    return p == end;
}

/* The bits of the nearest float with so many bits of fraction and this greatest exponent, without
   its sign. False if that may not be a normal number, or the product is too close to a tie. */
static ALWAYS_INLINE bool round_product(const ShortNumber *number, int fraction_bits,
                                        int exponent_max, uint64_t *out)
{
    if (number->digits == 0 || number->exponent < POW10_MIN ||
        number->exponent >= POW10_MIN + (int64_t)ARRAY_COUNT(pow10_words))
        return false;
    int power = (int)number->exponent, zeros = __builtin_clzll(number->digits);
    uint64_t digits = number->digits << zeros;
    /* The power is rounded up and the last word is cut off, so this is wrong by one at most. */
    uint128_t product = (uint128_t)digits * pow10_words[power - POW10_MIN].high +
                        ((uint128_t)digits * pow10_words[power - POW10_MIN].low >> 64);
    int top = 126 + (int)(product >> 127), dropped = top - fraction_bits;
    uint128_t half = (uint128_t)1 << (dropped - 1), rest = product & (2 * half - 1);
    int exponent = top + floor_log2_pow10(power) - 63 - zeros;

    if (exponent <= -exponent_max || exponent >= exponent_max ||
        (rest + 2 >= half && rest <= half + 2))
        return false;
    /* The leading bit, and a carry from rounding, add to the exponent's field. */
    *out = ((uint64_t)(exponent + exponent_max - 1) << fraction_bits) +
           (uint64_t)(product >> dropped) + (rest > half);
    return true;
}

/* False: the C library must decide. */
static bool short_to_double(const ShortNumber *number, double *out)
{
    double value = (double)number->digits;
    uint64_t bits;

    if (number->digits >> DBL_MANT_DIG == 0 && llabs(number->exponent) <= 22) {
        double scale = exact_pow10[llabs(number->exponent)];

        value = number->exponent < 0 ? value / scale : value * scale;
    } else if (round_product(number, DBL_MANT_DIG - 1, DBL_MAX_EXP - 1, &bits)) {
        memcpy(&value, &bits, sizeof value);
    } else {
        return false;
    }
    *out = number->negative ? -value : value;
    return true;
}

static bool short_to_float(const ShortNumber *number, float *out)
{
    float value = (float)number->digits;
    uint64_t bits;

    if (number->digits >> FLT_MANT_DIG == 0 && llabs(number->exponent) <= 10) {
        float scale = (float)exact_pow10[llabs(number->exponent)];

        value = number->exponent < 0 ? value / scale : value * scale;
    } else if (round_product(number, FLT_MANT_DIG - 1, FLT_MAX_EXP - 1, &bits)) {
        memcpy(&value, &(uint32_t){(uint32_t)bits}, sizeof value);
    } else {
        return false;
    }
    *out = number->negative ? -value : value;
    return true;
}

double float_from_digits(Str digits, int exponent)
{
    FloatText text;
    ShortNumber number;
    double value;

    if (scan_short(digits, &number)) {
        number.exponent += exponent;
        if (short_to_double(&number, &value))
            return value;
    }
    bool ok = scan(digits, &text);
    ASSERT(ok);
    text.exponent += exponent;
    return strtod(finish(&text), NULL);
}

static bool parse_special(Str text, double *out)
{
    static const struct {
        const char *name;
        double value;
    } names[] = {
        {"nan", NAN},        {"+nan", NAN},           {"-nan", NAN},
        {"inf", INFINITY},   {"infinity", INFINITY},  {"+inf", INFINITY},
        {"-inf", -INFINITY}, {"+infinity", INFINITY}, {"-infinity", -INFINITY},
    };

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (str_equal_nocase(text, str_from(names[i].name))) {
            *out = names[i].value;
            return true;
        }
    }
    return false;
}

/* 0x1.8p3, which strtod takes and so PostgreSQL does. */
static bool parse_hex(Str text, double *out)
{
    char buffer[64];
    char *end;
    size_t sign = text.len && (text.ptr[0] == '-' || text.ptr[0] == '+');

    if (text.len < sign + 3 || text.len >= sizeof buffer || text.ptr[sign] != '0' ||
        (text.ptr[sign + 1] | 32) != 'x')
        return false;
    memcpy(buffer, text.ptr, text.len);
    buffer[text.len] = '\0';
    errno = 0;
    *out = strtod(buffer, &end);
    return end == buffer + text.len;
}

FloatParse float_parse(Str text, double *out)
{
    FloatText scanned;
    ShortNumber number;

    text = str_trim(text);
    if (scan_short(text, &number) && short_to_double(&number, out))
        return FLOAT_OK;
    if (!scan(text, &scanned))
        return parse_special(text, out) || parse_hex(text, out) ? FLOAT_OK : FLOAT_BAD_SYNTAX;
    bool is_zero = scanned.count == 0;
    *out = strtod(finish(&scanned), NULL);
    bool lost = isinf(*out) || (*out == 0 && !is_zero);
    return lost ? FLOAT_OUT_OF_RANGE : FLOAT_OK;
}

FloatParse float32_parse(Str text, float *out)
{
    FloatText scanned;
    ShortNumber number;
    double value;

    text = str_trim(text);
    if (scan_short(text, &number) && short_to_float(&number, out))
        return FLOAT_OK;
    if (!scan(text, &scanned)) {
        if (!parse_special(text, &value) && !parse_hex(text, &value))
            return FLOAT_BAD_SYNTAX;
        *out = (float)value;
        return FLOAT_OK;
    }
    bool is_zero = scanned.count == 0;
    *out = strtof(finish(&scanned), NULL);
    bool lost = isinf(*out) || (*out == 0 && !is_zero);
    return lost ? FLOAT_OUT_OF_RANGE : FLOAT_OK;
}

/* As printf's %g lays digits out, with an exponent from `exponential_from` digits on. */
static void print_digits(StrBuf *out, const FloatDigits *decimal, int exponential_from)
{
    int point = decimal->count + decimal->exponent; /* digits before the decimal point */
    Str digits = str_make(decimal->digits, (size_t)decimal->count);

    if (point - 1 < -4 || point > exponential_from) {
        int exponent = point - 1;
        strbuf_append_char(out, digits.ptr[0]);
        if (digits.len > 1) {
            strbuf_append_char(out, '.');
            strbuf_append(out, digits.ptr + 1, digits.len - 1);
        }
        strbuf_printf(out, "e%c%02d", exponent < 0 ? '-' : '+',
                      exponent < 0 ? -exponent : exponent);
        return;
    }
    if (point <= 0) {
        strbuf_append(out, "0.0000", (size_t)(2 - point));
        strbuf_append_str(out, digits);
        return;
    }
    if ((size_t)point >= digits.len) {
        strbuf_append_str(out, digits);
        for (int i = decimal->count; i < point; i++)
            strbuf_append_char(out, '0');
        return;
    }
    strbuf_append(out, digits.ptr, (size_t)point);
    strbuf_append_char(out, '.');
    strbuf_append(out, digits.ptr + point, digits.len - (size_t)point);
}

static bool print_special(StrBuf *out, double value)
{
    if (isnan(value))
        strbuf_append_c(out, "NaN");
    else if (isinf(value))
        strbuf_append_c(out, value > 0 ? "Infinity" : "-Infinity");
    else
        return false;
    return true;
}

void float_print(StrBuf *out, double value, int shorter)
{
    FloatDigits decimal;
    int digits = MAX(15 - (shorter - 1), 1);

    if (print_special(out, value))
        return;
    if (signbit(value))
        strbuf_append_char(out, '-');
    if (shorter == 0)
        float_shortest_digits(value, &decimal);
    else
        float_round_digits(value, digits, &decimal);
    print_digits(out, &decimal, shorter == 0 ? 15 : digits);
}

void float32_print(StrBuf *out, float value, int shorter)
{
    FloatDigits decimal;
    int digits = MAX(6 - (shorter - 1), 1);

    if (print_special(out, (double)value))
        return;
    if (signbit(value))
        strbuf_append_char(out, '-');
    if (shorter == 0)
        float32_shortest_digits(value, &decimal);
    else
        float_round_digits((double)value, digits, &decimal);
    print_digits(out, &decimal, shorter == 0 ? 6 : digits);
}
