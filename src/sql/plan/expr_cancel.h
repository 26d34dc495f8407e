// SPDX-License-Identifier: Apache-2.0
//
// Rewriting an expression that may have millions of nodes, so that a cancel need not wait for it.
// The code is in expr.c. Any thread.
#ifndef DBASPOT_SQL_PLAN_EXPR_CANCEL_H
#define DBASPOT_SQL_PLAN_EXPR_CANCEL_H

#include "sql/plan/expr.h"

/* Like expr_rewrite. After a cancel it raises the error, and the result is partly the original:
   the caller must fail before the plan is used. `ctx` may be NULL. */
Expr *expr_rewrite_unless_cancelled(Ctx *ctx, Scope *scope, const Expr *expr,
                                    Expr *(*rewrite)(void *arg, Expr *expr), void *arg);

#endif
