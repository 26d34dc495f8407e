// SPDX-License-Identifier: Apache-2.0
//
// The text form of agtype, which is JSON with Apache AGE's annotations (::vertex, ::edge, ::path),
// and its casts. A vertex's labels are printed as one string, joined by colons.
#include "types/array.h"
#include "types/cast_int.h"
#include "types/contrib/embedding.h"
#include "types/float.h"
#include "types/graph/agtype.h"
#include "types/graph/long_float.h"
#include "types/json.h"
#include "types/numeric.h"
#include "types/ops.h"
#include "types/unicode.h"

#include <math.h>

static void print_float(StrBuf *out, double value, bool as_json)
{
    const char *quote = as_json && !isfinite(value) ? "\"" : "";
    size_t start = out->len;

    strbuf_append_c(out, quote);
    float_print(out, value, 0);
    if (strpbrk(strbuf_c(out) + start, ".eNI") == NULL)
        strbuf_append_c(out, ".0");
    strbuf_append_c(out, quote);
}

static void print_entity(StrBuf *out, Str value, bool as_json)
{
    bool is_edge = ag_kind(value) == AG_EDGE;
    Str labels = ag_item(value, AG_LABELS), properties = ag_item(value, AG_PROPERTIES), label;

    strbuf_printf(out, "{\"id\": %lld, \"label\": \"", (long long)ag_int(ag_item(value, AG_ID)));
    for (labels = is_edge ? labels : ag_items(labels); ag_next(&labels, &label);) {
        json_append_escaped(out, ag_string(label));
        strbuf_append_c(out, labels.len ? ":" : "");
    }
    strbuf_append_c(out, "\", ");
    if (is_edge)
        strbuf_printf(out, "\"end_id\": %lld, \"start_id\": %lld, ",
                      (long long)ag_int(ag_item(value, AG_END)),
                      (long long)ag_int(ag_item(value, AG_START)));
    strbuf_append_c(out, "\"properties\": ");
    ag_print(out, ag_is_null(properties) ? AG_EMPTY_MAP : properties, as_json);
    strbuf_append_c(out, as_json ? "}" : is_edge ? "}::edge" : "}::vertex");
}

void ag_print(StrBuf *out, Str value, bool as_json)
{
    AgKind kind = ag_kind(value);
    uint32_t at = 0;

    switch (kind) {
    case AG_NULL: strbuf_append_c(out, "null"); break;
    case AG_BOOL: strbuf_append_c(out, ag_int(value) ? "true" : "false"); break;
    case AG_INT: int64_print(out, ag_int(value)); break;
    case AG_FLOAT:
        if (ag_is_long_float(value))
            strbuf_append_str(out, ag_string(value));
        else
            print_float(out, ag_float(value), as_json);
        break;
    case AG_VERTEX:
    case AG_EDGE: print_entity(out, value, as_json); break;
    case AG_STRING:
        strbuf_append_char(out, '"');
        json_append_escaped(out, ag_string(value));
        strbuf_append_char(out, '"');
        break;
    default:
        strbuf_append_char(out, kind == AG_MAP ? '{' : '[');
        for (Str items = ag_items(value), item; ag_next(&items, &item); at++) {
            strbuf_append_c(out, at == 0 ? "" : kind == AG_MAP && at % 2 ? ": " : ", ");
            ag_print(out, item, as_json);
        }
        strbuf_append_c(out, kind == AG_MAP ? "}" : kind == AG_PATH && !as_json ? "]::path" : "]");
    }
}

// --- parsing ------------------------------------------------------------------------------------

static bool take(Str *rest, const char *word)
{
    size_t length = strlen(word);

    while (rest->len && rest->ptr[0] && strchr(" \t\r\n", rest->ptr[0]))
        *rest = str_make(rest->ptr + 1, rest->len - 1);
    if (rest->len < length || memcmp(rest->ptr, word, length) != 0)
        return false;
    *rest = str_make(rest->ptr + length, rest->len - length);
    return true;
}

static uint32_t hex_at(Str text, size_t at, size_t digits)
{
    uint32_t code = 0;

    for (size_t i = at; i < at + digits; i++) {
        int c = i < text.len ? text.ptr[i] : 0, letter = c | 0x20;
        if ((c < '0' || c > '9') && (letter < 'a' || letter > 'f'))
            return 0;
        code = code << 4 | (uint32_t)(c <= '9' ? c - '0' : letter - 'a' + 10);
    }
    return code;
}

