// SPDX-License-Identifier: Apache-2.0
//
// Opening PROJ's database and finding a transformation take milliseconds. So idle transformations
// are cached, each with a context of its own, and descriptions share one context. See proj.h.
#include "types/spatial/proj.h"

#include "os/host.h"
#include "os/thread.h"

#include <stdio.h>
#include <stdlib.h>

#define IDLE_MAX           16
#define ELLIPSOIDS_MAX     16
#define COORDS_PER_CALL    4096u
#define DEFINITION_LEN_MAX 2000

/* The values of PROJ's enums. */
enum { PROJ_FORWARD = 1, PROJ_CATEGORY_CRS = 3, PROJ_WKT1_GDAL = 4, PROJ_STRING_4 = 1 };
enum { PROJ_GEOCENTRIC = 10, PROJ_GEOGRAPHIC_2D = 12, PROJ_GEOGRAPHIC_3D = 13 };
enum { PROJ_PROJECTED = 15, PROJ_COMPOUND = 16 };

typedef struct ProjContext ProjContext;
typedef struct ProjObject ProjObject;

typedef struct ProjInfo {
    int major, minor, patch;
    const char *release, *version, *search_path;
    const char *const *paths;
    size_t paths_count;
} ProjInfo;

static struct {
#define PROJ_FUNCTION(name, result, parameters) result(*name) parameters;
#include "types/spatial/proj.def"
#undef PROJ_FUNCTION
} api;

struct Transformation {
    Scope *scope; /* a root, which holds this struct */
    const char *from, *to;
    ProjContext *context;
    ProjObject *operation;
};

static const char *const authorities[] = {"EPSG", "ESRI"};

static struct {
    Once once;
    bool is_loaded;
    char version[32];
    Mutex mutex; /* guards the rest */
    ProjContext *context;
    Transformation *idle[IDLE_MAX]; /* the least recently used comes first */
    uint32_t idle_count;
    struct {
        int32_t srid;
        Ellipsoid ellipsoid;
    } ellipsoids[ELLIPSOIDS_MAX];
} shared = {.once = ONCE_INIT, .mutex = MUTEX_INIT};

// --- the library --------------------------------------------------------------------------------

static void ignore_message(void *arg UNUSED, int level UNUSED, const char *message UNUSED)
{
}

static ProjContext *new_context(void)
{
    ProjContext *context = api.proj_context_create();

    ASSERT(context != NULL);
    api.proj_log_func(context, NULL, ignore_message);
    api.proj_context_set_enable_network(context, false);
    return context;
}

static bool load_from(const char *library)
{
    bool is_complete = true;

#define PROJ_FUNCTION(name, ...) \
    is_complete = is_complete && host_load_function(library, #name, &api.name);
#include "types/spatial/proj.def"
#undef PROJ_FUNCTION
    return is_complete;
}

static void load(void)
{
    shared.is_loaded = load_from("libproj.so.25") || load_from("libproj.so.22");
    if (!shared.is_loaded)
        return;
    shared.context = new_context();
    snprintf(shared.version, sizeof shared.version, "%s", api.proj_info().version);
}

static Status need_library(Ctx *ctx)
{
    once_run(&shared.once, load);
    if (shared.is_loaded)
        return OK;
    error_raise(ctx, E_UNDEFINED_FILE, "could not load the library PROJ");
    error_hint(ctx, "Install PROJ 8 or 9, and restart the server.");
    return E_UNDEFINED_FILE;
}

Status crs_library_version(Ctx *ctx, const char **out)
{
    *out = shared.version;
    return need_library(ctx);
}

// --- reference systems --------------------------------------------------------------------------

static ProjObject *find_crs(ProjContext *context, int32_t srid)
{
    ProjObject *crs = NULL;
    char code[16];

    snprintf(code, sizeof code, "%d", srid);
    for (size_t i = 0; crs == NULL && i < ARRAY_COUNT(authorities); i++)
        crs = api.proj_create_from_database(context, authorities[i], code, PROJ_CATEGORY_CRS, false,
                                            NULL);
    return crs;
}

static Status unknown_srid(Ctx *ctx, int32_t srid)
{
    error_raise(ctx, E_INVALID_PARAMETER_VALUE, "Cannot find SRID (%d) in PROJ's database", srid);
    error_hint(ctx, "For a system of your own, pass its proj4text to ST_Transform.");
    return E_INVALID_PARAMETER_VALUE;
}

static Status find_ellipsoid_locked(Ctx *ctx, int32_t srid, Ellipsoid *out)
{
    Status st = OK;
    ProjObject *crs = find_crs(shared.context, srid), *ellipsoid = NULL;
    double inverse = 0;

    if (crs == NULL)
        return unknown_srid(ctx, srid);
    int type = api.proj_get_type(crs);
    if (type == PROJ_GEOGRAPHIC_2D || type == PROJ_GEOGRAPHIC_3D)
        ellipsoid = api.proj_get_ellipsoid(shared.context, crs);
    if (ellipsoid == NULL || !api.proj_ellipsoid_get_parameters(shared.context, ellipsoid,
                                                                &out->major, NULL, NULL, &inverse))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "Only lon/lat coordinate systems are supported in geography.");
    out->flattening = inverse ? 1 / inverse : 0;
done:
    api.proj_destroy(ellipsoid);
    api.proj_destroy(crs);
    return st;
}

