// SPDX-License-Identifier: Apache-2.0
//
// The input, output, type modifiers and casts of geometry, geography, box2d, box3d and spheroid.
// Values of the first two are equal and ordered as their bytes are. See geometry.h.
#include "types/cast_int.h"
#include "types/float.h"
#include "types/io_int.h"
#include "types/scalar/point.h"
#include "types/spatial/geojson.h"
#include "types/spatial/proj.h"
#include "types/spatial/wkb.h"
#include "types/spatial/wkt.h"

#define TYPMOD_M          1
#define TYPMOD_Z          2
#define TYPMOD_KIND_SHIFT 2
#define TYPMOD_KIND_MASK  0x3f
#define TYPMOD_SRID_SHIFT 8
#define TYPMOD_SRID_MASK  0xfffff

// --- type modifiers -----------------------------------------------------------------------------

Status spatial_make_typmod(Ctx *ctx, Oid type, Str kind, int32_t srid, int32_t *out)
{
    Status st = OK;
    Geometry tag = {0};
    Ellipsoid ellipsoid;

    TRY(geometry_parse_kind(ctx, kind, &tag));
    if (tag.root.kind == FIGURE_KINDS)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "Invalid geometry type modifier: %.*s", (int)kind.len,
             kind.ptr);
    TRY(srid_check(ctx, srid, &srid));
    if (type == OID_GEOGRAPHY) {
        srid = srid ? srid : SRID_WGS84;
        TRY(crs_ellipsoid(ctx, srid, &ellipsoid));
    }
    *out = srid << TYPMOD_SRID_SHIFT | (int32_t)tag.root.kind << TYPMOD_KIND_SHIFT |
           tag.has_z * TYPMOD_Z | tag.has_m * TYPMOD_M;
done:
    return st;
}

Geometry spatial_typmod_fields(int32_t typmod)
{
    FigureKind kind = typmod >> TYPMOD_KIND_SHIFT & TYPMOD_KIND_MASK;

    return (Geometry){.srid = typmod >> TYPMOD_SRID_SHIFT & TYPMOD_SRID_MASK,
                      .has_z = typmod & TYPMOD_Z,
                      .has_m = typmod & TYPMOD_M,
                      .root.kind = kind < FIGURE_KINDS ? kind : FIGURE_ANY};
}

char *spatial_typmod_kind(Scope *scope, int32_t typmod)
{
    Geometry fields = spatial_typmod_fields(typmod);

    return scope_printf(scope, "%s%s%s", figure_kind_name(fields.root.kind),
                        fields.has_z ? "Z" : "", fields.has_m ? "M" : "");
}

char *spatial_typmod_text(Scope *scope, int32_t typmod)
{
    if (typmod <= 0)
        return scope_strdup(scope, "");
    int32_t srid = spatial_typmod_fields(typmod).srid;
    const char *kind = spatial_typmod_kind(scope, typmod);

    return srid ? scope_printf(scope, "(%s,%d)", kind, srid) : scope_printf(scope, "(%s)", kind);
}

static Status check_dimension(Ctx *ctx, char name, bool in_value, bool in_column)
{
    if (in_value == in_column)
        return OK;
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "%s has %c dimension but %s does not",
                       in_value ? "Geometry" : "Column", name, in_value ? "column" : "geometry");
}

/* The modifier of geometry(Geometry) is 0. It prints as none, so it demands nothing either. */
Status spatial_apply_typmod(Ctx *ctx, Scope *scope, SqlType type, StrView *value)
{
    Status st = OK;
    Str bytes = strview_str(value);

    if (type.typmod <= 0)
        return OK;
    Geometry column = spatial_typmod_fields(type.typmod), given = wkb_header(bytes);
    if (column.srid && given.srid && column.srid != given.srid)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "Geometry SRID (%d) does not match column SRID (%d)",
             given.srid, column.srid);
    if (column.root.kind != FIGURE_ANY && column.root.kind != given.root.kind)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "Geometry type (%s) does not match column type (%s)",
             figure_kind_name(given.root.kind), figure_kind_name(column.root.kind));
    TRY(check_dimension(ctx, 'Z', given.has_z, column.has_z));
    TRY(check_dimension(ctx, 'M', given.has_m, column.has_m));
    if (column.srid && !given.srid) {
        TRY(wkb_read(ctx, scope, bytes, &given));
        given.srid = column.srid;
        TRY(wkb_write(ctx, scope, &given, (WkbStyle){0}, &bytes));
        *value = strview_make(bytes.ptr, bytes.len);
    }
done:
    return st;
}

// --- geometry and geography ---------------------------------------------------------------------

static Status wrap_coords(void *ctx, Figure *path)
{
    for (Coord *c = path->coords; c < path->coords + path->count; c++) {
        if (!isfinite(c->x) || !isfinite(c->y))
            return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                               "the coordinates of a geography must be finite");
        if (fabs(c->x) > 180)
            c->x = remainder(c->x, 360);
        if (fabs(c->y) > 90)
            c->y = remainder(c->y, 360);
        if (fabs(c->y) > 90)
            c->y = copysign(180, c->y) - c->y;
    }
    return OK;
}

