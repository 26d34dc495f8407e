// SPDX-License-Identifier: Apache-2.0
//
// The steps of a statement, in the one order that every path follows: admit, begin, execute, end.
// A kind of statement supplies its plan and its execution as callbacks. Private to this layer; the
// session's thread.
#ifndef DBASPOT_SESSION_RUN_LIFECYCLE_H
#define DBASPOT_SESSION_RUN_LIFECYCLE_H

#include "session/session_int.h"

typedef enum LifecyclePath {
#define PATH(path, ...) path,
#include "session/run/paths.def"
#undef PATH
} LifecyclePath;

typedef struct Lifecycle Lifecycle;

typedef struct LifecycleOps {
    /* Sets `plan` to one for the session's catalog, and `locks` if that plan is cached. It is
       called before each attempt, and again with `is_stale` if the plan no longer suits the catalog
       or the snapshot. NULL: the statement takes its own locks. */
    Status (*plan)(Lifecycle *self, bool is_stale);
    Status (*execute)(Lifecycle *self);
    /* Sends what `execute` has held back, once the statement has passed its checks. May be NULL. */
    Status (*deliver)(Lifecycle *self);
    /* Discards an attempt's output. False: the client has seen some of it. NULL: the statement
       never runs twice. */
    bool (*rewind)(Lifecycle *self);
} LifecycleOps;

typedef enum LifecyclePhase { PHASE_IDLE, PHASE_ADMITTED, PHASE_BEGUN } LifecyclePhase;

struct Lifecycle {
    /* Set by the caller, which zeroes the rest. */
    Session *session;
    LifecyclePath path;
    const AstNode *ast; /* names the statement in errors; REQUIRES: set if it has a plan */
    Run *run;           /* of the client and COPY paths */
    const LifecycleOps *ops;
    void *arg;

    const PlannedStatement *plan;
    LockStamp *locks;         /* may be NULL */
    const Snapshot *snapshot; /* from lifecycle_begin to lifecycle_end */

    LifecyclePhase phase;
    bool is_in_cluster, has_rewound;
    uint32_t drawn_mark; /* inside a routine: what an attempt must take back */
    size_t notices_mark;
    uint64_t random_mark;
    uint64_t remote_writes_mark; /* of remote_transactions_effects */
};

/* Plans the statement and locks its tables, until the plan is current. Then checks that the
   transaction may run it. STATUS_LOCK_WAIT: call it again after the wait. */
Status lifecycle_admit(Lifecycle *self);
/* Takes the snapshot and enters the cluster. If it succeeds, exactly one lifecycle_end follows. */
Status lifecycle_begin(Lifecycle *self);
/* Keeps the statement's work or undoes it, and returns its final outcome. */
Status lifecycle_end(Lifecycle *self, Status st);
/* All steps, repeated after STATUS_RETRY. STATUS_TO_POOL and STATUS_MOVE pass up, and so does
   STATUS_LOCK_WAIT unless the path blocks. */
Status lifecycle_run(Lifecycle *self);

/* Raises the 40001 that replaces STATUS_RETRY for a statement that cannot run again. */
Status lifecycle_refuse_retry(Session *session);
/* A `rewind` for statements that have no output. */
bool lifecycle_rewind_nothing(Lifecycle *self);

/* For PREPARE: locks the plan's tables, and takes the transaction's snapshot if it has only one. */
Status lifecycle_hold_tables(Session *session, const PlannedStatement *plan);
/* Only the locks, for the statements that foreign keys run inside another. STATUS_LOCK_WAIT. */
Status session_lock_tables(Session *session, const PlannedStatement *plan);
/* Blocks until the lock that the transaction has queued for is granted, within lock_timeout. On an
   event loop it leaves the queue and returns STATUS_TO_POOL. */
Status session_wait_for_lock(Session *session, Ctx *ctx);

static inline bool lock_stamp_holds(const LockStamp *stamp, const Txn *txn)
{
    return stamp->txn == txn_id(txn) && stamp->releases == txn_releases(txn);
}

#endif
