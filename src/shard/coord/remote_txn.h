// SPDX-License-Identifier: Apache-2.0
//
// The coordinator's state of one transaction: its branches, and the shard maps that it has used.
// Parallel workers of a statement take turns under its mutex.
#ifndef DBASPOT_SHARD_COORD_REMOTE_TXN_H
#define DBASPOT_SHARD_COORD_REMOTE_TXN_H

#include "shard/coord/coordinator.h"
#include "shard/coord/shard_map.h"
#include "storage/table/table_changes.h"
#include "txn/delegated.h"

typedef struct RemoteBranch {
    SetCall *call;
    StrBuf ops;                     /* not sent yet */
    size_t certain_bytes;           /* of those, the leading ones that cannot be refused */
    WriteMark first_write, last_op; /* 0: none */
    bool is_preparing, is_prepared;
    bool is_parked;      /* its call is posted, and remote_collect has not taken the reply */
    bool posted_writes;  /* that call has some that cannot be refused */
    StrBuf posted_fetch; /* the operation, while the call's reply may serve it; else empty */
    bool is_told;        /* the outcome has been sent */
    StrBuf reads;        /* what a SERIALIZABLE commit has it validate; empty: not such a commit */
    bool has_reads;
    TxnName name;     /* that it is prepared under; until then its own, or zeros */
    bool has_replied; /* in the last exchange */
    /* The last snapshot that it was not ahead of (read_time.c). */
    uint64_t checked_in;
    Timestamp checked_ts;
} RemoteBranch;

typedef struct MapEntry {
    const ShardMap *seen, *locked; /* at the snapshot, and the newest; NULL: not known */
    Timestamp seen_ts;
    uint64_t locked_releases;
    uint64_t writes_count; /* undone ones too; 1 stands for those before a move to this node */
} MapEntry;

/* Of a transaction that a follower coordinates. */
typedef struct Delegated {
    /* Under the Holder's mutex. */
    RemoteTxn *next, **link; /* `link` points to this one */
    Claim claim;
    Oid database;
    StrBuf locks;
    _Atomic bool has_proxy; /* or may have */
    bool is_committing;     /* in one phase */
    bool is_released;       /* it has moved to the leader, and can be ended */
    Timestamp held_ts;      /* the leader keeps its history from here on; 0: no need */

    Call call; /* to the leader */
    bool has_reported_wait;
    bool has_left_wait; /* it has given up a wait for a lock, for which its proxy is still queued */
    uint64_t errand_hold; /* the number of the hold that it has left as an errand; 0: none */
    Timestamp awaited_ts; /* the upper bound that its snapshot must reach; 0: none */
    DelegatedStatement statement;
    /* The number of the newest snapshot. That of a statement which inherits one does not count. */
    uint64_t statements_count;
    Timestamp leader_ts;  /* the snapshot of a statement without a lease */
    size_t vouched_bytes; /* the part of `locks` that it held when it got that */
    _Atomic Timestamp read_ts;
    bool is_fixed, is_exact; /* read_ts will not be raised; it needs no check in any set */
    bool was_behind;         /* the last attempt failed that check */
    bool has_waited;         /* for a row, in any attempt of the outermost statement */
    /* Exact, and from a wait of the outermost statement; 0: none. An older snapshot that turns out
       to be behind is replaced by it, through `retry_ts`, which only the next attempt uses. */
    Timestamp waited_ts, retry_ts;
    Timestamp retried_ts; /* the last `retry_ts` that the outermost statement has used; 0: none */
    /* Of a further snapshot that needs no check: the last one if the statement has several, and
       else the first of a constraint. 0: none. */
    Timestamp exact_ts;
    uint32_t behind_count; /* of a statement that runs routines */
} Delegated;

struct RemoteTxn {
    CommitTail tail; /* first */
    Coordinator *coordinator;
    Txn *txn;
    enum { REMOTE_LEADER, REMOTE_DELEGATED, REMOTE_REPLICA_READER } role;
    Delegated delegated;
    Str arrival; /* see transfer.c */
    Mutex mutex;
    Scope *scope, *scratch;
    U64Map *maps; /* MapEntry */
    SetId last_set;
    RemoteBranch *branches[SETS_MAX];
    bool has_lost_branch; /* it can only be rolled back as a whole */
    bool has_changed_maps, is_waiting;
    bool notes_moves; /* the cluster knew ROW_OP_NOTE_MOVE when it began */
    TxnWaker waker;   /* without one, no call is parked */
    BranchCalls calls;
    uint32_t parked_count;
    int64_t posted_ns;
    bool may_have_journaled; /* it may have written to a set's change journal (SHARD-22) */

    struct PieceCopies *copies; /* of the outermost statement; NULL: it has probed little */
    uint64_t probe_rounds;      /* of that statement */

    RelationId batch_relation; /* of the queued operations that can be refused; 0: none */
    bool batch_failed;
    bool batch_only_adds; /* so the order of its locks does not matter */
    /* The row that the statement has locked by a fetch; relation 0: none. */
    RowOp fetched;
    StrBuf fetched_key;

