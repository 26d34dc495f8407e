// SPDX-License-Identifier: Apache-2.0
//
// What sessions do, for pg_stat_activity: each keeps a record of its own up to date, others read
// it. The session's thread changes its record; any thread asks for all.
#ifndef DBASPOT_API_ACTIVITY_H
#define DBASPOT_API_ACTIVITY_H

#include "base/array.h"
#include "base/settings.h"
#include "catalog/system_views.h"
#include "exec/pool.h"
#include "monitor/control.h"
#include "os/clock.h"
#include "os/thread.h"
#include "os/tls.h"
#include "txn/txn.h"

/* From here on, pids are those of sessions that the node opens for users, such as scheduled jobs.
 */
#define ACTIVITY_OWN_PID_MIN 2000000000

/* Of a node. */
typedef struct ActivityList ActivityList;
typedef struct Activity Activity;

typedef enum ActivityState {
    ACTIVITY_IDLE,
    ACTIVITY_ACTIVE,
    ACTIVITY_IN_TRANSACTION,
    ACTIVITY_IN_FAILED_TRANSACTION,
} ActivityState;

/* The session behind a record. What it points to outlives the record. */
typedef struct ActivityOwner {
    const SessionInfo *info;
    Oid database;
    bool is_background;
    const char *tls_version, *tls_cipher; /* NULL without TLS */
    const TlsPeer *tls_peer;
    /* Any thread calls these with info->session. A negative progress is not known. */
    void (*cancel)(void *session);
    double (*progress)(const void *session);
} ActivityOwner;

/* What this layer needs of a node. */
typedef struct MonitoredNode {
    ActivityList *activity;
    const NodeControl *control;
    WorkerPool *pool;
    Storage *storage;
    TxnManager *txns;
    CatalogManager *catalogs;
} MonitoredNode;

/* A session that looks at others or stops them, during one of its statements. */
typedef struct Observer {
    MonitoredNode node;
    Activity *own;
    const SessionInfo *info;
    const Catalog *catalog;
    Oid role;
} Observer;

ActivityList *activity_list_new(void);
void activity_list_free(ActivityList *list);

/* A session's record, from its opening to its end. */
Activity *activity_enter(ActivityList *list, const ActivityOwner *owner, Oid role);
void activity_leave(Activity *activity); /* NULL allowed */
/* The statement that began at info->statement_start_us. */
void activity_run(Activity *activity, Str text);
/* The request is done: the session waits for its client. */
void activity_rest(Activity *activity, ActivityState state, Oid role, const Settings *settings);
/* Its statement waits in the queue of its tenant or resource group. */
void activity_set_queued(Activity *activity, bool is_queued);
/* A transaction has begun, or ended (0, 0). */
void activity_transaction(Activity *activity, uint64_t id, int64_t start_us);

/* Before each statement of a background session that gives way to DROP DATABASE and its like. They
   cancel the statement and wait for its end, however long that takes. Meanwhile this fails with
   E_LOCK_NOT_AVAILABLE, and the caller closes the session. */
Status activity_begin_upkeep(Ctx *ctx, Activity *activity);
/* Says that the session waits for the others to leave `database`; 0: it no longer does. */
void activity_set_vacated(Activity *activity, Oid database);
/* Cancels the statement of a session on this node, or ends the session. False if there is none. */
bool activity_stop(const MonitoredNode *node, int32_t pid, bool terminate);
/* Returns whether any is still there. */
bool activity_cancel_upkeep(ActivityList *list, Oid database);

typedef struct DatabaseUser {
    int32_t pid;
    Oid role;
} DatabaseUser;
typedef ARRAY(DatabaseUser) DatabaseUsers;

/* Appends this node's other sessions in `database`, except those of upkeep. */
void activity_list_users(Scope *scope, const Observer *asks, Oid database, DatabaseUsers *out);
/* Whether the session may see that role's statements. */
bool activity_is_visible(const Observer *asks, Oid role);
/* Whether the transaction is open in the session's database. */
bool activity_has_transaction(const Observer *asks, uint64_t id);
/* The rows of dbaspot.running. */
Status activity_write_running(Ctx *ctx, const Observer *asks, RowWriter *writer);

#endif
