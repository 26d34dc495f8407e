// SPDX-License-Identifier: Apache-2.0
//
// Values of json and jsonb seen alike: parts, walks, texts. Texts were checked when they came in,
// so that they are only skipped over here. See json.h.
#include "types/jsonb.h"

#include "base/lanes.h"
#include "types/array.h"

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

static ALWAYS_INLINE const char *skip_blanks(const char *at, const char *end)
{
    while (at < end && is_blank(*at))
        at++;
    return at;
}

/* The place after the string whose opening quote is at `at`. */
static ALWAYS_INLINE const char *skip_string(const char *at, const char *end)
{
    for (at++; end - at >= LANES_COUNT;) {
        Lanes bytes = lanes_load(at);
        uint32_t stops = LANES_WHERE((bytes == '"') | (bytes == '\\'));

        if (stops == 0) {
            at += LANES_COUNT;
            continue;
        }
        at += __builtin_ctz(stops);
        if (*at == '"')
            return at + 1;
        at += 2;
    }
    for (; *at != '"'; at++)
        at += *at == '\\';
    return at + 1;
}

/* The place after a number, true, false or null. */
static ALWAYS_INLINE const char *skip_word(const char *at, const char *end)
{
    while (at < end && *at != ',' && *at != '}' && *at != ']' && !is_blank(*at))
        at++;
    return at;
}

/* Which of sixteen bytes lie in a string, given its quotes. `inside` is all ones if the first does.
 */
static ALWAYS_INLINE uint32_t between_quotes(uint32_t quotes, uint32_t inside)
{
    quotes ^= quotes << 1;
    quotes ^= quotes << 2;
    quotes ^= quotes << 4;
    quotes ^= quotes << 8;
    return quotes ^ inside;
}

/* Counts the brackets in whole blocks without a backslash. Returns the place after the bracket that
   makes *depth 0, or else the first place not examined. */
static const char *skip_blocks(const char *at, const char *end, uint32_t *depth, bool *in_string)
{
    uint32_t inside = *in_string ? UINT32_MAX : 0, level = *depth;

    for (; end - at >= LANES_COUNT; at += LANES_COUNT) {
        Lanes bytes = lanes_load(at), folded = bytes | 32; /* [ and ] become { and } */

        if (LANES_WHERE(bytes == '\\'))
            break;
        uint32_t strings = between_quotes(LANES_WHERE(bytes == '"'), inside);
        uint32_t opening = LANES_WHERE(folded == '{') & ~strings;

        for (uint32_t closing = LANES_WHERE(folded == '}') & ~strings; closing;
             closing &= closing - 1) {
            uint32_t place = (uint32_t)__builtin_ctz(closing);

            if (level + (uint32_t)__builtin_popcount(opening & ((1u << place) - 1)) == 1) {
                *depth = 0;
                return at + place + 1;
            }
            level--;
        }
        level += (uint32_t)__builtin_popcount(opening);
        inside = strings >> (LANES_COUNT - 1) & 1 ? UINT32_MAX : 0;
    }
    *depth = level;
    *in_string = inside != 0;
    return at;
}

/* The place after the array or object whose opening bracket is at `at`. */
static const char *skip_container(const char *at, const char *end)
{
    uint32_t depth = 1;
    bool in_string = false;

    for (at++; depth;) {
        at = skip_blocks(at, end, &depth, &in_string);
        for (int i = 0; i < LANES_COUNT && depth; i++) {
            char c = *at++;

            if (c == '"')
                in_string = !in_string;
            else if (in_string)
                at += c == '\\';
            else if (c == '{' || c == '[')
                depth++;
            else if (c == '}' || c == ']')
                depth--;
        }
    }
    return at;
}

static ALWAYS_INLINE const char *skip_value(const char *at, const char *end)
{
    if (*at == '"')
        return skip_string(at, end);
    return *at == '{' || *at == '[' ? skip_container(at, end) : skip_word(at, end);
}

Str json_token(Str text)
{
    const char *end = text.ptr + text.len;
    const char *at = skip_blanks(text.ptr, end);

    if (at == end)
        return (Str){end, 0};
    switch (*at) {
    case '{':
    case '}':
    case '[':
    case ']':
    case ',':
    case ':': return (Str){at, 1};
    case '"': return (Str){at, (size_t)(skip_string(at, end) - at)};
    default: return (Str){at, (size_t)(skip_word(at, end) - at)};
    }
}

static Str without_blanks(Str text)
{
    const char *end = text.ptr + text.len;
    const char *start = skip_blanks(text.ptr, end);

    while (end > start && is_blank(end[-1]))
        end--;
    return (Str){start, (size_t)(end - start)};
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
    return (JsonValue){binary ? bytes : without_blanks(bytes), binary};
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

/* The next value of a text; its key as written. False at the end. */
static ALWAYS_INLINE bool next_text(JsonWalk *walk, Str *key, JsonValue *out)
{
    const char *end = walk->rest.ptr + walk->rest.len;
    const char *at = skip_blanks(walk->rest.ptr, end);

    if (at == end || *at == '}' || *at == ']')
        return false;
    if (*at == ',')
        at = skip_blanks(at + 1, end);
    if (walk->container.bytes.ptr[0] == '{') {
        const char *after_key = skip_string(at, end);
        const char *colon = skip_blanks(after_key, end);

        *key = (Str){at, (size_t)(after_key - at)};
        at = skip_blanks(colon + 1, end);
    }
    const char *after = skip_value(at, end);
    *out = (JsonValue){{at, (size_t)(after - at)}, false};
    walk->rest = (Str){after, (size_t)(end - after)};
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
    Str quoted = STR("\"\"");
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
    bool has_escapes = memchr(object.bytes.ptr, '\\', object.bytes.len) != NULL;
    while (next_text(&walk, &quoted, &item)) {
        Str plain = {quoted.ptr + 1, quoted.len - 2};

        if (has_escapes && memchr(plain.ptr, '\\', plain.len)) {
            strbuf_clear(&name);
            TRY(json_append_unquoted(ctx, &name, quoted));
            plain = strbuf_str(&name);
        }
        if (str_equal(plain, key)) {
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
