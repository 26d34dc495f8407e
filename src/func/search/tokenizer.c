// SPDX-License-Identifier: Apache-2.0
//
// Splits documents into the tokens of PostgreSQL's default parser. Each scan function returns the
// end of its pattern, or its start if the pattern is not there. See search.h.
#include "func/search/search.h"
#include "types/unicode.h"

#include <ctype.h>

/* Bounds the look-ahead, so that the time stays linear. */
#define LOOKAHEAD_BYTES 4096

static uint8_t byte_at(Str text, size_t at)
{
    return at < text.len ? (uint8_t)text.ptr[at] : 0;
}

static bool is_one_of(Str text, size_t at, const char *set)
{
    return byte_at(text, at) && strchr(set, text.ptr[at]);
}

static size_t scan_digits(Str text, size_t at)
{
    while (isdigit(byte_at(text, at)))
        at++;
    return at;
}

static size_t scan_ascii(Str text, size_t at, const char *others)
{
    while ((byte_at(text, at) < 128 && isalnum(byte_at(text, at))) || is_one_of(text, at, others))
        at++;
    return at;
}

/* Letters and digits. */
static size_t scan_word(Str text, size_t at)
{
    for (size_t next = at;
         unicode_is_letter(unicode_next(text, &next)) || isdigit(byte_at(text, at));)
        at = next;
    return at;
}

static size_t scan_exponent(Str text, size_t start)
{
    size_t digits = start + 1 + is_one_of(text, start + 1, "+-");

    return is_one_of(text, start, "eE") && isdigit(byte_at(text, digits))
               ? scan_digits(text, digits)
               : start;
}

/* An integer, a decimal, scientific notation or a version such as 1.2.3. */
static size_t scan_number(Str text, size_t start)
{
    size_t first = start + is_one_of(text, start, "+-"), at = scan_digits(text, first), points = 0;

    if (at == first)
        return start;
    for (; byte_at(text, at) == '.' && isdigit(byte_at(text, at + 1)); points++)
        at = scan_digits(text, at + 1);
    if (points > 1)
        return first == start ? at : start;
    return scan_exponent(text, at);
}

/* Labels that end in a domain of at least two letters, and a port. */
static size_t scan_host(Str text, size_t start)
{
    size_t end = start, at = scan_ascii(text, start, "");

    while (at > start && is_one_of(text, at, ".-_") && scan_ascii(text, at + 1, "") > at + 1) {
        size_t label = at + 1, letters = label;
        at = scan_ascii(text, label, "");
        while (letters < at && isalpha(byte_at(text, letters)))
            letters++;
        if (text.ptr[label - 1] == '.' && letters == at && at - label >= 2)
            end = at;
    }
    return end > start && byte_at(text, end) == ':' && isdigit(byte_at(text, end + 1))
               ? scan_digits(text, end + 1)
               : end;
}

bool ts_is_host(Str text)
{
    return scan_host(text, 0) == text.len;
}

static size_t scan_email(Str text, size_t start)
{
    size_t at = scan_ascii(text, start, "");

    while (at > start && is_one_of(text, at, ".-_") && scan_ascii(text, at + 1, "") > at + 1)
        at = scan_ascii(text, at + 1, "");
    size_t end = at > start && byte_at(text, at) == '@' ? scan_host(text, at + 1) : 0;
    return end > at + 1 ? end : start;
}

static bool has_text(Str text, size_t at, const char *wanted)
{
    return text.len - at >= strlen(wanted) && memcmp(text.ptr + at, wanted, strlen(wanted)) == 0;
}

/* Skips the steps ./, ../ and ~/ and the . or ~ that may begin the next name. A path can end in ..
   if a slash, a space or nothing follows, which moves *end. */
static size_t scan_steps(Str text, size_t at, size_t *end)
{
    for (;;) {
        bool is_parent = has_text(text, at, "..");

        if (is_parent && (at + 2 == text.len || is_one_of(text, at + 2, "/ \t\n\v\f\r")))
            *end = at + 2;
        if (has_text(text, at, "../"))
            at += 3;
        else if (has_text(text, at, "./") || has_text(text, at, "~/"))
            at += 2;
        else
            return at + is_one_of(text, at, ".~");
    }
}

/* The first name of a path: ASCII, or any word with a digit. Before a dot it must not be a number.
 */
static size_t scan_first_name(Str text, size_t start)
{
    size_t word = scan_word(text, start), ascii = scan_ascii(text, start, "");

    if (scan_digits(text, start) == word)
        return byte_at(text, word) == '/' ? word : start;
    for (size_t at = start; at < word; at++) {
        if (isdigit(byte_at(text, at)))
            return word;
    }
    return ascii;
}

/* A path can begin with a dot or a tilde only if no blank precedes it. */
static size_t scan_file(Str text, size_t start, bool follows_blank)
{
    size_t at = scan_first_name(text, start), end = start, name;

    if (at == start && !follows_blank &&
        (byte_at(text, at) == '~' || has_text(text, at, "..") || has_text(text, at, "./")))
        name = scan_steps(text, at, &end);
    else if (byte_at(text, at) == '/')
        name = scan_steps(text, at + 1, &end);
    else if (at > start && byte_at(text, at) == '.')
        name = at + 1;
    else
        return start;
    while (scan_ascii(text, name, "_") > name) {
        end = scan_ascii(text, name, "_-");
        if (!is_one_of(text, end, "/."))
            break;
        name = text.ptr[end] == '/' ? scan_steps(text, end + 1, &end) : end + 1;
    }
    return end;
}

