// SPDX-License-Identifier: Apache-2.0
//
// The operators between two geometric values: position, comparison, containment, intersection and
// distance. Each kernel serves all combinations of types. See datum_kernel.h.
#include "func/datum_kernel.h"
#include "func/geometry/plane.h"
#include "func/geometry/variants.h"
#include "func/variants.h"

DATUM_KERNEL(func_shape_position)
{
    Shape first = shape_of(&arg[0]), second = shape_of(&arg[1]);
    Box a = shape_bounds(&first), b = shape_bounds(&second);
    double slack = first.type == OID_POLYGON ? 0 : SHAPE_EPSILON;

    switch (call->func->variant) {
    case SHAPE_LEFT: out->boolean = a.high.x + slack < b.low.x; break;
    case SHAPE_NOT_RIGHT: out->boolean = a.high.x <= b.high.x + slack; break;
    case SHAPE_RIGHT: out->boolean = a.low.x > b.high.x + slack; break;
    case SHAPE_NOT_LEFT: out->boolean = a.low.x + slack >= b.low.x; break;
    case SHAPE_BELOW: out->boolean = a.high.y + slack < b.low.y; break;
    case SHAPE_NOT_ABOVE: out->boolean = a.high.y <= b.high.y + slack; break;
    case SHAPE_ABOVE: out->boolean = a.low.y > b.high.y + slack; break;
    case SHAPE_NOT_BELOW: out->boolean = a.low.y + slack >= b.low.y; break;
    case SHAPE_BELOW_OR_TOUCHING: out->boolean = a.high.y <= b.low.y + slack; break;
    default: out->boolean = a.low.y + slack >= b.high.y;
    }
    return OK;
}

// --- comparisons --------------------------------------------------------------------------------

/* What the comparison operators go by. */
static double size_of(const Shape *shape)
{
    Point first = shape_point(shape, 0);

    switch (shape->type) {
    case OID_PATH: return shape->count;
    case OID_CIRCLE: return shape_radius(shape) * shape_radius(shape) * M_PI;
    case OID_LSEG: return point_distance(first, shape_point(shape, 1));
    default: return (first.x - shape_point(shape, 1).x) * (first.y - shape_point(shape, 1).y);
    }
}

DATUM_KERNEL(func_shape_compare)
{
    Shape first = shape_of(&arg[0]), second = shape_of(&arg[1]);
    double a = size_of(&first), b = size_of(&second);

    switch (call->func->variant) {
    case ORDER_LT: out->boolean = a + SHAPE_EPSILON < b; break;
    case ORDER_LE: out->boolean = a <= b + SHAPE_EPSILON; break;
    case ORDER_GT: out->boolean = a > b + SHAPE_EPSILON; break;
    case ORDER_GE: out->boolean = a + SHAPE_EPSILON >= b; break;
    case ORDER_EQ: out->boolean = shape_is_near(a, b); break;
    default: out->boolean = fabs(a - b) > SHAPE_EPSILON;
    }
    return OK;
}

/* By how much the coefficients of `b` must be multiplied, if the lines are parallel. */
static double line_ratio(Line a, Line b)
{
    return shape_is_zero(b.a) ? a.b / b.b : a.a / b.a;
}

static bool are_same(Ctx *ctx, const Shape *a, const Shape *b)
{
    if (a->type == OID_POLYGON)
        return polygons_are_same(ctx, a, b);
    if (a->type == OID_LINE) {
        Line x = shape_line(a), y = shape_line(b);
        double ratio = line_ratio(x, y);
        if (isnan(x.a) || isnan(x.b) || isnan(x.c))
            return shape_is_identical(x.a, y.a) && shape_is_identical(x.b, y.b) &&
                   shape_is_identical(x.c, y.c);
        return shape_is_near(x.a, ratio * y.a) && shape_is_near(x.b, ratio * y.b) &&
               shape_is_near(x.c, ratio * y.c);
    }
    if (!points_are_near(shape_point(a, 0), shape_point(b, 0)))
        return false;
    if (a->type == OID_CIRCLE)
        return shape_is_near(shape_radius(a), shape_radius(b)) ||
               shape_is_identical(shape_radius(a), shape_radius(b));
    return points_are_near(shape_point(a, 1), shape_point(b, 1));
}

DATUM_KERNEL(func_shape_same)
{
    Shape a = shape_of(&arg[0]), b = shape_of(&arg[1]);

    out->boolean = are_same(call->ctx, &a, &b) == (call->func->variant == ORDER_EQ);
    return call->ctx->error.status;
}

