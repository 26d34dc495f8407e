// SPDX-License-Identifier: Apache-2.0
//
// Checks JSON texts without recursion: a stack of open brackets tells what may come next. See
// json.h.
#include "types/json.h"

#include "base/lanes.h"

/* The first place from `at` on that holds a quote, a backslash or a control character, or `end`. */
static ALWAYS_INLINE const char *skip_plain(const char *at, const char *end)
{
    for (; end - at >= LANES_COUNT; at += LANES_COUNT) {
        Lanes bytes = lanes_load(at);
        uint32_t stops = LANES_WHERE((bytes == '"') | (bytes == '\\') | (bytes < 0x20));

        if (stops)
            return at + __builtin_ctz(stops);
    }
    while (at < end && *at != '"' && *at != '\\' && (unsigned char)*at >= 0x20)
        at++;
    return at;
}

typedef struct Reader {
    const char *at;
    const char *end;
    StrBuf open; /* '{' and '[' around the place, the innermost last */
} Reader;

static void skip_blanks(Reader *r)
{
    while (r->at < r->end && (*r->at == ' ' || *r->at == '\t' || *r->at == '\n' || *r->at == '\r'))
        r->at++;
}

static bool take(Reader *r, char c)
{
    skip_blanks(r);
    if (r->at == r->end || *r->at != c)
        return false;
    r->at++;
    return true;
}

static bool take_hex(Reader *r)
{
    for (int i = 0; i < 4; i++, r->at++) {
        if (r->at == r->end || !strchr("0123456789abcdefABCDEF", *r->at) || *r->at == 0)
            return false;
    }
    return true;
}

static bool take_string(Reader *r)
{
    if (!take(r, '"'))
        return false;
    while ((r->at = skip_plain(r->at, r->end)) < r->end) {
        char c = *r->at++;
        if (c == '"')
            return true;
        if ((unsigned char)c < 0x20)
            return false;
        if (r->at == r->end || *r->at == 0 || !strchr("\"\\/bfnrtu", *r->at))
            return false;
        if (*r->at++ == 'u' && !take_hex(r))
            return false;
    }
    return false;
}

static bool take_digits(Reader *r)
{
    const char *start = r->at;

    while (r->at < r->end && *r->at >= '0' && *r->at <= '9')
        r->at++;
    return r->at > start;
}

static bool take_number(Reader *r)
{
    r->at += *r->at == '-';
    if (r->at < r->end && *r->at == '0')
        r->at++;
    else if (!take_digits(r))
        return false;
    if (r->at < r->end && *r->at == '.') {
        r->at++;
        if (!take_digits(r))
            return false;
    }
    if (r->at < r->end && (*r->at == 'e' || *r->at == 'E')) {
        r->at++;
        if (r->at < r->end && (*r->at == '+' || *r->at == '-'))
            r->at++;
        if (!take_digits(r))
            return false;
    }
    return true;
}

static bool take_word(Reader *r, const char *word)
{
    size_t length = strlen(word);

    if ((size_t)(r->end - r->at) < length || memcmp(r->at, word, length) != 0)
        return false;
    r->at += length;
    return true;
}

static bool take_scalar(Reader *r)
{
    switch (*r->at) {
    case '"': return take_string(r);
    case 't': return take_word(r, "true");
    case 'f': return take_word(r, "false");
    case 'n': return take_word(r, "null");
    default: return take_number(r);
    }
}

static bool take_key(Reader *r)
{
    return take_string(r) && take(r, ':');
}

/* After a value: closes what ends here, up to the next value or the end of all. */
static bool take_ends(Reader *r, bool *more)
{
    for (*more = false; r->open.len > 0 && !*more;) {
        char open = r->open.ptr[r->open.len - 1];
        if (take(r, ',')) {
            *more = true;
            return open == '[' || take_key(r);
        }
        if (!take(r, open == '[' ? ']' : '}'))
            return false;
        r->open.len--;
    }
    return true;
}

static bool take_value(Reader *r)
{
    bool more = true;

    while (more) {
        skip_blanks(r);
        if (r->at == r->end)
            return false;
        char c = *r->at;
        if (c == '[' || c == '{') {
            r->at++;
            strbuf_append_char(&r->open, c);
            if (take(r, c == '[' ? ']' : '}'))
                r->open.len--;
            else if (c == '{' && !take_key(r))
                return false;
            else
                continue;
        } else if (!take_scalar(r)) {
            return false;
        }
        if (!take_ends(r, &more))
            return false;
    }
    skip_blanks(r);
    return r->at == r->end;
}

Status json_check(Ctx *ctx, Str text)
{
    Reader r = {.at = text.ptr, .end = text.ptr + text.len};

    strbuf_init(&r.open);
    bool valid = take_value(&r);
    strbuf_free(&r.open);
    if (valid)
        return OK;
    error_raise(ctx, E_INVALID_TEXT, "invalid input syntax for type json");
    if (r.at == r.end)
        error_detail(ctx, "The input string ended unexpectedly.");
    else
        error_detail(ctx, "It is wrong at byte %zu.", (size_t)(r.at - text.ptr) + 1);
    return E_INVALID_TEXT;
}

void json_append_escaped(StrBuf *out, Str text)
{
    static const char letters[] = "btn fr"; /* \b is 8 … \r is 13, but for \v */
    size_t start = 0; /* of the bytes that need no escape and are yet to be appended */

    for (size_t i = 0; i < text.len; i++) {
        i = (size_t)(skip_plain(text.ptr + i, text.ptr + text.len) - text.ptr);
        if (i == text.len)
            break;
        unsigned char c = (unsigned char)text.ptr[i];
        strbuf_append(out, text.ptr + start, i - start);
        start = i + 1;
        if (c == '"' || c == '\\')
            strbuf_append(out, (char[]){'\\', (char)c}, 2);
        else if (c >= '\b' && c <= '\r' && c != '\v')
            strbuf_append(out, (char[]){'\\', letters[c - '\b']}, 2);
        else
            strbuf_printf(out, "\\u%04x", c);
    }
    if (start < text.len)
        strbuf_append(out, text.ptr + start, text.len - start);
}

void json_append_string(StrBuf *out, Str text)
{
    strbuf_append_char(out, '"');
    json_append_escaped(out, text);
    strbuf_append_char(out, '"');
}
