// SPDX-License-Identifier: Apache-2.0
//
// A pre-order walk over the expressions and queries of a syntax tree. The visitor may change or
// replace nodes, so a tree that is walked for rewriting must be the caller's own copy.
#ifndef DBASPOT_SQL_AST_WALK_H
#define DBASPOT_SQL_AST_WALK_H

#include "sql/ast.h"

/* Gets each node that is not NULL. Returns whether to descend into *node. */
typedef bool (*AstVisitor)(void *arg, AstNode **node);

/* Covers SELECT, INSERT, UPDATE, DELETE and all expressions; other statements are leaves. */
void ast_walk(AstNode **node, AstVisitor visit, void *arg);

/* A copy of all nodes that ast_walk visits, with their locations. REQUIRES: it has no UPDATE. */
AstNode *ast_copy(Scope *scope, const AstNode *node);

/* True for a quoted literal. */
static inline bool ast_is_string(const AstNode *node)
{
    return ast_is(node, AST_CONST) && ((const AstConst *)node)->kind == AST_CONST_STRING;
}

#endif
