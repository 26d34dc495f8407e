// SPDX-License-Identifier: Apache-2.0
//
// Terms of text: the lexemes of a tsvector, and trigrams for LIKE, regular expressions and
// similarity. See opclass.h.
#include "func/contrib/trigram.h"
#include "func/datum_kernel.h"
#include "func/index/opclass.h"

#include <ctype.h>
#include <math.h>

static Status tsvector_extract(FuncCall *call, const Datum *value, Terms *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < tsvector_count(datum_str(value)) && st == OK; i++)
        st = terms_add(call, out, tsvector_entry(datum_str(value), i).lexeme);
    return st;
}

/* Adds the node as a part of `out`, a conjunction or not; chains of one kind stay flat. */
static void add_query(FuncCall *call, const TsNode *node, bool conjunction, TermSearch *out)
{
    if (node->kind == TS_LEXEME) {
        search_add_range(call, out, node->lexeme,
                         node->prefix ? term_prefix_end(call, node->lexeme) : node->lexeme);
        out->needed += conjunction;
    } else if (node->kind == TS_NOT) {
        search_add(call, out, conjunction);
    } else {
        if ((node->kind != TS_OR) != conjunction) {
            out = search_add(call, out, conjunction);
            out->needed = node->kind == TS_OR;
        }
        add_query(call, node->left, node->kind != TS_OR, out);
        add_query(call, node->right, node->kind != TS_OR, out);
    }
}

static Status tsvector_search(FuncCall *call, const char *op UNUSED, const Datum *operand,
                              TermSearch *out)
{
    TsNode *query;
    Status st = tsquery_parse(call->ctx, call->scope, datum_str(operand), NULL, NULL, &query);

    out->needed = 1;
    if (st == OK && query)
        add_query(call, query, false, out);
    return st;
}

const TermOps tsvector_terms = {" @@ @@@ ", tsvector_extract, tsvector_search};

static Status add_trigrams(FuncCall *call, Trigrams *trigrams, Terms *out)
{
    Status st = OK;
    StrBuf *text = kernel_buffer(call);

    st = trigrams_sort_unique(call->ctx, trigrams);
    for (uint32_t i = 0; i < trigrams->count && st == OK; i++) {
        strbuf_clear(text);
        trigram_print(text, trigrams->data[i]);
        st = terms_add(call, out, strbuf_str(text));
    }
    return st;
}

static Status trigram_extract(FuncCall *call, const Datum *value, Terms *out)
{
    Trigrams trigrams = {0};
    Status st = trigrams_add(call, datum_str(value), false, false, &trigrams);

    return st == OK ? add_trigrams(call, &trigrams, out) : st;
}

/* Those of the literal pieces between wildcards. */
static Status like_trigrams(FuncCall *call, const char *at, Trigrams *out)
{
    Status st = OK;
    StrBuf *piece = kernel_buffer(call);

    for (bool open = false; *at && st == OK; open = true, at += *at != 0) {
        for (strbuf_clear(piece); !strchr("%_", *at); at++) {
            at += *at == '\\' && at[1];
            strbuf_append_char(piece, *at);
        }
        st = trigrams_add(call, strbuf_str(piece), open, *at != 0, out);
    }
    return st;
}

/* Those of the ASCII words that every match contains, up to the first group, class or escape. */
static Status regex_trigrams(FuncCall *call, const char *at, Trigrams *out)
{
    Status st = OK;

    if (strchr(at, '|') || strstr(at, "(?") || *at == '*')
        return OK;
    while (!strchr("([{\\", *at) && st == OK) {
        Str word = {at, 0};
        while ((uint8_t)at[word.len] < 128 && isalnum((uint8_t)at[word.len]))
            word.len++;
        at += MAX(word.len, 1);
        word.len -= word.len && *at && strchr("*?{", *at);
        st = trigrams_add(call, word, true, true, out);
    }
    return st;
}

static Status trigram_search(FuncCall *call, const char *op, const Datum *operand, TermSearch *out)
{
    Status st = OK;
    Trigrams trigrams = {0};
    Terms terms = {0};
    double share = 1;

    if (*op == '~')
        TRY((op[1] == '~' ? like_trigrams : regex_trigrams)(
            call, str_to_c(call->scope, datum_str(operand)), &trigrams));
    else
        TRY(trigrams_add(call, datum_str(operand), false, false, &trigrams));
    /* A similarity is at most the share of the operand's trigrams that a row has. */
    if (*op == '%')
        TRY(trigram_threshold(call,
                              op[1] == 0 ? 0
                              : op[2]    ? TRIGRAM_STRICT
                                         : TRIGRAM_WORD,
                              &share));
    TRY(add_trigrams(call, &trigrams, &terms));
    search_add_terms(call, out, &terms, (uint32_t)ceil(share * (1 - 1e-6) * terms.count));
done:
    return st;
}

const TermOps trigram_terms = {" ~~ ~~* ~ ~* = % %> %>> ", trigram_extract, trigram_search};
