// SPDX-License-Identifier: Apache-2.0
//
// Geometries pass in both directions as WKB, and each shape has a context of its own. GEOS has one
// interrupt flag for the process. A cancelled thread raises it from the callback, and any other
// thread that consumes it by accident repeats its call. See geos.h.
#include "func/spatial/geos.h"

#include "os/host.h"
#include "os/thread.h"
#include "types/spatial/wkb.h"

#include <stdatomic.h>
#include <stdio.h>

#define LIBRARY            "libgeos_c.so.1"
#define PREDICATE_FAILED   2
/* GEOS allocates by itself. With its indexes and graphs, it needs about so much per byte of WKB. */
#define BYTES_PER_WKB_BYTE 12
/* For ctx_charge, beside the square of their number, which is the worst case. */
#define WORK_PER_COORD     64
/* Products of three differences stay finite. */
#define ORDINATE_MAX       1e100

typedef struct GeosHandle GeosHandle;
typedef struct GeosGeometry GeosGeometry;
typedef struct GeosPrepared GeosPrepared;
typedef void (*GeosCallback)(void);

struct GeosShape {
    GeosHandle *handle;
    GeosGeometry *geometry;
    GeosPrepared *prepared;
    uint64_t coords_count;
    char message[256];
};

static const char *const relation_names[RELATIONS_COUNT] = {
    "Intersects", "Disjoint", "Contains", "ContainsProperly", "Within", "Covers",
    "CoveredBy",  "Touches",  "Crosses",  "Overlaps",         "Equals"};

static const char *const op_names[GEOS_SIMPLIFY] = {
    "Intersection", "Union",          "Difference", "SymDifference", "UnaryUnion", "Boundary",
    "GetCentroid",  "PointOnSurface", "ConvexHull", "MakeValid",     "LineMerge",  "BuildArea"};

static struct {
#define GEOS_FUNCTION(name, result, parameters) result(*name) parameters;
#include "func/spatial/geos.def"
#undef GEOS_FUNCTION
    /* ContainsProperly has only the prepared form, and Equals only the other. */
    char (*tests[RELATIONS_COUNT])(GeosHandle *, const GeosGeometry *, const GeosGeometry *);
    char (*prepared_tests[RELATIONS_COUNT])(GeosHandle *, const GeosPrepared *,
                                            const GeosGeometry *);
    union {
        GeosGeometry *(*binary)(GeosHandle *, const GeosGeometry *, const GeosGeometry *);
        GeosGeometry *(*unary)(GeosHandle *, const GeosGeometry *);
    } ops[GEOS_SIMPLIFY];
    GeosCallback earlier_callback; /* of a program that embeds dbaspot */
    bool is_loaded;
} api;

static _Thread_local _Atomic bool *running_cancel;

// --- the library --------------------------------------------------------------------------------

static void check_interrupt(void)
{
    if (running_cancel && atomic_load_explicit(running_cancel, memory_order_relaxed))
        api.GEOS_interruptRequest();
    else if (api.earlier_callback)
        api.earlier_callback();
}

static bool load_named(const char *prefix, const char *name, void *out)
{
    char symbol[64];

    snprintf(symbol, sizeof symbol, "GEOS%s%s_r", prefix, name);
    return host_load_function(LIBRARY, symbol, out);
}

