// SPDX-License-Identifier: Apache-2.0
//
// The leader of a set as a participant in distributed transactions, and its branches. Calls run on
// their connections' threads; `mutex` guards the commit order and the lists.
#ifndef DBASPOT_SHARD_SET_PARTICIPANT_H
#define DBASPOT_SHARD_SET_PARTICIPANT_H

#include "shard/rpc/call.h"
#include "storage/journal/journal.h"
#include "txn/branch.h"

#define RECENT_COMMITS  256u
#define RECENT_OUTCOMES 16u

typedef struct RecentOutcome {
    TxnName name;
    Timestamp ts;
} RecentOutcome;

/* A prepared transaction. It has left its branch, and belongs to whichever thread finishes it. */
typedef struct Prepare {
    OrderEntry entry;    /* first */
    Txn *txn;            /* NULL: only some of its rows were logged */
    uint32_t rows_count; /* in RELATION_SHARD_PREPARES */
    int64_t since_ns;
    struct Participant *promised_in; /* NULL: it is no promise (promises.h) */
} Prepare;

/* What a set knows of its row about a commit log. */
typedef struct Listing {
    bool exists;    /* or may */
    bool is_usable; /* this leader has made it durable, and is not deleting it */
    uint32_t log_incarnation, own_incarnation;
    int64_t used_ns;
} Listing;

/* The prepared transaction whose writes go to the replicas ahead of its commit. */
typedef struct Stage {
    const WriteSet *writes;      /* NULL: there is none */
    struct StagedCommit *commit; /* NULL while they are being sent */
    _Atomic bool gives_way;
} Stage;

/* Lives as long as the service; the pointers are valid while it serves. */
typedef struct Participant {
    ShardService *service;
    SetId set;
    uint64_t term;
    Cluster *group;
    Node *node;
    bool is_reader;   /* it serves only reads of the past, in any role */
    bool is_draining; /* a reader takes no new branches, since its node is about to be reopened */
    /* If it has founded a restored or branched set: the time of that set's rows, and the first
       that its storage can read. Otherwise zeros. */
    _Atomic Timestamp restored_ts, founded_ts;
    _Atomic bool is_serving, is_stopping;
    /* What a planned transfer waits for: branches with writes or locks, and query fragments. A
       reader's are counted in `leader`, the replica's other participant; else it is this one. */
    _Atomic uint32_t transactions, fragments;
    struct Participant *leader;
    Thread resolver;

    Mutex listing_mutex; /* taken before `mutex`, and held while a listing or a fence is written */
    Mutex mutex;
    Condition changed, stopped;
    bool is_recovering; /* it takes no calls yet */
    Listing listings[SETS_MAX];
    uint64_t fences[SETS_MAX]; /* as a commit log: the least term of each set's promises */
    uint32_t calls;
    Branch *branches;
    uint32_t watches_count; /* of those */
    uint32_t turns_count;   /* of those, with TURN_AWAITED */
    CommitOrder order;
    bool is_writing, is_pushing;
    uint32_t held_asked;     /* how many held transactions the next question skips */
    bool writes_much;        /* an event loop must not wait for the write that is under way */
    Timestamp installing_ts; /* of rows that are being written; 0: none */
    Stage stage;
    /* One-phase commits, which count only once they are durable. */
    Timestamp recent[RECENT_COMMITS];
    uint64_t recent_count;
    _Atomic Timestamp met_ts; /* at or above all commits with rows */
    /* From the first answer of the latest home leader (SHARD-8). */
    _Atomic uint64_t synced_term;
    Timestamp synced_ts;
    NodeId silent_node; /* an anchor's leader that did not answer a push */
    int64_t silent_until_ns;
    _Atomic bool is_trimming, is_trimming_audit;
    JournalMeter journal, audit;
    /* As an anchor. */
    uint64_t branches_count, outcomes_count;
    RecentOutcome outcomes[RECENT_OUTCOMES];
    Timestamp outcomes_after_ts; /* they are all of its records above this */
} Participant;

