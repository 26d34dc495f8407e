// SPDX-License-Identifier: Apache-2.0
//
// The values of the types geometry and geography, as a tree in a scope. A stored value is
// little-endian EWKB with an SRID only at its root (wkb.h). The types box2d and box3d store an
// Extent, and spheroid stores an Ellipsoid followed by its name. Any thread.
#ifndef DBASPOT_TYPES_SPATIAL_GEOMETRY_H
#define DBASPOT_TYPES_SPATIAL_GEOMETRY_H

#include "types/ops.h"

#include <math.h>

enum {
    OID_GEOMETRY = 9280,
    OID_GEOMETRY_ARRAY = 9281,
    OID_GEOGRAPHY = 9282,
    OID_BOX2D = 9284,
    OID_BOX3D = 9286,
    OID_SPHEROID = 9288,
};

#define SRID_UNKNOWN     0
#define SRID_WGS84       4326
#define SRID_MAX         999999
/* Collections nest at most so deep, since the code that walks them recurses. */
#define FIGURE_DEPTH_MAX 64

extern const TypeOps geometry_ops, extent_ops, spheroid_ops;

/* The numbers are those of WKB and of type modifiers. */
typedef enum FigureKind {
    FIGURE_ANY,
    FIGURE_POINT,
    FIGURE_LINE,
    FIGURE_POLYGON,
    FIGURE_MULTIPOINT,
    FIGURE_MULTILINE,
    FIGURE_MULTIPOLYGON,
    FIGURE_COLLECTION,
    FIGURE_KINDS
} FigureKind;

/* The ordinates that a geometry lacks are 0. */
typedef struct Coord {
    double x, y, z, m;
} Coord;

/* A point or a line has `count` coordinates. Any other kind has `count` parts, and those of a
   polygon are its rings, as lines. Rings from WKB may be short or open. */
typedef struct Figure {
    FigureKind kind;
    uint32_t count, cap;
    union {
        Coord *coords;
        struct Figure *parts;
    };
} Figure;

typedef struct Geometry {
    int32_t srid;
    bool has_z, has_m;
    Figure root;
} Geometry;

/* Empty if low.x > high.x. */
typedef struct Extent {
    Coord low, high;
} Extent;

#define EXTENT_EMPTY                                    \
    ((Extent){{INFINITY, INFINITY, INFINITY, INFINITY}, \
              {-INFINITY, -INFINITY, -INFINITY, -INFINITY}})

/* The semi-major axis in metres, and the flattening. */
typedef struct Ellipsoid {
    double major, flattening;
} Ellipsoid;

#define ELLIPSOID_WGS84 ((Ellipsoid){6378137.0, 1 / 298.257223563})

static inline bool type_is_spatial(Oid type)
{
    return type == OID_GEOMETRY || type == OID_GEOGRAPHY;
}

static inline bool figure_has_coords(const Figure *figure)
{
    return figure->kind <= FIGURE_LINE;
}

static inline bool figure_is_collection(const Figure *figure)
{
    return figure->kind >= FIGURE_MULTIPOINT;
}

/* The kind of collection that holds only this kind, and the reverse. */
static inline FigureKind figure_multi_kind(FigureKind kind)
{
    return kind <= FIGURE_POLYGON ? kind + FIGURE_MULTIPOINT - FIGURE_POINT : FIGURE_COLLECTION;
}

static inline FigureKind figure_member_kind(FigureKind kind)
{
    return kind == FIGURE_COLLECTION ? FIGURE_ANY : kind - (FIGURE_MULTIPOINT - FIGURE_POINT);
}

static inline bool coord_equal_2d(Coord a, Coord b)
{
    return a.x == b.x && a.y == b.y;
}

/* "MultiPolygon"; "Geometry" for FIGURE_ANY. */
const char *figure_kind_name(FigureKind kind);
void figure_append_upper_name(StrBuf *out, FigureKind kind);
/* Reads such a name in any case, with an optional Z, M or ZM, into *out. 0A000 for curves and
   surfaces. out->root.kind is FIGURE_KINDS if the word is no such name. */
Status geometry_parse_kind(Ctx *ctx, Str word, Geometry *out);

/* These three allocate within the scope's budget. */
Status figure_reserve(Ctx *ctx, Scope *scope, Figure *figure, uint32_t count);
Status figure_add_coord(Ctx *ctx, Scope *scope, Figure *figure, Coord coord);
Status figure_add_part(Ctx *ctx, Scope *scope, Figure *figure, Figure part);
/* A point or a line with a copy of the coordinates; for a polygon they are its only ring. */
Figure figure_of_coords(Scope *scope, FigureKind kind, const Coord *coords, uint32_t count);
/* The polygon around an extent; with `may_degenerate`, a point or a line if it has no area. */
Figure figure_of_extent(Scope *scope, const Extent *extent, bool may_degenerate);

/* Calls `visit` for each point, line and polygon that is not empty. */
typedef Status (*FigureVisit)(void *arg, Figure *figure);
Status figure_each_simple(Figure *figure, FigureVisit visit, void *arg);
/* The same for each point, line and ring. */
Status figure_each_path(Figure *figure, FigureVisit visit, void *arg);

uint32_t figure_count_coords(const Figure *figure);
bool figure_is_empty(const Figure *figure);
/* 0, 1 or 2; the greatest among the parts of a collection. */
int figure_dimension(const Figure *figure);
Extent figure_extent(const Figure *figure);
/* 22023 for a line of one point, and for a ring that is open or has fewer than four. */
Status figure_check(Ctx *ctx, const Figure *figure);

/* An ordinate that is NaN leaves the extent as it is. */
void extent_add(Extent *extent, Coord coord);

static inline bool extent_is_empty(const Extent *extent)
{
    return !(extent->low.x <= extent->high.x && extent->low.y <= extent->high.y);
}

/* Of a value of box2d or box3d. */
Extent extent_unpack(Str bytes);
Status extent_pack(Ctx *ctx, Scope *scope, Extent extent, Datum *out);

/* A negative one is unknown; 22023 beyond SRID_MAX. */
Status srid_check(Ctx *ctx, int64_t given, int32_t *out);
/* Makes a value of out->type. A geography gets its default SRID, and coordinates within range. */
Status geometry_pack(Ctx *ctx, Scope *scope, Geometry *geometry, Datum *out);

/* Type modifiers have PostGIS's encoding, because clients decode pg_attribute.atttypmod. */
Status spatial_make_typmod(Ctx *ctx, Oid type, Str kind, int32_t srid, int32_t *out);
/* The kind, the dimensions and the SRID that it demands. REQUIRES: typmod >= 0. */
Geometry spatial_typmod_fields(int32_t typmod);
/* "PointZ" */
char *spatial_typmod_kind(Scope *scope, int32_t typmod);
/* "(PointZ,4326)", or "" if it demands nothing. */
char *spatial_typmod_text(Scope *scope, int32_t typmod);
/* 22023 unless the value fits. One without an SRID gets the modifier's. */
Status spatial_apply_typmod(Ctx *ctx, Scope *scope, SqlType type, StrView *value);

#endif
