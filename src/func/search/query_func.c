// SPDX-License-Identifier: Apache-2.0
//
// Makes tsqueries from the four query syntaxes, and combines and rewrites them.
// See search.h.
#include "func/search/search.h"

#include <ctype.h>
#include <strings.h>

typedef struct Normalizer {
    FuncCall *call;
    Analyzer *analyzer;
} Normalizer;

/* An operand of several words becomes a phrase, or for plainto_tsquery a conjunction. */
static Status normalize(void *arg, TsNode **operand)
{
    Status st = OK;
    const Normalizer *n = arg;
    TsKind kind = n->call->func->variant == TSQUERY_PLAINTO ? TS_AND : TS_PHRASE;
    TsNode *written = *operand;
    TsWords words = {0};
    uint32_t position = 0;

    TRY(ts_analyze(n->call, n->analyzer, written->lexeme, &position, &words));
    TRY(scope_charge(n->call->ctx, n->call->scope, 2 * sizeof(TsNode) * (words.count + 1)));
    written->lexeme.len = 0;
    for (uint32_t i = 0; i < words.count; i++) {
        TsNode *leaf = scope_new(n->call->scope, TsNode);
        *leaf = *written;
        leaf->lexeme = words.data[i].lexeme;
        *operand = i ? ts_combine(n->call->scope, kind,
                                  (int32_t)(words.data[i].position - words.data[i - 1].position),
                                  *operand, leaf)
                     : leaf;
    }
done:
    return st;
}

static Status parse_words(Normalizer *n, Str text, TsNode **out)
{
    *out = scope_new(n->call->scope, TsNode);
    **out = (TsNode){.kind = TS_LEXEME, .lexeme = text};
    return normalize(n, out);
}

/* Words, "quoted phrases", OR and a leading minus; nothing is a syntax error. */
static Status parse_web(Normalizer *n, const char *at, TsNode **out)
{
    static const char ignored[] = " \t\r\n\f\v!&|()<:", ends[] = " \t\r\n\f\v!&|()<:\"";
    Status st = OK;
    Scope *scope = n->call->scope;
    TsNode *terms = NULL, *operand;
    uint32_t negations = 0;

    *out = NULL;
    while (*(at += strspn(at, ignored))) {
        if (*at == '-') {
            negations += negations <= TSQUERY_HEIGHT_MAX;
            at++;
            continue;
        }
        bool quoted = *at == '"';
        Str word = {at + quoted, strcspn(at + quoted, quoted ? "\"" : ends)};
        if (terms && !quoted && !negations && word.len > 3 && strncasecmp(word.ptr, "or", 2) == 0 &&
            ispunct((uint8_t)word.ptr[2]) && !strchr("-_", word.ptr[2]))
            word.len = 2; /* "or" ends at punctuation */
        at = word.ptr + word.len + (quoted && word.ptr[word.len]);
        if (terms && !quoted && !negations && str_equal_nocase(word, STR("or")) &&
            at[strspn(at, ignored)]) {
            *out = ts_combine(scope, TS_OR, 0, *out, terms);
            terms = NULL;
            continue;
        }
        TRY(parse_words(n, word, &operand));
        TRY(scope_charge(n->call->ctx, scope, negations * sizeof *operand));
        for (; negations > 0; negations--)
            operand = ts_combine(scope, TS_NOT, 0, operand, NULL);
        terms = ts_combine(scope, TS_AND, 0, terms, operand);
    }
    *out = ts_combine(scope, TS_OR, 0, *out, terms);
done:
    return st;
}

DATUM_KERNEL(func_to_tsquery)
{
    Status st = OK;
    Normalizer n = {.call = call};
    TsNode *root;

    TRY(ts_analyzer(call, &arg, &n.analyzer));
    if (call->func->variant == TSQUERY_TO)
        TRY(tsquery_parse(call->ctx, call->scope, datum_str(arg), normalize, &n, &root));
    else if (call->func->variant == TSQUERY_WEBSEARCH_TO)
        TRY(parse_web(&n, str_to_c(call->scope, datum_str(arg)), &root));
    else
        TRY(parse_words(&n, datum_str(arg), &root));
    TRY(tsquery_make(call->ctx, call->scope, root, out));
done:
    return st;
}

static Status parse_arguments(FuncCall *call, const Datum *arg, TsNode **out)
{
    Status st = OK;

    for (uint32_t k = 0; k < call->args_count && arg[k].type.oid == OID_TSQUERY && st == OK; k++)
        st = tsquery_parse(call->ctx, call->scope, datum_str(&arg[k]), NULL, NULL, &out[k]);
    return st;
}

/* The variant is the TsKind. */
DATUM_KERNEL(func_tsquery_combine)
{
    Status st = OK;
    int32_t distance = call->args_count > 2 ? arg[2].int32 : 1;
    TsNode *trees[2] = {0};

    TRY(ts_check_distance(call->ctx, distance));
    TRY(parse_arguments(call, arg, trees));
    TRY(tsquery_make(
        call->ctx, call->scope,
        ts_combine(call->scope, (TsKind)call->func->variant, distance, trees[0], trees[1]), out));
done:
    return st;
}

DATUM_KERNEL(func_numnode)
{
    TsNode *root = NULL;
    Status st = parse_arguments(call, arg, &root);

    out->int32 = st == OK ? (int32_t)tsquery_size(root) : 0;
    return st;
}

