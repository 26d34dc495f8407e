// SPDX-License-Identifier: Apache-2.0
//
// Dispatch to the RemoteTxn, and cluster-wide snapshots. A snapshot's cluster_ts is the greater of
// its local read_ts and the published timestamp; no local commit lies between the two (TXN-8).
// See remote.h.
#include "storage/overflow/overflow.h"
#include "storage/sharded/shard_storage.h"
#include "txn/txn_int.h"

void txn_manager_set_remote(TxnManager *manager, const RemoteOps *ops, void *arg)
{
    manager->remote.ops = ops;
    manager->remote.arg = arg;
}

void txn_manager_publish(TxnManager *manager, Timestamp ts)
{
    Timestamp known = atomic_load(&manager->remote.published_ts);

    if (ts <= known)
        return;
    Timestamp last_ts = storage_raise_clock(manager->storage, ts);
    txn_acknowledge_early(manager, MIN(last_ts, ts)); /* TXN-8, for durable snapshots */
    while (known < ts && !atomic_compare_exchange_weak(&manager->remote.published_ts, &known, ts)) {
    }
}

Timestamp txn_manager_published_ts(const TxnManager *manager)
{
    return manager->remote.published_ts;
}

Timestamp txn_manager_cluster_ts(TxnManager *manager)
{
    Timestamp published_ts = txn_published_ts(manager);
    Timestamp installed_ts = storage_installed_ts(manager->storage);

    return MAX(published_ts, installed_ts);
}

Status txn_manager_erase_sets(Ctx *ctx, TxnManager *manager, Timestamp *ts, StrBuf *sets)
{
    return manager->remote.ops ? manager->remote.ops->erase_sets(ctx, manager->remote.arg, ts, sets)
                               : OK;
}

uint32_t txn_manager_blockers(TxnManager *manager, int32_t pid, int32_t *out, uint32_t max)
{
    uint32_t count = lock_blockers(manager->locks, pid, out, max);

    if (count || !manager->remote.ops)
        return count;
    return manager->remote.ops->blockers(manager->remote.arg, pid, out, max);
}

Status txn_manager_find_leader(Ctx *ctx, TxnManager *manager, RelationId relation, uint32_t slot,
                               ShardLeader *out)
{
    const RemoteManager *remote = &manager->remote;

    *out = (ShardLeader){.is_this_node = true};
    return remote->ops ? remote->ops->find_leader(ctx, remote->arg, relation, slot, out) : OK;
}

void txn_stamp_snapshot(Txn *txn, Snapshot *snapshot, Timestamp published_ts)
{
    const RemoteOps *ops = txn->manager->remote.ops;

    snapshot->cluster_ts = MAX(snapshot->read_ts, published_ts);
    if (ops) {
        txn->remote.reader.ops = &ops->reads;
        snapshot->remote = &txn->remote.reader;
    }
}

void txn_advance_snapshot(Txn *txn, Snapshot *snapshot)
{
    Timestamp earlier_ts = txn->snapshot.cluster_ts;

    Timestamp published_ts = txn_published_ts(txn->manager);
    snapshot->read_ts = storage_installed_ts(txn->manager->storage);
    txn_stamp_snapshot(txn, snapshot, published_ts);
    if (txn->remote.nests_snapshots)
        txn_stamp_delegated(txn, snapshot);
    if (txn->remote.is_delegated && (!txn->remote.nests_snapshots || txn_has_one_snapshot(txn)))
        snapshot->cluster_ts = earlier_ts; /* the home group's time says nothing about the sets */
}

void txn_note_remote_commit(Txn *txn, Timestamp ts)
{
    if (!txn->is_pinned)
        txn_manager_publish(txn->manager, ts);
}

// --- the RemoteTxn ------------------------------------------------------------------------------

bool txn_can_shard(const Txn *txn)
{
    return txn->manager->remote.ops != NULL;
}

bool txn_is_distributed(const Txn *txn)
{
    return txn->remote.txn != NULL;
}

BranchCalls txn_count_branch_calls(const Txn *txn)
{
    if (!txn->remote.txn)
        return (BranchCalls){0};
    return txn->manager->remote.ops->count_calls(txn->remote.txn);
}

bool txn_is_spread(const Txn *txn)
{
    return txn->remote.txn && txn->manager->remote.ops->is_spread(txn->remote.txn);
}

bool txn_needs_pool(const Txn *txn)
{
    return txn->remote.txn && txn->manager->remote.ops->needs_pool(txn->remote.txn);
}

TxnWaker txn_waker(const Txn *txn)
{
    return (TxnWaker){txn->options.wake, txn->options.wake_arg};
}

