// SPDX-License-Identifier: Apache-2.0
//
// Reads through the walker of types/json.h. A geometry has a Z if any of its positions has one.
// See geojson.h.
#include "types/spatial/geojson.h"

#include "types/float.h"
#include "types/json.h"
#include "types/spatial/wkb.h"
#include "types/spatial/wkt.h"

typedef struct Parser {
    Ctx *ctx;
    Scope *scope;
    Geometry *geometry;
} Parser;

static Status invalid(const Parser *p, const char *why)
{
    return error_raise(p->ctx, E_INVALID_TEXT, "invalid GeoJSON representation: %s", why);
}

/* 22P02 unless the object has that member, of that kind. */
static Status need_member(Parser *p, JsonValue object, const char *key, JsonKind kind,
                          JsonValue *out)
{
    bool found;
    Status st = json_member(p->ctx, object, str_from(key), out, &found);

    if (st == OK && (!found || json_kind(*out) != kind))
        return invalid(p, scope_printf(p->scope, "\"%s\" is missing or of the wrong type", key));
    return st;
}

static Str unquoted(JsonValue string)
{
    return str_make(string.bytes.ptr + 1, string.bytes.len - 2);
}

static Status parse_position(Parser *p, JsonValue array, Figure *out)
{
    Status st = OK;
    double n[3] = {0};
    uint32_t count = 0;
    JsonValue number;
    JsonWalk walk;

    json_walk(&walk, array);
    for (bool more; count < ARRAY_COUNT(n); count++) {
        TRY(json_next(p->ctx, &walk, NULL, &number, &more));
        if (!more)
            break;
        /* Some clients send numbers as strings. */
        if (float_parse(json_kind(number) == JSON_STRING ? unquoted(number) : number.bytes,
                        &n[count]) != FLOAT_OK)
            return invalid(p, "an ordinate is not a number");
    }
    if (count == 0 && out->kind == FIGURE_POINT)
        return OK;
    if (count < 2)
        return invalid(p, "a position has too few ordinates");
    p->geometry->has_z |= count == 3;
    TRY(figure_add_coord(p->ctx, p->scope, out, (Coord){n[0], n[1], n[2], 0}));
done:
    return st;
}

static Status parse_object(Parser *p, JsonValue object, uint32_t depth, Figure *out);

static Status parse_array(Parser *p, JsonValue array, uint32_t depth, Figure *out)
{
    Status st = OK;
    JsonValue element;
    JsonWalk walk;

    if (out->kind == FIGURE_POINT)
        return parse_position(p, array, out);
    json_walk(&walk, array);
    for (bool more;;) {
        TRY(json_next(p->ctx, &walk, NULL, &element, &more));
        if (!more)
            break;
        if (out->kind != FIGURE_COLLECTION && json_kind(element) != JSON_ARRAY)
            return invalid(p, "the coordinates are not sufficiently nested");
        if (out->kind == FIGURE_LINE) {
            TRY(parse_position(p, element, out));
            continue;
        }
        Figure part = {.kind = out->kind == FIGURE_POLYGON ? FIGURE_LINE
                                                           : figure_member_kind(out->kind)};
        TRY((part.kind == FIGURE_ANY ? parse_object : parse_array)(p, element, depth + 1, &part));
        if (out->kind != FIGURE_POLYGON || part.count)
            TRY(figure_add_part(p->ctx, p->scope, out, part));
    }
done:
    return st;
}

static Status parse_object(Parser *p, JsonValue object, uint32_t depth, Figure *out)
{
    Status st = OK;
    Geometry tag = {0};
    JsonValue member;

    if (depth > FIGURE_DEPTH_MAX)
        FAIL(p->ctx, E_PROGRAM_LIMIT_EXCEEDED, "geometry is nested too deeply");
    TRY(need_member(p, object, "type", JSON_STRING, &member));
    TRY(geometry_parse_kind(p->ctx, unquoted(member), &tag));
    *out = (Figure){.kind = tag.root.kind};
    if (out->kind == FIGURE_ANY || out->kind == FIGURE_KINDS || tag.has_z || tag.has_m)
        return invalid(p, "unknown geometry type");
    TRY(need_member(p, object, out->kind == FIGURE_COLLECTION ? "geometries" : "coordinates",
                    JSON_ARRAY, &member));
    TRY(parse_array(p, member, depth, out));
done:
    return st;
}

/* The name is like "EPSG:3857" or "urn:ogc:def:crs:EPSG::3857". */
static Status parse_crs(Parser *p, JsonValue crs)
{
    Status st = OK;
    JsonValue properties, value;
    double code;

    TRY(need_member(p, crs, "properties", JSON_OBJECT, &properties));
    TRY(need_member(p, properties, "name", JSON_STRING, &value));
    const char *name = str_to_c(p->scope, unquoted(value)), *last = strrchr(name, ':');
    if (last && strcmp(last, ":CRS84") == 0) {
        p->geometry->srid = SRID_WGS84;
        return OK;
    }
    if (last == NULL || float_parse(str_from(last + 1), &code) != FLOAT_OK ||
        !(code >= 0 && code <= SRID_MAX))
        return invalid(p, "unknown name of a CRS");
    p->geometry->srid = (int32_t)code;
done:
    return st;
}

