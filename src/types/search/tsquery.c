// SPDX-License-Identifier: Apache-2.0
//
// The parser, the canonical text and the binary form of tsquery; see tsquery.h.
// Any thread.
#include "types/search/tsquery.h"

#include "types/io_int.h"
#include "types/wire_reader.h"

#include <ctype.h>
#include <stdlib.h>

enum { WIRE_LEXEME = 1, WIRE_OPERATOR };
static const uint8_t wire_operators[] = {[TS_NOT] = 1, [TS_AND] = 2, [TS_OR] = 3, [TS_PHRASE] = 4};

TsNode *ts_combine(Scope *scope, TsKind kind, int32_t distance, TsNode *left, TsNode *right)
{
    if (left == NULL || (right == NULL && kind != TS_NOT))
        return left ? left : right;
    TsNode *node = scope_new(scope, TsNode);
    *node = (TsNode){.kind = kind,
                     .left = left,
                     .right = right,
                     .distance = kind == TS_PHRASE ? distance : 0,
                     .height = 1 + MAX(left->height, right ? right->height : 0)};
    return node;
}

uint32_t tsquery_size(const TsNode *node)
{
    return node ? 1 + tsquery_size(node->left) + tsquery_size(node->right) : 0;
}

static Status check_height(Ctx *ctx, uint32_t height)
{
    return height > TSQUERY_HEIGHT_MAX
               ? error_raise(ctx, E_STATEMENT_TOO_COMPLEX, "tsquery is nested too deeply")
               : OK;
}

Status ts_check_distance(Ctx *ctx, int64_t distance)
{
    if (distance >= 0 && distance <= TS_DISTANCE_MAX)
        return OK;
    return error_raise(
        ctx, E_INVALID_PARAMETER_VALUE,
        "distance in phrase operator must be an integer value between zero and %d inclusive",
        TS_DISTANCE_MAX);
}

// --- text ---

typedef struct Parser {
    Ctx *ctx;
    Scope *scope;
    const char *text, *at;
    TsNormalize normalize;
    void *arg;
    StrBuf lexeme;
    uint32_t depth;
} Parser;

static Status syntax_error(const Parser *p)
{
    return error_raise(p->ctx, E_SYNTAX, "syntax error in tsquery: \"%s\"", p->text);
}

static bool take(Parser *p, char c)
{
    while (isspace((uint8_t)*p->at))
        p->at++;
    if (*p->at != c)
        return false;
    p->at += c != 0;
    return true;
}

static Status parse_lexeme(Parser *p, TsNode **out)
{
    Status st = OK;
    TsNode *node = *out = scope_new(p->scope, TsNode);

    if (!ts_read_lexeme(&p->at, ":!&|()<", &p->lexeme))
        return syntax_error(p);
    TRY(scope_charge(p->ctx, p->scope, 2 * sizeof *node + p->lexeme.len));
    *node = (TsNode){.kind = TS_LEXEME, .lexeme = str_copy(p->scope, strbuf_str(&p->lexeme))};
    bool modified = *p->at == ':';
    for (p->at += modified; modified && (*p->at == '*' || ts_weight(*p->at) >= 0); p->at++) {
        if (*p->at == '*')
            node->prefix = true;
        else
            node->weights |= (uint8_t)(1 << ts_weight(*p->at));
    }
    st = p->normalize ? p->normalize(p->arg, out) : ts_check_lexeme(p->ctx, node->lexeme);
done:
    return st;
}

/* After the "<" of a phrase operator. */
static Status parse_distance(Parser *p, long *out)
{
    char *end = (char *)p->at + 1;

    *out = 1;
    if (isdigit((uint8_t)*p->at))
        *out = strtol(p->at, &end, 10);
    else if (*p->at != '-')
        return syntax_error(p);
    p->at = end + (*end == '>');
    return *end == '>' ? ts_check_distance(p->ctx, *out) : syntax_error(p);
}

