// SPDX-License-Identifier: Apache-2.0
//
// Plans a prepared statement with the values of one run, where sql/plan/custom_plan.h expects a
// gain. The session's thread.
#ifndef DBASPOT_SESSION_CUSTOM_PLAN_H
#define DBASPOT_SESSION_CUSTOM_PLAN_H

#include "session/session_int.h"

/* Whether the statement's own plan may be an outline (sql/plan/partition_survey.h). */
bool custom_plan_may_outline(const Session *session, const Prepared *prepared);
/* Sets run->plan and run->has_plan, unless the run only fetches a portal's rows.
   REQUIRES: the run has no plan, and the statement's own is an outline. */
Status custom_plan_replace_outline(Session *session, Run *run);

/* Sets run->plan and run->has_plan if a custom plan is clearly cheaper than the prepared one.
   Fails only with STATUS_TO_POOL. */
Status custom_plan_try(Session *session, Run *run);

/* A client that asks for no more rows at a time may well stop early. */
#define PORTAL_FEW_ROWS_MAX 1000u

/* A plan that outlives the run, for its portal. The caller frees it, also after a failure. */
Status custom_plan_for_portal(Session *session, const Run *run, PlannedStatement *out);

#endif
