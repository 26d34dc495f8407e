// SPDX-License-Identifier: Apache-2.0
//
// Two figures touch if a polygon of one holds a point of the other, or if edges cross. Otherwise
// one of the nearest points is a vertex. This file also has the plane's metric. See nearest.h.
#include "func/spatial/nearest.h"

typedef struct Search {
    Ctx *ctx;
    const Metric *metric;
    double enough;
    Nearest best;
} Search;

static void try_vertex(Search *s, int side, Coord vertex, const Coord *edge, uint32_t count)
{
    Coord nearest;
    double distance = s->metric->to_edge(vertex, edge[0], edge[count > 1], &nearest);

    if (distance < s->best.distance) {
        s->best.distance = distance;
        s->best.on[side] = vertex;
        s->best.on[!side] = nearest;
    }
}

static Status compare_paths(Search *s, const Figure *a, const Figure *b)
{
    Status st = OK;
    Coord at;

    for (uint32_t i = 0; i < a->count && s->best.distance > s->enough; i++) {
        TRY(ctx_charge(s->ctx, b->count));
        for (uint32_t k = 0; k < b->count; k++) {
            bool has_a_edge = i + 1 < a->count, has_b_edge = k + 1 < b->count;

            if (has_b_edge || b->count == 1)
                try_vertex(s, 0, a->coords[i], &b->coords[k], b->count);
            if (has_a_edge)
                try_vertex(s, 1, b->coords[k], &a->coords[i], a->count);
            if (has_a_edge && has_b_edge && s->best.distance > 0 &&
                s->metric->cross(&a->coords[i], &b->coords[k], &at))
                s->best = (Nearest){0, {at, at}};
        }
    }
done:
    return st;
}

static bool try_inside(Search *s, const Figure *polygon, const Figure *other)
{
    Coord point = figure_has_coords(other) ? other->coords[0] : other->parts[0].coords[0];

    if (polygon->kind != FIGURE_POLYGON)
        return false;
    for (uint32_t i = 0; i < polygon->count; i++) {
        if (s->metric->ring_holds(&polygon->parts[i], point) != (i == 0))
            return false;
    }
    s->best = (Nearest){0, {point, point}};
    return true;
}

static Status compare(Search *s, const Figure *a, const Figure *b)
{
    Status st = OK;

    if (s->best.distance <= s->enough || figure_is_empty(a) || figure_is_empty(b))
        return OK;
    if (!figure_is_collection(a) && !figure_is_collection(b) &&
        (try_inside(s, a, b) || try_inside(s, b, a)))
        return OK;
    if (figure_has_coords(a) && figure_has_coords(b))
        return compare_paths(s, a, b);
    /* Collections are split before polygons, whose insides count. */
    bool splits_a =
        figure_is_collection(a) || (a->kind == FIGURE_POLYGON && !figure_is_collection(b));

    for (uint32_t i = 0; i < (splits_a ? a : b)->count && st == OK; i++)
        st = splits_a ? compare(s, &a->parts[i], b) : compare(s, a, &b->parts[i]);
    return st;
}

Status figure_nearest(Ctx *ctx, const Metric *metric, const Figure *a, const Figure *b,
                      double enough, Nearest *out)
{
    Search s = {ctx, metric, isinf(enough) ? 0 : enough, {.distance = INFINITY}};
    Status st = compare(&s, a, b);

    *out = s.best;
    return st;
}

// --- the plane ----------------------------------------------------------------------------------

/* Positive if the point lies to the left of the line from a to b. */
static double side_of(Coord a, Coord b, Coord point)
{
    return (b.x - a.x) * (point.y - a.y) - (point.x - a.x) * (b.y - a.y);
}

static double plane_to_edge(Coord point, Coord a, Coord b, Coord *nearest)
{
    double dx = b.x - a.x, dy = b.y - a.y;
    double share =
        dx || dy ? ((point.x - a.x) * dx + (point.y - a.y) * dy) / (dx * dx + dy * dy) : 0;

    if (share <= 0 || share >= 1)
        *nearest = share <= 0 ? a : b;
    else if (side_of(a, b, point) == 0)
        *nearest = point;
    else
        *nearest = (Coord){.x = a.x + share * dx, .y = a.y + share * dy};
    return hypot(point.x - nearest->x, point.y - nearest->y);
}

static bool plane_cross(const Coord first[static 2], const Coord second[static 2], Coord *at)
{
    double from = side_of(second[0], second[1], first[0]),
           to = side_of(second[0], second[1], first[1]);

    if (!(from * to < 0 &&
          side_of(first[0], first[1], second[0]) * side_of(first[0], first[1], second[1]) < 0))
        return false;
    double share = from / (from - to);

    *at = (Coord){.x = first[0].x + share * (first[1].x - first[0].x),
                  .y = first[0].y + share * (first[1].y - first[0].y)};
    return true;
}

static bool plane_ring_holds(const Figure *ring, Coord point)
{
    bool is_inside = false;

    for (uint32_t i = 1; i < ring->count; i++) {
        Coord a = ring->coords[i - 1], b = ring->coords[i];

        if ((a.y > point.y) != (b.y > point.y))
            is_inside ^= (side_of(a, b, point) > 0) == (b.y > a.y);
    }
    return is_inside;
}

const Metric plane_metric = {plane_to_edge, plane_cross, plane_ring_holds};
