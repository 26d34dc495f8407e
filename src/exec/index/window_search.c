// SPDX-License-Identifier: Apache-2.0
//
// Each size class that the index has is covered by a few cells. Those hold more than the window
// does, but an entry has its value's position, so most others are dropped before their rows are
// fetched. See window_search.h.
#include "exec/index/window_search.h"

#include "exec/index/cell_tree.h"
#include "exec/index/sweep_reads.h"
#include "func/spatial/spatial.h"

/* The operators compare boxes that are rounded outwards to single precision. */
#define FLOAT_MARGIN 0x1p-21
#define MARGIN       1e-8
#define FLOAT_LIMIT  1e38

typedef struct Windows {
    CellBounds bounds[3];
    uint32_t count;
} Windows;

static double moved_outwards(double edge, double direction)
{
    if (fabs(edge) > FLOAT_LIMIT)
        return edge * direction > 0 ? direction * INFINITY : -direction * FLOAT_LIMIT;
    return edge + direction * (fabs(edge) * FLOAT_MARGIN + MARGIN);
}

/* On the sphere, what lies beyond the antimeridian appears again on the other side. */
static void split_window(Extent extent, bool is_spherical, Windows *out)
{
    CellBounds whole = {{moved_outwards(extent.low.x, -1), moved_outwards(extent.low.y, -1)},
                        {moved_outwards(extent.high.x, 1), moved_outwards(extent.high.y, 1)}};

    out->bounds[out->count++] = whole;
    if (is_spherical && whole.low.x <= -180 && whole.high.x < 180)
        out->bounds[out->count++] =
            (CellBounds){{whole.low.x + 360, whole.low.y}, {180, whole.high.y}};
    if (is_spherical && whole.high.x >= 180 && whole.low.x > -180)
        out->bounds[out->count++] =
            (CellBounds){{-180, whole.low.y}, {whole.high.x - 360, whole.high.y}};
}

static void add_range(FuncCall *call, Cell first, Cell last, const CellBounds *window,
                      TermSearch *out)
{
    char low[CELL_TERM_BYTES], high[CELL_TERM_BYTES];

    search_add_range(call, out, cell_term(first, false, low), cell_term(last, true, high));
    array_last(&out->parts)->source = window;
}

static void add_class(FuncCall *call, const Windows *windows, uint8_t size_class, TermSearch *out)
{
    Cell cells[CELL_WINDOW_MAX];

    for (const CellBounds *w = windows->bounds; w < windows->bounds + windows->count; w++) {
        if (size_class == CELL_SIZE_MAX) {
            add_range(call, (Cell){.size_class = size_class}, (Cell){.size_class = size_class}, w,
                      out);
            continue;
        }
        uint32_t count = cell_cover_window(w, size_class, cells);

        for (uint32_t first = 0, last = 0; first < count; first = ++last) {
            while (last + 1 < count &&
                   cell_last_position(cells[last]) + 1 == cells[last + 1].position)
                last++;
            add_range(call, cells[first], cells[last], w, out);
        }
    }
}

/* The first class from *size_class on that has entries; beyond CELL_SIZE_MAX if there is none. */
static Status find_class(Query *query, Scope *scratch, const TermPlan *leaf, uint32_t *size_class)
{
    Status st = OK;
    KeyRange rest = sweep_key_range(scratch, leaf, (Cell){.size_class = (uint8_t)*size_class},
                                    (Cell){.size_class = CELL_SIZE_MAX});
    Snapshot snapshot = *query->env->snapshot;
    ReadObserver *observer = snapshot.observer;
    RelationId relation = leaf->index->relation_id;
    Cell found = {.size_class = CELL_SIZE_MAX};
    uint32_t count;
    RawScan *scan;
    Str key, value;

    /* Under SERIALIZABLE only the empty classes count as read, unless the index is sharded. */
    if (!relation_is_sharded(relation))
        snapshot.observer = NULL;
    TRY(table_raw_scan_open(query->ctx, scratch, &snapshot, relation, rest, false, &scan));
    TRY(table_raw_scan_next(query->ctx, scan, &key, &value, 1, &count));
    if (count && !cell_of_entry(key, &found))
        FAIL(query->ctx, E_INDEX_CORRUPTED, "a geometric index has a malformed entry");
    uint32_t next = found.size_class + (count == 0);
    if (observer && !snapshot.observer && next > *size_class) {
        KeyRange empty = sweep_key_range(scratch, leaf, (Cell){.size_class = (uint8_t)*size_class},
                                         (Cell){.size_class = (uint8_t)(next - 1)});

        observer->note(observer, relation, &empty, NULL);
    }
    *size_class = next;
done:
    scope_reset(scratch);
    return st;
}

Status window_search(Query *query, FuncCall *call, const TermPlan *leaf, const Datum *operand,
                     TermSearch *out)
{
    Status st = OK;
    Scope *scratch = scope_open(call->scope, "size classes");
    Windows *windows = scope_new(call->scope, Windows);
    Extent extent;

    TRY(spatial_window(call->ctx, scratch, operand, &extent));
    if (extent_is_empty(&extent)) /* it equals the empty values, which have no entries */
        goto done;
    split_window(extent, leaf->index->columns[leaf->column].key.type.oid == OID_GEOGRAPHY, windows);
    for (uint32_t size_class = 0; size_class <= CELL_SIZE_MAX; size_class++) {
        TRY(find_class(query, scratch, leaf, &size_class));
        if (size_class <= CELL_SIZE_MAX)
            add_class(call, windows, (uint8_t)size_class, out);
    }
    /* A part that finds nothing makes it a union even of one range, and unions sort their keys. */
    search_add(call, out, true)->needed = 1;
done:
    scope_close(scratch);
    return st;
}

bool window_admits(const CellBounds *window, Str entry)
{
    Cell cell;

    return !cell_of_entry(entry, &cell) || cell_meets_window(cell, window);
}
