// SPDX-License-Identifier: Apache-2.0
//
// Reads the digits of numerics in place; see digits.h. A short value is printed into the view's
// buffer first, so that both forms are read the same way.
#include "types/decimal/digits.h"

#include "base/hash.h"

#include <limits.h>

static bool is_significant(char c)
{
    return c >= '1' && c <= '9';
}

void digits_of(const Numeric *x, NumericDigits *out)
{
    StrBuf buffer = {.ptr = out->buffer, .cap = sizeof out->buffer};
    bool is_long = x->kind == NUMERIC_LONG;

    if (!is_long)
        scaled_print(&buffer, x->coefficient, 0);
    Str text = is_long ? strview_str(&x->text) : strbuf_str(&buffer);
    int first = 0, end = (int)text.len, fraction = end - x->scale;
    while (first < end && !is_significant(text.ptr[first]))
        first++;
    while (first < end && !is_significant(text.ptr[end - 1]))
        end--;
    bool crosses_point = is_long && x->scale > 0 && first < fraction;
    out->first = text.ptr + first;
    out->sign = first == end ? 0 : text.ptr[0] == '-' ? -1 : 1;
    out->exponent = first == end ? 0 : fraction - first - crosses_point;
    out->point_at = crosses_point ? out->exponent : INT_MAX;
    out->count = end - first - (crosses_point && end > fraction);
}

int digits_weight(const NumericDigits *digits)
{
    return digits->count == 0 ? 0 : (digits->exponent - 1) >> 2;
}

int digits_group(const NumericDigits *digits, int at)
{
    int first = digits->exponent - 4 * (digits_weight(digits) - at + 1), group = 0;

    for (int i = 0; i < 4; i++)
        group = group * 10 + digits_at(digits, first + i);
    return group;
}

int128_t digits_leading(const NumericDigits *digits, int count)
{
    int128_t value = 0;

    for (int i = 0; i < count; i++)
        value = value * 10 + digits_at(digits, i);
    return value * digits->sign;
}

int digits_compare(const Numeric *a, const Numeric *b)
{
    NumericDigits x, y;

    digits_of(a, &x);
    digits_of(b, &y);
    if (x.sign != y.sign)
        return x.sign < y.sign ? -1 : 1;
    int order = x.exponent - y.exponent;
    for (int i = 0; order == 0 && i < MAX(x.count, y.count); i++)
        order = digits_at(&x, i) - digits_at(&y, i);
    return ((order > 0) - (order < 0)) * x.sign;
}

/* TYPES-1: a long value with few significant digits may equal a short one. */
uint64_t digits_hash(const Numeric *x)
{
    NumericDigits digits;

    digits_of(x, &digits);
    int head = MIN(digits.count, NUMERIC_PRECISION_MAX);
    uint64_t hash = scaled_hash(digits_leading(&digits, head), head - digits.exponent);
    for (int i = head; i < digits.count; i++)
        hash = hash_u64(hash + (uint64_t)digits_at(&digits, i));
    return hash;
}

bool numeric_view_long(Str text, Numeric *out)
{
    if (text.len <= NUMERIC_PRECISION_MAX)
        return false;
    const char *point = memchr(text.ptr, '.', text.len);
    size_t first = text.ptr[0] == '-';
    size_t whole = (point ? (size_t)(point - text.ptr) : text.len) - first;
    size_t scale = point ? text.len - first - whole - 1 : 0;
    bool valid = whole > 0 && whole <= NUMERIC_WHOLE_DIGITS_MAX && scale <= NUMERIC_SCALE_MAX;

    for (size_t i = first; i < text.len; i++)
        valid &= (text.ptr[i] >= '0' && text.ptr[i] <= '9') || text.ptr + i == point;
    if (!valid || (point && scale == 0))
        return false;
    *out = (Numeric){
        .text = strview_make(text.ptr, text.len), .scale = (int32_t)scale, .kind = NUMERIC_LONG};
    return true;
}
