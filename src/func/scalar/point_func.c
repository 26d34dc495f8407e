// SPDX-License-Identifier: Apache-2.0
//
// Functions and operators of point. Products and quotients treat points as complex numbers.
// See datum_kernel.h.
#include "func/datum_kernel.h"
#include "types/geometry/shape.h"

#include <math.h>

DATUM_KERNEL(func_point_construct)
{
    return point_pack(call->ctx, call->scope, (Point){arg[0].float64, arg[1].float64}, out);
}

DATUM_KERNEL(func_point_coordinate)
{
    Point point = point_unpack(datum_str(arg));

    out->float64 = arg[1].int32 ? point.y : point.x;
    out->is_null = (uint32_t)arg[1].int32 > 1;
    return OK;
}

KERNEL_ROWS(func_point_distance, {
    Point a = point_unpack(KERNEL_STR(0)), b = point_unpack(KERNEL_STR(1));
    KERNEL_RESULT(double) = hypot(a.x - b.x, a.y - b.y);
})

KERNEL_ROWS(func_point_slope, {
    Point a = point_unpack(KERNEL_STR(0)), b = point_unpack(KERNEL_STR(1));
    KERNEL_RESULT(double) = point_slope(a, b);
})

DATUM_KERNEL(func_point_position)
{
    Point a = point_unpack(datum_str(&arg[0])), b = point_unpack(datum_str(&arg[1]));

    switch (call->func->variant) {
    case POINT_LEFT: out->boolean = a.x + SHAPE_EPSILON < b.x; break;
    case POINT_RIGHT: out->boolean = b.x + SHAPE_EPSILON < a.x; break;
    case POINT_BELOW: out->boolean = a.y + SHAPE_EPSILON < b.y; break;
    case POINT_ABOVE: out->boolean = b.y + SHAPE_EPSILON < a.y; break;
    case POINT_VERT: out->boolean = shape_is_near(a.x, b.x); break;
    case POINT_HORIZ: out->boolean = shape_is_near(a.y, b.y); break;
    default: out->boolean = points_are_near(a, b) == (call->func->variant == POINT_EQ);
    }
    return OK;
}

/* One step of a calculation, with the checks of double precision. `*st` keeps the first error. */
static double step(Ctx *ctx, double a, char op, double b, Status *st)
{
    double result = op == '+' ? a + b : op == '-' ? a - b : op == '*' ? a * b : a / b;
    bool is_product = op == '*' || op == '/';

    if (*st != OK)
        return result;
    if (op == '/' && b == 0 && !isnan(a))
        *st = error_raise(ctx, E_DIVISION_BY_ZERO, "division by zero");
    else if (isinf(result) && !isinf(a) && !isinf(b))
        *st = error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: overflow");
    else if (is_product && result == 0 && a != 0 && b != 0 && !isinf(b))
        *st = error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: underflow");
    return result;
}

static Point product(Ctx *ctx, Point a, Point b, Status *st)
{
    double xx = step(ctx, a.x, '*', b.x, st), yy = step(ctx, a.y, '*', b.y, st);
    double xy = step(ctx, a.x, '*', b.y, st), yx = step(ctx, a.y, '*', b.x, st);

    return (Point){step(ctx, xx, '-', yy, st), step(ctx, xy, '+', yx, st)};
}

DATUM_KERNEL(func_point_arithmetic)
{
    Status st = OK;
    Ctx *ctx = call->ctx;
    Point a = point_unpack(datum_str(&arg[0])), b = point_unpack(datum_str(&arg[1])), result;
    char op = (char)call->func->variant;

    if (op == '+' || op == '-') {
        result = (Point){step(ctx, a.x, op, b.x, &st), step(ctx, a.y, op, b.y, &st)};
    } else if (op == '*') {
        result = product(ctx, a, b, &st);
    } else {
        double xx = step(ctx, b.x, '*', b.x, &st), yy = step(ctx, b.y, '*', b.y, &st);
        double norm = step(ctx, xx, '+', yy, &st);

        result = product(ctx, a, (Point){b.x, -b.y}, &st);
        result = (Point){step(ctx, result.x, '/', norm, &st), step(ctx, result.y, '/', norm, &st)};
    }
    return st == OK ? point_pack(ctx, call->scope, result, out) : st;
}

/* (point, value, subscript). As in PostgreSQL, assigning NULL changes nothing. */
DATUM_KERNEL(func_point_assign)
{
    if (arg[2].is_null)
        return error_raise(call->ctx, E_NULL_VALUE_NOT_ALLOWED,
                           "array subscript in assignment must not be null");
    *out = arg[0];
    if (arg[0].is_null || arg[1].is_null)
        return OK;
    Point point = point_unpack(datum_str(arg));

    if (arg[2].int32 == 0)
        point.x = arg[1].float64;
    else if (arg[2].int32 == 1)
        point.y = arg[1].float64;
    else
        return error_raise(call->ctx, E_ARRAY_SUBSCRIPT, "array subscript out of range");
    return point_pack(call->ctx, call->scope, point, out);
}
