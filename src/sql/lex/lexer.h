// SPDX-License-Identifier: Apache-2.0
//
// Splits text into SQL tokens without parsing it, for languages that embed SQL. Tokens point into
// the text. Any thread.
#ifndef DBASPOT_SQL_LEX_LEXER_H
#define DBASPOT_SQL_LEX_LEXER_H

#include "base/scope.h"
#include "base/str.h"

typedef enum TokenKind {
    TOKEN_END,
    TOKEN_INVALID, /* an unterminated string, identifier or comment */
    TOKEN_WORD,
    TOKEN_QUOTED, /* "identifier" */
    TOKEN_PARAM,  /* $1 */
    TOKEN_STRING,
    TOKEN_NUMBER,
    TOKEN_SYMBOL, /* one character, or one of := => .. :: << >> */
} TokenKind;

typedef struct Token {
    TokenKind kind;
    Str text;
    uint32_t line; /* from 1 */
} Token;

typedef struct Lexer {
    Str text;
    size_t at;
    uint32_t newlines;
} Lexer;

/* Skips white space and comments. */
Token lexer_next(Lexer *lexer);
/* Whether it is that symbol, or that unquoted word in any case. */
bool token_is(Token token, const char *text);
/* A word in lower case or a quoted identifier's content, truncated as the SQL parser does. */
Str token_name(Scope *scope, Token token);

#endif
