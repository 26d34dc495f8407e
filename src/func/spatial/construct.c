// SPDX-License-Identifier: Apache-2.0
//
// The functions and aggregates that make a geometry or a box out of numbers or other geometries.
// Any thread.
#include "func/agg_values.h"
#include "func/spatial/geos.h"
#include "func/spatial/spatial_int.h"

/* The variant says which ordinates follow x and y. An SRID may come last. */
DATUM_KERNEL(spatial_make_point)
{
    Geometry like = {.has_z = call->func->variant & HAS_Z, .has_m = call->func->variant & HAS_M};
    uint32_t count = 2u + like.has_z + like.has_m;
    Coord at = {arg[0].float64, arg[1].float64, like.has_z ? arg[2].float64 : 0,
                like.has_m ? arg[count - 1].float64 : 0};
    Status st = srid_check(call->ctx, spatial_int_arg(call, arg, count, 0), &like.srid);

    return st == OK ? spatial_return_point(call, &like, at, out) : st;
}

DATUM_KERNEL(spatial_make_envelope)
{
    Extent extent = {{.x = arg[0].float64, .y = arg[1].float64},
                     {.x = arg[2].float64, .y = arg[3].float64}};
    Geometry geometry = {.root = figure_of_extent(call->scope, &extent, false)};
    Status st = srid_check(call->ctx, spatial_int_arg(call, arg, 4, 0), &geometry.srid);

    return st == OK ? spatial_return(call, &geometry, out) : st;
}

SPATIAL_KERNEL(spatial_make_box)
{
    Extent extent = EXTENT_EMPTY;

    for (int k = 0; k < 2; k++) {
        if (g[k].root.kind != FIGURE_POINT || g[k].root.count == 0)
            return SPATIAL_FAIL(call, "the corners of a box must be points");
        extent_add(&extent, g[k].root.coords[0]);
    }
    return extent_pack(call->ctx, call->scope, extent, out);
}

static Status add_ring(FuncCall *call, Geometry *polygon, const Geometry *ring)
{
    if (ring->root.kind != FIGURE_LINE)
        return SPATIAL_FAIL(call, "the rings of a polygon must be lines");
    Status st = spatial_check_srids(call->ctx, polygon->srid, ring->srid);

    return st == OK ? figure_add_part(call->ctx, call->scope, &polygon->root, ring->root) : st;
}

/* The second argument is an array of holes, or an SRID. */
SPATIAL_KERNEL(spatial_make_polygon)
{
    Status st = OK;
    Geometry polygon = {g->srid, g->has_z, g->has_m, {.kind = FIGURE_POLYGON}}, hole;
    DatumList holes = {0};

    TRY(add_ring(call, &polygon, g));
    if (call->args_count > 1 && arg[1].type.oid == OID_INT4)
        TRY(srid_check(call->ctx, arg[1].int32, &polygon.srid));
    else if (call->args_count > 1)
        TRY(kernel_plain_elements(call, &arg[1], &holes));
    for (uint32_t i = 0; i < holes.count; i++) {
        TRY(wkb_read(call->ctx, call->scope, datum_str(&holes.data[i]), &hole));
        TRY(add_ring(call, &polygon, &hole));
    }
    TRY(figure_check(call->ctx, &polygon.root));
    TRY(spatial_return(call, &polygon, out));
done:
    return st;
}

SPATIAL_KERNEL(spatial_envelope)
{
    Extent extent = figure_extent(&g->root);

    if (!extent_is_empty(&extent))
        *g = (Geometry){.srid = g->srid, .root = figure_of_extent(call->scope, &extent, true)};
    return spatial_return(call, g, out);
}

/* (geometry or box, distance) or (geometry or box, dx, dy). */
SPATIAL_KERNEL(spatial_expand)
{
    bool is_box = out->type.oid != OID_GEOMETRY;
    Extent e = is_box ? extent_unpack(datum_str(arg)) : figure_extent(&g->root);
    double dx = arg[1].float64, dy = spatial_float_arg(call, arg, 2, dx);
    double other = call->args_count == 2 ? dx : 0;

    if (!is_box && extent_is_empty(&e))
        return spatial_return(call, g, out);
    e.low = (Coord){e.low.x - dx, e.low.y - dy, e.low.z - other, e.low.m - other};
    e.high = (Coord){e.high.x + dx, e.high.y + dy, e.high.z + other, e.high.m + other};
    if (is_box)
        return extent_pack(call->ctx, call->scope, e, out);
    return spatial_return_figure(call, g, figure_of_extent(call->scope, &e, false), out);
}

// --- several geometries into one ----------------------------------------------------------------

/* A line that starts where the last part has ended does not repeat that point. */
static Status extend_line(FuncCall *call, Figure *line, const Figure *part)
{
    Status st = OK;

    for (uint32_t i = 0; part->kind == FIGURE_MULTIPOINT && i < part->count; i++)
        TRY(extend_line(call, line, &part->parts[i]));
    for (uint32_t i = 0; figure_has_coords(part) && i < part->count; i++) {
        if (i || part->kind == FIGURE_POINT || line->count == 0 ||
            !coord_equal_2d(line->coords[line->count - 1], part->coords[0]))
            TRY(figure_add_coord(call->ctx, call->scope, line, part->coords[i]));
    }
done:
    return st;
}

