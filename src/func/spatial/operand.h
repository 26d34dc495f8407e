// SPDX-License-Identifier: Apache-2.0
//
// The driver of functions that compare two geometries. It keeps what has been prepared for each
// argument while its value stays the same, as it does for a constant or the outer row of a join.
// The thread of the call.
#ifndef DBASPOT_FUNC_SPATIAL_OPERAND_H
#define DBASPOT_FUNC_SPATIAL_OPERAND_H

#include "func/spatial/geos.h"
#include "func/spatial/locator.h"
#include "func/spatial/spatial.h"

typedef struct Operand {
    /* A single finite point needs no preparation, and has only these. */
    Str bytes;
    bool is_point;
    Coord point;
    int32_t srid;
    /* The rest is valid after operand_prepare, and lies in `scope`. */
    bool is_spherical; /* the tree has unit vectors, and the extent is a window of places */
    Scope *scope;
    Str prepared;  /* a copy of the bytes */
    bool is_known; /* they have been compared in this batch */
    uint32_t uses; /* rows with this value */
    Geometry geometry;
    Extent extent;
    Locator *locator;
    bool is_indexed;
    GeosShape *shape;
} Operand;

/* Computes one row. */
typedef Status (*PairFunc)(FuncCall *call, Operand pair[static 2], const Vector *const *args,
                           uint32_t row, Datum *out);
/* For results of type boolean and double precision. */
Status operand_each_pair(FuncCall *call, const Vector *const *args, uint32_t rows, PairFunc func,
                         bool is_spherical, Vector *out);

Status operand_prepare(Ctx *ctx, Operand *operand);
/* These two prepare it too. REQUIRES of the first: it is a polygon or a multipolygon. */
Status operand_locate(Ctx *ctx, Operand *operand, Coord point, Location *out);
Status operand_shape(Ctx *ctx, Operand *operand, GeosShape **out);

#endif
