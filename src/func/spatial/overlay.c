// SPDX-License-Identifier: Apache-2.0
//
// The functions that GEOS computes: overlays, buffers, hulls, validity and DE-9IM matrices. GEOS
// works in the plane, so geographies pass through a projection around their centre. Any thread.
#include "func/spatial/geos.h"
#include "func/spatial/spatial_int.h"
#include "func/spatial/sphere.h"
#include "types/float.h"
#include "types/spatial/proj.h"

#include <float.h>

#define QUARTER_SEGMENTS_MAX 10000
#define CIRCLE_SEGMENTS      48
#define MATRIX_LENGTH        9
/* About what GEOS needs for a point of a buffer's outline. */
#define BUFFER_POINT_BYTES   32

// --- geographies --------------------------------------------------------------------------------

/* The azimuthal equidistant projection, in metres. */
typedef struct LocalPlane {
    Ctx *ctx;
    Geodesics geodesics;
    Coord centre;
} LocalPlane;

static Status project_path(void *arg, Figure *path)
{
    const LocalPlane *plane = arg;

    for (Coord *c = path->coords; c < path->coords + path->count; c++) {
        double azimuth,
            distance = geodesics_distance(&plane->geodesics, plane->centre, *c, &azimuth);

        c->x = distance * sin(azimuth * RADIANS_PER_DEGREE);
        c->y = distance * cos(azimuth * RADIANS_PER_DEGREE);
    }
    return ctx_charge(plane->ctx, path->count);
}

static Status unproject_path(void *arg, Figure *path)
{
    const LocalPlane *plane = arg;

    for (Coord *c = path->coords; c < path->coords + path->count; c++) {
        Coord place = geodesics_project(&plane->geodesics, plane->centre,
                                        atan2(c->x, c->y) / RADIANS_PER_DEGREE, hypot(c->x, c->y));

        c->x = place.x;
        c->y = place.y;
    }
    return ctx_charge(plane->ctx, path->count);
}

static Status add_vectors(void *arg, Figure *path)
{
    Coord *sum = arg;

    for (uint32_t i = 0; i < path->count; i++) {
        Coord vector = sphere_vector(path->coords[i]);

        *sum = (Coord){sum->x + vector.x, sum->y + vector.y, sum->z + vector.z, 0};
    }
    return OK;
}

/* The result replaces g[0]; g[1] is the second operand, if the request has one. */
static Status construct(FuncCall *call, GeosRequest *request, Geometry *g, Datum *out)
{
    Status st = OK;
    bool is_geography = out->type.oid == OID_GEOGRAPHY;
    LocalPlane plane = {.ctx = call->ctx};
    Ellipsoid ellipsoid;

    if (is_geography) {
        TRY(crs_ellipsoid(call->ctx, g->srid, &ellipsoid));
        TRY(geodesics_init(call->ctx, ellipsoid, &plane.geodesics));
        TRY(figure_each_path(&g->root, add_vectors, &plane.centre));
        plane.centre = sphere_place(plane.centre);
        for (int k = 0; k <= (request->other != NULL); k++)
            TRY(figure_each_path(&g[k].root, project_path, &plane));
    }
    TRY(geos_construct(call->ctx, call->scope, request, g));
    if (is_geography)
        TRY(figure_each_path(&g->root, unproject_path, &plane));
    TRY(spatial_return(call, g, out));
done:
    return st;
}

// --- constructions ------------------------------------------------------------------------------

/* Which operand is the result, given that one of them is empty. */
static int result_with_empty(GeosOp op, const Geometry *g)
{
    if (op == GEOS_DIFFERENCE)
        return 0;
    if (op == GEOS_UNION)
        return figure_is_empty(&g[0].root);
    return figure_is_empty(&g[1].root) == (op == GEOS_INTERSECTION);
}

SPATIAL_KERNEL(spatial_overlay)
{
    GeosRequest request = {.op = call->func->variant, .other = &g[1]};

    if (figure_is_empty(&g[0].root) || figure_is_empty(&g[1].root))
        return spatial_return(call, &g[result_with_empty(request.op, g)], out);
    return construct(call, &request, g, out);
}

