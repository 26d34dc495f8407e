// SPDX-License-Identifier: Apache-2.0
//
// Functions and operators of point. Products and quotients treat points as complex numbers.
// See datum_kernel.h.
#include "func/datum_kernel.h"
#include "types/geometry/shape.h"

#include <math.h>

static bool is_finite(Point p)
{
    return isfinite(p.x) && isfinite(p.y);
}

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

DATUM_KERNEL(func_point_arithmetic)
{
    Point a = point_unpack(datum_str(&arg[0])), b = point_unpack(datum_str(&arg[1])), result;
    double norm = b.x * b.x + b.y * b.y;

    switch (call->func->variant) {
    case '+': result = (Point){a.x + b.x, a.y + b.y}; break;
    case '-': result = (Point){a.x - b.x, a.y - b.y}; break;
    case '*': result = (Point){a.x * b.x - a.y * b.y, a.x * b.y + a.y * b.x}; break;
    default:
        if (norm == 0)
            return error_raise(call->ctx, E_DIVISION_BY_ZERO, "division by zero");
        result = (Point){(a.x * b.x + a.y * b.y) / norm, (a.y * b.x - a.x * b.y) / norm};
    }
    if (is_finite(a) && is_finite(b) && !is_finite(result))
        return error_raise(call->ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: overflow");
    return point_pack(call->ctx, call->scope, result, out);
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
