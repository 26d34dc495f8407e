// SPDX-License-Identifier: Apache-2.0
//
// The built-in functions that need the session's transaction, cursors or connection
// (func/server/server.def). Private to this layer.
#ifndef DBASPOT_SESSION_FUNCTIONS_FUNCTIONS_H
#define DBASPOT_SESSION_FUNCTIONS_FUNCTIONS_H

#include "func/variants.h"
#include "session/session_int.h"

/* SessionHooks.call */
Status session_call_function(FuncCall *call, const Datum *arg, Datum *out);

/* The lo_* functions. The session's thread. */
Status large_call(Session *session, FuncCall *call, const Datum *arg, Datum *out);
/* These two read at the running statement's snapshot, on any of its threads. */
Status large_write_view(Session *session, Ctx *ctx, const char *name, void *writer);
Status large_comment(Session *session, Ctx *ctx, Scope *scope, Oid oid, Str *out, bool *is_null);

#endif
