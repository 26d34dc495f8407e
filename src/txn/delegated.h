// SPDX-License-Identifier: Apache-2.0
//
// Transactions that a follower of the home group coordinates. Such a transaction has its catalog
// and snapshot pinned like any on a replica, and writes only sharded relations.
// Its locks in the home group are kept by the shard layer (shard/delegate/).
// A statement that finds that it belongs on another node raises STATUS_MOVE, and is undone.
#ifndef DBASPOT_TXN_DELEGATED_H
#define DBASPOT_TXN_DELEGATED_H

#include "base/bytes.h"
#include "txn/lock.h"
#include "txn/txn.h"

typedef struct RemoteTxn RemoteTxn;

/* Of a database, or with 0 of what all share. A delegation holds it in SHARE mode; a change of a
   definition or of a shard map takes it in ROW EXCLUSIVE mode before it commits. One that also
   relies on the absence of large objects holds it in EXCLUSIVE mode, and their writers take ROW
   SHARE. The tag points to the argument. */
static inline LockTag definitions_lock(const uint32_t *database)
{
    return (LockTag){.kind = LOCK_TABLE,
                     .key = {(const char *)database, *database ? sizeof *database : 0}};
}

typedef enum CatalogChange {
    CHANGE_OF_STATISTICS = 1, /* a plan that was made with the old ones stays right */
    CHANGE_OF_DEFINITIONS,
} CatalogChange;

/* Describes a write to RELATION_CATALOG, of an object in that database or with 0 of a shared one.
   Delegations outlast a commit of statistics alone. */
void txn_note_catalog_change(Txn *txn, CatalogChange change, uint32_t database);
/* The database whose tables, sequences and shard maps it uses; 0, as at first: any. */
void txn_set_database(Txn *txn, uint32_t database);
uint32_t txn_database(const Txn *txn);

static inline uint8_t table_lock_bit(TableLock mode)
{
    return (uint8_t)(mode - TABLE_ACCESS_SHARE);
}

typedef struct DelegatedStatement {
    const RelationId *relations; /* of its sharded tables */
    uint32_t relations_count;
    bool can_retry; /* any of its reads may return STATUS_RETRY */
    /* For routines or rechecks. Each snapshot gets its timestamp when it is taken. */
    bool nests_snapshots;
    bool is_nested;
    bool inherits; /* it reads at the snapshot of a statement that encloses it */
    /* Unless 0, it is the rest of the statement with this snapshot, whose retries are its own. */
    Timestamp continues_ts;
    bool is_final; /* it cannot run again or move once it has begun, and has its table locks by then
                    */
} DelegatedStatement;

/* A value has been drawn from a sequence without a CACHE, or set. */
typedef struct SequenceUse {
    uint32_t database, sequence;
    uint32_t node;    /* that has asked for the value; 0: the leader */
    bool can_restart; /* on an event loop: STATUS_TO_POOL instead of a wait */
} SequenceUse;

/* See the functions of the same names below. `arg` is that of RemoteOps. */
typedef struct DelegationOps {
    /* On the leader: publishes a timestamp at or above all commits of followers. */
    void (*publish_clock)(void *arg);
    bool (*covers)(void *arg, uint32_t database, uint32_t table);
    Status (*lock)(Ctx *ctx, RemoteTxn *remote, const LockTag *tag, uint8_t mode);
    void (*release_locks)(RemoteTxn *remote);
    /* After a rollback to a savepoint: keeps only the locks of txn_lock_owner. */
    void (*shrink_claim)(RemoteTxn *remote, bool has_released);
    Status (*validate_pin)(Ctx *ctx, RemoteTxn *remote, bool runs_routines, bool *is_valid);
    /* With `nests_snapshots` it may replace *ts, the timestamp of the statement's snapshot. */
    Status (*begin_statement)(Ctx *ctx, RemoteTxn *remote, const DelegatedStatement *statement,
                              Timestamp *ts);
    Timestamp (*next_snapshot)(RemoteTxn *remote);
    /* A timestamp at or above all commits in the sets, which this node's definitions are right for.
     */
    Status (*exact_snapshot)(Ctx *ctx, RemoteTxn *remote, Timestamp *ts);
    Status (*confirm_definitions)(Ctx *ctx, RemoteTxn *remote);
    Status (*fix_snapshot)(Ctx *ctx, RemoteTxn *remote);
    Status (*take_row_ids)(Ctx *ctx, RemoteTxn *remote, RelationId relation, uint64_t count,
                           uint64_t *first);
    Status (*next_value)(Ctx *ctx, RemoteTxn *remote, uint32_t sequence, int64_t cache,
                         int64_t *out);
    bool (*borrows_sequence)(RemoteTxn *remote, uint32_t sequence);
    Status (*reclaim_sequence)(Ctx *ctx, void *arg, const SequenceUse *use);
    /* Returns the timestamp of its one snapshot, or 0. */
    Timestamp (*depart)(RemoteTxn *remote, StrBuf *out);
    void (*release_departed)(RemoteTxn *remote);
    void (*arrive)(RemoteTxn *remote, ByteReader *state);
    Status (*adopt)(Ctx *ctx, RemoteTxn *remote, bool has_snapshot);
    Timestamp (*newest_ts)(void *arg);
    void (*observe)(void *arg, Timestamp ts);
} DelegationOps;

