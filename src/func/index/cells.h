// SPDX-License-Identifier: Apache-2.0
//
// The terms that place a geometric value in the plane, for finding the nearest ones. They form a
// loose quadtree for each size class: a term has the class of the value's bounding box, and the
// Z-order position of the box's centre. Positions have a resolution of 2^-20, and the outermost
// cells take all beyond 2^43. A cube is placed by its first two dimensions. Any thread.
#ifndef DBASPOT_FUNC_INDEX_CELLS_H
#define DBASPOT_FUNC_INDEX_CELLS_H

#include "func/index/opclass.h"
#include "types/scalar/point.h"

#define CELL_BITS       128u
#define CELL_TERM_BYTES (3 + CELL_BITS / 8)
/* The size class of points is 0, and this one is for shapes without finite bounds. */
#define CELL_SIZE_MAX   255u
#define CELL_COVER_MAX  4u
#define CELL_WINDOW_MAX 9u

/* The values of one size class whose positions start with `bits` bits of `position`. */
typedef struct Cell {
    unsigned __int128 position; /* its other bits are 0 */
    uint8_t size_class;
    uint8_t bits;
} Cell;

/* Those that point_terms and cell_terms search. */
#define POINT_OPERATORS " ~= << >> <@ @> && "

/* The terms of point_terms and, below all of those, the value's cell. A point that is not finite
   has no cell. */
extern const TermOps cell_terms;
/* Only the cell of a geometry's or a geography's window (func/spatial/spatial.h); none if it is
   empty. It has no `search`: exec/index/window_search.h reads the cells. */
extern const TermOps spatial_terms;
/* The same class with cell_terms; NULL unless it is for points, boxes, polygons, circles or
   cubes. */
const OpClass *opclass_with_cells(const OpClass *opclass);

/* The smallest cell. REQUIRES: the point is finite. */
Cell cell_at(Point centre, uint8_t size_class);
/* REQUIRES: it has fewer than CELL_BITS. */
Cell cell_half(Cell cell, bool is_upper);
/* The smallest cell with both. REQUIRES: they have CELL_BITS, and the same size class. */
Cell cell_around(Cell a, Cell b);
unsigned __int128 cell_last_position(Cell cell);
/* The first or last term within the cell. */
Str cell_term(Cell cell, bool is_last, char room[static CELL_TERM_BYTES]);

/* A disc around the operand of a distance. */
typedef struct CellTarget {
    Point centre;
    double radius;
    double blur;       /* cells this near to the centre may all count as touching the operand */
    bool is_spherical; /* of a geography: distances are degrees of arc */
} CellTarget;

/* The type of operand for which cells bound the operator <-> of a class's type. */
Oid cell_target_type(Oid type);
/* False if the operand has no finite place. */
bool cell_target_of(Scope *scope, const Datum *operand, CellTarget *out);
/* A result of <-> in the unit of the target. */
double cell_target_distance(const CellTarget *target, double distance);

/* True only if the value is farther from the operand than `radius`. It goes by the value's bounding
   box, which takes far less time than its distance. */
bool cell_value_is_beyond(const Datum *value, const CellTarget *target, double radius);

/* A rectangle with all values of some cells. Its sides may be infinite. */
typedef struct CellBounds {
    Point low, high;
} CellBounds;

CellBounds cell_bounds(Cell cell);
/* No value within the bounds is nearer to the target. */
double cell_bounds_distance(const CellBounds *bounds, const CellTarget *target);
/* At most CELL_WINDOW_MAX cells, in order, with every value of the class that reaches into the
   window. Returns their number. */
uint32_t cell_cover_window(const CellBounds *window, uint8_t size_class, Cell *out);
/* False if no value of the cell reaches into the window. */
bool cell_meets_window(Cell cell, const CellBounds *window);
/* Cells that hold every value of the class within `radius` of the target, which may be infinite.
   Returns their number. */
uint32_t cell_cover(const CellTarget *target, double radius, uint8_t size_class,
                    Cell out[static CELL_COVER_MAX]);
/* Its shorter side, less what its values can reach beyond it. */
double cell_clearance(Cell cell);

#endif
