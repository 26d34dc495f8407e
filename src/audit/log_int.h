// SPDX-License-Identifier: Apache-2.0
//
// The open log, for log.c and trail.c. Locks are taken in the order trails_mutex, a trail's mutex,
// the log's mutex.
#ifndef DBASPOT_AUDIT_LOG_INT_H
#define DBASPOT_AUDIT_LOG_INT_H

#include "audit/chain.h"
#include "audit/log.h"
#include "os/thread.h"

struct AuditLog {
    Scope *scope;
    AuditLogOptions options;
    AuditChain *chain; /* the writer's */
    Thread writer;
    _Atomic bool has_failed;
    _Atomic int64_t writing_since_ns; /* 0: no write is under way */

    Mutex mutex; /* guards the rest, up to the trails */
    Condition work, progress;
    AuditBatch pending;
    uint64_t added_count; /* the number of the last entry, which is its ticket */
    AuditCheckpoint last;
    uint64_t failures_count, dropped_count;
    char *error;
    bool is_urgent, is_stopping;

    Mutex trails_mutex;
    struct AuditTrail *trails;
};

/* On the writer's thread: adds entries for transactions that have been open for long. */
void audit_trails_report(AuditLog *log, int64_t now_us);

#endif
