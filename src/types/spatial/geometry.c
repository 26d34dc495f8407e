// SPDX-License-Identifier: Apache-2.0
//
// Building, walking and checking the tree of a geometry.
// See geometry.h.
#include "types/spatial/geometry.h"

#define FIGURE_COUNT_MAX (UINT32_C(1) << 26)
/* A figure that grows one by one checks for cancellation after so many. */
#define CANCEL_STEP      1024

static const char *const kind_names[FIGURE_KINDS] = {
    "Geometry",   "Point",           "LineString",   "Polygon",
    "MultiPoint", "MultiLineString", "MultiPolygon", "GeometryCollection"};

const char *figure_kind_name(FigureKind kind)
{
    return kind_names[kind];
}

void figure_append_upper_name(StrBuf *out, FigureKind kind)
{
    for (const char *at = kind_names[kind]; *at; at++)
        strbuf_append_char(out, (char)(*at & ~0x20));
}

static bool cut_suffix(Str *word, char letter)
{
    bool is_present = word->len && (word->ptr[word->len - 1] | 0x20) == letter;

    word->len -= is_present;
    return is_present;
}

Status geometry_parse_kind(Ctx *ctx, Str word, Geometry *out)
{
    static const char *const unsupported[] = {
        "CircularString", "CompoundCurve",     "CurvePolygon", "MultiCurve",
        "MultiSurface",   "PolyhedralSurface", "Triangle",     "Tin"};

    out->has_m = cut_suffix(&word, 'm');
    out->has_z = cut_suffix(&word, 'z');
    for (out->root.kind = FIGURE_ANY; out->root.kind < FIGURE_KINDS; out->root.kind++) {
        if (str_equal_nocase(word, str_from(kind_names[out->root.kind])))
            return OK;
    }
    for (size_t i = 0; i < ARRAY_COUNT(unsupported); i++) {
        if (str_equal_nocase(word, str_from(unsupported[i])))
            return error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "geometry type %s is not supported",
                               unsupported[i]);
    }
    return OK;
}

// --- building -----------------------------------------------------------------------------------

Status figure_reserve(Ctx *ctx, Scope *scope, Figure *figure, uint32_t count)
{
    Status st = OK;
    size_t each = figure_has_coords(figure) ? sizeof(Coord) : sizeof(Figure);
    void *grown;

    if (count <= figure->cap)
        return count % CANCEL_STEP ? OK : ctx_check_cancel(ctx);
    if (count > FIGURE_COUNT_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "geometry is too large");
    count = MAX(count, 2 * figure->cap);
    TRY(ctx_check_cancel(ctx));
    TRY(scope_alloc_data(ctx, scope, count * each, &grown));
    if (figure->count)
        memcpy(grown, figure->coords, figure->count * each);
    figure->coords = grown;
    figure->cap = count;
done:
    return st;
}

Status figure_add_coord(Ctx *ctx, Scope *scope, Figure *figure, Coord coord)
{
    Status st = figure_reserve(ctx, scope, figure, figure->count + 1);

    ASSERT(figure_has_coords(figure));
    if (st == OK)
        figure->coords[figure->count++] = coord;
    return st;
}

Status figure_add_part(Ctx *ctx, Scope *scope, Figure *figure, Figure part)
{
    Status st = figure_reserve(ctx, scope, figure, figure->count + 1);

    ASSERT(!figure_has_coords(figure));
    if (st == OK)
        figure->parts[figure->count++] = part;
    return st;
}

Figure figure_of_coords(Scope *scope, FigureKind kind, const Coord *coords, uint32_t count)
{
    if (kind == FIGURE_POLYGON) {
        Figure *ring = scope_new(scope, Figure);

        *ring = figure_of_coords(scope, FIGURE_LINE, coords, count);
        return (Figure){kind, 1, 1, .parts = ring};
    }
    Coord *copy = memcpy(scope_new_array(scope, Coord, count), coords, count * sizeof *coords);

    return (Figure){kind, count, count, .coords = copy};
}

