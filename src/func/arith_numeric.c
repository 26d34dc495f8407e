// SPDX-License-Identifier: Apache-2.0
//
// Arithmetic on numerics. Scaled operands (numeric(p,s) in 64 or 128 bits) stay scaled where the
// result type holds the value: the binder derives it with the functions here. Everything else goes
// through Numeric, which carries its own scale. Where the type is too wide but the values are
// not, a reader that accepts narrow vectors (FuncCall) still gets scaled integers.
#include "func/derive.h"
#include "func/kernel.h"
#include "types/array.h"
#include "types/decimal/scaled.h"
#include "types/numeric.h"

#define FUNC(oid, name, result, kernel, ...) Status kernel(KERNEL_PARAMS);
#include "base/vectorize.h"
#include "func/arith.def"
#undef FUNC

static SqlType numeric_of(int whole, int scale)
{
    if (whole + scale > NUMERIC_PRECISION_MAX)
        return sql_type(OID_NUMERIC);
    return type_numeric(MAX(whole + scale, 1), scale);
}

static bool scaled_types(const SqlType *args, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (!type_is_scaled(args[i]) || type_numeric_scale(args[i]) < 0)
            return false;
    }
    return true;
}

static int whole_digits(SqlType type)
{
    return MAX(type_numeric_precision(type) - type_numeric_scale(type), 0);
}

SqlType func_derive_numeric_add(const SqlType *args, uint32_t args_count)
{
    if (args_count != 2 || !scaled_types(args, 2))
        return sql_type(OID_NUMERIC);
    int scale = MAX(type_numeric_scale(args[0]), type_numeric_scale(args[1]));
    return numeric_of(MAX(whole_digits(args[0]), whole_digits(args[1])) + 1, scale);
}

SqlType func_derive_numeric_mul(const SqlType *args, uint32_t args_count)
{
    if (args_count != 2 || !scaled_types(args, 2))
        return sql_type(OID_NUMERIC);
    return numeric_of(whole_digits(args[0]) + whole_digits(args[1]),
                      type_numeric_scale(args[0]) + type_numeric_scale(args[1]));
}

SqlType func_derive_numeric_same(const SqlType *args, uint32_t args_count)
{
    return args_count ? args[0] : sql_type(OID_NUMERIC);
}

SqlType func_derive_numeric_sum(const SqlType *args, uint32_t args_count)
{
    if (args_count != 1 || !scaled_types(args, 1))
        return sql_type(OID_NUMERIC);
    /* Room for 10^13 rows, and always 128 bits. */
    int scale = type_numeric_scale(args[0]);
    return numeric_of(MAX(whole_digits(args[0]) + 13, 19 - scale), scale);
}

SqlType func_derive_element(const SqlType *args, uint32_t args_count)
{
    return args_count ? array_element_type(args[0]) : sql_type(OID_ANYELEMENT);
}

SqlType func_derive_array(const SqlType *args, uint32_t args_count)
{
    const TypeInfo *info = args_count ? type_info(args[0].oid) : NULL;
    return (SqlType){info ? info->array : OID_ANYARRAY, args_count ? args[0].typmod : -1};
}

static int scale_of(const Vector *v)
{
    return v->phys == PHYS_NUMERIC ? 0 : type_numeric_scale(v->type);
}

static int128_t scaled_at(const Vector *v, uint32_t row)
{
    return scaled_load(v, vector_index(v, row));
}

static Numeric numeric_at(const Vector *v, uint32_t row)
{
    return numeric_load(v, vector_index(v, row));
}

typedef Status (*NumericOp)(Ctx *ctx, Scope *scope, const Numeric *a, const Numeric *b,
                            Numeric *out);

/* Row by row through Numeric; the result may be scaled all the same. */
static Status numeric_rows(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out,
                           NumericOp op)
{
    Status st = OK;

    if (call->may_narrow) { /* undoes try_scaled */
        out->type = call->result_type;
        out->phys = (uint8_t)type_phys(out->type);
    }
    for (uint32_t i = 0; i < rows; i++) {
        if (!kernel_row_valid(out, i))
            continue;
        TRY(kernel_check_cancel(call));
        Numeric a = numeric_at(args[0], i);
        Numeric b = numeric_at(args[1], i);
        Numeric r;
        int128_t scaled;
        TRY(op(call->ctx, call->scope, &a, &b, &r));
        if (out->phys == PHYS_NUMERIC) {
            ((Numeric *)out->values)[i] = r;
            continue;
        }
        TRY(numeric_to_scaled(call->ctx, &r, out->type, &scaled));
        scaled_store(out, i, scaled);
    }
done:
    return st;
}