Status geometry_pack(Ctx *ctx, Scope *scope, Geometry *geometry, Datum *out)
{
    Status st = OK;
    Ellipsoid ellipsoid;
    Str bytes;

    if (out->type.oid == OID_GEOGRAPHY) {
        geometry->srid = geometry->srid ? geometry->srid : SRID_WGS84;
        TRY(crs_ellipsoid(ctx, geometry->srid, &ellipsoid));
        TRY(figure_each_path(&geometry->root, wrap_coords, ctx));
    }
    TRY(wkb_write(ctx, scope, geometry, (WkbStyle){0}, &bytes));
    out->string = strview_make(bytes.ptr, bytes.len);
done:
    return st;
}

typedef Status (*GeometryReader)(Ctx *ctx, Scope *scope, Str form, Geometry *out);

/* The tree is released, since COPY keeps the values of many rows in one scope. */
static Status read_value(Ctx *ctx, Scope *scope, GeometryReader reader, Str form, Datum *out)
{
    Status st = OK;
    Scope *tree = scope_open(scope, "geometry");
    Geometry geometry;

    TRY(reader(ctx, tree, form, &geometry));
    if (geometry.srid == SRID_UNKNOWN && out->type.typmod > 0)
        geometry.srid = spatial_typmod_fields(out->type.typmod).srid;
    TRY(geometry_pack(ctx, scope, &geometry, out));
    TRY(spatial_apply_typmod(ctx, scope, out->type, &out->string));
done:
    scope_close(tree);
    return st;
}

static Status geometry_input(TYPE_READ_PARAMS)
{
    return read_value(ctx, scope, geometry_parse, text, out);
}

static Status geometry_receive(TYPE_READ_PARAMS)
{
    return read_value(ctx, scope, wkb_read, text, out);
}

static void geometry_output(TYPE_WRITE_PARAMS)
{
    wkb_append_hex(out, vector_str(v, row));
}

const TypeOps geometry_ops = {
    .io = {geometry_input, geometry_output, geometry_receive, type_write_bytes},
    .check = wkb_check_stored};

// --- boxes --------------------------------------------------------------------------------------

Extent extent_unpack(Str bytes)
{
    Extent extent;

    ASSERT(bytes.len == sizeof extent);
    memcpy(&extent, bytes.ptr, sizeof extent);
    return extent;
}

Status extent_pack(Ctx *ctx, Scope *scope, Extent extent, Datum *out)
{
    out->is_null = extent_is_empty(&extent);
    extent.low.m = extent.high.m = 0;
    if (out->type.oid == OID_BOX2D || !(extent.low.z <= extent.high.z))
        extent.low.z = extent.high.z = 0;
    return type_keep_bytes(ctx, scope, str_make((const char *)&extent, sizeof extent), out);
}

static bool add_corner(Str *rest, bool is_3d, Extent *extent)
{
    Coord corner = {0};

    if (!wkt_number(rest, &corner.x) || !wkt_number(rest, &corner.y))
        return false;
    if (is_3d)
        wkt_number(rest, &corner.z);
    extent_add(extent, corner);
    return true;
}

static Status extent_input(TYPE_READ_PARAMS)
{
    bool is_3d = type.oid == OID_BOX3D;
    Extent extent = EXTENT_EMPTY;
    Str rest = text;

    if (str_equal_nocase(wkt_word(&rest), STR("BOX")) &&
        (!is_3d || (wkt_accept(&rest, '3') && str_equal_nocase(wkt_word(&rest), STR("D")))) &&
        wkt_accept(&rest, '(') && add_corner(&rest, is_3d, &extent) && wkt_accept(&rest, ',') &&
        add_corner(&rest, is_3d, &extent) && wkt_accept(&rest, ')') && str_trim(rest).len == 0 &&
        !extent_is_empty(&extent))
        return extent_pack(ctx, scope, extent, out);
    return io_bad_syntax(ctx, type_info(type.oid)->name, text);
}

static void extent_output(TYPE_WRITE_PARAMS)
{
    Extent extent = extent_unpack(vector_str(v, row));
    bool is_3d = type.oid == OID_BOX3D;

    strbuf_append_c(out, is_3d ? "BOX3D" : "BOX");
    for (int corner = 0; corner < 2; corner++) {
        Coord c = corner ? extent.high : extent.low;

        for (int i = 0; i < 2 + is_3d; i++) {
            strbuf_append_char(out, i ? ' ' : "(,"[corner]);
            ordinate_print(out, (double[]){c.x, c.y, c.z}[i], ORDINATE_DIGITS_DEFAULT);
        }
    }
    strbuf_append_char(out, ')');
}

static Status extent_check(Ctx *ctx, Str value)
{
    if (value.len == sizeof(Extent))
        return OK;
    return error_raise(ctx, E_DATA_CORRUPTED, "a stored box is malformed");
}

