// SPDX-License-Identifier: Apache-2.0
//
// One reader serves three purposes: with a scope it builds the tree, and without one it validates
// a stored value or finds its extent. An empty point is written as NaNs. See wkb.h.
#include "types/spatial/wkb.h"

#define HEADER_BYTES    5
#define ISO_Z           1000
#define ISO_M           2000
#define VALUE_BYTES_MAX ((size_t)0x1fffffff) /* so that its hexadecimal form is a legal text */
/* The codes up to this one are curves and surfaces. */
#define KIND_CODE_MAX   17

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "stored values are read in place");

typedef struct Reader {
    Ctx *ctx;
    Scope *scope; /* NULL: no tree is built */
    Str rest;
    bool is_big_endian; /* of the current figure */
    bool is_short;      /* a read went beyond the end */
    bool is_foreign;    /* it is not in the stored form */
    Geometry head;
    Extent extent; /* only without a scope */
} Reader;

static inline uint64_t take(Reader *r, size_t bytes)
{
    uint64_t value = 0;

    if (r->rest.len < bytes) {
        r->is_short = true;
        return 0;
    }
    memcpy(&value, r->rest.ptr, bytes);
    r->rest = str_make(r->rest.ptr + bytes, r->rest.len - bytes);
    return r->is_big_endian ? __builtin_bswap64(value) >> (64 - 8 * bytes) : value;
}

static inline double take_double(Reader *r)
{
    uint64_t bits = take(r, sizeof bits);
    double value;

    memcpy(&value, &bits, sizeof value);
    return value;
}

static size_t coord_bytes(const Geometry *geometry)
{
    return (2u + geometry->has_z + geometry->has_m) * sizeof(double);
}

static Status malformed(const Reader *r, const char *why)
{
    return error_raise(r->ctx, E_INVALID_BINARY, "invalid WKB: %s", why);
}

static Status read_header(Reader *r, uint32_t depth, FigureKind *out)
{
    uint64_t order = take(r, 1);

    r->is_big_endian = order == 0;
    uint32_t type = (uint32_t)take(r, sizeof type), code = type & ~(EWKB_Z | EWKB_M | EWKB_SRID);
    int32_t srid = type & EWKB_SRID ? (int32_t)take(r, sizeof srid) : SRID_UNKNOWN;
    bool has_z = (type & EWKB_Z) || (code / ISO_Z & 1), has_m = (type & EWKB_M) || code >= ISO_M;

    if (r->is_short)
        return malformed(r, "it ends too early");
    if (order > 1)
        return malformed(r, "unknown byte order");
    if (code % ISO_Z == FIGURE_ANY || code % ISO_Z > KIND_CODE_MAX || code >= 2 * ISO_M)
        return malformed(r, "unknown geometry type");
    if (code % ISO_Z >= FIGURE_KINDS)
        return error_raise(r->ctx, E_FEATURE_NOT_SUPPORTED,
                           "curves, triangles and polyhedral surfaces are not supported");
    r->is_foreign |=
        r->is_big_endian || code >= ISO_Z || ((type & EWKB_SRID) && (depth || srid <= 0));
    *out = code % ISO_Z;
    if (depth)
        return has_z == r->head.has_z && has_m == r->head.has_m
                   ? OK
                   : malformed(r, "its parts differ in their dimensions");
    r->head.has_z = has_z;
    r->head.has_m = has_m;
    return srid_check(r->ctx, srid, &r->head.srid);
}

static Status read_coords(Reader *r, uint32_t count, Figure *out)
{
    Status st = OK;

    if (r->is_short || count > r->rest.len / coord_bytes(&r->head))
        return malformed(r, "it ends too early");
    if (r->scope)
        TRY(figure_reserve(r->ctx, r->scope, out, count));
    for (uint32_t i = 0; i < count; i++) {
        Coord coord = {0};

        coord.x = take_double(r);
        coord.y = take_double(r);
        if (r->head.has_z)
            coord.z = take_double(r);
        if (r->head.has_m)
            coord.m = take_double(r);
        if (out->kind == FIGURE_POINT && isnan(coord.x) && isnan(coord.y))
            break;
        if (r->scope)
            out->coords[out->count++] = coord;
        else
            extent_add(&r->extent, coord);
    }
done:
    return st;
}

static Status read_figure(Reader *r, uint32_t depth, Figure *out)
{
    Status st = OK;

    *out = (Figure){0};
    if (depth > FIGURE_DEPTH_MAX)
        return malformed(r, "it is nested too deeply");
    TRY(read_header(r, depth, &out->kind));
    uint32_t count = out->kind == FIGURE_POINT ? 1 : (uint32_t)take(r, sizeof count);
    if (figure_has_coords(out))
        return read_coords(r, count, out);
    if (r->is_short)
        return malformed(r, "it ends too early");
    for (uint32_t i = 0; i < count; i++) {
        Figure part = {.kind = FIGURE_LINE};

        if (out->kind == FIGURE_POLYGON) {
            TRY(read_coords(r, (uint32_t)take(r, sizeof count), &part));
        } else {
            TRY(read_figure(r, depth + 1, &part));
            if (out->kind != FIGURE_COLLECTION && part.kind != figure_member_kind(out->kind))
                return malformed(r, "a collection has a part of the wrong type");
        }
        if (r->scope)
            TRY(figure_add_part(r->ctx, r->scope, out, part));
    }
done:
    return st;
}

