// SPDX-License-Identifier: Apache-2.0
//
// Vector algebra for arcs and rings. Products are taken of differences wherever the operands may be
// nearly equal, so that edges of a millimetre keep their precision. See sphere.h.
#include "func/spatial/sphere.h"

#include "func/spatial/nearest.h"
#include "func/spatial/spatial.h"

/* A vector that is so near to a plane lies in it. */
#define PLANE_TOLERANCE 1e-14
/* Beyond SPHERE_TOUCH and rounding, in degrees. */
#define WINDOW_MARGIN   1e-9

static inline Coord combine(Coord a, double factor, Coord b)
{
    return (Coord){a.x + factor * b.x, a.y + factor * b.y, a.z + factor * b.z, 0};
}

static inline double dot(Coord a, Coord b)
{
    return a.x * b.x + a.y * b.y + a.z * b.z;
}

static inline Coord cross(Coord a, Coord b)
{
    return (Coord){a.y * b.z - a.z * b.y, a.z * b.x - a.x * b.z, a.x * b.y - a.y * b.x, 0};
}

/* The zero vector stays as it is. */
static inline Coord unit(Coord a)
{
    double length = sqrt(dot(a, a));

    return length > 0 ? combine((Coord){0}, 1 / length, a) : a;
}

static inline Coord normal_of(Coord a, Coord b)
{
    return unit(cross(a, combine(b, -1, a)));
}

static double angle_between(Coord a, Coord b)
{
    Coord product = cross(a, combine(b, -1, a));

    return atan2(sqrt(dot(product, product)), dot(a, b));
}

/* For a vector in the arc's plane. */
static bool arc_spans(Coord a, Coord b, Coord normal, Coord vector)
{
    return dot(cross(a, vector), normal) > 0 && dot(cross(vector, b), normal) > 0;
}

Coord sphere_vector(Coord place)
{
    double longitude = place.x * RADIANS_PER_DEGREE, latitude = place.y * RADIANS_PER_DEGREE;

    return (Coord){cos(latitude) * cos(longitude), cos(latitude) * sin(longitude), sin(latitude),
                   0};
}

Coord sphere_place(Coord vector)
{
    return (Coord){.x = atan2(vector.y, vector.x) / RADIANS_PER_DEGREE,
                   .y = atan2(vector.z, hypot(vector.x, vector.y)) / RADIANS_PER_DEGREE};
}

static Status convert_path(void *ctx, Figure *path)
{
    for (uint32_t i = 0; i < path->count; i++) {
        path->coords[i] = sphere_vector(path->coords[i]);
        Coord sum = combine(path->coords[i], 1, path->coords[i ? i - 1 : 0]);

        if (dot(sum, sum) < PLANE_TOLERANCE * PLANE_TOLERANCE)
            return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                               "Antipodal (180 degrees long) edge detected!");
    }
    return OK;
}

Status sphere_convert(Ctx *ctx, Figure *figure)
{
    return figure_each_path(figure, convert_path, ctx);
}

double sphere_angle(Coord a, Coord b)
{
    double north = sin((b.y - a.y) * (RADIANS_PER_DEGREE / 2));
    double east = sin((b.x - a.x) * (RADIANS_PER_DEGREE / 2));
    double haversine =
        north * north + cos(a.y * RADIANS_PER_DEGREE) * cos(b.y * RADIANS_PER_DEGREE) * east * east;

    /* Near the antipode the arcsine loses half of the digits. */
    return haversine < 0.5 ? 2 * asin(sqrt(MAX(haversine, 0)))
                           : angle_between(sphere_vector(a), sphere_vector(b));
}

// --- the metric ---------------------------------------------------------------------------------

static double sphere_to_edge(Coord point, Coord a, Coord b, Coord *nearest)
{
    Coord normal = normal_of(a, b), foot = combine(point, -dot(point, normal), normal);
    Coord to_a = combine(a, -1, point), to_b = combine(b, -1, point);

    if (arc_spans(a, b, normal, foot))
        *nearest = unit(foot);
    else
        *nearest = dot(to_a, to_a) <= dot(to_b, to_b) ? a : b;
    return angle_between(point, *nearest);
}

static bool straddles(const Coord edge[static 2], Coord normal)
{
    double from = dot(edge[0], normal), to = dot(edge[1], normal);

    return MIN(from, to) < -PLANE_TOLERANCE && MAX(from, to) > PLANE_TOLERANCE;
}

static bool sphere_cross(const Coord first[static 2], const Coord second[static 2], Coord *at)
{
    Coord one = normal_of(first[0], first[1]), other = normal_of(second[0], second[1]);

    if (!straddles(first, other) || !straddles(second, one))
        return false;
    *at = unit(cross(one, other));
    if (dot(*at, combine(first[0], 1, first[1])) < 0)
        *at = combine((Coord){0}, -1, *at);
    return dot(*at, combine(second[0], 1, second[1])) > 0;
}

