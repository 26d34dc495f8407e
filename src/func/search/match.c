// SPDX-License-Identifier: Apache-2.0
//
// Evaluates a tsquery on a tsvector. Below a phrase operator, each node yields the positions at
// which it matches. See search.h.
#include "func/search/search.h"

#include <stdlib.h>

/* Where a subquery matches, by the position of its last word. */
typedef struct Places {
    TsWords at;
    bool negated; /* everywhere else */
    bool unknown; /* the vector has no positions for a lexeme */
    uint32_t width;
} Places;

static bool is_nowhere(const Places *places)
{
    return places->at.count == 0 && !places->negated && !places->unknown;
}

/* With `out` NULL it only tells whether the lexeme occurs. */
static Status find_lexeme(const Matcher *m, const TsNode *node, Places *out, bool *found)
{
    Status st = OK;
    uint32_t first, end;

    *found = false;
    tsvector_find(m->vector, node->lexeme, node->prefix, &first, &end);
    for (uint32_t i = first; i < end; i++) {
        TsEntry entry = tsvector_entry(m->vector, i);
        bool stripped = entry.positions_count == 0 && m->last == 0;
        *found |= stripped;
        if (out)
            out->unknown |= stripped;
        for (uint32_t k = 0; k < entry.positions_count && (out || !*found); k++) {
            uint16_t packed = ts_entry_position(&entry, k);
            TsWord word = {entry.lexeme, packed & TS_POSITION_MAX,
                           (uint8_t)(packed >> TS_WEIGHT_SHIFT)};
            if ((node->weights && !(node->weights >> word.weight & 1)) ||
                (m->last && (word.position < m->first || word.position > m->last)))
                continue;
            *found = true;
            if (out)
                TRY(ts_words_add(m->call->ctx, m->call->scope, &out->at, word));
        }
    }
    TRY(ctx_charge(m->call->ctx, (uint64_t)TS_STEP_WORK * (1 + end - first)));
done:
    return st;
}

static int by_position(const void *a, const void *b)
{
    return (int)((const TsWord *)a)->position - (int)((const TsWord *)b)->position;
}

static void sort_unique(TsWords *words)
{
    uint32_t kept = 0;

    if (words->count > 1)
        qsort(words->data, words->count, sizeof *words->data, by_position);
    for (uint32_t i = 0; i < words->count; i++) {
        if (kept == 0 || words->data[kept - 1].position != words->data[i].position)
            words->data[kept++] = words->data[i];
    }
    words->count = kept;
}

static Status merge(const Matcher *m, const TsNode *node, const Places *left, const Places *right,
                    Places *out)
{
    Status st = OK;
    bool either = node->kind == TS_OR, phrase = node->kind == TS_PHRASE;
    uint32_t i = 0, k = 0;

    out->width = phrase ? left->width + (uint32_t)node->distance + right->width
                        : MAX(left->width, right->width);
    out->negated = either ? left->negated || right->negated : left->negated && right->negated;
    out->unknown = left->unknown || right->unknown;
    while (i < left->at.count || k < right->at.count) {
        uint32_t a =
            i < left->at.count ? left->at.data[i].position + out->width - left->width : UINT32_MAX;
        uint32_t b = k < right->at.count
                         ? right->at.data[k].position + (phrase ? 0 : out->width - right->width)
                         : UINT32_MAX;
        bool in_left = (a <= b) != left->negated, in_right = (b <= a) != right->negated;
        TsWord word = {.lexeme = a <= b ? left->at.data[i].lexeme : right->at.data[k].lexeme,
                       .position = MIN(a, b)};
        if ((either ? in_left || in_right : in_left && in_right) != out->negated)
            TRY(ts_words_add(m->call->ctx, m->call->scope, &out->at, word));
        i += a <= b;
        k += b <= a;
    }
done:
    return st;
}

