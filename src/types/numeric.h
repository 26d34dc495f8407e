// SPDX-License-Identifier: Apache-2.0
//
// Decimal arithmetic: Numeric carries its scale; "scaled" integers (PHYS_INT64 and PHYS_INT128 of
// numeric(p,s)) have theirs in the type. Range and result scales are PostgreSQL's. Operations
// try 128-bit integers first and fall back on types/decimal/. The text of a long result lies in the
// `scope` given, or is shared with an argument; `out` may be an argument. The scope may be NULL
// where the result is known to be short.
// Every operation here obeys PostgreSQL's rules for NaN and infinities. Any thread.
#ifndef DBASPOT_TYPES_NUMERIC_H
#define DBASPOT_TYPES_NUMERIC_H

#include "types/vector.h"

/* Digits before and after the decimal point. */
#define NUMERIC_WHOLE_DIGITS_MAX 131072
#define NUMERIC_SCALE_MAX        16383

/* 10^n, 0 <= n <= 38. */
extern const int128_t int128_pow10[NUMERIC_PRECISION_MAX + 1];
/* Number of decimal digits of the magnitude; 0 for 0. */
int int128_digits(uint128_t magnitude);

static inline bool numeric_is_special(const Numeric *x)
{
    return x->kind != NUMERIC_FINITE && x->kind != NUMERIC_LONG;
}

/* A scaled integer; scale -38 .. 38 (below 0: the value is coefficient * 10^-scale, shown with
   scale 0). REQUIRES: the value has at most 38 digits, or is SCALED_NAN. */
Numeric numeric_from_scaled(int128_t coefficient, int scale);
/* The same for any coefficient. */
Status numeric_from_int128(Ctx *ctx, Scope *scope, int128_t coefficient, int scale, Numeric *out);
/* A long value that shares `text`; false unless that is a plain decimal of such a length. */
bool numeric_view_long(Str text, Numeric *out);
Numeric numeric_from_int64(int64_t value);
Numeric numeric_special(NumericKind kind);
/* As PostgreSQL converts double (15 digits) and real (6 digits). */
Status numeric_from_double(Ctx *ctx, Scope *scope, double value, Numeric *out);
Status numeric_from_float(Ctx *ctx, Scope *scope, float value, Numeric *out);
/* The same, straight to the scaled integer of numeric(p,s): tiny values become 0. */
Status numeric_scaled_from_double(Ctx *ctx, double value, SqlType type, int128_t *out);
Status numeric_scaled_from_float(Ctx *ctx, float value, SqlType type, int128_t *out);

/* Nearest double; an infinity or zero beyond its range. */
double numeric_to_double(const Numeric *x);
/* Rounded half away from zero; false if it is special or does not fit int64. */
bool numeric_to_int64(const Numeric *x, int64_t *out);
/* To a numeric(p,s) of the type: rounded half away from zero, "numeric field overflow" with
   PostgreSQL's detail; infinities are refused. REQUIRES: type_is_scaled(type). */
Status numeric_to_scaled(Ctx *ctx, const Numeric *x, SqlType type, int128_t *out);
/* Scaled to scaled of another numeric(p,s). */
Status scaled_rescale(Ctx *ctx, int128_t value, int scale, SqlType type, int128_t *out);
/* Applies the typmod, if any: the same checks. The result has the type's scale. */
Status numeric_apply_typmod(Ctx *ctx, Scope *scope, Numeric *x, SqlType type);

Status numeric_add(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out);
Status numeric_sub(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out);
Status numeric_mul(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out);
Status numeric_div(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out);
/* div(): the quotient truncated to an integer. */
Status numeric_div_trunc(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out);
Status numeric_mod(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out);
/* Scale PostgreSQL's division gives: at least 16 significant digits. */
int numeric_div_scale(const Numeric *a, const Numeric *b);

Status numeric_negate(Ctx *ctx, Scope *scope, const Numeric *x, Numeric *out);
Numeric numeric_abs(Numeric x);
/* -1, 0, 1; NaN stays NaN. */
Numeric numeric_sign(Numeric x);
/* -1, 0, 1. REQUIRES: not NaN. */
int numeric_signum(const Numeric *x);
/* round(x, scale) and trunc(x, scale); a negative scale clears digits before the point. */
Status numeric_round(Ctx *ctx, Scope *scope, const Numeric *x, int scale, Numeric *out);
Status numeric_trunc(Ctx *ctx, Scope *scope, const Numeric *x, int scale, Numeric *out);
Status numeric_ceil(Ctx *ctx, Scope *scope, const Numeric *x, Numeric *out);
Status numeric_floor(Ctx *ctx, Scope *scope, const Numeric *x, Numeric *out);
/* Without trailing zeros behind the point (trim_scale). */
Numeric numeric_trim(Numeric x);

/* numeric_math.c */
Status numeric_sqrt(Ctx *ctx, Scope *scope, const Numeric *x, Numeric *out);
/* REQUIRES: x is finite and not negative. */
Status numeric_sqrt_to_scale(Ctx *ctx, Scope *scope, const Numeric *x, int scale, Numeric *out);
Status numeric_gcd(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out);
Status numeric_lcm(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b, Numeric *out);
Status numeric_factorial(Ctx *ctx, Scope *scope, int64_t n, Numeric *out);
Status numeric_exp(Ctx *ctx, Scope *scope, const Numeric *x, Numeric *out);
Status numeric_ln(Ctx *ctx, Scope *scope, const Numeric *x, Numeric *out);
Status numeric_log(Ctx *ctx, Scope *scope, const Numeric *base, const Numeric *x, Numeric *out);
Status numeric_power(Ctx *ctx, Scope *scope, const Numeric *base, const Numeric *exponent,
                     Numeric *out);

/* <0, 0, >0; NaN is equal to itself and above everything. */
int numeric_compare(const Numeric *a, const Numeric *b);
/* Two scaled integers. */
int scaled_compare(int128_t a, int a_scale, int128_t b, int b_scale);
/* 1.0 and 1.00 hash alike, and as the same scaled integers do. */
uint64_t numeric_hash(const Numeric *x);
uint64_t scaled_hash(int128_t value, int scale);

/* "12.50", "NaN", "Infinity". Errors: E_INVALID_TEXT, E_NUMERIC_OUT_OF_RANGE. */
Status numeric_parse(Ctx *ctx, Scope *scope, Str text, Numeric *out);
/* Straight to the scaled integer of numeric(p,s). */
Status numeric_parse_scaled(Ctx *ctx, Str text, SqlType type, int128_t *out);
void numeric_print(StrBuf *out, const Numeric *x);
/* A scaled integer with its scale; a negative scale appends zeros. */
void scaled_print(StrBuf *out, int128_t value, int scale);
void int64_print(StrBuf *out, int64_t value);
/* As int64_print, to a buffer with room for 20 characters; returns how many. */
size_t int64_format(char *out, int64_t value);
/* Raises "value overflows numeric format". */
Status numeric_overflow(Ctx *ctx);

#endif
