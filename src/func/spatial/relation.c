// SPDX-License-Identifier: Apache-2.0
//
// The predicates and distances of two geometries or geographies, and the operators on their boxes.
// Points against points and polygons, and disjoint boxes, are decided without GEOS. Any thread.
#include "func/spatial/nearest.h"
#include "func/spatial/operand.h"
#include "func/spatial/spatial_int.h"
#include "func/spatial/sphere.h"
#include "types/spatial/proj.h"

#include <float.h>

/* A geodesic on one of the Earth's ellipsoids differs by less from the arc on its mean sphere. */
#define SPHERE_ERROR_MAX 0.01
/* Geodesic distances are rounded to this many steps a metre, which hides their noise. */
#define STEPS_PER_METRE  1e8

static bool is_geography(const FuncCall *call)
{
    return call->func->args[0] == OID_GEOGRAPHY;
}

static Status prepare_both(Ctx *ctx, Operand pair[static 2])
{
    Status st = operand_prepare(ctx, &pair[0]);

    return st == OK ? operand_prepare(ctx, &pair[1]) : st;
}

static inline Status find_extent(Ctx *ctx, Operand *operand, Extent *out)
{
    if (operand->is_point && !operand->is_spherical) {
        *out = (Extent){operand->point, operand->point};
        return OK;
    }
    Status st = operand_prepare(ctx, operand);

    *out = operand->extent;
    return st;
}

static bool extents_meet(const Extent *a, const Extent *b, double gap)
{
    return a->low.x - b->high.x <= gap && b->low.x - a->high.x <= gap &&
           a->low.y - b->high.y <= gap && b->low.y - a->high.y <= gap;
}

/* Windows also meet across the antimeridian. */
static bool windows_meet(Extent a, const Extent *b, double degrees)
{
    if (extent_is_empty(&a))
        return false;
    sphere_widen(&a, degrees);
    return a.low.y <= b->high.y && b->low.y <= a.high.y &&
           (extents_meet(&a, b, 0) || a.low.x + 360 <= b->high.x || a.high.x - 360 >= b->low.x);
}

// --- boxes --------------------------------------------------------------------------------------

Status spatial_window(Ctx *ctx, Scope *scope, const Datum *value, Extent *out)
{
    Geometry geometry;

    if (value->type.oid != OID_GEOGRAPHY) {
        *out = (value->type.oid == OID_GEOMETRY ? wkb_extent : extent_unpack)(datum_str(value));
        return OK;
    }
    Scope *tree = scope_open(scope, "geography");
    Status st = wkb_read(ctx, tree, datum_str(value), &geometry);

    if (st == OK)
        *out = sphere_window(&geometry.root);
    scope_close(tree);
    return st;
}

/* An empty value gives NULL, since nothing is near it. */
DATUM_KERNEL(spatial_widened_window)
{
    Status st = OK;
    double radius = arg[1].float64;
    Ellipsoid ellipsoid;
    Extent e;

    TRY(spatial_window(call->ctx, call->scope, arg, &e));
    radius = isnan(radius) ? INFINITY : MAX(radius, 0);
    if (!extent_is_empty(&e) && is_geography(call)) {
        TRY(crs_ellipsoid(call->ctx, wkb_header(datum_str(arg)).srid, &ellipsoid));
        sphere_widen(&e, radius * (1 + SPHERE_ERROR_MAX) / sphere_radius(ellipsoid) /
                             RADIANS_PER_DEGREE);
    } else if (!extent_is_empty(&e)) {
        e.low =
            (Coord){.x = fmax(e.low.x - radius, -INFINITY), .y = fmax(e.low.y - radius, -INFINITY)};
        e.high =
            (Coord){.x = fmin(e.high.x + radius, INFINITY), .y = fmin(e.high.y + radius, INFINITY)};
    }
    TRY(extent_pack(call->ctx, call->scope, e, out));
done:
    return st;
}

static inline double float_below(double value)
{
    float rounded = (float)MIN(MAX(value, -FLT_MAX), FLT_MAX);

    return rounded <= value || rounded == -FLT_MAX ? rounded : nextafterf(rounded, -FLT_MAX);
}

/* PostGIS compares boxes of single precision, and applications rely on that for ~=. */
static inline void round_outwards(Extent *e)
{
    e->low.x = float_below(e->low.x);
    e->low.y = float_below(e->low.y);
    e->high.x = -float_below(-e->high.x);
    e->high.y = -float_below(-e->high.y);
}

