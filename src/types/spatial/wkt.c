// SPDX-License-Identifier: Apache-2.0
//
// A recursive-descent reader and a printer. The first tag or coordinate decides the dimensions, and
// all later ones must agree. See wkt.h.
#include "types/spatial/wkt.h"

#include "types/float.h"
#include "types/spatial/geojson.h"
#include "types/spatial/wkb.h"

/* Numbers outside these magnitudes are printed with an exponent. */
#define PLAIN_MIN 1e-8
#define PLAIN_MAX 1e15

// --- tokens -------------------------------------------------------------------------------------

static Str take_prefix(Str *rest, size_t length)
{
    Str prefix = str_make(rest->ptr, length);

    *rest = str_make(rest->ptr + length, rest->len - length);
    return prefix;
}

static size_t span_of(Str text, const char *characters)
{
    size_t length = 0;

    while (length < text.len && text.ptr[length] && strchr(characters, text.ptr[length]))
        length++;
    return length;
}

static void skip_blanks(Str *rest)
{
    take_prefix(rest, span_of(*rest, " \t\r\n"));
}

bool wkt_accept(Str *rest, char c)
{
    skip_blanks(rest);
    return take_prefix(rest, rest->len && rest->ptr[0] == c).len > 0;
}

Str wkt_word(Str *rest)
{
    size_t length = 0;

    skip_blanks(rest);
    while (length < rest->len && (unsigned)((rest->ptr[length] | 0x20) - 'a') < 26)
        length++;
    return take_prefix(rest, length);
}

static bool accept_word(Str *rest, const char *word)
{
    Str after = *rest;

    if (!str_equal_nocase(wkt_word(&after), str_from(word)))
        return false;
    *rest = after;
    return true;
}

bool wkt_number(Str *rest, double *out)
{
    if (accept_word(rest, "NaN")) {
        *out = NAN;
        return true;
    }
    skip_blanks(rest);
    size_t length = span_of(*rest, "0123456789.-+eE");

    if (length == 0 || float_parse(str_make(rest->ptr, length), out) != FLOAT_OK)
        return false;
    take_prefix(rest, length);
    return true;
}

// --- numbers ------------------------------------------------------------------------------------

/* Drops the digits from position `kept` on, rounding half to even. */
static void round_digits(FloatDigits *d, int kept)
{
    if (kept >= d->count)
        return;
    bool is_odd = kept > 0 && (d->digits[kept - 1] & 1);
    bool rounds_up = kept >= 0 && (d->digits[kept] > '5' ||
                                   (d->digits[kept] == '5' && (kept + 1 < d->count || is_odd)));

    d->exponent += d->count - kept;
    d->count = MAX(kept, 0);
    for (; d->count && d->digits[d->count - 1] == (rounds_up ? '9' : '0'); d->count--)
        d->exponent++;
    if (rounds_up && d->count == 0)
        d->digits[d->count++] = '0';
    if (rounds_up)
        d->digits[d->count - 1]++;
}

void ordinate_print(StrBuf *out, double value, int digits)
{
    FloatDigits d;

    if (!isfinite(value) || value == 0) {
        float_print(out, value + 0.0, 0);
        return;
    }
    bool is_plain = fabs(value) > PLAIN_MIN && fabs(value) < PLAIN_MAX;

    digits = MIN(MAX(digits, 0), 100);
    float_shortest_digits(fabs(value), &d);
    round_digits(&d, digits + (is_plain ? d.count + d.exponent : 1));
    if (d.count == 0) {
        strbuf_append_char(out, '0');
        return;
    }
    int point = is_plain ? d.count + d.exponent : 1;

    if (value < 0)
        strbuf_append_char(out, '-');
    for (int i = MIN(point - 1, 0); i < MAX(d.count, point); i++) {
        if (i == point)
            strbuf_append_char(out, '.');
        strbuf_append_char(out, i >= 0 && i < d.count ? d.digits[i] : '0');
    }
    if (!is_plain)
        strbuf_printf(out, "e%+d", d.count + d.exponent - 1);
}

// --- reading ------------------------------------------------------------------------------------

typedef struct Parser {
    Ctx *ctx;
    Scope *scope;
    Str text, rest;
    Geometry *geometry;
    bool knows_dimensions;
} Parser;

