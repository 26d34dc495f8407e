// SPDX-License-Identifier: Apache-2.0
//
// The work on temporary tables is DDL's, done with a superuser's rights in the session's
// transaction. What is left when the session ends badly goes when the database is opened next. See
// session_temp.h.
#include "session/session_temp.h"

typedef Status (*TempWork)(Ctx *ctx, Scope *scope, DdlEnv *env);

static Status run(Session *session, TempWork work)
{
    Status st = OK;
    Scope *scope = scope_open(session->scope, "temporary tables");
    const Snapshot *snapshot;
    BindEnv bind;
    DdlEnv env;

    TRY(txn_statement_begin(&session->ctx, session->txn, false, &snapshot));
    session_ddl_env(session, (Str){0}, snapshot, &bind, &env);
    st = work(&session->ctx, scope, &env);
    if (st == OK)
        txn_statement_end(session->txn);
    else
        txn_statement_abort(session->txn);
done:
    scope_close(scope);
    return st;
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
