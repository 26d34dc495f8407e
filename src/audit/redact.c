// SPDX-License-Identifier: Apache-2.0
//
// A lexer for PostgreSQL's strings, identifiers and comments. A token that is not closed reaches to
// the end of the text. See redact.h.
#include "audit/redact.h"

#include "base/find.h"

#define BODY_DEPTH_MAX 8

typedef struct Redaction {
    StrBuf *out;
    bool keeps_numbers;
} Redaction;

static bool has_word_at(const char *at, const char *end, Str word)
{
    if ((size_t)(end - at) < word.len)
        return false;
    for (size_t i = 1; i < word.len; i++) {
        if ((at[i] | 0x20) != word.ptr[i])
            return false;
    }
    return true;
}

/* Anywhere in it, since a connection string or a routine's body hides its own words. */
static bool suggests_secret(Str text)
{
    static const Str words[128][3] = {
        [':'] = {{"://", 3}},
        ['a'] = {{"apikey", 6}},
        ['c'] = {{"crypt", 5}, {"credential", 10}, {"connection", 10}},
        ['h'] = {{"hmac", 4}},
        ['i'] = {{"identified", 10}}, /* a password in the syntax of MySQL and Oracle */
        ['p'] = {{"passw", 5}, {"passphrase", 10}, {"pwd", 3}},
        ['s'] = {{"secret", 6}},
        ['t'] = {{"token", 5}},
    };
    const char *end = text.ptr + text.len;

    for (const char *at = text.ptr; at + 2 < end; at++) {
        const Str *word = words[(*at | 0x20) & 0x7f];
        if (word->len == 0) {
            if (*at == '_' && has_word_at(at, end, STR("_key")))
                return true;
            continue;
        }
        for (uint32_t i = 0; i < ARRAY_COUNT(words[0]) && word[i].len; i++) {
            if ((at[1] | 0x20) == word[i].ptr[1] && has_word_at(at, end, word[i]))
                return true;
        }
    }
    return false;
}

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

/* The body of a routine is kept as code; any other dollar-quoted text is a string. */
static const char *redact_dollar_quoted(const Redaction *self, Str rest, Str tag, Str previous,
                                        uint32_t depth)
{
    Str body = {rest.ptr + tag.len, rest.len - tag.len};
    const char *close = str_find(body, tag);
    bool is_code = is_word(previous, "as") || is_word(previous, "do") ||
                   is_word(previous, "plpgsql") || is_word(previous, "execute");

    if (close && is_code && depth < BODY_DEPTH_MAX) {
        strbuf_append_str(self->out, tag);
        redact_tokens(self, str_make(body.ptr, (size_t)(close - body.ptr)), depth + 1);
        strbuf_append_str(self->out, tag);
    } else {
        strbuf_append_c(self->out, "'***'");
    }
    return close ? close + tag.len : rest.ptr + rest.len;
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
            next =
                redact_dollar_quoted(self, str_make(at, (size_t)(end - at)), tag, previous, depth);
            instead = "";
        } else if (*at == '\'' || *at == '"') {
            next = skip_quoted(at, end, has_escapes);
            instead = *at == '\'' || is_word(previous, "password") ? "'***'" : NULL;
        } else if (is_letter(*at) || is_digit(*at)) {
            next = skip_word(at, end);
            instead = is_digit(*at) && !self->keeps_numbers && !str_is(previous, "$") ? "?" : NULL;
        } else {
            next = at + 1;
        }
        previous = str_make(at, (size_t)(next - at));
        strbuf_append_str(self->out, instead ? str_from(instead) : previous);
    }
}

Str audit_redact(Str text, bool keeps_literals, StrBuf *scratch)
{
    Str result = text;

    strbuf_clear(scratch);
    if (text.len && (!keeps_literals || suggests_secret(text))) {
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
