// SPDX-License-Identifier: Apache-2.0
//
// The syntax tree of a constraint of a column, table or domain. It is plain data, which any thread
// may read.
#ifndef DBASPOT_SQL_AST_CONSTRAINT_H
#define DBASPOT_SQL_AST_CONSTRAINT_H

#include "sql/ast_query.h"

typedef enum AstConstraintKind {
    AST_CONSTR_NULL, /* the word NULL: nullable, on purpose */
    AST_CONSTR_NOT_NULL,
    AST_CONSTR_DEFAULT,
    AST_CONSTR_IDENTITY,  /* generated_always, options of the sequence */
    AST_CONSTR_GENERATED, /* GENERATED ALWAYS AS (expr), STORED or VIRTUAL */
    AST_CONSTR_CHECK,
    AST_CONSTR_PRIMARY_KEY,
    AST_CONSTR_UNIQUE,
    AST_CONSTR_FOREIGN_KEY,
    AST_CONSTR_EXCLUSION /* the node is an AstExclusion */
} AstConstraintKind;

/* A column's or a table's constraint; a column's PRIMARY KEY, UNIQUE, REFERENCES has no columns. */
typedef struct AstConstraint {
    AstNode node;
    AstConstraintKind kind;
    Str name;      /* CONSTRAINT name; may be absent */
    AstNode *expr; /* DEFAULT, GENERATED, CHECK */
    bool deferrable;
    bool initially_deferred;
    bool no_inherit;
    bool not_valid;
    bool generated_always;   /* identity: ALWAYS, else BY DEFAULT */
    bool nulls_not_distinct; /* UNIQUE */
    AstList options;         /* AstOption: of the identity's sequence, or WITH (...) of the index */
    AstNames columns;        /* key, or referencing columns */
    AstNames including;
    Str using_index; /* PRIMARY KEY USING INDEX name */
    Str tablespace;
    AstTableRef *references; /* FOREIGN KEY */
    AstNames ref_columns;
    char match;     /* 'f' full, 'p' partial, 's' simple */
    char on_update; /* 'a' no action, 'r' restrict, 'c' cascade, 'n' set null, 'd' set default */
    char on_delete;
    AstNames on_delete_columns; /* SET NULL (a, b) */
    bool not_enforced;
    bool is_virtual; /* GENERATED */
    bool has_period; /* the last of `columns` is WITHOUT OVERLAPS, or follows PERIOD */
    bool ref_has_period;
    bool alters_timing, alters_enforcement; /* ALTER CONSTRAINT */
} AstConstraint;

#endif