/* The part that an index can search for; NULL if any document may match. */
static TsNode *without_negation(Scope *scope, TsNode *node)
{
    if (node->kind >= TS_NOT)
        return node->kind == TS_NOT ? NULL : node;
    TsNode *left = without_negation(scope, node->left),
           *right = without_negation(scope, node->right);
    return node->kind == TS_OR && !(left && right)
               ? NULL
               : ts_combine(scope, node->kind, node->distance, left, right);
}

DATUM_KERNEL(func_querytree)
{
    TsNode *root = NULL;
    Status st = parse_arguments(call, arg, &root);

    if (st != OK || root == NULL)
        return st;
    root = without_negation(call->scope, root);
    return root ? tsquery_make(call->ctx, call->scope, root, out) : kernel_return(STR("T"), out);
}

static Status add_lexemes(FuncCall *call, const TsNode *node, TsWords *out)
{
    if (node == NULL)
        return OK;
    Status st = node->kind == TS_LEXEME
                    ? ts_words_add(call->ctx, call->scope, out, (TsWord){.lexeme = node->lexeme})
                    : add_lexemes(call, node->left, out);
    return st == OK ? add_lexemes(call, node->right, out) : st;
}

/* The variant is the position of the container: the other query adds no lexeme to it. */
DATUM_KERNEL(func_tsquery_contains)
{
    Status st = OK;
    TsNode *trees[2] = {0};
    TsWords words = {0};
    Datum sets[2];

    TRY(parse_arguments(call, arg, trees));
    for (int i = 0; i < 2; i++) {
        TRY(add_lexemes(call, trees[i ^ call->func->variant], &words));
        TRY(tsvector_make(call->ctx, call->scope, &words, &sets[i]));
    }
    out->boolean = sets[0].string.len == sets[1].string.len;
done:
    return st;
}

// --- ts_rewrite ---

typedef ARRAY(TsNode *) Operands;

typedef struct Rewrite {
    FuncCall *call;
    const TsNode *target;
    Operands parts; /* of a target that is AND or OR */
    Str substitute;
} Rewrite;

static void flatten(Scope *scope, TsNode *node, TsKind kind, Operands *out)
{
    if (node->kind != kind) {
        array_push(scope, out, node);
        return;
    }
    flatten(scope, node->left, kind, out);
    flatten(scope, node->right, kind, out);
}

static bool is_same(const TsNode *a, const TsNode *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    return a->kind == b->kind && a->distance == b->distance && a->height == b->height &&
           str_equal(a->lexeme, b->lexeme) &&
           ((is_same(a->left, b->left) && is_same(a->right, b->right)) ||
            (a->kind <= TS_AND && is_same(a->left, b->right) && is_same(a->right, b->left)));
}

static Status rewrite(Rewrite *r, TsNode *node, TsNode **out);

/* The target may be any subset of a chain's operands. */
static Status rewrite_chain(Rewrite *r, TsNode *node, TsNode **out)
{
    Status st = OK;
    Scope *scope = r->call->scope;
    Operands all = {0};
    uint32_t matched = 0;

    flatten(scope, node, node->kind, &all);
    bool *used = scope_new_array(scope, bool, all.count);
    for (uint32_t i = 0; i < r->parts.count; i++) {
        TRY(ctx_charge(r->call->ctx, all.count));
        for (uint32_t k = 0; k < all.count && matched == i; k++) {
            if (!used[k] && is_same(all.data[k], r->parts.data[i])) {
                used[k] = true;
                matched++;
            }
        }
    }
    bool found = matched == r->parts.count;
    if (found)
        TRY(tsquery_parse(r->call->ctx, scope, r->substitute, NULL, NULL, out));
    for (uint32_t k = 0; k < all.count; k++) {
        TsNode *operand = NULL;
        if (!found || !used[k])
            TRY(rewrite(r, all.data[k], &operand));
        *out = ts_combine(scope, node->kind, 0, *out, operand);
    }
done:
    return st;
}

static Status rewrite(Rewrite *r, TsNode *node, TsNode **out)
{
    Status st = OK;
    TsNode *left, *right;

    *out = NULL;
    if (node == NULL)
        return OK;
    TRY(ctx_charge(r->call->ctx, r->target->height + 1));
    if (node->kind <= TS_AND && node->kind == r->target->kind)
        return rewrite_chain(r, node, out);
    if (is_same(node, r->target))
        return tsquery_parse(r->call->ctx, r->call->scope, r->substitute, NULL, NULL, out);
    TRY(rewrite(r, node->left, &left));
    TRY(rewrite(r, node->right, &right));
    *out = node->kind == TS_LEXEME
               ? node
               : ts_combine(r->call->scope, node->kind, node->distance, left, right);
done:
    return st;
}

DATUM_KERNEL(func_ts_rewrite)
{
    Status st = OK;
    TsNode *trees[3] = {0}, *result;

    TRY(parse_arguments(call, arg, trees));
    if (trees[1] == NULL)
        return kernel_return(datum_str(arg), out);
    Rewrite r = {.call = call, .target = trees[1], .substitute = datum_str(&arg[2])};
    if (r.target->kind <= TS_AND)
        flatten(call->scope, trees[1], r.target->kind, &r.parts);
    TRY(rewrite(&r, trees[0], &result));
    TRY(tsquery_make(call->ctx, call->scope, result, out));
done:
    return st;
}
