// SPDX-License-Identifier: Apache-2.0
//
// The functions that read and write WKT, WKB, GeoJSON and geohashes, and those that are casts.
// Any thread.
#include "func/json_out.h"
#include "func/spatial/spatial_int.h"
#include "types/cast.h"
#include "types/record.h"
#include "types/spatial/geojson.h"
#include "types/spatial/wkt.h"

#define GEOHASH_BITS_PER_CHARACTER 5
#define GEOHASH_CHARACTERS_MAX     20

/* A reader for one kind gives NULL for the others. */
DATUM_KERNEL(spatial_read)
{
    Status st = OK;
    int wanted = call->func->variant;
    Geometry geometry;

    TRY((call->func->args[0] == OID_BYTEA ? wkb_read : geometry_parse)(call->ctx, call->scope,
                                                                       datum_str(arg), &geometry));
    TRY(figure_check(call->ctx, &geometry.root));
    if (wanted != FIGURE_ANY && (int)geometry.root.kind != wanted)
        return kernel_return_null(out);
    if (call->args_count > 1)
        TRY(srid_check(call->ctx, arg[1].int32, &geometry.srid));
    TRY(spatial_return(call, &geometry, out));
done:
    return st;
}

DATUM_KERNEL(spatial_read_geojson)
{
    StrBuf *text = kernel_buffer(call);
    Geometry geometry;
    Vector vector;

    datum_to_vector(arg, call->scope, &vector);
    kernel_print(text, call, &vector, 0);
    Status st = geojson_parse(call->ctx, call->scope, strbuf_str(text), &geometry);

    if (geometry.srid == SRID_UNKNOWN)
        geometry.srid = SRID_WGS84;
    return st == OK ? spatial_return(call, &geometry, out) : st;
}

DATUM_KERNEL(spatial_cast)
{
    return cast_datum(call->ctx, call->scope, arg, out->type, true, call->io, out);
}

SPATIAL_KERNEL(spatial_as_text)
{
    StrBuf *text = kernel_buffer(call);

    wkt_print(text, g, call->func->variant == FORM_EXTENDED,
              spatial_int_arg(call, arg, 1, ORDINATE_DIGITS_DEFAULT));
    return kernel_return(strbuf_str(text), out);
}

SPATIAL_KERNEL(spatial_as_binary)
{
    WkbStyle style = {.is_iso = call->func->variant == FORM_ISO,
                      .is_big_endian =
                          call->args_count > 1 && str_equal_nocase(datum_str(&arg[1]), STR("XDR"))};
    Str bytes;
    Status st = wkb_write(call->ctx, call->scope, g, style, &bytes);

    if (st == OK && call->func->variant == FORM_HEX) {
        StrBuf *hex = kernel_buffer(call);

        wkb_append_hex(hex, bytes);
        bytes = strbuf_str(hex);
    }
    return st == OK ? kernel_return(bytes, out) : st;
}

SPATIAL_KERNEL(spatial_as_geojson)
{
    StrBuf *text = kernel_buffer(call);
    int options = call->func->args[0] == OID_GEOMETRY ? GEOJSON_CRS_UNLESS_WGS84 : 0;

    geojson_print(text, g, spatial_int_arg(call, arg, 1, GEOJSON_DIGITS_DEFAULT),
                  spatial_int_arg(call, arg, 2, options));
    return kernel_return(strbuf_str(text), out);
}

static bool is_feature_geometry(const Datum *field, Str name, Str wanted)
{
    return type_is_spatial(field->type.oid) && (wanted.len == 0 || str_equal(name, wanted));
}

/* A row as a feature. Its geometry is the named field, or else the first spatial one. */
DATUM_KERNEL(spatial_as_feature)
{
    Status st = OK;
    Str wanted = call->args_count > 1 ? datum_str(&arg[1]) : STR("");
    StrBuf *text = kernel_buffer(call), *properties = kernel_buffer(call);
    uint32_t count;
    const Datum *fields = record_fields(call->scope, datum_str(arg), &count), *found = NULL;
    Geometry geometry;
    Datum room;

    for (uint32_t i = 0; i < count; i++) {
        Str name = record_field_name(call->io, arg->type.oid, datum_str(arg), i, &room);

        if (found == NULL && is_feature_geometry(&fields[i], name, wanted)) {
            found = &fields[i];
            continue;
        }
        strbuf_append_c(properties, properties->len ? ", " : "");
        json_append_string(properties,
                           name.len ? name : str_from(scope_printf(call->scope, "f%u", i + 1)));
        strbuf_append_c(properties, ": ");
        json_append_datum(properties, call->io, &fields[i]);
    }
    if (found == NULL)
        return SPATIAL_FAIL(call, "geometry column is missing");
    strbuf_append_c(text, "{\"type\": \"Feature\", \"geometry\": ");
    if (found->is_null) {
        strbuf_append_c(text, "null");
    } else {
        TRY(wkb_read(call->ctx, call->scope, datum_str(found), &geometry));
        geojson_print(text, &geometry, spatial_int_arg(call, arg, 2, GEOJSON_DIGITS_DEFAULT),
                      GEOJSON_CRS_UNLESS_WGS84);
    }
    strbuf_printf(text, ", \"properties\": {%s}}", strbuf_c(properties));
    TRY(kernel_return(strbuf_str(text), out));
done:
    return st;
}

/* Without a length, it is the longest hash whose cell holds the whole geometry. */
SPATIAL_KERNEL(spatial_geohash)
{
    Extent extent = figure_extent(&g->root);
    double first[] = {extent.low.x, extent.low.y}, last[] = {extent.high.x, extent.high.y};
    double low[] = {-180, -90}, high[] = {180, 90};
    int32_t wanted = spatial_int_arg(call, arg, 1, 0);
    int32_t length = wanted > 0 ? MIN(wanted, GEOHASH_CHARACTERS_MAX * 5) : GEOHASH_CHARACTERS_MAX;
    StrBuf *hash = kernel_buffer(call);

    if (extent_is_empty(&extent))
        return kernel_return_null(out);
    if (first[0] < low[0] || first[1] < low[1] || last[0] > high[0] || last[1] > high[1])
        return SPATIAL_FAIL(call, "Geohash requires inputs in decimal degrees");
    for (int bit = 0, digit = 0; bit < length * GEOHASH_BITS_PER_CHARACTER; bit++) {
        int axis = bit % 2;
        double middle = (low[axis] + high[axis]) / 2;
        bool is_upper = (first[axis] + last[axis]) / 2 >= middle;

        if (wanted <= 0 && !coord_equal_2d(extent.low, extent.high) && first[axis] <= middle &&
            last[axis] >= middle)
            break;
        if (is_upper)
            low[axis] = middle;
        else
            high[axis] = middle;
        digit = (digit << 1 | is_upper) & 31;
        if (bit % GEOHASH_BITS_PER_CHARACTER == GEOHASH_BITS_PER_CHARACTER - 1)
            strbuf_append_char(hash, "0123456789bcdefghjkmnpqrstuvwxyz"[digit]);
    }
    return kernel_return(strbuf_str(hash), out);
}
