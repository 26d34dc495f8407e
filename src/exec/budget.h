// SPDX-License-Identifier: Apache-2.0
//
// A statement that is only estimated to be cheap starts on the event loop with a budget of work,
// and holds its rows back. If the budget runs out, it restarts on the worker pool. Work is counted,
// not timed, so that a statement behaves the same on every run. An attempt (enough.c) has a budget
// too, and gives way to another plan. One thread.
#ifndef DBASPOT_EXEC_BUDGET_H
#define DBASPOT_EXEC_BUDGET_H

#include "exec/exec.h"

/* In rows that pass an operator; about two milliseconds in all. */
#define BUDGET_OF_LOOP      200000
#define BUDGET_OF_LOOKUP    50 /* also of starting a batch */
#define BUDGET_OF_POSTING   3
/* Functions have a budget of their own, in the units of ctx_charge. */
#define BUDGET_OF_FUNCTIONS 2000000

/* Also checks for cancellation. */
static inline Status budget_spend(Ctx *ctx, int64_t *budget, uint64_t work)
{
    if (budget) {
        *budget -= (int64_t)work;
        if (*budget < 0)
            return STATUS_TO_POOL;
    }
    return ctx_check_cancel(ctx);
}

#endif