static Status find_places(const Matcher *m, const TsNode *node, Places *out)
{
    Status st = OK;
    Places left, right;
    bool found;

    *out = (Places){0};
    if (node->kind == TS_LEXEME) {
        st = find_lexeme(m, node, out, &found);
        sort_unique(&out->at);
        return st;
    }
    TRY(find_places(m, node->left, &left));
    if (node->kind == TS_NOT) {
        *out = left;
        out->negated = !left.negated;
        return OK;
    }
    if (node->kind != TS_OR && is_nowhere(&left))
        return OK;
    TRY(find_places(m, node->right, &right));
    if (!is_nowhere(&left) && !is_nowhere(&right))
        TRY(merge(m, node, &left, &right, out));
    else if (node->kind == TS_OR)
        *out = is_nowhere(&left) ? right : left;
done:
    return st;
}

Status ts_match(const Matcher *m, const TsNode *node, bool *out)
{
    Status st = OK;
    Places places;

    *out = false;
    if (node == NULL)
        return OK;
    if (node->kind == TS_LEXEME)
        return find_lexeme(m, node, NULL, out);
    if (node->kind == TS_PHRASE) {
        st = find_places(m, node, &places);
        *out = !is_nowhere(&places) && !places.unknown;
        return st;
    }
    TRY(ts_match(m, node->left, out));
    if (node->kind == TS_NOT)
        *out = !*out;
    else if (*out == (node->kind == TS_AND))
        TRY(ts_match(m, node->right, out));
done:
    return st;
}

static Status add_hits(const Matcher *m, const TsNode *node, Places *out)
{
    bool found;

    if (node == NULL)
        return OK;
    Status st =
        node->kind == TS_LEXEME ? find_lexeme(m, node, out, &found) : add_hits(m, node->left, out);
    return st == OK ? add_hits(m, node->right, out) : st;
}

Status ts_hits(const Matcher *m, const TsNode *query, TsWords *out)
{
    Places places = {0};
    Status st = add_hits(m, query, &places);

    *out = places.at;
    sort_unique(out);
    return st;
}

Status ts_next_cover(Matcher *m, const TsNode *query, const TsWords *hits, uint32_t *first,
                     uint32_t *last)
{
    Status st = OK;
    bool matches = false;

    for (*last = *first; *last < hits->count; ++*last) {
        m->first = hits->data[*first].position;
        m->last = hits->data[*last].position;
        TRY(ts_match(m, query, &matches));
        if (matches)
            break;
    }
    for (*first = *last; *first < hits->count; --*first) {
        m->first = hits->data[*first].position;
        TRY(ts_match(m, query, &matches));
        if (matches)
            break;
    }
done:
    return st;
}

static Status compile(Ctx *ctx, Scope *scope, Str text, void **out)
{
    return tsquery_parse(ctx, scope, text, NULL, NULL, (TsNode **)out);
}

Status ts_compiled_query(FuncCall *call, const Datum *query, const TsNode **out)
{
    return kernel_compiled(call, datum_str(query), compile, (void **)out);
}

/* The variant is the position of the vector. */
DATUM_KERNEL(func_ts_match)
{
    const TsNode *query;
    Status st = ts_compiled_query(call, &arg[!call->func->variant], &query);

    return st == OK
               ? ts_match(&(Matcher){.call = call, .vector = datum_str(&arg[call->func->variant])},
                          query, &out->boolean)
               : st;
}

/* text @@ tsquery, and text @@ text with the variant TSQUERY_PLAINTO. */
DATUM_KERNEL(func_ts_match_text)
{
    Status st = OK;
    Datum vector = {.type = sql_type(OID_TSVECTOR)},
          query = {.type = sql_type(OID_TSQUERY), .string = arg[1].string};
    TsNode *tree;

    TRY(kernel_apply(call, func_to_tsvector, arg, 1, &vector));
    if (arg[1].type.oid != OID_TSQUERY)
        TRY(kernel_apply(call, func_to_tsquery, &arg[1], 1, &query));
    TRY(tsquery_parse(call->ctx, call->scope, datum_str(&query), NULL, NULL, &tree));
    TRY(ts_match(&(Matcher){.call = call, .vector = datum_str(&vector)}, tree, &out->boolean));
done:
    return st;
}
