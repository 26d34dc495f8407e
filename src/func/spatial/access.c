// SPDX-License-Identifier: Apache-2.0
//
// The functions that give a property or a part of a geometry.
// Any thread.
#include "func/spatial/spatial_int.h"

static double ordinate_of(Coord coord, int axis)
{
    return (double[]){coord.x, coord.y, coord.z, coord.m}[axis];
}

static int32_t header_field(Geometry head, int field)
{
    if (field == HEAD_SRID)
        return head.srid;
    return field == HEAD_ZM ? head.has_z * HAS_Z | head.has_m * HAS_M : 2 + head.has_z + head.has_m;
}

KERNEL_TRY_ROWS(spatial_header, {
    int32_t value = header_field(wkb_header(KERNEL_STR(0)), call->func->variant);

    if (out->phys == PHYS_INT16)
        KERNEL_RESULT(int16_t) = (int16_t)value;
    else
        KERNEL_RESULT(int32_t) = value;
})

KERNEL_TRY_ROWS(spatial_size, KERNEL_RESULT(int32_t) = (int32_t)KERNEL_STR(0).len;)

KERNEL_TEXT_ROWS(spatial_kind, {
    Geometry head = wkb_header(KERNEL_STR(0));

    if (call->func->variant == NAME_PREFIXED) {
        strbuf_printf(&buf, "ST_%s", figure_kind_name(head.root.kind));
    } else {
        figure_append_upper_name(&buf, head.root.kind);
        strbuf_append_c(&buf, head.has_m && !head.has_z ? "M" : "");
    }
})

SPATIAL_KERNEL(spatial_ordinate)
{
    int axis = call->func->variant;

    if (g->root.kind != FIGURE_POINT)
        return SPATIAL_FAIL(call, "Argument to ST_%c() must have type POINT", "XYZM"[axis]);
    if (g->root.count == 0 || (axis == AXIS_Z && !g->has_z) || (axis == AXIS_M && !g->has_m))
        return kernel_return_null(out);
    out->float64 = ordinate_of(g->root.coords[0], axis);
    return OK;
}

DATUM_KERNEL(spatial_box_ordinate)
{
    Extent extent = extent_unpack(datum_str(arg));
    int variant = call->func->variant;

    out->float64 =
        ordinate_of(variant & AXIS_HIGH ? extent.high : extent.low, variant & ~AXIS_HIGH);
    return OK;
}

SPATIAL_KERNEL(spatial_dimension)
{
    out->int32 = figure_dimension(&g->root);
    return OK;
}

static Status count_rings(void *count, Figure *figure)
{
    if (figure->kind == FIGURE_POLYGON)
        *(int32_t *)count += (int32_t)figure->count;
    return OK;
}

SPATIAL_KERNEL(spatial_count)
{
    Figure *root = &g->root;
    int32_t count = (int32_t)root->count;

    switch (call->func->variant) {
    case COUNT_COORDS: count = (int32_t)figure_count_coords(root); break;
    case COUNT_LINE_POINTS: out->is_null = root->kind != FIGURE_LINE; break;
    case COUNT_RINGS: return figure_each_simple(root, count_rings, &out->int32);
    case COUNT_HOLES:
        out->is_null = root->kind != FIGURE_POLYGON;
        count = MAX(count - 1, 0);
        break;
    default:
        if (figure_is_empty(root) || !figure_is_collection(root))
            count = !figure_is_empty(root);
    }
    out->int32 = count;
    return OK;
}

static bool is_closed(const Figure *figure)
{
    if (figure_is_empty(figure))
        return false;
    if (figure_has_coords(figure)) {
        Coord first = figure->coords[0], last = figure->coords[figure->count - 1];

        return coord_equal_2d(first, last) && first.z == last.z;
    }
    for (uint32_t i = 0; i < figure->count; i++) {
        if (!is_closed(&figure->parts[i]))
            return false;
    }
    return true;
}

/* Shells run the given way, and holes the other. */
static bool is_oriented(const Figure *figure, bool clockwise)
{
    for (uint32_t i = 0; !figure_has_coords(figure) && i < figure->count; i++) {
        const Figure *part = &figure->parts[i];

        if (figure->kind == FIGURE_POLYGON ? (ring_signed_area(part) < 0) != (clockwise == (i == 0))
                                           : !is_oriented(part, clockwise))
            return false;
    }
    return true;
}

