// SPDX-License-Identifier: Apache-2.0
//
// Values of json and jsonb seen alike: parts, walks, texts. Texts were checked when they came in,
// so that they are only skipped over here. See json.h.
#include "types/jsonb.h"

#include "types/array.h"

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

Str json_token(Str text)
{
    const char *at = text.ptr;
    const char *end = text.ptr + text.len;

    while (at < end && is_blank(*at))
        at++;
    const char *start = at;
    if (at == end)
        return (Str){end, 0};
    if (*at == '"') {
        for (at++; *at != '"'; at++)
            at += *at == '\\';
        return (Str){start, (size_t)(at + 1 - start)};
    }
    if (memchr("{}[],:", *at, 6))
        return (Str){start, 1};
    while (at < end && !is_blank(*at) && !memchr("{}[],:\"", *at, 7))
        at++;
    return (Str){start, (size_t)(at - start)};
}

/* The first value of a text, without what is around it. */
static Str whole_value(Str text)
{
    Str token = json_token(text);
    const char *start = token.ptr;
    const char *end = text.ptr + text.len;
    uint32_t depth = 0;

    for (;;) {
        if (token.ptr[0] == '{' || token.ptr[0] == '[')
            depth++;
        else if (token.ptr[0] == '}' || token.ptr[0] == ']')
            depth--;
        const char *next = token.ptr + token.len;
        if (depth == 0)
            return (Str){start, (size_t)(next - start)};
        token = json_token((Str){next, (size_t)(end - next)});
    }
}

static int hex_of(char c)
{
    return c <= '9' ? c - '0' : (c | 32) - 'a' + 10;
}

static uint32_t unit_at(const char *digits)
{
    uint32_t unit = 0;

    for (int i = 0; i < 4; i++)
        unit = unit << 4 | (uint32_t)hex_of(digits[i]);
    return unit;
}

static void append_utf8(StrBuf *out, uint32_t c)
{
    if (c < 0x80) {
        strbuf_append_char(out, (char)c);
        return;
    }
    int more = c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
    static const uint8_t lead[] = {0, 0xC0, 0xE0, 0xF0};
    strbuf_append_char(out, (char)(lead[more] | c >> (6 * more)));
    while (more-- > 0)
        strbuf_append_char(out, (char)(0x80 | (c >> (6 * more) & 0x3F)));
}

/* \uXXXX at *at, or two that are one character; moves *at to their last digit. */
static Status append_escape(Ctx *ctx, StrBuf *out, const char **at, const char *end)
{
    uint32_t c = unit_at(*at + 1);
    Status st = OK;

    *at += 4;
    if (c == 0) {
        st = error_raise(ctx, E_UNTRANSLATABLE_CHARACTER, "unsupported Unicode escape sequence");
        error_detail(ctx, "\\u0000 cannot be converted to text.");
        return st;
    }
    if (c < 0xD800 || c > 0xDFFF) {
        append_utf8(out, c);
        return OK;
    }
    bool paired = c < 0xDC00 && end - *at > 6 && (*at)[1] == '\\' && (*at)[2] == 'u';
    uint32_t low = paired ? unit_at(*at + 3) : 0;
    if (low < 0xDC00 || low > 0xDFFF) {
        st = error_raise(ctx, E_INVALID_TEXT, "invalid input syntax for type json");
        error_detail(ctx, "%s",
                     low >= 0xD800 && low < 0xDC00
                         ? "Unicode high surrogate must not follow a high surrogate."
                         : "Unicode low surrogate must follow a high surrogate.");
        return st;
    }
    *at += 6;
    append_utf8(out, 0x10000 + ((c - 0xD800) << 10) + (low - 0xDC00));
    return OK;
}