Status crs_ellipsoid(Ctx *ctx, int32_t srid, Ellipsoid *out)
{
    *out = ELLIPSOID_WGS84;
    if (srid == SRID_WGS84 || srid == SRID_UNKNOWN)
        return OK;
    Status st = need_library(ctx);
    uint32_t slot = (uint32_t)srid % ELLIPSOIDS_MAX;

    if (st != OK)
        return st;
    mutex_lock(&shared.mutex);
    if (shared.ellipsoids[slot].srid == srid)
        *out = shared.ellipsoids[slot].ellipsoid;
    else
        st = find_ellipsoid_locked(ctx, srid, out);
    if (st == OK) {
        shared.ellipsoids[slot].srid = srid;
        shared.ellipsoids[slot].ellipsoid = *out;
    }
    mutex_unlock(&shared.mutex);
    return st;
}

static Status visit_codes(char **codes, const char *authority, uint64_t *seen, CrsVisit visit,
                          void *arg)
{
    Status st = OK;

    for (char **code = codes; code && *code && st == OK; code++) {
        char *end;
        long srid = strtol(*code, &end, 10);

        if (*end || srid <= 0 || srid > SRID_MAX || bitmap_get(seen, (uint32_t)srid))
            continue;
        bitmap_set(seen, (uint32_t)srid);
        st = visit(arg, (int32_t)srid, authority);
    }
    return st;
}

Status crs_each(Ctx *ctx, Scope *scope, CrsVisit visit, void *arg)
{
    static const int types[] = {PROJ_GEOGRAPHIC_2D, PROJ_GEOGRAPHIC_3D, PROJ_GEOCENTRIC,
                                PROJ_PROJECTED, PROJ_COMPOUND};
    uint64_t *seen = scope_new_array(scope, uint64_t, bitmap_words(SRID_MAX + 1));
    Status st = need_library(ctx);

    for (size_t i = 0; st == OK && i < ARRAY_COUNT(authorities) * ARRAY_COUNT(types); i++) {
        const char *authority = authorities[i / ARRAY_COUNT(types)];

        mutex_lock(&shared.mutex);
        char **codes = api.proj_get_codes_from_database(shared.context, authority,
                                                        types[i % ARRAY_COUNT(types)], true);
        mutex_unlock(&shared.mutex);
        st = visit_codes(codes, authority, seen, visit, arg);
        api.proj_string_list_destroy(codes);
    }
    return st;
}

