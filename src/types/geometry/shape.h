// SPDX-License-Identifier: Apache-2.0
//
// The geometric types. A value is a sequence of doubles in memory order: the points of a point,
// lseg, polygon or path, a box's upper right and lower left corner, a circle's centre and radius,
// or A, B and C of the line Ax + By + C = 0. A path ends in one more byte, 1 if it is closed. Any
// thread.
#ifndef DBASPOT_TYPES_GEOMETRY_SHAPE_H
#define DBASPOT_TYPES_GEOMETRY_SHAPE_H

#include "types/scalar/point.h"

#include <math.h>

enum {
    OID_LSEG = 601,
    OID_PATH = 602,
    OID_BOX = 603,
    OID_POLYGON = 604,
    OID_LINE = 628,
    OID_CIRCLE = 718,
};

extern const TypeOps shape_ops;

/* PostgreSQL's tolerance in geometric comparisons. */
#define SHAPE_EPSILON 1e-6

static inline bool shape_is_near(double a, double b)
{
    return a == b || fabs(a - b) <= SHAPE_EPSILON;
}

static inline bool shape_is_zero(double a)
{
    return fabs(a) <= SHAPE_EPSILON;
}

/* NaN equals NaN. */
static inline bool shape_is_identical(double a, double b)
{
    return a == b || (isnan(a) && isnan(b));
}

static inline bool points_are_near(Point a, Point b)
{
    if (isnan(a.x) || isnan(a.y))
        return shape_is_identical(a.x, b.x) && shape_is_identical(a.y, b.y);
    return shape_is_near(a.x, b.x) && shape_is_near(a.y, b.y);
}

/* Rounded as in PostgreSQL, which does not call hypot(). */
static inline double shape_hypot(double a, double b)
{
    double longer = fmax(fabs(a), fabs(b)), ratio = fmin(fabs(a), fabs(b)) / longer;

    return isnormal(longer) && !isnan(a + b) ? longer * sqrt(1 + ratio * ratio) : hypot(a, b);
}

static inline double point_distance(Point a, Point b)
{
    return shape_hypot(a.x - b.x, a.y - b.y);
}

typedef struct Box {
    Point high, low;
} Box;

typedef struct Line {
    double a, b, c;
} Line;

/* A value as it is read; it points into the Datum. */
typedef struct Shape {
    Oid type;
    const char *bytes;
    uint32_t count; /* of points */
    bool is_closed; /* its last point is joined to the first */
} Shape;

Shape shape_of(const Datum *value);

static inline double shape_number(const Shape *shape, size_t at)
{
    double number;

    memcpy(&number, shape->bytes + at * sizeof number, sizeof number);
    return number;
}

static inline Point shape_point(const Shape *shape, uint32_t at)
{
    return (Point){shape_number(shape, 2 * (size_t)at), shape_number(shape, 2 * (size_t)at + 1)};
}

static inline double shape_radius(const Shape *circle)
{
    return shape_number(circle, 2);
}

/* REQUIRES: it is no line. */
Box shape_bounds(const Shape *shape);
/* Of a polygon, the mean of its points. */
Point shape_center(const Shape *shape);
Box box_between(Point a, Point b);
/* Vertical if the slope is infinite. */
Line line_through(Point point, double slope);
double point_slope(Point a, Point b);

/* Makes a value of out->type from that many doubles, or a path with `shape_make_path`. */
Status shape_make(Ctx *ctx, Scope *scope, const void *numbers, size_t count, Datum *out);
Status shape_make_path(Ctx *ctx, Scope *scope, const void *points, uint32_t count, bool is_closed,
                       Datum *out);
/* Space for `count` points, within the scope's budget. */
Status shape_new_points(Ctx *ctx, Scope *scope, size_t count, Point **out);
/* The cast to out->type. A circle becomes a polygon of `corners` points. */
Status shape_convert(Ctx *ctx, Scope *scope, const Shape *shape, int32_t corners, Datum *out);
#define CIRCLE_CORNERS 12

#endif