static Status syntax_error(const Parser *p)
{
    error_raise(p->ctx, E_INVALID_TEXT, "parse error - invalid geometry");
    error_hint(p->ctx, "The error is at position %zu within the geometry.",
               p->text.len - p->rest.len + 1);
    return E_INVALID_TEXT;
}

static Status set_dimensions(Parser *p, bool has_z, bool has_m)
{
    if (p->knows_dimensions && (has_z != p->geometry->has_z || has_m != p->geometry->has_m))
        return error_raise(p->ctx, E_INVALID_TEXT, "can not mix dimensionality in a geometry");
    p->geometry->has_z = has_z;
    p->geometry->has_m = has_m;
    p->knows_dimensions = true;
    return OK;
}

static Status parse_coord(Parser *p, Figure *out)
{
    double n[4] = {0};
    uint32_t count = 0;

    while (count < ARRAY_COUNT(n) && wkt_number(&p->rest, &n[count]))
        count++;
    if (count < 2)
        return syntax_error(p);
    bool third_is_m = count == 3 && p->geometry->has_m;
    Coord coord = {n[0], n[1], third_is_m ? 0 : n[2], third_is_m ? n[2] : n[3]};
    Status st = set_dimensions(p, count > 2 && !third_is_m, count == 4 || third_is_m);

    return st == OK ? figure_add_coord(p->ctx, p->scope, out, coord) : st;
}

static Status parse_tagged(Parser *p, uint32_t depth, Figure *out);
static Status parse_body(Parser *p, uint32_t depth, Figure *out);

static Status parse_part(Parser *p, uint32_t depth, Figure *whole)
{
    Status st = OK;
    Figure part = {.kind = whole->kind == FIGURE_POLYGON ? FIGURE_LINE
                                                         : figure_member_kind(whole->kind)};

    if (part.kind == FIGURE_ANY)
        TRY(parse_tagged(p, depth + 1, &part));
    else if (part.kind == FIGURE_POINT && wkt_number((Str[]){p->rest}, &(double){0}))
        TRY(parse_coord(p, &part));
    else
        TRY(parse_body(p, depth + 1, &part));
    TRY(figure_add_part(p->ctx, p->scope, whole, part));
done:
    return st;
}

static Status parse_body(Parser *p, uint32_t depth, Figure *out)
{
    Status st = OK;

    if (accept_word(&p->rest, "EMPTY"))
        return OK;
    if (!wkt_accept(&p->rest, '('))
        return syntax_error(p);
    do
        TRY(figure_has_coords(out) ? parse_coord(p, out) : parse_part(p, depth, out));
    while (out->kind != FIGURE_POINT && wkt_accept(&p->rest, ','));
    if (!wkt_accept(&p->rest, ')'))
        return syntax_error(p);
done:
    return st;
}

static Status parse_tagged(Parser *p, uint32_t depth, Figure *out)
{
    Status st = OK;
    Geometry tag = {0};

    if (depth > FIGURE_DEPTH_MAX)
        FAIL(p->ctx, E_PROGRAM_LIMIT_EXCEEDED, "geometry is nested too deeply");
    TRY(geometry_parse_kind(p->ctx, wkt_word(&p->rest), &tag));
    if (tag.root.kind == FIGURE_ANY || tag.root.kind == FIGURE_KINDS)
        return syntax_error(p);
    if (!tag.has_z && !tag.has_m) {
        bool has_both = accept_word(&p->rest, "ZM");

        tag.has_z = has_both || accept_word(&p->rest, "Z");
        tag.has_m = has_both || (!tag.has_z && accept_word(&p->rest, "M"));
    }
    if (tag.has_z || tag.has_m)
        TRY(set_dimensions(p, tag.has_z, tag.has_m));
    *out = (Figure){.kind = tag.root.kind};
    TRY(parse_body(p, depth, out));
done:
    return st;
}

/* Above 15 unless it is a digit. */
static inline unsigned hex_value(char c)
{
    unsigned digit = (unsigned)(c - '0'), letter = (unsigned)((c | 0x20) - 'a');

    if (digit < 10)
        return digit;
    return letter < 6 ? letter + 10 : 16;
}

