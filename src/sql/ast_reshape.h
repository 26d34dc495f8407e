// SPDX-License-Identifier: Apache-2.0
//
// The items of FROM whose columns derive from another item's: PIVOT, UNPIVOT and SUMMARIZE. Their
// statement forms are a SELECT * over such an item. Conventions as in ast_node.h.
#ifndef DBASPOT_SQL_AST_RESHAPE_H
#define DBASPOT_SQL_AST_RESHAPE_H

#include "sql/ast_query.h"

typedef enum AstReshapeKind { AST_PIVOT, AST_UNPIVOT, AST_SUMMARIZE } AstReshapeKind;

/* FOR key IN (values) */
typedef struct AstPivotKey {
    AstNode node;
    AstNode *key;   /* PIVOT: an expression. UNPIVOT: the name of the new column of labels */
    AstList values; /* AstTarget. PIVOT: constants. UNPIVOT: columns, or rows of them */
} AstPivotKey;

typedef struct AstReshape {
    AstNode node;
    AstReshapeKind kind;
    AstNode *source; /* an item of FROM */
    /* AstTarget. PIVOT: the aggregates. UNPIVOT: one, the new column of values or a row of them. */
    AstList measures;
    AstList keys;        /* AstPivotKey; UNPIVOT has one */
    AstList group;       /* PIVOT: columns; empty: all that it does not otherwise use */
    bool includes_nulls; /* UNPIVOT */
    AstAlias *alias;
} AstReshape;

#endif