/* True if the result can be tried in scaled integers, for which `out` is then set up. */
static bool try_scaled(const FuncCall *call, const Vector *const *args, int scale, Vector *out)
{
    if (args[0]->phys == PHYS_NUMERIC || args[1]->phys == PHYS_NUMERIC)
        return false;
    if (out->phys != PHYS_NUMERIC)
        return true;
    if (!call->may_narrow || scale > NUMERIC_PRECISION_MAX || scale_of(args[0]) < 0 ||
        scale_of(args[1]) < 0)
        return false;
    out->type = type_numeric(NUMERIC_PRECISION_MAX, scale);
    out->phys = PHYS_INT128;
    return true;
}

static bool all_int64(const Vector *const *args)
{
    return args[0]->phys == PHYS_INT64 && args[1]->phys == PHYS_INT64;
}

/* |value| must stay below 10^38. */
static bool beyond_38_digits(int128_t value)
{
    int128_t limit = int128_pow10[NUMERIC_PRECISION_MAX];
    return value >= limit || value <= -limit;
}

/* r = a * a_factor + b * b_factor. False if an operand is NaN. Results of at most 18 digits cannot
   overflow 64 bits by their derivation; meaningless rows may wrap, so the arithmetic is unsigned.
 */
VECTORIZED static bool add_narrow(const Vector *const *args, uint32_t rows, uint64_t a_factor,
                                  uint64_t b_factor, uint64_t *r)
{
    const uint64_t *a = args[0]->values;
    const uint64_t *b = args[1]->values;
    uint64_t nans = 0;

#define ADD_ROWS(sum)                 \
    KERNEL2_LOOPS(uint64_t, uint64_t, \
                  (nans |= (x == SCALED_NAN_64) | (y == SCALED_NAN_64), r[i] = (sum)))
    if (b_factor == 1) {
        ADD_ROWS(x * a_factor + y)
    } else if (b_factor == UINT64_MAX) {
        ADD_ROWS(x * a_factor - y)
    } else {
        ADD_ROWS(x * a_factor + y * b_factor)
    }
#undef ADD_ROWS
    return nans == 0;
}

/* a +- b on scaled operands: both brought to the result's scale. */
static Status scaled_add(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out,
                         int sign)
{
    int scale = type_numeric_scale(out->type);
    int128_t a_factor = int128_pow10[scale - scale_of(args[0])];
    int128_t b_factor = int128_pow10[scale - scale_of(args[1])] * sign;

    if (all_int64(args) && out->phys == PHYS_INT64 &&
        add_narrow(args, rows, (uint64_t)a_factor, (uint64_t)b_factor, out->values))
        return OK;
    for (uint32_t i = 0; i < rows; i++) {
        int128_t a = scaled_at(args[0], i), b = scaled_at(args[1], i), x, y, r;
        bool bad = a == SCALED_NAN || b == SCALED_NAN;
        bad |= __builtin_mul_overflow(a, a_factor, &x);
        bad |= __builtin_mul_overflow(b, b_factor, &y);
        bad |= __builtin_add_overflow(x, y, &r);
        if (UNLIKELY(bad || beyond_38_digits(r))) {
            if (kernel_row_valid(out, i))
                return numeric_rows(call, args, rows, out, sign > 0 ? numeric_add : numeric_sub);
            r = 0;
        }
        scaled_store(out, i, r);
    }
    return OK;
}

Status func_numeric_add(KERNEL_PARAMS)
{
    if (!try_scaled(call, args, MAX(scale_of(args[0]), scale_of(args[1])), out))
        return numeric_rows(call, args, rows, out, numeric_add);
    return scaled_add(call, args, rows, out, 1);
}

Status func_numeric_sub(KERNEL_PARAMS)
{
    if (!try_scaled(call, args, MAX(scale_of(args[0]), scale_of(args[1])), out))
        return numeric_rows(call, args, rows, out, numeric_sub);
    return scaled_add(call, args, rows, out, -1);
}

/* Small positive factors, the usual case, need no checks, so this loop vectorizes. False if there
   is another one. */
