// SPDX-License-Identifier: Apache-2.0
//
// The open transaction and its manager: for txn.c, which runs a transaction on behalf of a session,
// and prepared.c, which keeps those that have left theirs.
#ifndef DBASPOT_TXN_TXN_INT_H
#define DBASPOT_TXN_TXN_INT_H

#include "os/thread.h"
#include "storage/replica/replica.h"
#include "txn/delegated.h"
#include "txn/drawn.h"
#include "txn/hidden.h"
#include "txn/lock.h"
#include "txn/prepared.h"
#include "txn/remote.h"
#include "txn/replica.h"
#include "txn/row_ids.h"
#include "txn/rows/bulk.h"
#include "txn/rows/key_changes.h"
#include "txn/serial.h"
#include "txn/snapshot.h"

typedef struct EndHook {
    TxnHook fn;
    void *arg;
} EndHook;

#define CONTENDED_SLOTS 256u

typedef struct RemoteManager {
    const RemoteOps *ops; /* NULL outside a cluster */
    void *arg;
    _Atomic Timestamp published_ts;
    _Atomic Timestamp safe_ts; /* see txn_lower_pin; 0: none */
    _Atomic Timestamp held_ts; /* see txn_manager_hold_history */
    _Atomic bool has_shards, is_delegating;
    const _Atomic Timestamp *_Atomic horizon; /* of a set that stores shards */
} RemoteManager;

typedef struct RemoteState {
    RemoteReader reader;
    _Atomic(RemoteTxn *) txn;
    WriteMark mark, first_write;
    int64_t lock_timeout_ms;
    size_t copy_bytes_max; /* see txn_allow_shard_copies */
    RowOp expected;        /* see txn_expect_row; kind 0: none */
    DurableWaiter *waiter; /* see txn_offer_waiter */
    CommitTail **tail;
    Timestamp arrived_ts; /* of the one snapshot that it has brought along; 0: none */
    uint32_t move_target;
    bool may_retry_instead;       /* of that move */
    CatalogChange catalog_change; /* the greatest so far; savepoints do not lower it */
    uint32_t database;
    uint32_t defined_database; /* of all the definitions that it has changed; 0: no single one */
    bool is_delegated, has_arrived, has_lost_snapshot;
    bool nests_snapshots; /* see DelegatedStatement */
    bool is_small;
    bool may_have_lost; /* a branch may have written a row without its lock */
    _Atomic bool offers_route;
    enum { BATCH_NONE, BATCH_QUEUES, BATCH_TRIES, BATCH_REPEATS } batch;
} RemoteState;

typedef struct KeyWatch {
    _Atomic uint32_t count;
    Mutex mutex;
    const RelationId *relations;
    StrBuf keys;
    bool is_incomplete;
} KeyWatch;

struct TxnManager {
    Storage *storage;
    LockTable *locks;
    SnapshotRegistry *snapshots;
    RowIds *row_ids;
    SerialRing *serial;
    KeyChangeLog *key_changes;
    Escalations escalations;
    RemoteManager remote;
    KeyWatch watch;
    _Atomic uint64_t site; /* 0 until txn_site has found it */
    Mutex prepared_mutex;

    struct PreparedTxn *prepared; /* guarded by the mutex */
    _Atomic Timestamp told_ts;    /* newest commit that was acknowledged before it was durable */
    _Atomic Timestamp locker_ts;  /* newest commit of a transaction that had `locks_table` */
    /* The commits after the first, up to the second, wrote only temporary tables (transient.h). */
    _Atomic Timestamp transient_after_ts, transient_last_ts;
    _Atomic uint32_t open_count;
    _Atomic bool is_replica;
    /* A relation, and below it how many of its rows are to be locked as they are written, because a
       transaction that did not has lost there. Of two that share a place the last counts. */
    _Atomic uint64_t contended[CONTENDED_SLOTS];
};

/* The table lock that was granted last: it is held while no lock has been given back since. */
typedef struct HeldTable {
    uint32_t object;
    TableLock mode; /* 0: none yet */
    uint64_t releases;
} HeldTable;

/* Blocks the thread of a transaction that has no wake function. */
typedef struct BlockingWait {
    Mutex mutex;
    Condition cond;
    bool woken;
} BlockingWait;