static void load(void)
{
    bool is_complete = true;

#define GEOS_FUNCTION(name, ...) \
    is_complete = is_complete && host_load_function(LIBRARY, #name, &api.name);
#include "func/spatial/geos.def"
#undef GEOS_FUNCTION
    for (int i = 0; is_complete && i < RELATIONS_COUNT; i++) {
        if (i != RELATION_CONTAINS_PROPERLY)
            is_complete &= load_named("", relation_names[i], &api.tests[i]);
        if (i != RELATION_EQUALS)
            is_complete &= load_named("Prepared", relation_names[i], &api.prepared_tests[i]);
    }
    for (int i = 0; is_complete && i < GEOS_SIMPLIFY; i++)
        is_complete = load_named("", op_names[i], &api.ops[i]);
    if (is_complete)
        api.earlier_callback = api.GEOS_interruptRegisterCallback(check_interrupt);
    api.is_loaded = is_complete;
}

static Status need_library(Ctx *ctx)
{
    static Once once = ONCE_INIT;

    once_run(&once, load);
    if (api.is_loaded)
        return OK;
    error_raise(ctx, E_UNDEFINED_FILE, "could not load the library GEOS");
    error_hint(ctx, "Install GEOS 3.9 or later (" LIBRARY "), and restart the server.");
    return E_UNDEFINED_FILE;
}

Status geos_library_version(Ctx *ctx, const char **out)
{
    Status st = need_library(ctx);

    *out = st == OK ? api.GEOSversion() : NULL;
    return st;
}

// --- calls --------------------------------------------------------------------------------------

static void keep_message(const char *message, void *shape)
{
    snprintf(((GeosShape *)shape)->message, sizeof((GeosShape *)shape)->message, "%s", message);
}

/* OK if the call is to be repeated. */
static Status explain_failure(Ctx *ctx, const GeosShape *shape)
{
    if (strstr(shape->message, "Interrupted"))
        return ctx_check_cancel(ctx);
    return error_raise(
        ctx, strstr(shape->message, "bad_alloc") ? E_OUT_OF_MEMORY : E_INVALID_PARAMETER_VALUE,
        "GEOS error: %.*s", (int)strcspn(shape->message, "\n"), shape->message);
}

/* Evaluates `succeeds`, which calls GEOS in the shape's context. It leaves like TRY. */
#define GEOS_TRY(ctx, shape, succeeds)        \
    for (;;) {                                \
        (shape)->message[0] = '\0';           \
        running_cancel = (ctx)->cancel;       \
        bool has_succeeded = (succeeds);      \
        running_cancel = NULL;                \
        if (has_succeeded)                    \
            break;                            \
        TRY(explain_failure((ctx), (shape))); \
    }

static void release(void *arg)
{
    GeosShape *shape = arg;

    if (shape->prepared)
        api.GEOSPreparedGeom_destroy_r(shape->handle, shape->prepared);
    if (shape->geometry)
        api.GEOSGeom_destroy_r(shape->handle, shape->geometry);
    api.GEOS_finish_r(shape->handle);
}

static Status check_coords(void *ctx, Figure *path)
{
    for (const Coord *c = path->coords; c < path->coords + path->count; c++) {
        if (!(fabs(c->x) <= ORDINATE_MAX && fabs(c->y) <= ORDINATE_MAX))
            return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                               "Geometry contains invalid coordinates");
    }
    return OK;
}

static void drop_empty_parts(Figure *figure)
{
    uint32_t kept = 0;

    if (figure_has_coords(figure))
        return;
    if (figure_is_empty(figure))
        figure->count = 0;
    for (uint32_t i = 0; i < figure->count; i++) {
        drop_empty_parts(&figure->parts[i]);
        if (figure->parts[i].count)
            figure->parts[kept++] = figure->parts[i];
    }
    figure->count = kept;
}

/* GEOS crashes on some collections with empty parts, and may loop on ordinates that overflow. */
Status geos_import(Ctx *ctx, Scope *scope, Geometry *geometry, GeosShape **out)
{
    Status st = OK;
    GeosShape *shape = scope_new(scope, GeosShape);
    Str stored;

    TRY(need_library(ctx));
    TRY(figure_each_path(&geometry->root, check_coords, ctx));
    drop_empty_parts(&geometry->root);
    shape->coords_count = figure_count_coords(&geometry->root);
    TRY(ctx_charge(ctx, shape->coords_count * (WORK_PER_COORD + shape->coords_count)));
    TRY(wkb_write(ctx, scope, &(Geometry){.has_z = geometry->has_z, .root = geometry->root},
                  (WkbStyle){0}, &stored));
    TRY(scope_charge(ctx, scope, stored.len * BYTES_PER_WKB_BYTE));
    shape->handle = api.GEOS_init_r();
    scope_defer(scope, release, shape);
    api.GEOSContext_setErrorMessageHandler_r(shape->handle, keep_message, shape);
    GEOS_TRY(ctx, shape,
             (shape->geometry = api.GEOSGeomFromWKB_buf_r(shape->handle, stored.ptr, stored.len)));
    *out = shape;
done:
    return st;
}

