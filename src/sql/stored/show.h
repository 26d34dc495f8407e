// SPDX-License-Identifier: Apache-2.0
//
// Definitions as PostgreSQL's pg_get_expr and pg_get_viewdef print them. Schema tools compare these
// texts, so implicit casts, parentheses and line breaks matter.
#ifndef DBASPOT_SQL_STORED_SHOW_H
#define DBASPOT_SQL_STORED_SHOW_H

#include "base/map.h"
#include "sql/sql.h"

/* An expression over `table` (may be NULL). Text that is no expression is returned as it is. */
Str show_expr(Scope *scope, const BindEnv *env, const Table *table, Str sql, bool pretty);
Str show_query(Scope *scope, const BindEnv *env, Str sql, bool pretty);
/* A statement of a BEGIN ATOMIC body. REQUIRES: stored_is_statement. */
Str show_statement(Scope *scope, const BindEnv *env, const AstNode *statement);
/* The value of a RETURN, which is parsed as a SELECT. */
Str show_returned(Scope *scope, const BindEnv *env, const AstNode *statement);
/* A condition over `table` that may hold subqueries. */
Str show_condition(Scope *scope, const BindEnv *env, const Table *table, Str sql, bool pretty);
/* Whether a user's routine or operator has the name of one that the tree calls, other than by oid.
 */
bool show_has_overloads(Scope *scope, const Catalog *catalog, AstNode *tree);

/* The rest is private to sql/stored. Printing consumes the tree. */
typedef struct ShowStyle {
    Scope *scope;
    bool pretty; /* only the parentheses that precedence needs */
    int indent;
    bool is_expression; /* so every query in it is a subquery */
} ShowStyle;

Str show_print_expr(ShowStyle style, AstNode *expr);
Str show_print_query(ShowStyle style, AstNode *query);
/* The columns that an INSERT without a column list fills, and the expansion of stars. REQUIRES: the
   tree was just bound with `trace`; `objects` maps the address of each AstName to its Object. */
struct BindTrace;
void show_complete_statement(Scope *scope, const struct BindTrace *trace, const U64Map *objects,
                             AstNode **statement);
/* Replaces the expressions below `node` by their printed text, for the plain deparser. */
void show_print_children(ShowStyle style, AstNode *node);
/* REQUIRES: columns are qualified, and no node is shared. */
void show_unique_aliases(Scope *scope, AstNode **query);
/* Whether a table in FROM has a list of aliases for its columns. */
bool show_has_column_lists(AstNode *tree);
/* Rewrites such lists so that they hold after a dump. REQUIRES: as for show_unique_aliases. */
void show_inherited_by_name(Scope *scope, const Catalog *catalog, const U64Map *objects,
                            AstNode **tree);
StrBuf *show_buffer(ShowStyle style);
void show_line(StrBuf *out, int indent, const char *words);
/* Appends text that may start with a line break. */
void show_append(StrBuf *out, Str text);

/* In place of a cast's location: PostgreSQL calls no function for it, and so gives it parentheses
   wherever its operand has them. */
#define SHOW_PLAIN_CAST  (-2)
/* Likewise: such a cast lies unseen below the one that applies a type modifier. */
#define SHOW_HIDDEN_CAST (-3)

#endif
