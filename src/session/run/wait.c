// SPDX-License-Identifier: Apache-2.0
//
// Waits for a lock on the statement's own thread. The pool starts another thread meanwhile, so that
// the lock's holder can go on. See lifecycle.h.
#include "session/run/lifecycle.h"

#include "session/monitor/session_log.h"
#include "txn/rows/row_lock.h"

Status session_wait_for_lock(Session *session, Ctx *ctx)
{
    if (session->request.on_loop) { /* the statement starts over on a thread that may block */
        txn_cancel_wait(session->txn);
        txn_release_statement_keys(session->txn);
        return STATUS_TO_POOL;
    }
    exec_pool_wait_begin(session->node->pool);
    session_log_wait_begin(session);
    Status st =
        txn_wait_here(ctx, session->txn, session_deadline_of(session, SETTING_LOCK_TIMEOUT));
    session_log_wait_end(session);
    exec_pool_wait_end(session->node->pool);
    return st;
}