Figure figure_of_extent(Scope *scope, const Extent *extent, bool may_degenerate)
{
    Coord low = extent->low, high = extent->high;
    Coord corners[] = {
        low, {low.x, high.y, low.z, low.m}, high, {high.x, low.y, high.z, high.m}, low};

    if (may_degenerate && coord_equal_2d(low, high))
        return figure_of_coords(scope, FIGURE_POINT, &low, 1);
    if (may_degenerate && (low.x == high.x || low.y == high.y))
        return figure_of_coords(scope, FIGURE_LINE, (Coord[]){low, high}, 2);
    return figure_of_coords(scope, FIGURE_POLYGON, corners, ARRAY_COUNT(corners));
}

// --- walking ------------------------------------------------------------------------------------

Status figure_each_simple(Figure *figure, FigureVisit visit, void *arg)
{
    Status st = OK;

    if (!figure_is_collection(figure))
        return figure_is_empty(figure) ? OK : visit(arg, figure);
    for (uint32_t i = 0; i < figure->count && st == OK; i++)
        st = figure_each_simple(&figure->parts[i], visit, arg);
    return st;
}

Status figure_each_path(Figure *figure, FigureVisit visit, void *arg)
{
    Status st = OK;

    if (figure_has_coords(figure))
        return figure->count ? visit(arg, figure) : OK;
    for (uint32_t i = 0; i < figure->count && st == OK; i++)
        st = figure_each_path(&figure->parts[i], visit, arg);
    return st;
}

uint32_t figure_count_coords(const Figure *figure)
{
    uint32_t count = 0;

    if (figure_has_coords(figure))
        return figure->count;
    for (uint32_t i = 0; i < figure->count; i++)
        count += figure_count_coords(&figure->parts[i]);
    return count;
}

bool figure_is_empty(const Figure *figure)
{
    if (figure->count == 0 || figure_has_coords(figure))
        return figure->count == 0;
    if (figure->kind == FIGURE_POLYGON)
        return figure->parts[0].count == 0;
    for (uint32_t i = 0; i < figure->count; i++) {
        if (!figure_is_empty(&figure->parts[i]))
            return false;
    }
    return true;
}

int figure_dimension(const Figure *figure)
{
    int dimension = 0;

    if (figure->kind != FIGURE_COLLECTION)
        return ((int)figure->kind - FIGURE_POINT) % (FIGURE_MULTIPOINT - FIGURE_POINT);
    for (uint32_t i = 0; i < figure->count; i++) {
        int own = figure_dimension(&figure->parts[i]);

        dimension = MAX(dimension, own);
    }
    return dimension;
}

static inline void widen(double *low, double *high, double value)
{
    if (value < *low)
        *low = value;
    if (value > *high)
        *high = value;
}

void extent_add(Extent *extent, Coord coord)
{
    widen(&extent->low.x, &extent->high.x, coord.x);
    widen(&extent->low.y, &extent->high.y, coord.y);
    widen(&extent->low.z, &extent->high.z, coord.z);
    widen(&extent->low.m, &extent->high.m, coord.m);
}

static void add_to_extent(Extent *extent, const Figure *figure)
{
    for (uint32_t i = 0; i < figure->count; i++) {
        if (figure_has_coords(figure))
            extent_add(extent, figure->coords[i]);
        else
            add_to_extent(extent, &figure->parts[i]);
    }
}

Extent figure_extent(const Figure *figure)
{
    Extent extent = EXTENT_EMPTY;

    add_to_extent(&extent, figure);
    return extent;
}

Status figure_check(Ctx *ctx, const Figure *figure)
{
    Status st = OK;

    if (figure->kind == FIGURE_LINE && figure->count == 1)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "geometry requires more points");
    for (uint32_t i = 0; !figure_has_coords(figure) && i < figure->count; i++) {
        const Figure *part = &figure->parts[i];

        if (figure->kind != FIGURE_POLYGON)
            TRY(figure_check(ctx, part));
        else if (part->count < 4)
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "geometry requires more points");
        else if (!coord_equal_2d(part->coords[0], part->coords[part->count - 1]))
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "geometry contains non-closed rings");
    }
done:
    return st;
}

Status srid_check(Ctx *ctx, int64_t given, int32_t *out)
{
    if (given > SRID_MAX)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "SRID must not exceed %d", SRID_MAX);
    *out = given < 0 ? SRID_UNKNOWN : (int32_t)given;
    return OK;
}
