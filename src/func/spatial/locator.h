// SPDX-License-Identifier: Apache-2.0
//
// Finds whether points lie in a polygon or a multipolygon, without GEOS.
// Immutable once it is built.
#ifndef DBASPOT_FUNC_SPATIAL_LOCATOR_H
#define DBASPOT_FUNC_SPATIAL_LOCATOR_H

#include "types/spatial/geometry.h"

typedef enum Location { LOCATION_OUTSIDE, LOCATION_BOUNDARY, LOCATION_INSIDE } Location;
typedef struct Locator Locator;

/* `is_indexed` takes longer to build, and pays from a few points on. */
Status locator_build(Ctx *ctx, Scope *scope, const Figure *polygons, bool is_indexed,
                     Locator **out);
Location locator_find(const Locator *locator, Coord point);

#endif
