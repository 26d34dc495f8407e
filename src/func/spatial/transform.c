// SPDX-License-Identifier: Apache-2.0
//
// ST_Transform, and the functions behind spatial_ref_sys, geometry_columns and the version texts.
// Any thread.
#include "func/spatial/transform.h"

#include "func/extension/extension.h"
#include "func/spatial/geos.h"
#include "func/spatial/spatial_int.h"
#include "types/spatial/proj.h"

/* The key is the two systems, each with a terminator. */
static Status open_transformation(Ctx *ctx, Scope *scope, Str key, void **out)
{
    return transformation_open(ctx, scope, key.ptr, key.ptr + strlen(key.ptr) + 1,
                               (Transformation **)out);
}

static Status transform(FuncCall *call, Geometry *geometry, const char *from, const char *to)
{
    StrBuf *key = kernel_buffer(call);
    void *transformation;

    strbuf_append(key, from, strlen(from) + 1);
    strbuf_append(key, to, strlen(to) + 1);
    Status st = kernel_compiled(call, strbuf_str(key), open_transformation, &transformation);

    return st == OK ? transformation_apply(call->ctx, transformation, geometry) : st;
}

static Status check_has_srid(FuncCall *call, const Geometry *geometry)
{
    return geometry->srid ? OK : SPATIAL_FAIL(call, "Input geometry has unknown (0) SRID");
}

Status spatial_transform_to(FuncCall *call, Geometry *geometry, int32_t srid)
{
    Status st = OK;

    TRY(check_has_srid(call, geometry));
    if (geometry->srid != srid)
        TRY(transform(call, geometry, scope_printf(call->scope, "%d", geometry->srid),
                      scope_printf(call->scope, "%d", srid)));
    geometry->srid = srid;
done:
    return st;
}

/* (geometry, to) or (geometry, from, to), where `to` is an SRID or a text. */
SPATIAL_KERNEL(spatial_transform)
{
    Status st = OK;
    const Datum *to = &arg[call->args_count - 1];
    int32_t srid = SRID_UNKNOWN;

    if (to->type.oid == OID_INT4) {
        TRY(srid_check(call->ctx, to->int32, &srid));
        if (srid == SRID_UNKNOWN)
            return SPATIAL_FAIL(call, "%d is an invalid target SRID", to->int32);
    }
    if (call->args_count == 2)
        TRY(check_has_srid(call, g));
    if (call->args_count == 2 && srid)
        TRY(spatial_transform_to(call, g, srid));
    else
        TRY(transform(call, g,
                      call->args_count == 3 ? str_to_c(call->scope, datum_str(&arg[1]))
                                            : scope_printf(call->scope, "%d", g->srid),
                      srid ? scope_printf(call->scope, "%d", srid)
                           : str_to_c(call->scope, datum_str(to))));
    g->srid = srid;
    TRY(spatial_return(call, g, out));
done:
    return st;
}

// --- metadata -----------------------------------------------------------------------------------

typedef struct Listing {
    FuncCall *call;
    DatumList *rows;
} Listing;

static Status add_system(void *arg, int32_t srid, const char *authority)
{
    const Listing *l = arg;
    Status st = kernel_push(l->call, l->rows, (Datum){.type = sql_type(OID_INT4), .int32 = srid});

    return st == OK ? kernel_push(l->call, l->rows, datum_string(OID_TEXT, str_from(authority)))
                    : st;
}

DATUM_SET(spatial_systems)
{
    return crs_each(call->ctx, call->scope, add_system, &(Listing){call, out});
}

DATUM_KERNEL(spatial_system_text)
{
    Str text;
    Status st = crs_describe(call->ctx, call->scope, arg->int32, call->func->variant, &text);

    if (st != OK)
        return st;
    return text.ptr ? kernel_return(text, out) : kernel_return_null(out);
}

DATUM_KERNEL(spatial_typmod)
{
    int32_t typmod = MAX(arg->int32, 0);
    Geometry fields = spatial_typmod_fields(typmod);

    if (call->func->variant == TYPMOD_KIND)
        return kernel_return(str_from(spatial_typmod_kind(call->scope, typmod)), out);
    out->int32 = call->func->variant == TYPMOD_SRID ? fields.srid : 2 + fields.has_z + fields.has_m;
    out->is_null = call->func->variant == TYPMOD_DIMENSIONS && arg->int32 < 0;
    return OK;
}

DATUM_KERNEL(spatial_version)
{
    Status st = OK;
    int which = call->func->variant;
    const char *own = extension_find(STR(SPATIAL_EXTENSION))->version, *geos = NULL, *proj = NULL;
    const char *text = own;

    if (which == VERSION_GEOS || which == VERSION_FULL)
        TRY(geos_library_version(call->ctx, &geos));
    if (which == VERSION_PROJ || which == VERSION_FULL)
        TRY(crs_library_version(call->ctx, &proj));
    if (which == VERSION_SHORT)
        text = scope_printf(call->scope, "%.*s USE_GEOS=1 USE_PROJ=1 USE_STATS=0",
                            (int)(strrchr(own, '.') - own), own);
    else if (which == VERSION_FULL)
        text = scope_printf(call->scope, "POSTGIS=\"%s dbaspot\" GEOS=\"%s\" PROJ=\"%s\"", own,
                            geos, proj);
    else if (which != VERSION_LIBRARY)
        text = geos ? geos : proj;
    TRY(kernel_return(str_from(text), out));
done:
    return st;
}
