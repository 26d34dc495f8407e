// SPDX-License-Identifier: Apache-2.0
//
// Splits Cypher text into tokens, pairs their brackets, and decodes literals. See parse_int.h.
// The pairs let the parser look past a bracket without backtracking.
#include "sql/cypher/parse_int.h"
#include "sql/cypher/scan.h"
#include "types/float.h"
#include "types/unicode.h"

#include <math.h>

const CypherToken *parser_token(const Parser *p, uint32_t at)
{
    static const CypherToken end = {TOKEN_END, {"", 0}, 0};

    return p->status == OK && at < p->tokens.count ? &p->tokens.data[at] : &end;
}

static void fail_near(Parser *p, Status status, const char *message, Str near)
{
    size_t offset = near.len ? (size_t)(near.ptr - p->text.ptr) : p->text.len, shown = 0;
    uint32_t line = 1;

    if (p->status != OK)
        return;
    for (size_t i = 0; i < offset; i++)
        line += p->text.ptr[i] == '\n';
    while (shown < MIN(near.len, 40))
        unicode_next(near, &shown);
    p->status = near.len ? error_raise(p->ctx, status, "%s at or near \"%.*s\"", message,
                                       (int)shown, near.ptr)
                         : error_raise(p->ctx, status, "%s at end of input", message);
    error_add_context(p->ctx, "Cypher query, line %u", line);
}

void parser_fail(Parser *p, Status status, const char *message)
{
    fail_near(p, status, message, parser_token(p, p->at)->text);
}

bool parser_is(const Parser *p, uint32_t at, const char *text)
{
    const CypherToken *token = parser_token(p, at);

    /* Most attempts differ in the first character. */
    return (token->kind == TOKEN_WORD || token->kind == TOKEN_SYMBOL) &&
           (token->text.ptr[0] | 0x20) == (text[0] | 0x20) &&
           str_equal_nocase(token->text, str_from(text));
}

bool parser_is_name(const Parser *p, uint32_t at)
{
    return parser_token(p, at)->kind == TOKEN_WORD || parser_token(p, at)->kind == TOKEN_QUOTED;
}

bool parser_take(Parser *p, const char *text)
{
    bool found = parser_is(p, p->at, text);

    p->at += found;
    return found;
}

void parser_expect(Parser *p, const char *text)
{
    if (!parser_take(p, text) && p->status == OK)
        parser_fail(p, E_SYNTAX, scope_printf(p->scope, "syntax error: expected %s", text));
}

Str parser_name(Parser *p)
{
    const CypherToken *token = parser_token(p, p->at);

    if (!parser_is_name(p, p->at))
        parser_fail(p, E_SYNTAX, "syntax error: expected a name");
    p->at++;
    if (token->kind != TOKEN_QUOTED)
        return token->text;
    char *name = scope_alloc(p->scope, token->text.len);
    size_t length = 0;
    for (size_t i = 1; i + 1 < token->text.len; i += token->text.ptr[i] == '`' ? 2 : 1)
        name[length++] = token->text.ptr[i];
    return str_make(name, length);
}

Str parser_string(Parser *p)
{
    Str text = parser_token(p, p->at)->text;
    StrBuf plain = {0};

    if (!ag_unescape(str_make(text.ptr + 1, text.len - 2), &plain))
        parser_fail(p, E_SYNTAX, "invalid escape sequence");
    p->at++;
    strbuf_clear(&p->buffer);
    ag_put_string(&p->buffer, strbuf_str(&plain));
    strbuf_free(&plain);
    return str_copy(p->scope, strbuf_str(&p->buffer));
}

static unsigned digit_value(char c)
{
    return c >= '0' && c <= '9'                     ? (unsigned)(c - '0')
           : (c | 0x20) >= 'a' && (c | 0x20) <= 'f' ? (unsigned)((c | 0x20) - 'a' + 10)
                                                    : 99;
}

Str parser_number(Parser *p, bool negative)
{
    Str text = parser_token(p, p->at)->text;
    char mark = text.len > 2 && text.ptr[0] == '0' ? text.ptr[1] : 0;
    unsigned base = mark == 'x' ? 16 : mark == 'o' ? 8 : 10;
    size_t at = base == 10 ? 0 : 2;
    uint128_t magnitude = 0;

    strbuf_clear(&p->buffer);
    for (; at < text.len && digit_value(text.ptr[at]) < base; at++)
        magnitude = magnitude >> 64 ? magnitude : magnitude * base + digit_value(text.ptr[at]);
    if (at == text.len) {
        if (magnitude > (uint128_t)INT64_MAX + negative)
            parser_fail(p, E_NUMERIC_OUT_OF_RANGE, "integer is out of range");
        ag_put_int(&p->buffer, (int64_t)(negative ? -(int128_t)magnitude : (int128_t)magnitude));
    } else {
        Str number = str_from(
            scope_printf(p->scope, "%s%.*s", negative ? "-" : "", (int)text.len, text.ptr));
        if (base != 10 || !ag_parse_number(number, &p->buffer)) {
            parser_fail(p, E_SYNTAX, "invalid number");
            ag_put_float(&p->buffer, 0);
        }
    }
    p->at++;
    return str_copy(p->scope, strbuf_str(&p->buffer));
}

