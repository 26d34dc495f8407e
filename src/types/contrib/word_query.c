// SPDX-License-Identifier: Apache-2.0
//
// A recursive descent parser, whose depth is bounded by the limit on a query's size.
// See word_query.h.
#include "types/contrib/word_query.h"

#include "base/scope.h"

#define NODES_MAX 2000

typedef struct Parser {
    Ctx *ctx;
    Scope *scope;
    Str rest;
    WordReader read;
    uint32_t nodes, depth;
} Parser;

static bool take(Parser *p, char c)
{
    p->rest = str_trim(p->rest);
    if (p->rest.len == 0 || p->rest.ptr[0] != c)
        return false;
    p->rest = str_make(p->rest.ptr + 1, p->rest.len - 1);
    return true;
}

static WordQuery *new_node(Parser *p, char op, WordQuery *left)
{
    WordQuery *node = scope_new(p->scope, WordQuery);

    p->nodes++;
    *node = (WordQuery){.op = op, .left = left};
    return node;
}

static Status parse_chain(Parser *p, char op, WordQuery **out);

static Status parse_operand(Parser *p, WordQuery **out)
{
    Status st = OK;

    if (++p->depth > NODES_MAX || p->nodes >= NODES_MAX)
        FAIL(p->ctx, E_STATEMENT_TOO_COMPLEX, "query is too complex");
    if (take(p, '!')) {
        *out = new_node(p, '!', NULL);
        TRY(parse_operand(p, &(*out)->right));
    } else if (take(p, '(')) {
        TRY(parse_chain(p, '|', out));
        if (!take(p, ')'))
            FAIL(p->ctx, E_SYNTAX, "syntax error");
    } else {
        *out = new_node(p, 0, NULL);
        TRY(p->read(p->ctx, p->scope, &p->rest, &(*out)->word));
        if ((*out)->word.len == 0)
            FAIL(p->ctx, E_SYNTAX, "syntax error");
    }
done:
    p->depth--;
    return st;
}

/* Operands joined by `op`. & binds more tightly than |. */
static Status parse_chain(Parser *p, char op, WordQuery **out)
{
    Status st = op == '|' ? parse_chain(p, '&', out) : parse_operand(p, out);

    while (st == OK && take(p, op)) {
        *out = new_node(p, op, *out);
        st = op == '|' ? parse_chain(p, '&', &(*out)->right) : parse_operand(p, &(*out)->right);
    }
    return st;
}

Status word_query_parse(Ctx *ctx, Scope *scope, Str text, WordReader read, WordQuery **out)
{
    Parser p = {.ctx = ctx, .scope = scope, .rest = text, .read = read};
    Status st = parse_chain(&p, '|', out);

    if (st == OK && str_trim(p.rest).len)
        return error_raise(ctx, E_SYNTAX, "syntax error");
    return st;
}

static void print(StrBuf *out, const WordQuery *node, bool wraps)
{
    strbuf_append_c(out, wraps ? "( " : "");
    if (node->op == 0) {
        strbuf_append_str(out, node->word);
    } else if (node->op == '!') {
        strbuf_append_char(out, '!');
        print(out, node->right, node->right->op != 0);
    } else {
        print(out, node->left, node->left->op == '|');
        strbuf_printf(out, " %c ", node->op);
        print(out, node->right, node->right->op == '|');
    }
    strbuf_append_c(out, wraps ? " )" : "");
}

Status word_query_normalize(Ctx *ctx, Scope *scope, Str text, WordReader read, Str *out)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "word query");
    WordQuery *query;
    StrBuf printed = {0};

    TRY(word_query_parse(ctx, scratch, text, read, &query));
    print(&printed, query, false);
    TRY(scope_charge(ctx, scope, printed.len));
    *out = str_copy(scope, strbuf_str(&printed));
done:
    strbuf_free(&printed);
    scope_close(scratch);
    return st;
}

bool word_query_holds(const WordQuery *query, bool (*has_word)(const void *arg, Str word),
                      const void *arg)
{
    if (query->op == 0)
        return has_word(arg, query->word);
    if (query->op != '!' && word_query_holds(query->left, has_word, arg) == (query->op == '|'))
        return query->op == '|';
    return word_query_holds(query->right, has_word, arg) != (query->op == '!');
}
