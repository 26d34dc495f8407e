// SPDX-License-Identifier: Apache-2.0
//
// The syntax tree's definitions: MERGE. Conventions as in ast_node.h.
// Included through ast.h.
#ifndef DBASPOT_SQL_AST_MERGE_H
#define DBASPOT_SQL_AST_MERGE_H

#include "sql/ast_query.h"

typedef enum AstMergeAction {
    AST_MERGE_NOTHING,
    AST_MERGE_INSERT,
    AST_MERGE_UPDATE,
    AST_MERGE_DELETE
} AstMergeAction;

typedef enum AstMergeMatch {
    AST_MERGE_MATCHED,
    AST_MERGE_SOURCE_ONLY, /* NOT MATCHED [BY TARGET] */
    AST_MERGE_TARGET_ONLY, /* NOT MATCHED BY SOURCE */
    AST_MERGE_MATCHES
} AstMergeMatch;

typedef struct AstMergeWhen {
    AstNode node;
    AstMergeMatch match;
    AstNode *condition;
    AstMergeAction action;
    AstList targets;      /* AstTarget: INSERT's columns, UPDATE's SET list */
    AstValuesRow *values; /* NULL: DEFAULT VALUES */
    AstOverriding overriding;
} AstMergeWhen;

typedef struct AstMerge {
    AstNode node;
    AstWith *with;
    AstTableRef *table;
    AstNode *source; /* an item of FROM */
    AstNode *condition;
    AstList when; /* AstMergeWhen */
    AstList returning;
    AstRowNames row_names;
} AstMerge;

#endif
