// SPDX-License-Identifier: Apache-2.0
//
// The adapter of PROJ, which is loaded on first use (58P01 if it is missing) and never uses the
// network. An SRID is a code of EPSG or, failing that, of ESRI in PROJ's database. Any thread; a
// Transformation is for one thread at a time.
#ifndef DBASPOT_TYPES_SPATIAL_PROJ_H
#define DBASPOT_TYPES_SPATIAL_PROJ_H

#include "types/spatial/geometry.h"

Status crs_library_version(Ctx *ctx, const char **out);
/* 22023 unless the system has longitudes and latitudes. WGS 84 needs no library. */
Status crs_ellipsoid(Ctx *ctx, int32_t srid, Ellipsoid *out);

/* Calls `visit` for each system of the database. */
typedef Status (*CrsVisit)(void *arg, int32_t srid, const char *authority);
Status crs_each(Ctx *ctx, Scope *scope, CrsVisit visit, void *arg);
/* The definition as WKT 1 or as a PROJ string, in `scope`. It has no address if there is none. */
Status crs_describe(Ctx *ctx, Scope *scope, int32_t srid, bool as_wkt, Str *out);

typedef struct Transformation Transformation;
/* Each system is an SRID in decimal, "AUTHORITY:code", or a PROJ string without paths. The
   transformation returns to a process-wide cache when `scope` ends. */
Status transformation_open(Ctx *ctx, Scope *scope, const char *from, const char *to,
                           Transformation **out);
/* In place, with the longitude or easting first. */
Status transformation_apply(Ctx *ctx, Transformation *transformation, Geometry *geometry);

/* Shortest paths on an ellipsoid. Angles are degrees, and lengths are metres. */
typedef struct Geodesics {
    double opaque[64]; /* PROJ's struct geod_geodesic has 51 */
} Geodesics;

Status geodesics_init(Ctx *ctx, Ellipsoid ellipsoid, Geodesics *out);
/* `azimuth` may be NULL. */
double geodesics_distance(const Geodesics *geodesics, Coord from, Coord to, double *azimuth);
Coord geodesics_project(const Geodesics *geodesics, Coord from, double azimuth, double distance);
/* Of the smaller side of a ring. */
Status geodesics_area(Ctx *ctx, Scope *scope, const Geodesics *geodesics, const Figure *ring,
                      double *out);

#endif
