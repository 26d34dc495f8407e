// SPDX-License-Identifier: Apache-2.0
//
// Works from lines to segments, and from segments to the edges of boxes, paths and polygons, which
// it compares pair by pair. See plane.h.
#include "func/geometry/plane.h"

#define EDGE_WORK 16

static bool may_go_on(Ctx *ctx)
{
    return ctx->error.status == OK && ctx_charge(ctx, EDGE_WORK) == OK;
}

uint32_t shape_edges_count(const Shape *shape)
{
    return shape->type == OID_BOX ? 4 : shape->count - !shape->is_closed;
}

Segment shape_edge(const Shape *shape, uint32_t at)
{
    if (shape->type != OID_BOX)
        return (Segment){shape_point(shape, at), shape_point(shape, (at + 1) % shape->count)};
    Point high = shape_point(shape, 0), low = shape_point(shape, 1);

    return (Segment){at % 2 ? high : low, at < 2 ? (Point){low.x, high.y} : (Point){high.x, low.y}};
}

// --- lines and segments -------------------------------------------------------------------------

static Line line_of(Segment segment)
{
    return line_through(segment.from, point_slope(segment.from, segment.to));
}

double segment_normal(Segment segment)
{
    Point a = segment.from, b = segment.to;

    if (shape_is_near(a.x, b.x))
        return 0;
    return shape_is_near(a.y, b.y) ? HUGE_VAL : (a.x - b.x) / (b.y - a.y);
}

double line_slope(Line line)
{
    if (shape_is_zero(line.a))
        return 0;
    return shape_is_zero(line.b) ? HUGE_VAL : line.a / -line.b;
}

bool line_has_point(Line line, Point point)
{
    return shape_is_zero(line.a * point.x + line.b * point.y + line.c);
}

bool segment_has_point(Segment segment, Point point)
{
    return shape_is_near(point_distance(point, segment.from) + point_distance(point, segment.to),
                         point_distance(segment.from, segment.to));
}

bool lines_cross(Line a, Line b, Point *out)
{
    Line first = shape_is_zero(a.b) ? b : a, second = shape_is_zero(a.b) ? a : b;

    if (shape_is_zero(first.b) || shape_is_near(second.a, first.a * (second.b / first.b)))
        return false;
    double x =
        (first.b * second.c - second.b * first.c) / (first.a * second.b - second.a * first.b);

    *out = (Point){x + 0.0, -(first.a * x + first.c) / first.b + 0.0}; /* without -0 */
    return true;
}

bool segment_crosses_line(Segment segment, Line line, Point *out)
{
    if (!lines_cross(line_of(segment), line, out) || !segment_has_point(segment, *out))
        return false;
    if (points_are_near(segment.from, *out))
        *out = segment.from;
    else if (points_are_near(segment.to, *out))
        *out = segment.to;
    return true;
}

bool segments_cross(Segment a, Segment b, Point *out)
{
    return segment_crosses_line(a, line_of(b), out) && segment_has_point(b, *out);
}

Nearest line_nearest_point(Line line, Point point)
{
    double normal = shape_is_zero(line.a) ? HUGE_VAL : line.b / line.a;
    Point foot;

    if (!lines_cross(line_through(point, shape_is_zero(line.b) ? 0 : normal), line, &foot))
        return (Nearest){point, NAN};
    return (Nearest){foot, point_distance(foot, point)};
}

Nearest segment_nearest_line(Segment segment, Line line)
{
    Point crossing;

    if (segment_crosses_line(segment, line, &crossing))
        return (Nearest){crossing, 0};
    double from = line_nearest_point(line, segment.from).distance;
    double to = line_nearest_point(line, segment.to).distance;

    return from < to ? (Nearest){segment.from, from} : (Nearest){segment.to, to};
}

Nearest segment_nearest_point(Segment segment, Point point)
{
    Point foot = segment_nearest_line(segment, line_through(point, segment_normal(segment))).point;

    return (Nearest){foot, point_distance(foot, point)};
}

/* NaN is further than any number. */
static Nearest nearer(Nearest known, Nearest other)
{
    bool is_nearer =
        isnan(known.distance) ? !isnan(other.distance) : other.distance < known.distance;

    return is_nearer ? other : known;
}

Nearest segment_nearest_segment(Segment segment, Segment other)
{
    Point crossing;

    if (segments_cross(segment, other, &crossing))
        return (Nearest){crossing, 0};
    Nearest best = nearer(segment_nearest_point(segment, other.from),
                          segment_nearest_point(segment, other.to));

    best =
        nearer(best, (Nearest){segment.from, segment_nearest_point(other, segment.from).distance});
    return nearer(best, (Nearest){segment.to, segment_nearest_point(other, segment.to).distance});
}

// --- boxes --------------------------------------------------------------------------------------

bool box_has_point(Box box, Point point)
{
    return box.low.x <= point.x && point.x <= box.high.x && box.low.y <= point.y &&
           point.y <= box.high.y;
}

static bool is_at_most(Point a, Point b)
{
    return a.x <= b.x + SHAPE_EPSILON && a.y <= b.y + SHAPE_EPSILON;
}

