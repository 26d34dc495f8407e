// SPDX-License-Identifier: Apache-2.0
//
// Optimising a query whose reader is likely to stop early, as SELECT INTO and cursors do. The plan
// still gives all rows, but may avoid a sort at the price of a slower end. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_FIRST_ROWS_H
#define DBASPOT_SQL_OPTIMISE_FIRST_ROWS_H

#include "sql/sql.h"

/* A cursor that is read to its end then takes a few times as long as with a sort. */
#define FIRST_ROWS_OF_CURSOR 100u

/* As sql_optimise. `rows` 0: all are read. */
Status sql_optimise_first(Ctx *ctx, Scope *scope, const BindEnv *env, Storage *storage,
                          uint32_t rows, PlannedStatement *statement);

static inline uint32_t first_rows_of_query(const AstNode *ast)
{
    return ast_is(ast, AST_SELECT) && ((const AstSelect *)ast)->for_cursor ? FIRST_ROWS_OF_CURSOR
                                                                           : 0;
}

#endif