bool ag_unescape(Str text, StrBuf *out)
{
    static const char escaped[] = "\"'`\\/bfnrt", plain[] = "\"'`\\/\b\f\n\r\t";

    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] != '\\') {
            strbuf_append_char(out, text.ptr[i]);
            continue;
        }
        char c = ++i < text.len ? text.ptr[i] : 0;
        const char *special = memchr(escaped, c, sizeof escaped - 1);
        if (special) {
            strbuf_append_char(out, plain[special - escaped]);
            continue;
        }
        size_t digits = c == 'u' ? 4 : c == 'U' ? 8 : 0;
        uint32_t code = hex_at(text, i + 1, digits), low = hex_at(text, i + digits + 3, 4);
        i += digits;
        if (code >> 10 == 0x36 && low >> 10 == 0x37 && memcmp(text.ptr + i + 1, "\\u", 2) == 0) {
            code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff));
            i += 6;
        }
        if (code == 0 || !unicode_append(out, code))
            return false;
    }
    return true;
}

bool ag_parse_number(Str text, StrBuf *out)
{
    bool negative = text.len && text.ptr[0] == '-';
    uint128_t magnitude = 0;
    size_t at = negative;
    double real;

    for (; at < text.len && text.ptr[at] >= '0' && text.ptr[at] <= '9' && !(magnitude >> 64); at++)
        magnitude = magnitude * 10 + (unsigned)(text.ptr[at] - '0');
    if (at == text.len && at > negative && magnitude <= (uint128_t)INT64_MAX + negative)
        ag_put_int(out, (int64_t)(negative ? -(int128_t)magnitude : (int128_t)magnitude));
    else if (long_float_put(out, text, false))
        return true;
    else if (float_parse(text, &real) == FLOAT_OK)
        ag_put_float(out, real);
    else
        return false;
    return true;
}

static bool parse_string(Str *rest, StrBuf *out)
{
    StrBuf text = {0};
    size_t end = 0;

    while (end < rest->len && rest->ptr[end] != '"')
        end += rest->ptr[end] == '\\' ? 2 : 1;
    bool ok = end < rest->len && ag_unescape(str_make(rest->ptr, end), &text);
    if (ok) {
        ag_put_string(out, strbuf_str(&text));
        *rest = str_make(rest->ptr + end + 1, rest->len - end - 1);
    }
    strbuf_free(&text);
    return ok;
}

/* The caller validates the kinds of the items. */
static bool put_entity(StrBuf *out, AgKind kind, Str map)
{
    Str label = ag_member(map, STR("label"));
    size_t opened = ag_open(out, kind);

    if (ag_kind(label) != AG_STRING)
        return false;
    strbuf_append_str(out, ag_member(map, STR("id")));
    if (kind == AG_EDGE) {
        strbuf_append_str(out, label);
    } else {
        size_t list = ag_open(out, AG_LIST);
        Str text = ag_string(label);
        for (size_t at = 0, end; at < text.len; at = end + 1) {
            for (end = at; end < text.len && text.ptr[end] != ':'; end++)
                continue;
            ag_put_string(out, str_make(text.ptr + at, end - at));
        }
        ag_close(out, list);
    }
    strbuf_append_str(out, ag_member(map, STR("properties")));
    if (kind == AG_EDGE) {
        strbuf_append_str(out, ag_member(map, STR("start_id")));
        strbuf_append_str(out, ag_member(map, STR("end_id")));
    }
    ag_close(out, opened);
    return true;
}

static bool parse_value(Ctx *ctx, Str *rest, StrBuf *out, unsigned depth);

static bool parse_container(Ctx *ctx, Str *rest, StrBuf *out, unsigned depth, bool is_map)
{
    const char *end = is_map ? "}" : "]";
    StrBuf items = {0}, map = {0};
    bool ok = depth < AG_DEPTH_MAX;

    while (ok && !take(rest, end)) {
        ok = ctx_check_cancel(ctx) == OK && (items.len == 0 || take(rest, ","));
        ok = ok && (!is_map || (take(rest, "\"") && parse_string(rest, &items) && take(rest, ":")));
        ok = ok && parse_value(ctx, rest, &items, depth + 1);
    }
    if (ok && is_map) {
        AgKind kind = take(rest, "::vertex") ? AG_VERTEX : take(rest, "::edge") ? AG_EDGE : AG_MAP;
        ag_put_map(kind == AG_MAP ? out : &map, strbuf_str(&items), false);
        ok = kind == AG_MAP || put_entity(out, kind, strbuf_str(&map));
    } else if (ok) {
        size_t opened = ag_open(out, take(rest, "::path") ? AG_PATH : AG_LIST);
        strbuf_append_str(out, strbuf_str(&items));
        ag_close(out, opened);
    }
    strbuf_free(&items);
    strbuf_free(&map);
    return ok;
}

