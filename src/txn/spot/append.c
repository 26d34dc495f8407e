// SPDX-License-Identifier: Apache-2.0
//
// Stamps are kept with the write sets (storage/write/appenders.h), so they also cover prepared
// transactions. See append.h.
#include "txn/spot/append.h"

#include "storage/write/appenders.h"
#include "txn/txn_int.h"

AppendPosition txn_append_position(Txn *txn)
{
    txn_open_writes(txn);
    return (AppendPosition){appenders_join(txn->manager->storage, txn->writes, false), txn->id,
                            writeset_mark(txn->writes)};
}

Timestamp txn_append_floor(const Txn *txn)
{
    return appenders_floor(txn->manager->storage);
}

uint64_t txn_manager_appends(TxnManager *manager)
{
    return appenders_ended(manager->storage);
}

Status txn_check_reinsert(Ctx *ctx, Scope *scope, Txn *txn, const KeyPlace *at)
{
    Status st = OK;
    Snapshot snapshot = {.view = txn->snapshot.view, .read_ts = txn->snapshot.read_ts};
    Timestamp newest;
    bool is_live, is_seen = false;
    Str row;

    if (txn->options.isolation == ISOLATION_READ_COMMITTED)
        return OK;
    TRY(storage_newer(ctx, txn->manager->storage, at, snapshot.read_ts, &newest, &is_live));
    if (newest > snapshot.read_ts && !is_live)
        TRY(table_get(ctx, scope, &snapshot, at->relation, at->key, &row, &is_seen));
    if (is_seen)
        FAIL(ctx, E_SERIALIZATION_FAILURE, "could not serialize access due to concurrent delete");
done:
    return st;
}
