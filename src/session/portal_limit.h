// SPDX-License-Identifier: Apache-2.0
//
// LIMIT, OFFSET and WITH TIES for a portal whose plan runs once per FETCH, so that the counts must
// outlive the executor. One thread at a time.
#ifndef DBASPOT_SESSION_PORTAL_LIMIT_H
#define DBASPOT_SESSION_PORTAL_LIMIT_H

#include "exec/exec.h"

typedef struct PortalLimit {
    Scope *scope;
    const Plan *top;   /* selects the result's columns from the limit's */
    const Plan *limit; /* NULL: the portal has none */
    uint64_t skip, left;
    Datum *last_keys; /* of the last row within the limit, while ties may follow */
} PortalLimit;

/* The LIMIT that ends the plan, below projections that only select columns; else NULL. */
Plan *portal_limit_find(Plan *top);
/* Evaluates the counts. REQUIRES: scope, top and limit are set. */
Status portal_limit_start(Ctx *ctx, PortalLimit *self, const ExecEnv *env);
/* How many input rows can be computed without exceeding `wanted` result rows; 0 at the end. */
uint64_t portal_limit_input(const PortalLimit *self, uint64_t wanted);
/* The result rows among the limit's next input rows. */
void portal_limit_apply(PortalLimit *self, Scope *scope, const Batch *in, Batch *out);

#endif
