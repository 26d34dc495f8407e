// SPDX-License-Identifier: Apache-2.0
//
// The terms that place a geometric value in the plane, for finding the nearest ones. They form a
// loose quadtree for each size class: a term has the class of the value's bounding box, and the
// Z-order position of the box's centre. Positions have a resolution of 2^-20, and the outermost
// cells take all beyond 2^43. Any thread.
#ifndef DBASPOT_FUNC_INDEX_CELLS_H
#define DBASPOT_FUNC_INDEX_CELLS_H

#include "func/index/opclass.h"
#include "types/scalar/point.h"

#define CELL_BITS       128u
#define CELL_TERM_BYTES (3 + CELL_BITS / 8)
/* The size class of points is 0, and this one is for shapes without finite bounds. */
#define CELL_SIZE_MAX   255u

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
/* The same class with cell_terms; NULL unless it is for points, boxes, polygons or circles. */
const OpClass *opclass_with_cells(const OpClass *opclass);

/* The smallest cell. REQUIRES: the point is finite. */
Cell cell_at(Point centre, uint8_t size_class);
/* REQUIRES: it has fewer than CELL_BITS. */
Cell cell_half(Cell cell, bool is_upper);
/* The first or last term within the cell. */
Str cell_term(Cell cell, bool is_last, char room[static CELL_TERM_BYTES]);
/* False if the term is none of a cell. */
bool cell_of_term(Str term, Cell *out);

/* No value of the cell is nearer to the point. */
double cell_distance(Cell cell, Point point);
/* Its shorter side, less what its values can reach beyond it. */
double cell_clearance(Cell cell);

#endif
