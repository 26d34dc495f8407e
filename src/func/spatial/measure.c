// SPDX-License-Identifier: Apache-2.0
//
// Areas, lengths, directions and positions along lines: in the plane for geometries, and on the
// ellipsoid for geographies. Any thread.
#include "func/spatial/nearest.h"
#include "func/spatial/spatial_int.h"
#include "func/spatial/sphere.h"
#include "types/spatial/proj.h"

typedef struct Measure {
    FuncCall *call;
    const Geodesics *geodesics; /* NULL: the plane */
    int what;
    double sum;
} Measure;

/* The second argument may be a spheroid, or false for a sphere. */
static Status start_measure(FuncCall *call, const Datum *arg, const Geometry *g, Measure *out)
{
    Status st = OK;
    Oid second = call->args_count > 1 ? arg[1].type.oid : OID_INVALID;
    Ellipsoid ellipsoid;

    *out = (Measure){.call = call, .what = call->func->variant};
    if (second == OID_SPHEROID)
        memcpy(&ellipsoid, datum_str(&arg[1]).ptr, sizeof ellipsoid);
    else if (call->func->args[0] == OID_GEOGRAPHY)
        TRY(crs_ellipsoid(call->ctx, g->srid, &ellipsoid));
    else
        return OK;
    if (second == OID_BOOL && !arg[1].boolean)
        ellipsoid = (Ellipsoid){sphere_radius(ellipsoid), 0};
    Geodesics *geodesics = scope_new(call->scope, Geodesics);
    out->geodesics = geodesics;
    TRY(geodesics_init(call->ctx, ellipsoid, geodesics));
done:
    return st;
}

double ring_signed_area(const Figure *ring)
{
    double sum = 0;

    for (uint32_t i = 1; i + 1 < ring->count; i++)
        sum += (ring->coords[i].x - ring->coords[0].x) *
               (ring->coords[i + 1].y - ring->coords[i - 1].y);
    return sum / 2;
}

static Status add_area(void *arg, Figure *figure)
{
    Status st = OK;
    Measure *m = arg;

    for (uint32_t i = 0; figure->kind == FIGURE_POLYGON && i < figure->count; i++) {
        double area = fabs(ring_signed_area(&figure->parts[i]));

        if (m->geodesics)
            TRY(geodesics_area(m->call->ctx, m->call->scope, m->geodesics, &figure->parts[i],
                               &area));
        m->sum += i ? -area : area;
    }
done:
    return st;
}

static double edge_length(const Measure *m, Coord a, Coord b)
{
    double dx = b.x - a.x, dy = b.y - a.y, dz = m->what & MEASURE_3D ? b.z - a.z : 0;

    if (m->geodesics)
        return hypot(geodesics_distance(m->geodesics, a, b, NULL), dz);
    return sqrt(dx * dx + dy * dy + dz * dz);
}

static Status add_path_length(void *arg, Figure *path)
{
    Measure *m = arg;
    double length = 0;

    for (uint32_t i = 1; i < path->count; i++)
        length += edge_length(m, path->coords[i - 1], path->coords[i]);
    m->sum += length;
    return ctx_charge(m->call->ctx, path->count);
}

static Status add_length(void *arg, Figure *figure)
{
    int wanted = figure->kind == FIGURE_POLYGON ? MEASURE_RINGS : MEASURE_LINES;

    return ((Measure *)arg)->what & wanted ? figure_each_path(figure, add_path_length, arg) : OK;
}

/* An area if the variant names nothing else. */
SPATIAL_KERNEL(spatial_measure)
{
    Measure m;
    Status st = start_measure(call, arg, g, &m);

    if (st == OK)
        st = figure_each_simple(&g->root, m.what ? add_length : add_area, &m);
    out->float64 = m.sum;
    return st;
}

// --- directions ---------------------------------------------------------------------------------

SPATIAL_KERNEL(spatial_azimuth)
{
    Measure m;
    Status st = start_measure(call, arg, g, &m);

    if (st != OK)
        return st;
    if (g[0].root.kind != FIGURE_POINT || g[1].root.kind != FIGURE_POINT)
        return SPATIAL_FAIL(call, "Argument must be POINT geometries");
    if (!g[0].root.count || !g[1].root.count ||
        coord_equal_2d(*g[0].root.coords, *g[1].root.coords))
        return kernel_return_null(out);
    Coord from = g[0].root.coords[0], to = g[1].root.coords[0];
    double angle = atan2(to.x - from.x, to.y - from.y);

    if (m.geodesics) {
        geodesics_distance(m.geodesics, from, to, &angle);
        angle *= RADIANS_PER_DEGREE;
    }
    out->float64 = angle < 0 ? angle + 2 * M_PI : angle;
    return OK;
}

