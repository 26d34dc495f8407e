// SPDX-License-Identifier: Apache-2.0
//
// What the spatial functions share: the template of their kernels, and the values of
// FuncInfo.variant that tell apart the rows of spatial.def with one kernel. Any thread.
#ifndef DBASPOT_FUNC_SPATIAL_SPATIAL_INT_H
#define DBASPOT_FUNC_SPATIAL_SPATIAL_INT_H

#include "func/datum_kernel.h"
#include "func/spatial/spatial.h"
#include "types/spatial/wkb.h"

#define SPATIAL(oid, name, result, kernel, ...) Status kernel(KERNEL_PARAMS);
#define SPATIAL_SET(oid, name, result, set, ...) \
    Status set(FuncCall *call, const Datum *args, uint32_t args_count, Batch *out, bool *done);
#include "func/spatial/spatial.def"
#undef SPATIAL
#undef SPATIAL_SET

enum { FORM_ISO, FORM_EXTENDED, FORM_HEX };
/* Also the bits of st_zmflag, and the variants of st_force2d and its siblings. */
enum { HAS_M = 1, HAS_Z = 2 };
enum { AXIS_X, AXIS_Y, AXIS_Z, AXIS_M, AXIS_HIGH };
enum { NAME_UPPER, NAME_PREFIXED };
enum { COUNT_COORDS, COUNT_LINE_POINTS, COUNT_PARTS, COUNT_RINGS, COUNT_HOLES };
enum { HEAD_SRID, HEAD_DIMENSIONS, HEAD_ZM };
enum { IS_EMPTY, IS_COLLECTION, IS_CLOSED, IS_CLOCKWISE, IS_COUNTERCLOCKWISE };
enum { PART_GEOMETRY, PART_POINT, PART_START, PART_END, PART_SHELL, PART_HOLE };
enum { MOVE_TRANSLATE, MOVE_SCALE, MOVE_ROTATE, MOVE_AFFINE, MOVE_FLIP };
enum { MEASURE_LINES = 1, MEASURE_RINGS = 2, MEASURE_3D = 4 };
enum { GATHER_COLLECT, GATHER_LINE, GATHER_UNION };
enum { VERSION_SHORT, VERSION_LIBRARY, VERSION_FULL, VERSION_GEOS, VERSION_PROJ };
enum { TYPMOD_KIND, TYPMOD_SRID, TYPMOD_DIMENSIONS };
enum { DISTANCE_DEFAULT, DISTANCE_ON_SPHERE, DISTANCE_ON_SPHEROID };

/* An index serves those up to BOX_OVERLAPS_ND. */
enum {
    BOX_OVERLAPS,
    BOX_CONTAINS,
    BOX_WITHIN,
    BOX_SAME,
    BOX_OVERLAPS_ND,
    BOX_LEFT,
    BOX_OVERLEFT,
    BOX_RIGHT,
    BOX_OVERRIGHT,
    BOX_BELOW,
    BOX_OVERBELOW,
    BOX_ABOVE,
    BOX_OVERABOVE
};

/* A kernel for one row. g[k] is argument k, parsed, if that is a geometry or a geography. The body
   may change it. The arguments' SRIDs have been checked to be the same. */
typedef Status (*SpatialFunc)(FuncCall *call, const Datum *arg, Geometry *g, Datum *out);
Status spatial_apply(FuncCall *call, const Datum *arg, SpatialFunc func, Datum *out);

#define SPATIAL_KERNEL(name)                                                               \
    static Status name##_body(FuncCall *call, const Datum *arg, Geometry *g, Datum *out);  \
    DATUM_KERNEL(name)                                                                     \
    {                                                                                      \
        return spatial_apply(call, arg, name##_body, out);                                 \
    }                                                                                      \
    static Status name##_body(UNUSED FuncCall *call, UNUSED const Datum *arg, Geometry *g, \
                              Datum *out)

#define SPATIAL_FAIL(call, ...) error_raise((call)->ctx, E_INVALID_PARAMETER_VALUE, __VA_ARGS__)

/* 22023 if they differ. */
Status spatial_check_srids(Ctx *ctx, int32_t a, int32_t b);

static inline Status spatial_return(FuncCall *call, Geometry *geometry, Datum *out)
{
    return geometry_pack(call->ctx, call->scope, geometry, out);
}

/* With the SRID and the dimensions of `like`. */
static inline Status spatial_return_figure(FuncCall *call, const Geometry *like, Figure figure,
                                           Datum *out)
{
    return spatial_return(call, &(Geometry){like->srid, like->has_z, like->has_m, figure}, out);
}

static inline Status spatial_return_point(FuncCall *call, const Geometry *like, Coord at,
                                          Datum *out)
{
    return spatial_return_figure(call, like, (Figure){FIGURE_POINT, 1, 1, .coords = &at}, out);
}

/* Arguments that may be left out. */
static inline int32_t spatial_int_arg(const FuncCall *call, const Datum *arg, uint32_t at,
                                      int32_t fallback)
{
    return at < call->args_count ? arg[at].int32 : fallback;
}

static inline double spatial_float_arg(const FuncCall *call, const Datum *arg, uint32_t at,
                                       double fallback)
{
    return at < call->args_count ? arg[at].float64 : fallback;
}

/* Positive if the ring runs counterclockwise. */
double ring_signed_area(const Figure *ring);
/* One geometry from several values, by a GATHER_ variant. NULLs are skipped. */
Status spatial_gather(FuncCall *call, int how, const Datum *values, uint32_t count, Datum *out);

#endif