bool boxes_overlap(Box a, Box b)
{
    return is_at_most(a.low, b.high) && is_at_most(b.low, a.high);
}

bool box_has_box(Box outer, Box inner)
{
    return is_at_most(outer.low, inner.low) && is_at_most(inner.high, outer.high);
}

bool box_meets_segment(const Shape *box, Segment segment)
{
    Box bounds = shape_bounds(box);
    bool found = box_has_point(bounds, segment.from) || box_has_point(bounds, segment.to);
    Point crossing;

    for (uint32_t i = 0; i < shape_edges_count(box); i++)
        found |= segments_cross(shape_edge(box, i), segment, &crossing);
    return found;
}

// --- edges and polygons -------------------------------------------------------------------------

Nearest edges_nearest(Ctx *ctx, const Shape *shape, const Shape *other)
{
    Nearest best = {.distance = NAN};

    for (uint32_t i = 0; i < shape_edges_count(shape) && may_go_on(ctx); i++) {
        Segment edge = shape_edge(shape, i);

        if (other->type == OID_POINT)
            best = nearer(best, segment_nearest_point(edge, shape_point(other, 0)));
        for (uint32_t k = 0; k < shape_edges_count(other) && may_go_on(ctx); k++)
            best = nearer(best, segment_nearest_segment(edge, shape_edge(other, k)));
    }
    return best;
}

bool edges_cross(Ctx *ctx, const Shape *a, const Shape *b)
{
    Point crossing;

    if (!boxes_overlap(shape_bounds(a), shape_bounds(b)))
        return false;
    for (uint32_t i = 0; i < shape_edges_count(a) && may_go_on(ctx); i++) {
        for (uint32_t k = 0; k < shape_edges_count(b) && may_go_on(ctx); k++) {
            if (segments_cross(shape_edge(a, i), shape_edge(b, k), &crossing))
                return true;
        }
    }
    return false;
}

/* Counts how often the border winds around the point. */
bool polygon_has_point(Ctx *ctx, const Shape *polygon, Point point)
{
    int64_t turns = 0;

    for (uint32_t i = 0; i < polygon->count && may_go_on(ctx); i++) {
        Segment edge = shape_edge(polygon, i);
        Point a = {edge.from.x - point.x, edge.from.y - point.y};
        Point b = {edge.to.x - point.x, edge.to.y - point.y};
        double side = a.x * b.y - a.y * b.x;

        if (shape_is_zero(side) && box_has_box(box_between(a, b), (Box){0}))
            return true;
        turns += (a.y <= 0 && b.y > 0 && side > 0) - (a.y > 0 && b.y <= 0 && side < 0);
    }
    return turns != 0;
}

/* The next point after `from` at which the segment meets the polygon's border, or its end. */
static Point next_stop(Ctx *ctx, const Shape *polygon, Segment segment, Point from)
{
    double passed = point_distance(segment.from, from) + SHAPE_EPSILON;
    Point stop = segment.to;

    for (uint32_t i = 0; i < polygon->count && may_go_on(ctx); i++) {
        Point crossing;

        if (!segments_cross(segment, shape_edge(polygon, i), &crossing))
            continue;
        double distance = point_distance(segment.from, crossing);
        if (distance > passed && distance < point_distance(segment.from, stop))
            stop = crossing;
    }
    return stop;
}

/* Between two stops the segment is either inside or outside. It has at most one for each edge. */
static bool polygon_has_segment(Ctx *ctx, const Shape *polygon, Segment segment)
{
    Point from = segment.from;

    if (!polygon_has_point(ctx, polygon, from))
        return false;
    for (uint32_t i = 0; i <= polygon->count && !points_are_near(from, segment.to); i++) {
        Point stop = next_stop(ctx, polygon, segment, from);

        if (!polygon_has_point(ctx, polygon, (Point){(from.x + stop.x) / 2, (from.y + stop.y) / 2}))
            return false;
        from = stop;
    }
    return true;
}

bool polygon_has_polygon(Ctx *ctx, const Shape *outer, const Shape *inner)
{
    bool has = box_has_box(shape_bounds(outer), shape_bounds(inner));

    for (uint32_t i = 0; has && i < inner->count; i++)
        has = polygon_has_segment(ctx, outer, shape_edge(inner, i));
    return has;
}

bool polygons_overlap(Ctx *ctx, const Shape *a, const Shape *b)
{
    return boxes_overlap(shape_bounds(a), shape_bounds(b)) &&
           (edges_cross(ctx, a, b) || polygon_has_point(ctx, b, shape_point(a, 0)) ||
            polygon_has_point(ctx, a, shape_point(b, 0)));
}

bool polygons_are_same(Ctx *ctx, const Shape *a, const Shape *b)
{
    uint32_t count = a->count;

    for (uint32_t start = 0; count == b->count && start < count; start++) {
        bool forward = true, backward = true;

        for (uint32_t i = 0; i < count && (forward || backward) && may_go_on(ctx); i++) {
            Point own = shape_point(a, i);
            forward &= points_are_near(own, shape_point(b, (start + i) % count));
            backward &= points_are_near(own, shape_point(b, (start + count - i) % count));
        }
        if (forward || backward)
            return true;
    }
    return false;
}
