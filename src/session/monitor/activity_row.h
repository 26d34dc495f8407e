// SPDX-License-Identifier: Apache-2.0
//
// The rows of one node's sessions, before privileges are applied.
// For the files of this folder; any thread.
#ifndef DBASPOT_SESSION_MONITOR_ACTIVITY_ROW_H
#define DBASPOT_SESSION_MONITOR_ACTIVITY_ROW_H

#include "session/monitor/activity.h"

/* The columns of pg_stat_get_activity. */
enum {
    COLUMN_DATABASE,
    COLUMN_PID,
    COLUMN_ROLE,
    COLUMN_APPLICATION,
    COLUMN_STATE,
    COLUMN_QUERY,
    COLUMN_WAIT_TYPE,
    COLUMN_WAIT_EVENT,
    COLUMN_TRANSACTION_START,
    COLUMN_QUERY_START,
    COLUMN_START,
    COLUMN_CHANGE,
    COLUMN_ADDRESS,
    COLUMN_HOST,
    COLUMN_PORT,
    COLUMN_TRANSACTION,
    COLUMN_OLDEST,
    COLUMN_TYPE,
    COLUMN_SSL,
    COLUMN_SSL_VERSION,
    COLUMN_SSL_CIPHER,
    COLUMN_SSL_BITS,
    COLUMN_SSL_SUBJECT,
    COLUMN_SSL_SERIAL, /* text, until cluster_activity_rows returns it */
    COLUMN_SSL_ISSUER,
    COLUMNS_COUNT = 30,
};

/* Of one session, or of all if `pid` is NULL. */
Datum *activity_list_rows(Scope *scope, ActivityList *list, const Datum *pid, uint32_t *count);
/* Members of a session's role may stop it, but only superusers a superuser's. Role 0 passes. */
Status activity_may_stop_role(Ctx *ctx, Session *asks, Oid role, bool terminate);

#endif
