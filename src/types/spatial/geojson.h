// SPDX-License-Identifier: Apache-2.0
//
// The geometry objects of GeoJSON (RFC 7946), with the member "crs" of its predecessor.
// Any thread.
#ifndef DBASPOT_TYPES_SPATIAL_GEOJSON_H
#define DBASPOT_TYPES_SPATIAL_GEOJSON_H

#include "types/spatial/geometry.h"

#define GEOJSON_DIGITS_DEFAULT 9

/* The bits of ST_AsGeoJSON's options. */
enum {
    GEOJSON_BOX = 1,
    GEOJSON_SHORT_CRS = 2,
    GEOJSON_LONG_CRS = 4,
    GEOJSON_CRS_UNLESS_WGS84 = 8,
};

/* Without a "crs", the SRID is unknown. */
Status geojson_parse(Ctx *ctx, Scope *scope, Str text, Geometry *out);
void geojson_print(StrBuf *out, const Geometry *geometry, int digits, int options);
/* A stored value, as the casts to json and to_json() give it. */
void geojson_print_stored(StrBuf *out, Str stored);

#endif