/* What one connection holds in a set. */
struct Branch {
    Scope *scope;             /* of the call at hand */
    Participant *participant; /* NULL: it holds nothing, and is in no call */
    Branch *next, **link;
    bool is_listed; /* false although `participant` is set: the leader has changed */
    uint64_t home_term;
    int32_t pid;
    uint64_t owner;
    bool is_in_call;
    bool is_local; /* its coordinator is this node */
    /* A decision on an event loop waits for earlier promises without a thread. The participant's
       mutex guards these; the caller gives the waker, which is called once for each wait. */
    _Atomic enum { TURN_NOT_AWAITED, TURN_AWAITED, TURN_HAS_COME } turn;
    TxnName awaited;
    TxnWaker waker;
    size_t applied_bytes;  /* of the operations in a request that an event loop has given up */
    DurableWaiter *waiter; /* of a commit on an event loop; see txn_offer_waiter */
    Txn *txn;
    Timestamp met_ts;        /* the participant's, after its last call */
    _Atomic uint64_t number; /* 0 until its first operation */
    StrBuf savepoints;       /* TxnSavepoint, by mark */
    Mutex mutex;             /* guards the five below; the first three are for lock waits */
    Condition granted;
    bool is_granted, is_woken;
    WriteSet *lent_writes; /* see lent_writes.c; may be NULL */
    uint64_t lent_id;
    struct Watch *watch;
    struct FragmentRun *fragment;
    Scope *backup_scope;
    struct BackupSource *backup;
    struct LogCursor *log;
    uint64_t log_records; /* of its next commit, that have been sent */
};

/* An event loop is serving another node's call, which a thread resumes after STATUS_TO_POOL. */
static inline bool branch_is_on_foreign_loop(const Branch *branch)
{
    return !branch->is_local && shard_on_event_loop();
}

/* participant.c */
void participant_init(Participant *self, ShardService *service);
void participant_free(Participant *self);
Status participant_start(Ctx *ctx, Participant *self, Cluster *group, Node *node);
/* Returns when nothing uses the node any more. */
void participant_stop(Participant *self);
/* Logs the set as its turn comes; see order_next_ts. Does not wait until it is durable. */
Status participant_write(Ctx *ctx, Participant *self, WriteSet *set, const CommitWindow *window,
                         Timestamp *out);
/* For rows that readers do not see. Returns when they are durable. */
Status participant_write_durably(Ctx *ctx, Participant *self, WriteSet *set);
/* Logs a commit that a commit log has recorded at `ts`, after the prepared ones below that. */
Status participant_install(Ctx *ctx, Participant *self, WriteSet *set, Timestamp ts);
/* Waits until the one-phase commits up to `ts` are durable. */
Status participant_await_durable(Ctx *ctx, Participant *self, Timestamp ts);
bool participant_is_durable(Participant *self, Timestamp ts);
/* As participant_write, for a validated branch. `recorded`: the commit record that it has, or NULL.
 */
Status participant_commit(Ctx *ctx, Participant *self, Txn *txn, const CommitWindow *window,
                          const TxnName *recorded, Timestamp *out);
/* Whether a transaction that writes into the places may yet be installed at or below `ts`. */
bool participant_is_pending_locked(const Participant *self, Timestamp ts, const KeyPlace *places,
                                   uint32_t count);
/* Waits until the places hold exactly the commits up to `ts`. A key with a NULL pointer stands for
   its whole relation, and relation 0 for all. */
Status participant_await_reads(Ctx *ctx, Participant *self, Timestamp ts, const KeyPlace *places,
                               uint32_t count);
/* The same for a branch with writes, whose own commit will follow those that it sees. */
Status participant_await_installed(Ctx *ctx, Participant *self, Timestamp ts,
                                   const KeyPlace *places, uint32_t count);
/* Before a call of a follower that coordinates in that term of the home group. */
Status participant_admit_delegate(Ctx *ctx, Participant *self, uint64_t home_term);
/* At or above all acknowledged commits, for such a call; `but_own`: except those of this leader. */
Timestamp participant_latest_ts(Participant *self, bool but_own);
/* One step towards having no blocker at `ts`; may release the mutex meanwhile. *deadline_ns is 0 at
 * first. */
Status participant_advance_locked(Ctx *ctx, Participant *self, Timestamp ts, int64_t *deadline_ns);

