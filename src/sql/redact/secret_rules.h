// SPDX-License-Identifier: Apache-2.0
//
// The rules that find secrets and embedded code in a parse tree. For secret_marks.c.
// Each rule looks at one node, so they hold in every kind of statement.
#ifndef DBASPOT_SQL_REDACT_SECRET_RULES_H
#define DBASPOT_SQL_REDACT_SECRET_RULES_H

#include "sql/ast.h"
#include "sql/redact/secrets.h"

typedef struct SecretRules {
    Scope *scope;
    const RedactOptions *options;
    U64Map *by_location; /* of a constant -> Mark */
    StrMap *by_value;    /* the same for strings that have no location in the tree */
    U64Map *hidden;      /* nodes whose strings are all marked, so that none is walked twice */
    U64Map *open_ended;  /* concatenations -> whether a secret may follow them */
} SecretRules;

SecretRules secret_rules_new(Scope *scope, const RedactOptions *options);
/* Applies the rule for the node's kind. It does not visit the children. */
void secret_rules_apply(SecretRules *self, AstNode *node);
void secret_rules_use_result(SecretRules *self, AstNode *statement, ResultUse use);

#endif
