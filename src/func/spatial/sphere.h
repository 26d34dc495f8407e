// SPDX-License-Identifier: Apache-2.0
//
// Geometry on the unit sphere. A place has a longitude and a latitude in degrees, and a vector has
// x, y and z. Edges are the shorter arcs of great circles, and the inside of a ring is its smaller
// side. Any thread.
#ifndef DBASPOT_FUNC_SPATIAL_SPHERE_H
#define DBASPOT_FUNC_SPATIAL_SPHERE_H

#include "types/spatial/geometry.h"

#define RADIANS_PER_DEGREE (M_PI / 180)
/* Figures that are so near, about 0.01 mm on the Earth, touch. */
#define SPHERE_TOUCH       1.5e-12

Coord sphere_vector(Coord place);
/* The vector may have any length. */
Coord sphere_place(Coord vector);
/* Turns all places into vectors. 22023 for an edge between antipodes, which has no direction. */
Status sphere_convert(Ctx *ctx, Figure *figure);
/* Between two places, in radians. */
double sphere_angle(Coord a, Coord b);

/* Of a figure of places; see spatial_window. */
Extent sphere_window(const Figure *figure);
/* Adds all places within an angle in degrees. Longitudes may then exceed 180. */
void sphere_widen(Extent *window, double degrees);

/* These two take figures of vectors. */
Status sphere_covers(Ctx *ctx, const Figure *a, const Figure *b, bool *out);
/* The centre of mass of the parts of the highest dimension, as a place. */
Coord sphere_centroid(const Figure *figure);

#endif
