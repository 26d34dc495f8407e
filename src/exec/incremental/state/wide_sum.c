// SPDX-License-Identifier: Apache-2.0
//
// Floats are summed as an expansion (Shewchuk): doubles that do not overlap and add up exactly, so
// removing a value leaves no rounding error behind. NaN and the infinities are counted apart. See
// wide_sum.h.
#include "exec/incremental/state/wide_sum.h"

#include "exec/incremental/incremental_int.h"

#include <math.h>

static Status overflow(Ctx *ctx)
{
    return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: overflow");
}

Status wide_sum_add_float(Ctx *ctx, Scope *scope, WideSum *sum, double x, int sign)
{
    uint32_t kept = 0;

    if (!isfinite(x)) {
        *(isnan(x) ? &sum->nans : x > 0 ? &sum->plus_infinities : &sum->minus_infinities) += sign;
        return OK;
    }
    x *= sign;
    for (uint32_t i = 0; i < sum->parts.count; i++) {
        double y = sum->parts.data[i], rounded = x + y;
        double error = fabs(x) < fabs(y) ? x - (rounded - y) : y - (rounded - x);
        if (error != 0)
            sum->parts.data[kept++] = error;
        x = rounded;
    }
    if (!isfinite(x))
        return overflow(ctx);
    sum->parts.count = kept;
    array_push(scope, &sum->parts, x);
    return OK;
}

Status wide_sum_add_product(Ctx *ctx, Scope *scope, WideSum *sum, double a, double b, int sign)
{
    double rounded = a * b;

    if (!isfinite(rounded))
        return overflow(ctx);
    Status st = wide_sum_add_float(ctx, scope, sum, fma(a, b, -rounded), sign);
    return st == OK ? wide_sum_add_float(ctx, scope, sum, rounded, sign) : st;
}

Status wide_sum_add_numeric(Ctx *ctx, Scope *scope, WideSum *sum, const Numeric *x, int sign)
{
    Status st = OK;

    if (numeric_is_special(x))
        return wide_sum_add_float(ctx, scope, sum, numeric_to_double(x), sign);
    TRY((sign > 0 ? numeric_add : numeric_sub)(ctx, scope, &sum->total, x, &sum->total));
    TRY(value_own(ctx, scope, PHYS_NUMERIC, &sum->total));
done:
    return st;
}

double wide_sum_float(const WideSum *sum)
{
    double total = 0;

    if (sum->nans || (sum->plus_infinities && sum->minus_infinities))
        return NAN;
    if (sum->plus_infinities || sum->minus_infinities)
        return sum->plus_infinities ? INFINITY : -INFINITY;
    for (uint32_t i = sum->parts.count; i > 0; i--)
        total += sum->parts.data[i - 1];
    return total;
}

Status wide_sum_spread(Ctx *ctx, Scope *scope, int64_t count, const WideSum *sum,
                       const WideSum *squares, double *out)
{
    Status st = OK;
    WideSum spread = {0};

    for (uint32_t i = 0; i < squares->parts.count; i++)
        TRY(wide_sum_add_product(ctx, scope, &spread, squares->parts.data[i], (double)count, 1));
    for (uint32_t i = 0; i < sum->parts.count; i++) {
        for (uint32_t k = 0; k < sum->parts.count; k++)
            TRY(wide_sum_add_product(ctx, scope, &spread, sum->parts.data[i], sum->parts.data[k],
                                     -1));
    }
    *out = wide_sum_float(&spread);
done:
    return st;
}

void wide_sum_encode(const WideSum *sum, bool of_floats, StrBuf *out)
{
    Datum total = {.type = sql_type(OID_NUMERIC), .numeric = sum->total};

    bytes_put_u64(out, (uint64_t)sum->nans);
    bytes_put_u64(out, (uint64_t)sum->plus_infinities);
    bytes_put_u64(out, (uint64_t)sum->minus_infinities);
    bytes_put_str(
        out, of_floats ? str_make((const char *)sum->parts.data, sum->parts.count * sizeof(double))
                       : incremental_value_bytes(&total));
}

WideSum *wide_sum_decode(Scope *scope, bool of_floats, ByteReader *in)
{
    WideSum *sum = scope_new(scope, WideSum);

    sum->nans = (int64_t)bytes_take_u64(in);
    sum->plus_infinities = (int64_t)bytes_take_u64(in);
    sum->minus_infinities = (int64_t)bytes_take_u64(in);
    Str bytes = bytes_take_str(in);
    if (!of_floats) {
        Datum total = {.type = sql_type(OID_NUMERIC)};
        in->bad |= !datum_from_flat_bytes(bytes, &total);
        sum->total = total.numeric;
        return sum;
    }
    for (size_t at = 0; at + sizeof(double) <= bytes.len; at += sizeof(double)) {
        double part;
        memcpy(&part, bytes.ptr + at, sizeof part);
        array_push(scope, &sum->parts, part);
    }
    return sum;
}
