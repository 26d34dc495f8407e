// SPDX-License-Identifier: Apache-2.0
//
// Boolean expressions over words, with &, |, ! and parentheses: the syntax that ltree's ltxtquery
// and intarray's query_int share. Both are stored as the text that they print. Any thread.
#ifndef DBASPOT_TYPES_CONTRIB_WORD_QUERY_H
#define DBASPOT_TYPES_CONTRIB_WORD_QUERY_H

#include "base/error.h"
#include "base/str.h"

typedef struct WordQuery {
    char op;                        /* '&', '|' or '!'; 0 for a word */
    Str word;                       /* as it is printed */
    struct WordQuery *left, *right; /* '!' has only `right` */
} WordQuery;

/* Takes a word off the start of *text, or leaves *out empty if none is there. */
typedef Status (*WordReader)(Ctx *ctx, Scope *scope, Str *text, Str *out);

/* 42601, or 54001 for a query with more than 2,000 words and operators. */
Status word_query_parse(Ctx *ctx, Scope *scope, Str text, WordReader read, WordQuery **out);
/* Parses the text and gives its printed form, in `scope`. */
Status word_query_normalize(Ctx *ctx, Scope *scope, Str text, WordReader read, Str *out);
bool word_query_holds(const WordQuery *query, bool (*has_word)(const void *arg, Str word),
                      const void *arg);

#endif
