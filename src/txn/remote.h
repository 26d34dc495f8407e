// SPDX-License-Identifier: Apache-2.0
//
// The coordinator's side of a distributed transaction. A Txn passes its work on sharded relations
// to a RemoteTxn, which the shard layer implements. Such calls wait in place, for locks too. On
// an event loop they return STATUS_TO_POOL instead of waiting, or of calling another node.
//
// Each remote operation uses up a number of the local write set, so that one WriteMark is valid in
// all branches.
#ifndef DBASPOT_TXN_REMOTE_H
#define DBASPOT_TXN_REMOTE_H

#include "storage/sharded/remote_table.h"
#include "storage/sharded/shard_key.h"
#include "txn/txn.h"

typedef struct RemoteTxn RemoteTxn;

/* The functions of txn.h that take a key. The numbers are part of the peer protocol. */
typedef enum RowOpKind {
    ROW_OP_PUT = 1,
    ROW_OP_ERASE = 2,
    ROW_OP_INSERT = 3,
    ROW_OP_UPDATE = 4,
    ROW_OP_DELETE = 5,
    ROW_OP_CLAIM = 6,
    ROW_OP_REFERENCE = 7,
    ROW_OP_LOCK = 8,
    ROW_OP_LOCK_NOWAIT = 9,
    ROW_OP_LOCK_SKIP = 10,
    ROW_OP_REQUIRE = 11,       /* REFERENCE, but flagged if the row does not exist */
    ROW_OP_FETCH = 12,         /* locks and returns the newest version, to be overwritten */
    ROW_OP_FETCH_DURABLE = 13, /* the same, for a transaction that may write nothing */
    /* The rest need PROTOCOL_DIRECTORY_FORMAT_6. rows/follow.c encodes the `row` of the next two.
     */
    ROW_OP_FOLLOW = 14,    /* locks the newest version, or tells where the row has gone */
    ROW_OP_NOTE_MOVE = 15, /* txn_note_move */
    ROW_OP_AWAIT = 16,     /* waits for the row's writers, and keeps no lock */
} RowOpKind;

/* A shard cannot refuse it, so it needs no reply. */
static inline bool row_op_is_certain(RowOpKind kind)
{
    return kind <= ROW_OP_ERASE || kind == ROW_OP_NOTE_MOVE;
}

typedef struct RowOp {
    RowOpKind kind;
    RowLock mode;
    RelationId relation;
    Str key, row;
} RowOp;

typedef enum ShardCommandKind {
    SHARD_PLACE, /* creates the relation's shards, or updates `spec` and `table` */
    SHARD_DROP,
    SHARD_HOLD, /* until the transaction ends, its shards are neither moved nor cleaned up */
    SHARD_MARK_FILLING, /* it is dropped as soon as no transaction holds it */
    SHARD_MARK_FILLED,  /* it stays; older snapshots cannot read it */
    SHARD_SETTLE,       /* storage_settle in each shard */
    SHARD_MEASURE,      /* refreshes what storage_relation_size reports */
} ShardCommandKind;

typedef struct ShardCommand {
    ShardCommandKind kind;
    RelationId relation;
    const ShardSpec *spec;
    Str table; /* its encoded definition; empty for an index */
} ShardCommand;

/* The branches of a prepared transaction. */
typedef struct HeldBranches {
    Str key;  /* in RELATION_SHARD_STATE; empty: it has none */
    Str sets; /* a byte for each */
} HeldBranches;

typedef struct TxnWaker {
    void (*wake)(void *arg); /* may be NULL */
    void *arg;
} TxnWaker;

/* What is left of an event loop's commit across sets after its transaction has ended: once its
   record is durable, the participants are told. */
typedef struct CommitTail {
    /* Frees it, unless it returns false: it must then be called again, after a wake or on the pool.
       Without `is_durable` it tells nobody, and returns true. */
    bool (*finish)(struct CommitTail *self, bool is_durable);
} CommitTail;

typedef struct ShardLeader {
    uint32_t node; /* 0: none that this node can reach, or there is no cluster */
    bool is_this_node;
} ShardLeader;

/* The calls that a transaction has made to the sets that its node leads, and to the others. */
typedef struct BranchCalls {
    uint32_t local_count, remote_count;
} BranchCalls;

