// SPDX-License-Identifier: Apache-2.0
//
// The nearest points of two figures, in the plane or on the sphere. On the sphere the coordinates
// are unit vectors (sphere.h), and distances are radians. Any thread.
#ifndef DBASPOT_FUNC_SPATIAL_NEAREST_H
#define DBASPOT_FUNC_SPATIAL_NEAREST_H

#include "types/spatial/geometry.h"

typedef struct Metric {
    /* The distance from a point to the edge from a to b, which may be one point. */
    double (*to_edge)(Coord point, Coord a, Coord b, Coord *nearest);
    /* Whether the two edges cross at a point within both. Touching is left to to_edge. */
    bool (*cross)(const Coord first[static 2], const Coord second[static 2], Coord *at);
    /* Either answer will do for a point on the ring. */
    bool (*ring_holds)(const Figure *ring, Coord point);
} Metric;
extern const Metric plane_metric, sphere_metric;

typedef struct Nearest {
    double distance; /* infinite if a figure is empty */
    Coord on[2];
} Nearest;

/* It stops at the first pair that is no farther apart than `enough`. Its time is the product of the
   figures' sizes. */
Status figure_nearest(Ctx *ctx, const Metric *metric, const Figure *a, const Figure *b,
                      double enough, Nearest *out);

#endif
