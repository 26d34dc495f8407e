// SPDX-License-Identifier: Apache-2.0
//
// The text and binary forms of ranges and multiranges, and their tables of operations.
// Any thread.
#include "types/io_int.h"
#include "types/range/range.h"
#include "types/row/composite.h"
#include "types/wire_reader.h"

#include <ctype.h>

/* The flags of the binary form; those of the upper bound are one bit higher. */
enum { WIRE_EMPTY = 1, WIRE_INCLUSIVE = 2, WIRE_INFINITE = 8 };

typedef struct Parser {
    Ctx *ctx;
    Scope *scope;
    const TypeIoContext *io;
    Oid type;
    Str text;
    size_t at;
    RangeSpans spans;
} Parser;

static Status malformed(const Parser *p, const char *detail)
{
    error_raise(p->ctx, E_INVALID_TEXT, "malformed %s literal: \"%.*s\"",
                type_is_multirange(p->type) ? "multirange" : "range", (int)p->text.len,
                p->text.ptr);
    error_detail(p->ctx, "%s", detail);
    return E_INVALID_TEXT;
}

static bool take(Parser *p, const char *word)
{
    size_t length = strlen(word);

    while (p->at < p->text.len && isspace((uint8_t)p->text.ptr[p->at]))
        p->at++;
    if (p->text.len - p->at < length ||
        !str_equal_nocase(str_make(p->text.ptr + p->at, length), str_from(word)))
        return false;
    p->at += length;
    return true;
}

static Status parse_bound(Parser *p, Datum *out)
{
    Status st = OK;
    size_t start = p->at;
    StrBuf text;

    strbuf_init(&text);
    *out = datum_null(sql_type(range_bound_type(p->type)));
    if (!composite_scan_field(p->text, ",)]", &p->at, &text))
        st = malformed(p, "Unexpected end of input.");
    else if (p->at > start)
        st = type_input(p->ctx, p->scope, out->type, str_copy(p->scope, str_from(strbuf_c(&text))),
                        p->io, out);
    strbuf_free(&text);
    return st;
}

static Status parse_range(Parser *p)
{
    Status st = OK;
    RangeSpan span = {0};

    if (take(p, "empty"))
        return OK;
    span.lower.inclusive = take(p, "[");
    if (!span.lower.inclusive && !take(p, "("))
        return malformed(p, "Missing left parenthesis or bracket.");
    TRY(parse_bound(p, &span.lower.value));
    if (!take(p, ","))
        return malformed(p, "Missing comma after lower bound.");
    TRY(parse_bound(p, &span.upper.value));
    span.upper.inclusive = take(p, "]");
    if (!span.upper.inclusive && !take(p, ")"))
        return malformed(p, "Too many commas.");
    TRY(range_add(p->ctx, p->scope, p->type, span, &p->spans));
done:
    return st;
}

static Status parse_multirange(Parser *p)
{
    Status st = OK;

    if (!take(p, "{"))
        return malformed(p, "Missing left brace.");
    for (bool first = true; !take(p, "}"); first = false) {
        if (!first && !take(p, ","))
            return malformed(p, "Expected comma or end of multirange.");
        TRY(parse_range(p));
    }
done:
    return st;
}

static Status range_input(TYPE_READ_PARAMS)
{
    Status st = OK;
    Parser p = {.ctx = ctx,
                .scope = scope_open(scope, "range"),
                .io = io,
                .type = type.oid,
                .text = str_trim(text)};

    TRY(type_is_multirange(type.oid) ? parse_multirange(&p) : parse_range(&p));
    if (p.at < p.text.len)
        TRY(malformed(&p, "Junk after right parenthesis or bracket."));
    TRY(range_make(ctx, scope, &p.spans, out));
done:
    scope_close(p.scope);
    return st;
}

static bool needs_quotes(Str text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (strchr("\"\\()[], \t\n\r\v\f", text.ptr[i]))
            return true;
    }
    return text.len == 0;
}

static void print_bound(StrBuf *out, const Datum *value, const TypeIoContext *io)
{
    size_t start = out->len;
    StrBuf text = {0};

    if (value->is_null)
        return;
    type_output_datum(out, value, io);
    if (!needs_quotes(str_make(out->ptr + start, out->len - start)))
        return;
    out->len = start;
    type_output_datum(&text, value, io);
    strbuf_append_char(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == '"' || text.ptr[i] == '\\')
            strbuf_append_char(out, text.ptr[i]);
        strbuf_append_char(out, text.ptr[i]);
    }
    strbuf_append_char(out, '"');
    strbuf_free(&text);
}