Status geojson_parse(Ctx *ctx, Scope *scope, Str text, Geometry *out)
{
    Status st = OK;
    Parser p = {ctx, scope, out};
    JsonValue crs;
    bool has_crs;

    *out = (Geometry){0};
    TRY(json_check(ctx, text));
    JsonValue object = json_value(text, false);
    TRY(parse_object(&p, object, 0, &out->root));
    TRY(json_member(ctx, object, STR("crs"), &crs, &has_crs));
    if (has_crs && json_kind(crs) != JSON_NULL)
        TRY(parse_crs(&p, crs));
done:
    return st;
}

// --- printing -----------------------------------------------------------------------------------

typedef struct Printer {
    StrBuf *out;
    bool has_z;
    int digits;
} Printer;

/* JSON has no number for NaN and the infinities. */
static void print_ordinates(const Printer *p, Coord coord, bool is_padded)
{
    double n[] = {coord.x, coord.y, coord.z};

    for (int i = 0; i < 2 + p->has_z; i++) {
        if (i)
            strbuf_append_char(p->out, ',');
        if (!isfinite(n[i]))
            strbuf_append_c(p->out, "null");
        else if (is_padded)
            strbuf_printf(p->out, "%.*f", MIN(MAX(p->digits, 0), ORDINATE_DIGITS_DEFAULT), n[i]);
        else
            ordinate_print(p->out, n[i], p->digits);
    }
}

static void print_content(const Printer *p, const Figure *figure);

static void print_array(const Printer *p, const Figure *figure)
{
    strbuf_append_char(p->out, '[');
    for (uint32_t i = 0; i < figure->count; i++) {
        if (i)
            strbuf_append_char(p->out, ',');
        if (figure->kind == FIGURE_POINT) {
            print_ordinates(p, figure->coords[i], false);
        } else if (figure->kind == FIGURE_LINE) {
            print_array(p, &(Figure){FIGURE_POINT, 1, 1, .coords = &figure->coords[i]});
        } else if (figure->kind == FIGURE_COLLECTION) {
            strbuf_printf(p->out, "{\"type\":\"%s\",", figure_kind_name(figure->parts[i].kind));
            print_content(p, &figure->parts[i]);
        } else {
            print_array(p, &figure->parts[i]);
        }
    }
    strbuf_append_char(p->out, ']');
}

static void print_content(const Printer *p, const Figure *figure)
{
    strbuf_append_c(p->out,
                    figure->kind == FIGURE_COLLECTION ? "\"geometries\":" : "\"coordinates\":");
    print_array(p, figure);
    strbuf_append_char(p->out, '}');
}

void geojson_print(StrBuf *out, const Geometry *geometry, int digits, int options)
{
    Printer p = {out, geometry->has_z, digits};

    strbuf_printf(out, "{\"type\":\"%s\",", figure_kind_name(geometry->root.kind));
    if ((options & GEOJSON_CRS_UNLESS_WGS84) && geometry->srid != SRID_WGS84)
        options |= GEOJSON_SHORT_CRS;
    if (geometry->srid && (options & (GEOJSON_SHORT_CRS | GEOJSON_LONG_CRS)))
        strbuf_printf(out, "\"crs\":{\"type\":\"name\",\"properties\":{\"name\":\"%s:%d\"}},",
                      options & GEOJSON_LONG_CRS ? "urn:ogc:def:crs:EPSG:" : "EPSG",
                      geometry->srid);
    if ((options & GEOJSON_BOX) && !figure_is_empty(&geometry->root)) {
        Extent extent = figure_extent(&geometry->root);

        strbuf_append_c(out, "\"bbox\":[");
        print_ordinates(&p, extent.low, true);
        strbuf_append_char(out, ',');
        print_ordinates(&p, extent.high, true);
        strbuf_append_c(out, "],");
    }
    print_content(&p, &geometry->root);
}

/* Its callers cannot fail, so the tree, of at most twice the value's size, is not charged. */
void geojson_print_stored(StrBuf *out, Str stored)
{
    Scope *scope = scope_open(NULL, "GeoJSON");
    Geometry geometry;
    Ctx ctx;

    ctx_init(&ctx);
    Status st = wkb_read(&ctx, scope, stored, &geometry);
    ASSERT(st == OK);
    geojson_print(out, &geometry, ORDINATE_DIGITS_DEFAULT, GEOJSON_SHORT_CRS);
    ctx_free(&ctx);
    scope_close(scope);
}
