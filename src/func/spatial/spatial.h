// SPDX-License-Identifier: Apache-2.0
//
// What the layers above know of the extension postgis: its functions, which of them an index
// serves, and where a value lies. Any thread.
#ifndef DBASPOT_FUNC_SPATIAL_SPATIAL_H
#define DBASPOT_FUNC_SPATIAL_SPATIAL_H

#include "func/func.h"
#include "types/spatial/geometry.h"

#define SPATIAL_EXTENSION "postgis"

const FuncInfo *spatial_rows(uint32_t *count);
/* What CREATE EXTENSION runs. */
extern const char spatial_script[];

typedef enum SpatialSearch {
    SPATIAL_SEARCH_NONE,
    SPATIAL_SEARCH_OVERLAP, /* it holds only if the windows of the first two arguments overlap */
    SPATIAL_SEARCH_RADIUS,  /* the same with one of them widened by the third argument */
} SpatialSearch;
SpatialSearch spatial_search_of(const FuncInfo *func);
/* (value of the type, distance) gives that widened window as a box2d. */
const FuncInfo *spatial_window_func(Oid type);

/* A rectangle with all points of a geometry, a geography or a box2d. For a geography it has
   longitudes and latitudes, and spans all longitudes if the value crosses the antimeridian. */
Status spatial_window(Ctx *ctx, Scope *scope, const Datum *value, Extent *out);

/* The least angle between a place and a rectangle of longitudes and latitudes, all in degrees. */
double sphere_window_degrees(const Extent *window, Coord place);
/* No point of the window is farther from the place. */
double sphere_window_reach_degrees(const Extent *window, Coord place);
/* The length of a degree on the sphere that the operator <-> measures on. */
#define SPHERE_METRES_PER_DEGREE (sphere_radius(ELLIPSOID_WGS84) * M_PI / 180)

static inline double sphere_radius(Ellipsoid ellipsoid)
{
    return ellipsoid.major * (1 - ellipsoid.flattening / 3);
}

#endif