VECTORIZED static bool mul_small(const Vector *const *args, uint32_t rows, int64_t *r)
{
    const int64_t *a = args[0]->values;
    const int64_t *b = args[1]->values;
    uint64_t bits = 0;

    KERNEL2_LOOPS(
        int64_t, int64_t,
        (bits |= (uint64_t)(x | y), r[i] = (int64_t)((uint64_t)(uint32_t)x * (uint32_t)y)))
    return bits <= INT32_MAX;
}

/* False if a product takes more than 64 bits, or would be read as NaN. */
static bool mul_checked(const Vector *const *args, uint32_t rows, int64_t *r)
{
    const int64_t *a = args[0]->values;
    const int64_t *b = args[1]->values;
    bool wide = false;

    KERNEL2_LOOPS(int64_t, int64_t,
                  wide |= __builtin_mul_overflow(x, y, &r[i]) || r[i] == SCALED_NAN_64)
    return !wide;
}

static Status mul_int64(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out)
{
    const int64_t *a = args[0]->values;
    const int64_t *b = args[1]->values;

    if ((out->phys == PHYS_INT64 || call->may_narrow) && mul_small(args, rows, out->values)) {
        out->phys = PHYS_INT64;
    } else if (scaled_has_nan(args[0], rows) || scaled_has_nan(args[1], rows)) {
        return numeric_rows(call, args, rows, out, numeric_mul);
    } else if (out->phys == PHYS_INT64) {
        int64_t *r = out->values;
        KERNEL2_LOOPS(int64_t, int64_t, r[i] = (int64_t)((uint64_t)x * (uint64_t)y))
    } else if (call->may_narrow && mul_checked(args, rows, out->values)) {
        out->phys = PHYS_INT64;
    } else {
        int128_t *r = out->values;
        KERNEL2_LOOPS(int64_t, int64_t, r[i] = (int128_t)x * y)
    }
    return OK;
}

Status func_numeric_mul(KERNEL_PARAMS)
{
    if (!try_scaled(call, args, scale_of(args[0]) + scale_of(args[1]), out))
        return numeric_rows(call, args, rows, out, numeric_mul);
    if (all_int64(args))
        return mul_int64(call, args, rows, out);
    for (uint32_t i = 0; i < rows; i++) {
        int128_t a = scaled_at(args[0], i), b = scaled_at(args[1], i), r;
        if (UNLIKELY(a == SCALED_NAN || b == SCALED_NAN || __builtin_mul_overflow(a, b, &r) ||
                     beyond_38_digits(r))) {
            if (kernel_row_valid(out, i))
                return numeric_rows(call, args, rows, out, numeric_mul);
            r = 0;
        }
        ((int128_t *)out->values)[i] = r;
    }
    return OK;
}

Status func_numeric_div(KERNEL_PARAMS)
{
    return numeric_rows(call, args, rows, out, numeric_div);
}

Status func_numeric_mod(KERNEL_PARAMS)
{
    return numeric_rows(call, args, rows, out, numeric_mod);
}

Status func_numeric_div_trunc(KERNEL_PARAMS)
{
    return numeric_rows(call, args, rows, out, numeric_div_trunc);
}

/* Sign changes keep the type, so each form maps to itself. */
#define SIGN_KERNEL(name, scaled_expr, numeric_expr)                                 \
    Status name(KERNEL_PARAMS)                                                       \
    {                                                                                \
        for (uint32_t i = 0; i < rows; i++) {                                        \
            if (out->phys == PHYS_NUMERIC) {                                         \
                Numeric x = numeric_at(args[0], i), *r = (Numeric *)out->values + i; \
                Status st = kernel_row_valid(out, i) ? (numeric_expr) : OK;          \
                if (st != OK)                                                        \
                    return st;                                                       \
                continue;                                                            \
            }                                                                        \
            int128_t x = scaled_at(args[0], i);                                      \
            scaled_store(out, i, x == SCALED_NAN ? x : (scaled_expr));               \
        }                                                                            \
        return OK;                                                                   \
    }

SIGN_KERNEL(func_numeric_uminus, (int128_t)(0 - (uint128_t)x),
            numeric_negate(call->ctx, call->scope, &x, r))
SIGN_KERNEL(func_numeric_uplus, x, (*r = x, OK))
SIGN_KERNEL(func_numeric_abs, x < 0 ? (int128_t)(0 - (uint128_t)x) : x, (*r = numeric_abs(x), OK))
