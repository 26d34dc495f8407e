// SPDX-License-Identifier: Apache-2.0
//
// Delegation: the home leader lets followers coordinate transactions without asking it. For one
// epoch they share its clock, and it keeps the roles and databases unchanged. Within the epoch,
// each database has a lease: the leader holds weak locks there on their behalf, and keeps its
// definitions unchanged. A conflicting lock request ends that lease, or the epoch with all of them,
// and the locks of the followers' open transactions pass to proxies here.
// tests/shard/delegation.pml is the model. Thread-safe.
#ifndef DBASPOT_SHARD_DELEGATE_DELEGATE_H
#define DBASPOT_SHARD_DELEGATE_DELEGATE_H

#include "shard/coord/remote_txn.h"
#include "shard/delegate/clock.h"
#include "shard/delegate/clock_bound.h"
#include "txn/delegated.h"

/* A grant is valid for this long after it was requested. */
#define DELEGATION_NS  (800 * SHARD_MS_NS)
/* A delegation that has run out is waited for this long, since its leader may only have stalled. */
#define LAPSE_NS       (1500 * SHARD_MS_NS)
/* Who waits for the holder looks this often for a cancel or a new leader. */
#define HOLDER_POLL_NS (20 * SHARD_MS_NS)
#define RENEWAL_NS     (100 * SHARD_MS_NS)
/* After a recall, so that a series of DDL statements needs only one. */
#define PAUSE_NS       (30 * SHARD_MS_NS)
/* With this failpoint there is no pause, a follower waits for its lease, and nothing is steered to
   the leader. Otherwise that would run most statements of a test, which come just after DDL. */
#define EAGER_LEASES   "eager-leases"
/* How often a lease is ended to cover tables that have become free. */
#define WIDEN_NS       (2000 * SHARD_MS_NS)

/* The leader's stand-in for a follower's transaction. */
typedef struct Proxy {
    struct Proxy *next;
    NodeId node;
    uint64_t number;
    size_t locks_bytes; /* of the claim that it has taken over */
    LockOwner owner;
    StrBuf wanted;         /* the lock that it has asked for last */
    _Atomic bool is_woken; /* the call that waits for that should answer */
    uint32_t users;        /* calls under way */
    int64_t confirmed_ns, reported_ns;
    RemoteWait wait;
    OpenCommit commit; /* name zero: none */
    WriteMark mark;    /* of the transaction's writes, when its commit began */
} Proxy;

typedef struct Grantee {
    NodeId node;
    int64_t until_ns; /* boot time */
    Timestamp limit_ts;
} Grantee;

/* What a follower's REPEATABLE READ transactions need of the leader's history, should they move. */
typedef struct SnapshotHold {
    Timestamp ts;    /* the oldest; TIMESTAMP_MAX: none */
    uint64_t number; /* grows with each such transaction */
} SnapshotHold;

typedef struct NodeHold {
    NodeId node;
    SnapshotHold hold;
    int64_t confirmed_ns;
} NodeHold;

/* Of one database, on the leader. It is wanted, then locked, then offered under an id. */
typedef struct Lease {
    struct Lease *next;
    struct Grantor *grantor;
    Oid database;
    _Atomic bool is_recalled;
    _Atomic int64_t asked_ns;
    uint64_t id;       /* unique in the term, and at or above its epoch; 0: it is not offered */
    Timestamp from_ts; /* the definitions are unchanged from this commit on */
    uint64_t grantees; /* a bit for each of Grantor.grantees that has had it */
    StrBuf loans;      /* see loans.c */
    int64_t lends_from_ns;
    /* Only the grantor's thread changes the rest. */
    LockOwner owner;
    StrBuf cover, missed; /* lock lists: what followers may take, and what was busy */
    SetId only_set;       /* that has all rows of the database; 0: none has */
    bool is_spread;       /* a table has shown that none has */
    int64_t began_ns, rests_until_ns;
} Lease;

typedef struct Recall {
    uint64_t id;       /* of the lease, or the epoch */
    Oid database;      /* 0: the epoch */
    uint64_t grantees; /* as in Lease */
} Recall;

/* The leader's side. */
typedef struct Grantor {
    Coordinator *coordinator;
    Thread thread;
    LeaderClock clock;
    _Atomic Timestamp limit_ts;
    _Atomic uint32_t obligations;   /* proxies, and one for an epoch */
    _Atomic uint32_t lending_count; /* leases with loans */

    Mutex signal_mutex;            /* taken last, also by the lock table */
    Condition signal, lock_signal; /* for the thread; for the calls that wait for locks */
    _Atomic uint64_t wakes_count;  /* of the second */
    bool has_work;
    _Atomic bool is_recalled, is_wanted;
    int64_t began_ns, ticked_ns; /* the thread's */

    Mutex mutex;     /* guards the rest */
    Timestamp epoch; /* the commit that began it; 0: none */
    LockOwner owner;
    Scope *scope;
    U64Map *leases; /* by database */
    Lease *newest_lease;
    uint64_t last_lease_id;
    uint32_t grantees_count;
    Grantee grantees[MEMBERS_MAX];
    Proxy *proxies;
    uint32_t holds_count;
    NodeHold holds[MEMBERS_MAX];
} Grantor;

