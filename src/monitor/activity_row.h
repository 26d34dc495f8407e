// SPDX-License-Identifier: Apache-2.0
//
// The rows of one node's sessions, before privileges are applied.
// Any thread.
#ifndef DBASPOT_MONITOR_ACTIVITY_ROW_H
#define DBASPOT_MONITOR_ACTIVITY_ROW_H

#include "monitor/activity.h"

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
Datum *activity_list_rows(Scope *scope, const MonitoredNode *node, const Datum *pid,
                          uint32_t *count);
/* What a session may see or stop depends on its token. A live query that its subscribers share has
   none, so it fails with E_ORIGIN_IS_SHARED, and then runs again for each of them. */
Status activity_check_origin(Ctx *ctx, const Observer *asks);
/* Whether the session may see the statement and the client of that one. */
bool activity_shows_session(const Observer *asks, int32_t pid, Oid role);
/* Members of a session's role may stop it, unless they came with an identity provider's token. Only
   superusers may stop a superuser's. Role 0 passes. */
Status activity_may_stop_role(Ctx *ctx, const Observer *asks, Oid role, bool terminate);

#endif
