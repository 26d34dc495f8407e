// SPDX-License-Identifier: Apache-2.0
//
// Custom plans. A prepared statement has one plan for all parameter values. If that plan is
// expensive, the statement is also planned with the values of one run, which can match a partial
// index, drop an optional filter or reveal a narrow range. The session's thread.
#ifndef DBASPOT_SESSION_CUSTOM_PLAN_H
#define DBASPOT_SESSION_CUSTOM_PLAN_H

#include "session/session_int.h"

/* Sets run->plan and run->has_plan if a custom plan is clearly cheaper than the prepared one.
   Fails only with STATUS_TO_POOL. */
Status custom_plan_try(Session *session, Run *run);

#endif