void txn_note_small_statement(Txn *txn, bool is_small)
{
    txn->remote.is_small = is_small;
}

void txn_offer_waiter(Txn *txn, DurableWaiter *waiter, CommitTail **tail)
{
    txn->remote.tail = tail;
    txn->remote.waiter = waiter;
}

void txn_limit_remote_waits(Txn *txn, int64_t timeout_ms)
{
    txn->remote.lock_timeout_ms = timeout_ms;
}

void txn_allow_shard_copies(Txn *txn, size_t bytes_max)
{
    txn->remote.copy_bytes_max = bytes_max;
}

void txn_drop_shard_copies(Txn *txn)
{
    txn->remote.copy_bytes_max = 0;
    if (txn->remote.txn)
        txn->manager->remote.ops->drop_copies(txn->remote.txn);
}

RemoteTxn *txn_remote(Txn *txn)
{
    const RemoteManager *manager = &txn->manager->remote;
    RemoteTxn *none = NULL;

    if (!txn->remote.txn) {
        RemoteTxn *started = manager->ops->start(manager->arg, txn);
        if (!atomic_compare_exchange_strong(&txn->remote.txn, &none, started))
            manager->ops->end(started);
    }
    return txn->remote.txn;
}

RemoteTxn *snapshot_remote(const Snapshot *snapshot)
{
    return txn_remote((Txn *)((char *)snapshot->remote - offsetof(Txn, remote.reader)));
}

void txn_end_remote(Txn *txn)
{
    if (LIKELY(!txn->remote.txn))
        return;
    txn->manager->remote.ops->end(txn->remote.txn);
    txn->remote.txn = NULL;
    txn->remote.first_write = 0;
    txn->remote.may_have_lost = false;
}

Status txn_check_remote_writes(Ctx *ctx, Txn *txn)
{
    if (!txn->remote.may_have_lost)
        return OK;
    return txn->manager->remote.ops->check_writes(ctx, txn->remote.txn,
                                                  txn_manager_cluster_ts(txn->manager));
}

void txn_undo_remote(Txn *txn, WriteMark mark, bool releases_locks)
{
    if (LIKELY(!txn->remote.txn) || !(txn->writes || txn->remote.is_delegated))
        return;
    txn->manager->remote.ops->undo(txn->remote.txn, mark, releases_locks);
    if (txn->remote.first_write >= mark)
        txn->remote.first_write = 0;
}

static bool is_batching(const Txn *txn)
{
    return txn->remote.batch == BATCH_QUEUES || txn->remote.batch == BATCH_TRIES;
}

bool txn_commits_locally(const Txn *txn)
{
    bool validates_here = !txn->remote.is_delegated && serial_has_read_any(txn->serial, false);

    return txn_has_local_writes(txn) ||
           (txn->remote.first_write && (txn->hooks_count || validates_here));
}

TxnProfile txn_profile(const Txn *txn)
{
    return (TxnProfile){
        .pid = txn->options.pid,
        .late_max = txn->late_max,
        .lock_timeout_ms = txn->remote.lock_timeout_ms,
        .copy_bytes_max = txn->remote.copy_bytes_max,
        .snapshot = &txn->snapshot,
        .writes = txn->writes,
        .mark = txn->remote.mark,
        .waiter = txn->remote.waiter,
        .tail = txn->remote.tail,
        .is_small = txn->remote.is_small,
        .is_batching = is_batching(txn),
        .only_tries = txn->remote.batch == BATCH_TRIES,
        .serial = txn->serial,
    };
}

void txn_expect_row(Txn *txn, RowOp fetch)
{
    txn->remote.expected = fetch;
}

RowOp txn_take_expected_row(Txn *txn)
{
    RowOp fetch = txn->late_max ? (RowOp){0} : txn->remote.expected;

    txn->remote.expected = (RowOp){0};
    return fetch;
}

WriteMark txn_take_mark(Txn *txn)
{
    txn_open_writes(txn);
    WriteMark mark = writeset_mark(txn->writes);
    writeset_skip_to(txn->writes, mark + 1);
    return mark;
}