SPATIAL_KERNEL(spatial_project)
{
    Measure m;
    Status st = start_measure(call, arg, g, &m);

    if (st != OK)
        return st;
    if (g->root.kind != FIGURE_POINT || g->root.count == 0)
        return SPATIAL_FAIL(call, "ST_Project(geography) is only valid for point inputs");
    return spatial_return_point(call, g,
                                geodesics_project(m.geodesics, g->root.coords[0],
                                                  arg[2].float64 / RADIANS_PER_DEGREE,
                                                  arg[1].float64),
                                out);
}

SPATIAL_KERNEL(spatial_sphere_centroid)
{
    if (figure_is_empty(&g->root))
        return spatial_return_figure(call, g, (Figure){.kind = FIGURE_COLLECTION}, out);
    Status st = sphere_convert(call->ctx, &g->root);

    if (st != OK)
        return st;
    return spatial_return_point(call, &(Geometry){.srid = g->srid}, sphere_centroid(&g->root), out);
}

/* The point of the first geometry that is nearest to the second; with a variant, the line to it. */
SPATIAL_KERNEL(spatial_closest)
{
    Nearest nearest;
    Status st = figure_nearest(call->ctx, &plane_metric, &g[0].root, &g[1].root, 0, &nearest);
    uint32_t count = call->func->variant ? 2 : 1;

    if (st != OK)
        return st;
    if (isinf(nearest.distance))
        return kernel_return_null(out);
    return spatial_return_figure(
        call, &(Geometry){.srid = g->srid},
        (Figure){count == 2 ? FIGURE_LINE : FIGURE_POINT, count, count, .coords = nearest.on}, out);
}

// --- positions along a line ---------------------------------------------------------------------

static Status measure_line(FuncCall *call, Geometry *line, Measure *out)
{
    *out = (Measure){.call = call};
    if (line->root.kind != FIGURE_LINE)
        return SPATIAL_FAIL(call, "the first argument of %s must be a line", call->func->name);
    return add_path_length(out, &line->root);
}

SPATIAL_KERNEL(spatial_line_locate)
{
    const Coord *c = g->root.coords;
    double least = INFINITY, passed = 0, found = 0;
    Coord foot;
    Measure m;
    Status st = measure_line(call, g, &m);

    if (st != OK)
        return st;
    if (g[1].root.kind != FIGURE_POINT)
        return SPATIAL_FAIL(call, "the second argument of %s must be a point", call->func->name);
    if (g[0].root.count == 0 || g[1].root.count == 0)
        return kernel_return_null(out);
    for (uint32_t i = 1; i < g->root.count; i++) {
        double distance = plane_metric.to_edge(g[1].root.coords[0], c[i - 1], c[i], &foot);

        if (distance < least) {
            least = distance;
            found = passed + edge_length(&m, c[i - 1], foot);
        }
        passed += edge_length(&m, c[i - 1], c[i]);
    }
    out->float64 = m.sum > 0 ? MIN(found / m.sum, 1) : 0;
    return OK;
}

/* The point at a share of the length. *next is the first vertex that is not before it. */
static Coord point_along(const Measure *m, const Figure *line, double share, uint32_t *next)
{
    double rest = share * m->sum;

    for (*next = 1; share < 1 && *next < line->count; ++*next) {
        Coord a = line->coords[*next - 1], b = line->coords[*next];
        double length = edge_length(m, a, b), t = length > 0 ? rest / length : 1;

        if (t < 1)
            return (Coord){a.x + t * (b.x - a.x), a.y + t * (b.y - a.y), a.z + t * (b.z - a.z),
                           a.m + t * (b.m - a.m)};
        rest -= length;
    }
    *next = line->count;
    return line->coords[line->count - 1];
}

/* With one share it gives a point, and with two the line between them. */
SPATIAL_KERNEL(spatial_line_part)
{
    Status st = OK;
    double from = arg[1].float64, to = spatial_float_arg(call, arg, 2, from);
    Figure part = {.kind = from == to ? FIGURE_POINT : FIGURE_LINE};
    uint32_t next, end;
    Measure m;

    TRY(measure_line(call, g, &m));
    if (!(0 <= from && from <= to && to <= 1))
        return SPATIAL_FAIL(call, "fractions must lie within [0,1], in ascending order");
    if (g->root.count == 0)
        return kernel_return_null(out);
    TRY(figure_add_coord(call->ctx, call->scope, &part, point_along(&m, &g->root, from, &next)));
    Coord last = point_along(&m, &g->root, to, &end);
    for (; next < end; next++)
        TRY(figure_add_coord(call->ctx, call->scope, &part, g->root.coords[next]));
    if (from < to && (part.count == 1 || !coord_equal_2d(last, part.coords[part.count - 1])))
        TRY(figure_add_coord(call->ctx, call->scope, &part, last));
    TRY(spatial_return_figure(call, g, part, out));
done:
    return st;
}
