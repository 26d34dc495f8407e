// SPDX-License-Identifier: Apache-2.0
//
// Only types that a double holds exactly become JSON numbers; bigint and numeric are strings.
// See value.h.
#include "http/query/value.h"

/* Consumes one element of the server's own array output. */
static Str take_element(const char **at, const char *end, StrBuf *unquoted)
{
    const char *start = *at;

    if (*start != '"') {
        while (*at < end && **at != ',' && **at != '}')
            ++*at;
        Str text = {start, (size_t)(*at - start)};
        return str_is(text, "NULL") ? (Str){0} : text;
    }
    strbuf_clear(unquoted);
    for (++*at; *at < end - 1 && **at != '"'; ++*at) {
        *at += **at == '\\';
        strbuf_append_char(unquoted, **at);
    }
    ++*at;
    return unquoted->len ? strbuf_str(unquoted) : STR("");
}

static void put_array(StrBuf *out, const TypeInfo *element, const char *at, const char *end)
{
    StrBuf unquoted = {0};

    while (at < end) {
        if (*at == '{' || *at == '}' || *at == ',') {
            strbuf_append_char(out, *at == '{' ? '[' : *at == '}' ? ']' : ',');
            at++;
        } else {
            value_put_json(out, element, take_element(&at, end, &unquoted));
        }
    }
    strbuf_free(&unquoted);
}

static void put_one_line(StrBuf *out, Str json)
{
    strbuf_append_str(out, json);
    for (size_t i = out->len - json.len; i < out->len; i++) {
        if (out->ptr[i] == '\n' || out->ptr[i] == '\r')
            out->ptr[i] = ' ';
    }
}

void value_put_json(StrBuf *out, const TypeInfo *type, Str text)
{
    Oid oid = type && text.len ? type->oid : OID_TEXT;
    bool is_number = oid == OID_INT2 || oid == OID_INT4 || oid == OID_OID || oid == OID_FLOAT4 ||
                     oid == OID_FLOAT8;
    /* Boxes are separated by semicolons, and stay text. Lower bounds are dropped. */
    const char *brace = type && text.len && type_is_array(type) && strcmp(type->name, "_box") != 0
                            ? memchr(text.ptr, '{', text.len)
                            : NULL;

    if (text.ptr == NULL)
        strbuf_append_c(out, "null");
    else if (is_number && text.ptr[text.len - 1] <= '9') /* not NaN or Infinity */
        strbuf_append_str(out, text);
    else if (oid == OID_BOOL)
        strbuf_append_c(out, text.ptr[0] == 't' ? "true" : "false");
    else if (oid == OID_JSON || oid == OID_JSONB)
        put_one_line(out, text);
    else if (brace)
        put_array(out, type_info(type->element), brace, text.ptr + text.len);
    else
        json_append_string(out, text);
}

void value_put_csv(StrBuf *out, const TypeInfo *type, Str text, bool for_spreadsheet)
{
    bool is_formula = for_spreadsheet && text.len && strchr("=+-@\t\r\n", text.ptr[0]) &&
                      !(type && type->category == 'N');
    bool quotes = is_formula || (text.ptr && text.len == 0);

    for (size_t i = 0; i < text.len && !quotes; i++) /* some locales split at ; or a tab */
        quotes = strchr(",\"\r\n;\t", text.ptr[i]) != NULL;
    if (!quotes) {
        strbuf_append_str(out, text);
        return;
    }
    strbuf_append_c(out, is_formula ? "\"'" : "\"");
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == '"')
            strbuf_append_char(out, '"');
        strbuf_append_char(out, text.ptr[i]);
    }
    strbuf_append_char(out, '"');
}

Status value_put_parameter(Ctx *ctx, StrBuf *out, JsonValue value)
{
    return json_kind(value) == JSON_ARRAY ? json_print_sql_array(ctx, out, value, false)
                                          : json_print_plain(ctx, out, value);
}

Status value_put_elements(Ctx *ctx, StrBuf *out, JsonValue array)
{
    Status st = OK;
    StrBuf text = {0};
    JsonValue element;
    JsonWalk walk;
    bool more;

    strbuf_append_char(out, '{');
    json_walk(&walk, array);
    for (const char *separator = "";; separator = ",") {
        TRY(json_next(ctx, &walk, NULL, &element, &more));
        if (!more)
            break;
        strbuf_append_c(out, separator);
        if (json_kind(element) == JSON_NULL) {
            strbuf_append_c(out, "NULL");
            continue;
        }
        strbuf_clear(&text);
        TRY(json_print_plain(ctx, &text, element));
        strbuf_append_char(out, '"');
        for (size_t i = 0; i < text.len; i++) {
            if (text.ptr[i] == '"' || text.ptr[i] == '\\')
                strbuf_append_char(out, '\\');
            strbuf_append_char(out, text.ptr[i]);
        }
        strbuf_append_char(out, '"');
    }
    strbuf_append_char(out, '}');
done:
    strbuf_free(&text);
    return st;
}
