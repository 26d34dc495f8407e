// SPDX-License-Identifier: Apache-2.0
//
// The type cube: a box of up to 100 dimensions, stored as the doubles of one corner and then those
// of the opposite one. The type earth is a cube that is a point on the Earth's surface. Any thread.
#ifndef DBASPOT_TYPES_CONTRIB_CUBE_H
#define DBASPOT_TYPES_CONTRIB_CUBE_H

#include "types/ops.h"

enum { OID_CUBE = 9230, OID_EARTH = 9232 };

#define CUBE_DIMENSIONS_MAX 100
#define EARTH_RADIUS_M      6378168.0

extern const TypeOps cube_ops;

/* The corners are as they were given, so either may have the greater coordinate. */
typedef struct Cube {
    uint32_t dimensions;
    double first[CUBE_DIMENSIONS_MAX], second[CUBE_DIMENSIONS_MAX];
} Cube;

void cube_unpack(Str bytes, Cube *out);
/* Makes a value of out->type; 23514 if that is earth, and the cube is no point on its surface. */
Status cube_pack(Ctx *ctx, Scope *scope, const Cube *cube, Datum *out);
bool cube_is_point(const Cube *cube);
/* The bounds in a dimension, counted from 0. They are 0 in those that the cube lacks. */
double cube_low(const Cube *cube, uint32_t at);
double cube_high(const Cube *cube, uint32_t at);

#endif