// --- for sessions -------------------------------------------------------------------------------

/* Whether the cluster has ever had a sharded table. */
bool txn_manager_has_shards(const TxnManager *manager);
/* Whether this follower's delegation covers the table, or with 0 the database's definitions. If
   not, it asks for one in the background. */
bool txn_manager_covers(TxnManager *manager, uint32_t database, uint32_t table);
/* At or above every commit to a shard that this node has coordinated or read. */
Timestamp txn_manager_newest_ts(TxnManager *manager);
/* Orders this node's later transactions after a timestamp that a session brings along. */
void txn_manager_observe(TxnManager *manager, Timestamp ts);

/* On the leader, before the use counts: waits until no follower has earlier values. */
Status txn_manager_reclaim_sequence(Ctx *ctx, TxnManager *manager, const SequenceUse *use);
/* Waits until no follower has a delegation in its database; none is granted before it ends. */
Status txn_recall_delegations(Ctx *ctx, Txn *txn);

/* REQUIRES: it is pinned, and has no snapshot that it must keep. */
void txn_delegate(Txn *txn);
bool txn_is_delegated(const Txn *txn);
/* After a statement's table locks. *is_valid false: the pin may have been out of date, and the node
   has now caught up; pin again, which needs no further check. */
Status txn_validate_pin(Ctx *ctx, Txn *txn, bool runs_routines, bool *is_valid);
Status txn_begin_delegated_statement(Ctx *ctx, Txn *txn, const DelegatedStatement *statement);
/* Before the statement's rows are sent: it has a snapshot even if it has read no shard. */
Status txn_fix_delegated_snapshot(Ctx *ctx, Txn *txn);
/* After a running statement has locked a further table. On a follower, the statement moves or runs
   again if that table may have changed since the pin. */
Status txn_confirm_definitions(Ctx *ctx, Txn *txn);
/* As txn_consequence_begin. On a follower too, the snapshot has the commits of all who held the
   transaction's locks before. After a failure there is nothing to end. */
Status txn_exact_consequence_begin(Ctx *ctx, Txn *txn, bool newest, Snapshot *outer,
                                   const Snapshot **out);
/* After the outermost statement, however it has ended. */
void txn_end_delegated_statement(Txn *txn);
/* Between those calls for a statement that runs routines. */
bool txn_runs_delegated_routines(const Txn *txn);
/* False for a follower's statement that has only one timestamp. */
bool txn_can_advance_snapshot(const Txn *txn);
Status txn_next_sequence_value(Ctx *ctx, Txn *txn, uint32_t sequence, int64_t cache, int64_t *out);
/* Whether this node gets the values of that sequence in blocks, although it has no CACHE. */
bool txn_borrows_sequence(Txn *txn, uint32_t sequence);

/* It has no snapshot, lock, write or hook, so it could as well begin on another node. */
bool txn_is_untouched(const Txn *txn);
/* While the offer stands, the first use of a shard that another node leads raises STATUS_MOVE. */
void txn_offer_route(Txn *txn, bool offers);
bool txn_offers_route(const Txn *txn);
/* Raises STATUS_MOVE. `node` 0: the leader. */
Status txn_move(Ctx *ctx, Txn *txn, uint32_t node);
uint32_t txn_move_target(const Txn *txn);
/* Raises a STATUS_MOVE that the nearest enclosing statement with a snapshot of its own may turn
   into STATUS_RETRY, with the second function. If none does, the transaction moves to the leader.
 */
Status txn_ask_for_retry(Ctx *ctx, Txn *txn);
Status txn_take_retry(Ctx *ctx, Txn *txn, Status st);
/* Whether a running statement goes on with its snapshot after a lock wait. */
bool txn_waits_in_place(const Txn *txn);
/* Makes it untouched again, but for the values that its undone statement has drawn. */
void txn_start_over(Txn *txn);

/* Encodes it for the leader, between two statements; abort it afterwards. The result keeps its
   branches open until it is released; it is NULL if the transaction has only passed through. */
RemoteTxn *txn_depart(Txn *txn, StrBuf *out);
void txn_release_departed(TxnManager *manager, RemoteTxn *departed);
/* Continues it in a new transaction. The second call blocks, and must come before any other use;
   it raises 40001 if a lock or a branch was lost. */
void txn_arrive(Txn *txn, ByteReader *state);
Status txn_adopt(Ctx *ctx, Txn *txn);

/* Lowers a fresh pin to where this node's replicas of the sets are, but not below `floor_ts`. */
void txn_lower_pin(Txn *txn, Timestamp floor_ts);

// --- for the shard layer ------------------------------------------------------------------------

void txn_manager_note_shards(TxnManager *manager);
void txn_manager_set_delegating(TxnManager *manager, bool is_delegating);
bool txn_manager_is_delegating(const TxnManager *manager);
/* Keeps what followers' snapshots at `ts` need after a move; TIMESTAMP_MAX: none. */
void txn_manager_hold_history(TxnManager *manager, Timestamp ts);
/* The target of txn_lower_pin; a replica keeps its history from there on. */
void txn_manager_raise_safe_ts(TxnManager *manager, Timestamp ts);
LockOwner *txn_lock_owner(Txn *txn);

#endif
