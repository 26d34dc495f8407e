// SPDX-License-Identifier: Apache-2.0
//
// The tokens of a text that PostgreSQL's grammar has refused, and their translation into tokens
// that it accepts. Everything lives in the library's current memory context, and errors are the
// library's. One thread.
#ifndef DBASPOT_SQL_PARSE_EXTENSION_TOKENS_H
#define DBASPOT_SQL_PARSE_EXTENSION_TOKENS_H

#include "sql/parse/extension/carrier.h"

#include "gramparse.h"

#define NO_TOKEN UINT32_MAX

typedef struct SqlToken {
    int code;              /* the grammar's; 0 at the end of the text */
    int32_t location, end; /* of the text that an error at this token shows */
    core_YYSTYPE value;
    bool is_word; /* an identifier without quotes */
    /* Of a scanned token: */
    bool is_name;     /* it failed as the keyword of a clause */
    uint32_t partner; /* the matching bracket, or the end of the text */
    /* Of a translated token: */
    uint32_t clause; /* the scanned keyword of the innermost clause around it, or NO_TOKEN */
} SqlToken;

typedef struct SqlTokens {
    SqlToken *data;
    uint32_t count, capacity;
} SqlTokens;

/* The tokens from `begin` up to, but without, `end`. */
typedef struct TokenRange {
    uint32_t begin, end;
} TokenRange;

static inline void sql_tokens_add(SqlTokens *tokens, SqlToken token)
{
    if (tokens->count == tokens->capacity) {
        tokens->capacity = MAX(2 * tokens->capacity, 32);
        size_t bytes = tokens->capacity * sizeof token;
        tokens->data = tokens->data ? repalloc(tokens->data, bytes) : palloc(bytes);
    }
    tokens->data[tokens->count++] = token;
}

/* clauses.c: the tokens of a statement, with a carrier for each clause whose keyword is not
   is_name. REQUIRES: the last of `scanned` is the end of the text. */
SqlTokens clauses_translate(const SqlTokens *scanned, TokenRange statement);

/* reader.c: the grammar's next token, while it is given stored ones. */
int reader_next_token(struct Replay *replay, core_YYSTYPE *value, YYLTYPE *location,
                      core_yyscan_t scanner);
/* parse_token.c */
int parse_next_token(core_YYSTYPE *value, YYLTYPE *location, core_yyscan_t state);

#endif
