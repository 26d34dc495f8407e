// SPDX-License-Identifier: Apache-2.0
//
// Makes tsqueries from the four query syntaxes, and combines and rewrites them.
// See search.h.
#include "func/search/search.h"

#include "base/sort.h"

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

/* A node of a query in which a chain of AND or OR is one node. The result depends on the order of
   the operands, which is PostgreSQL's: the last one written comes first, until they are sorted. */
typedef struct Term {
    const TsNode *node;
    int32_t checksum; /* of a lexeme */
    bool is_new;      /* a substitute, which is not searched again */
    ARRAY(struct Term *) operands;
} Term;

typedef struct Rewrite {
    FuncCall *call;
    Term *target;
    const TsNode *substitute;
} Rewrite;

/* PostgreSQL's legacy CRC, which shifts to the left but uses the table of the reflected CRC-32. */
static int32_t lexeme_checksum(Str lexeme)
{
    uint32_t crc = UINT32_MAX;

    for (size_t i = 0; i < lexeme.len; i++) {
        uint32_t entry = (crc >> 24) ^ (uint8_t)lexeme.ptr[i];

        for (int bit = 0; bit < 8; bit++)
            entry = (entry >> 1) ^ (entry & 1 ? 0xedb88320U : 0);
        crc = entry ^ (crc << 8);
    }
    return (int32_t)~crc;
}

/* Adds `node` to the operands of `parent`; with `joins`, its own if it continues the chain. */
static Status add_operand(FuncCall *call, Term *parent, const TsNode *node, bool joins)
{
    Status st = OK;
    Term *term = parent;

    if (node == NULL)
        return OK;
    if (!joins || !parent->node || node->kind > TS_AND || node->kind != parent->node->kind) {
        TRY(ctx_charge(call->ctx, 1 + node->lexeme.len));
        TRY(scope_charge(call->ctx, call->scope, 2 * (sizeof *term + sizeof *node)));
        term = scope_new(call->scope, Term);
        *term = (Term){.node = node, .checksum = lexeme_checksum(node->lexeme)};
        array_push(call->scope, &parent->operands, term);
    }
    TRY(add_operand(call, term, node->right, joins));
    TRY(add_operand(call, term, node->left, joins));
done:
    return st;
}

/* NULL for the empty query. */
static Status make_term(FuncCall *call, const TsNode *node, bool joins, Term **out)
{
    Term holder = {0};
    Status st = add_operand(call, &holder, node, joins);

    *out = holder.operands.count ? holder.operands.data[0] : NULL;
    return st;
}

static int compare_terms(const Term *a, const Term *b)
{
    static const int ranks[] = {
        [TS_PHRASE] = 0, [TS_OR] = 1, [TS_AND] = 2, [TS_NOT] = 3, [TS_LEXEME] = 4};

    if (a->node->kind != b->node->kind)
        return ranks[a->node->kind] - ranks[b->node->kind];
    if (a->checksum != b->checksum)
        return a->checksum > b->checksum ? -1 : 1;
    if (a->node->kind == TS_LEXEME)
        return str_compare(a->node->lexeme, b->node->lexeme);
    if (a->operands.count != b->operands.count)
        return a->operands.count > b->operands.count ? -1 : 1;
    for (uint32_t i = 0; i < a->operands.count; i++) {
        int order = compare_terms(a->operands.data[i], b->operands.data[i]);

        if (order)
            return order;
    }
    return b->node->distance - a->node->distance;
}

static int compare_operands(const void *a, const void *b)
{
    return compare_terms(*(Term *const *)a, *(Term *const *)b);
}

static Status sort_term(Ctx *ctx, Term *term)
{
    Status st = OK;

    for (uint32_t i = 0; i < term->operands.count; i++)
        TRY(sort_term(ctx, term->operands.data[i]));
    if (term->node->kind <= TS_AND && term->operands.count > 1)
        TRY(sort_array(ctx, (void *)term->operands.data, term->operands.count, sizeof(Term *),
                       compare_operands));
done:
    return st;
}

