// SPDX-License-Identifier: Apache-2.0
//
// Syntax that PostgreSQL lacks passes through its grammar as a carrier: a PostgreSQL construct with
// a mark, a name that no valid text can contain. docs/decisions/0062 explains the design.
// clauses.c writes the carriers, and the converters here turn them into our nodes.
#ifndef DBASPOT_SQL_PARSE_EXTENSION_CARRIER_H
#define DBASPOT_SQL_PARSE_EXTENSION_CARRIER_H

#include "sql/parse/parse_int.h"

/* With the carrier of each, in which M is the mark. */
typedef enum Mark {
    MARK_NONE,
    MARK_TRY_CAST,      /* M(CAST(x AS t)) */
    MARK_IGNORE_NULLS,  /* f(x, M) */
    MARK_RESPECT_NULLS, /* f(x, M) */
    MARK_EXCLUDE,       /* SELECT *, M(a, b) */
    MARK_GROUP_BY_ALL,  /* GROUP BY M */
    MARK_QUALIFY,       /* WINDOW M AS (PARTITION BY condition) */
    MARK_ASOF,          /* a JOIN M CROSS JOIN b ON ... */
    MARK_OR_REPLACE,    /* CREATE TABLE M, where the mark holds the name's first part */
    /* source CROSS JOIN (SELECT measures FROM M, (SELECT key, values), ... GROUP BY columns) */
    MARK_PIVOT,
    MARK_UNPIVOT,
    MARK_UNPIVOT_WITH_NULLS,
    MARK_SUMMARIZE,
} Mark;

/* No UTF-8 text contains this byte. */
#define MARK_FIRST_BYTE '\xff'

/* The mark of a clause that begins at `location`, in the library's current memory context. */
char *carrier_mark(Mark mark, int32_t location, const char *name);

static inline bool carrier_is_mark(const char *name)
{
    return name && name[0] == MARK_FIRST_BYTE;
}

/* PARSE-6: 42601 at the clause, for a mark that no converter has taken. */
void carrier_refuse(Parse *p, const char *mark);

/* Each of these returns NULL if the node is no carrier. */
AstNode *carrier_try_cast(Parse *p, const FuncCall *call);
AstNode *carrier_group_by_all(Parse *p, const Node *item);
AstNode *carrier_reshape(Parse *p, const JoinExpr *join);

/* Each of these converts a carrier if there is one, and returns what remains to be converted. */
const List *carrier_null_treatment(const FuncCall *call, AstFuncCall *out);
const List *carrier_qualify(Parse *p, const List *windows, AstSelect *out);
const Node *carrier_asof(const JoinExpr *join, AstJoin *out);
const RangeVar *carrier_or_replace(const RangeVar *table, bool *or_replace);

/* A SELECT or RETURNING list, in which a star may have EXCLUDE. */
AstList carrier_targets(Parse *p, const List *targets);

#endif