static Status parse_hex(Parser *p)
{
    Status st = OK;
    Str hex = str_trim(p->rest);
    unsigned all = 0;
    void *bytes;

    TRY(scope_alloc_data(p->ctx, p->scope, hex.len / 2 + 1, &bytes));
    for (size_t i = 0; i < hex.len / 2; i++) {
        unsigned high = hex_value(hex.ptr[2 * i]), low = hex_value(hex.ptr[2 * i + 1]);

        all |= high | low;
        ((uint8_t *)bytes)[i] = (uint8_t)(high << 4 | low);
    }
    if (hex.len % 2 || all > 15)
        FAIL(p->ctx, E_INVALID_TEXT, "invalid hexadecimal WKB");
    st = wkb_read(p->ctx, p->scope, str_make(bytes, hex.len / 2), p->geometry);
    if (st == E_INVALID_BINARY) { /* to the caller it is a malformed text */
        const char *message = scope_strdup(p->scope, p->ctx->error.message);

        error_clear(p->ctx);
        FAIL(p->ctx, E_INVALID_TEXT, "%s", message);
    }
done:
    return st;
}

Status geometry_parse(Ctx *ctx, Scope *scope, Str text, Geometry *out)
{
    Status st = OK;
    Parser p = {.ctx = ctx, .scope = scope, .text = text, .rest = text, .geometry = out};
    bool has_srid = accept_word(&p.rest, "SRID");
    double srid = 0;

    *out = (Geometry){0};
    if (has_srid && !(wkt_accept(&p.rest, '=') && wkt_number(&p.rest, &srid) &&
                      srid == floor(srid) && fabs(srid) <= INT32_MAX && wkt_accept(&p.rest, ';')))
        return syntax_error(&p);
    if (wkt_accept((Str[]){p.rest}, '0')) {
        TRY(parse_hex(&p));
    } else if (wkt_accept((Str[]){p.rest}, '{')) {
        TRY(geojson_parse(ctx, scope, p.rest, out));
    } else {
        TRY(parse_tagged(&p, 0, &out->root));
        if (str_trim(p.rest).len)
            return syntax_error(&p);
        TRY(figure_check(ctx, &out->root));
    }
    if (has_srid)
        TRY(srid_check(ctx, (int64_t)srid, &out->srid));
done:
    return st;
}

// --- printing -----------------------------------------------------------------------------------

typedef struct Printer {
    StrBuf *out;
    const Geometry *geometry;
    bool is_extended;
    int digits;
} Printer;

static void print_coord(const Printer *p, Coord coord)
{
    double n[] = {coord.x, coord.y, p->geometry->has_z ? coord.z : coord.m, coord.m};

    for (int i = 0; i < 2 + p->geometry->has_z + p->geometry->has_m; i++) {
        if (i)
            strbuf_append_char(p->out, ' ');
        ordinate_print(p->out, n[i], p->digits);
    }
}

static void print_tagged(const Printer *p, const Figure *figure);

static void print_body(const Printer *p, const Figure *figure)
{
    if (figure->count == 0) {
        strbuf_append_c(p->out, "EMPTY");
        return;
    }
    for (uint32_t i = 0; i < figure->count; i++) {
        strbuf_append_char(p->out, i ? ',' : '(');
        if (figure_has_coords(figure))
            print_coord(p, figure->coords[i]);
        else if (figure->kind == FIGURE_COLLECTION)
            print_tagged(p, &figure->parts[i]);
        else if (figure->kind == FIGURE_MULTIPOINT && p->is_extended && figure->parts[i].count)
            print_coord(p, figure->parts[i].coords[0]);
        else
            print_body(p, &figure->parts[i]);
    }
    strbuf_append_char(p->out, ')');
}

static void print_tagged(const Printer *p, const Figure *figure)
{
    bool has_z = p->geometry->has_z, has_m = p->geometry->has_m;

    figure_append_upper_name(p->out, figure->kind);
    if (p->is_extended && has_m && !has_z)
        strbuf_append_char(p->out, 'M');
    if (!p->is_extended && (has_z || has_m))
        strbuf_printf(p->out, " %s%s ", has_z ? "Z" : "", has_m ? "M" : "");
    else if (figure->count == 0)
        strbuf_append_char(p->out, ' ');
    print_body(p, figure);
}

void wkt_print(StrBuf *out, const Geometry *geometry, bool is_extended, int digits)
{
    if (is_extended && geometry->srid)
        strbuf_printf(out, "SRID=%d;", geometry->srid);
    print_tagged(&(Printer){out, geometry, is_extended, digits}, &geometry->root);
}
