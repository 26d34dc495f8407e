// SPDX-License-Identifier: Apache-2.0
//
// Syntax tree -> SQL text, in PostgreSQL's words: what a catalog stores of views, defaults and
// CHECKs, and what pg_get_viewdef and the like print. Parsing the text gives the same tree again.
// Callable from any thread.
#ifndef DBASPOT_SQL_DEPARSE_H
#define DBASPOT_SQL_DEPARSE_H

#include "func/quote.h"
#include "sql/ast.h"

/* An expression. */
void sql_deparse_expr(StrBuf *buf, const AstNode *expr);
/* A SELECT, VALUES or set operation, INSERT, UPDATE or DELETE, on one line, no semicolon. */
void sql_deparse_query(StrBuf *buf, const AstNode *query);
/* A SELECT as pg_get_viewdef lays it out: a line for each clause and target, a semicolon last. */
void sql_deparse_view(StrBuf *buf, const AstNode *query);
/* One item of WITH, FROM, GROUP BY, WINDOW, VALUES or ON CONFLICT, or a locking clause. */
void sql_deparse_item(StrBuf *buf, const AstNode *item);
/* A type as PostgreSQL's format_type prints it: "character varying(10)[]". */
void sql_deparse_type(StrBuf *buf, const AstTypeName *type);
/* What follows CONSTRAINT name: "CHECK (a > 0)", "PRIMARY KEY (a, b)" (pg_get_constraintdef). */
void sql_deparse_constraint(StrBuf *buf, const AstConstraint *constraint);

/* Parts shared by expressions and queries: "a DESC NULLS LAST, b"; "(PARTITION BY a ORDER BY b)";
   "a, b" of expressions; "a, b" of identifiers. */
void sql_deparse_sort_keys(StrBuf *buf, const AstList *keys);
void sql_deparse_window(StrBuf *buf, const AstWindowDef *window);
void sql_deparse_exprs(StrBuf *buf, const AstList *exprs);
void sql_deparse_names(StrBuf *buf, const AstNames *names);
void sql_deparse_indirection(StrBuf *buf, const AstList *steps);
/* The clauses SEARCH and CYCLE, each after a blank. */
void sql_deparse_search_cycle(StrBuf *buf, const AstCte *cte);
/* "LEFT JOIN " and so on, but not NATURAL or CROSS. */
const char *sql_join_words(const AstJoin *join);
/* The name in front of a type. */
void sql_deparse_column_name(StrBuf *buf, Str name);
/* An SQL/JSON construct, without FILTER and OVER; and one of its arguments. */
void sql_deparse_json(StrBuf *buf, const AstFuncCall *call);
void sql_deparse_json_format(StrBuf *buf, const AstJsonFormat *format);
/* " WITH (OLD AS o)" after RETURNING, if there are such names. */
void sql_deparse_row_names(StrBuf *buf, const AstRowNames *names);
/* "WHEN NOT MATCHED BY SOURCE" and its siblings. */
const char *sql_merge_match_words(AstMergeMatch match);

/* [catalog.][schema.]name, each quoted where needed. */
void sql_quote_name(StrBuf *buf, const AstName *name);

#endif