Status json_append_unquoted(Ctx *ctx, StrBuf *out, Str quoted)
{
    Status st = OK;
    const char *end = quoted.ptr + quoted.len - 1;

    for (const char *at = quoted.ptr + 1; at < end; at++) {
        const char *plain = at;
        while (at < end && *at != '\\')
            at++;
        strbuf_append(out, plain, (size_t)(at - plain));
        if (at == end)
            break;
        switch (*++at) {
        case 'b': strbuf_append_char(out, '\b'); break;
        case 'f': strbuf_append_char(out, '\f'); break;
        case 'n': strbuf_append_char(out, '\n'); break;
        case 'r': strbuf_append_char(out, '\r'); break;
        case 't': strbuf_append_char(out, '\t'); break;
        case 'u': TRY(append_escape(ctx, out, &at, end)); break;
        default: strbuf_append_char(out, *at);
        }
    }
done:
    return st;
}

JsonValue json_value(Str bytes, bool binary)
{
    return (JsonValue){binary ? bytes : whole_value(bytes), binary};
}

JsonKind json_kind(JsonValue value)
{
    if (value.binary)
        return jsonb_kind(value.bytes);
    switch (value.bytes.ptr[0]) {
    case '{': return JSON_OBJECT;
    case '[': return JSON_ARRAY;
    case '"': return JSON_STRING;
    case 't':
    case 'f': return JSON_BOOL;
    case 'n': return JSON_NULL;
    default: return JSON_NUMBER;
    }
}

void json_walk(JsonWalk *walk, JsonValue container)
{
    *walk = (JsonWalk){.container = container};
    if (!container.binary)
        walk->rest = (Str){container.bytes.ptr + 1, container.bytes.len - 1};
}

/* Cuts the next token off the text. */
static Str take_token(JsonWalk *walk)
{
    Str token = json_token(walk->rest);
    const char *end = walk->rest.ptr + walk->rest.len;

    walk->rest.ptr = token.ptr + token.len;
    walk->rest.len = (size_t)(end - walk->rest.ptr);
    return token;
}

/* The next value of a text; its key as written. False at the end. */
static bool next_text(JsonWalk *walk, Str *key, JsonValue *out)
{
    Str before = walk->rest;
    Str token = take_token(walk);

    if (token.ptr[0] == '}' || token.ptr[0] == ']')
        return false;
    if (token.ptr[0] == ',')
        before = walk->rest;
    walk->rest = before;
    if (walk->container.bytes.ptr[0] == '{') {
        *key = take_token(walk);
        take_token(walk); /* the colon */
    }
    out->bytes = whole_value(walk->rest);
    out->binary = false;
    const char *end = walk->rest.ptr + walk->rest.len;
    walk->rest.ptr = out->bytes.ptr + out->bytes.len;
    walk->rest.len = (size_t)(end - walk->rest.ptr);
    walk->at++;
    return true;
}

#define PARTS_PER_CANCEL_CHECK 64

Status json_next(Ctx *ctx, JsonWalk *walk, StrBuf *key, JsonValue *out, bool *more)
{
    Str quoted = {0};
    Str bytes = walk->container.bytes;

    *more = false;
    if (walk->at % PARTS_PER_CANCEL_CHECK == PARTS_PER_CANCEL_CHECK - 1 &&
        ctx_check_cancel(ctx) != OK)
        return E_QUERY_CANCELED;
    if (!walk->container.binary) {
        *more = next_text(walk, &quoted, out);
        return *more && key && quoted.ptr ? json_append_unquoted(ctx, key, quoted) : OK;
    }
    *more = walk->at < jsonb_count(bytes);
    if (!*more)
        return OK;
    if (key && jsonb_kind(bytes) == JSON_OBJECT)
        strbuf_append_str(key, jsonb_key_at(bytes, walk->at));
    *out = (JsonValue){jsonb_at(bytes, walk->at++), true};
    return OK;
}

uint32_t json_count(JsonValue value)
{
    JsonWalk walk;
    JsonValue item;
    Str key;

    if (value.binary)
        return jsonb_count(value.bytes);
    if (json_kind(value) < JSON_ARRAY)
        return 0;
    json_walk(&walk, value);
    while (next_text(&walk, &key, &item))
        continue;
    return walk.at;
}

