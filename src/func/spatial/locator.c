// SPDX-License-Identifier: Apache-2.0
//
// Counts the edges that a ray from the point crosses. The extent is cut into horizontal bands, and
// each band has copies of the edges that reach into it, so a point meets only a few. Each polygon
// is counted by itself, since collected ones may overlap. See locator.h.
#include "func/spatial/locator.h"

/* Bands are widened until an edge has at most so many copies on average. */
#define COPIES_PER_EDGE 6

typedef struct Edge {
    double low_x, low_y, high_x, high_y; /* low_y <= high_y */
    uint32_t polygon;
} Edge;

struct Locator {
    Extent extent;
    double bands_per_unit;
    uint32_t bands_count;
    uint32_t *ends; /* of each band's edges; the one before the first is 0 */
    Edge *edges;
};

typedef struct Builder {
    Locator *locator;
    uint32_t polygon;
    uint64_t copies;
} Builder;

static inline uint32_t band_of(const Locator *l, double y)
{
    double band = (y - l->extent.low.y) * l->bands_per_unit;

    return band >= 1 ? (uint32_t)MIN(band, l->bands_count - 1) : 0;
}

/* The first pass has no arrays and sums up, the second counts by band, and the third copies. */
static Status add_ring(void *arg, Figure *ring)
{
    Builder *b = arg;
    Locator *l = b->locator;

    for (uint32_t i = 1; i < ring->count; i++) {
        bool rises = ring->coords[i - 1].y <= ring->coords[i].y;
        Coord low = ring->coords[i - rises], high = ring->coords[i - !rises];
        uint32_t first = band_of(l, low.y), last = MAX(band_of(l, high.y), first);

        b->copies += last - first + 1;
        for (uint32_t band = first; l->ends && band <= last; band++) {
            if (l->edges)
                l->edges[l->ends[band + 1]] = (Edge){low.x, low.y, high.x, high.y, b->polygon};
            l->ends[band + 1]++;
        }
    }
    return OK;
}

static Status add_polygon(void *arg, Figure *polygon)
{
    ((Builder *)arg)->polygon++;
    return figure_each_path(polygon, add_ring, arg);
}

Status locator_build(Ctx *ctx, Scope *scope, const Figure *polygons, bool is_indexed, Locator **out)
{
    Status st = OK;
    Locator *l = scope_new(scope, Locator);
    uint64_t coords = figure_count_coords(polygons);
    Builder b = {l, 0, 0};
    void *room;

    l->extent = figure_extent(polygons);
    for (l->bands_count = is_indexed ? (uint32_t)coords + 1 : 1;;
         l->bands_count = l->bands_count / 4 + 1) {
        l->bands_per_unit = l->bands_count / (l->extent.high.y - l->extent.low.y);
        b.copies = 0;
        TRY(ctx_charge(ctx, coords));
        TRY(figure_each_simple((Figure *)polygons, add_polygon, &b));
        if (b.copies <= coords * COPIES_PER_EDGE)
            break;
    }
    size_t edges_bytes = b.copies * sizeof(Edge),
           ends_bytes = (l->bands_count + 1) * sizeof *l->ends;
    TRY(scope_alloc_data(ctx, scope, edges_bytes + ends_bytes, &room));
    l->ends = memset((char *)room + edges_bytes, 0, ends_bytes);
    TRY(figure_each_simple((Figure *)polygons, add_polygon, &b));
    /* Each count becomes the start of its band, which the copying moves to the end. */
    for (uint32_t band = 1, start = 0; band <= l->bands_count; band++) {
        uint32_t count = l->ends[band];

        l->ends[band] = start;
        start += count;
    }
    l->edges = room;
    TRY(figure_each_simple((Figure *)polygons, add_polygon, &b));
    *out = l;
done:
    return st;
}

Location locator_find(const Locator *l, Coord p)
{
    if (p.x < l->extent.low.x || p.x > l->extent.high.x || p.y < l->extent.low.y ||
        p.y > l->extent.high.y)
        return LOCATION_OUTSIDE;
    uint32_t band = band_of(l, p.y), polygon = 0;
    bool is_inside = false;

    for (const Edge *e = l->edges + l->ends[band]; e < l->edges + l->ends[band + 1]; e++) {
        if (e->polygon != polygon && is_inside)
            break;
        polygon = e->polygon;
        if (p.y < e->low_y || p.y > e->high_y)
            continue;
        double side =
            (e->high_x - e->low_x) * (p.y - e->low_y) - (p.x - e->low_x) * (e->high_y - e->low_y);

        if (side == 0 && p.x >= MIN(e->low_x, e->high_x) && p.x <= MAX(e->low_x, e->high_x))
            return LOCATION_BOUNDARY;
        is_inside ^= side > 0 && p.y < e->high_y;
    }
    return is_inside ? LOCATION_INSIDE : LOCATION_OUTSIDE;
}
