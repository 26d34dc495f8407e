// SPDX-License-Identifier: Apache-2.0
//
// Within a batch, the same address means the same value. Between batches the bytes are compared.
// See operand.h.
#include "func/spatial/operand.h"

#include "func/spatial/spatial_int.h"
#include "func/spatial/sphere.h"

/* A polygon gets an index when it has met so many points. */
#define USES_BEFORE_INDEX 4

static inline void set_value(Operand *operand, Str bytes)
{
    if (bytes.ptr == operand->bytes.ptr && bytes.len == operand->bytes.len) {
        operand->uses++;
        return;
    }
    operand->bytes = bytes;
    operand->is_known = false;
    operand->is_point = wkb_point(bytes, &operand->point, &operand->srid);
    if (!operand->is_point)
        operand->srid = wkb_header(bytes).srid;
}

Status operand_each_pair(FuncCall *call, const Vector *const *args, uint32_t rows, PairFunc func,
                         bool is_spherical, Vector *out)
{
    Status st = OK;
    Operand *pair = call->state;

    if (pair == NULL) {
        pair = call->state = scope_new_array(call->state_scope, Operand, 2);
        for (int k = 0; k < 2; k++)
            pair[k] = (Operand){.is_spherical = is_spherical,
                                .scope = scope_open(call->state_scope, "prepared geometry")};
    }
    pair[0].bytes = pair[1].bytes = (Str){0};
    for (uint32_t row = 0; row < rows; row++) {
        if (!kernel_row_valid(out, row))
            continue;
        Datum result = {0};

        TRY(kernel_check_cancel(call));
        set_value(&pair[0], vector_str(args[0], row));
        set_value(&pair[1], vector_str(args[1], row));
        TRY(func(call, pair, args, row, &result));
        if (result.is_null)
            kernel_set_null(call, out, row, rows);
        else if (out->phys == PHYS_BOOL)
            vector_flat(out, uint8_t)[row] = result.boolean;
        else
            vector_flat(out, double)[row] = result.float64;
    }
done:
    return st;
}

Status operand_prepare(Ctx *ctx, Operand *o)
{
    Status st = OK;
    Datum copy;

    if (o->is_known)
        return OK;
    TRY(ctx_charge(ctx, o->bytes.len));
    if (str_equal(o->prepared, o->bytes)) {
        o->is_known = true;
        o->uses++;
        return OK;
    }
    scope_reset(o->scope);
    o->prepared = (Str){0};
    o->locator = NULL;
    o->shape = NULL;
    o->uses = 1;
    TRY(wkb_read(ctx, o->scope, o->bytes, &o->geometry));
    o->extent = (o->is_spherical ? sphere_window : figure_extent)(&o->geometry.root);
    if (o->is_spherical)
        TRY(sphere_convert(ctx, &o->geometry.root));
    TRY(type_keep_bytes(ctx, o->scope, o->bytes, &copy));
    o->prepared =
        o->bytes.len > STRVIEW_INLINE_MAX ? datum_str(&copy) : str_copy(o->scope, o->bytes);
    o->is_known = true;
done:
    return st;
}

Status operand_locate(Ctx *ctx, Operand *o, Coord point, Location *out)
{
    Status st = OK;

    TRY(operand_prepare(ctx, o));
    bool wants_index = o->uses >= USES_BEFORE_INDEX;
    if (UNLIKELY(o->locator == NULL || (wants_index && !o->is_indexed))) {
        TRY(locator_build(ctx, o->scope, &o->geometry.root, wants_index, &o->locator));
        o->is_indexed = wants_index;
    }
    *out = locator_find(o->locator, point);
done:
    return st;
}

Status operand_shape(Ctx *ctx, Operand *o, GeosShape **out)
{
    Status st = operand_prepare(ctx, o);

    if (st == OK && o->shape == NULL)
        st = geos_import(ctx, o->scope, &o->geometry, &o->shape);
    *out = o->shape;
    return st;
}
