// SPDX-License-Identifier: Apache-2.0
//
// Runs a DDL statement between the event triggers of its database.
// The session's thread.
#ifndef DBASPOT_SESSION_ROUTINE_EVENT_H
#define DBASPOT_SESSION_ROUTINE_EVENT_H

#include "commands/ddl.h"
#include "session/session_handle.h"

/* As ddl_execute. The triggers are part of the statement, and are undone with it. */
Status event_execute_ddl(Session *session, Scope *scope, DdlEnv *env, const AstNode *statement);

#endif
