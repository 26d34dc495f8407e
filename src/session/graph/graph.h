// SPDX-License-Identifier: Apache-2.0
//
// The graph functions that run in the session (func/graph/graph.def). They read and write with
// nested statements, so privileges, policies, locks and triggers apply as to any other statement.
#ifndef DBASPOT_SESSION_GRAPH_GRAPH_H
#define DBASPOT_SESSION_GRAPH_GRAPH_H

#include "session/session_int.h"

/* SessionHooks.call. A set function leaves its GraphRows in call->state. */
Status graph_call(Session *session, FuncCall *call, const Datum *arg, Datum *out);
/* Releases what the traversals of the innermost active statement hold. */
void graph_end_statement(Session *session);

#endif
