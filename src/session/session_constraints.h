// SPDX-License-Identifier: Apache-2.0
//
// What foreign keys need of a session: plans for their statements, and checks before a commit. See
// session_constraints.c; one thread at a time.
#ifndef DBASPOT_API_SESSION_CONSTRAINTS_H
#define DBASPOT_API_SESSION_CONSTRAINTS_H

#include "session/session_int.h"

typedef struct InternalPlans InternalPlans;
const StatementPlanner *session_planner(Session *session);
/* Before the session's scope closes: plans have scopes of their own. */
void session_forget_internal_plans(Session *session);
/* Checks wait for the commit: they may take long. */
bool session_has_deferred(const Session *session);
Status session_check_deferred(Session *session);
/* Whether it can do without the leader. */
bool session_sets_constraints_here(const Session *session, const AstSetConstraints *ast);
Status session_set_constraints(Session *session, const AstSetConstraints *ast);

#endif
