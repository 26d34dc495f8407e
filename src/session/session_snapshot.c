// SPDX-License-Identifier: Apache-2.0
//
// See session_snapshot.h. An identifier is the exporting transaction's id and its read timestamp;
// importing it is a time-travel read. A second transaction pins that timestamp, because a READ
// COMMITTED exporter releases its snapshot after each statement.
#include "session/session_snapshot.h"

#include "session/session_int.h"

#include <stdlib.h>

static void release_pin(void *txn)
{
    txn_abort(txn);
}

const char *session_snapshot_name(Scope *scope, const Txn *txn)
{
    return scope_printf(scope, "%08llX-%016llX", (unsigned long long)txn_id(txn),
                        (unsigned long long)txn_snapshot_ts(txn));
}

Status session_export_snapshot(Session *session, FuncCall *call, const Datum *arg UNUSED,
                               Datum *out)
{
    Status st = OK;
    Ctx *ctx = call->ctx;
    Timestamp read_ts = session->txn ? txn_snapshot_ts(session->txn) : 0;
    Txn *pin;

    if (read_ts == 0)
        FAIL(ctx, E_NO_ACTIVE_TRANSACTION, "there is no snapshot to export");
    TRY(storage_wait_durable(ctx, session->node->storage,
                             storage_installed_ts(session->node->storage)));
    TRY(txn_begin(ctx, atomic_load(&session->node->txns), &(TxnOptions){.read_only = true}, &pin));
    scope_defer(session->txn_scope, release_pin, pin);
    TRY(txn_read_past(ctx, pin, read_ts));
    *out = datum_string(OID_TEXT, str_from(session_snapshot_name(call->scope, session->txn)));
done:
    return st;
}

Status session_import_snapshot(Session *session, Str identifier)
{
    Status st = OK;
    const char *text = str_to_c(session->request.scope, identifier);
    char *end;
    uint64_t exporter = strtoull(text, &end, 16);
    Timestamp read_ts = *end == '-' ? strtoull(end + 1, &end, 16) : 0;
    Observer asks = session_observer(session);

    if (session->isolation == ISOLATION_READ_COMMITTED)
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED,
             "a snapshot-importing transaction must have isolation level SERIALIZABLE or "
             "REPEATABLE READ");
    if (*end || read_ts == 0 || !activity_has_transaction(&asks, exporter))
        FAIL(&session->ctx, E_INVALID_PARAMETER_VALUE, "invalid snapshot identifier: \"%s\"", text);
    TRY(session_txn_ensure(session));
    TRY(txn_read_past(&session->ctx, session->txn, read_ts));
    session->read_only = session->imports_snapshot = true;
done:
    return st;
}