Status crs_describe(Ctx *ctx, Scope *scope, int32_t srid, bool as_wkt, Str *out)
{
    static const char *const one_line[] = {"MULTILINE=NO", "OUTPUT_AXIS=AUTO", NULL};
    Status st = need_library(ctx);
    const char *text = NULL;

    if (st != OK)
        return st;
    mutex_lock(&shared.mutex);
    ProjObject *crs = find_crs(shared.context, srid);
    /* A PROJ string names no datum, so it needs the shift to WGS 84. */
    ProjObject *bound =
        crs && !as_wkt ? api.proj_crs_create_bound_crs_to_WGS84(shared.context, crs, NULL) : NULL;
    if (crs && as_wkt)
        text = api.proj_as_wkt(shared.context, crs, PROJ_WKT1_GDAL, one_line);
    else if (crs)
        text = api.proj_as_proj_string(shared.context, bound ? bound : crs, PROJ_STRING_4, NULL);
    *out = text ? str_copy(scope, str_from(text)) : (Str){0};
    const char *marker = text ? strstr(text, " +type=crs") : NULL; /* older readers reject it */
    if (marker)
        out->len = (size_t)(marker - text);
    api.proj_destroy(bound);
    api.proj_destroy(crs);
    mutex_unlock(&shared.mutex);
    return OK;
}

// --- transformations ----------------------------------------------------------------------------

/* A definition can name grids and other files. Without separators, quotes and brackets, PROJ looks
   for those only among its own resources. */
static bool is_safe_definition(const char *text)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                  "0123456789 +-=_.,:@'";
    size_t length = strlen(text);

    return length <= DEFINITION_LEN_MAX && strspn(text, allowed) == length &&
           (strchr(text, '=') || strchr(text, ':'));
}

static Status create_crs(Ctx *ctx, Transformation *t, const char *text, ProjObject **out)
{
    char *end;
    long srid = strtol(text, &end, 10);

    if (*end == '\0' && srid >= 0 && srid <= SRID_MAX) {
        *out = find_crs(t->context, (int32_t)srid);
        return *out ? OK : unknown_srid(ctx, (int32_t)srid);
    }
    if (!is_safe_definition(text)) {
        error_raise(ctx, E_INVALID_PARAMETER_VALUE, "could not parse proj string '%s'", text);
        error_hint(ctx, "Give AUTHORITY:code, or a PROJ string that contains no path.");
        return E_INVALID_PARAMETER_VALUE;
    }
    bool lacks_type = strchr(text, '=') && !strstr(text, "type=crs");

    *out = api.proj_create(t->context,
                           lacks_type ? scope_printf(t->scope, "%s +type=crs", text) : text);
    if (*out)
        return OK;
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "could not parse proj string '%s'", text);
}

static void destroy(Transformation *t)
{
    api.proj_destroy(t->operation);
    api.proj_context_destroy(t->context);
    scope_close(t->scope);
}

static Status create(Ctx *ctx, const char *from, const char *to, Transformation **out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "transformation");
    Transformation *t = *out = scope_new(scope, Transformation);
    ProjObject *source = NULL, *target = NULL, *operation = NULL;

    *t = (Transformation){scope, scope_strdup(scope, from), scope_strdup(scope, to), new_context(),
                          NULL};
    TRY(create_crs(ctx, t, from, &source));
    TRY(create_crs(ctx, t, to, &target));
    operation = api.proj_create_crs_to_crs_from_pj(t->context, source, target, NULL, NULL);
    if (operation)
        t->operation = api.proj_normalize_for_visualization(t->context, operation);
    if (t->operation == NULL)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "could not form projection from '%s' to '%s'", from,
             to);
done:
    api.proj_destroy(operation);
    api.proj_destroy(target);
    api.proj_destroy(source);
    if (st != OK)
        destroy(t);
    return st;
}

static Transformation *take_idle_locked(uint32_t at)
{
    Transformation *t = shared.idle[at];

    for (shared.idle_count--; at < shared.idle_count; at++)
        shared.idle[at] = shared.idle[at + 1];
    return t;
}

