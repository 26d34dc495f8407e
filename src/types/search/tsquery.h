// SPDX-License-Identifier: Apache-2.0
//
// tsquery. A value is its canonical text; functions parse it once per statement into this tree,
// where NULL is the empty query. Any thread.
#ifndef DBASPOT_TYPES_SEARCH_TSQUERY_H
#define DBASPOT_TYPES_SEARCH_TSQUERY_H

#include "types/search/tsvector.h"

/* Trees are walked recursively. A chain of n operators is n high. */
#define TSQUERY_HEIGHT_MAX 4000
#define TS_DISTANCE_MAX    16384

/* In ascending precedence. */
typedef enum TsKind { TS_OR, TS_AND, TS_PHRASE, TS_NOT, TS_LEXEME } TsKind;

typedef struct TsNode {
    TsKind kind;
    struct TsNode *left, *right; /* TS_NOT has only `left` */
    int32_t distance;
    Str lexeme;      /* empty: a stop word, which tsquery_make removes */
    uint8_t weights; /* a bit for each that matches; 0: all */
    bool prefix;
    uint32_t height;
} TsNode;

/* An operator; with an empty operand, the other one. */
TsNode *ts_combine(Scope *scope, TsKind kind, int32_t distance, TsNode *left, TsNode *right);
/* May replace each operand as it is parsed. */
typedef Status (*TsNormalize)(void *arg, TsNode **operand);
Status tsquery_parse(Ctx *ctx, Scope *scope, Str text, TsNormalize normalize, void *arg,
                     TsNode **out);
/* Consumes the tree. */
Status tsquery_make(Ctx *ctx, Scope *scope, TsNode *root, Datum *out);
uint32_t tsquery_size(const TsNode *node);
Status ts_check_distance(Ctx *ctx, int64_t distance);

#endif