static size_t scan_tag(Str text, size_t start)
{
    size_t at = start + 1 + is_one_of(text, start + 1, "/!?");
    const char *rest = text.ptr + start, *end;

    if (byte_at(text, start) != '<')
        return start;
    if (text.len - start > 4 && memcmp(rest, "<!--", 4) == 0) {
        end = memmem(rest, text.len - start, "-->", 3);
        return end ? (size_t)(end - text.ptr) + 3 : start;
    }
    if (!isalpha(byte_at(text, at)))
        return start;
    for (;;) {
        at = scan_ascii(text, at, " \t\r\n=-_#/:.&?%~");
        end = is_one_of(text, at, "\"'")
                  ? memchr(text.ptr + at + 1, text.ptr[at], text.len - at - 1)
                  : NULL;
        if (end == NULL)
            return byte_at(text, at) == '>' ? at + 1 : start;
        at = (size_t)(end - text.ptr) + 1;
    }
}

/* &amp; or &#38; or &#x26; */
static size_t scan_entity(Str text, size_t start)
{
    size_t name = start + 1, at = name;

    if (has_text(text, name, "#x") || has_text(text, name, "#X")) {
        for (at = name += 2; isxdigit(byte_at(text, at));)
            at++;
    } else if (byte_at(text, name) == '#') {
        at = scan_digits(text, ++name);
    } else if (!isdigit(byte_at(text, name)) && !is_one_of(text, name, ".-")) {
        at = scan_ascii(text, name, ":_.-");
    }
    return at > name && byte_at(text, at) == ';' ? at + 1 : start;
}

/* An entity, or a protocol such as http://. */
static size_t scan_markup(Str text, size_t start)
{
    size_t at = scan_ascii(text, start, "");

    if (byte_at(text, start) == '&')
        return scan_entity(text, start);
    return at > start && text.len - at >= 3 && memcmp(text.ptr + at, "://", 3) == 0 ? at + 3
                                                                                    : start;
}

static bool emit(Tokenizer *t, TokenKind kind, size_t end, bool compound, Token *out)
{
    if (end == t->at)
        return false;
    *out = (Token){.kind = kind,
                   .text = {t->text.ptr + t->at, end - t->at},
                   .compound = compound,
                   .is_part = t->at < t->parts_end};
    for (size_t i = t->at; kind == TOKEN_WORD && i < end; i++)
        out->kind = isdigit(byte_at(t->text, i)) ? TOKEN_SYMBOL : out->kind;
    out->numeric = out->kind == TOKEN_SYMBOL && scan_number(out->text, 0) == out->text.len;
    if (kind == TOKEN_BLANK)
        t->blank_end = end;
    *(compound ? &t->parts_end : &t->at) = end;
    return true;
}

static bool next_part(Tokenizer *t, Token *out)
{
    if (t->in_url)
        return emit(t, TOKEN_SYMBOL, scan_host(t->text, t->at), false, out) ||
               emit(t, TOKEN_SYMBOL, t->parts_end, false, out);
    return emit(t, TOKEN_WORD, scan_word(t->text, t->at), false, out) ||
           emit(t, TOKEN_BLANK, t->at + 1, false, out);
}

static bool next_address(Tokenizer *t, Str near, Token *out)
{
    size_t host = scan_host(near, t->at);
    size_t url = host > t->at && byte_at(near, host) == '/'
                     ? scan_ascii(near, host, "!#$%&'()*+,-./:;=?@[]_~")
                     : host;

    t->in_url = url > host + 1;
    return emit(t, TOKEN_SYMBOL, scan_email(near, t->at), false, out) ||
           emit(t, TOKEN_SYMBOL, t->in_url ? url : host, t->in_url, out) ||
           emit(t, TOKEN_SYMBOL, scan_file(near, t->at, t->at > 0 && t->at == t->blank_end), false,
                out);
}

bool ts_next_token(Tokenizer *t, Token *out)
{
    Str text = t->text, near = {text.ptr, MIN(text.len, t->at + LOOKAHEAD_BYTES)};

    if (t->at < t->parts_end)
        return next_part(t, out);
    size_t digits = scan_digits(text, t->at);
    /* Digits with an exponent are a number, whatever follows. */
    if (digits > t->at && scan_exponent(text, digits) > digits)
        return emit(t, TOKEN_SYMBOL, scan_exponent(text, digits), false, out);
    size_t word = scan_word(text, t->at), end = word;
    if (byte_at(text, word) == ' ') /* the common cases */
        return emit(t, TOKEN_WORD, word, false, out) || emit(t, TOKEN_BLANK, word + 1, false, out);
    if (emit(t, TOKEN_TAG, scan_tag(near, t->at), false, out) ||
        emit(t, TOKEN_BLANK, scan_markup(near, t->at), false, out) || next_address(t, near, out))
        return true;
    size_t number = scan_number(text, t->at);
    /* The hyphen after a hyphenated word is no sign. */
    if (number >= word && !(t->at > 0 && t->at == t->parts_end) &&
        emit(t, TOKEN_SYMBOL, number, false, out))
        return true;
    while (word > t->at && byte_at(text, end) == '-' &&
           scan_word(text, end + 1) > scan_digits(text, end + 1))
        end = scan_word(text, end + 1);
    if (emit(t, TOKEN_WORD, end, end > word, out))
        return true;
    unicode_next(text, &end);
    return emit(t, TOKEN_BLANK, end, false, out);
}