/* Operators of at least the precedence `least`. */
static Status parse_query(Parser *p, int least, TsNode **out)
{
    Status st = OK;
    TsNode *right = NULL;
    long distance = 0;

    *out = NULL;
    TRY(check_height(p->ctx, p->depth++ / 2));
    if (take(p, '!')) {
        TRY(parse_query(p, TS_NOT, out));
        *out = ts_combine(p->scope, TS_NOT, 0, *out, NULL);
    } else if (take(p, '(')) {
        TRY(parse_query(p, TS_OR, out));
        TRY(take(p, ')') ? OK : syntax_error(p));
    } else {
        TRY(parse_lexeme(p, out));
    }
    for (int kind = TS_PHRASE; kind >= least; kind--) {
        while (take(p, "|&<"[kind])) {
            if (kind == TS_PHRASE)
                TRY(parse_distance(p, &distance));
            TRY(parse_query(p, kind + 1, &right));
            *out = ts_combine(p->scope, (TsKind)kind, (int32_t)distance, *out, right);
        }
    }
    TRY(check_height(p->ctx, (*out)->height));
done:
    p->depth--;
    return st;
}

Status tsquery_parse(Ctx *ctx, Scope *scope, Str text, TsNormalize normalize, void *arg,
                     TsNode **out)
{
    Parser p = {.ctx = ctx,
                .scope = scope,
                .text = str_to_c(scope, text),
                .normalize = normalize,
                .arg = arg};

    p.at = p.text;
    *out = NULL;
    strbuf_init(&p.lexeme);
    Status st = take(&p, 0) ? OK : parse_query(&p, TS_OR, out);
    strbuf_free(&p.lexeme);
    return st == OK && !take(&p, 0) ? syntax_error(&p) : st;
}

static void print(StrBuf *out, const TsNode *node, int least)
{
    bool parentheses = (int)node->kind < least;

    strbuf_append_c(out, parentheses ? "( " : node->kind == TS_NOT ? "!" : "");
    if (node->kind == TS_LEXEME) {
        ts_print_lexeme(out, node->lexeme);
        strbuf_append_c(out, node->prefix ? ":*" : node->weights ? ":" : "");
        for (int weight = 3; weight >= 0; weight--) {
            if (node->weights >> weight & 1)
                strbuf_append_char(out, (char)('D' - weight));
        }
        return;
    }
    print(out, node->left, (int)node->kind);
    if (node->kind == TS_NOT)
        return;
    if (node->kind == TS_PHRASE && node->distance != 1)
        strbuf_printf(out, " <%d> ", node->distance);
    else
        strbuf_append_c(out, node->kind == TS_OR ? " | " : node->kind == TS_AND ? " & " : " <-> ");
    print(out, node->right, (int)node->kind + (node->kind == TS_PHRASE));
    strbuf_append_c(out, parentheses ? " )" : "");
}

/* A subtree without its stop words, and the distance that they took up at each end. */
typedef struct Trimmed {
    TsNode *node;
    int32_t before, after;
} Trimmed;

static Trimmed remove_stop_words(TsNode *node)
{
    if (node == NULL || node->kind == TS_LEXEME)
        return (Trimmed){node && node->lexeme.len ? node : NULL, 0, 0};
    Trimmed left = remove_stop_words(node->left), right = remove_stop_words(node->right);
    bool phrase = node->kind == TS_PHRASE;
    int32_t gap = MIN(left.after + node->distance + right.before, TS_DISTANCE_MAX);

    node->left = left.node;
    node->right = right.node;
    node->distance = phrase ? gap : 0;
    if (node->kind == TS_NOT)
        return (Trimmed){left.node ? node : NULL, left.before, left.after};
    if (left.node && right.node)
        return (Trimmed){node, phrase ? left.before : 0, phrase ? right.after : 0};
    if (!phrase)
        return left.node ? left : right.node || left.before == right.before ? right : (Trimmed){0};
    return (Trimmed){left.node ? left.node : right.node, left.node ? left.before : gap,
                     right.node ? right.after : gap};
}