static Status new_substitute(const Rewrite *r, Term **out)
{
    Status st = make_term(r->call, r->substitute, false, out);

    if (*out)
        (*out)->is_new = true;
    return st;
}

/* The target may be any subset of a chain's operands. Both are sorted. */
static Status replace_subset(const Rewrite *r, Term *chain)
{
    Status st = OK;
    const Term *target = r->target;
    Term **others = scope_new_array(r->call->scope, Term *, chain->operands.count), *substitute;
    uint32_t matched = 0, kept = 0;

    for (uint32_t i = 0; i < chain->operands.count; i++) {
        if (matched < target->operands.count &&
            compare_terms(chain->operands.data[i], target->operands.data[matched]) == 0)
            matched++;
        else
            others[kept++] = chain->operands.data[i];
    }
    if (matched < target->operands.count)
        return OK;
    TRY(new_substitute(r, &substitute));
    memcpy((void *)chain->operands.data, (const void *)others, kept * sizeof(Term *));
    chain->operands.count = kept;
    if (substitute)
        array_push(r->call->scope, &chain->operands, substitute);
    TRY(sort_term(r->call->ctx, chain));
done:
    return st;
}

/* *slot becomes NULL if nothing is left of it. */
static Status rewrite(const Rewrite *r, Term **slot)
{
    Status st = OK;
    Term *term = *slot;
    uint32_t kept = 0;

    if (term->is_new)
        return OK;
    TRY(ctx_charge(r->call->ctx, r->target->node->height + 1));
    if (compare_terms(term, r->target) == 0)
        return new_substitute(r, slot);
    if (term->node->kind == TS_LEXEME)
        return OK;
    if (term->node->kind == r->target->node->kind &&
        term->operands.count > r->target->operands.count)
        TRY(replace_subset(r, term));
    for (uint32_t i = 0; i < term->operands.count; i++) {
        TRY(rewrite(r, &term->operands.data[i]));
        if (term->operands.data[i])
            term->operands.data[kept++] = term->operands.data[i];
    }
    term->operands.count = kept;
    if (kept == 0)
        *slot = NULL;
    else if (kept == 1 && term->node->kind != TS_NOT)
        *slot = term->operands.data[0];
done:
    return st;
}

/* The operands of a chain are written from the third on, and then the second and the first. */
static TsNode *term_tree(Scope *scope, const Term *term)
{
    const TsNode *node = term->node;
    uint32_t count = term->operands.count;
    TsNode *tree = NULL;

    if (node->kind == TS_LEXEME) {
        tree = scope_new(scope, TsNode);
        *tree = *node;
        return tree;
    }
    if (node->kind == TS_NOT)
        return ts_combine(scope, TS_NOT, 0, term_tree(scope, term->operands.data[0]), NULL);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = i + 2 < count ? i + 2 : count - 1 - i;

        tree = ts_combine(scope, node->kind, node->distance, tree,
                          term_tree(scope, term->operands.data[at]));
    }
    return tree;
}

DATUM_KERNEL(func_ts_rewrite)
{
    Status st = OK;
    TsNode *trees[3] = {0};
    Term *query;

    TRY(parse_arguments(call, arg, trees));
    Rewrite r = {.call = call, .substitute = trees[2]};

    TRY(make_term(call, trees[0], true, &query));
    TRY(make_term(call, trees[1], true, &r.target));
    if (query == NULL || r.target == NULL)
        return kernel_return(datum_str(arg), out);
    TRY(sort_term(call->ctx, query));
    TRY(sort_term(call->ctx, r.target));
    TRY(rewrite(&r, &query));
    TRY(tsquery_make(call->ctx, call->scope, query ? term_tree(call->scope, query) : NULL, out));
done:
    return st;
}
