// SPDX-License-Identifier: Apache-2.0
//
// Syntax trees of the statements that define types and collations, and of exclusion
// constraints. Plain data in the parse's scope.
#ifndef DBASPOT_SQL_AST_TYPES_H
#define DBASPOT_SQL_AST_TYPES_H

#include "sql/ast_ddl.h"

typedef struct AstCreateEnum {
    AstNode node;
    AstName name;
    AstNames labels;
} AstCreateEnum;

typedef struct AstCreateComposite {
    AstNode node;
    AstName name;
    AstList columns; /* AstColumnDef */
} AstCreateComposite;

typedef struct AstCreateRange {
    AstNode node;
    AstName name;
    AstList options; /* AstOption */
} AstCreateRange;

typedef struct AstCreateCollation {
    AstNode node;
    AstName name;
    AstName from;    /* FROM another collation */
    AstList options; /* AstOption */
    bool if_not_exists;
} AstCreateCollation;

/* An AstConstraint of kind AST_CONSTR_EXCLUSION. */
typedef struct AstExclusion {
    AstConstraint constraint;
    Str method;
    AstList keys; /* AstIndexKey */
    AstNames operators;
    AstNode *where;
} AstExclusion;

#endif
