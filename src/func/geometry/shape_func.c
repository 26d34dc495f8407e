// SPDX-License-Identifier: Apache-2.0
//
// Constructs, converts, moves and measures geometric values. Each kernel serves all types that have
// the function. See datum_kernel.h.
#include "func/datum_kernel.h"
#include "func/geometry/plane.h"
#include "func/geometry/variants.h"

Status func_point_arithmetic(KERNEL_PARAMS);

DATUM_KERNEL(func_shape_from_points)
{
    Point a = point_unpack(datum_str(&arg[0]));

    if (out->type.oid == OID_CIRCLE)
        return shape_make(call->ctx, call->scope, (double[]){a.x, a.y, arg[1].float64}, 3, out);
    Point b = point_unpack(datum_str(&arg[1]));

    if (out->type.oid == OID_LSEG)
        return shape_make(call->ctx, call->scope, (Point[]){a, b}, 4, out);
    if (out->type.oid == OID_BOX)
        return shape_make(call->ctx, call->scope, (Box[]){box_between(a, b)}, 4, out);
    if (points_are_near(a, b))
        return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE,
                           "invalid line specification: must be two distinct points");
    return shape_make(call->ctx, call->scope, (Line[]){line_through(a, point_slope(a, b))}, 3, out);
}

/* polygon(n, circle) has two arguments. */
DATUM_KERNEL(func_shape_convert)
{
    Shape shape = shape_of(&arg[call->args_count - 1]);

    return shape_convert(call->ctx, call->scope, &shape,
                         call->args_count > 1 ? arg[0].int32 : CIRCLE_CORNERS, out);
}

DATUM_KERNEL(func_bound_box)
{
    Shape first = shape_of(&arg[0]), second = shape_of(&arg[1]);
    Box a = shape_bounds(&first), b = shape_bounds(&second);
    Box both = {box_between(a.high, b.high).high, box_between(b.low, a.low).low};

    return shape_make(call->ctx, call->scope, &both, 4, out);
}

/* Applies the operator of points to each point. A circle's radius grows with the factor. */
DATUM_KERNEL(func_shape_arithmetic)
{
    Status st = OK;
    Shape shape = shape_of(&arg[0]);
    double factor = point_distance(point_unpack(datum_str(&arg[1])), (Point){0});
    Point *points = NULL;

    TRY(shape_new_points(call->ctx, call->scope, shape.count, &points));
    for (uint32_t i = 0; i < shape.count; i++) {
        Str bytes = str_make(shape.bytes + i * sizeof(Point), sizeof(Point));
        Datum moved = {.type = sql_type(OID_POINT)};

        TRY(kernel_apply(call, func_point_arithmetic,
                         (Datum[]){datum_string(OID_POINT, bytes), arg[1]}, 2, &moved));
        points[i] = point_unpack(datum_str(&moved));
    }
    if (shape.type == OID_PATH)
        return shape_make_path(call->ctx, call->scope, points, shape.count, shape.is_closed, out);
    if (shape.type == OID_BOX)
        return shape_make(call->ctx, call->scope, (Box[]){box_between(points[0], points[1])}, 4,
                          out);
    double radius = shape_radius(&shape);

    if (call->func->variant == '*')
        radius *= factor;
    if (call->func->variant == '/')
        radius /= factor;
    TRY(shape_make(call->ctx, call->scope, (double[]){points[0].x, points[0].y, radius}, 3, out));
done:
    return st;
}

static double area_of(const Shape *shape)
{
    Box box = shape_bounds(shape);
    double twice = 0;

    if (shape->type == OID_CIRCLE)
        return shape_radius(shape) * shape_radius(shape) * M_PI;
    if (shape->type == OID_BOX)
        return (box.high.x - box.low.x) * (box.high.y - box.low.y);
    for (uint32_t i = 0; i < shape_edges_count(shape); i++) {
        Segment edge = shape_edge(shape, i);
        twice += edge.from.x * edge.to.y;
        twice -= edge.from.y * edge.to.x;
    }
    return fabs(twice) / 2;
}

/* The closing edge comes first, so that the sum is rounded as in PostgreSQL. */
static double length_of(const Shape *shape)
{
    uint32_t count = shape_edges_count(shape);
    double sum = 0;

    for (uint32_t i = 0; i < count; i++) {
        Segment edge = shape_edge(shape, (i + count - shape->is_closed) % count);
        sum += point_distance(edge.from, edge.to);
    }
    return sum;
}

DATUM_KERNEL(func_shape_measure)
{
    Shape shape = shape_of(arg);
    Box box = shape_bounds(&shape);

    switch (call->func->variant) {
    case SHAPE_AREA:
        out->float64 = area_of(&shape);
        out->is_null = shape.type == OID_PATH && !shape.is_closed;
        break;
    case SHAPE_LENGTH: out->float64 = length_of(&shape); break;
    case SHAPE_WIDTH: out->float64 = box.high.x - box.low.x; break;
    case SHAPE_HEIGHT: out->float64 = box.high.y - box.low.y; break;
    case SHAPE_RADIUS: out->float64 = shape_radius(&shape); break;
    default: out->float64 = 2 * shape_radius(&shape);
    }
    return OK;
}

DATUM_KERNEL(func_shape_points_count)
{
    out->int32 = (int32_t)shape_of(arg).count;
    return OK;
}

/* box[i] and lseg[i] are points, line[i] is a coefficient. */
DATUM_KERNEL(func_shape_subscript)
{
    Shape shape = shape_of(arg);
    uint32_t at = (uint32_t)arg[1].int32;

    if (at >= (shape.type == OID_LINE ? 3 : 2))
        return kernel_return_null(out);
    if (shape.type != OID_LINE)
        return point_pack(call->ctx, call->scope, shape_point(&shape, at), out);
    out->float64 = shape_number(&shape, at);
    return OK;
}

DATUM_KERNEL(func_path_is)
{
    out->boolean = shape_of(arg).is_closed == (call->func->variant == SHAPE_CLOSED);
    return OK;
}

DATUM_KERNEL(func_path_make)
{
    Shape path = shape_of(arg);

    return shape_make_path(call->ctx, call->scope, path.bytes, path.count,
                           call->func->variant == SHAPE_CLOSED, out);
}

DATUM_KERNEL(func_path_concat)
{
    Status st = OK;
    Shape a = shape_of(&arg[0]), b = shape_of(&arg[1]);
    Point *points = NULL;

    if (a.is_closed || b.is_closed)
        return kernel_return_null(out);
    TRY(shape_new_points(call->ctx, call->scope, (size_t)a.count + b.count, &points));
    memcpy(points, a.bytes, a.count * sizeof *points);
    memcpy(points + a.count, b.bytes, b.count * sizeof *points);
    TRY(shape_make_path(call->ctx, call->scope, points, a.count + b.count, false, out));
done:
    return st;
}
