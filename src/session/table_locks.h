// SPDX-License-Identifier: Apache-2.0
//
// The table locks of statements that have no plan and change no definition: LOCK TABLE, VACUUM and
// ANALYZE. The statement's thread.
#ifndef DBASPOT_SESSION_TABLE_LOCKS_H
#define DBASPOT_SESSION_TABLE_LOCKS_H

#include "session/session_int.h"

/* Locks the relation, its partitions unless `only`, and the relations that a view reads.
   STATUS_LOCK_WAIT: the statement runs again. STATUS_RETRY: so it does now, for the catalog has
   changed. */
Status table_locks_take(Session *session, const Object *relation, const AstLock *ast, bool only);
struct SystemView;
/* Only LOCK TABLE takes such a lock, so it delays neither the catalog's readers nor DDL. */
Status table_locks_take_catalog(Session *session, const struct SystemView *catalog,
                                const AstLock *ast);

typedef struct MaintenanceLock {
    Oid table;
    const char *name; /* as the statement names it; NULL: it is skipped without a warning */
    const char *verb;
    bool skips_locked;
} MaintenanceLock;

/* Takes SHARE UPDATE EXCLUSIVE, waiting in place. *is_locked false: the table is busy or gone. */
Status table_locks_maintain(Session *session, const MaintenanceLock *request, bool *is_locked);

/* An automatic ANALYZE calls this before it takes its snapshot. */
Status table_locks_announce_analysis(Session *session);
/* An older snapshot keeps VACUUM from moving newer rows. This waits for that of an automatic
   ANALYZE, which has a low priority and may take long, and briefly for all others. */
Status table_locks_await_background(Session *session);

#endif
