// SPDX-License-Identifier: Apache-2.0
//
// The syntax tree's statements about row-level security, and the catalog changes that
// administration functions make. Conventions as in ast_node.h.
#ifndef DBASPOT_SQL_AST_SECURITY_H
#define DBASPOT_SQL_AST_SECURITY_H

#include "sql/ast_alter.h"

/* CREATE POLICY and ALTER POLICY. */
typedef struct AstPolicy {
    AstNode node;
    bool alters;
    Str name;
    AstTableRef *table;
    char command; /* as in pg_policy.polcmd */
    bool restrictive;
    AstList roles; /* AstRole */
    AstNode *visible, *check;
} AstPolicy;

/* The one AstAdminCall that has a syntax. Its arguments are the role, the provider and the label.
 */
#define AST_SECURITY_LABEL "SECURITY LABEL"

/* A function such as dbaspot.create_tenant() runs it as a nested statement. */
typedef struct AstAdminCall {
    AstNode node;
    const char *function;         /* its name, for the tag and for messages */
    const struct AdminCall *call; /* NULL: AST_SECURITY_LABEL */
    Str args[3];                  /* absent: NULL */
    bool on_schema;               /* AST_SECURITY_LABEL names a schema instead of a role */
    int32_t *result;              /* of a function that returns an integer */
} AstAdminCall;

#endif