typedef struct RemoteOps {
    RemoteReadOps reads;
    const struct DelegationOps *delegation;
    RemoteTxn *(*start)(void *arg, Txn *txn);
    /* Aborts what is not committed. */
    void (*end)(RemoteTxn *remote);
    bool (*is_spread)(const RemoteTxn *remote);
    bool (*needs_pool)(const RemoteTxn *remote);
    BranchCalls (*count_calls)(const RemoteTxn *remote);
    void (*drop_copies)(RemoteTxn *remote);
    /* *flag is the `exists` or `skipped` of txn.h. The verdict is never TXN_WAIT. */
    Status (*row)(Ctx *ctx, RemoteTxn *remote, const RowOp *op, bool *flag, TxnVerdict *verdict);
    /* Sends a ROW_OP_FOLLOW. *answer lies in `scope`; it is empty if the row is as it was read. */
    Status (*follow)(Ctx *ctx, RemoteTxn *remote, const RowOp *op, Scope *scope, Str *answer);
    /* Whether all nodes know that operation. The answer stays the same for a RemoteTxn. */
    bool (*can_follow)(const RemoteTxn *remote);
    /* Sends the batch, or with `discards` forgets it. *is_clean false: an assumption was wrong. */
    Status (*flush)(Ctx *ctx, RemoteTxn *remote, bool discards, bool *is_clean);
    /* txn_check_late_writes in each branch, once it has the commits up to `ts`. */
    Status (*check_writes)(Ctx *ctx, RemoteTxn *remote, Timestamp ts);
    Status (*command)(Ctx *ctx, RemoteTxn *remote, const ShardCommand *command);
    void (*undo)(RemoteTxn *remote, WriteMark mark, bool releases_locks);
    /* Before the local commit: commits the only participant, or prepares all of them and adds the
       commit record to the local write set. */
    Status (*prepare)(Ctx *ctx, RemoteTxn *remote);
    /* After the local commit. */
    Status (*complete)(Ctx *ctx, RemoteTxn *remote, Timestamp commit_ts);
    /* PREPARE TRANSACTION. `hold` prepares the branches, which then outlive the RemoteTxn for as
       long as the key in *out has a row. Later, `resume` comes before the commit, and `release`
       after the key's deletion by a rollback is durable. */
    Status (*hold)(Ctx *ctx, RemoteTxn *remote, HeldBranches *out);
    Status (*resume)(Ctx *ctx, RemoteTxn *remote, const HeldBranches *branches);
    void (*release)(RemoteTxn *remote, const HeldBranches *branches);
    /* As lock_blockers, for a session that waits in a shard. */
    uint32_t (*blockers)(void *arg, int32_t pid, int32_t *out, uint32_t max);
    Status (*find_leader)(Ctx *ctx, void *arg, RelationId relation, uint32_t slot,
                          ShardLeader *out);
    const struct RemoteMonitorOps *monitor;
    /* See journal/journal.h. */
    Status (*journal)(Ctx *ctx, RemoteTxn *remote, const KeyPlace *near, const RowOp *op);
    uint64_t (*trim_journals)(void *arg, Timestamp floor_ts);
    /* See journal/audit.h. */
    Status (*store_audit)(Ctx *ctx, RemoteTxn *remote, const RowOp *op, bool *is_stored);
    bool (*is_leading)(void *arg);
    void (*trim_audit)(void *arg, Timestamp floor_ts);
    Status (*erase_sets)(Ctx *ctx, void *arg, Timestamp *ts, StrBuf *sets);
} RemoteOps;

/* Before the first session. */
void txn_manager_set_remote(TxnManager *manager, const RemoteOps *ops, void *arg);
/* Snapshots from now on are at or above `ts`, a commit timestamp of any set. */
void txn_manager_publish(TxnManager *manager, Timestamp ts);
Timestamp txn_manager_published_ts(const TxnManager *manager);
/* The cluster_ts of a snapshot taken now. */
Timestamp txn_manager_cluster_ts(TxnManager *manager);
/* Commits a request to erase up to `ts` in every set, and appends their ids, a byte each. */
Status txn_manager_erase_sets(Ctx *ctx, TxnManager *manager, Timestamp *ts, StrBuf *sets);
/* The sessions that block this one, here or in a shard. */
uint32_t txn_manager_blockers(TxnManager *manager, int32_t pid, int32_t *out, uint32_t max);
/* The node that leads a slot of a sharded relation, or all of any other. It does not block. */
Status txn_manager_find_leader(Ctx *ctx, TxnManager *manager, RelationId relation, uint32_t slot,
                               ShardLeader *out);