Status wkb_read(Ctx *ctx, Scope *scope, Str bytes, Geometry *out)
{
    Reader r = {.ctx = ctx, .scope = scope, .rest = bytes};
    Status st = read_figure(&r, 0, &r.head.root);

    *out = r.head;
    return st == OK && r.rest.len ? malformed(&r, "bytes follow its end") : st;
}

static bool scan_stored(Str bytes, Extent *out)
{
    Ctx ctx;
    Reader r = {.ctx = &ctx, .rest = bytes, .extent = EXTENT_EMPTY};

    ctx_init(&ctx);
    Status st = read_figure(&r, 0, &r.head.root);
    ctx_free(&ctx);
    *out = r.extent;
    return st == OK && r.rest.len == 0 && !r.is_foreign;
}

Status wkb_check_stored(Ctx *ctx, Str bytes)
{
    Extent extent;

    if (scan_stored(bytes, &extent))
        return OK;
    return error_raise(ctx, E_DATA_CORRUPTED, "a stored geometry is malformed");
}

Extent wkb_extent(Str stored)
{
    Extent extent;
    bool is_stored = scan_stored(stored, &extent);

    ASSERT(is_stored);
    return extent;
}

Geometry wkb_header(Str stored)
{
    Reader r = {.rest = stored};
    Status st = read_header(&r, 0, &r.head.root.kind);

    ASSERT(st == OK);
    return r.head;
}

// --- writing ------------------------------------------------------------------------------------

typedef struct Writer {
    const Geometry *geometry;
    WkbStyle style;
    char *at;
} Writer;

static inline void put(Writer *w, uint64_t value, size_t bytes)
{
    if (w->style.is_big_endian)
        value = __builtin_bswap64(value) >> (64 - 8 * bytes);
    memcpy(w->at, &value, bytes);
    w->at += bytes;
}

static inline void put_double(Writer *w, double value)
{
    uint64_t bits;

    memcpy(&bits, &value, sizeof bits);
    put(w, bits, sizeof bits);
}

static void put_coords(Writer *w, const Coord *coords, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        put_double(w, coords[i].x);
        put_double(w, coords[i].y);
        if (w->geometry->has_z)
            put_double(w, coords[i].z);
        if (w->geometry->has_m)
            put_double(w, coords[i].m);
    }
}

static void put_figure(Writer *w, const Figure *figure, int32_t srid)
{
    static const Coord nowhere = {NAN, NAN, NAN, NAN};
    bool has_z = w->geometry->has_z, has_m = w->geometry->has_m;

    put(w, !w->style.is_big_endian, 1);
    if (w->style.is_iso)
        put(w, figure->kind + has_z * ISO_Z + has_m * ISO_M, 4);
    else
        put(w, figure->kind | has_z * EWKB_Z | has_m * EWKB_M | (srid ? EWKB_SRID : 0), 4);
    if (srid)
        put(w, (uint32_t)srid, 4);
    if (figure->kind == FIGURE_POINT) {
        bool is_empty =
            figure->count == 0 || (isnan(figure->coords->x) && isnan(figure->coords->y));

        put_coords(w, is_empty ? &nowhere : figure->coords, 1);
        return;
    }
    put(w, figure->count, 4);
    if (figure->kind == FIGURE_LINE)
        put_coords(w, figure->coords, figure->count);
    for (uint32_t i = 0; figure->kind != FIGURE_LINE && i < figure->count; i++) {
        const Figure *part = &figure->parts[i];

        if (figure->kind == FIGURE_POLYGON) {
            put(w, part->count, 4);
            put_coords(w, part->coords, part->count);
        } else {
            put_figure(w, part, SRID_UNKNOWN);
        }
    }
}

/* Beyond VALUE_BYTES_MAX if it is nested too deeply to be read again. */
static size_t figure_bytes(const Figure *figure, size_t each, uint32_t depth)
{
    size_t bytes = HEADER_BYTES + sizeof figure->count;

    if (depth > FIGURE_DEPTH_MAX)
        return VALUE_BYTES_MAX;
    if (figure_has_coords(figure))
        return figure->kind == FIGURE_POINT ? HEADER_BYTES + each : bytes + figure->count * each;
    for (uint32_t i = 0; i < figure->count; i++) {
        if (figure->kind == FIGURE_POLYGON)
            bytes += sizeof figure->count + figure->parts[i].count * each;
        else
            bytes += figure_bytes(&figure->parts[i], each, depth + 1);
    }
    return bytes;
}

Status wkb_write(Ctx *ctx, Scope *scope, const Geometry *geometry, WkbStyle style, Str *out)
{
    Status st = OK;
    int32_t srid = style.is_iso ? SRID_UNKNOWN : geometry->srid;
    size_t bytes =
        figure_bytes(&geometry->root, coord_bytes(geometry), 0) + (srid ? sizeof srid : 0);
    void *room;

    if (bytes > VALUE_BYTES_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "geometry is too large or nested too deeply");
    TRY(scope_alloc_data(ctx, scope, bytes, &room));
    Writer w = {geometry, style, room};
    put_figure(&w, &geometry->root, srid);
    ASSERT(w.at == (char *)room + bytes);
    *out = str_make(room, bytes);
done:
    return st;
}

void wkb_append_hex(StrBuf *out, Str bytes)
{
    char *at = strbuf_reserve(out, 2 * bytes.len);

    for (size_t i = 0; i < bytes.len; i++) {
        *at++ = "0123456789ABCDEF"[(uint8_t)bytes.ptr[i] >> 4];
        *at++ = "0123456789ABCDEF"[bytes.ptr[i] & 15];
    }
    out->len += 2 * bytes.len;
}
