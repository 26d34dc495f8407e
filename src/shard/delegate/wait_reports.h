// SPDX-License-Identifier: Apache-2.0
//
// Tells the home leader about a follower's waits for row locks, for deadlock detection and
// pg_blocking_pids. One thread sends all of them in one call, so a waiter never waits for the
// leader, and the number of calls does not grow with the number of waiters. Thread-safe.
#ifndef DBASPOT_SHARD_DELEGATE_WAIT_REPORTS_H
#define DBASPOT_SHARD_DELEGATE_WAIT_REPORTS_H

#include "shard/coord/coordinator.h"

typedef struct WaitReports WaitReports;

/* Zeros to begin with. It must stay in place from its first post until it is withdrawn. */
typedef struct WaitReport {
    struct WaitReport *next;
    uint64_t number; /* 0: it is not posted */
    RemoteWait wait;
    bool is_unsent;
    _Atomic bool is_victim;
    StrBuf cycle; /* describes the deadlock of a victim */
} WaitReport;

WaitReports *wait_reports_new(Coordinator *coordinator);
void wait_reports_stop(WaitReports *self);
/* Adds or updates the report with the pid, set, blockers and asked_ns of `wait`. E_DEADLOCK if the
   leader has chosen it as a victim since the last post. */
Status wait_reports_post(Ctx *ctx, WaitReports *self, WaitReport *report, const RemoteWait *wait);
/* May be repeated. */
void wait_reports_withdraw(WaitReports *self, WaitReport *report);

#endif
