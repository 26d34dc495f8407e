// SPDX-License-Identifier: Apache-2.0
//
// point: two doubles, held as a string of 16 bytes. The type has no order.
// Any thread.
#ifndef DBASPOT_TYPES_SCALAR_POINT_H
#define DBASPOT_TYPES_SCALAR_POINT_H

#include "types/ops.h"

typedef struct Point {
    double x, y;
} Point;

static inline Point point_unpack(Str bytes)
{
    Point point;

    memcpy(&point, bytes.ptr, sizeof point);
    return point;
}

static inline Status point_pack(Ctx *ctx, Scope *scope, Point point, Datum *out)
{
    return type_keep_bytes(ctx, scope, str_make((const char *)&point, sizeof point), out);
}

#endif
