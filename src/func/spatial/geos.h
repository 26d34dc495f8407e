// SPDX-License-Identifier: Apache-2.0
//
// The adapter of GEOS, which is loaded on first use (58P01 if it is missing). Its errors are 22023.
// Any thread; a GeosShape is for one thread at a time.
#ifndef DBASPOT_FUNC_SPATIAL_GEOS_H
#define DBASPOT_FUNC_SPATIAL_GEOS_H

#include "types/spatial/geometry.h"

typedef enum Relation {
    RELATION_INTERSECTS,
    RELATION_DISJOINT,
    RELATION_CONTAINS,
    RELATION_CONTAINS_PROPERLY,
    RELATION_WITHIN,
    RELATION_COVERS,
    RELATION_COVERED_BY,
    RELATION_TOUCHES,
    RELATION_CROSSES,
    RELATION_OVERLAPS,
    RELATION_EQUALS,
    RELATIONS_COUNT
} Relation;

typedef enum GeosOp {
    GEOS_INTERSECTION, /* these four take a second geometry */
    GEOS_UNION,
    GEOS_DIFFERENCE,
    GEOS_SYM_DIFFERENCE,
    GEOS_UNARY_UNION,
    GEOS_BOUNDARY,
    GEOS_CENTROID,
    GEOS_POINT_ON_SURFACE,
    GEOS_CONVEX_HULL,
    GEOS_MAKE_VALID,
    GEOS_LINE_MERGE,
    GEOS_BUILD_AREA,
    GEOS_SIMPLIFY, /* these three use GeosRequest.distance */
    GEOS_BUFFER,
    GEOS_CIRCLE_CENTRE,
} GeosOp;

typedef struct GeosRequest {
    GeosOp op;
    Geometry *other;
    double distance;                 /* out for GEOS_CIRCLE_CENTRE: the radius */
    int quarter_segments, cap, join; /* of a buffer, as GEOS numbers them */
    double mitre_limit;
} GeosRequest;

typedef struct GeosShape GeosShape;

Status geos_library_version(Ctx *ctx, const char **out);
/* It lasts as long as `scope`, which is charged an estimate of its memory. The geometry loses
   its empty parts. */
Status geos_import(Ctx *ctx, Scope *scope, Geometry *geometry, GeosShape **out);
/* With `prepares`, the first shape gets an index, for the tests that follow. */
Status geos_test(Ctx *ctx, Relation relation, GeosShape *a, const GeosShape *b, bool prepares,
                 bool *out);
Status geos_is_simple(Ctx *ctx, GeosShape *shape, bool *out);
/* The DE-9IM matrix of two shapes; or if `b` is NULL, the text on the validity of `a`. */
Status geos_describe(Ctx *ctx, Scope *scope, GeosShape *a, const GeosShape *b, Str *out);
/* Replaces the geometry by the result, which has its SRID and no M. */
Status geos_construct(Ctx *ctx, Scope *scope, GeosRequest *request, Geometry *geometry);

#endif
