// SPDX-License-Identifier: Apache-2.0
//
// Tests rows against a legal hold whose condition depends on settings, for its trigger and for
// dbaspot_is_held. The session's thread.
#ifndef DBASPOT_SESSION_ROUTINE_HOLD_H
#define DBASPOT_SESSION_ROUTINE_HOLD_H

#include "session/session.h"
#include "sql/plan/routine_call.h"

/* `row` has the columns of the hold's table. */
Status session_test_hold(Session *session, HoldTest *test, const Datum *row, bool *out);

#endif