/* Of one database, on a follower. */
typedef struct HeldLease {
    struct HeldLease *next;
    Oid database;
    int64_t used_ns;
    bool is_asked; /* by the renewal under way */
    uint64_t id;   /* 0: it is only wanted, and has none of the rest */
    Timestamp from_ts;
    SetId only_set; /* as in Lease */
    /* Whether the leader keeps its history for snapshots that it is not told of: see holds.c. */
    bool asks_history, has_history;
    Scope *scope;
    U64Map *cover;  /* the locks that need no call */
    U64Map *blocks; /* of row ids and sequence values */
} HeldLease;

/* A follower's side. */
typedef struct Holder {
    Coordinator *coordinator;
    Thread thread;
    _Atomic Timestamp floor_ts; /* at or above all that its sessions have seen */

    Mutex mutex; /* guards the rest, and the claims of its transactions */
    Condition changed, committed, drawn, renewed;
    bool is_running, has_news;
    int64_t used_ns, suspended_until_ns;
    int64_t eager_from_ns; /* after a wait for EAGER_LEASES was in vain */
    uint64_t term;
    Timestamp epoch, recalled_epoch;
    int64_t until_ns, until_wall_us; /* by the boot clock, and by the wall clock */
    Timestamp clock_offset, limit_ts;
    ClockBound bound;
    uint32_t exact_count;   /* timestamps that wanted the bound since the last renewal */
    int64_t bound_until_ns; /* renewals ask for one until then */
    Scope *scope;
    U64Map *leases; /* by database */
    HeldLease *newest_lease;
    uint64_t numbers_count, holds_count;
    RemoteTxn *txns;
    bool has_doubts; /* a one-phase commit of this epoch got no answer */
} Holder;

extern const DelegationOps delegation_ops;

/* grantor.c */
Grantor *grantor_new(Coordinator *coordinator);
/* `inherits`: an earlier leader may have granted delegations. */
Status grantor_start(Ctx *ctx, Grantor *self, bool inherits);
void grantor_stop(Grantor *self);
LockTable *grantor_locks(const Grantor *self);
void grantor_wake(Grantor *self);
/* Nothing more is granted in it. */
void grantor_end_epoch_soon(Grantor *self);
/* Afterwards its locks may be released. False: this node no longer leads. */
bool grantor_recall(Ctx *ctx, Grantor *self, Recall recall);

/* leases.c. The first returns whether it has locked any; they are offered after the next commit. */
bool leases_lock_wanted(Grantor *self);
void leases_offer(Grantor *self, Timestamp from_ts);
/* Of every database, for those that an earlier leader may have granted. */
void leases_lock_all(Grantor *self);
/* Notes what a renewal asks for, and answers unless `grantee` is NULL. False: some are missing. */
bool leases_grant_locked(Grantor *self, const Grantee *grantee, Str asked, StrBuf *reply);
/* Whether it still holds its locks. */
bool leases_has_locked(const Grantor *self, uint64_t id);
/* Those that are in somebody's way, can cover more, or are no longer wanted. */
void leases_end_due(Ctx *ctx, Grantor *self);
/* REQUIRES: the epoch has been recalled. */
void leases_release_all_locked(Grantor *self);
void leases_free_all_locked(Grantor *self);

/* loans.c. The first comes before the values are drawn; false: the node may have only one. */
bool loans_lend(Grantor *self, const Object *sequence, NodeId node, uint64_t lease_id);
void loans_end_locked(Lease *lease);
Status loans_reclaim(Ctx *ctx, Coordinator *coordinator, const SequenceUse *use);

/* proxies.c. Both return false or NULL if the claim's locks have been lost. */
bool proxies_take_locks_locked(Grantor *self, const Claim *claim, LockOwner *owner);
Proxy *proxies_ensure_locked(Grantor *self, const Claim *claim);
/* Drops the node's proxies up to `newest`, except those whose numbers are in `open`. */
void proxies_confirm_locked(Grantor *self, NodeId node, uint64_t newest, Str open);
/* Drops those of nodes that are down, or silent since then. */
void proxies_expire_locked(Grantor *self, int64_t since_ns);
/* The calls that wait for locks check whether they can answer. */
void proxies_wake(void *grantor);
/* Answers CALL_CLOCK. */
Status proxies_put_clock(Ctx *ctx, Served *call);