/* prepares.c */
Status prepares_restore(Ctx *ctx, Participant *self);
/* Takes the validated transaction over, also on failure. */
Status prepares_add(Ctx *ctx, Participant *self, TxnName name, Txn *txn, Timestamp *bound_ts);
void prepares_resolver_main(void *participant);
Prepare *prepare_new(TxnName name, Txn *txn);
void prepare_free(Prepare *prepare);

/* turns.c */
/* The order has changed. Wakes the threads that wait for that, and the decisions whose turn it is.
 */
void turns_wake_locked(Participant *self);
/* The branch's decision waits until its prepared transaction can be installed, or has been. */
void turns_await_locked(Participant *self, Branch *branch, TxnName name);
void turns_leave_locked(Participant *self, Branch *branch);

/* stage.c */
/* Such writes should be prepared, even if no other set takes part. */
bool stage_is_worthwhile(const WriteSet *writes);
/* Before the transaction's prepare is answered. It may do nothing, and cannot fail. */
void stage_begin(Participant *self, WriteSet *writes);
/* If these writes are staged, returns their commit to the caller, who must end it; else NULL. */
struct StagedCommit *stage_take_locked(Participant *self, const WriteSet *writes);
/* Empties the stage; may release the mutex meanwhile. */
void stage_clear_locked(Participant *self);

/* push.c. About open blockers of `ts`; releases the mutex meanwhile. False: no answer. */
bool push_locked(Participant *self, Timestamp ts);
/* The same about held transactions, in case the news of a rollback was lost. */
void push_held_locked(Participant *self);

/* anchor.c */
TxnName anchor_name(const Participant *self, uint64_t branch_number);
/* When a record is installed; `name` NULL: not known. */
void anchor_note_locked(Participant *self, const TxnName *name, Timestamp ts);
/* The rest of CALL_DECIDE, after its commit at `durable_ts`. */
void anchor_put_news(Participant *self, Timestamp durable_ts, StrBuf *out);
/* As outcomes_collect; releases the mutex meanwhile. */
Status anchor_collect_locked(Ctx *ctx, Participant *self, TxnName *from);

/* branch.c */
Branch *branch_new(void);
/* NULL allowed. */
void branch_free(Branch *branch);
/* Around a call to a set. */
Status branch_enter(Ctx *ctx, Served *call);
void branch_leave(Served *call, bool aborts);
/* Its lock wait, or else its next one, ends early with ROWS_WAIT. Any thread. */
void branch_wake(Branch *branch);
/* Aborts whatever it holds, but for its watch. */
void branch_reset(Branch *branch);
Status branch_apply_queued(Ctx *ctx, Served *call);
/* From now on the branch outlasts its calls, and can write. */
Status branch_open(Ctx *ctx, Served *call);
/* The snapshot at the header's timestamp; pinned until the call ends. */
Status branch_snapshot(Ctx *ctx, Served *call, WriteMark own_mark, const Snapshot **out);

/* reads.c. Applies HEADER_LATEST, and begins the reply with the timestamp. */
void reads_choose_timestamp(Served *call);
/* Checks the request, and puts the timestamp into the reply. */
Status reads_open_piece(Ctx *ctx, Served *call, RelationId piece, const Snapshot **out);
/* The same for a call that reads the places, and the branch's writes before the mark. */
Status reads_open_own(Ctx *ctx, Served *call, WriteMark own_mark, KeyPlace *places, uint32_t count,
                      const Snapshot **out);

/* watch.c */
void watch_note_locked(Participant *self, const WriteSet *set);
void watch_end_locked(Branch *branch);
/* Whether any piece is being copied. */
bool watch_is_active(Participant *self);

/* fragment_run.c */
void fragment_run_end(Branch *branch);
/* The same, but only for one that is tried. */
void fragment_try_end(Branch *branch);

/* log.c: moves the slot of a replica to ShardService.standby_ts. */
void log_keep_for_standbys(const ShardService *service, Storage *storage);

/* unlocked.c. Before a row operation; *is_pending: call again, since the time is up. */
Status unlocked_await(Ctx *ctx, Participant *self, const RowOp *op, int64_t patience_ns,
                      bool *is_pending);
/* LoadTarget.is_settled */
bool unlocked_is_settled(void *participant, RelationId piece);

#endif
