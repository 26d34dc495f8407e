// SPDX-License-Identifier: Apache-2.0
//
// Text search: a tokenizer splits a document, an analyzer turns tokens into lexemes, and a matcher
// evaluates a query on a tsvector. Private to this layer; one thread.
#ifndef DBASPOT_FUNC_SEARCH_SEARCH_H
#define DBASPOT_FUNC_SEARCH_SEARCH_H

#include "func/datum_kernel.h"
#include "func/search/token_types.h"
#include "types/search/config.h"
#include "types/search/tsquery.h"

/* Units of ctx_charge for looking up a lexeme, or comparing two positions. */
#define TS_STEP_WORK 16

typedef enum TokenKind {
    TOKEN_BLANK, /* also protocols and entities: not indexed */
    TOKEN_TAG,
    TOKEN_WORD,   /* letters, perhaps hyphenated: stemmed */
    TOKEN_SYMBOL, /* numbers, words with digits, addresses and paths: only lowercased */
} TokenKind;

typedef struct Token {
    TokenKind kind;
    Str text;
    bool compound; /* a hyphenated word or URL: its parts follow as tokens of their own */
    bool numeric;
    bool is_part; /* of a compound */
} Token;

/* Zeroed, with the text. */
typedef struct Tokenizer {
    Str text;
    size_t at;
    size_t parts_end; /* of the last compound */
    bool in_url;
    size_t blank_end; /* of the last blank */
} Tokenizer;
bool ts_next_token(Tokenizer *t, Token *out);
TokenType ts_token_type(const Token *token);
/* Whether all of the text is a host name, perhaps with a port. */
bool ts_is_host(Str text);

/* analyzer.c: the analyzer for a call's leading regconfig argument, which *arg then skips, or for
 * default_text_search_config. It is kept in call->state. */
typedef struct Analyzer Analyzer;
Status ts_analyzer(FuncCall *call, const Datum **arg, Analyzer **out);
/* The lexeme of a token, in call->scope. It is empty for a stop word, and a NULL text if the token
 * takes no position. */
Status ts_lexeme(FuncCall *call, Analyzer *analyzer, const Token *token, Str *out);
/* Appends the lexemes of a text; *position is that of the last token. */
Status ts_analyze(FuncCall *call, Analyzer *analyzer, Str text, uint32_t *position, TsWords *out);

/* match.c */
typedef struct Matcher {
    FuncCall *call;
    Str vector;
    uint32_t first, last; /* if last > 0, only these positions count */
} Matcher;
Status ts_match(const Matcher *m, const TsNode *node, bool *out);
/* The tree of a tsquery argument, kept in call->state. */
Status ts_compiled_query(FuncCall *call, const Datum *query, const TsNode **out);
/* The occurrences of the query's lexemes, one for each position, in order. */
Status ts_hits(const Matcher *m, const TsNode *query, TsWords *out);
/* The next minimal run hits[*first .. *last] that satisfies the query, from *first on; *first is
 * hits->count if there is none. */
Status ts_next_cover(Matcher *m, const TsNode *query, const TsWords *hits, uint32_t *first,
                     uint32_t *last);

#endif
