// SPDX-License-Identifier: Apache-2.0
//
// Geometries as GML 2 and 3, as KML, and as the attributes and path data of SVG. The three XML
// forms differ mostly in the names of their elements. Any thread.
#include "func/spatial/spatial_int.h"
#include "func/spatial/transform.h"
#include "types/spatial/wkt.h"

/* The bits of ST_AsGML's options. */
enum { GML_LONG_CRS = 1, GML_NO_DIMENSION = 2, GML_PLAIN_LINES = 4, GML_LATITUDE_FIRST = 16 };

typedef enum Dialect { DIALECT_GML2, DIALECT_GML3, DIALECT_KML } Dialect;

typedef struct Markup {
    StrBuf *out;
    Dialect dialect;
    const char *prefix;
    bool has_z;
    int digits, options;
} Markup;

static void open_tag(const Markup *m, const char *name, const char *attributes)
{
    if (name)
        strbuf_printf(m->out, "<%s%s%s>", m->prefix, name, attributes);
}

static void close_tag(const Markup *m, const char *name)
{
    if (name)
        strbuf_printf(m->out, "</%s%s>", m->prefix, name);
}

static void print_coords(const Markup *m, const Figure *path)
{
    bool is_gml3 = m->dialect == DIALECT_GML3;
    bool is_swapped = is_gml3 && (m->options & GML_LATITUDE_FIRST);
    const char *name = path->kind == FIGURE_POINT ? "pos" : "posList";
    const char *dimension = m->has_z ? " srsDimension=\"3\"" : " srsDimension=\"2\"";

    if (!is_gml3)
        name = "coordinates";
    open_tag(m, name, is_gml3 && !(m->options & GML_NO_DIMENSION) ? dimension : "");
    for (uint32_t at = 0; at < path->count; at++) {
        const Coord *c = &path->coords[at];
        double n[] = {is_swapped ? c->y : c->x, is_swapped ? c->x : c->y, c->z};

        for (int i = 0; i < 2 + m->has_z; i++) {
            if (i || at)
                strbuf_append_char(m->out, i && !is_gml3 ? ',' : ' ');
            ordinate_print(m->out, n[i], m->digits);
        }
    }
    close_tag(m, name);
}

static const char *element_name(const Markup *m, FigureKind kind)
{
    if (kind == FIGURE_COLLECTION || (m->dialect == DIALECT_KML && kind >= FIGURE_MULTIPOINT))
        return "MultiGeometry";
    if (m->dialect == DIALECT_GML3 && kind == FIGURE_LINE && !(m->options & GML_PLAIN_LINES))
        return "Curve";
    if (m->dialect == DIALECT_GML3 && kind > FIGURE_MULTIPOINT)
        return kind == FIGURE_MULTILINE ? "MultiCurve" : "MultiSurface";
    return figure_kind_name(kind);
}

/* The element around part `at`; NULL if there is none. */
static const char *member_name(const Markup *m, FigureKind kind, uint32_t at)
{
    bool is_gml3 = m->dialect == DIALECT_GML3;

    if (kind == FIGURE_POLYGON && is_gml3)
        return at ? "interior" : "exterior";
    if (kind == FIGURE_POLYGON)
        return at ? "innerBoundaryIs" : "outerBoundaryIs";
    if (m->dialect == DIALECT_KML)
        return NULL;
    switch (kind) {
    case FIGURE_MULTIPOINT: return "pointMember";
    case FIGURE_MULTILINE: return is_gml3 ? "curveMember" : "lineStringMember";
    case FIGURE_MULTIPOLYGON: return is_gml3 ? "surfaceMember" : "polygonMember";
    default: return "geometryMember";
    }
}

static void print_element(const Markup *m, const Figure *figure, const char *attributes)
{
    const char *name = element_name(m, figure->kind);
    bool is_curve = strcmp(name, "Curve") == 0;

    if (figure->count == 0) {
        open_tag(m, name, "/");
        return;
    }
    open_tag(m, name, attributes);
    open_tag(m, is_curve ? "segments" : NULL, "");
    open_tag(m, is_curve ? "LineStringSegment" : NULL, "");
    if (figure_has_coords(figure))
        print_coords(m, figure);
    for (uint32_t i = 0; !figure_has_coords(figure) && i < figure->count; i++) {
        open_tag(m, member_name(m, figure->kind, i), "");
        if (figure->kind == FIGURE_POLYGON) {
            open_tag(m, "LinearRing", "");
            print_coords(m, &figure->parts[i]);
            close_tag(m, "LinearRing");
        } else {
            print_element(m, &figure->parts[i], "");
        }
        close_tag(m, member_name(m, figure->kind, i));
    }
    close_tag(m, is_curve ? "LineStringSegment" : NULL);
    close_tag(m, is_curve ? "segments" : NULL);
    close_tag(m, name);
}