/* The signed area of the triangle of an edge and the point's antipode. Over a ring, these add up to
   the area of the side that lacks the point. */
static double area_away_from(Coord point, Coord a, Coord b)
{
    Coord to_a = combine(a, -1, point), to_b = combine(b, -1, point);

    return 2 * atan2(-dot(point, cross(to_a, to_b)), dot(to_a, to_b));
}

static bool sphere_ring_holds(const Figure *ring, Coord point)
{
    double area = 0;

    for (uint32_t i = 1; i < ring->count; i++)
        area += area_away_from(point, ring->coords[i - 1], ring->coords[i]);
    return fabs(area) > 2 * M_PI;
}

const Metric sphere_metric = {sphere_to_edge, sphere_cross, sphere_ring_holds};

// --- windows ------------------------------------------------------------------------------------

static void add_path(Extent *window, const Figure *path, bool is_shell)
{
    double areas[2] = {0}; /* away from the south pole, and from the north pole */
    Coord a, b = {0};

    for (uint32_t i = 0; i < path->count; i++) {
        extent_add(window, path->coords[i]);
        if (path->count == 1)
            return;
        a = b;
        b = sphere_vector(path->coords[i]);
        if (i == 0)
            continue;
        if (fabs(path->coords[i].x - path->coords[i - 1].x) >= 180) {
            window->low.x = -180;
            window->high.x = 180;
        }
        Coord normal = normal_of(a, b);
        for (int north = 0; north < 2; north++) {
            Coord pole = {.z = north ? 1 : -1}, top = combine(pole, -dot(pole, normal), normal);

            if (arc_spans(a, b, normal, top))
                extent_add(window, (Coord){.x = path->coords[i].x, .y = sphere_place(top).y});
            areas[north] += area_away_from(pole, a, b);
        }
    }
    for (int north = 0; is_shell && north < 2; north++) {
        if (fabs(areas[north]) > 2 * M_PI)
            extent_add(window, (Coord){.y = north ? 90 : -90});
    }
}

static void add_figure(Extent *window, const Figure *figure, bool is_shell)
{
    if (figure_has_coords(figure))
        add_path(window, figure, is_shell);
    for (uint32_t i = 0; !figure_has_coords(figure) && i < figure->count; i++)
        add_figure(window, &figure->parts[i], figure->kind == FIGURE_POLYGON && i == 0);
}

Extent sphere_window(const Figure *figure)
{
    Extent window = EXTENT_EMPTY;

    add_figure(&window, figure, false);
    if (window.low.y <= WINDOW_MARGIN - 90 || window.high.y >= 90 - WINDOW_MARGIN) {
        window.low.x = -180;
        window.high.x = 180;
    }
    return window;
}

void sphere_widen(Extent *window, double degrees)
{
    double latitude = MAX(-window->low.y, window->high.y), across = 360;

    degrees += WINDOW_MARGIN;
    if (latitude + degrees < 90)
        across =
            asin(MIN(sin(degrees * RADIANS_PER_DEGREE) / cos(latitude * RADIANS_PER_DEGREE), 1)) /
            RADIANS_PER_DEGREE;
    window->low = (Coord){.x = window->low.x - across, .y = MAX(window->low.y - degrees, -90)};
    window->high = (Coord){.x = window->high.x + across, .y = MIN(window->high.y + degrees, 90)};
    if (window->high.x - window->low.x >= 360) {
        window->low.x = -180;
        window->high.x = 180;
    }
}

double sphere_window_degrees(const Extent *window, Coord place)
{
    double west = MAX(window->low.x, -180), east = MIN(window->high.x, 180);
    double south = MAX(window->low.y, -90), north = MIN(window->high.y, 90);

    if (west > east || window->low.y > 90 || window->high.y < -90) /* it has no places */
        return 360;
    if (place.x >= west && place.x <= east)
        return MAX(MAX(south - place.y, place.y - north), 0);
    /* The nearest point lies on the nearer meridian: at an end, or at the foot of the place. */
    double gap = MIN(fabs(remainder(place.x - west, 360)), fabs(remainder(place.x - east, 360)));
    Coord from = {.x = gap, .y = place.y}, vector = sphere_vector(from);
    double foot = atan2(vector.z, vector.x) / RADIANS_PER_DEGREE;

    if (gap < 90)
        return sphere_angle(from, (Coord){.y = MIN(MAX(foot, south), north)}) / RADIANS_PER_DEGREE;
    return MIN(sphere_angle(from, (Coord){.y = south}), sphere_angle(from, (Coord){.y = north})) /
           RADIANS_PER_DEGREE;
}

/* The farthest point is the one nearest to the antipode. */
double sphere_window_reach_degrees(const Extent *window, Coord place)
{
    if (coord_equal_2d(window->low, window->high))
        return sphere_angle(place, window->low) / RADIANS_PER_DEGREE;
    Coord antipode = {.x = remainder(place.x + 180, 360), .y = -place.y};

    return 180 - sphere_window_degrees(window, antipode) + WINDOW_MARGIN;
}

