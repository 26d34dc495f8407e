// SPDX-License-Identifier: Apache-2.0
//
// Begins and ends the statements of a transaction, and repeats those that must run again. A path
// differs from the others only in its row of paths.def. See lifecycle.h.
#include "session/run/lifecycle.h"

#include "foreign/remote.h"
#include "os/thread.h"
#include "session/route/delegation.h"
#include "session/session_concurrency.h"
#include "sql/plan/validity.h"
#include "txn/drawn.h"
#include "txn/remote.h"
#include "txn/undo.h"

typedef struct PathInfo {
    Status (*enter)(const Lifecycle *self);
    enum { WAIT_RETURNS, WAIT_BLOCKS } lock_wait;
    enum { READS_NEWEST, MAY_READ_DURABLE } snapshot;
} PathInfo;

static Status enter_client(const Lifecycle *self)
{
    return delegation_begin(self->session, self->run, self->plan);
}

static Status enter_explain(const Lifecycle *self)
{
    return delegation_begin(self->session, NULL, self->plan);
}

static Status enter_routine(const Lifecycle *self)
{
    return delegation_begin_nested(self->session, self->plan);
}

static Status enter_copy(const Lifecycle *self)
{
    return delegation_begin_copy(self->session, self->plan, self->run->copy_in);
}

static Status enter_checks(const Lifecycle *self)
{
    return delegation_begin_checks(self->session);
}

static const PathInfo paths[] = {
#define PATH(path, ...) [path] = {__VA_ARGS__},
#include "session/run/paths.def"
#undef PATH
};

bool lifecycle_rewind_nothing(Lifecycle *self UNUSED)
{
    return true;
}

Status lifecycle_refuse_retry(Session *session)
{
    return error_raise(&session->ctx, E_SERIALIZATION_FAILURE,
                       "could not serialize access due to concurrent update");
}

static bool reads_durable(const Lifecycle *self)
{
    const Session *session = self->session;

    return paths[self->path].snapshot == MAY_READ_DURABLE && self->plan->reads_only &&
           session->block != BLOCK_EXPLICIT && !txn_has_written(session->txn);
}

/* Notes the state outside the transaction that another attempt must find as it is now. */
static void mark_attempt(Lifecycle *self)
{
    Session *session = self->session;

    self->remote_writes_mark = remote_transactions_effects(session->info.remotes);
    if (session->nested.frame) {
        self->drawn_mark = txn_drawn_count(session->txn);
        self->notices_mark = session->routing.notices.len;
        self->random_mark = atomic_load(&session->random_state);
        return;
    }
    session_settle_attempt(session, OK); /* of statements that have no lifecycle, such as FETCH */
    advisory_mark(session->advisory);
}

static void settle_attempt(Lifecycle *self, Status outcome)
{
    Session *session = self->session;
    bool runs_again = outcome == STATUS_RETRY || outcome == STATUS_LOCK_WAIT;

    if (!session->nested.frame) {
        if (runs_again || outcome == STATUS_TO_POOL)
            advisory_undo(session->advisory);
        session_settle_attempt(session, outcome);
    } else if (runs_again) {
        txn_rewind_drawn(session->txn, self->drawn_mark);
        session->routing.notices.len = self->notices_mark;
        atomic_store(&session->random_state, self->random_mark);
        self->has_rewound = true;
    }
}

/* REFRESH CONCURRENTLY does not wait for readers, so the plan and a new snapshot can lie on either
   side of its commit. The catalog's version is published just before the rows are visible (CAT-1).
 */
static bool races_with_refresh(const Lifecycle *self)
{
    const PlannedStatement *plan = self->plan;

    if (!self->ops->plan || !plan->reads_materialized)
        return false;
    Timestamp ts = snapshot_time(self->snapshot);

    if (plan->snapshot_ts == 0 && plan->catalog_ts > ts && plan->last_filled &&
        table_fill_time(&plan->last_filled->object) > ts) {
        thread_yield();
        return true;
    }
    catalog_refresh(self->session->catalog);
    return !plan_is_current(plan, self->session->catalog);
}