// --- for the layers above -----------------------------------------------------------------------

/* False on a single server, which keeps all rows itself. */
bool txn_can_shard(const Txn *txn);
/* It has used a sharded relation. */
bool txn_is_distributed(const Txn *txn);
/* It has a branch on another node, so ending it or rolling back waits for the network. */
bool txn_is_spread(const Txn *txn);
BranchCalls txn_count_branch_calls(const Txn *txn);
/* It is spread, and an event loop cannot even run its small statements or its commit. */
bool txn_needs_pool(const Txn *txn);
TxnWaker txn_waker(const Txn *txn);
/* The statement reads so few rows that a fragment does not pay for a shard of this node. */
void txn_note_small_statement(Txn *txn, bool is_small);
/* Lets txn_try_commit run on an event loop. If it sets the waiter's `ts`, the commit is not durable
   until the waiter is woken. It may also set *tail. After STATUS_TO_POOL the transaction is still
   there. */
void txn_offer_waiter(Txn *txn, DurableWaiter *waiter, CommitTail **tail);
Status txn_shard_command(Ctx *ctx, Txn *txn, const ShardCommand *command);
/* Moves a copy of the statement's snapshot to the newest commit; pin its view afterwards. */
void txn_advance_snapshot(Txn *txn, Snapshot *snapshot);
/* Limits each lock wait in a shard; 0: no limit. */
void txn_limit_remote_waits(Txn *txn, int64_t timeout_ms);

/* Shards that the statement probes often may be copied to this node, up to so many bytes. */
void txn_allow_shard_copies(Txn *txn, size_t bytes_max);
/* Frees them and allows no more. No other thread may be reading. */
void txn_drop_shard_copies(Txn *txn);

/* The READ COMMITTED statement reads one row by key and then locks it, so a `fetch` without a key
   can do both in one round trip. Kind 0: no such statement runs. */
void txn_expect_row(Txn *txn, RowOp fetch);

/* Whether txn_run_batched would save round trips. */
bool txn_wants_batch(const Txn *txn, RelationId relation);
/* Runs `work` with its inserts, updates, deletes and references queued, each assumed to succeed. If
   one does not, its writes are undone and it runs again, row by row. */
Status txn_run_batched(Ctx *ctx, Txn *txn, Status (*work)(void *arg), void *arg);
/* The same for inserts, claims and SKIP LOCKED locks. But if a key is taken, locked or changed, all
   writes are undone, the locks are released and *is_done is false. As it never waits, the order of
   its locks causes no deadlock. */
Status txn_try_batch(Ctx *ctx, Txn *txn, Status (*work)(void *arg), void *arg, bool *is_done);
/* The same, but it is undone in any case. *is_done tells whether it would have succeeded. */
Status txn_probe_batch(Ctx *ctx, Txn *txn, Status (*work)(void *arg), void *arg, bool *is_done);

// --- for the shard layer ------------------------------------------------------------------------

/* What the branches need to know of their transaction. */
typedef struct TxnProfile {
    int32_t pid;
    uint64_t late_max;
    int64_t lock_timeout_ms;
    size_t copy_bytes_max;
    const Snapshot *snapshot;
    const WriteSet *writes;
    const struct SerialReads *serial; /* NULL: its reads need no validation */
    WriteMark mark;                   /* of the operation at hand */
    DurableWaiter *waiter;
    CommitTail **tail;
    bool is_batching, is_small;
    bool only_tries; /* its batch waits for no lock */
} TxnProfile;
TxnProfile txn_profile(const Txn *txn);
/* It cannot commit in one shard alone. */
bool txn_commits_locally(const Txn *txn);

/* Started on first use; any thread. */
RemoteTxn *txn_remote(Txn *txn);
RemoteTxn *snapshot_remote(const Snapshot *snapshot);
/* A lock that it was granted may have been released by a commit as late as this, which its own
   coordinator may not have published yet (TXN-12). */
void txn_note_remote_commit(Txn *txn, Timestamp ts);
/* What txn_expect_row has announced; only once. */
RowOp txn_take_expected_row(Txn *txn);
/* Uses up a write number and returns it. */
WriteMark txn_take_mark(Txn *txn);

/* For another node's SERIALIZABLE transaction: the commit of this one fails if rows of this group
   among `reads` (key_ranges_write) have changed since `read_ts`. */
Status txn_vouch_for_reads(Ctx *ctx, Txn *txn, Timestamp read_ts, Str reads);

#endif