/* GEOS cannot read short or open rings, so ST_MakeValid completes them first. */
static Status complete_paths(FuncCall *call, Figure *figure, bool is_ring)
{
    Status st = OK;

    for (uint32_t i = 0; !figure_has_coords(figure) && i < figure->count; i++)
        TRY(complete_paths(call, &figure->parts[i], figure->kind == FIGURE_POLYGON));
    if (figure->kind != FIGURE_LINE || figure->count == 0)
        return OK;
    if (is_ring && !coord_equal_2d(figure->coords[0], figure->coords[figure->count - 1]))
        TRY(figure_add_coord(call->ctx, call->scope, figure, figure->coords[0]));
    while (figure->count < (is_ring ? 4u : 2u))
        TRY(figure_add_coord(call->ctx, call->scope, figure, figure->coords[0]));
done:
    return st;
}

SPATIAL_KERNEL(spatial_derive)
{
    Status st = OK;
    GeosRequest request = {.op = call->func->variant,
                           .distance = spatial_float_arg(call, arg, 1, 0)};
    bool gives_point = request.op == GEOS_CENTROID || request.op == GEOS_POINT_ON_SURFACE;
    bool was_collection = figure_is_collection(&g->root);

    if (figure_is_empty(&g->root))
        return spatial_return_figure(call, g,
                                     gives_point ? (Figure){.kind = FIGURE_POINT} : g->root, out);
    if (request.op != GEOS_MAKE_VALID)
        return construct(call, &request, g, out);
    TRY(complete_paths(call, &g->root, false));
    TRY(geos_construct(call->ctx, call->scope, &request, g));
    Figure part = g->root;
    if (was_collection && !figure_is_collection(&part)) /* so that it still fits its column */
        g->root = (Figure){figure_multi_kind(part.kind), 1, 1, .parts = &part};
    TRY(spatial_return(call, g, out));
done:
    return st;
}

/* The place of the value among the choices, from 1; 0 if it is none of them. */
static int choose_style(Str value, const char *second, const char *also_second, const char *third)
{
    if (str_is(value, "round"))
        return 1;
    if (str_is(value, second) || str_is(value, also_second))
        return 2;
    return str_is(value, third) ? 3 : 0;
}

static bool set_buffer_option(GeosRequest *r, Str key, Str value)
{
    double number;

    if (str_is(key, "endcap"))
        return (r->cap = choose_style(value, "flat", "butt", "square")) != 0;
    if (str_is(key, "join"))
        return (r->join = choose_style(value, "mitre", "miter", "bevel")) != 0;
    if (float_parse(value, &number) != FLOAT_OK || !(fabs(number) <= INT32_MAX))
        return false;
    if (str_is(key, "quad_segs"))
        r->quarter_segments = (int)number;
    else if (str_is(key, "mitre_limit") || str_is(key, "miter_limit"))
        r->mitre_limit = number;
    else
        return false;
    return true;
}

static Status parse_buffer_options(FuncCall *call, const char *text, GeosRequest *request)
{
    for (text += strspn(text, " "); *text; text += strspn(text, " ")) {
        size_t length = strcspn(text, " "), key = strcspn(text, "= ");

        if (key == length || !set_buffer_option(request, str_make(text, key),
                                                str_make(text + key + 1, length - key - 1)))
            return SPATIAL_FAIL(call, "Invalid buffer parameter: %.*s", (int)length, text);
        text += length;
    }
    return OK;
}

SPATIAL_KERNEL(spatial_buffer)
{
    Status st = OK;
    GeosRequest request = {.op = GEOS_BUFFER,
                           .distance = arg[1].float64,
                           .quarter_segments = 8,
                           .cap = 1,
                           .join = 1,
                           .mitre_limit = 5};

    if (call->args_count > 2 && arg[2].type.oid == OID_INT4)
        request.quarter_segments = arg[2].int32;
    else if (call->args_count > 2)
        TRY(parse_buffer_options(call, str_to_c(call->scope, datum_str(&arg[2])), &request));
    if (!(fabs(request.distance) <= FLT_MAX))
        return SPATIAL_FAIL(call, "the distance of a buffer is out of range");
    if (request.quarter_segments > QUARTER_SEGMENTS_MAX)
        return SPATIAL_FAIL(call, "quad_segs must not exceed %d", QUARTER_SEGMENTS_MAX);
    request.quarter_segments = MAX(request.quarter_segments, 1);
    TRY(scope_charge(call->ctx, call->scope,
                     (size_t)figure_count_coords(&g->root) * request.quarter_segments *
                         BUFFER_POINT_BYTES));
    TRY(ctx_charge(call->ctx, (uint64_t)figure_count_coords(&g->root) * request.quarter_segments *
                                  BUFFER_POINT_BYTES));
    g->has_z = false;
    TRY(construct(call, &request, g, out));
done:
    return st;
}

