// SPDX-License-Identifier: Apache-2.0
//
// What sessions do, for pg_stat_activity: each keeps a record of its own up to date, others read
// it. Private to this room. The session's thread changes its record; any thread asks for all.
#ifndef DBASPOT_API_ACTIVITY_H
#define DBASPOT_API_ACTIVITY_H

#include "catalog/catalog.h"
#include "catalog/object.h"
#include "os/clock.h"
#include "os/thread.h"

/* 2000-01-01, where timestamps begin, in microseconds since 1970. */
typedef struct Session Session;
/* Of a node. */
typedef struct ActivityList ActivityList;
typedef struct Activity Activity;

ActivityList *activity_list_new(void);
void activity_list_free(ActivityList *list);

/* Session->activity, from its opening to its end. */
void activity_enter(Session *session);
void activity_leave(Session *session);
/* The statement that began at info.statement_start_us. */
void activity_run(Session *session, Str text);
/* The request is done: the session waits for its client. */
void activity_rest(Session *session);
/* A transaction has begun, or ended (0, 0). */
void activity_transaction(Session *session, uint64_t id, int64_t start_us);

/* Before each statement of a background session that gives way to DROP DATABASE and its like. They
   cancel the statement and wait for its end, however long that takes. Meanwhile this fails with
   E_LOCK_NOT_AVAILABLE, and the caller closes the session. */
Status activity_begin_upkeep(Ctx *ctx, Session *session);
/* DdlHooks.vacate_database. */
Status activity_vacate_database(void *session, const Object *database, bool force);
/* Whether the session may see that role's statements. */
bool activity_is_visible(const Session *asks, Oid role);
/* Whether the transaction is open in the session's database. */
bool activity_has_transaction(const Session *asks, uint64_t id);

#endif
