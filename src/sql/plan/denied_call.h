// SPDX-License-Identifier: Apache-2.0
//
// A view's call of a function that the user may not execute. As in PostgreSQL, the statement fails
// only if it needs the call's value, so the view's other columns can be read. Any thread.
#ifndef DBASPOT_SQL_PLAN_DENIED_CALL_H
#define DBASPOT_SQL_PLAN_DENIED_CALL_H

#include "sql/plan/routine_call.h"

/* Raises 42501. */
Status denied_call_raise(Ctx *ctx, const Routine *routine);
/* The call then raises that error instead of running the routine. */
void denied_call_mark(RoutineCall *call);
bool denied_calls_exist(Plan *plan);
/* Fails if a bound plan returns or stores a value of such a call. Optimisation would hide this
   where it finds that there are no rows. */
Status denied_calls_check_output(Ctx *ctx, Scope *scope, const Plan *plan);
/* Fails if the plan or a subquery has such a call, even if no row would reach it. */
Status denied_calls_check(Ctx *ctx, Plan *plan);

#endif