static bool box_contains(const Extent *a, const Extent *b)
{
    return a->low.x <= b->low.x && a->high.x >= b->high.x && a->low.y <= b->low.y &&
           a->high.y >= b->high.y;
}

static bool boxes_relate(int how, const Extent *a, const Extent *b)
{
    switch (how) {
    case BOX_CONTAINS: return box_contains(a, b);
    case BOX_WITHIN: return box_contains(b, a);
    case BOX_SAME: return box_contains(a, b) && box_contains(b, a);
    case BOX_LEFT: return a->high.x < b->low.x;
    case BOX_OVERLEFT: return a->high.x <= b->high.x;
    case BOX_RIGHT: return a->low.x > b->high.x;
    case BOX_OVERRIGHT: return a->low.x >= b->low.x;
    case BOX_BELOW: return a->high.y < b->low.y;
    case BOX_OVERBELOW: return a->high.y <= b->high.y;
    case BOX_ABOVE: return a->low.y > b->high.y;
    case BOX_OVERABOVE: return a->low.y >= b->low.y;
    default: return extents_meet(a, b, 0);
    }
}

static bool other_axes_meet(const Operand pair[static 2])
{
    const Extent *a = &pair[0].extent, *b = &pair[1].extent;
    bool has_z = pair[0].geometry.has_z && pair[1].geometry.has_z;
    bool has_m = pair[0].geometry.has_m && pair[1].geometry.has_m;

    return (!has_z || (a->low.z <= b->high.z && b->low.z <= a->high.z)) &&
           (!has_m || (a->low.m <= b->high.m && b->low.m <= a->high.m));
}

static Status compare_boxes(FuncCall *call, Operand pair[static 2],
                            const Vector *const *args UNUSED, uint32_t row UNUSED, Datum *out)
{
    Status st = OK;
    int how = call->func->variant;
    Extent a, b;

    TRY(find_extent(call->ctx, &pair[0], &a));
    TRY(find_extent(call->ctx, &pair[1], &b));
    if (extent_is_empty(&a) || extent_is_empty(&b)) {
        out->boolean = how == BOX_SAME && extent_is_empty(&a) && extent_is_empty(&b);
    } else if (is_geography(call)) {
        out->boolean = windows_meet(a, &b, 0);
    } else {
        round_outwards(&a);
        round_outwards(&b);
        out->boolean = boxes_relate(how, &a, &b);
    }
    if (how == BOX_OVERLAPS_ND && out->boolean) {
        TRY(prepare_both(call->ctx, pair));
        out->boolean = other_axes_meet(pair);
    }
done:
    return st;
}

Status spatial_box_relation(KERNEL_PARAMS)
{
    return operand_each_pair(call, args, rows, compare_boxes, is_geography(call), out);
}

// --- predicates ---------------------------------------------------------------------------------

static bool is_polygonal(const Operand *operand)
{
    FigureKind kind = (uint8_t)operand->bytes.ptr[1];

    return kind == FIGURE_POLYGON || kind == FIGURE_MULTIPOLYGON;
}

/* The relation with the operands swapped; RELATIONS_COUNT if GEOS has none. */
static Relation converse_of(Relation relation)
{
    switch (relation) {
    case RELATION_CONTAINS: return RELATION_WITHIN;
    case RELATION_WITHIN: return RELATION_CONTAINS;
    case RELATION_COVERS: return RELATION_COVERED_BY;
    case RELATION_COVERED_BY: return RELATION_COVERS;
    case RELATION_CONTAINS_PROPERLY: return RELATIONS_COUNT;
    default: return relation;
    }
}

/* Of a polygon to a point. */
static bool holds_at(Relation relation, Location location)
{
    switch (relation) {
    case RELATION_INTERSECTS:
    case RELATION_COVERS: return location != LOCATION_OUTSIDE;
    case RELATION_CONTAINS:
    case RELATION_CONTAINS_PROPERLY: return location == LOCATION_INSIDE;
    case RELATION_DISJOINT: return location == LOCATION_OUTSIDE;
    case RELATION_TOUCHES: return location == LOCATION_BOUNDARY;
    default: return false;
    }
}