/* holds.c */
void snapshot_hold_encode(StrBuf *out, SnapshotHold hold);
SnapshotHold snapshot_hold_decode(ByteReader *reader);
/* From a renewal, which replaces the holds that it knows of. */
void holds_confirm_locked(Grantor *self, NodeId node, SnapshotHold hold);
/* As proxies_expire_locked. */
void holds_expire_locked(Grantor *self, int64_t since_ns);

/* holder.c */
Holder *holder_new(Coordinator *coordinator);
void holder_stop(Holder *self);
bool holder_is_valid_locked(const Holder *self);
/* It is not valid, but its next renewal will probably continue the epoch. */
bool holder_has_lapsed_locked(const Holder *self);
bool holder_covers(void *coordinator, uint32_t database, uint32_t table);
/* At or below the leader's clock. */
Timestamp holder_now_locked(const Holder *self);
/* A set was out of reach: new transactions go to the leader for a while. */
void holder_suspend(Holder *self);
void holder_add(Holder *self, RemoteTxn *txn);
void holder_remove(Holder *self, RemoteTxn *txn);
void holder_release_departed(RemoteTxn *txn);
/* Before a REPEATABLE READ transaction asks for its snapshot. */
SnapshotHold holder_hold(Holder *self, RemoteTxn *txn, Timestamp ts);
/* Instead, if one set has all rows of its database: raises *ts, and holds that. Returns the set,
   or 0 if the leader must be asked. */
SetId holder_hold_for_set(Holder *self, RemoteTxn *txn, Timestamp *ts);
/* The least timestamp that its transactions read at. */
Timestamp holder_horizon(Holder *self);

/* held_leases.c, under the Holder's mutex. A lease counts only while the epoch is valid. */
HeldLease *held_leases_find(const Holder *self, Oid database);
bool held_lease_covers(const HeldLease *lease, const LockTag *tag, uint8_t mode);
void held_leases_want(Holder *self, Oid database, int64_t now_ns);
/* It stays wanted, but the renewal under way cannot bring it back. */
void held_leases_drop(Holder *self, Oid database);
/* Those that have not been used since then. */
void held_leases_forget(Holder *self, int64_t since_ns);
/* The two halves of a renewal. The first returns whether it must ask for history from now on, and
   the second whether it has all that it wants. */
bool held_leases_ask(Holder *self, StrBuf *out);
bool held_leases_renew(Holder *self, ByteReader *reply);

/* delegated_txn.c */
/* The valid lease that protects all its locks; NULL: there is none. */
HeldLease *delegated_lease_locked(RemoteTxn *self);
/* Waits while the delegation has lapsed. It may still be invalid afterwards. */
Status delegated_await_renewal(Ctx *ctx, RemoteTxn *self);
/* It has a lease, and its pinned definitions are those of that lease. */
bool delegated_is_current(RemoteTxn *self);
/* The locks that it needs, in the order that its savepoints count. Its claim may have more. */
void delegated_list_locks(RemoteTxn *self, StrBuf *out);
/* A call to the leader that begins with the claim. The second function raises 40001 without a
 * reply. */
StrBuf *delegated_request(RemoteTxn *self, CallKind kind);
Status delegated_call(Ctx *ctx, RemoteTxn *self, CallResult *result);
/* Without a lease: the leader's clock. This node then has the home group's commits up to there. */
Status delegated_catch_up(Ctx *ctx, RemoteTxn *self, Timestamp *clock_ts);
/* During an upgrade from 0.2.0. `result` NULL: the wait has ended. E_DEADLOCK for a victim. */
Status delegated_report_wait(Ctx *ctx, RemoteTxn *self, SetId set, const RowsResult *result);
/* Around a one-phase commit; false: it must go through the leader. */
bool delegated_begin_commit(RemoteTxn *self, CommitWindow *out);
void delegated_end_commit(RemoteTxn *self, bool is_in_doubt);

/* read_time.c */
Status delegated_begin_statement(Ctx *ctx, RemoteTxn *self, const DelegatedStatement *statement,
                                 Timestamp *ts);
Timestamp delegated_next_snapshot(RemoteTxn *self);
Status delegated_confirm_definitions(Ctx *ctx, RemoteTxn *self);
Status delegated_exact_snapshot(Ctx *ctx, RemoteTxn *self, Timestamp *ts);
Status delegated_fix_snapshot(Ctx *ctx, RemoteTxn *self);

/* counters.c */
Status delegated_take_row_ids(Ctx *ctx, RemoteTxn *self, RelationId relation, uint64_t count,
                              uint64_t *first);
Status delegated_next_value(Ctx *ctx, RemoteTxn *self, uint32_t sequence, int64_t cache,
                            int64_t *out);
bool delegated_borrows_sequence(RemoteTxn *self, uint32_t sequence);

/* transfer.c */
Timestamp transfer_depart(RemoteTxn *self, StrBuf *out);
void transfer_arrive(RemoteTxn *self, ByteReader *state);
Status transfer_adopt(Ctx *ctx, RemoteTxn *self, bool has_snapshot);

#endif
