// SPDX-License-Identifier: Apache-2.0
//
// Bisecting the cached entries of a geometric index by their cells. For a row group that is
// searched often, the columnar cache keeps all bisections as a tree, which spares each search most
// of its cache misses. Any thread.
#ifndef DBASPOT_EXEC_INDEX_CELL_TREE_H
#define DBASPOT_EXEC_INDEX_CELL_TREE_H

#include "func/index/cells.h"
#include "storage/ros/entries.h"

/* Some neighbouring entries of a row group. The tree also covers entries with other terms. */
typedef struct CellNode {
    unsigned __int128 position; /* of the smallest cell with all its entries, if it has one */
    CellBounds bounds;          /* of its entries' own cells, so they are often far smaller */
    uint32_t low, high;         /* its rows; `high` is not among them */
    uint32_t halves;            /* the place of the first of two neighbouring nodes; 0: a leaf */
    uint8_t size_class, bits;
    bool has_cell;
} CellNode;

/* False if the key is not that of a cell's entry. */
bool cell_of_entry(Str entry, Cell *out);
/* The first row with the first bit that the two outer keys do not share. If the entries differ in
   their size classes or positions, that parts their classes or the halves of their cell.
   REQUIRES: there are two rows or more. */
uint32_t cell_run_middle(const Chunk *keys, uint32_t low, uint32_t high);
/* The nodes for the run's row group, the root first, pinned until `scope` ends. NULL unless the
   cache has or admits them. */
Status cell_tree_pin(Ctx *ctx, Scope *scope, const EntryRun *run, const CellNode **out);

#endif
