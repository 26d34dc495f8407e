// SPDX-License-Identifier: Apache-2.0
//
// Multi-writer tables in a session: the functions, the views, and the upkeep of hints.
// The session's thread, except for the last.
#ifndef DBASPOT_SESSION_SYNC_SYNC_H
#define DBASPOT_SESSION_SYNC_SYNC_H

#include "session/session.h"

struct JournalMeter;

/* store.c: dbaspot_sync() */
Status session_sync_call(Session *session, FuncCall *call, const Datum *arg, Datum *out);

/* conflicts.c: dbaspot_clear_conflicts() and dbaspot.conflicts */
Status conflicts_clear(Session *session, FuncCall *call, const Datum *arg, Datum *out);
Status conflicts_write_view(Session *session, Ctx *ctx, void *writer);

/* sites.c. Keeps the hints from `position` on for the session's role at that site. */
Status sites_note(Session *session, Scope *scope, uint64_t site, Str position);
Status sites_write_view(Session *session, Ctx *ctx, void *writer);
/* Deletes the hints that all sites have, and hints and sites older than the retention. */
Status sites_trim_hints(Ctx *ctx, Scope *scope, Node *node, struct JournalMeter *meter,
                        int64_t retention_us);

#endif