static bool parse_value(Ctx *ctx, Str *rest, StrBuf *out, unsigned depth)
{
    bool is_map = take(rest, "{"), is_true;
    size_t length = 0;

    if (is_map || take(rest, "["))
        return parse_container(ctx, rest, out, depth, is_map);
    if (take(rest, "\""))
        return parse_string(rest, out);
    if (take(rest, "null")) {
        strbuf_append_str(out, AG_NULL_VALUE);
        return true;
    }
    is_true = take(rest, "true");
    if (is_true || take(rest, "false")) {
        ag_put_bool(out, is_true);
        return true;
    }
    while (length < rest->len && !strchr(",]}: \t\r\n", rest->ptr[length]))
        length++;
    Str number = str_make(rest->ptr, length);
    *rest = str_make(rest->ptr + length, rest->len - length);
    return ag_parse_number(number, out);
}

Status ag_parse(Ctx *ctx, Str text, StrBuf *out)
{
    size_t start = out->len;

    if (text.len > AG_BYTES_MAX)
        return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED, "agtype text is too long");
    if (parse_value(ctx, &text, out, 0) && take(&text, "") && text.len == 0 &&
        ag_is_valid(str_make(out->ptr + start, out->len - start)))
        return OK;
    if (ctx_check_cancel(ctx) != OK)
        return E_QUERY_CANCELED;
    error_raise(ctx, E_INVALID_TEXT, "invalid input syntax for type agtype");
    error_hint(ctx, "Write JSON, nested at most %d levels deep. Strings need double quotes.",
               AG_DEPTH_MAX);
    return E_INVALID_TEXT;
}

static Status finish(Ctx *ctx, Scope *scope, Status st, StrBuf *value, Datum *out)
{
    Str kept = {0};

    if (st == OK)
        st = ag_keep(ctx, scope, strbuf_str(value), &kept);
    if (st == OK)
        *out = datum_string(OID_AGTYPE, kept);
    strbuf_free(value);
    return st;
}

static Status agtype_input(TYPE_READ_PARAMS)
{
    StrBuf value = {0};

    return finish(ctx, scope, ag_parse(ctx, text, &value), &value, out);
}

static void agtype_output(TYPE_WRITE_PARAMS)
{
    ag_print(out, vector_str(v, row), false);
}

/* On the wire: a version byte, then the text. */
static Status agtype_receive(TYPE_READ_PARAMS)
{
    if (text.len == 0 || text.ptr[0] != 1)
        return error_raise(ctx, E_INVALID_BINARY, "unsupported agtype version number");
    return agtype_input(ctx, scope, type, str_make(text.ptr + 1, text.len - 1), io, out);
}

static void agtype_send(TYPE_WRITE_PARAMS)
{
    strbuf_append_char(out, 1);
    ag_print(out, vector_str(v, row), false);
}

static Status agtype_check(Ctx *ctx, Str value)
{
    return ag_is_valid(value) ? OK : error_raise(ctx, E_INVALID_BINARY, "malformed agtype value");
}

const TypeOps agtype_ops = {.io = {agtype_input, agtype_output, agtype_receive, agtype_send},
                            .compare = ag_compare,
                            .hash = ag_hash,
                            .sort_key = ag_sort_key,
                            .check = agtype_check};

// --- casts --------------------------------------------------------------------------------------

/* The next slice of the array along `dimension`, whose first element is *at. */
static Status put_array(Ctx *ctx, StrBuf *out, const ArrayView *view, int32_t dimension,
                        uint32_t *at, const TypeIoContext *io)
{
    Status st = OK;
    size_t opened = ag_open(out, AG_LIST);

    for (int32_t i = 0; view->count && i < view->lengths[dimension]; i++) {
        if (dimension + 1 < view->dimensions) {
            TRY(put_array(ctx, out, view, dimension + 1, at, io));
            continue;
        }
        Datum element = array_get(view, (*at)++);
        TRY(ag_put_datum(ctx, out, &element, io));
    }
    ag_close(out, opened);
done:
    return st;
}

static void put_embedding(StrBuf *out, Str value)
{
    size_t opened = ag_open(out, AG_LIST);

    for (uint32_t i = 0; i < embedding_dimensions(value); i++)
        ag_put_float(out, embedding_at(value, i));
    ag_close(out, opened);
}

static Status put_numeric(Ctx *ctx, StrBuf *out, Str text)
{
    size_t start = out->len;
    StrBuf exact = {0};
    Status st = ag_parse(ctx, text, out);

    if (st == OK && ag_kind(str_make(out->ptr + start, out->len - start)) == AG_FLOAT &&
        long_float_put(&exact, text, true)) {
        out->len = start;
        strbuf_append_str(out, strbuf_str(&exact));
    }
    strbuf_free(&exact);
    return st;
}

