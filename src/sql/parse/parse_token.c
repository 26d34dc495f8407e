// SPDX-License-Identifier: Apache-2.0
//
// Stands between the library's scanner and its grammar; tools/build-grammar puts it there. Versions
// 16 to 18 restricted some words that applications and stored definitions use as names. When a text
// does not parse, parse.c has them read as identifiers. Long texts are cancelled here too.
#include "sql/parse/extension/tokens.h"

static _Thread_local struct {
    Ctx *ctx;
    ParseWords as_names;
    ParseWords seen;
    struct Replay *replay;
} scanner;

void parse_set_replay(struct Replay *replay)
{
    scanner.replay = replay;
}

void parse_set_scanner(Ctx *ctx, ParseWords as_names)
{
    scanner.ctx = ctx;
    scanner.as_names = as_names;
    scanner.seen = 0;
}

ParseWords parse_words_seen(void)
{
    return scanner.seen;
}

/* FORMAT and WITHOUT are unreserved, but the grammar takes "format json" and "without time" for
   clauses even where they define a column. */
static ParseWords word_of(int token)
{
    switch (token) {
    case FORMAT: return 1 << 0;
    case JSON: return 1 << 1;
    case JSON_ARRAY: return 1 << 2;
    case JSON_ARRAYAGG: return 1 << 3;
    case JSON_EXISTS: return 1 << 4;
    case JSON_OBJECT: return 1 << 5;
    case JSON_OBJECTAGG: return 1 << 6;
    case JSON_QUERY: return 1 << 7;
    case JSON_SCALAR: return 1 << 8;
    case JSON_SERIALIZE: return 1 << 9;
    case JSON_TABLE: return 1 << 10;
    case JSON_VALUE: return 1 << 11;
    case MERGE_ACTION: return 1 << 12;
    case WITHOUT: return PARSE_WORD_WITHOUT;
    default: return 0;
    }
}

int parse_next_token(core_YYSTYPE *value, YYLTYPE *location, core_yyscan_t state)
{
    if (scanner.ctx && ctx_check_cancel(scanner.ctx) != OK)
        ereport(ERROR, errcode(ERRCODE_QUERY_CANCELED));
    if (UNLIKELY(scanner.replay))
        return reader_next_token(scanner.replay, value, location, state);
    int token = core_yylex(value, location, state);
    ParseWords word = word_of(token);

    scanner.seen |= word;
    /* SYSTEM_USER would be reserved. As a name it parses wherever the function does. */
    if (token != SYSTEM_USER && !(word & scanner.as_names))
        return token;
    value->str = pstrdup(value->keyword);
    return IDENT;
}
