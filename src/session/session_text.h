// SPDX-License-Identifier: Apache-2.0
//
// SHOW's and EXPLAIN's results, and the plans of slow statements. Private to this room; the
// session's thread.
#ifndef DBASPOT_API_SESSION_TEXT_H
#define DBASPOT_API_SESSION_TEXT_H

#include "session/session_int.h"

/* One row of one text column, as SHOW and EXPLAIN give. */
Status session_send_text(Session *session, const char *column, const Str *lines, uint32_t count);
Status session_explain(Session *session, Run *run);
/* Runs CREATE TABLE AS for EXPLAIN ANALYZE. *plan is that of its query, or NULL if that did not
 * run. It and the counters lie in run->scope. */
Status session_run_counted_ddl(Session *session, Run *run, const Plan **plan,
                               ExecCounters *counters);
/* For a statement that may turn out to be slow; NULL: nobody asks for its plan. */
ExecCounters *session_count_plan(Session *session, const PlannedStatement *statement);
/* It has run: keeps its plan for the log if it was slow. */
void session_keep_plan(Session *session, const PlannedStatement *statement,
                       const ExecCounters *counters);
/* The columns that SHOW and EXPLAIN will give, for Describe. */
Status session_describe_utility(Session *session, Prepared *prepared);
/* EXECUTE and FETCH give the columns of what they name now, if it exists; others, their own. */
const PlannedStatement *session_describe_named(Session *session, const Prepared *prepared);
Status session_show_all(Session *session);

#endif
