// SPDX-License-Identifier: Apache-2.0
//
// Thompson NFA simulation for regular expressions without back references: linear in the text
// (lookaround aside) and cancellable. It takes over where backtracking is too expensive, and
// finds the match ends and groups that PostgreSQL's preference rules choose. One thread at a time.
#ifndef DBASPOT_FUNC_REGEX_NFA_H
#define DBASPOT_FUNC_REGEX_NFA_H

#include "func/regex.h"

typedef struct RegexNfa RegexNfa;

/* A node, with the siblings after it if `siblings`, repeated `low` to `high` (-1: any) times. */
typedef struct RegexPart {
    const RegexNode *node;
    bool siblings;
    int low, high;
} RegexPart;

typedef struct RegexScan {
    Str text;
    size_t from, to; /* byte offsets; `to` is not after `from` if `backward` */
    bool backward;
    bool unanchored; /* the leftmost match; otherwise it starts at `from` */
    bool shortest;   /* otherwise the longest */
    /* Bitmaps over byte offsets minus `base`; either may be NULL. */
    const uint64_t *allowed_ends;
    uint64_t *found_ends;
    size_t base;
} RegexScan;

RegexNfa *regex_nfa_new(Scope *scope, Regex *regex);
/* out->end is REGEX_NO_MATCH if there is no match. A part is compiled on first use. */
Status regex_nfa_scan(Ctx *ctx, RegexNfa *nfa, RegexPart part, const RegexScan *scan,
                      RegexSpan *out);
/* regex_dissect.c: assigns the groups as PostgreSQL does, given the whole match in spans[0]. */
Status regex_dissect(Ctx *ctx, Scope *scratch, RegexNfa *nfa, Str text, const RegexNode *root,
                     RegexSpan *spans);

#endif