    Timestamp bound_ts; /* the greatest of its prepared branches */
    /* A commit that an event loop has begun goes on from these three. */
    SetId log;            /* that it has chosen; 0: none */
    Timestamp promise_ts; /* 0: it has not decided to use that */
    bool has_record;      /* the anchor has been given the record */
    /* Of the tail, which frees it in place of the transaction's end. */
    Timestamp tail_ts; /* 0: there is none */
    Str news;
    bool is_unheard; /* a participant has not confirmed the outcome */
    OpenCommit commit;
    enum { COMMIT_NONE, COMMIT_PREPARING, COMMIT_RECORDED } phase;
    bool is_held; /* its branches are those of a prepared transaction, and do not end with it */
};

extern const RemoteOps remote_txn_ops;
extern const struct FragmentOps remote_fragment_ops;

/* remote_txn.c. Every operation runs between these two; leave also if entering fails. */
Status remote_enter(Ctx *ctx, RemoteTxn *self);
/* The same for one that can run on an event loop, because it checks before each wait. */
Status remote_enter_briefly(Ctx *ctx, RemoteTxn *self);
Status remote_leave(RemoteTxn *self, Status st);
/* Before the use of one set: raises STATUS_MOVE if the transaction should begin at its leader. */
Status remote_steer(Ctx *ctx, RemoteTxn *self, SetId set);
/* The thread is about to block, so its pool should replace it. */
void remote_block(RemoteTxn *self);
void remote_unblock(RemoteTxn *self);
/* Fails if a lock wait that began then should end. */
Status remote_keep_waiting(Ctx *ctx, const RemoteTxn *self, int64_t since_ns);
RemoteBranch *remote_branch(RemoteTxn *self, SetId set);
/* Begins a call that carries the queued operations, unless one is begun; *is_new may be NULL. */
StrBuf *remote_request(RemoteTxn *self, SetId set, CallKind kind, Timestamp read_ts, bool *is_new);
/* Sends all calls that are begun, and awaits all; returns the first error. */
Status remote_exchange(Ctx *ctx, RemoteTxn *self);
/* Nothing of the begun call has been applied. What cannot be refused stays queued. */
void remote_withdraw(RemoteBranch *branch);
/* After a call has ended with `st`. */
void remote_note_result(RemoteTxn *self, RemoteBranch *branch, Status st, bool had_writes);
bool remote_is_spread(const RemoteTxn *self);
void remote_free(RemoteTxn *self);
/* SHARD-21: before a statement acts on a set's rows, which may be those of a newer leader. */
Status remote_check_drawn(Ctx *ctx, RemoteTxn *self);

static inline ByteReader *remote_reply(RemoteTxn *self, SetId set)
{
    return &self->branches[set]->call->call.reply;
}

/* remote_park.c. As remote_exchange, but an event loop posts its calls to other nodes and returns
   STATUS_TO_POOL. The next attempt, there or on the pool, collects the replies when it enters. */
Status remote_exchange_or_park(Ctx *ctx, RemoteTxn *self);
Status remote_collect(Ctx *ctx, RemoteTxn *self);
/* For work that cannot stop. A branch whose reply an event loop would have to await is lost. */
void remote_collect_quietly(RemoteTxn *self);
/* Asks the server to step the session again on its loop, unless the replies are overdue. */
void remote_park(const RemoteTxn *self);

/* delegate/read_time.c: before the requests of a read, for each, and after their exchange. */
typedef enum ReadSpread { READ_ONE_SET, READ_SEVERAL_SETS, READ_UNCHECKED } ReadSpread;
Status read_time_prepare(Ctx *ctx, RemoteTxn *self, ReadSpread spread, Timestamp ts);
/* While it waits for a row's lock: gets an exact timestamp from before the grant. */
Status read_time_note_wait(Ctx *ctx, RemoteTxn *self);
/* Before any other request that has a timestamp. */
Status read_time_fix(Ctx *ctx, RemoteTxn *self);
void read_time_stamp(const RemoteTxn *self, SetId set, SetHeader *header);
Status read_time_accept(Ctx *ctx, RemoteTxn *self);
Status read_time_accept_reply(Ctx *ctx, RemoteTxn *self, SetCall *call);

/* maps.c */
MapEntry *maps_entry(RemoteTxn *self, RelationId relation);
Status maps_at_snapshot(Ctx *ctx, RemoteTxn *self, const Snapshot *snapshot, RelationId relation,
                        const ShardMap **out);
/* The newest, which no move changes before the transaction ends (SHARD-7). *out NULL: none. */
Status maps_lock(Ctx *ctx, RemoteTxn *self, RelationId relation, const ShardMap **out);
void maps_forget(RemoteTxn *self);
/* The map that its reads have used; *out NULL: the relation is younger than its snapshot. */
Status maps_of_reads(Ctx *ctx, RemoteTxn *self, RelationId relation, const ShardMap **out);
Status maps_put(Ctx *ctx, RemoteTxn *self, RelationId relation, const ShardMap *map);
/* By the newest committed map, outside any transaction. */
Status maps_find_leader(Ctx *ctx, void *coordinator, RelationId relation, uint32_t slot,
                        ShardLeader *out);
