// SPDX-License-Identifier: Apache-2.0
//
// What statements.def says of each kind of statement, and the helper for expanding its other
// columns. Any thread.
#ifndef DBASPOT_SQL_STATEMENT_H
#define DBASPOT_SQL_STATEMENT_H

#include "sql/ast.h"
#include "sql/ast_define.h"
#include "sql/ast_partition.h"
#include "sql/ast_routine.h"

/* A case of a switch over statement->kind, which returns an expression over `ast`. */
#define STATEMENT_CASE(kind, structure, value)                      \
    case kind: {                                                    \
        const structure *ast UNUSED = (const structure *)statement; \
        return (value);                                             \
    }

/* A query or a modification, which is bound and planned. */
static inline bool statement_is_planned(AstKind kind)
{
    static const bool is_planned[AST_KIND_COUNT] = {
#define PLANNED(kind, ...) [kind] = true,
#define DDL(...)
#define UTILITY(...)
#define PROTOCOL(...)
#include "sql/statements.def"
    };

    return is_planned[kind];
}

/* Whether it could drop a relation, or change how the rows of one are stored. */
static inline bool statement_may_change_storage(const AstNode *statement)
{
    switch (statement->kind) {
    case AST_ALTER_TABLE:
    case AST_DROP:
    case AST_TRUNCATE:
    case AST_CLUSTER:
    case AST_CREATE_INDEX:
    case AST_REFRESH:
    case AST_CREATE_TABLE_AS:
    case AST_EXPLAIN: return true;
    case AST_CREATE_TABLE: return ((const AstCreateTable *)statement)->or_replace;
    default: return false;
    }
}

#endif