static void release(void *transformation)
{
    mutex_lock(&shared.mutex);
    Transformation *evicted = shared.idle_count == IDLE_MAX ? take_idle_locked(0) : NULL;
    shared.idle[shared.idle_count++] = transformation;
    mutex_unlock(&shared.mutex);
    if (evicted)
        destroy(evicted);
}

Status transformation_open(Ctx *ctx, Scope *scope, const char *from, const char *to,
                           Transformation **out)
{
    Status st = OK;
    Transformation *t = NULL;

    TRY(need_library(ctx));
    mutex_lock(&shared.mutex);
    for (uint32_t i = shared.idle_count; t == NULL && i-- > 0;) {
        if (strcmp(shared.idle[i]->from, from) == 0 && strcmp(shared.idle[i]->to, to) == 0)
            t = take_idle_locked(i);
    }
    mutex_unlock(&shared.mutex);
    if (t == NULL) {
        TRY(ctx_charge(ctx, UINT32_MAX)); /* too slow for an event loop, or for the binder */
        TRY(create(ctx, from, to, &t));
    }
    scope_defer(scope, release, t);
    *out = t;
done:
    return st;
}

typedef struct Application {
    Ctx *ctx;
    Transformation *transformation;
    bool has_z;
} Application;

static Status transform_path(void *arg, Figure *path)
{
    Status st = OK;
    const Application *a = arg;
    ProjObject *operation = a->transformation->operation;

    for (uint32_t first = 0; first < path->count; first += COORDS_PER_CALL) {
        size_t count = MIN(path->count - first, COORDS_PER_CALL), step = sizeof(Coord);
        Coord *c = path->coords + first;

        TRY(ctx_check_cancel(a->ctx));
        api.proj_errno_reset(operation);
        api.proj_trans_generic(operation, PROJ_FORWARD, &c->x, step, count, &c->y, step, count,
                               a->has_z ? &c->z : NULL, step, a->has_z ? count : 0, NULL, 0, 0);
        for (size_t i = 0; i < count; i++) {
            if (!isinf(c[i].x) && !isinf(c[i].y))
                continue;
            int code = api.proj_errno(operation);
            FAIL(a->ctx, E_INVALID_PARAMETER_VALUE, "transform: %s",
                 code ? api.proj_context_errno_string(a->transformation->context, code)
                      : "Invalid coordinate");
        }
    }
done:
    return st;
}

Status transformation_apply(Ctx *ctx, Transformation *transformation, Geometry *geometry)
{
    return figure_each_path(&geometry->root, transform_path,
                            &(Application){ctx, transformation, geometry->has_z});
}

// --- geodesics ----------------------------------------------------------------------------------

Status geodesics_init(Ctx *ctx, Ellipsoid ellipsoid, Geodesics *out)
{
    Status st = need_library(ctx);

    if (st == OK)
        api.geod_init(out, ellipsoid.major, ellipsoid.flattening);
    return st;
}

double geodesics_distance(const Geodesics *geodesics, Coord from, Coord to, double *azimuth)
{
    double distance;

    api.geod_inverse(geodesics, from.y, from.x, to.y, to.x, &distance, azimuth, NULL);
    return distance;
}

Coord geodesics_project(const Geodesics *geodesics, Coord from, double azimuth, double distance)
{
    api.geod_direct(geodesics, from.y, from.x, azimuth, distance, &from.y, &from.x, NULL);
    return from;
}

Status geodesics_area(Ctx *ctx, Scope *scope, const Geodesics *geodesics, const Figure *ring,
                      double *out)
{
    Status st = OK;
    void *room;

    TRY(scope_alloc_data(ctx, scope, 2 * sizeof(double) * ring->count, &room));
    double *latitudes = room, *longitudes = latitudes + ring->count;
    for (uint32_t i = 0; i < ring->count; i++) {
        latitudes[i] = ring->coords[i].y;
        longitudes[i] = ring->coords[i].x;
    }
    api.geod_polygonarea(geodesics, latitudes, longitudes, (int)ring->count, out, NULL);
    *out = fabs(*out);
done:
    return st;
}