static Status relate_by_geos(Ctx *ctx, Relation relation, Operand pair[static 2], bool *out)
{
    Status st = OK;
    GeosShape *shapes[2];

    TRY(operand_shape(ctx, &pair[0], &shapes[0]));
    TRY(operand_shape(ctx, &pair[1], &shapes[1]));
    int first = pair[1].uses > pair[0].uses && converse_of(relation) != RELATIONS_COUNT;
    TRY(geos_test(ctx, first ? converse_of(relation) : relation, shapes[first], shapes[!first],
                  pair[first].uses > 1, out));
done:
    return st;
}

static Status relate_in_plane(FuncCall *call, Operand pair[static 2],
                              const Vector *const *args UNUSED, uint32_t row UNUSED, Datum *out)
{
    Status st = OK;
    Relation relation = call->func->variant;
    Location location;
    Extent a, b;

    TRY(spatial_check_srids(call->ctx, pair[0].srid, pair[1].srid));
    for (int k = 0; k < 2; k++) {
        if (!pair[!k].is_point || !is_polygonal(&pair[k]))
            continue;
        TRY(operand_locate(call->ctx, &pair[k], pair[!k].point, &location));
        out->boolean = holds_at(k ? converse_of(relation) : relation, location);
        return OK;
    }
    TRY(find_extent(call->ctx, &pair[0], &a));
    TRY(find_extent(call->ctx, &pair[1], &b));
    if (extent_is_empty(&a) && extent_is_empty(&b) && relation == RELATION_EQUALS)
        out->boolean = true;
    else if (!extents_meet(&a, &b, 0))
        out->boolean = relation == RELATION_DISJOINT;
    else
        TRY(relate_by_geos(call->ctx, relation, pair, &out->boolean));
done:
    return st;
}

static Status relate_on_sphere(FuncCall *call, Operand pair[static 2],
                               const Vector *const *args UNUSED, uint32_t row UNUSED, Datum *out)
{
    Status st = OK;
    int first = call->func->variant == RELATION_COVERED_BY;
    const Figure *a = &pair[first].geometry.root, *b = &pair[!first].geometry.root;
    Nearest nearest;

    TRY(spatial_check_srids(call->ctx, pair[0].srid, pair[1].srid));
    TRY(prepare_both(call->ctx, pair));
    if (!windows_meet(pair[0].extent, &pair[1].extent, 0))
        return OK;
    if (call->func->variant != RELATION_INTERSECTS)
        return sphere_covers(call->ctx, a, b, &out->boolean);
    TRY(figure_nearest(call->ctx, &sphere_metric, a, b, SPHERE_TOUCH, &nearest));
    out->boolean = nearest.distance <= SPHERE_TOUCH;
done:
    return st;
}

Status spatial_relation(KERNEL_PARAMS)
{
    return operand_each_pair(call, args, rows,
                             is_geography(call) ? relate_on_sphere : relate_in_plane,
                             is_geography(call), out);
}

// --- distances ----------------------------------------------------------------------------------

/* On the sphere, the distance is an angle, and the nearest points are places. */
static inline Status find_nearest(Ctx *ctx, Operand pair[static 2], double enough, Nearest *out)
{
    Status st = OK;
    bool is_spherical = pair->is_spherical;
    Coord a = pair[0].point, b = pair[1].point;

    if (pair[0].is_point && pair[1].is_point) {
        *out = (Nearest){is_spherical ? sphere_angle(a, b) : hypot(a.x - b.x, a.y - b.y), {a, b}};
        return OK;
    }
    TRY(prepare_both(ctx, pair));
    TRY(figure_nearest(ctx, is_spherical ? &sphere_metric : &plane_metric, &pair[0].geometry.root,
                       &pair[1].geometry.root, enough, out));
    for (int k = 0; is_spherical && k < 2; k++)
        out->on[k] = sphere_place(out->on[k]);
    if (is_spherical && out->distance < SPHERE_TOUCH / 100)
        out->distance = 0;
done:
    return st;
}

/* As in PostGIS, it is measured between the points that are nearest on the sphere. */
static Status geodesic_length(Ctx *ctx, Ellipsoid ellipsoid, const Nearest *nearest, double *out)
{
    Geodesics geodesics;

    *out = nearest->distance * sphere_radius(ellipsoid);
    if (ellipsoid.flattening == 0 || *out == 0 || isinf(*out))
        return OK;
    Status st = geodesics_init(ctx, ellipsoid, &geodesics);

    if (st == OK)
        *out = geodesics_distance(&geodesics, nearest->on[0], nearest->on[1], NULL);
    return st;
}