static void range_output(TYPE_WRITE_PARAMS)
{
    RangeReader reader = range_read(vector_str(v, row));
    bool multi = type_is_multirange(type.oid);
    RangeSpan span;

    strbuf_append_c(out, multi ? "{" : reader.rest.len ? "" : "empty");
    while (range_next(&reader, &span)) {
        strbuf_append_char(out, span.lower.inclusive ? '[' : '(');
        print_bound(out, &span.lower.value, io);
        strbuf_append_char(out, ',');
        print_bound(out, &span.upper.value, io);
        strbuf_append_char(out, span.upper.inclusive ? ']' : ')');
        if (reader.rest.len)
            strbuf_append_char(out, ',');
    }
    if (multi)
        strbuf_append_char(out, '}');
}

static Status receive_span(Parser *p, Str bytes)
{
    Status st = OK;
    WireReader reader = {.rest = bytes};
    SqlType type = sql_type(range_bound_type(p->type));
    uint64_t flags = wire_take_uint(&reader, 1);
    RangeBound bounds[2] = {{.value = datum_null(type)}, {.value = datum_null(type)}};

    for (int i = 0; i < 2 && !(flags & WIRE_EMPTY); i++) {
        bounds[i].inclusive = (flags >> i) & WIRE_INCLUSIVE;
        if (!((flags >> i) & WIRE_INFINITE))
            TRY(wire_take_datum(p->ctx, p->scope, &reader, type, p->io, &bounds[i].value));
    }
    TRY(wire_finish(p->ctx, &reader));
    if (!(flags & WIRE_EMPTY))
        TRY(range_add(p->ctx, p->scope, p->type, (RangeSpan){bounds[0], bounds[1]}, &p->spans));
done:
    return st;
}

static Status range_receive(TYPE_READ_PARAMS)
{
    Status st = OK;
    Parser p = {.ctx = ctx, .scope = scope_open(scope, "range"), .io = io, .type = type.oid};
    WireReader reader = {.rest = text};
    bool multi = type_is_multirange(type.oid);

    for (uint64_t left = multi ? wire_take_uint(&reader, 4) : 1; left > 0; left--)
        TRY(receive_span(&p, wire_take(&reader, multi ? wire_take_uint(&reader, 4) : text.len)));
    TRY(wire_finish(ctx, &reader));
    TRY(range_make(ctx, scope, &p.spans, out));
done:
    scope_close(p.scope);
    return st;
}

static int wire_flags(const RangeBound *bound)
{
    return bound->value.is_null ? WIRE_INFINITE : bound->inclusive ? WIRE_INCLUSIVE : 0;
}

static void send_span(StrBuf *out, const RangeSpan *span, const TypeIoContext *io)
{
    strbuf_append_char(out, (char)(wire_flags(&span->lower) | wire_flags(&span->upper) << 1));
    if (!span->lower.value.is_null)
        io_send_datum(out, &span->lower.value, io);
    if (!span->upper.value.is_null)
        io_send_datum(out, &span->upper.value, io);
}

static void range_send(TYPE_WRITE_PARAMS)
{
    RangeSpan span;

    if (range_extent(vector_str(v, row), &span))
        send_span(out, &span, io);
    else
        strbuf_append_char(out, WIRE_EMPTY);
}

static void multirange_send(TYPE_WRITE_PARAMS)
{
    RangeReader reader = range_read(vector_str(v, row)), counter = reader;
    uint32_t count = 0;
    RangeSpan span;
    StrBuf one;

    while (range_next(&counter, &span))
        count++;
    io_put_be(out, count, 4);
    strbuf_init(&one);
    while (range_next(&reader, &span)) {
        strbuf_clear(&one);
        send_span(&one, &span, io);
        io_put_be(out, one.len, 4);
        strbuf_append_str(out, strbuf_str(&one));
    }
    strbuf_free(&one);
}

const TypeOps range_ops = {.io = {range_input, range_output, range_receive, range_send},
                           .compare = range_compare,
                           .hash = range_hash,
                           .sort_key = range_sort_key};
const TypeOps multirange_ops = {.io = {range_input, range_output, range_receive, multirange_send},
                                .compare = range_compare,
                                .hash = range_hash,
                                .sort_key = range_sort_key};
