// SPDX-License-Identifier: Apache-2.0
//
// The first step of a statement: its table locks, a plan that is current once they are granted,
// and the checks that depend on the transaction. See lifecycle.h.
#include "session/run/lifecycle.h"

#include "catalog/fill_time.h"
#include "session/audit/audit.h"
#include "session/route/delegation.h"
#include "sql/plan/validity.h"
#include "txn/read_only.h"

Status session_lock_tables(Session *session, const PlannedStatement *plan)
{
    Status st = OK;
    TxnVerdict verdict = TXN_GRANTED;

    for (uint32_t i = 0; i < plan->tables_count; i++) {
        TRY(txn_lock_table(&session->ctx, session->txn, plan->tables[i], plan->table_modes[i],
                           false, &verdict));
        if (verdict != TXN_GRANTED)
            return STATUS_LOCK_WAIT;
    }
done:
    return st;
}

static Status lock_tables(const Lifecycle *self)
{
    const Txn *txn = self->session->txn;

    Status st = session_lock_tables(self->session, self->plan);

    if (st == OK && self->locks)
        *self->locks = (LockStamp){txn_id(txn), txn_releases(txn)};
    return st;
}

static const char *writing_command(const PlannedStatement *plan, const AstNode *ast)
{
    if (ast->kind == AST_COPY)
        return "COPY FROM";
    for (uint32_t i = 0; ast->kind == AST_SELECT && i < plan->tables_count; i++) {
        if (plan->table_modes[i] == TABLE_ROW_SHARE)
            return "SELECT with row locks";
    }
    return ast_command_tag(ast);
}

/* A read-only transaction may write and lock only the rows of temporary tables. */
static Status check_writes(const Lifecycle *self)
{
    Session *session = self->session;
    const PlannedStatement *plan = self->plan;
    bool writes = false;

    if (plan->reads_only || !txn_read_only(session->txn))
        return OK;
    for (uint32_t i = 0; i < plan->tables_count; i++) {
        if (plan->table_modes[i] < TABLE_ROW_SHARE)
            continue;
        const Object *table = catalog_by_oid(session->catalog, plan->tables[i]);
        if (!table || !catalog_is_temp(session->catalog, table) ||
            !txn_can_write_temporary(session->txn))
            return error_raise(&session->ctx, E_READ_ONLY_TRANSACTION,
                               "cannot execute %s in a read-only transaction",
                               writing_command(plan, self->ast));
        writes = true;
    }
    txn_allow_temporary_writes(session->txn, writes);
    return OK;
}

/* Time travel promises the tables as they were, so their definitions must be those of that time.
   An imported snapshot reads with the newest definitions, like any other. */
static Status check_history(const Lifecycle *self)
{
    Session *session = self->session;
    Timestamp past = txn_past(session->txn);

    if (LIKELY(past == 0) || session->imports_snapshot)
        return OK;
    for (uint32_t i = 0; i < self->plan->tables_count; i++) {
        const Object *table = catalog_by_oid(session->catalog, self->plan->tables[i]);

        if (!table || object_changed_at(table) <= past)
            continue;
        error_raise(&session->ctx, E_NOT_IN_PREREQUISITE_STATE,
                    "table \"%.*s\" cannot be read as it was then", STR_ARGS(table->name));
        error_detail(&session->ctx, "It was made, altered or truncated since.");
        return E_NOT_IN_PREREQUISITE_STATE;
    }
    return OK;
}

/* The outermost statement validates the definitions for its routines too. */
static Status validate_definitions(const Lifecycle *self)
{
    Session *session = self->session;
    bool is_copy = self->path == PATH_COPY_FROM || self->path == PATH_COPY_TO;

    if (session->nested.frame || !session_coordinates(session))
        return OK;
    return delegation_validate(session, is_copy ? NULL : self->plan);
}

static Status plan_and_lock(Lifecycle *self)
{
    Status st = OK;
    Session *session = self->session;

    for (bool is_stale = false;; is_stale = true) {
        TRY(self->ops->plan(self, is_stale));
        if (UNLIKELY(session->audit))
            session_audit_plan(session, self->plan);
        bool had_locks = self->locks && lock_stamp_holds(self->locks, session->txn);

        if (!had_locks)
            TRY(lock_tables(self));
        TRY(validate_definitions(self));
        /* A routine's loop sees no new definitions while it keeps the same locks. */
        bool is_known_current = had_locks && session->nested.frame;
        if (!is_known_current)
            catalog_refresh(session->catalog);
        if ((is_known_current || plan_is_current(self->plan, session->catalog)) &&
            plan_suits_snapshot(self->plan, session_snapshot_time(session)))
            break;
        TRY(ctx_check_cancel(&session->ctx));
    }
done:
    return st;
}

Status lifecycle_admit(Lifecycle *self)
{
    Status st = OK;

    ASSERT(self->phase == PHASE_IDLE); /* RUN-1 */
    if (self->ops->plan) {
        TRY(plan_and_lock(self));
        TRY(check_writes(self));
        TRY(check_history(self));
    } else if (self->path == PATH_CHECKS) {
        TRY(delegation_enter_checks(self->session));
    }
    self->phase = PHASE_ADMITTED;
done:
    return st;
}
