// SPDX-License-Identifier: Apache-2.0
//
// The open transactions that have appended, in the order of their stamps. See append.h.
// A stamp is read under the mutex, so appending to the list keeps it sorted.
#include "txn/append.h"

#include "txn/txn_int.h"

void txn_join_appenders(Txn *txn, bool is_restored)
{
    Appenders *list = &txn->manager->appenders;
    AppendLink *link = &txn->append;

    mutex_lock(&list->mutex);
    link->stamp = is_restored ? 0 : storage_installed_ts(txn->manager->storage);
    link->previous = is_restored ? &list->ring : list->ring.previous;
    link->next = link->previous->next;
    link->previous->next = link->next->previous = link;
    mutex_unlock(&list->mutex);
    link->is_linked = true;
}

void txn_leave_appenders(Txn *txn)
{
    Appenders *list = &txn->manager->appenders;
    AppendLink *link = &txn->append;

    if (!link->is_linked)
        return;
    mutex_lock(&list->mutex);
    link->previous->next = link->next;
    link->next->previous = link->previous;
    list->ended_count++;
    mutex_unlock(&list->mutex);
}

AppendPosition txn_append_position(Txn *txn)
{
    if (!txn->append.is_linked)
        txn_join_appenders(txn, false);
    txn_open_writes(txn);
    return (AppendPosition){txn->append.stamp, txn->id, writeset_mark(txn->writes)};
}

Timestamp txn_append_floor(const Txn *txn)
{
    Appenders *list = &txn->manager->appenders;

    mutex_lock(&list->mutex);
    Timestamp floor = list->ring.next == &list->ring ? storage_installed_ts(txn->manager->storage)
                                                     : list->ring.next->stamp;
    mutex_unlock(&list->mutex);
    return floor;
}

uint64_t txn_manager_appends(TxnManager *manager)
{
    mutex_lock(&manager->appenders.mutex);
    uint64_t count = manager->appenders.ended_count;
    mutex_unlock(&manager->appenders.mutex);
    return count;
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