/* STATUS_RETRY, or 40001 above READ COMMITTED. */
Status maps_moved(Ctx *ctx, const RemoteTxn *self);

/* remote_write.c */
void remote_queue(RemoteTxn *self, SetId set, const RowOp *op, WriteMark mark);
/* Queues a write that takes no lock; `row` NULL deletes. */
void remote_put(RemoteTxn *self, SetId set, RelationId relation, Str key, const Str *row);
/* Sends the queued operations that can be refused, before any other call. */
Status remote_settle_batch(Ctx *ctx, RemoteTxn *self);
Status remote_row(Ctx *ctx, RemoteTxn *self, const RowOp *op, bool *flag, TxnVerdict *verdict);
/* Serves a look-up that txn_expect_row has announced; *found false: read it as usual. */
Status remote_fetch(Ctx *ctx, RemoteTxn *self, const RemoteRead *request, Str *row, bool *found);
Status remote_follow(Ctx *ctx, RemoteTxn *self, const RowOp *op, Scope *scope, Str *answer);
Status remote_flush(Ctx *ctx, RemoteTxn *self, bool discards, bool *is_clean);
Status remote_check_writes(Ctx *ctx, RemoteTxn *self, Timestamp ts);
void remote_undo(RemoteTxn *self, WriteMark mark, bool releases_locks);

/* remote_read.c: the mark from which on the snapshot does not see the transaction's writes. */
WriteMark remote_own_mark(const Snapshot *snapshot);
/* The last two read the given shards, whatever the request's relation. */
Status remote_get(Ctx *ctx, const RemoteRead *request, Str *rows, bool *found);
Status remote_scan(Ctx *ctx, const RemoteRead *request, RemoteScan **out);
struct FilteredRead;
Status remote_filtered_scan(Ctx *ctx, const struct FilteredRead *read, RemoteScan **out);
Status remote_start_scans(Ctx *ctx, const RemoteRead *request, const KeyRange *ranges,
                          uint32_t count, uint32_t rows, ScanStart *out);
Status remote_is_far(Ctx *ctx, const RemoteRead *request, bool *out);
Status remote_split(Ctx *ctx, const RemoteRead *request, uint32_t parts_max, KeyRange **out,
                    uint32_t *count);
Status remote_get_from(Ctx *ctx, const RemoteRead *request, const ShardMap *map, Str *rows,
                       bool *found);
RemoteScan *remote_scan_of(const RemoteRead *request, const Shard *shards, uint32_t count);

/* remote_changes.c */
Status remote_changes(Ctx *ctx, const RemoteRead *request, Timestamp since, ChangedKeys each,
                      void *arg);

/* remote_journal.c */
Status remote_journal(Ctx *ctx, RemoteTxn *self, const KeyPlace *near, const RowOp *op);
RemoteScan *remote_scan_sets(const RemoteRead *request);
uint64_t remote_trim_journals(void *arg, Timestamp floor_ts);
Status remote_store_audit(Ctx *ctx, RemoteTxn *self, const RowOp *op, bool *is_stored);
bool remote_is_leading(void *arg);
void remote_trim_audit(void *arg, Timestamp floor_ts);
Status remote_erase_sets(Ctx *ctx, void *arg, Timestamp *ts, StrBuf *ids);

/* remote_commit.c */
Status remote_prepare(Ctx *ctx, RemoteTxn *self);
Status remote_complete(Ctx *ctx, RemoteTxn *self, Timestamp commit_ts);
/* Ends all branches that have not committed. */
void remote_abort(RemoteTxn *self);

/* remote_decide.c: tells the branches the outcome, 0 for an abort, and forgets them. After a commit
   an event loop leaves that to the transaction's CommitTail. */
void remote_decide(RemoteTxn *self, Timestamp commit_ts, Str news);

/* For remote_hold.c: the sets in which it has a branch, and preparing those. */
typedef struct SetList {
    uint32_t count;
    uint8_t ids[SETS_MAX];
} SetList;
Status remote_find_participants(Ctx *ctx, RemoteTxn *self, SetList *out);
Status remote_prepare_branches(Ctx *ctx, RemoteTxn *self, const SetList *sets, TxnName name);

/* remote_hold.c */
Status remote_hold(Ctx *ctx, RemoteTxn *self, HeldBranches *out);
Status remote_resume(Ctx *ctx, RemoteTxn *self, const HeldBranches *branches);
void remote_release(RemoteTxn *self, const HeldBranches *branches);

/* remote_serial.c: gives the branches their `reads`, and makes a branch in every set that was read.
 */
Status remote_share_reads(Ctx *ctx, RemoteTxn *self);

/* remote_ddl.c */
Status remote_command(Ctx *ctx, RemoteTxn *self, const ShardCommand *command);
void remote_new_pieces(RemoteTxn *self, Shard *shards, uint32_t count);
void remote_drop_piece(RemoteTxn *self, SetId set, RelationId piece);
/* Those in a set that is down stay, and are swept when it is back. */
Status remote_drop_pieces(Ctx *ctx, RemoteTxn *self, const Shard *shards, uint32_t count);

#endif
