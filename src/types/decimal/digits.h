// SPDX-License-Identifier: Apache-2.0
//
// The significant digits of a finite Numeric, short or long: what comparison, hashing, keys and the
// wire format need. Nothing here allocates. Any thread.
#ifndef DBASPOT_TYPES_DECIMAL_DIGITS_H
#define DBASPOT_TYPES_DECIMAL_DIGITS_H

#include "types/numeric.h"

/* The value is 0.d0 d1 d2 ... * 10^exponent. May point into itself, so it must not be copied. */
typedef struct NumericDigits {
    int sign;  /* -1, 0, 1 */
    int count; /* without zeros at either end */
    int exponent;
    const char *first;
    int point_at; /* digits from here on lie behind a '.' */
    char buffer[64];
} NumericDigits;

void digits_of(const Numeric *x, NumericDigits *out);

/* 0 outside [0, count). */
static inline int digits_at(const NumericDigits *digits, int at)
{
    return at < 0 || at >= digits->count ? 0 : digits->first[at + (at >= digits->point_at)] - '0';
}

/* In base 10000, as PostgreSQL holds numbers: the power of the first group, and a group by index.
 */
int digits_weight(const NumericDigits *digits);
int digits_group(const NumericDigits *digits, int at);
/* The first `count` digits, signed. REQUIRES: count <= NUMERIC_PRECISION_MAX. */
int128_t digits_leading(const NumericDigits *digits, int count);

int digits_compare(const Numeric *a, const Numeric *b);
uint64_t digits_hash(const Numeric *x);

#endif
