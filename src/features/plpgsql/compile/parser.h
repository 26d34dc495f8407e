// SPDX-License-Identifier: Apache-2.0
//
// The recursive-descent parser's state and shared steps. Errors are sticky: after the first one the
// input appears to have ended, so callers need no checks of their own.
#ifndef DBASPOT_PLPGSQL_COMPILE_PARSER_H
#define DBASPOT_PLPGSQL_COMPILE_PARSER_H

#include "features/plpgsql/program.h"
#include "sql/lex/lexer.h"

/* The blocks and loops around the current statement, innermost first. */
typedef struct PlEnclosing {
    const struct PlEnclosing *outer;
    PlStatement *statement;
} PlEnclosing;

typedef struct PlParser {
    Ctx *ctx;
    Scope *scope;
    const Routine *routine;
    PlProgram *program;
    Lexer lexer;
    Token token;          /* the next one to consume */
    const char *consumed; /* the end of the one before */
    Status status;
    const PlName *names;
    const PlEnclosing *enclosing;
    uint32_t depth;
} PlParser;

/* tokens.c. `words` is a list of alternatives separated by spaces. */
void pl_check(PlParser *p, Status status);
#define pl_fail(p, ...) pl_check((p), error_raise((p)->ctx, __VA_ARGS__))
void pl_syntax_error(PlParser *p);
Token pl_advance(PlParser *p);
Token pl_peek(const PlParser *p);
bool pl_at(const PlParser *p, const char *words);
bool pl_accept(PlParser *p, const char *words);
void pl_expect(PlParser *p, const char *words);
bool pl_at_name(const PlParser *p);
Str pl_name(PlParser *p);
Str pl_string(PlParser *p);
/* The text up to one of `words` outside parentheses and CASE, which is not consumed. */
Str pl_text_until(PlParser *p, const char *words);
PlExpr *pl_make_query(PlParser *p, Str text);
PlExpr *pl_make_expr(PlParser *p, Str text);
PlExpr *pl_expr_until(PlParser *p, const char *words);

/* declare.c */
uint32_t pl_declare(PlParser *p, Str label, Str name, Oid type);
void pl_parse_declarations(PlParser *p, Str label);
/* Consumes a variable or a field of one, if the input starts with it. */
bool pl_accept_variable(PlParser *p, PlTarget *out);
PlTarget pl_parse_target(PlParser *p);
PlTargets pl_parse_targets(PlParser *p);

/* control.c */
PlStatement *pl_parse_statement(PlParser *p);

/* Each of the following starts after the statement's keyword and stops before its semicolon. */

/* query.c */
PlSource pl_parse_source(PlParser *p, const char *end);
void pl_parse_cursor_args(PlParser *p, PlStatement *s);
void pl_parse_sql(PlParser *p, PlStatement *s);
void pl_parse_assignment(PlParser *p, PlStatement *s);
void pl_parse_perform(PlParser *p, PlStatement *s);
void pl_parse_execute(PlParser *p, PlStatement *s);
void pl_parse_open(PlParser *p, PlStatement *s);
void pl_parse_fetch(PlParser *p, PlStatement *s);
void pl_parse_move(PlParser *p, PlStatement *s);
void pl_parse_cursor(PlParser *p, PlStatement *s);

/* errors.c */
Str pl_parse_condition(PlParser *p);
void pl_parse_raise(PlParser *p, PlStatement *s);
void pl_parse_assert(PlParser *p, PlStatement *s);
void pl_parse_diagnostics(PlParser *p, PlStatement *s);

#endif
