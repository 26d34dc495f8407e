// SPDX-License-Identifier: Apache-2.0
//
// The functions that change a geometry's SRID, dimensions, structure or coordinates.
// Any thread.
#include "func/spatial/nearest.h"
#include "func/spatial/spatial_int.h"

SPATIAL_KERNEL(spatial_set_srid)
{
    Status st = srid_check(call->ctx, arg[1].int32, &g->srid);

    return st == OK ? spatial_return(call, g, out) : st;
}

SPATIAL_KERNEL(spatial_force_dimensions)
{
    g->has_z = call->func->variant & HAS_Z;
    g->has_m = call->func->variant & HAS_M;
    return spatial_return(call, g, out);
}

/* ST_Multi, or with a variant ST_ForceCollection. */
SPATIAL_KERNEL(spatial_multi)
{
    Figure part = g->root;

    if (!figure_is_collection(&part)) {
        uint32_t count = call->func->variant || !figure_is_empty(&part);

        g->root = (Figure){figure_multi_kind(part.kind), count, count, .parts = &part};
    }
    if (call->func->variant)
        g->root.kind = FIGURE_COLLECTION;
    return spatial_return(call, g, out);
}

typedef struct Extraction {
    FuncCall *call;
    Figure found;
} Extraction;

static Status extract_part(void *arg, Figure *figure)
{
    Extraction *e = arg;

    if (figure_multi_kind(figure->kind) != e->found.kind)
        return OK;
    return figure_add_part(e->call->ctx, e->call->scope, &e->found, *figure);
}

SPATIAL_KERNEL(spatial_extract)
{
    int32_t kind = spatial_int_arg(call, arg, 1, FIGURE_ANY);

    if (kind < FIGURE_ANY || kind > FIGURE_POLYGON)
        return SPATIAL_FAIL(call, "only point, linestring and polygon may be extracted");
    if (kind == FIGURE_ANY)
        kind = FIGURE_POINT + figure_dimension(&g->root);
    if (!figure_is_collection(&g->root))
        return spatial_return_figure(
            call, g, g->root.kind == (FigureKind)kind ? g->root : (Figure){.kind = kind}, out);
    Extraction e = {call, {.kind = figure_multi_kind(kind)}};
    Status st = figure_each_simple(&g->root, extract_part, &e);

    return st == OK ? spatial_return_figure(call, g, e.found, out) : st;
}

// --- the order of points ------------------------------------------------------------------------

static Status reverse_path(void *arg UNUSED, Figure *path)
{
    for (uint32_t i = 0; i < path->count / 2; i++) {
        Coord kept = path->coords[i];

        path->coords[i] = path->coords[path->count - 1 - i];
        path->coords[path->count - 1 - i] = kept;
    }
    return OK;
}

SPATIAL_KERNEL(spatial_reverse)
{
    Status st = figure_each_path(&g->root, reverse_path, NULL);

    return st == OK ? spatial_return(call, g, out) : st;
}

static Status orient_rings(void *clockwise, Figure *figure)
{
    Status st = OK;

    for (uint32_t i = 0; figure->kind == FIGURE_POLYGON && i < figure->count && st == OK; i++) {
        if ((ring_signed_area(&figure->parts[i]) < 0) != (*(bool *)clockwise == (i == 0)))
            st = reverse_path(NULL, &figure->parts[i]);
    }
    return st;
}

SPATIAL_KERNEL(spatial_orient)
{
    Status st =
        figure_each_simple(&g->root, orient_rings, &(bool){call->func->variant == IS_CLOCKWISE});

    return st == OK ? spatial_return(call, g, out) : st;
}

// --- affine maps --------------------------------------------------------------------------------

typedef struct Affine {
    double xx, xy, yx, yy, zz;
    Coord offset;
} Affine;

static Status move_path(void *arg, Figure *path)
{
    const Affine *a = arg;

    for (Coord *c = path->coords; c < path->coords + path->count; c++)
        *c = (Coord){a->xx * c->x + a->xy * c->y + a->offset.x,
                     a->yx * c->x + a->yy * c->y + a->offset.y, a->zz * c->z + a->offset.z, c->m};
    return OK;
}

/* The origin is two numbers, a point, or (0, 0). */
static Status find_rotation(FuncCall *call, const Datum *arg, Affine *out)
{
    double sine = sin(arg[1].float64), cosine = cos(arg[1].float64);
    Coord origin = {0};
    int32_t srid;

    if (call->args_count == 4)
        origin = (Coord){.x = arg[2].float64, .y = arg[3].float64};
    if (call->args_count == 3 && !wkb_point(datum_str(&arg[2]), &origin, &srid))
        return SPATIAL_FAIL(call, "the origin of a rotation must be a point");
    *out = (Affine){cosine,
                    -sine,
                    sine,
                    cosine,
                    1,
                    {.x = origin.x - cosine * origin.x + sine * origin.y,
                     .y = origin.y - sine * origin.x - cosine * origin.y}};
    return OK;
}