struct Txn {
    TxnManager *manager;
    TxnOptions options;
    uint64_t id;
    uint64_t earlier_id; /* see writer_id.h; 0: none */
    bool shows_id;       /* see txn_show_writer_id */
    WriteSet *writes;    /* NULL until the first write */
    Str synced_key;
    Str origin_commits; /* these two: see JournalOrigin */
    Oid origin_table;
    SnapshotSlot *slot;
    Snapshot snapshot;
    bool has_snapshot;      /* slot published, view pinned */
    bool writes_suspended;  /* see txn_suspend_writes */
    bool writes_temporary;  /* see txn_allow_temporary_writes */
    bool is_pinned;         /* see txn_pin_snapshot */
    Status doom;            /* see txn_doom */
    bool is_stale;          /* a row was newer than the snapshot of a SERIALIZABLE transaction */
    bool runs_again;        /* the statement is undone and run again: it has read nothing yet */
    bool writes_rows;       /* of tables */
    bool has_read;          /* a statement has begun: the isolation level stands */
    bool follows_holders;   /* see txn_follow_holders */
    bool locks_table;       /* it has asked for a table lock of SHARE mode or stronger */
    Timestamp statement_ts; /* installed_ts when the statement began, if it has one snapshot */
    Timestamp past_ts;      /* it reads the database as of then; 0: as it is */
    Timestamp read_from_ts; /* newest installed_ts read at: the final reply waits for it */
    SerialReads *serial;    /* SERIALIZABLE and not READ ONLY, from the first snapshot on */
    LockOwner owner;
    uint64_t releases; /* how often locks were given back before the end */
    HeldTable last_table;
    uint64_t late_max;          /* how many rows may be written before they are locked */
    uint64_t late_count;        /* how many were */
    Timestamp late_checked_ts;  /* none of them has lost to a commit up to here */
    uint64_t late_checked_rows; /* visited by txn_check_late_writes */
    HiddenVersions hidden;
    bool is_optimist;      /* it has written where that was allowed */
    struct KeyGaps *gaps;  /* storage/write/gap.h; NULL: few keys were inserted */
    uint32_t absent_count; /* how many were not there */
    DrawnValues drawn;
    BulkLocks bulk;
    KeyChanges *key_changes;             /* NULL: none */
    uint32_t consequences;               /* open ones; see txn_consequence_begin */
    const struct TxnNewerRow *newer_row; /* the innermost; NULL: none */
    uint32_t waits_in_place;             /* see txn_wait_in_place */
    bool declines_waits;                 /* see txn_decline_waits */
    uint32_t claims_count;               /* see claim.h */
    bool is_restarted;                   /* by txn_restart */
    uint32_t row_restarts; /* how often its statements ran again after a wait for a row lock */
    bool is_parked_on_row; /* the statement runs again after a wait for a row lock */
    bool locks_for_update; /* it has locked a row FOR UPDATE without writing it */
    bool is_branch;        /* see branch.h */
    bool has_cursors;      /* it has opened one, so its changes to sharded keys are noted */
    EndHook *hooks;
    uint32_t hooks_count;
    uint32_t hooks_cap;
    WriteMark statement_mark;
    WriteMark undo_mark; /* the writes from here on are still to be undone (undo.h); 0: none */
    struct StorageQuota *quota; /* NULL: none */
    uint32_t statement_hooks;
    uint32_t statement_locks; /* held before the outermost statement; UINT32_MAX: none runs */
    uint32_t frames;          /* suspended statements (frame.h) */
    uint32_t kept_snapshots;  /* see txn_snapshot_keep */
    RemoteState remote;
    BlockingWait blocking;
    bool blocks; /* no wake function was given: lock calls block */
};

static inline bool txn_has_local_writes(const Txn *txn)
{
    return txn->writes && !writeset_is_empty(txn->writes);
}

static inline bool txn_has_one_snapshot(const Txn *txn)
{
    return txn->options.isolation != ISOLATION_READ_COMMITTED;
}

static inline Timestamp txn_published_ts(TxnManager *manager)
{
    if (UNLIKELY(manager->remote.is_delegating))
        manager->remote.ops->delegation->publish_clock(manager->remote.arg);
    return atomic_load(&manager->remote.published_ts);
}

/* delegated.c. Whether it has written what a delegation may rely on; and recalls those that do. */
bool txn_concerns_delegations(const Txn *txn);
Status txn_recall_concerned(Ctx *ctx, Txn *txn);
/* NOWAIT, for which a delegation is no obstacle. */
Status txn_lock_table_now(Ctx *ctx, Txn *txn, const LockTag *tag, uint8_t mode);
Status txn_lock_delegated(Ctx *ctx, Txn *txn, const LockTag *tag, uint8_t mode);
/* Where a rollback to a savepoint would release locks. */
void txn_release_delegated(Txn *txn, TxnSavepoint savepoint);
/* For a new snapshot of a statement that runs routines. */
void txn_stamp_delegated(Txn *txn, Snapshot *snapshot);

/* remote.c. Call txn_published_ts before the snapshot's read_ts is chosen. */
void txn_stamp_snapshot(Txn *txn, Snapshot *snapshot, Timestamp published_ts);
/* `flag` and `verdict` may be NULL. */
Status txn_remote_row(Ctx *ctx, Txn *txn, const RowOp *op, bool *flag, TxnVerdict *verdict);
Status txn_take_sharded_row_ids(Ctx *ctx, Txn *txn, RelationId relation, uint64_t count,
                                uint64_t *first);
void txn_undo_remote(Txn *txn, WriteMark mark, bool releases_locks);
void txn_end_remote(Txn *txn);
Status txn_check_remote_writes(Ctx *ctx, Txn *txn);

/* Takes a lock or says how to go on; E_DEADLOCK is an error. */
Status txn_take_lock(Ctx *ctx, Txn *txn, const LockTag *tag, uint8_t mode, TxnVerdict *verdict);
/* Raises 40001 for a row that was updated or deleted after the snapshot. */
Status txn_newer_row(Ctx *ctx, bool live);
/* rows/row_lock.c: releases the lock that a restarted statement waited for if its row is gone. */
Status txn_settle_row_wait(Ctx *ctx, Txn *txn);
void txn_open_writes(Txn *txn);
/* Undoes what txn_defer_undo has left. */
void txn_finish_undo(Txn *txn);
Status txn_check_writable(Ctx *ctx, Txn *txn, RelationId relation);
void txn_drop_view(Txn *txn);
/* Locks what was written without, unless somebody else was there first: E_SERIALIZATION_FAILURE. */
Status txn_lock_writes(Ctx *ctx, Txn *txn);

/* prepared.c: those that were prepared before the last end, with their locks. */
Status prepared_restore(Ctx *ctx, TxnManager *manager);

/* key_watch.c: inside the commit's critical section. */
void key_watch_note(KeyWatch *watch, const WriteSet *writes);

/* quota.c */
void txn_undo_charges(Txn *txn, WriteMark mark);

#endif
