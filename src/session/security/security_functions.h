// SPDX-License-Identifier: Apache-2.0
//
// The functions of func/server/server.def that read attributes or administer access.
// Private to this layer.
#ifndef DBASPOT_SESSION_SECURITY_SECURITY_FUNCTIONS_H
#define DBASPOT_SESSION_SECURITY_SECURITY_FUNCTIONS_H

#include "session/session_int.h"

/* These two run on any thread of the statement. */
Status security_user_attribute(const Session *session, FuncCall *call, const Datum *arg,
                               Datum *out);
Status security_request_attribute(const Session *session, FuncCall *call, const Datum *arg,
                                  Datum *out);
/* These run nested statements, on the session's thread. */
Status security_admin_call(Session *session, FuncCall *call, const Datum *arg, Datum *out);
Status security_grant_schema(Session *session, FuncCall *call, const Datum *arg);

#endif
