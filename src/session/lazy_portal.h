// SPDX-License-Identifier: Apache-2.0
//
// Portals whose effects must not run ahead of FETCH. The plan is split in two. Its base reads the
// tables when the portal is opened, so later changes stay invisible. Its tail (row locks, and the
// projections and filters with volatile or partial expressions) runs on the stored base rows as
// they are fetched. One thread at a time.
#ifndef DBASPOT_SESSION_LAZY_PORTAL_H
#define DBASPOT_SESSION_LAZY_PORTAL_H

#include "session/session_int.h"

/* An empty store for a portal's rows, which spills beyond work_mem. */
ResultStore *session_result_store(Session *session, Scope *scope);
/* Sets portal->lazy and runs the base if the plan has such a tail; else does nothing. */
Status lazy_portal_open(Session *session, Run *run, Portal *portal);
/* Runs the tail until portal->rows has `wanted` rows, or all. Does nothing for other portals. After
   STATUS_LOCK_WAIT it can be called again. */
Status lazy_portal_fill(Session *session, Run *run, Portal *portal, uint64_t wanted);

#endif
