// SPDX-License-Identifier: Apache-2.0
//
// Decides from the parse tree which string constants of a text are secrets. A word elsewhere, such
// as in a comment, an alias or another constant, hides nothing. One thread.
#ifndef DBASPOT_SQL_REDACT_SECRETS_H
#define DBASPOT_SQL_REDACT_SECRETS_H

#include "base/map.h"
#include "sql/lex/lexer.h"
#include "sql/redact/redact.h"

/* secret_words.c */

/* Whether the text has a word that suggests a secret. Without one it has no secrets. */
bool secret_is_suggested(Str text);
/* Whether a string has a secret inside: a connection string, a JSON document, SQL with a password,
   or a URL with a user or a query. */
bool secret_is_held(Str text);
/* Whether a string ends where a secret would be appended, as "password=" does. */
bool secret_may_follow(Str text);

/* secret_columns.c */

/* The positions of the relation's sensitive columns, at most `max`; returns how many. */
uint32_t secret_columns(const RedactOptions *options, const AstName *relation, uint32_t *out,
                        uint32_t max);
/* Whether the text may insert into such a column without naming it. */
bool secret_columns_are_implied(const RedactOptions *options, Str text);

/* secret_marks.c */

/* What a string constant is, if not plain data. */
typedef enum MarkKind { MARK_SECRET, MARK_SQL, MARK_PLPGSQL, MARK_CYPHER } MarkKind;

typedef struct Mark {
    MarkKind kind;
    Str code; /* the value of a string that is code */
} Mark;

typedef struct Marks {
    Ctx *ctx;
    Scope *scope;
    const RedactOptions *options;
    Str text;
    U64Map *by_offset; /* of a string's token in the text -> Mark */
} Marks;

/* What becomes of the value of a statement in PL/pgSQL. */
typedef enum ResultUse {
    RESULT_PLAIN,
    RESULT_SECRET,   /* it is assigned to a sensitive variable */
    RESULT_EXECUTED, /* as dynamic SQL */
} ResultUse;

/* Like lexer_next, but a U& string is one token. */
Token marks_next_token(Lexer *lexer);
/* NULL for a plain string. */
const Mark *marks_find(const Marks *marks, Token string);
/* `part` is a part of the text, and `sql` is that part with words put before it or blanked out.
   Returns false, and marks nothing, if that does not parse. */
bool marks_add_sql(Marks *marks, Str part, Str sql, ResultUse use);
/* For a part without a parse tree: if it has a sensitive word, all of its strings are secrets. */
void marks_add_unparsed(Marks *marks, Str part);

/* secret_plpgsql.c */
void marks_add_plpgsql(Marks *marks);

/* secret_cypher.c: appends the query without its secrets and comments. */
void secret_redact_cypher(Str query, StrBuf *out);

#endif