static bool lines_are_perpendicular(Line a, Line b)
{
    if (shape_is_zero(a.a) || shape_is_zero(b.b))
        return shape_is_zero(a.a) && shape_is_zero(b.b);
    if (shape_is_zero(b.a) || shape_is_zero(a.b))
        return shape_is_zero(b.a) && shape_is_zero(a.b);
    return shape_is_near(a.a * b.a / (a.b * b.b), -1);
}

DATUM_KERNEL(func_line_direction)
{
    Shape first = shape_of(&arg[0]), last = shape_of(&arg[call->args_count - 1]);
    Line a = shape_line(&first), b = shape_line(&last);

    switch (call->func->variant) {
    case SHAPE_HORIZONTAL: out->boolean = shape_is_zero(a.a); break;
    case SHAPE_VERTICAL: out->boolean = shape_is_zero(a.b); break;
    case SHAPE_PARALLEL: out->boolean = !lines_cross(a, b, &(Point){0}); break;
    default: out->boolean = lines_are_perpendicular(a, b);
    }
    return OK;
}

DATUM_KERNEL(func_segment_direction)
{
    Shape first = shape_of(&arg[0]), last = shape_of(&arg[call->args_count - 1]);
    Segment a = shape_segment(&first), b = shape_segment(&last);
    double slope = point_slope(a.from, a.to);

    switch (call->func->variant) {
    case SHAPE_HORIZONTAL: out->boolean = shape_is_near(a.from.y, a.to.y); break;
    case SHAPE_VERTICAL: out->boolean = shape_is_near(a.from.x, a.to.x); break;
    case SHAPE_PARALLEL: out->boolean = shape_is_near(slope, point_slope(b.from, b.to)); break;
    default: out->boolean = shape_is_near(slope, segment_normal(b));
    }
    return OK;
}

// --- containment and intersection ---------------------------------------------------------------

static bool has_point(Ctx *ctx, const Shape *shape, Point point)
{
    if (shape->type == OID_LINE)
        return line_has_point(shape_line(shape), point);
    if (shape->type == OID_BOX)
        return box_has_point(shape_bounds(shape), point);
    if (shape->type == OID_CIRCLE)
        return point_distance(shape_point(shape, 0), point) <= shape_radius(shape);
    if (shape->is_closed)
        return polygon_has_point(ctx, shape, point);
    for (uint32_t i = 0; i < shape_edges_count(shape); i++) {
        if (segment_has_point(shape_edge(shape, i), point))
            return true;
    }
    return false;
}

static double between_centers(const Shape *a, const Shape *b)
{
    return point_distance(shape_center(a), shape_center(b));
}

static bool contains(Ctx *ctx, const Shape *outer, const Shape *inner)
{
    switch (inner->type) {
    case OID_BOX: return box_has_box(shape_bounds(outer), shape_bounds(inner));
    case OID_POLYGON: return polygon_has_polygon(ctx, outer, inner);
    case OID_CIRCLE:
        return between_centers(outer, inner) <=
               shape_radius(outer) - shape_radius(inner) + SHAPE_EPSILON;
    default: /* a point, or the two ends of a segment */
        return has_point(ctx, outer, shape_point(inner, 0)) &&
               (inner->count == 1 || has_point(ctx, outer, shape_point(inner, 1)));
    }
}

DATUM_KERNEL(func_shape_contains)
{
    bool is_turned = call->func->variant == SHAPE_CONTAINED;
    Shape outer = shape_of(&arg[is_turned]), inner = shape_of(&arg[!is_turned]);

    out->boolean = contains(call->ctx, &outer, &inner);
    return call->ctx->error.status;
}

static bool meets_line(const Shape *shape, Line line)
{
    Point crossing;

    if (shape->type == OID_LINE)
        return lines_cross(shape_line(shape), line, &crossing);
    for (uint32_t i = 0; i < shape_edges_count(shape); i++) {
        if (segment_crosses_line(shape_edge(shape, i), line, &crossing))
            return true;
    }
    return false;
}

static bool meet(Ctx *ctx, const Shape *a, const Shape *b)
{
    if (b->type == OID_LINE)
        return meets_line(a, shape_line(b));
    switch (a->type) {
    case OID_LINE: return meets_line(b, shape_line(a));
    case OID_BOX: return boxes_overlap(shape_bounds(a), shape_bounds(b));
    case OID_POLYGON: return polygons_overlap(ctx, a, b);
    case OID_CIRCLE:
        return between_centers(a, b) <= shape_radius(a) + shape_radius(b) + SHAPE_EPSILON;
    default:
        return b->type == OID_BOX ? box_meets_segment(b, shape_segment(a)) : edges_cross(ctx, a, b);
    }
}

DATUM_KERNEL(func_shapes_meet)
{
    Shape a = shape_of(&arg[0]), b = shape_of(&arg[1]);

    out->boolean = meet(call->ctx, &a, &b);
    return call->ctx->error.status;
}

