// SPDX-License-Identifier: Apache-2.0
//
// The manager knows the newest unbroken series of transient commits, by its two ends. See
// transient.h.
#include "txn/transient.h"

#include "storage/write/commit_order.h"
#include "storage/write/load.h"
#include "txn/txn_int.h"

/* The start of a new series is stored first. A reader that pairs it with the old end finds no
   timestamp between them. */
static void extend_series(void *arg, Timestamp commit_ts)
{
    TxnManager *manager = arg;

    if (commit_ts == 0)
        return;
    Timestamp previous_ts = storage_previous_commit_locked(manager->storage);

    if (previous_ts != atomic_load(&manager->transient_last_ts))
        atomic_store(&manager->transient_after_ts, previous_ts);
    atomic_store(&manager->transient_last_ts, commit_ts);
}

/* To drop a permanent relation, the transaction would have written to the catalog too. */
static bool is_dropped(const WriteSet *writes, RelationId relation)
{
    Str unused;

    return writeset_get(writes, RELATION_DROPS, str_make((char *)&relation, sizeof relation),
                        &unused) == WRITE_ROW;
}

void txn_check_transient(Txn *txn, Scope *scope, TemporaryTest is_temporary, void *arg)
{
    if (txn->writes == NULL || txn->remote.txn || writeset_first_load(txn->writes))
        return;
    WriteIter *iter = writeset_iter_new(scope, txn->writes);
    RelationId checked = RELATION_TEMPORARY;

    for (WriteItem item; writeset_iter_next(iter, &item);) {
        RelationId relation = item.relation & ~RELATION_OVERFLOW_BIT;

        if (relation == checked || relation == RELATION_TEMPORARY || relation == RELATION_DROPS)
            continue;
        if (relation < RELATION_ID_USER_MIN ||
            !(is_temporary(arg, relation) || is_dropped(txn->writes, relation)))
            return;
        checked = relation;
    }
    txn_on_end(txn, extend_series, txn->manager);
}

Timestamp txn_without_transient(const TxnManager *manager, Timestamp ts)
{
    Timestamp last_ts = atomic_load(&manager->transient_last_ts);
    Timestamp after_ts = atomic_load(&manager->transient_after_ts);

    return after_ts < ts && ts <= last_ts ? after_ts : ts;
}
