// SPDX-License-Identifier: Apache-2.0
//
// A lexer for PostgreSQL's strings, identifiers and comments. A token that is not closed reaches to
// the end of the text. See redact.h.
#include "audit/redact.h"

#include "audit/secrets.h"
#include "base/find.h"

#define BODY_DEPTH_MAX  8
/* Of a string or a name in a text that is too long. */
#define TOKEN_BYTES_MAX 256

typedef struct Redaction {
    StrBuf *out;
    bool keeps_literals;
    bool shortens; /* the text is too long: padding must not push the rest out */
} Redaction;

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool is_letter(char c)
{
    return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '_' || (c & 0x80);
}

static bool is_blank(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

static const char *skip_quoted(const char *at, const char *end, bool has_escapes)
{
    char quote = *at++;

    while (at < end) {
        bool is_pair = at + 1 < end && (*at == quote ? at[1] == quote : has_escapes && *at == '\\');
        if (*at == quote && !is_pair)
            return at + 1;
        at += 1 + is_pair;
    }
    return end;
}

/* `at` itself if no comment begins there. */
static const char *skip_comment(const char *at, const char *end)
{
    if (end - at >= 2 && at[0] == '-' && at[1] == '-') {
        while (at < end && *at != '\n' && *at != '\r')
            at++;
        return at;
    }
    for (size_t depth = 0; end - at >= 2;) {
        bool opens = at[0] == '/' && at[1] == '*', closes = depth && at[0] == '*' && at[1] == '/';
        depth = depth + opens - closes;
        if (depth == 0)
            return closes ? at + 2 : at;
        at += opens || closes ? 2 : 1;
        if (end - at < 2)
            return end;
    }
    return at;
}

/* The $tag$ that begins at `at`; empty if there is none. */
static Str dollar_tag(const char *at, const char *end)
{
    const char *last = at + 1;

    while (last < end && (is_letter(*last) || (last > at + 1 && is_digit(*last))))
        last++;
    return *at == '$' && last < end && *last == '$' ? str_make(at, (size_t)(last + 1 - at))
                                                    : (Str){0};
}

static bool is_word(Str token, const char *word)
{
    return str_equal_nocase(token, str_from(word));
}

static void redact_tokens(const Redaction *self, Str text, uint32_t depth);

/* What follows the blanks and comments at `at`. */
static Str rest_at(const char *at, const char *end)
{
    for (const char *next; at < end; at = next) {
        next = is_blank(*at) ? at + 1 : skip_comment(at, end);
        if (next == at)
            break;
    }
    return str_make(at, (size_t)(end - at));
}

static void append_token(const Redaction *self, Str token)
{
    if (!self->shortens || token.len <= TOKEN_BYTES_MAX) {
        strbuf_append_str(self->out, token);
        return;
    }
    strbuf_append(self->out, token.ptr, TOKEN_BYTES_MAX / 2);
    strbuf_append_c(self->out, "...");
    strbuf_append(self->out, token.ptr + token.len - TOKEN_BYTES_MAX / 2, TOKEN_BYTES_MAX / 2);
}

/* A string constant with a quote of `quote_bytes` at each end, unless it is not closed. */
typedef struct Quoted {
    Str token;
    size_t quote_bytes;
    bool has_escapes;
    bool is_code; /* the body of a routine, or dynamic SQL */
} Quoted;

static char unescape(char c)
{
    return (char)(c == 'n' ? '\n' : c == 'r' ? '\r' : c == 't' ? '\t' : c);
}

static void redact_quoted_code(const Redaction *self, Str contents, bool has_escapes,
                               uint32_t depth)
{
    StrBuf code = {0}, redacted = {0};
    Redaction inner = *self;

    for (size_t i = 0; i < contents.len; i++) {
        bool is_escape = has_escapes && contents.ptr[i] == '\\';
        i += (is_escape || contents.ptr[i] == '\'') && i + 1 < contents.len;
        strbuf_append_char(&code, (char)(is_escape ? unescape(contents.ptr[i]) : contents.ptr[i]));
    }
    inner.out = &redacted;
    redact_tokens(&inner, str_from(strbuf_c(&code)), depth + 1);
    strbuf_append_char(self->out, '\'');
    for (size_t i = 0; i < redacted.len; i++) {
        if (redacted.ptr[i] == '\'' || (has_escapes && redacted.ptr[i] == '\\'))
            strbuf_append_char(self->out, redacted.ptr[i]);
        strbuf_append_char(self->out, redacted.ptr[i]);
    }
    strbuf_append_char(self->out, '\'');
    strbuf_free(&code);
    strbuf_free(&redacted);
}

/* Code loses only its own secrets. */
static void redact_string(const Redaction *self, SecretFinder *finder, Quoted string,
                          const char *end, uint32_t depth)
{
    Str token = string.token, quote = str_make(token.ptr, string.quote_bytes);
    Str contents = str_make(token.ptr + quote.len, token.len - MIN(token.len, 2 * quote.len));
    bool is_closed = token.len >= 2 * quote.len &&
                     memcmp(contents.ptr + contents.len, quote.ptr, quote.len) == 0;
    bool is_code = string.is_code && is_closed && depth < BODY_DEPTH_MAX;

    if (is_code && quote.len > 1) {
        strbuf_append_str(self->out, quote);
        redact_tokens(self, contents, depth + 1);
        strbuf_append_str(self->out, quote);
        return;
    }
    bool is_secret =
        !self->keeps_literals ||
        secret_finder_take_string(finder, contents, rest_at(token.ptr + token.len, end));
    if (is_code && self->keeps_literals && (is_secret || self->shortens))
        redact_quoted_code(self, contents, string.has_escapes, depth);
    else
        append_token(self, is_secret ? STR("'***'") : token);
}

static bool code_follows(Str previous)
{
    static const char *const words[] = {"as",      "do",          "execute",
                                        "plpgsql", "\"plpgsql\"", "'plpgsql'"};

    for (size_t i = 0; i < ARRAY_COUNT(words); i++) {
        if (is_word(previous, words[i]))
            return true;
    }
    return false;
}

static const char *skip_dollar_quoted(const char *at, const char *end, Str tag)
{
    const char *close = str_find(str_make(at + tag.len, (size_t)(end - at) - tag.len), tag);

    return close ? close + tag.len : end;
}

static const char *skip_word(const char *at, const char *end)
{
    bool is_number = is_digit(*at);

    for (at++; at < end && (is_letter(*at) || is_digit(*at) || *at == (is_number ? '.' : '$'));)
        at++;
    return at;
}

static void redact_tokens(const Redaction *self, Str text, uint32_t depth)
{
    const char *end = text.ptr + text.len, *next;
    Str previous = {0}; /* the last token; the E of a string is none */
    SecretFinder finder = {0};
    bool has_escapes = false, is_after_blank = false;

    for (const char *at = text.ptr; at < end && self->out->len <= AUDIT_TEXT_BYTES_MAX; at = next) {
        Str tag = *at == '$' ? dollar_tag(at, end) : (Str){0};
        const char *instead = NULL;

        next = is_blank(*at) ? at + 1 : skip_comment(at, end);
        if (next != at && !(self->shortens && is_after_blank))
            strbuf_append_char(self->out, (char)(is_blank(*at) ? *at : ' '));
        is_after_blank = next != at;
        if (is_after_blank)
            continue;
        if ((*at | 0x20) == 'e' && at + 1 < end && at[1] == '\'') {
            strbuf_append_char(self->out, *at++);
            has_escapes = true;
        }
        has_escapes &= *at == '\''; /* a string that continues on the next line keeps them */
        if (tag.len || *at == '\'') {
            next = tag.len ? skip_dollar_quoted(at, end, tag) : skip_quoted(at, end, has_escapes);
            Quoted string = {
                {at, (size_t)(next - at)}, MAX(tag.len, 1), has_escapes, code_follows(previous)};
            redact_string(self, &finder, string, end, depth);
            instead = "";
        } else if (*at == '"') {
            next = skip_quoted(at, end, false);
            instead = is_word(previous, "password") ? "'***'" : NULL;
        } else if (is_letter(*at) || is_digit(*at)) {
            next = skip_word(at, end);
            instead = is_digit(*at) && !self->keeps_literals && !str_is(previous, "$") ? "?" : NULL;
        } else {
            next = at + 1;
        }
        previous = str_make(at, (size_t)(next - at));
        if (!instead && self->keeps_literals)
            secret_finder_pass(&finder, previous, rest_at(next, end));
        append_token(self, instead ? str_from(instead) : previous);
    }
    secret_finder_free(&finder);
}

Str audit_redact(Str text, bool keeps_literals, StrBuf *scratch)
{
    Str result = text;
    bool is_long = text.len > AUDIT_TEXT_BYTES_MAX;

    strbuf_clear(scratch);
    if (text.len && (!keeps_literals || is_long || secret_is_suggested(text))) {
        redact_tokens(&(Redaction){scratch, keeps_literals, is_long}, text, 0);
        result = strbuf_str(scratch);
    }
    if (result.len <= AUDIT_TEXT_BYTES_MAX)
        return result;
    scratch->len = AUDIT_TEXT_BYTES_MAX;
    strbuf_printf(scratch, " /* cut from %zu bytes */", text.len);
    return strbuf_str(scratch);
}
