// SPDX-License-Identifier: Apache-2.0
//
// PIVOT, UNPIVOT and SUMMARIZE are defined by ordinary queries, which depend on the columns of
// their source. These functions build such a query as a syntax tree. Like the parser's converters
// they have a sticky status: after a failure they return what they have. One thread.
#ifndef DBASPOT_SQL_BIND_ANALYTIC_RESHAPE_H
#define DBASPOT_SQL_BIND_ANALYTIC_RESHAPE_H

#include "sql/ast_walk.h"
#include "sql/bind/analytic/analytic.h"

/* Of the keys of PIVOT, and of the fields of a row in either clause. Each adds a level to the tree.
 */
#define RESHAPE_KEYS_MAX 16

typedef ARRAY(AstNode *) AstNodes;

typedef struct Reshaping {
    Binder *b;
    const AstReshape *ast;
    Level *source_level;     /* in which the source has been bound, only to learn its columns */
    const RangeItem *source; /* has all of them */
    bool *is_used;           /* by column: the clause consumes it */
    AstNodes targets;
    AstSelect *query; /* its FROM is the source at first */
    Status status;
} Reshaping;

void reshape_fail(Reshaping *r, int32_t location, Status status, const char *format, ...)
    PRINTF_LIKE(4, 5);
/* A reference to a column of the source. */
AstNode *reshape_column(Reshaping *r, uint32_t at);
/* A copy of the tree. All copies count against BIND_REPEATED_MAX. */
AstNode *reshape_copy(Reshaping *r, const AstNode *node);
/* The expression `sql`, with a copy of `first` for each $1 and of `second` for each $2. */
AstNode *reshape_template(Reshaping *r, const char *sql, const AstNode *first,
                          const AstNode *second);
AstNode *reshape_text(Reshaping *r, Str text);
/* The fields of a row constructor; otherwise the one node. */
AstList reshape_fields(Reshaping *r, AstNode *const *node);
/* "a_b", or only the second part if the first is absent. */
Str reshape_join_labels(Reshaping *r, Str first, Str second);
/* Sets is_used for the columns that the expression names, and returns the first one's name. */
Str reshape_use(Reshaping *r, AstNode *expr);
/* `name` may be absent. */
void reshape_add_target(Reshaping *r, AstNode *value, Str name);
void reshape_add_unused_columns(Reshaping *r);

/* Each sets the targets and the other clauses of the query. */
void reshape_pivot(Reshaping *r);
void reshape_unpivot(Reshaping *r);
void reshape_summarize(Reshaping *r);

#endif
