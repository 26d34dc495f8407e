// SPDX-License-Identifier: Apache-2.0
//
// For each size class, up to four cells cover the circle of the search. For a distant target they
// also cover most values, so the cells that the sweep has found to lie outside the circle are cut
// out of them. See sweep_reads.h.
#include "exec/index/sweep_reads.h"

#include "exec/index/inverted.h"

#include <stdlib.h>

typedef struct FarCell {
    Cell cell;
    double distance;
} FarCell;

struct SweepReads {
    Scope *scope;
    const TermPlan *terms;
    ReadObserver *observer;
    ARRAY(FarCell) cells;
    bool has_class[CELL_SIZE_MAX + 1];
};

KeyRange sweep_key_range(Scope *scope, const TermPlan *terms, Cell first, Cell last)
{
    char column = (char)(terms->column + 1);
    char low[CELL_TERM_BYTES], high[CELL_TERM_BYTES];

    return inverted_key_range(
        scope, str_make(&column, 1),
        &(TermSearch){.low = cell_term(first, false, low), .high = cell_term(last, true, high)});
}

SweepReads *sweep_reads_new(Scope *scope, const TermPlan *terms, ReadObserver *observer)
{
    SweepReads *reads = scope_new(scope, SweepReads);

    reads->scope = scope;
    reads->terms = terms;
    reads->observer = observer;
    return reads;
}

void sweep_reads_add_class(SweepReads *reads, uint8_t size_class)
{
    reads->has_class[size_class] = true;
}

size_t sweep_reads_add_cell(SweepReads *reads, Cell cell, double distance)
{
    array_push(reads->scope, &reads->cells, (FarCell){cell, distance});
    return 2 * sizeof(FarCell);
}

static void report(const SweepReads *reads, Cell first, Cell last)
{
    KeyRange range = sweep_key_range(reads->scope, reads->terms, first, last);

    reads->observer->note(reads->observer, reads->terms->index->relation_id, &range, NULL);
}

static int compare_cells(const void *left, const void *right)
{
    const Cell *a = &((const FarCell *)left)->cell, *b = &((const FarCell *)right)->cell;

    if (a->size_class != b->size_class)
        return a->size_class < b->size_class ? -1 : 1;
    return a->position < b->position ? -1 : a->position > b->position;
}

/* Reports the cell without the far ones, which are in order and of its class. */
static void report_without(const SweepReads *reads, Cell whole, const FarCell *far, uint32_t count)
{
    Cell from = {whole.position, whole.size_class, CELL_BITS};
    unsigned __int128 end = cell_last_position(whole);

    for (uint32_t i = 0; i < count && far[i].cell.position <= end; i++) {
        unsigned __int128 first = far[i].cell.position, last = cell_last_position(far[i].cell);

        if (last < from.position)
            continue;
        if (first > from.position)
            report(reads, from, (Cell){first - 1, whole.size_class, CELL_BITS});
        if (last >= end)
            return;
        from.position = last + 1;
    }
    report(reads, from, whole);
}

static void keep_far_cells(SweepReads *reads, double radius)
{
    FarCell *cells = reads->cells.data;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < reads->cells.count; i++) {
        if (cells[i].distance > radius)
            cells[kept++] = cells[i];
    }
    reads->cells.count = kept;
    if (kept)
        qsort(cells, kept, sizeof *cells, compare_cells);
}

void sweep_reads_report(SweepReads *reads, const CellTarget *target, double radius)
{
    uint32_t unreported = 0, next = 0; /* a size class, and a far cell */

    keep_far_cells(reads, radius);
    for (uint32_t size_class = 0; size_class <= CELL_SIZE_MAX; size_class++) {
        if (!reads->has_class[size_class])
            continue;
        if (unreported < size_class)
            report(reads, (Cell){.size_class = (uint8_t)unreported},
                   (Cell){.size_class = (uint8_t)(size_class - 1)});
        unreported = size_class + 1;
        while (next < reads->cells.count && reads->cells.data[next].cell.size_class < size_class)
            next++;
        uint32_t end = next;
        while (end < reads->cells.count && reads->cells.data[end].cell.size_class == size_class)
            end++;
        Cell cover[CELL_COVER_MAX];
        uint32_t count = cell_cover(target, radius, (uint8_t)size_class, cover);
        for (uint32_t i = 0; i < count; i++)
            report_without(reads, cover[i], end > next ? &reads->cells.data[next] : NULL,
                           end - next);
    }
    if (unreported <= CELL_SIZE_MAX)
        report(reads, (Cell){.size_class = (uint8_t)unreported},
               (Cell){.size_class = CELL_SIZE_MAX});
}
