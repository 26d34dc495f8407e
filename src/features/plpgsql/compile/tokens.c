// SPDX-License-Identifier: Apache-2.0
//
// Token-level steps of the parser. Embedded SQL is delimited here and handed to the SQL parser as
// text. See parser.h.
#include "base/hash.h"
#include "features/plpgsql/compile/parser.h"
#include "sql/ast_walk.h"
#include "sql/parse/parse.h"

void pl_check(PlParser *p, Status status)
{
    if (status == OK || p->status != OK)
        return;
    p->status = status;
    p->token.kind = TOKEN_END;
}

void pl_syntax_error(PlParser *p)
{
    if (p->token.kind == TOKEN_END)
        pl_fail(p, E_SYNTAX, "syntax error at end of input");
    else
        pl_fail(p, E_SYNTAX, "syntax error at or near \"%.*s\"", STR_ARGS(p->token.text));
}

Token pl_advance(PlParser *p)
{
    Token token = p->token;

    if (p->status != OK)
        return token;
    p->consumed = p->lexer.text.ptr + p->lexer.at;
    p->token = lexer_next(&p->lexer);
    if (p->token.kind == TOKEN_INVALID)
        pl_fail(p, E_SYNTAX, "unterminated quoted string, identifier or comment");
    return token;
}

Token pl_peek(const PlParser *p)
{
    Lexer ahead = p->lexer;

    return lexer_next(&ahead);
}

bool pl_at(const PlParser *p, const char *words)
{
    if (p->token.kind != TOKEN_WORD && p->token.kind != TOKEN_SYMBOL)
        return false;
    while (*words) {
        Str word = {words, strcspn(words, " ")};
        if (str_equal_nocase(word, p->token.text))
            return true;
        words += word.len + (words[word.len] == ' ');
    }
    return false;
}

bool pl_accept(PlParser *p, const char *words)
{
    bool found = pl_at(p, words);

    if (found)
        pl_advance(p);
    return found;
}

void pl_expect(PlParser *p, const char *words)
{
    if (!pl_accept(p, words))
        pl_syntax_error(p);
}

bool pl_at_name(const PlParser *p)
{
    return p->token.kind == TOKEN_WORD || p->token.kind == TOKEN_QUOTED ||
           p->token.kind == TOKEN_PARAM;
}

Str pl_name(PlParser *p)
{
    if (pl_at_name(p))
        return token_name(p->scope, pl_advance(p));
    pl_syntax_error(p);
    return STR("");
}

Str pl_string(PlParser *p)
{
    const char *start = p->token.text.ptr;
    AstNode *literal = NULL;

    if (p->token.kind != TOKEN_STRING)
        pl_syntax_error(p);
    pl_advance(p);
    if (p->status == OK)
        pl_check(p, sql_parse_expr(p->ctx, p->scope, (Str){start, (size_t)(p->consumed - start)},
                                   &literal));
    return p->status == OK && ast_is_string(literal) ? ((const AstConst *)literal)->text : STR("");
}

Str pl_text_until(PlParser *p, const char *words)
{
    const char *start = p->token.text.ptr;
    int depth = 0, cases = 0;
    bool is_name = false; /* a keyword after a dot or AS */

    while (p->status == OK && (depth || cases || is_name || !pl_at(p, words))) {
        depth += pl_at(p, "( [") - pl_at(p, ") ]");
        if (!is_name && depth == 0)
            cases += pl_at(p, "case") - (cases && pl_at(p, "end"));
        if (depth < 0 || pl_at(p, ";") || p->token.kind == TOKEN_END)
            pl_syntax_error(p);
        is_name = pl_at(p, ". as");
        pl_advance(p);
    }
    if (p->token.text.ptr == start)
        pl_fail(p, E_SYNTAX, "missing expression at or near \"%.*s\"", STR_ARGS(p->token.text));
    return p->status == OK ? (Str){start, (size_t)(p->consumed - start)} : STR("");
}

/* By the routine and the place in its body. An anonymous block has none. */
static uint64_t query_identity(const PlParser *p)
{
    const Object *routine = &p->routine->head.object;
    uint64_t place = (uint64_t)(p->consumed - p->lexer.text.ptr);

    return routine->oid ? hash_combine(hash_combine(routine->oid, routine->version), place) | 1 : 0;
}

PlExpr *pl_make_query(PlParser *p, Str text)
{
    PlExpr *expr = scope_new(p->scope, PlExpr);
    AstList statements = {0};

    expr->names = p->names;
    if (p->status == OK)
        pl_check(p, sql_parse(p->ctx, p->scope, text, &statements));
    if (p->status == OK && statements.count == 1)
        nested_query_init(&expr->query, p->scope, text,
                          ((AstStatement *)statements.items[0])->body);
    else
        pl_syntax_error(p);
    expr->query.identity = query_identity(p);
    return expr;
}

PlExpr *pl_make_expr(PlParser *p, Str text)
{
    PlExpr *expr =
        pl_make_query(p, str_from(scope_printf(p->scope, "SELECT %.*s", STR_ARGS(text))));

    if (!ast_is(expr->query.ast, AST_SELECT))
        pl_fail(p, E_SYNTAX, "syntax error at or near \"INTO\"");
    return expr;
}

PlExpr *pl_expr_until(PlParser *p, const char *words)
{
    return pl_make_expr(p, pl_text_until(p, words));
}