// --- covering -----------------------------------------------------------------------------------

typedef struct Covering {
    Ctx *ctx;
    const Figure *cover;
    const Coord *edge; /* of the covered figure */
    bool holds;
} Covering;

static Status check_point(Covering *c, Coord vector)
{
    Nearest nearest;
    Status st =
        figure_nearest(c->ctx, &sphere_metric, c->cover,
                       &(Figure){FIGURE_POINT, 1, 1, .coords = &vector}, SPHERE_TOUCH, &nearest);

    c->holds &= nearest.distance <= SPHERE_TOUCH;
    return st;
}

static Status check_crossings(void *arg, Figure *polygon)
{
    Covering *c = arg;
    Coord at;

    for (uint32_t i = 0; polygon->kind == FIGURE_POLYGON && i < polygon->count; i++) {
        for (uint32_t k = 1; k < polygon->parts[i].count; k++)
            c->holds &= !sphere_cross(c->edge, &polygon->parts[i].coords[k - 1], &at);
    }
    return OK;
}

static Status check_path(void *arg, Figure *path)
{
    Status st = OK;
    Covering *c = arg;

    for (uint32_t i = 0; i < path->count && c->holds; i++) {
        TRY(check_point(c, path->coords[i]));
        if (i == 0)
            continue;
        c->edge = &path->coords[i - 1];
        TRY(check_point(c, unit(combine(c->edge[0], 1, c->edge[1]))));
        TRY(figure_each_simple((Figure *)c->cover, check_crossings, c));
    }
done:
    return st;
}

/* Here the roles are swapped: no hole of the cover may lie within the covered figure. */
static Status check_holes(void *arg, Figure *polygon)
{
    Status st = OK;
    Covering *c = arg;

    for (uint32_t i = 1; polygon->kind == FIGURE_POLYGON && i < polygon->count && st == OK; i++) {
        Covering inner = {c->ctx, c->cover, NULL, polygon->parts[i].count > 0};
        Coord centre = {0};

        for (uint32_t k = 1; k < polygon->parts[i].count; k++)
            centre = combine(centre, 1, polygon->parts[i].coords[k]);
        inner.holds &= sphere_ring_holds(&polygon->parts[i], unit(centre));
        st = check_point(&inner, unit(centre));
        c->holds &= !inner.holds;
    }
    return st;
}

Status sphere_covers(Ctx *ctx, const Figure *a, const Figure *b, bool *out)
{
    Covering paths = {ctx, a, NULL,
                      !figure_is_empty(b) && figure_dimension(a) >= figure_dimension(b)};
    Covering holes = {ctx, b, NULL, true};
    Status st = figure_each_path((Figure *)b, check_path, &paths);

    if (st == OK && paths.holds && figure_dimension(b) == 2)
        st = figure_each_simple((Figure *)a, check_holes, &holes);
    *out = paths.holds && holes.holds;
    return st;
}

// --- centroids ----------------------------------------------------------------------------------

/* The integral of the position over a point, a line, or the inside of a ring. */
static Coord moment_of(const Figure *path, bool is_ring)
{
    Coord sum = path->kind == FIGURE_POINT && path->count ? path->coords[0] : (Coord){0};

    for (uint32_t i = 1; i < path->count; i++) {
        Coord a = path->coords[i - 1], b = path->coords[i], first = path->coords[0];
        Coord to_a = combine(a, -1, first), to_b = combine(b, -1, first);
        double angle = angle_between(a, b);

        if (!is_ring) {
            sum = combine(sum, 2 * sin(angle / 2), unit(combine(a, 1, b)));
            continue;
        }
        /* A fan of triangles, each weighted by its signed area. */
        double area =
            atan2(dot(first, cross(to_a, to_b)), 1 + dot(first, a) + dot(first, b) + dot(a, b));
        sum = combine(sum, area, unit(combine(combine(first, 1, a), 1, b)));
    }
    if (is_ring && path->count && dot(sum, path->coords[0]) < 0)
        return combine((Coord){0}, -1, sum);
    return sum;
}

static void add_moments(const Figure *figure, int dimension, Coord *sum)
{
    if (!figure_is_collection(figure) && figure_dimension(figure) != dimension)
        return;
    if (figure_has_coords(figure))
        *sum = combine(*sum, 1, moment_of(figure, false));
    for (uint32_t i = 0; !figure_has_coords(figure) && i < figure->count; i++) {
        if (figure->kind == FIGURE_POLYGON)
            *sum = combine(*sum, i ? -1 : 1, moment_of(&figure->parts[i], true));
        else
            add_moments(&figure->parts[i], dimension, sum);
    }
}

Coord sphere_centroid(const Figure *figure)
{
    Coord sum = {0};

    add_moments(figure, figure_dimension(figure), &sum);
    return sphere_place(sum);
}