Status lifecycle_begin(Lifecycle *self)
{
    Session *session = self->session;
    const PathInfo *path = &paths[self->path];
    bool is_nested = session->nested.frame != NULL;

    ASSERT(self->phase == PHASE_ADMITTED); /* RUN-1 */
    if (!is_nested)                        /* a routine keeps the mode of its caller */
        concurrency_choose(session);
    else if (UNLIKELY(session->routing.context.enabled))
        concurrency_limit_waits(session);
    Status st =
        txn_statement_begin(&session->ctx, session->txn, reads_durable(self), &self->snapshot);
    self->phase = st == OK ? PHASE_BEGUN : PHASE_IDLE;
    if (st != OK)
        return st;
    mark_attempt(self);
    self->is_in_cluster = false;
    if (races_with_refresh(self))
        return lifecycle_end(self, STATUS_RETRY);
    self->is_in_cluster = path->enter && (is_nested ? txn_manager_has_shards(session->node->txns)
                                                    : session->routing.context.enabled);
    if (self->is_in_cluster)
        st = path->enter(self);
    return st == OK ? OK : lifecycle_end(self, st);
}

static Status leave_cluster(const Lifecycle *self, Status st)
{
    Session *session = self->session;
    const NestedFrame *frame = session->nested.frame;

    if (self->ops->rewind && !(frame && frame->inherits))
        st = txn_take_retry(&session->ctx, session->txn, st);
    return delegation_end(session, st);
}

/* RUN-2: the outcomes that make a statement run again become errors if it cannot. */
static Status rewind_output(Lifecycle *self, Status st)
{
    Ctx *ctx = &self->session->ctx;

    bool runs_again = st == STATUS_RETRY || st == STATUS_LOCK_WAIT || st == STATUS_TO_POOL;
    bool has_effects =
        remote_transactions_effects(self->session->info.remotes) != self->remote_writes_mark;

    if (!runs_again || (!has_effects && self->ops->rewind && self->ops->rewind(self)))
        return st;
    error_clear(ctx);
    if (st == STATUS_RETRY || has_effects)
        return lifecycle_refuse_retry(self->session);
    return error_raise(ctx, E_INTERNAL, "a statement that has sent rows cannot wait");
}

Status lifecycle_end(Lifecycle *self, Status st)
{
    Session *session = self->session;
    bool is_nested = session->nested.frame != NULL;

    ASSERT(self->phase == PHASE_BEGUN); /* RUN-1 */
    self->phase = PHASE_IDLE;
    if (self->is_in_cluster)
        st = leave_cluster(self, st);
    if (st == OK && !is_nested) /* the outermost statement checks the reads of its routines too */
        st = txn_check_reads(&session->ctx, session->txn);
    if (st == OK && self->ops->deliver)
        st = self->ops->deliver(self);
    if (st != OK)
        st = rewind_output(self, st);
    /* The whole transaction will be undone, which is much faster than undoing a part of it. */
    if (st == E_QUERY_CANCELED && !is_nested && !session->savepoints &&
        !txn_is_distributed(session->txn))
        txn_undo_writes(session->txn, TXN_BEGINNING);
    txn_statement_finish(session->txn, st);
    settle_attempt(self, st);
    return st;
}

static Status attempt(Lifecycle *self)
{
    Status st = OK;

    TRY(lifecycle_admit(self));
    TRY(lifecycle_begin(self));
    st = lifecycle_end(self, self->ops->execute(self));
done:
    return st;
}

__attribute__((flatten)) Status lifecycle_run(Lifecycle *self)
{
    Status st = OK;
    Session *session = self->session;
    bool blocks = paths[self->path].lock_wait == WAIT_BLOCKS;

    while ((st = attempt(self)) == STATUS_RETRY || (st == STATUS_LOCK_WAIT && blocks)) {
        error_clear(&session->ctx);
        TRY(st == STATUS_RETRY ? ctx_check_cancel(&session->ctx)
                               : session_wait_for_lock(session, &session->ctx));
    }
done:
    if (self->has_rewound)
        txn_drop_undrawn(session->txn);
    return st;
}

static Status execute_nothing(Lifecycle *self UNUSED)
{
    return OK;
}

Status lifecycle_hold_tables(Session *session, const PlannedStatement *plan)
{
    static const LifecycleOps ops = {.execute = execute_nothing};
    Status st = session_lock_tables(session, plan);

    if (st != OK || txn_isolation(session->txn) == ISOLATION_READ_COMMITTED ||
        session->nested.frame)
        return st;
    return lifecycle_run(&(Lifecycle){.session = session, .path = PATH_UTILITY, .ops = &ops});
}
