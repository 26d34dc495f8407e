// SPDX-License-Identifier: Apache-2.0
//
// The table of spatial functions, and the driver of those that take parsed arguments.
// See spatial.h.
#include "func/spatial/geos.h"
#include "func/spatial/spatial_int.h"

#define OID_GEOMETRY_WINDOW  11521
#define OID_GEOGRAPHY_WINDOW 11522

static const FuncInfo rows[] = {
#define ROW(oid_, name_, result_, cost_, args_, ...) \
    {.oid = (oid_),                                  \
     .name = (name_),                                \
     .result = (result_),                            \
     .cost = (cost_),                                \
     FUNC_ARGS args_,                                \
     .example = "",                                  \
     .extension = SPATIAL_EXTENSION,                 \
     __VA_ARGS__},
#define SPATIAL(oid, name, result, kernel_, strict_, cost, args, ...) \
    ROW(oid, name, result, cost, args, .kernel = (kernel_), .strict = (strict_), __VA_ARGS__)
#define SPATIAL_SET(oid, name, result, set_, args, ...) \
    ROW(oid, name, result, 100, args, .set = (set_), .strict = true, __VA_ARGS__)
#include "func/spatial/spatial.def"
};

const FuncInfo *spatial_rows(uint32_t *count)
{
    *count = ARRAY_COUNT(rows);
    return rows;
}

SpatialSearch spatial_search_of(const FuncInfo *func)
{
    if (func->kernel == spatial_dwithin)
        return SPATIAL_SEARCH_RADIUS;
    if (func->kernel == spatial_relation && func->variant != RELATION_DISJOINT)
        return SPATIAL_SEARCH_OVERLAP;
    if (func->kernel == spatial_box_relation && func->variant <= BOX_OVERLAPS_ND)
        return SPATIAL_SEARCH_OVERLAP;
    return SPATIAL_SEARCH_NONE;
}

const FuncInfo *spatial_window_func(Oid type)
{
    return func_by_oid(type == OID_GEOGRAPHY ? OID_GEOGRAPHY_WINDOW : OID_GEOMETRY_WINDOW);
}

Status spatial_check_srids(Ctx *ctx, int32_t a, int32_t b)
{
    if (LIKELY(a == b))
        return OK;
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                       "Operation on mixed SRID geometries (%d != %d)", a, b);
}

Status spatial_apply(FuncCall *call, const Datum *arg, SpatialFunc func, Datum *out)
{
    Status st = OK;
    Geometry g[2];

    for (uint32_t k = 0; k < MIN(call->args_count, ARRAY_COUNT(g)); k++) {
        if (!type_is_spatial(call->func->args[k]))
            continue;
        TRY(wkb_read(call->ctx, call->scope, datum_str(&arg[k]), &g[k]));
        if (k && type_is_spatial(call->func->args[0]))
            TRY(spatial_check_srids(call->ctx, g[0].srid, g[k].srid));
    }
    TRY(func(call, arg, g, out));
done:
    return st;
}