Status ag_put_datum(Ctx *ctx, StrBuf *out, const Datum *value, const TypeIoContext *io)
{
    Status st = OK;
    Oid type = value->type.oid;
    TypeIoContext standard = io ? *io : (TypeIoContext){0};
    StrBuf text = {0};

    switch (value->is_null ? OID_INVALID : type) {
    case OID_INVALID: strbuf_append_str(out, AG_NULL_VALUE); return OK;
    case OID_AGTYPE: strbuf_append_str(out, datum_str(value)); return OK;
    case OID_BOOL: ag_put_bool(out, value->boolean); return OK;
    case OID_INT2: ag_put_int(out, value->int16); return OK;
    case OID_INT4: ag_put_int(out, value->int32); return OK;
    case OID_INT8: ag_put_int(out, value->int64); return OK;
    case OID_FLOAT8: ag_put_float(out, value->float64); return OK;
    case OID_FLOAT4: ag_put_float(out, value->float32); return OK;
    case OID_TEXT: ag_put_string(out, datum_str(value)); return OK;
    case OID_VECTOR: put_embedding(out, datum_str(value)); return OK;
    default: break;
    }
    if (type_is_array(type_info(type))) {
        ArrayView view;
        array_view(datum_str(value), &view);
        return put_array(ctx, out, &view, 0, &(uint32_t){0}, io);
    }
    /* The result must not depend on the session's settings. */
    standard.date_style = standard.interval_style = standard.float_shorter = 0;
    standard.bytea_escape = false;
    standard.zone = NULL;
    type_output_datum(&text, value, &standard);
    if (type == OID_NUMERIC)
        st = put_numeric(ctx, out, strbuf_str(&text));
    else if (type == OID_JSON || type == OID_JSONB)
        st = ag_parse(ctx, strbuf_str(&text), out);
    else
        ag_put_string(out, strbuf_str(&text));
    strbuf_free(&text);
    return st;
}

CAST_KERNEL(cast_to_agtype)
{
    StrBuf value = {0};

    return finish(call->ctx, call->scope, ag_put_datum(call->ctx, &value, in, call->io), &value,
                  out);
}

static Status cast_value(const CastCall *call, Str value, StrBuf *text, Datum *out)
{
    Oid to = call->target.oid;
    Datum from = {.type = sql_type(OID_INT8)};

    if (to == OID_JSON || to == OID_JSONB) {
        ag_print(text, value, true);
        return type_input(call->ctx, call->scope, call->target,
                          str_copy(call->scope, strbuf_str(text)), call->io, out);
    }
    if (ag_kind(value) == AG_STRING) {
        from = datum_string(OID_TEXT, str_copy(call->scope, ag_string(value)));
    } else if (to == OID_TEXT || to == OID_VARCHAR) {
        ag_print(text, value, false);
        from = datum_string(OID_TEXT, str_copy(call->scope, strbuf_str(text)));
    } else if (!ag_is(value, to == OID_BOOL ? IS_BOOL : IS_NUMBER)) {
        return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE, "cannot cast agtype %s to type %s",
                           ag_kind_name(ag_kind(value)), type_format(call->scope, call->target));
    } else if (to == OID_BOOL) {
        from = (Datum){.type = sql_type(OID_BOOL), .boolean = ag_int(value)};
    } else if (ag_is_long_float(value)) {
        Status st = type_input(call->ctx, call->scope, sql_type(OID_NUMERIC),
                               str_copy(call->scope, ag_string(value)), call->io, &from);
        if (st != OK)
            return st;
    } else if (ag_kind(value) == AG_FLOAT) {
        from = (Datum){.type = sql_type(OID_FLOAT8), .float64 = ag_float(value)};
    } else {
        from.int64 = ag_int(value);
    }
    return cast_datum(call->ctx, call->scope, &from, call->target, call->explicit_cast, call->io,
                      out);
}

Status cast_from_agtype(const CastCall *call, const Vector *in, uint32_t rows, Vector *out)
{
    Status st = OK;
    StrBuf text = {0};
    Datum result;

    for (uint32_t i = 0; i < rows; i++) {
        if (vector_is_null(in, i) || ag_is_null(vector_str(in, i))) {
            bitmap_clear(vector_make_validity(out, call->scope, rows), i);
            memset((char *)out->values + (size_t)i * phys_size[out->phys], 0, phys_size[out->phys]);
            continue;
        }
        strbuf_clear(&text);
        TRY(cast_value(call, vector_str(in, i), &text, &result));
        memcpy((char *)out->values + (size_t)i * phys_size[out->phys], result.bytes,
               phys_size[out->phys]);
    }
done:
    strbuf_free(&text);
    return st;
}
