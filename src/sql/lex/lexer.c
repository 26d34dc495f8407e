// SPDX-License-Identifier: Apache-2.0
//
// Finds token boundaries by PostgreSQL's lexical rules, with standard-conforming strings. Literals
// are not decoded. See lexer.h.
#include "sql/lex/lexer.h"

#include "catalog/object.h"

static char peek(const Lexer *lexer, size_t ahead)
{
    return (char)(lexer->at + ahead < lexer->text.len ? lexer->text.ptr[lexer->at + ahead] : 0);
}

static bool at_end(const Lexer *lexer)
{
    return lexer->at >= lexer->text.len;
}

static void advance(Lexer *lexer, size_t count)
{
    for (; count > 0 && !at_end(lexer); count--)
        lexer->newlines += lexer->text.ptr[lexer->at++] == '\n';
}

static bool take(Lexer *lexer, Str text)
{
    if (lexer->text.len - lexer->at < text.len ||
        memcmp(lexer->text.ptr + lexer->at, text.ptr, text.len) != 0)
        return false;
    advance(lexer, text.len);
    return true;
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || (unsigned char)c >= 0x80;
}

/* False inside an unterminated comment. */
static bool skip_space(Lexer *lexer)
{
    size_t depth = 0;

    while (!at_end(lexer)) {
        char c = peek(lexer, 0);
        if (take(lexer, STR("/*"))) {
            depth++;
        } else if (depth && take(lexer, STR("*/"))) {
            depth--;
        } else if (depth || c == ' ' || (c >= '\t' && c <= '\r')) {
            advance(lexer, 1);
        } else if (take(lexer, STR("--"))) {
            while (!at_end(lexer) && peek(lexer, 0) != '\n' && peek(lexer, 0) != '\r')
                advance(lexer, 1);
        } else {
            break;
        }
    }
    return depth == 0;
}

/* A string continues, with its kind of escapes, at a quote that follows on a later line. */
static bool take_continuation(Lexer *lexer)
{
    Lexer ahead = *lexer;
    bool is_later_line = false;

    for (bool in_comment = false; !at_end(&ahead); advance(&ahead, 1)) {
        char c = peek(&ahead, 0);
        bool ends_line = c == '\n' || c == '\r';
        in_comment = !ends_line && (in_comment || (c == '-' && peek(&ahead, 1) == '-'));
        is_later_line |= ends_line;
        if (!in_comment && c != ' ' && (c < '\t' || c > '\r'))
            break;
    }
    if (!is_later_line || !take(&ahead, STR("'")))
        return false;
    *lexer = ahead;
    return true;
}

static TokenKind scan_quoted(Lexer *lexer, bool escapes)
{
    char quote = peek(lexer, 0);

    for (advance(lexer, 1); !at_end(lexer);) {
        char c = peek(lexer, 0);
        bool pair = (escapes && c == '\\') || (c == quote && peek(lexer, 1) == quote);
        advance(lexer, 1 + pair);
        if (c == quote && !pair && (quote == '"' || !take_continuation(lexer)))
            return quote == '"' ? TOKEN_QUOTED : TOKEN_STRING;
    }
    return TOKEN_INVALID;
}

static TokenKind scan_dollar(Lexer *lexer)
{
    Str tag = {lexer->text.ptr + lexer->at, 1};

    if (is_digit(peek(lexer, 1))) {
        do
            advance(lexer, 1);
        while (is_digit(peek(lexer, 0)));
        return TOKEN_PARAM;
    }
    while (is_letter(peek(lexer, tag.len)) || is_digit(peek(lexer, tag.len)))
        tag.len++;
    if (peek(lexer, tag.len++) != '$') {
        advance(lexer, 1);
        return TOKEN_SYMBOL;
    }
    for (advance(lexer, tag.len); !at_end(lexer); advance(lexer, 1)) {
        if (take(lexer, tag))
            return TOKEN_STRING;
    }
    return TOKEN_INVALID;
}

static TokenKind scan_number(Lexer *lexer)
{
    char prefix = (char)(peek(lexer, 0) == '0' ? peek(lexer, 1) | 32 : 0);
    bool has_base = prefix == 'x' || prefix == 'o' || prefix == 'b';

    for (;; advance(lexer, 1)) {
        char c = peek(lexer, 0);
        bool is_point = c == '.' && peek(lexer, 1) != '.';
        if (!is_digit(c) && c != '_' && !(has_base ? is_letter(c) : is_point))
            return TOKEN_NUMBER;
    }
}

static TokenKind scan(Lexer *lexer)
{
    static const char *const pairs[] = {":=", "=>", "..", "::", "<<", ">>"};
    char c = peek(lexer, 0);

    if (at_end(lexer))
        return TOKEN_END;
    if (c == '\'' || c == '"')
        return scan_quoted(lexer, false);
    if ((c == 'e' || c == 'E') && peek(lexer, 1) == '\'') {
        advance(lexer, 1);
        return scan_quoted(lexer, true);
    }
    if (c == '$')
        return scan_dollar(lexer);
    if (is_letter(c)) {
        while (is_letter(peek(lexer, 0)) || is_digit(peek(lexer, 0)) || peek(lexer, 0) == '$')
            advance(lexer, 1);
        return TOKEN_WORD;
    }
    if (is_digit(c))
        return scan_number(lexer);
    for (size_t i = 0; i < ARRAY_COUNT(pairs); i++) {
        if (take(lexer, (Str){pairs[i], 2}))
            return TOKEN_SYMBOL;
    }
    advance(lexer, 1);
    return TOKEN_SYMBOL;
}

Token lexer_next(Lexer *lexer)
{
    bool closed = skip_space(lexer);
    size_t start = lexer->at;
    Token token = {.line = lexer->newlines + 1};

    token.kind = closed ? scan(lexer) : TOKEN_INVALID;
    token.text = (Str){start ? lexer->text.ptr + start : lexer->text.ptr, lexer->at - start};
    return token;
}

bool token_is(Token token, const char *text)
{
    return (token.kind == TOKEN_WORD || token.kind == TOKEN_SYMBOL) &&
           str_equal_nocase(token.text, str_from(text));
}

Str token_name(Scope *scope, Token token)
{
    bool quoted = token.kind == TOKEN_QUOTED;
    char *name = scope_alloc(scope, MIN(token.text.len, NAME_BYTES_MAX + 1) + 1);
    size_t length = 0;

    for (size_t i = quoted; i + quoted < token.text.len && length <= NAME_BYTES_MAX; i++) {
        char c = token.text.ptr[i];
        name[length++] = (char)(!quoted && c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
        i += c == '"';
    }
    if (length > NAME_BYTES_MAX) {
        for (length--; length > 0 && (name[length] & 0xc0) == 0x80;)
            length--;
        name[length] = '\0';
    }
    return (Str){name, length};
}
