// SPDX-License-Identifier: Apache-2.0
//
// A statement of a PL/pgSQL routine reads its date and time literals when it first runs in a
// session, until a table that it uses changes. Its plan may be made again, also on another node, so
// the session remembers the settings and the time of that first reading. The session's thread.
#ifndef DBASPOT_SESSION_NESTED_LITERALS_H
#define DBASPOT_SESSION_NESTED_LITERALS_H

#include "base/bytes.h"
#include "session/nested/nested.h"

/* sql_bind_to_run for such a statement; any other is bound with the present settings.
 *follows_session: the plan has such literals, and is right only for the present settings. */
Status literals_bind(Session *session, Scope *scope, BindEnv *env, const NestedQuery *query,
                     PlannedStatement *out, bool *follows_session);

/* For the session's state between nodes. */
bool literals_are_remembered(const Session *session);
void literals_export(const Session *session, StrBuf *out);
void literals_import(Session *session, ByteReader *reader);

#endif