Status geos_test(Ctx *ctx, Relation relation, GeosShape *a, const GeosShape *b, bool prepares,
                 bool *out)
{
    Status st = OK;
    char result;

    TRY(ctx_charge(ctx, (a->coords_count + WORK_PER_COORD) * b->coords_count));
    prepares = api.prepared_tests[relation] && (prepares || !api.tests[relation]);
    if (prepares && a->prepared == NULL)
        GEOS_TRY(ctx, a, (a->prepared = api.GEOSPrepare_r(a->handle, a->geometry)));
    GEOS_TRY(ctx, a,
             (result = prepares ? api.prepared_tests[relation](a->handle, a->prepared, b->geometry)
                                : api.tests[relation](a->handle, a->geometry, b->geometry)) !=
                 PREDICATE_FAILED);
    *out = result;
done:
    return st;
}

Status geos_is_simple(Ctx *ctx, GeosShape *shape, bool *out)
{
    Status st = OK;
    char result;

    GEOS_TRY(ctx, shape,
             (result = api.GEOSisSimple_r(shape->handle, shape->geometry)) != PREDICATE_FAILED);
    *out = result;
done:
    return st;
}

Status geos_describe(Ctx *ctx, Scope *scope, GeosShape *a, const GeosShape *b, Str *out)
{
    Status st = OK;
    char *text;

    GEOS_TRY(ctx, a,
             (text = b ? api.GEOSRelate_r(a->handle, a->geometry, b->geometry)
                       : api.GEOSisValidReason_r(a->handle, a->geometry)));
    *out = str_copy(scope, str_from(text));
    api.GEOSFree_r(a->handle, text);
done:
    return st;
}

static GeosGeometry *run(GeosRequest *r, const GeosShape *a, const GeosShape *b)
{
    GeosGeometry *centre = NULL, *circle;

    switch (r->op) {
    case GEOS_SIMPLIFY:
        return api.GEOSTopologyPreserveSimplify_r(a->handle, a->geometry, r->distance);
    case GEOS_BUFFER:
        return api.GEOSBufferWithStyle_r(a->handle, a->geometry, r->distance, r->quarter_segments,
                                         r->cap, r->join, r->mitre_limit);
    case GEOS_CIRCLE_CENTRE:
        circle = api.GEOSMinimumBoundingCircle_r(a->handle, a->geometry, &r->distance, &centre);
        if (circle)
            api.GEOSGeom_destroy_r(a->handle, circle);
        return centre;
    default:
        return b ? api.ops[r->op].binary(a->handle, a->geometry, b->geometry)
                 : api.ops[r->op].unary(a->handle, a->geometry);
    }
}

Status geos_construct(Ctx *ctx, Scope *scope, GeosRequest *request, Geometry *geometry)
{
    Status st = OK;
    Scope *work = scope_open(scope, "GEOS");
    int32_t srid = geometry->srid;
    GeosShape *a, *b = NULL;
    GeosGeometry *result;
    size_t length;
    char *bytes;

    TRY(geos_import(ctx, work, geometry, &a));
    if (request->other)
        TRY(geos_import(ctx, work, request->other, &b));
    GEOS_TRY(ctx, a, (result = run(request, a, b)));
    api.GEOSGeom_destroy_r(a->handle, a->geometry);
    a->geometry = result;
    api.GEOS_setWKBOutputDims_r(a->handle, 2 + (geometry->has_z || (b && request->other->has_z)));
    GEOS_TRY(ctx, a, (bytes = api.GEOSGeomToWKB_buf_r(a->handle, result, &length)));
    st = wkb_read(ctx, scope, str_make(bytes, length), geometry);
    api.GEOSFree_r(a->handle, bytes);
    geometry->srid = srid;
done:
    scope_close(work);
    return st;
}
