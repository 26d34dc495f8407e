// SPDX-License-Identifier: Apache-2.0
//
// A double stands for its shortest decimal form, so that 0.1 equals the numeric 0.1. Where integers
// lie between doubles, it stands for its exact value instead. See long_float.h.
#include "types/graph/long_float.h"

#include "types/float.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

#define EXPONENT_BYTES 4

static bool has_integers_around(double x)
{
    return fabs(x) >= 0x1p53 && fabs(x) <= 0x1p63;
}

/* Appends the exponent and the significant digits of a number that is not zero, in the order of
   magnitudes. The text may have an exponent. */
static void put_magnitude(StrBuf *out, Str text)
{
    size_t start = out->len, at = text.ptr[0] == '-';
    int64_t exponent = 0;
    bool is_fraction = false;

    strbuf_append(out, (char[EXPONENT_BYTES]){0}, EXPONENT_BYTES);
    for (; at < text.len && text.ptr[at] != 'e'; at++) {
        if (text.ptr[at] == '.') {
            is_fraction = true;
        } else if (text.ptr[at] == '0' && out->len == start + EXPONENT_BYTES) {
            exponent -= is_fraction;
        } else {
            exponent += !is_fraction;
            strbuf_append_char(out, text.ptr[at]);
        }
    }
    if (at < text.len) /* only float_print writes one, and ends it with a zero byte */
        exponent += strtol(text.ptr + at + 1, NULL, 10);
    while (out->len > start + EXPONENT_BYTES && out->ptr[out->len - 1] == '0')
        out->len--;
    uint32_t biased = __builtin_bswap32((uint32_t)(exponent + INT32_MAX));
    memcpy(out->ptr + start, &biased, EXPONENT_BYTES);
}

/* Compares the text with the shortest form of its nearest double. */
static int compare_with_double(Str text, double nearest)
{
    StrBuf shortest = {0}, own = {0}, other = {0};

    float_print(&shortest, nearest, 0);
    put_magnitude(&own, text);
    put_magnitude(&other, str_from(strbuf_c(&shortest)));
    int order = str_compare(strbuf_str(&own), strbuf_str(&other));
    strbuf_free(&shortest);
    strbuf_free(&own);
    strbuf_free(&other);
    return nearest < 0 ? -order : order;
}

/* 0 unless the text is digits with an optional minus sign and point. */
static size_t count_significant(Str text)
{
    size_t count = 0, digits = 0, points = 0;

    for (size_t at = text.len && text.ptr[0] == '-'; at < text.len; at++) {
        char c = text.ptr[at];
        if (c == '.' && points++ == 0)
            continue;
        if (c < '0' || c > '9')
            return 0;
        digits += digits || c != '0';
        count = c != '0' ? digits : count;
    }
    return count;
}

bool long_float_is_valid(Str text)
{
    double nearest;

    return count_significant(text) > 0 && float_parse(text, &nearest) == FLOAT_OK && nearest != 0;
}

/* The greatest integer that is not above the number. REQUIRES: it has at most 38 whole digits. */
static int128_t floor_of(Str text, bool *has_fraction)
{
    bool is_negative = text.ptr[0] == '-';
    size_t at = is_negative;
    int128_t whole = 0;

    for (; at < text.len && text.ptr[at] != '.'; at++)
        whole = whole * 10 + (text.ptr[at] - '0');
    *has_fraction = false;
    for (at++; at < text.len; at++)
        *has_fraction |= text.ptr[at] != '0';
    return is_negative ? -whole - *has_fraction : whole;
}

void ag_put_long_float(StrBuf *out, Str text)
{
    size_t tag_at = out->len;

    ag_put_string(out, text);
    out->ptr[tag_at] = AG_LONG_FLOAT_TAG;
}

/* As JSON wants it: one digit at least on either side of a point, and no leading zeros. */
static void put_as_json(StrBuf *out, Str text)
{
    bool is_negative = text.ptr[0] == '-';
    size_t at = is_negative;
    StrBuf plain = {0};

    while (text.ptr[at] == '0')
        at++;
    strbuf_append_c(&plain, is_negative ? "-" : "");
    strbuf_append_c(&plain, text.ptr[at] == '.' ? "0" : "");
    strbuf_append(&plain, text.ptr + at, text.len - at);
    strbuf_append_c(&plain, text.ptr[text.len - 1] == '.' ? "0" : "");
    ag_put_long_float(out, strbuf_str(&plain));
    strbuf_free(&plain);
}

static LongPlace place_of(Str text, double nearest)
{
    LongPlace place;

    if (has_integers_around(nearest)) {
        place.rest = (int64_t)(floor_of(text, &place.is_between) - (int128_t)nearest);
        return place;
    }
    int order = compare_with_double(text, nearest);
    return (LongPlace){order < 0 ? -1 : 0, order != 0};
}

bool long_float_put(StrBuf *out, Str text, bool is_numeric)
{
    size_t digits = text.len > DBL_DIG ? count_significant(text) : 0;
    double nearest;

    if (digits == 0 || float_parse(text, &nearest) != FLOAT_OK || nearest == 0 ||
        (digits <= DBL_DIG && !has_integers_around(nearest)))
        return false;
    LongPlace place = place_of(text, nearest);
    if (place.rest == 0 && !place.is_between && (digits <= DBL_DIG || !is_numeric))
        return false;
    put_as_json(out, text);
    return true;
}

LongPlace long_float_place(Str value)
{
    return place_of(ag_string(value), ag_float(value));
}

void long_float_sort_key(StrBuf *out, Str value)
{
    Str text = ag_string(value);

    strbuf_append_char(out, (char)0xff);
    size_t start = out->len;
    put_magnitude(out, text);
    strbuf_append_char(out, 0);
    for (size_t at = start; text.ptr[0] == '-' && at < out->len; at++)
        out->ptr[at] = (char)~out->ptr[at];
}