Status txn_remote_row(Ctx *ctx, Txn *txn, const RowOp *op, bool *flag, TxnVerdict *verdict)
{
    Status st = OK;
    bool writes = op->kind <= ROW_OP_DELETE, is_flagged = false;
    ReadObserver *observer = txn->snapshot.observer;
    TxnVerdict answer = TXN_GRANTED;

    if (!txn_can_shard(txn))
        return remote_table_unreachable(ctx);
    if (writes)
        TRY(txn_check_writable(ctx, txn, op->relation));
    WriteMark mark = txn_take_mark(txn);
    if (writes) /* the shard may need more numbers, for large values */
        writeset_skip_to(txn->writes, mark + OVERFLOW_WRITES_MAX);
    if (!is_batching(txn))
        txn->remote.mark = mark;
    txn->is_optimist |= writes && txn->late_max;
    txn->remote.may_have_lost |=
        writes && txn->late_max && (op->kind >= ROW_OP_UPDATE || txn->late_max == TXN_ALWAYS_LATE);
    TRY(txn->manager->remote.ops->row(ctx, txn_remote(txn), op, &is_flagged, &answer));
    if (writes && !txn->remote.first_write)
        txn->remote.first_write = txn->remote.mark;
    if (writes && is_flagged && observer)
        observer->note(observer, op->relation, NULL, &op->key);

    if (flag)
        *flag = is_flagged;
    if (verdict)
        *verdict = answer;
done:
    return st;
}

Status txn_shard_command(Ctx *ctx, Txn *txn, const ShardCommand *command)
{
    if (!txn_can_shard(txn)) /* a table that has lost its cluster can still be dropped */
        return command->kind == SHARD_PLACE ? remote_table_unreachable(ctx) : OK;
    return txn->manager->remote.ops->command(ctx, txn_remote(txn), command);
}

Status txn_take_sharded_row_ids(Ctx *ctx, Txn *txn, RelationId relation, uint64_t count,
                                uint64_t *first)
{
    Status st = OK;
    RowIds *ids = txn->manager->row_ids;
    Snapshot newest = {0};

    if (txn->remote.is_delegated)
        return txn->manager->remote.ops->delegation->take_row_ids(ctx, txn_remote(txn), relation,
                                                                  count, first);
    if (!row_ids_peek(ids, relation)) {
        txn_advance_snapshot(txn, &newest);
        st = row_ids_recover_sharded(ctx, ids, newest, relation);
    }
    return st == OK ? row_ids_take(ctx, ids, relation, count, first) : st;
}

Status txn_vouch_for_reads(Ctx *ctx, Txn *txn, Timestamp read_ts, Str reads)
{
    serial_end(txn->serial);
    txn->serial = serial_restore(txn->manager->serial, read_ts, &reads);
    return txn->serial ? OK
                       : error_raise(ctx, E_PROTOCOL_VIOLATION, "malformed reads of another node");
}

// --- batches ------------------------------------------------------------------------------------

bool txn_wants_batch(const Txn *txn, RelationId relation)
{
    return relation_is_sharded(relation) && txn->remote.batch == BATCH_NONE && txn_can_shard(txn);
}

/* *is_clean is false if an operation was refused. The result of `work` then means nothing. */
static Status run_queued(Ctx *ctx, Txn *txn, Status (*work)(void *arg), void *arg, bool *is_clean)
{
    Status st = work(arg);
    Status flushed = txn->manager->remote.ops->flush(ctx, txn_remote(txn), st != OK, is_clean);

    *is_clean |= flushed != OK;
    return flushed != OK ? flushed : st;
}

Status txn_run_batched(Ctx *ctx, Txn *txn, Status (*work)(void *arg), void *arg)
{
    TxnSavepoint start = txn_savepoint(txn);
    bool is_clean = true;

    txn->remote.batch = BATCH_QUEUES;
    txn->remote.mark = start.writes;
    Status st = run_queued(ctx, txn, work, arg, &is_clean);
    if (!is_clean) {
        error_clear(ctx);
        txn->remote.batch = BATCH_REPEATS;
        txn_undo_writes(txn, start);
        st = work(arg);
    }
    txn->remote.batch = BATCH_NONE;
    return st;
}

static Status try_batch(Ctx *ctx, Txn *txn, Status (*work)(void *arg), void *arg, bool keeps,
                        bool *is_done)
{
    (void)txn_take_mark(txn); /* a rollback to the beginning would end the statement's reads too */
    TxnSavepoint start = txn_savepoint(txn);

    *is_done = true;
    txn->remote.batch = BATCH_TRIES;
    txn->remote.mark = start.writes;
    Status st = run_queued(ctx, txn, work, arg, is_done);
    txn->remote.batch = BATCH_NONE;
    if (*is_done && (keeps || st != OK))
        return st;
    error_clear(ctx);
    txn_undo_remote(txn, start.writes, true);
    txn_undo_writes(txn, start);
    return OK;
}

Status txn_try_batch(Ctx *ctx, Txn *txn, Status (*work)(void *arg), void *arg, bool *is_done)
{
    return try_batch(ctx, txn, work, arg, true, is_done);
}

Status txn_probe_batch(Ctx *ctx, Txn *txn, Status (*work)(void *arg), void *arg, bool *is_done)
{
    return try_batch(ctx, txn, work, arg, false, is_done);
}