/* Argument `at` may be a spheroid, or false for a sphere. */
static Status choose_ellipsoid(FuncCall *call, int32_t srid, const Vector *const *args, uint32_t at,
                               uint32_t row, Ellipsoid *out)
{
    Oid given = at < call->args_count ? args[at]->type.oid : OID_INVALID;

    if (given == OID_SPHEROID) {
        memcpy(out, vector_str(args[at], row).ptr, sizeof *out);
        return OK;
    }
    Status st = crs_ellipsoid(call->ctx, srid, out);

    if (call->func->variant == DISTANCE_ON_SPHERE ||
        (given == OID_BOOL && !vector_at(args[at], uint8_t, row)))
        *out = (Ellipsoid){sphere_radius(*out), 0};
    return st;
}

static Status measure_pair(FuncCall *call, Operand pair[static 2], const Vector *const *args,
                           uint32_t row, Datum *out)
{
    Status st = OK;
    Ellipsoid ellipsoid;
    Nearest nearest;

    TRY(spatial_check_srids(call->ctx, pair[0].srid, pair[1].srid));
    TRY(find_nearest(call->ctx, pair, 0, &nearest));
    out->is_null = isinf(nearest.distance);
    out->float64 = nearest.distance;
    if (!pair->is_spherical)
        return OK;
    TRY(choose_ellipsoid(call, pair->srid, args, 2, row, &ellipsoid));
    TRY(geodesic_length(call->ctx, ellipsoid, &nearest, &out->float64));
    out->float64 = round(out->float64 * STEPS_PER_METRE) / STEPS_PER_METRE;
done:
    return st;
}

Status spatial_distance(KERNEL_PARAMS)
{
    return operand_each_pair(call, args, rows, measure_pair,
                             is_geography(call) || call->func->variant != DISTANCE_DEFAULT, out);
}

static Status within_in_plane(FuncCall *call, Operand pair[static 2], const Vector *const *args,
                              uint32_t row, Datum *out)
{
    Status st = OK;
    double radius = vector_at(args[2], double, row);
    Nearest nearest;
    Extent a, b;

    TRY(spatial_check_srids(call->ctx, pair[0].srid, pair[1].srid));
    if (radius < 0)
        return SPATIAL_FAIL(call, "Tolerance cannot be less than zero");
    TRY(find_extent(call->ctx, &pair[0], &a));
    TRY(find_extent(call->ctx, &pair[1], &b));
    if (!extents_meet(&a, &b, radius))
        return OK;
    TRY(find_nearest(call->ctx, pair, radius, &nearest));
    out->boolean = isfinite(nearest.distance) && nearest.distance <= radius;
done:
    return st;
}

/* The sphere decides, unless the distance is near the radius. */
static Status within_on_sphere(FuncCall *call, Operand pair[static 2], const Vector *const *args,
                               uint32_t row, Datum *out)
{
    Status st = OK;
    double radius = vector_at(args[2], double, row), length;
    Ellipsoid ellipsoid;
    Nearest nearest;

    TRY(spatial_check_srids(call->ctx, pair[0].srid, pair[1].srid));
    TRY(choose_ellipsoid(call, pair->srid, args, 3, row, &ellipsoid));
    double angle = radius / sphere_radius(ellipsoid);
    double surely = angle * (1 - SPHERE_ERROR_MAX), possibly = angle * (1 + SPHERE_ERROR_MAX);
    if (pair[0].is_point && pair[1].is_point &&
        fabs(pair[0].point.y - pair[1].point.y) * RADIANS_PER_DEGREE > possibly)
        return OK;
    TRY(find_nearest(call->ctx, pair, MAX(surely, 0), &nearest));
    if (isinf(nearest.distance) || nearest.distance > possibly)
        return OK;
    out->boolean = nearest.distance <= surely;
    if (!out->boolean) {
        TRY(geodesic_length(call->ctx, ellipsoid, &nearest, &length));
        out->boolean = length <= radius;
    }
done:
    return st;
}

Status spatial_dwithin(KERNEL_PARAMS)
{
    return operand_each_pair(call, args, rows,
                             is_geography(call) ? within_on_sphere : within_in_plane,
                             is_geography(call), out);
}
