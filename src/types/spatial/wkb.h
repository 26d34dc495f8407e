// SPDX-License-Identifier: Apache-2.0
//
// Well-known binary: ISO's form, and PostGIS's extended one (EWKB), which can carry an SRID.
// Any thread.
#ifndef DBASPOT_TYPES_SPATIAL_WKB_H
#define DBASPOT_TYPES_SPATIAL_WKB_H

#include "types/spatial/geometry.h"

#define EWKB_Z    0x80000000u
#define EWKB_M    0x40000000u
#define EWKB_SRID 0x20000000u

typedef struct WkbStyle {
    bool is_iso, is_big_endian;
} WkbStyle;

/* Either form, in either byte order. 22P03 if it is malformed. */
Status wkb_read(Ctx *ctx, Scope *scope, Str bytes, Geometry *out);
/* The bytes lie in `scope`. The default style gives the stored form. */
Status wkb_write(Ctx *ctx, Scope *scope, const Geometry *geometry, WkbStyle style, Str *out);
void wkb_append_hex(StrBuf *out, Str bytes);

/* XX001 unless the bytes are a stored value. All that follows requires one. */
Status wkb_check_stored(Ctx *ctx, Str bytes);
/* The SRID, the dimensions and the kind, without any parts. */
Geometry wkb_header(Str stored);
/* Allocates nothing. */
Extent wkb_extent(Str stored);

/* True for a single point with finite x and y. It sets only those two. */
static inline bool wkb_point(Str stored, Coord *out, int32_t *srid)
{
    uint32_t type;

    memcpy(&type, stored.ptr + 1, sizeof type);
    if ((type & 0xff) != FIGURE_POINT)
        return false;
    const char *at = stored.ptr + 1 + sizeof type;

    *srid = SRID_UNKNOWN;
    if (type & EWKB_SRID) {
        memcpy(srid, at, sizeof *srid);
        at += sizeof *srid;
    }
    memcpy(&out->x, at, sizeof out->x);
    memcpy(&out->y, at + sizeof out->x, sizeof out->y);
    return isfinite(out->x) && isfinite(out->y);
}

#endif
