// SPDX-License-Identifier: Apache-2.0
//
// A lexer for PostgreSQL's strings, identifiers and comments. A token that is not closed reaches to
// the end of the text. See redact.h.
#include "audit/redact.h"

#include "audit/secrets.h"
#include "base/find.h"

#define BODY_DEPTH_MAX 8

typedef struct Redaction {
    StrBuf *out;
    bool keeps_literals;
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

/* `token` has a quote of `quote_bytes` at each end, unless it is not closed. */
static void redact_string(const Redaction *self, SecretFinder *finder, Str token,
                          size_t quote_bytes, const char *end)
{
    Str contents = str_make(token.ptr + quote_bytes, token.len - MIN(token.len, 2 * quote_bytes));
    bool is_secret =
        !self->keeps_literals ||
        secret_finder_take_string(finder, contents, rest_at(token.ptr + token.len, end));

    strbuf_append_str(self->out, is_secret ? STR("'***'") : token);
}

/* The body of a routine is kept as code; any other dollar-quoted text is a string. */
static const char *redact_dollar_quoted(const Redaction *self, SecretFinder *finder, Str rest,
                                        Str tag, Str previous, uint32_t depth)
{
    Str body = {rest.ptr + tag.len, rest.len - tag.len};
    const char *close = str_find(body, tag), *end = rest.ptr + rest.len;
    const char *next = close ? close + tag.len : end;
    bool is_code = is_word(previous, "as") || is_word(previous, "do") ||
                   is_word(previous, "plpgsql") || is_word(previous, "execute");

    if (close && is_code && depth < BODY_DEPTH_MAX) {
        strbuf_append_str(self->out, tag);
        redact_tokens(self, str_make(body.ptr, (size_t)(close - body.ptr)), depth + 1);
        strbuf_append_str(self->out, tag);
    } else {
        redact_string(self, finder, str_make(rest.ptr, (size_t)(next - rest.ptr)), tag.len, end);
    }
    return next;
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
    Str previous = {0}; /* the last token */
    SecretFinder finder = {0};
    bool has_escapes = false;

    for (const char *at = text.ptr; at < end && self->out->len <= AUDIT_TEXT_BYTES_MAX; at = next) {
        Str tag = *at == '$' ? dollar_tag(at, end) : (Str){0};
        const char *instead = NULL;

        next = is_blank(*at) ? at + 1 : skip_comment(at, end);
        if (next != at) {
            strbuf_append_char(self->out, (char)(is_blank(*at) ? *at : ' '));
            continue;
        }
        /* A string that continues on the next line keeps its escapes. */
        has_escapes =
            *at == '\'' && (has_escapes || (is_word(previous, "e") && previous.ptr + 1 == at));
        if (tag.len) {
            next = redact_dollar_quoted(self, &finder, str_make(at, (size_t)(end - at)), tag,
                                        previous, depth);
            instead = "";
        } else if (*at == '\'') {
            next = skip_quoted(at, end, has_escapes);
            redact_string(self, &finder, str_make(at, (size_t)(next - at)), 1, end);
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
        strbuf_append_str(self->out, instead ? str_from(instead) : previous);
    }
}

Str audit_redact(Str text, bool keeps_literals, StrBuf *scratch)
{
    Str result = text;

    strbuf_clear(scratch);
    if (text.len && (!keeps_literals || secret_is_suggested(text))) {
        redact_tokens(&(Redaction){scratch, keeps_literals}, text, 0);
        result = strbuf_str(scratch);
    }
    if (result.len <= AUDIT_TEXT_BYTES_MAX)
        return result;
    if (scratch->len == 0)
        strbuf_append(scratch, text.ptr, AUDIT_TEXT_BYTES_MAX);
    scratch->len = AUDIT_TEXT_BYTES_MAX;
    strbuf_printf(scratch, " /* cut from %zu bytes */", text.len);
    return strbuf_str(scratch);
}
