// SPDX-License-Identifier: Apache-2.0
//
// Long INSERTs of literals: their rows are found here, at the speed of reading, and only the first
// one goes through the grammar. What is not plainly `INSERT INTO … VALUES (literal, …), …` is left
// to the grammar whole; so are all errors. Any thread.
#include "sql/parse/literal_rows.h"

/* Fewer rows are not worth it. */
#define ROWS_MIN              8
#define ROWS_PER_CANCEL_CHECK 16384

typedef struct Scanner {
    Str text;
    size_t at;
} Scanner;

static char peek(const Scanner *s)
{
    return s->at < s->text.len ? s->text.ptr[s->at] : '\0';
}

static void skip_blanks(Scanner *s)
{
    while (peek(s) == ' ' || peek(s) == '\n' || peek(s) == '\t' || peek(s) == '\r')
        s->at++;
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool is_word(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c == '$' ||
           is_digit(c) || (unsigned char)c >= 0x80;
}

static Str take_word(Scanner *s)
{
    size_t start = s->at;

    while (is_word(peek(s)))
        s->at++;
    return str_make(s->text.ptr + start, s->at - start);
}

/* Up to the word VALUES; false if anything but names, commas and parentheses comes before it. */
static bool find_values(Scanner *s)
{
    uint32_t depth = 0;

    skip_blanks(s);
    if (!str_equal_nocase(take_word(s), STR("insert")))
        return false;
    while (s->at < s->text.len) {
        char c = peek(s);
        if (is_word(c)) {
            if (str_equal_nocase(take_word(s), STR("values")))
                return depth == 0;
            continue;
        }
        if (c == '"') {
            const char *end = memchr(s->text.ptr + s->at + 1, '"', s->text.len - s->at - 1);
            if (!end)
                return false;
            s->at = (size_t)(end - s->text.ptr);
        } else if (!strchr(" \n\t\r.,()", c)) {
            return false;
        }
        depth += c == '(';
        depth -= c == ')';
        s->at++;
    }
    return false;
}

static bool scan_string(Scanner *s, AstLiteral *out)
{
    size_t start = ++s->at;
    const char *end;

    out->kind = AST_LITERAL_STRING;
    while ((end = memchr(s->text.ptr + s->at, '\'', s->text.len - s->at))) {
        s->at = (size_t)(end - s->text.ptr) + 1;
        if (peek(s) != '\'')
            break;
        out->kind = AST_LITERAL_QUOTED;
        s->at++;
    }
    out->start = (uint32_t)start;
    out->bytes = (uint32_t)(s->at - 1 - start);
    return end != NULL;
}

static bool take_digits(Scanner *s, bool *any_but_zero)
{
    size_t start = s->at;

    for (; is_digit(peek(s)); s->at++)
        *any_but_zero |= peek(s) != '0';
    return s->at > start;
}

/* -0 is 0 for the grammar, whose minus is an operator, but not for a floating-point column. */
static bool scan_number(Scanner *s, AstLiteral *out)
{
    bool negative = peek(s) == '-';
    bool any_but_zero = false, ignored = false;

    out->kind = AST_LITERAL_NUMBER;
    out->start = (uint32_t)s->at;
    s->at += negative;
    if (!take_digits(s, &any_but_zero))
        return false;
    if (peek(s) == '.') {
        s->at++;
        if (!take_digits(s, &any_but_zero))
            return false;
    }
    if (peek(s) == 'e' || peek(s) == 'E') {
        s->at++;
        s->at += peek(s) == '-' || peek(s) == '+';
        if (!take_digits(s, &ignored))
            return false;
    }
    out->bytes = (uint32_t)(s->at - out->start);
    return any_but_zero || !negative;
}

static bool scan_name(Scanner *s, AstLiteral *out)
{
    out->start = (uint32_t)s->at;
    Str word = take_word(s);
    out->bytes = (uint32_t)word.len;
    out->kind = AST_LITERAL_BOOL;
    if (str_equal_nocase(word, STR("null")))
        out->kind = AST_LITERAL_NULL;
    return out->kind == AST_LITERAL_NULL || str_equal_nocase(word, STR("true")) ||
           str_equal_nocase(word, STR("false"));
}

/* (literal, …); the text goes on behind it. */
static bool scan_row(Scope *scope, Scanner *s, AstLiteralRows *out)
{
    uint32_t before = out->values.count;
    AstLiteral value = {0};

    if (peek(s) != '(')
        return false;
    do {
        s->at++;
        skip_blanks(s);
        char c = peek(s);
        bool good = c == '\''                 ? scan_string(s, &value)
                    : c == '-' || is_digit(c) ? scan_number(s, &value)
                                              : scan_name(s, &value);
        if (!good)
            return false;
        array_push(scope, &out->values, value);
        skip_blanks(s);
    } while (peek(s) == ',');
    if (peek(s) != ')')
        return false;
    s->at++;
    uint32_t width = out->values.count - before;
    out->width = before ? out->width : width;
    return out->width == width;
}

bool literal_rows_find(Ctx *ctx, Scope *scope, Str text, size_t start, AstLiteralRows *out,
                       LiteralCut *cut)
{
    Scanner s = {text, start};

    *out = (AstLiteralRows){0};
    if (!find_values(&s))
        return false;
    do {
        s.at += out->count > 0; /* the comma */
        skip_blanks(&s);
        if (!scan_row(scope, &s, out))
            return false;
        cut->end = s.at;
        if (out->count++ == 0)
            cut->start = s.at;
        if (out->count % ROWS_PER_CANCEL_CHECK == 0 && ctx_check_cancel(ctx) != OK) {
            error_clear(ctx); /* the grammar raises it again */
            return false;
        }
        skip_blanks(&s);
    } while (peek(&s) == ',');
    while (peek(&s) == ';') {
        s.at++;
        skip_blanks(&s);
    }
    cut->at_end = s.at == text.len;
    return out->count >= ROWS_MIN;
}
