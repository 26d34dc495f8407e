// SPDX-License-Identifier: Apache-2.0
//
// Intersections, nearest points and containment in the plane, with PostgreSQL's tolerance. The
// functions over shapes charge their work to `ctx`, and stop early once it has an error. Any
// thread.
#ifndef DBASPOT_FUNC_GEOMETRY_PLANE_H
#define DBASPOT_FUNC_GEOMETRY_PLANE_H

#include "types/geometry/shape.h"

typedef struct Segment {
    Point from, to;
} Segment;

/* A point of the first operand, and its distance from the second. */
typedef struct Nearest {
    Point point;
    double distance;
} Nearest;

static inline Segment shape_segment(const Shape *lseg)
{
    return (Segment){shape_point(lseg, 0), shape_point(lseg, 1)};
}

static inline Line shape_line(const Shape *line)
{
    return (Line){shape_number(line, 0), shape_number(line, 1), shape_number(line, 2)};
}

/* The edges of a box, lseg, path or polygon. */
uint32_t shape_edges_count(const Shape *shape);
Segment shape_edge(const Shape *shape, uint32_t at);

/* The slope of a line at right angles to the segment. */
double segment_normal(Segment segment);
double line_slope(Line line);
bool line_has_point(Line line, Point point);
bool segment_has_point(Segment segment, Point point);
bool box_has_point(Box box, Point point);
bool boxes_overlap(Box a, Box b);
bool box_has_box(Box outer, Box inner);

/* Each is false for parallel operands, even if they coincide. */
bool lines_cross(Line a, Line b, Point *out);
bool segment_crosses_line(Segment segment, Line line, Point *out);
bool segments_cross(Segment a, Segment b, Point *out);

Nearest line_nearest_point(Line line, Point point);
Nearest segment_nearest_line(Segment segment, Line line);
Nearest segment_nearest_point(Segment segment, Point point);
Nearest segment_nearest_segment(Segment segment, Segment other);
bool box_meets_segment(const Shape *box, Segment segment);
/* Among the edges of the first shape; the second is a point or has edges. The distance is NaN if
   there is no edge. */
Nearest edges_nearest(Ctx *ctx, const Shape *shape, const Shape *other);
bool edges_cross(Ctx *ctx, const Shape *a, const Shape *b);

/* Of a polygon or closed path, with its border. */
bool polygon_has_point(Ctx *ctx, const Shape *polygon, Point point);
bool polygon_has_polygon(Ctx *ctx, const Shape *outer, const Shape *inner);
bool polygons_overlap(Ctx *ctx, const Shape *a, const Shape *b);
/* The same points in the same cyclic order, or in its reverse. */
bool polygons_are_same(Ctx *ctx, const Shape *a, const Shape *b);

#endif