Status json_member(Ctx *ctx, JsonValue object, Str key, JsonValue *out, bool *found)
{
    Status st = OK;
    JsonWalk walk;
    JsonValue item;
    StrBuf name;
    Str quoted;
    uint32_t at;

    *found = false;
    strbuf_init(&name);
    if (json_kind(object) != JSON_OBJECT)
        goto done;
    if (object.binary) {
        *found = jsonb_find(object.bytes, key, &at);
        if (*found)
            *out = (JsonValue){jsonb_at(object.bytes, at), true};
        goto done;
    }
    json_walk(&walk, object);
    while (next_text(&walk, &quoted, &item)) {
        strbuf_clear(&name);
        TRY(json_append_unquoted(ctx, &name, quoted));
        if (str_equal(strbuf_str(&name), key)) {
            *out = item;
            *found = true;
        }
    }
done:
    strbuf_free(&name);
    return st;
}

bool json_element(JsonValue array, int64_t index, JsonValue *out)
{
    JsonWalk walk;
    Str key;

    if (json_kind(array) != JSON_ARRAY)
        return false;
    if (index < 0)
        index += json_count(array);
    if (index < 0)
        return false;
    if (array.binary) {
        if (index >= jsonb_count(array.bytes))
            return false;
        *out = (JsonValue){jsonb_at(array.bytes, (uint32_t)index), true};
        return true;
    }
    json_walk(&walk, array);
    while (next_text(&walk, &key, out)) {
        if (index-- == 0)
            return true;
    }
    return false;
}

void json_print(StrBuf *out, JsonValue value)
{
    if (value.binary)
        jsonb_print(out, value.bytes, false);
    else
        strbuf_append_str(out, value.bytes);
}

Status json_print_plain(Ctx *ctx, StrBuf *out, JsonValue value)
{
    if (json_kind(value) != JSON_STRING) {
        json_print(out, value);
        return OK;
    }
    if (!value.binary)
        return json_append_unquoted(ctx, out, value.bytes);
    strbuf_append_str(out, jsonb_string(value.bytes));
    return OK;
}

static Status print_sql_element(Ctx *ctx, StrBuf *out, JsonValue value, bool as_json)
{
    Status st = OK;
    StrBuf text = {0};

    if (as_json)
        json_print(&text, value);
    else
        TRY(json_print_plain(ctx, &text, value));
    strbuf_append_char(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == '"' || text.ptr[i] == '\\')
            strbuf_append_char(out, '\\');
        strbuf_append_char(out, text.ptr[i]);
    }
    strbuf_append_char(out, '"');
done:
    strbuf_free(&text);
    return st;
}

/* An array below the last dimension becomes an element. */
static Status print_dimension(Ctx *ctx, StrBuf *out, JsonValue array, bool as_json, uint32_t depth)
{
    Status st = OK;
    JsonValue value;
    JsonWalk walk;
    bool more;

    json_walk(&walk, array);
    strbuf_append_char(out, '{');
    for (const char *separator = "";; separator = ",") {
        TRY(json_next(ctx, &walk, NULL, &value, &more));
        if (!more)
            break;
        strbuf_append_c(out, separator);
        if (json_kind(value) == JSON_NULL)
            strbuf_append_c(out, "NULL");
        else if (json_kind(value) == JSON_ARRAY && depth < ARRAY_DIMENSIONS_MAX)
            TRY(print_dimension(ctx, out, value, as_json, depth + 1));
        else
            TRY(print_sql_element(ctx, out, value, as_json));
    }
    strbuf_append_char(out, '}');
done:
    return st;
}

Status json_print_sql_array(Ctx *ctx, StrBuf *out, JsonValue array, bool as_json)
{
    return print_dimension(ctx, out, array, as_json, 1);
}