/* The polygon lies around the circle, so that it holds the whole geometry. */
SPATIAL_KERNEL(spatial_bounding_circle)
{
    Status st = OK;
    GeosRequest request = {.op = GEOS_CIRCLE_CENTRE};
    int32_t quarter = spatial_int_arg(call, arg, 1, CIRCLE_SEGMENTS);
    Figure ring = {.kind = FIGURE_LINE};

    if (quarter < 1 || quarter > QUARTER_SEGMENTS_MAX)
        return SPATIAL_FAIL(call, "a quarter of a circle needs 1 to %d segments",
                            QUARTER_SEGMENTS_MAX);
    if (figure_is_empty(&g->root))
        return spatial_return_figure(call, g, (Figure){.kind = FIGURE_POINT}, out);
    g->has_z = false;
    TRY(geos_construct(call->ctx, call->scope, &request, g));
    if (request.distance == 0 || g->root.count == 0)
        return spatial_return(call, g, out);
    double step = M_PI / 2 / quarter, radius = request.distance / cos(step / 2);
    for (int32_t i = 0; i <= 4 * quarter; i++) {
        double angle = step * (i % (4 * quarter));

        TRY(figure_add_coord(call->ctx, call->scope, &ring,
                             (Coord){.x = g->root.coords->x + radius * sin(angle),
                                     .y = g->root.coords->y + radius * cos(angle)}));
    }
    TRY(spatial_return_figure(call, g, (Figure){FIGURE_POLYGON, 1, 1, .parts = &ring}, out));
done:
    return st;
}

// --- tests --------------------------------------------------------------------------------------

/* ST_IsValid or ST_IsValidReason, by the result type. What GEOS cannot even read is invalid. */
SPATIAL_KERNEL(spatial_validity)
{
    GeosShape *shape;
    Str reason;
    Status st = geos_import(call->ctx, call->scope, g, &shape);

    if (st == E_INVALID_PARAMETER_VALUE) {
        reason = str_copy(call->scope, str_from(call->ctx->error.message));
        error_clear(call->ctx);
    } else {
        TRY(st);
        TRY(geos_describe(call->ctx, call->scope, shape, NULL, &reason));
    }
    if (out->type.oid == OID_TEXT)
        return kernel_return(reason, out);
    out->boolean = str_is(reason, "Valid Geometry");
    return OK;
done:
    return st;
}

/* ST_IsSimple, or with a variant ST_IsRing. */
SPATIAL_KERNEL(spatial_is_simple)
{
    const Figure *line = &g->root;
    GeosShape *shape;

    if (call->func->variant && !figure_is_empty(line) && line->kind != FIGURE_LINE)
        return SPATIAL_FAIL(call, "ST_IsRing() should only be called on a linear feature");
    if (call->func->variant &&
        (figure_is_empty(line) || !coord_equal_2d(line->coords[0], line->coords[line->count - 1])))
        return OK;
    Status st = geos_import(call->ctx, call->scope, g, &shape);

    return st == OK ? geos_is_simple(call->ctx, shape, &out->boolean) : st;
}

static Status match_matrix(FuncCall *call, Str matrix, Str pattern, bool *out)
{
    if (matrix.len != MATRIX_LENGTH || pattern.len != MATRIX_LENGTH)
        return SPATIAL_FAIL(call, "an intersection matrix has %d characters", MATRIX_LENGTH);
    *out = true;
    for (size_t i = 0; i < MATRIX_LENGTH; i++) {
        int wanted = pattern.ptr[i] | 0x20, found = matrix.ptr[i] | 0x20;

        *out &= wanted == '*' || wanted == found || (wanted == 't' && found != 'f');
    }
    return OK;
}

DATUM_KERNEL(spatial_relate_match)
{
    return match_matrix(call, datum_str(&arg[0]), datum_str(&arg[1]), &out->boolean);
}

SPATIAL_KERNEL(spatial_relate)
{
    Status st = OK;
    GeosShape *a, *b;
    Str matrix;

    TRY(geos_import(call->ctx, call->scope, &g[0], &a));
    TRY(geos_import(call->ctx, call->scope, &g[1], &b));
    TRY(geos_describe(call->ctx, call->scope, a, b, &matrix));
    if (call->args_count == 2)
        return kernel_return(matrix, out);
    TRY(match_matrix(call, matrix, datum_str(&arg[2]), &out->boolean));
done:
    return st;
}