/* PostGIS has no binary form for boxes and spheroids, so theirs is the text. */
static Status extent_receive(TYPE_READ_PARAMS)
{
    if (!str_utf8_valid(text, NULL))
        return error_raise(ctx, E_INVALID_BINARY, "incorrect binary data format");
    return type_ops(type.oid)->io.input(ctx, scope, type, text, io, out);
}

const TypeOps extent_ops = {.io = {extent_input, extent_output, extent_receive, extent_output},
                            .check = extent_check,
                            .unordered = true};

// --- spheroid -----------------------------------------------------------------------------------

static Status spheroid_input(TYPE_READ_PARAMS)
{
    Str rest = text;
    double major, inverse;
    bool is_opened = str_equal_nocase(wkt_word(&rest), STR("SPHEROID")) &&
                     (wkt_accept(&rest, '[') || wkt_accept(&rest, '(')) && wkt_accept(&rest, '"');
    const char *name = rest.ptr, *end = is_opened ? memchr(name, '"', rest.len) : NULL;

    if (end)
        rest = str_make(end + 1, rest.len - (size_t)(end + 1 - name));
    if (!end || !wkt_accept(&rest, ',') || !wkt_number(&rest, &major) || !wkt_accept(&rest, ',') ||
        !wkt_number(&rest, &inverse) || !(wkt_accept(&rest, ']') || wkt_accept(&rest, ')')) ||
        !(major > 0) || !(inverse == 0 || inverse > 1))
        return io_bad_syntax(ctx, "spheroid", text);
    StrBuf bytes;

    strbuf_init(&bytes);
    strbuf_append(&bytes, &(Ellipsoid){major, inverse ? 1 / inverse : 0}, sizeof(Ellipsoid));
    strbuf_append(&bytes, name, (size_t)(end - name));
    Status st = type_keep_bytes(ctx, scope, strbuf_str(&bytes), out);
    strbuf_free(&bytes);
    return st;
}

static void spheroid_output(TYPE_WRITE_PARAMS)
{
    Str bytes = vector_str(v, row);
    Ellipsoid e;

    memcpy(&e, bytes.ptr, sizeof e);
    strbuf_printf(out, "SPHEROID(\"%.*s\",%.15g,%.15g)", (int)(bytes.len - sizeof e),
                  bytes.ptr + sizeof e, e.major, e.flattening ? 1 / e.flattening : 0);
}

const TypeOps spheroid_ops = {
    .io = {spheroid_input, spheroid_output, extent_receive, spheroid_output}, .unordered = true};

// --- casts --------------------------------------------------------------------------------------

static Status cast_to_json(const CastCall *call, Str stored, Datum *out)
{
    StrBuf text;

    strbuf_init(&text);
    geojson_print_stored(&text, stored);
    Status st = type_input(call->ctx, call->scope, call->target, strbuf_str(&text), call->io, out);
    strbuf_free(&text);
    return st;
}

static Status cast_to_point(const CastCall *call, Str stored, Datum *out)
{
    Extent extent = wkb_extent(stored);
    Point point = {extent.low.x, extent.low.y};

    if (wkb_header(stored).root.kind != FIGURE_POINT)
        return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE,
                           "geometry_to_point only accepts Points");
    out->is_null = extent_is_empty(&extent);
    return type_keep_bytes(call->ctx, call->scope, str_make((const char *)&point, sizeof point),
                           out);
}

static Status cast_from_extent(const CastCall *call, const Datum *in, Datum *out)
{
    Extent extent = extent_unpack(datum_str(in));

    if (out->type.oid != OID_GEOMETRY)
        return extent_pack(call->ctx, call->scope, extent, out);
    /* A box with a volume would be a polyhedral surface, so it gives its footprint. */
    Geometry geometry = {.has_z = in->type.oid == OID_BOX3D && extent.low.z == extent.high.z,
                         .root = figure_of_extent(call->scope, &extent, true)};

    return geometry_pack(call->ctx, call->scope, &geometry, out);
}

CAST_KERNEL(cast_spatial)
{
    Str bytes = datum_str(in);
    Oid from = in->type.oid, to = out->type.oid;

    if (from == OID_BOX2D || from == OID_BOX3D)
        return cast_from_extent(call, in, out);
    if (from == OID_POINT) {
        Coord coord = {0};

        memcpy(&coord, bytes.ptr, sizeof(Point));
        return geometry_pack(call->ctx, call->scope,
                             &(Geometry){.root = {FIGURE_POINT, 1, 1, .coords = &coord}}, out);
    }
    switch (to) {
    case OID_BOX2D:
    case OID_BOX3D: return extent_pack(call->ctx, call->scope, wkb_extent(bytes), out);
    case OID_JSON:
    case OID_JSONB: return cast_to_json(call, bytes, out);
    case OID_POINT: return cast_to_point(call, bytes, out);
    default: return read_value(call->ctx, call->scope, wkb_read, bytes, out);
    }
}
