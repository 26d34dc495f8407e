// SPDX-License-Identifier: Apache-2.0
//
// What evaluating an expression can do besides giving a value, for the code that decides on which
// rows, and in which order, it is evaluated. Any thread.
#ifndef DBASPOT_SQL_PLAN_EFFECTS_H
#define DBASPOT_SQL_PLAN_EFFECTS_H

#include "sql/plan/plan.h"

/* Even linear work on more bytes than this would stall an event loop. */
#define LOOP_VALUE_BYTES_MAX ((size_t)256 << 10)

static inline bool datum_stalls_loop(const Datum *value)
{
    const StrView *payload = datum_payload(value);

    return payload && payload->len > LOOP_VALUE_BYTES_MAX;
}

/* True if it is undefined for ordinary values, as a cast from text or a division is. Queries guard
   these with conditions; expr_can_fail also counts overflows and every function call. */
bool expr_is_partial(const Expr *expr);
/* True if it calls predict(), which is worth evaluating on as few rows as possible. */
bool expr_runs_model(const Expr *expr);
/* Whether it calls a routine or runs a model. */
bool expr_is_costly(const Expr *expr);
/* CASE WHEN guard THEN value END */
Expr *expr_guarded(Scope *scope, Expr *guard, Expr *value);
/* The type in which both operands of an equality can be hashed; OID_INVALID if there is none. */
Oid equality_hash_type(const OperatorInfo *op);
/* True for an IN subquery whose rows the executor can hash on first use, without a join. */
bool subquery_is_hashable(const Expr *subquery);

/* Evaluates `operand` once per row, then `body`, in which expr_operand stands for that value (the
   innermost, if they nest). Both count as volatile calls, so no rewrite separates them. */
Expr *expr_with_operand(Scope *scope, Expr *operand, Expr *body);
Expr *expr_operand(Scope *scope, const Expr *operand);
bool expr_is_with_operand(const Expr *expr);
bool expr_is_operand(const Expr *expr);

/* False if `test` is false for an element of the array. In it, expr_element stands for that
   element, and is an operand. */
Expr *expr_each_element(Scope *scope, Expr *array, Expr *test);
Expr *expr_element(Scope *scope, SqlType type);
bool expr_is_each_element(const Expr *expr);
/* An array of the same dimensions, with the value of `body` for each element. */
Expr *expr_map_elements(Scope *scope, Expr *array, Expr *body);
bool expr_is_map_elements(const Expr *expr);

/* The value, but NULL for a whole batch of rows if it fails for one of them. */
Expr *expr_unless_failing(Scope *scope, Expr *value);
bool expr_is_unless_failing(const Expr *expr);

#endif