/* The version may come before the geometry. */
SPATIAL_KERNEL(spatial_as_gml)
{
    uint32_t at = call->func->args[0] == OID_INT4;
    int32_t version = at ? arg[0].int32 : 2;
    Markup m = {.out = kernel_buffer(call),
                .dialect = version == 3 ? DIALECT_GML3 : DIALECT_GML2,
                .prefix = "gml:",
                .has_z = g[at].has_z,
                .digits = spatial_int_arg(call, arg, at + 1, ORDINATE_DIGITS_DEFAULT),
                .options = spatial_int_arg(call, arg, at + 2, 0)};
    const char *system =
        scope_printf(call->scope, " srsName=\"%s:%d\"",
                     m.options & GML_LONG_CRS ? "urn:ogc:def:crs:EPSG:" : "EPSG", g[at].srid);

    if (version != 2 && version != 3)
        return SPATIAL_FAIL(call, "Only GML 2 and GML 3 are supported");
    if (m.options & ~(GML_LONG_CRS | GML_NO_DIMENSION | GML_PLAIN_LINES | GML_LATITUDE_FIRST))
        return SPATIAL_FAIL(call, "GML option %d is not supported", m.options);
    if (figure_is_empty(&g[at].root))
        return kernel_return_null(out);
    print_element(&m, &g[at].root, g[at].srid ? system : "");
    return kernel_return(strbuf_str(m.out), out);
}

SPATIAL_KERNEL(spatial_as_kml)
{
    Markup m = {.out = kernel_buffer(call),
                .dialect = DIALECT_KML,
                .prefix = "",
                .has_z = g->has_z,
                .digits = spatial_int_arg(call, arg, 1, ORDINATE_DIGITS_DEFAULT)};
    Status st = spatial_transform_to(call, g, SRID_WGS84);

    if (st != OK)
        return st;
    if (figure_is_empty(&g->root))
        return kernel_return_null(out);
    print_element(&m, &g->root, "");
    return kernel_return(strbuf_str(m.out), out);
}

// --- SVG ----------------------------------------------------------------------------------------

typedef struct Svg {
    StrBuf *out;
    bool is_relative;
    int digits;
} Svg;

/* The y axis of SVG points down. */
static void print_pair(const Svg *s, const char *before, Coord c, const char *between)
{
    strbuf_append_c(s->out, before);
    ordinate_print(s->out, c.x, s->digits);
    strbuf_append_c(s->out, between);
    ordinate_print(s->out, -c.y, s->digits);
}

static void print_path(const Svg *s, const Figure *path, bool is_ring)
{
    double scale = pow(10, MIN(MAX(s->digits, 0), ORDINATE_DIGITS_DEFAULT));
    Coord pen = {0};

    for (uint32_t i = 0; i + is_ring < path->count; i++) {
        Coord c = path->coords[i];
        const char *command = i == 1 ? s->is_relative ? " l " : " L " : " ";

        if (s->is_relative) /* rounding first keeps the errors from adding up */
            c = (Coord){.x = round(c.x * scale) / scale, .y = round(c.y * scale) / scale};
        print_pair(s, i ? command : "M ", (Coord){.x = c.x - pen.x, .y = c.y - pen.y}, " ");
        if (s->is_relative)
            pen = c;
    }
    if (is_ring)
        strbuf_append_c(s->out, s->is_relative ? " z" : " Z");
}

static void print_svg(const Svg *s, const Figure *figure)
{
    const char *separator = figure->kind == FIGURE_MULTIPOINT ? "," : " ";
    size_t start = s->out->len;

    if (figure->kind == FIGURE_COLLECTION)
        separator = ";";
    if (figure->kind == FIGURE_POINT && figure->count) {
        print_pair(s, s->is_relative ? "x=\"" : "cx=\"", figure->coords[0],
                   s->is_relative ? "\" y=\"" : "\" cy=\"");
        strbuf_append_char(s->out, '"');
    } else if (figure->kind == FIGURE_LINE) {
        print_path(s, figure, false);
    }
    for (uint32_t i = 0; !figure_has_coords(figure) && i < figure->count; i++) {
        if (figure_is_empty(&figure->parts[i]))
            continue;
        strbuf_append_c(s->out, s->out->len > start ? separator : "");
        if (figure->kind == FIGURE_POLYGON)
            print_path(s, &figure->parts[i], true);
        else
            print_svg(s, &figure->parts[i]);
    }
}

SPATIAL_KERNEL(spatial_as_svg)
{
    Svg s = {kernel_buffer(call), spatial_int_arg(call, arg, 1, 0) != 0,
             spatial_int_arg(call, arg, 2, ORDINATE_DIGITS_DEFAULT)};

    print_svg(&s, &g->root);
    return kernel_return(strbuf_str(s.out), out);
}
