// SPDX-License-Identifier: Apache-2.0
//
// What the files of this feature share: the node's state, a run of a job, and the statements on
// the extension's tables. Times are timestamptz values unless a comment says otherwise.
#ifndef DBASPOT_FEATURES_CRON_CRON_INT_H
#define DBASPOT_FEATURES_CRON_CRON_INT_H

#include "features/cron/cron.h"
#include "session/own_session.h"

#define DECLARATIONS "features/cron/cron.def"
#include "catalog/declare/prototypes.def"

#define CRON_EXTENSION "pg_cron"

/* What the scheduler tells other threads. */
typedef struct NodeCron {
    _Atomic int64_t next_run;     /* of any job; INT64_MAX: none */
    _Atomic Timestamp scanned_ts; /* next_run reflects the commits up to this one; 0: none yet */
    _Atomic bool is_busy;         /* a run has been claimed, and its end is not recorded yet */
} NodeCron;

static inline NodeCron *node_cron(const Node *node)
{
    return node_feature(node, &cron_feature);
}

/* An active row of cron.job, with its row of cron.job_state. */
typedef struct CronJob {
    int64_t id;
    Str schedule, command, database, user, host;
    bool is_planned; /* it has a state, for this schedule and time zone */
    bool is_waiting; /* that state has a time; else the job is of @reboot, and has run */
    int64_t next_run;
} CronJob;
typedef ARRAY(CronJob) CronJobs;

/* One run, on a thread of its own. */
typedef struct CronRun {
    Scope *scope; /* holds this struct */
    Node *node;
    Oid home; /* the database whose table has the job */
    CronJob job;
    int64_t id; /* in cron.job_run_details; 0: it is not recorded */
    int32_t pid;
    const char *refusal; /* why it must fail without running; may be NULL */
    bool is_unscheduled; /* it is to be cancelled; only the scheduler uses this */
    Thread thread;
    Event ended;
    Mutex mutex;      /* guards changes of `session` */
    Session *session; /* while the command runs */
    /* These are set when it has ended. */
    bool has_succeeded;
    StrBuf message;
    int64_t end_time;
} CronRun;

/* scheduler.c */

Status scheduler_start(Job *job);
Status scheduler_finish(Job *job, bool saves);
/* Whether any database has the extension. Any thread. */
bool scheduler_has_databases(Node *node);

/* run.c. The scheduler's thread calls these. */

CronRun *run_new(Node *node, Oid home, const CronJob *job, int32_t pid);
/* If there is no thread for it, the run ends as a failure. */
void run_start(CronRun *run);
/* Enforces its timeouts, and a cancellation. Returns whether it has ended. */
bool run_supervise(CronRun *run);
/* Cancels it if it is still running, and waits for its end. */
void run_stop(CronRun *run);
void run_free(CronRun *run);

/* tables.c. A superuser's session in a database that has the extension. */

typedef struct CronTables {
    Ctx *ctx;
    Scope *scope;
    OwnSession own;
    Str zone;            /* cron.timezone */
    ARRAY(Datum) values; /* of the last statement's result, row by row */
} CronTables;

/* The caller sets ctx, scope and zone. It calls tables_close after a failure too. */
Status tables_open(CronTables *self, Node *node, const Catalog *catalog);
void tables_close(CronTables *self);
/* Fails the runs that an earlier leader has left, and makes the jobs of @reboot due. */
Status tables_recover(CronTables *self);
/* The active jobs, longest overdue first. Forgets the state of all others. */
Status tables_read_jobs(CronTables *self, CronJobs *out);
/* Stores when a new or changed job is due. */
Status tables_plan(CronTables *self, const CronJob *job);
/* Commits the job's next time together with the start of the run, unless another node has done so.
   `next` is the job with that time. */
Status tables_claim(CronTables *self, CronRun *claimed, const CronJob *next, bool logs,
                    bool *is_claimed);
Status tables_record_end(CronTables *self, CronRun *ended);

#endif