// --- tokens -------------------------------------------------------------------------------------

static bool starts(Str text, size_t at, const char *prefix)
{
    return text.len - at >= strlen(prefix) && memcmp(text.ptr + at, prefix, strlen(prefix)) == 0;
}

static bool is_digit(Str text, size_t at)
{
    return at < text.len && digit_value(text.ptr[at]) < 10;
}

static size_t word_end(Str text, size_t at)
{
    for (size_t next = at; at < text.len; at = next) {
        uint32_t code = unicode_next(text, &next);
        if (code != '_' && !is_digit(text, at) && !unicode_is_letter(code))
            break;
    }
    return at;
}

static size_t number_end(Str text, size_t at)
{
    bool is_hex = starts(text, at, "0x");

    at = word_end(text, at);
    if (starts(text, at, ".") && is_digit(text, at + 1))
        at = word_end(text, at + 1);
    if (!is_hex && (text.ptr[at - 1] | 0x20) == 'e' &&
        (starts(text, at, "-") || starts(text, at, "+")))
        at = word_end(text, at + 1);
    return at;
}

/* 0 if the quote is not closed. */
static size_t quoted_end(Str text, size_t at)
{
    char quote = text.ptr[at];

    for (at++; at < text.len; at++) {
        if (quote == '`' ? starts(text, at, "``") : text.ptr[at] == '\\')
            at++;
        else if (text.ptr[at] == quote)
            return at + 1;
    }
    return 0;
}

/* Blanks and comments are TOKEN_END. Returns 0 for an unterminated token. */
static size_t token_end(Str text, size_t at, CypherTokenKind *kind)
{
    static const char pairs[][3] = {"<>", "!=", "<=", ">=", "=~", "..",
                                    "+=", "?|", "?&", "@>", "<@", "#>"};
    const char *found;
    char c = text.ptr[at];

    *kind = TOKEN_END;
    if (c == ' ' || (c >= '\t' && c <= '\r'))
        return at + 1;
    if (starts(text, at, "//")) {
        found = memchr(text.ptr + at, '\n', text.len - at);
        return found ? (size_t)(found - text.ptr) : text.len;
    }
    if (starts(text, at, "/*")) {
        found = memmem(text.ptr + at + 2, text.len - at - 2, "*/", 2);
        return found ? (size_t)(found - text.ptr) + 2 : 0;
    }
    *kind = c == '`'                                                     ? TOKEN_QUOTED
            : c == '\'' || c == '"'                                      ? TOKEN_STRING
            : is_digit(text, at) || (c == '.' && is_digit(text, at + 1)) ? TOKEN_NUMBER
            : word_end(text, at) > at                                    ? TOKEN_WORD
                                                                         : TOKEN_SYMBOL;
    if (*kind != TOKEN_SYMBOL)
        return (*kind == TOKEN_NUMBER ? number_end
                : *kind == TOKEN_WORD ? word_end
                                      : quoted_end)(text, at);
    for (size_t i = 0; i < ARRAY_COUNT(pairs); i++) {
        if (c == pairs[i][0] && starts(text, at, pairs[i]))
            return at + 2;
    }
    unicode_next(text, &at);
    return at;
}

void cypher_tokenize(Parser *p)
{
    ARRAY(uint32_t) open = {0};
    CypherTokenKind kind;

    for (size_t at = 0, end; at < p->text.len && p->status == OK; at = end) {
        end = token_end(p->text, at, &kind);
        Str text = str_make(p->text.ptr + at, (end ? end : p->text.len) - at);
        if (end == 0)
            fail_near(p, E_SYNTAX, "unterminated string, name or comment", text);
        if (p->tokens.count == CYPHER_TOKENS_MAX)
            fail_near(p, E_STATEMENT_TOO_COMPLEX, "query is too long", text);
        if (kind == TOKEN_SYMBOL && strchr("([{", text.ptr[0]))
            array_push(p->scope, &open, p->tokens.count);
        if (kind == TOKEN_SYMBOL && strchr(")]}", text.ptr[0]) && open.count)
            p->tokens.data[open.data[--open.count]].partner = p->tokens.count;
        if (kind != TOKEN_END)
            array_push(p->scope, &p->tokens, (CypherToken){kind, text, 0});
    }
}

Str cypher_scan(Str *text, CypherScanKind *kind)
{
    CypherTokenKind found;
    size_t end = token_end(*text, 0, &found);
    Str token = str_make(text->ptr, end ? end : text->len);

    if (end == 0 || found == TOKEN_STRING)
        *kind = CYPHER_SCAN_STRING;
    else if (found == TOKEN_WORD || found == TOKEN_QUOTED)
        *kind = CYPHER_SCAN_NAME;
    else
        *kind = found == TOKEN_END ? CYPHER_SCAN_SPACE : CYPHER_SCAN_OTHER;
    *text = str_make(token.ptr + token.len, text->len - token.len);
    return token;
}