SPATIAL_KERNEL(spatial_move)
{
    Status st = OK;
    Affine a = {.xy = 1, .yx = 1, .zz = 1}; /* that of MOVE_FLIP */
    int how = call->func->variant;

    if (how == MOVE_TRANSLATE)
        a = (Affine){1, 0, 0,
                     1, 1, {arg[1].float64, arg[2].float64, spatial_float_arg(call, arg, 3, 0), 0}};
    else if (how == MOVE_SCALE)
        a = (Affine){
            .xx = arg[1].float64, .yy = arg[2].float64, .zz = spatial_float_arg(call, arg, 3, 1)};
    else if (how == MOVE_AFFINE)
        a = (Affine){arg[1].float64,
                     arg[2].float64,
                     arg[3].float64,
                     arg[4].float64,
                     1,
                     {.x = arg[5].float64, .y = arg[6].float64}};
    else if (how == MOVE_ROTATE)
        TRY(find_rotation(call, arg, &a));
    TRY(figure_each_path(&g->root, move_path, &a));
    TRY(spatial_return(call, g, out));
done:
    return st;
}

// --- fewer points -------------------------------------------------------------------------------

/* Removes the lines and rings that have too few points left, and what becomes empty by that. */
static void drop_collapsed(Figure *figure)
{
    uint32_t kept = 0;

    if (figure_has_coords(figure)) {
        if (figure->kind == FIGURE_LINE && figure->count < 2)
            figure->count = 0;
        return;
    }
    for (uint32_t i = 0; i < figure->count; i++) {
        Figure *part = &figure->parts[i];

        drop_collapsed(part);
        if (part->count >= (figure->kind == FIGURE_POLYGON ? 4u : 1u))
            figure->parts[kept++] = *part;
        else if (figure->kind == FIGURE_POLYGON && i == 0)
            break;
    }
    figure->count = kept;
}

typedef struct Grid {
    Coord origin, size;
} Grid;

static double snap(double value, double origin, double size)
{
    return size > 0 ? rint((value - origin) / size) * size + origin : value;
}

static Status snap_path(void *arg, Figure *path)
{
    const Grid *grid = arg;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < path->count; i++) {
        Coord c = path->coords[i];
        const Coord *last = kept ? &path->coords[kept - 1] : NULL;

        c.x = snap(c.x, grid->origin.x, grid->size.x);
        c.y = snap(c.y, grid->origin.y, grid->size.y);
        if (last == NULL || !coord_equal_2d(c, *last) || c.z != last->z || c.m != last->m)
            path->coords[kept++] = c;
    }
    path->count = kept;
    return OK;
}

/* (geometry, size), (geometry, x size, y size), or the same with an origin before the sizes. */
SPATIAL_KERNEL(spatial_snap_to_grid)
{
    uint32_t sizes = call->args_count == 5 ? 3 : 1;
    Grid grid = {.size = {.x = arg[sizes].float64, .y = arg[call->args_count - 1].float64}};

    if (call->args_count == 5)
        grid.origin = (Coord){.x = arg[1].float64, .y = arg[2].float64};
    Status st = figure_each_path(&g->root, snap_path, &grid);

    drop_collapsed(&g->root);
    return st == OK ? spatial_return(call, g, out) : st;
}

typedef struct Simplification {
    FuncCall *call;
    double tolerance;
} Simplification;

/* Douglas and Peucker's method. `ends` is a stack of the kept points that are still ahead. */
static Status simplify_path(void *arg, Figure *path)
{
    Status st = OK;
    const Simplification *s = arg;
    uint32_t start = 0, kept = 1, depth = 0;
    Coord *c = path->coords, unused;
    void *room;

    if (path->count < 3)
        return OK;
    TRY(scope_alloc_data(s->call->ctx, s->call->scope, path->count * sizeof(uint32_t), &room));
    uint32_t *ends = room;
    for (ends[depth++] = path->count - 1; depth;) {
        uint32_t end = ends[depth - 1], farthest = 0;
        double greatest = s->tolerance;

        TRY(ctx_charge(s->call->ctx, end - start));
        for (uint32_t i = start + 1; i < end; i++) {
            double distance = plane_metric.to_edge(c[i], c[start], c[end], &unused);

            if (distance > greatest) {
                greatest = distance;
                farthest = i;
            }
        }
        if (farthest) {
            ends[depth++] = farthest;
        } else {
            start = ends[--depth];
            c[kept++] = c[start];
        }
    }
    path->count = kept == 2 && coord_equal_2d(c[0], c[1]) ? 1 : kept;
done:
    return st;
}

SPATIAL_KERNEL(spatial_simplify)
{
    bool was_empty = figure_is_empty(&g->root);
    Status st =
        figure_each_path(&g->root, simplify_path, &(Simplification){call, fabs(arg[1].float64)});

    if (st != OK)
        return st;
    drop_collapsed(&g->root);
    return figure_is_empty(&g->root) && !was_empty ? kernel_return_null(out)
                                                   : spatial_return(call, g, out);
}
