// SPDX-License-Identifier: Apache-2.0
//
// The state of the recursive-descent parser. After the first error every token reads as the end of
// the text, so the parsing functions unwind without checks and return placeholders.
#ifndef DBASPOT_SQL_CYPHER_PARSE_INT_H
#define DBASPOT_SQL_CYPHER_PARSE_INT_H

#include "sql/cypher/syntax.h"

typedef enum CypherTokenKind {
    TOKEN_END,
    TOKEN_WORD,
    TOKEN_QUOTED,
    TOKEN_STRING,
    TOKEN_NUMBER,
    TOKEN_SYMBOL
} CypherTokenKind;

typedef struct CypherToken {
    CypherTokenKind kind;
    Str text;
    uint32_t partner; /* of an opening bracket: the closing token; else 0 */
} CypherToken;

typedef struct Parser {
    Ctx *ctx;
    Scope *scope;
    Str text;
    ARRAY(CypherToken) tokens;
    uint32_t at, depth;
    uint32_t rand_calls; /* so far */
    Status status;
    StrBuf buffer;
} Parser;

/* lexer.c */
void cypher_tokenize(Parser *p);
/* Raises the error at the current token. */
void parser_fail(Parser *p, Status status, const char *message);
const CypherToken *parser_token(const Parser *p, uint32_t at);
/* Whether that token is the symbol or, in any case, the keyword. */
bool parser_is(const Parser *p, uint32_t at, const char *text);
bool parser_is_name(const Parser *p, uint32_t at);
bool parser_take(Parser *p, const char *text);
void parser_expect(Parser *p, const char *text);
Str parser_name(Parser *p);
/* These two return encoded values. */
Str parser_string(Parser *p);
Str parser_number(Parser *p, bool negative);

/* parse_term.c */
Term *parser_term(Parser *p);
Term *parser_postfix(Parser *p);
Term *parser_constant(Parser *p, Str value);
/* A map literal or a parameter; NULL if neither follows. */
Term *parser_properties(Parser *p);

/* parse_query.c */
Names parser_labels(Parser *p);
bool parser_sees_pattern(const Parser *p, uint32_t at);
/* Patterns and an optional WHERE, as a query of one MATCH; `is_single`: only one pattern. */
CypherQuery *parser_match_query(Parser *p, bool is_single, bool may_filter);
CypherQuery *parser_query(Parser *p);

#endif