Status tsquery_make(Ctx *ctx, Scope *scope, TsNode *root, Datum *out)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "tsquery");
    StrBuf text;

    strbuf_init_in(&text, scratch);
    TRY(check_height(ctx, root ? root->height : 0));
    root = remove_stop_words(root).node;
    if (root)
        print(&text, root, TS_OR);
    /* The text joins chains of one operator, which can make the tree higher. */
    if (tsquery_size(root) > TSQUERY_HEIGHT_MAX)
        TRY(tsquery_parse(ctx, scratch, strbuf_str(&text), NULL, NULL, &root));
    TRY(type_keep_bytes(ctx, scope, strbuf_str(&text), out));
done:
    scope_close(scratch);
    return st;
}

static Status tsquery_input(TYPE_READ_PARAMS)
{
    Scope *scratch = scope_open(scope, "tsquery");
    TsNode *root;
    Status st = tsquery_parse(ctx, scratch, text, NULL, NULL, &root);

    if (st == OK)
        st = tsquery_make(ctx, scope, root, out);
    scope_close(scratch);
    return st;
}

// --- binary form: each operator, then its right operand, then its left one ---

static Status receive_node(Ctx *ctx, Scope *scope, WireReader *reader, uint32_t depth, TsNode **out)
{
    Status st = OK;
    uint64_t tag = wire_take_uint(reader, 1), detail = wire_take_uint(reader, 1);
    const uint8_t *op = memchr(wire_operators, (int)detail, sizeof wire_operators);
    TsNode *node = *out = scope_new(scope, TsNode);

    TRY(check_height(ctx, depth));
    TRY(scope_charge(ctx, scope, sizeof *node));
    if (tag == WIRE_LEXEME && detail < 16) {
        *node = (TsNode){
            .kind = TS_LEXEME, .weights = (uint8_t)detail, .prefix = wire_take_uint(reader, 1)};
        node->lexeme = wire_take_cstring(reader);
        TRY(type_check_utf8(ctx, node->lexeme));
        return ts_check_lexeme(ctx, node->lexeme);
    }
    if (tag != WIRE_OPERATOR || op == NULL)
        FAIL(ctx, E_INVALID_BINARY, "invalid tsquery node");
    node->kind = (TsKind)(op - wire_operators);
    node->distance = node->kind == TS_PHRASE ? (int32_t)wire_take_uint(reader, 2) : 0;
    TRY(ts_check_distance(ctx, node->distance));
    if (node->kind != TS_NOT)
        TRY(receive_node(ctx, scope, reader, depth + 1, &node->right));
    TRY(receive_node(ctx, scope, reader, depth + 1, &node->left));
done:
    return st;
}

static Status tsquery_receive(TYPE_READ_PARAMS)
{
    Status st = OK;
    WireReader reader = {.rest = text};
    TsNode *root = NULL;

    if (wire_take_uint(&reader, 4))
        TRY(receive_node(ctx, scope, &reader, 0, &root));
    TRY(wire_finish(ctx, &reader));
    TRY(tsquery_make(ctx, scope, root, out));
done:
    return st;
}

static void send_node(StrBuf *out, const TsNode *node)
{
    if (node == NULL)
        return;
    if (node->kind == TS_LEXEME) {
        strbuf_append(out, (uint8_t[]){WIRE_LEXEME, node->weights, node->prefix}, 3);
        strbuf_append_str(out, node->lexeme);
        strbuf_append_char(out, 0);
        return;
    }
    strbuf_append(out, (uint8_t[]){WIRE_OPERATOR, wire_operators[node->kind]}, 2);
    if (node->kind == TS_PHRASE)
        io_put_be(out, (uint64_t)node->distance, 2);
    send_node(out, node->right);
    send_node(out, node->left);
}

static void tsquery_send(TYPE_WRITE_PARAMS)
{
    Scope *scope = scope_open(NULL, "tsquery");
    TsNode *root;
    Ctx ctx;

    ctx_init(&ctx);
    if (tsquery_parse(&ctx, scope, vector_str(v, row), NULL, NULL, &root) == OK) {
        io_put_be(out, tsquery_size(root), 4);
        send_node(out, root);
    }
    ctx_free(&ctx);
    scope_close(scope);
}

const TypeOps tsquery_ops = {
    .io = {tsquery_input, type_write_bytes, tsquery_receive, tsquery_send}};