static Status gather_part(FuncCall *call, int how, Geometry *whole, const Geometry *part)
{
    FigureKind kind = figure_multi_kind(part->root.kind);

    if (how == GATHER_COLLECT && (whole->has_z != part->has_z || whole->has_m != part->has_m))
        return SPATIAL_FAIL(call, "Cannot ST_Collect geometries with differing dimensionality.");
    whole->has_z |= part->has_z;
    whole->has_m |= part->has_m;
    if (how == GATHER_LINE)
        return extend_line(call, &whole->root, &part->root);
    whole->root.kind =
        whole->root.count == 0 || whole->root.kind == kind ? kind : FIGURE_COLLECTION;
    return figure_add_part(call->ctx, call->scope, &whole->root, part->root);
}

Status spatial_gather(FuncCall *call, int how, const Datum *values, uint32_t count, Datum *out)
{
    Status st = OK;
    Geometry whole = {0}, part;
    uint32_t used = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (values[i].is_null)
            continue;
        TRY(wkb_read(call->ctx, call->scope, datum_str(&values[i]), &part));
        if (how == GATHER_LINE && !figure_has_coords(&part.root) &&
            part.root.kind != FIGURE_MULTIPOINT)
            continue;
        if (used++ == 0)
            whole = (Geometry){part.srid,
                               part.has_z,
                               part.has_m,
                               {.kind = how == GATHER_LINE ? FIGURE_LINE : FIGURE_COLLECTION}};
        TRY(spatial_check_srids(call->ctx, whole.srid, part.srid));
        TRY(gather_part(call, how, &whole, &part));
    }
    if (used == 0)
        return kernel_return_null(out);
    if (how == GATHER_UNION && used == 1)
        whole.root = whole.root.parts[0];
    else if (how == GATHER_UNION)
        TRY(geos_construct(call->ctx, call->scope, &(GeosRequest){.op = GEOS_UNARY_UNION}, &whole));
    TRY(spatial_return(call, &whole, out));
done:
    return st;
}

/* Of an array, or of two geometries. */
DATUM_KERNEL(spatial_gather_arguments)
{
    DatumList values = {(Datum *)arg, call->args_count, call->args_count};
    Status st = call->args_count == 1 ? kernel_elements(call, arg, &values) : OK;

    if (call->args_count == 2 && arg[0].is_null != arg[1].is_null)
        return kernel_return(datum_str(&arg[arg[0].is_null]), out);
    return st == OK ? spatial_gather(call, call->func->variant, values.data, values.count, out)
                    : st;
}

// --- aggregates ---------------------------------------------------------------------------------

static Status keep_value(AggCall *call, void *state, const Vector *const *in, uint32_t row)
{
    if (vector_is_null(in[0], row))
        return OK;
    return agg_values_push(call, state, datum_from_vector(in[0], row));
}

AGG_BYTES(spatial_gather, AggValues)
AGG_UPDATE_BY_ROW(spatial_gather, keep_value)

Status agg_spatial_gather_combine(AggCall *call, void *into, const void *from)
{
    Status st = OK;
    const AggValues *values = from;

    for (uint32_t i = 0; i < values->count && st == OK; i++)
        st = agg_values_push(call, into, values->elements[i]);
    return st;
}

Status agg_spatial_gather_finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    Status st = OK;
    FuncCall inner = {.ctx = call->ctx, .scope = scope_open(call->scope, "geometries")};
    int how = strcmp(call->agg->name, "st_collect") == 0 ? GATHER_COLLECT : GATHER_UNION;

    if (strcmp(call->agg->name, "st_makeline") == 0)
        how = GATHER_LINE;
    for (uint32_t i = 0; i < count; i++) {
        const AggValues *values = states[i];
        Datum result = {.type = out->type, .is_null = values->count == 0};

        if (values->count)
            TRY(spatial_gather(&inner, how, values->elements, values->count, &result));
        if (!result.is_null)
            TRY(value_own(call->ctx, call->scope, out->phys, result.bytes));
        vector_put_datum(out, call->scope, i, count, &result);
        scope_reset(inner.scope);
    }
done:
    scope_close(inner.scope);
    return st;
}

typedef struct ExtentState {
    bool is_set;
    Extent extent;
} ExtentState;

static void widen(ExtentState *state, Extent extent)
{
    if (extent_is_empty(&extent))
        return;
    if (!state->is_set)
        *state = (ExtentState){true, extent};
    extent_add(&state->extent, extent.low);
    extent_add(&state->extent, extent.high);
}

AGG_BYTES(spatial_extent, ExtentState)
AGG_UPDATES(spatial_extent, ExtentState, const StrView *views = v->values,
            widen(s, wkb_extent(strview_str(&views[at]))))

Status agg_spatial_extent_combine(AggCall *call UNUSED, void *into, const void *from)
{
    const ExtentState *other = from;

    if (other->is_set)
        widen(into, other->extent);
    return OK;
}

Status agg_spatial_extent_finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < count && st == OK; i++) {
        const ExtentState *state = states[i];
        Datum result = {.type = out->type};

        st = extent_pack(call->ctx, call->scope, state->is_set ? state->extent : EXTENT_EMPTY,
                         &result);
        vector_put_datum(out, call->scope, i, count, &result);
    }
    return st;
}
