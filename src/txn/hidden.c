// SPDX-License-Identifier: Apache-2.0
//
// Finds the relations in which own writes hide versions that they did not replace. The
// transaction's thread.
#include "txn/hidden.h"

#include "storage/table/table_changes.h"
#include "txn/txn_int.h"

/* A larger write set is validated only if a recent commit wrote one of its keys. */
#define VALIDATED_ROWS_MAX 32

Status txn_sees_key(Ctx *ctx, Txn *txn, const KeyPlace *at, bool *out)
{
    Scope *scope = scope_open(NULL, "key at the snapshot");
    Snapshot committed = {.view = storage_view_pin(txn->manager->storage),
                          .read_ts = txn->snapshot.read_ts};
    Str row;
    Status st = table_get(ctx, scope, &committed, at->relation, at->key, &row, out);

    scope_close(scope);
    storage_view_unpin(committed.view);
    return st;
}

Status hidden_note_reinsert(Ctx *ctx, Txn *txn, const KeyPlace *at)
{
    bool is_seen = false;
    Status st = txn_sees_key(ctx, txn, at, &is_seen);

    if (is_seen)
        txn->hidden.reinserted |= relation_bit(at->relation);
    return st;
}

/* Whether the snapshot shows another version of the key than the write replaced. A branch's read_ts
   rises while its snapshot stays the same, so a commit beyond the snapshot proves nothing. */
static Status hides_other_version(Ctx *ctx, Scope *scope, Txn *txn, const WriteItem *item,
                                  bool *out)
{
    Status st = OK;
    Snapshot committed = {.view = txn->snapshot.view, .read_ts = txn->snapshot.read_ts};
    bool is_live, was_there, is_there;
    Timestamp newest;
    Str then, now;

    TRY(storage_newer(ctx, txn->manager->storage, &(KeyPlace){item->relation, item->key},
                      item->seen_ts, &newest, &is_live));
    *out = newest > item->seen_ts;
    if (newest <= txn->snapshot.read_ts || !txn->is_branch || !txn_has_one_snapshot(txn))
        goto done;
    TRY(table_get(ctx, scope, &committed, item->relation, item->key, &now, &is_there));
    committed.read_ts = item->seen_ts;
    TRY(table_get(ctx, scope, &committed, item->relation, item->key, &then, &was_there));
    *out = was_there != is_there || (is_there && !str_equal(then, now));
done:
    return st;
}

static Status find_lost(Ctx *ctx, Txn *txn)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "lost writes");
    WriteIter *iter = writeset_iter_new(scope, txn->writes);
    bool may_have_lost = true, has_lost;
    uint64_t lost = 0;
    WriteItem item;

    if (!txn->hidden.lost && writeset_rows(txn->writes) > VALIDATED_ROWS_MAX)
        TRY(table_changes_meet_own(ctx, scope, &txn->snapshot, txn->hidden.checked_ts,
                                   &may_have_lost));
    while (may_have_lost && writeset_iter_next(iter, &item)) {
        TRY(ctx_check_cancel(ctx));
        if (item.seen_ts >= txn->snapshot.read_ts || item.relation < RELATION_ID_USER_MIN ||
            (lost & relation_bit(item.relation)))
            continue;
        TRY(hides_other_version(ctx, scope, txn, &item, &has_lost));
        if (has_lost)
            lost |= relation_bit(item.relation);
    }
    txn->hidden.lost = lost;
done:
    scope_close(scope);
    return st;
}

Status hidden_refresh(Ctx *ctx, Txn *txn)
{
    Status st = OK;
    HiddenVersions *hidden = &txn->hidden;

    /* A lost write may have been rolled back since. */
    if (txn->late_count && (hidden->lost || hidden->checked_ts < txn->snapshot.read_ts))
        TRY(find_lost(ctx, txn));
    hidden->checked_ts = txn->snapshot.read_ts;
    txn->snapshot.hidden = hidden->reinserted | hidden->lost;
done:
    return st;
}

Status hidden_failure(Ctx *ctx)
{
    Status st = error_raise(ctx, E_SERIALIZATION_FAILURE,
                            "could not serialize access due to concurrent update");

    error_detail(ctx, "A concurrent transaction changed a key that this one has written.");
    error_hint(ctx, "The transaction might succeed if retried.");
    return st;
}