DATUM_KERNEL(func_shape_intersection)
{
    Shape a = shape_of(&arg[0]), b = shape_of(&arg[1]);
    Point point;

    if (a.type == OID_BOX) {
        Box x = shape_bounds(&a), y = shape_bounds(&b);
        Box both = {box_between(x.high, y.high).low, box_between(x.low, y.low).high};
        return boxes_overlap(x, y) ? shape_make(call->ctx, call->scope, &both, 4, out)
                                   : kernel_return_null(out);
    }
    bool cross = a.type == OID_LINE ? lines_cross(shape_line(&a), shape_line(&b), &point)
                                    : segments_cross(shape_segment(&a), shape_segment(&b), &point);

    return cross ? point_pack(call->ctx, call->scope, point, out) : kernel_return_null(out);
}

// --- distances ----------------------------------------------------------------------------------

/* The point of `shape` that is nearest to `other`, which is a point, a segment or a line. */
static Nearest nearest_to(Ctx *ctx, const Shape *shape, const Shape *other)
{
    Point point = shape_point(other, 0);

    if (other->type == OID_LINE)
        return segment_nearest_line(shape_segment(shape), shape_line(other));
    if (shape->type == OID_LINE)
        return line_nearest_point(shape_line(shape), point);
    if (shape->type == OID_BOX && other->type == OID_LSEG &&
        box_meets_segment(shape, shape_segment(other)))
        return (Nearest){segment_nearest_point(shape_segment(other), shape_center(shape)).point, 0};
    if (other->type == OID_POINT && (shape->type == OID_BOX || shape->type == OID_POLYGON) &&
        has_point(ctx, shape, point))
        return (Nearest){point, 0};
    return edges_nearest(ctx, shape, other);
}

static double slope_of(const Shape *shape)
{
    if (shape->type == OID_LINE)
        return line_slope(shape_line(shape));
    return point_slope(shape_point(shape, 0), shape_point(shape, 1));
}

DATUM_KERNEL(func_shape_closest)
{
    Shape other = shape_of(&arg[0]), shape = shape_of(&arg[1]);

    if (shape.type == OID_LSEG && other.type != OID_POINT && slope_of(&shape) == slope_of(&other))
        return kernel_return_null(out);
    Nearest found = nearest_to(call->ctx, &shape, &other);

    if (call->ctx->error.status != OK)
        return call->ctx->error.status;
    return !isnan(found.distance) ? point_pack(call->ctx, call->scope, found.point, out)
                                  : kernel_return_null(out);
}

static double between_lines(Line a, Line b)
{
    if (lines_cross(a, b, &(Point){0}))
        return 0;
    return fabs(a.c - line_ratio(a, b) * b.c) / shape_hypot(a.a, a.b);
}

static double from_circle(Ctx *ctx, const Shape *circle, const Shape *other)
{
    Shape center = {OID_POINT, circle->bytes, 1, false};
    double radii = shape_radius(circle) + (other->type == OID_CIRCLE ? shape_radius(other) : 0);
    double gap = other->type == OID_POLYGON ? nearest_to(ctx, other, &center).distance
                                            : between_centers(circle, other);

    return gap - radii < 0 ? 0 : gap - radii;
}

/* Operands of a lower rank come second. */
static int rank_of(Oid type)
{
    switch (type) {
    case OID_POINT: return 0;
    case OID_LINE: return 1;
    case OID_LSEG: return 2;
    case OID_CIRCLE: return 4;
    default: return 3;
    }
}

DATUM_KERNEL(func_shape_distance)
{
    bool is_turned = rank_of(arg[0].type.oid) < rank_of(arg[1].type.oid);
    Shape a = shape_of(&arg[is_turned]), b = shape_of(&arg[!is_turned]);

    if (a.type == OID_CIRCLE)
        out->float64 = from_circle(call->ctx, &a, &b);
    else if (b.type == OID_BOX)
        out->float64 = between_centers(&a, &b);
    else if (a.type == OID_LINE && b.type == OID_LINE)
        out->float64 = between_lines(shape_line(&a), shape_line(&b));
    else if (b.type == OID_POLYGON && polygons_overlap(call->ctx, &a, &b))
        out->float64 = 0;
    else if (a.type == OID_PATH && b.type == OID_POINT && shape_edges_count(&a) == 0)
        out->float64 = point_distance(shape_point(&a, 0), shape_point(&b, 0));
    else
        out->float64 = nearest_to(call->ctx, &a, &b).distance;
    out->is_null = b.type == OID_PATH && !(shape_edges_count(&a) && shape_edges_count(&b));
    return call->ctx->error.status;
}
