// SPDX-License-Identifier: Apache-2.0
//
// The work on temporary tables is DDL's, done with a superuser's rights in the session's
// transaction. What is left when the session ends badly goes when the database is opened next. See
// session_temp.h.
#include "session/session_temp.h"
#include "session/run/lifecycle.h"

typedef Status (*TempWork)(Ctx *ctx, Scope *scope, DdlEnv *env);

static Status execute(Lifecycle *self)
{
    Session *session = self->session;
    Scope *scope = scope_open(session->scope, "temporary tables");
    const TempWork *work = self->arg;
    BindEnv bind;
    DdlEnv env;

    session_ddl_env(session, (Str){0}, self->snapshot, &bind, &env);
    Status st = (*work)(&session->ctx, scope, &env);
    scope_close(scope);
    return st;
}

static Status run(Session *session, TempWork work)
{
    static const LifecycleOps ops = {.execute = execute, .rewind = lifecycle_rewind_nothing};

    return lifecycle_run(
        &(Lifecycle){.session = session, .path = PATH_UTILITY, .ops = &ops, .arg = &work});
}

Status session_temp_before_commit(Session *session)
{
    uint32_t at = 0;
    bool drop;

    if (session->txn == NULL || !txn_has_written(session->txn) ||
        catalog_next_at_commit(session->catalog, &at, &drop) == NULL)
        return OK;
    return run(session, ddl_before_commit);
}

Status session_temp_drop(Session *session)
{
    if (catalog_temp_schema(session->catalog) == 0)
        return OK;
    return run(session, ddl_drop_temporary);
}

void session_temp_close(Session *session)
{
    bool waits;

    if (session->catalog == NULL || catalog_temp_schema(session->catalog) == 0)
        return;
    error_clear(&session->ctx);
    atomic_store(&session->cancel, false);
    session_txn_abort(session);
    session->read_only = false;
    /* What cannot be dropped now is dropped when the database is opened next. */
    if (session_txn_ensure(session) == OK && session_temp_drop(session) == OK &&
        session_txn_commit(session, &waits) == OK) {
        while (atomic_load(&session->durable_wakes)) /* API-2 */
            thread_yield();
        return;
    }
    if (session->txn)
        txn_abort(session->txn);
    session->txn = NULL;
    error_clear(&session->ctx);
}