SPATIAL_KERNEL(spatial_is)
{
    switch (call->func->variant) {
    case IS_EMPTY: out->boolean = figure_is_empty(&g->root); break;
    case IS_COLLECTION: out->boolean = figure_is_collection(&g->root); break;
    case IS_CLOSED: out->boolean = is_closed(&g->root); break;
    default: out->boolean = is_oriented(&g->root, call->func->variant == IS_CLOCKWISE);
    }
    return OK;
}

static Status first_path(void *first, Figure *path)
{
    if (*(Figure **)first == NULL)
        *(Figure **)first = path;
    return OK;
}

/* Parts count from 1, and points also from -1 at the end. */
SPATIAL_KERNEL(spatial_part)
{
    int which = call->func->variant;
    Figure *root = &g->root, *path = NULL;
    int64_t n = spatial_int_arg(call, arg, 1, which == PART_END ? -1 : 1);

    if (which == PART_START) {
        Status st = figure_each_path(root, first_path, &path);

        if (st != OK)
            return st;
        return path ? spatial_return_point(call, g, path->coords[0], out) : kernel_return_null(out);
    }
    if (which == PART_POINT || which == PART_END) {
        n += n < 0 ? root->count + 1 : 0;
        if (root->kind != FIGURE_LINE || n < 1 || n > root->count)
            return kernel_return_null(out);
        return spatial_return_point(call, g, root->coords[n - 1], out);
    }
    if (which == PART_GEOMETRY && !figure_is_collection(root))
        return n == 1 && !figure_is_empty(root) ? spatial_return(call, g, out)
                                                : kernel_return_null(out);
    if (which == PART_SHELL && root->kind == FIGURE_POLYGON && root->count == 0)
        return spatial_return_figure(call, g, (Figure){.kind = FIGURE_LINE}, out);
    if ((which != PART_GEOMETRY && root->kind != FIGURE_POLYGON) || n < 1 ||
        n + (which == PART_HOLE) > root->count)
        return kernel_return_null(out);
    return spatial_return_figure(call, g, root->parts[n - (which != PART_HOLE)], out);
}

// --- ST_Dump and ST_DumpPoints ------------------------------------------------------------------

typedef struct Dump {
    FuncCall *call;
    const Geometry *geometry;
    DatumList *rows;
    Datum path[FIGURE_DEPTH_MAX + 3]; /* a ring and a point come below the deepest part */
} Dump;

static Status add_row(Dump *d, uint32_t depth, Figure figure)
{
    Status st = OK;
    FuncCall *call = d->call;
    Datum path = {.type = sql_type(OID_INT4_ARRAY)}, value = {.type = sql_type(OID_GEOMETRY)};

    TRY(kernel_return_array(call, &(DatumList){d->path, depth, depth}, &path));
    TRY(spatial_return_figure(call, d->geometry, figure, &value));
    TRY(kernel_push(call, d->rows, path));
    TRY(kernel_push(call, d->rows, value));
done:
    return st;
}

static Status dump_figure(Dump *d, uint32_t depth, const Figure *figure)
{
    Status st = OK;
    bool gives_points = d->call->func->variant;

    if (!gives_points && !figure_is_collection(figure))
        return add_row(d, depth, *figure);
    for (uint32_t i = 0; i < figure->count && st == OK; i++) {
        d->path[depth] = (Datum){.type = sql_type(OID_INT4), .int32 = (int32_t)i + 1};
        if (figure_has_coords(figure))
            st = add_row(d, depth + 1, (Figure){FIGURE_POINT, 1, 1, .coords = &figure->coords[i]});
        else
            st = dump_figure(d, depth + 1, &figure->parts[i]);
    }
    return st;
}

DATUM_SET(spatial_dump)
{
    Geometry geometry;
    Status st = wkb_read(call->ctx, call->scope, datum_str(arg), &geometry);

    if (st != OK || figure_is_empty(&geometry.root))
        return st;
    return dump_figure(&(Dump){.call = call, .geometry = &geometry, .rows = out}, 0,
                       &geometry.root);
}
