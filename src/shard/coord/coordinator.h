// SPDX-License-Identifier: Apache-2.0
//
// A node's view of the sets, for its sessions' transactions. On the home leader it also keeps the
// clock, logs the outcome of distributed transactions, and directs the sets. A Coordinator lives as
// long as its Node and leads for at most one term. Thread-safe.
#ifndef DBASPOT_SHARD_COORD_COORDINATOR_H
#define DBASPOT_SHARD_COORD_COORDINATOR_H

#include "base/map.h"
#include "shard/rpc/call.h"

/* No commit is acknowledged more than this above the home group's log (SHARD-3). */
#define CEILING_TS ((Timestamp)1000000 << TIMESTAMP_COUNTER_BITS)
/* Nor more than this above the clock when it was sent. */
#define WINDOW_TS  ((Timestamp)250000 << TIMESTAMP_COUNTER_BITS)

/* A two-phase commit between its first prepare and its end. */
typedef struct OpenCommit {
    struct OpenCommit *next;
    TxnName name;
    _Atomic Timestamp ts; /* of its record, from before that is installed; 0: none yet */
} OpenCommit;

/* A session that waits for a lock in a set. */
typedef struct RemoteWait {
    struct RemoteWait *next;
    int32_t pid;
    SetId set;
    int64_t since_ns, asked_ns; /* since_ns 0: not listed; `blockers` are newer than asked_ns */
    int64_t suspected_ns;       /* when it was first seen in a cycle; 0: it is in none */
    RowsResult blockers;
} RemoteWait;

#define WAIT_CHAINS 256u

typedef struct MoveProgress {
    RelationId relation;
    uint32_t first_slot, end_slot;
    uint64_t copied_rows;
} MoveProgress;

/* More than a table that waits to be sharded takes to ask for its sets again. */
#define ASKED_NS_MIN (5000 * SHARD_MS_NS)

/* A policy that sets were asked for. */
typedef struct PolicyWish {
    ShardPolicy policy;
    int64_t asked_ns;
} PolicyWish;

/* Whoever chooses sets for new shards holds it in the mode BULK_INTENT, and whoever retires a set
   or sweeps its pieces in BULK_ESCALATED (SHARD-13). */
#define PLACEMENT_LOCK ((LockTag){.kind = LOCK_BULK, .object = RELATION_SHARD_STATE})

struct Coordinator {
    ShardService *service;
    Node *node;
    uint64_t term;
    _Atomic bool is_leading, is_stopping;
    _Atomic bool is_active; /* the opposite of is_stopping */
    struct Grantor *grantor;
    struct Holder *holder;
    struct WaitReports *wait_reports;
    struct NodeWaits *node_waits;
    Timestamp attached_ts;     /* the catalog may be as young as this */
    _Atomic Timestamp horizon; /* of all nodes */
    /* On a follower, from the last directives. */
    _Atomic Timestamp ticks_ts[2];
    _Atomic bool is_far_from_home, is_led_nearby[SETS_MAX];
    _Atomic NodeId nearest[SETS_MAX]; /* a replica in its region; 0: none */
    _Atomic NodeId leaders[SETS_MAX]; /* as last heard */
    _Atomic Timestamp founded_ts[SETS_MAX];
    _Atomic uint8_t wanted_splits[SETS_MAX]; /* from the mover to the director */
    _Atomic bool may_need_moves, is_moving;
    _Atomic uint32_t erasures_count;         /* that are being sent to the sets; moves give way */
    _Atomic bool may_have_orphans[SETS_MAX]; /* pieces that no map names */
    _Atomic uint64_t table_version, fence_version;
    struct Blocks *blocks;
    struct MapCache *maps;
    Mutex edit_mutex; /* held while the set table is changed */
    Thread director, mover;

    Mutex mutex; /* guards the rest */
    Condition changed;
    SetTable table; /* durable */
    SetReport reports[SETS_MAX];
    uint32_t wishes_count;
    PolicyWish wishes[SETS_MAX];
    bool wants_pause;
    uint64_t commits_count;
    OpenCommit *commits;
    bool has_opened_held;           /* since records were last collected */
    RemoteWait *waits[WAIT_CHAINS]; /* by a hash of the pid, the newest first */
    struct KnownNodes *nodes;       /* see director.c */
    MoveProgress move;
    struct {
        Scope *scope;
        int64_t asked_ns;
        Str encoded;         /* the reply to CALL_MEASURE */
        U64Map *by_relation; /* StorageTiers of pieces and of sharded relations */
    } sizes[SETS_MAX];
};

/* coordinator.c */
Coordinator *coordinator_new(ShardService *service, Node *node);
Status coordinator_lead(Ctx *ctx, Coordinator *self);
void coordinator_stop(Coordinator *self);
/* Fails unless it leads, and with STATUS_TO_POOL on an event loop. */
Status coordinator_check(Ctx *ctx, const Coordinator *self);
/* Whether it is still the only leader. */
bool coordinator_confirm(const Coordinator *self);
/* The node is live, but only others reach it. */
bool coordinator_is_cut_off(const Coordinator *self, NodeId node);
uint64_t coordinator_term(const Coordinator *self);
/* A call that is given up after `ns`, or when the coordinator stops. */
Call coordinator_call(Coordinator *self, int64_t ns);
/* Unless it has that version already. */
void coordinator_install_table(Coordinator *self, const SetTable *table);
/* Logs an empty commit above `ts`, which raises snapshots, the horizon and the ceiling. */
Status coordinator_tick(Ctx *ctx, Coordinator *self, Timestamp ts);
/* Sleeps; false: it has stopped. */
bool coordinator_rest(Coordinator *self, int64_t ns);
/* Its value after the last reload. */
int64_t coordinator_setting(const Coordinator *self, SettingId id);
SetTable *coordinator_table(Coordinator *self, Scope *scope);

/* set_call.c: a call to whichever node leads a set. */
typedef struct SetCall {
    Call call;
    Coordinator *coordinator;
    SetId set;
    NodeId replica;    /* to ask first if any replica will do; 0: the nearest */
    bool was_open;     /* when the request was sent */
    uint8_t flags;     /* of its header */
    Timestamp read_ts; /* likewise */
    bool is_pending;   /* begun and not finished */
    CallResult result;
} SetCall;

SetCall *set_call_new(Scope *scope, Coordinator *coordinator, SetId set);
/* Fills in the header's set, and its term if that is 0. */
StrBuf *set_call_begin(SetCall *self, CallKind kind, SetHeader header);
void set_call_send(SetCall *self);
/* Whether the request goes to this node, as far as is known. */
bool set_call_is_local(const SetCall *self);
/* Awaits the reply. Unless the connection held state, looks for the leader until cluster_timeout.
 */
Status set_call_finish(Ctx *ctx, SetCall *self);
Status set_call_run(Ctx *ctx, SetCall *self);

/* outcomes.c */
void outcomes_open(Coordinator *self, OpenCommit *commit);
/* The same for PREPARE TRANSACTION, and again for its commit. */
void outcomes_open_held(Coordinator *self, OpenCommit *commit, TxnName name);
/* The key in RELATION_SHARD_STATE whose row says that the transaction is held. */
typedef struct HeldKey {
    char prefix[8];
    TxnName name;
} HeldKey;
Str outcomes_held_key(HeldKey *key, TxnName name);
/* From now on it is aborted unless its record is installed. May be repeated. */
void outcomes_close(Coordinator *self, const OpenCommit *commit);
/* Adds the record to the transaction, which will commit above `bound_ts`. `participants` is a byte
   for each set. */
Status outcomes_record(Ctx *ctx, Coordinator *self, Txn *txn, OpenCommit *commit,
                       Timestamp bound_ts, Str participants);
/* What a push would learn about the open commits, for CALL_DECIDE. */
void outcomes_put_news(Coordinator *self, StrBuf *out);
typedef struct PushAnswer {
    Outcome outcome;
    Timestamp ts;
} PushAnswer;
/* Answers from the record, or with `unrecorded` if there is none. */
Status outcomes_answer(Ctx *ctx, Storage *storage, Str name, PushAnswer unrecorded,
                       Timestamp wanted_ts, StrBuf *out);
/* Adds the records that no set needs any more to `deletions`, and lowers *kept to the first other
 * one. */
Status outcomes_find_obsolete(Ctx *ctx, const ShardService *service, Storage *storage,
                              const TxnName *from, TxnName *kept, WriteSet *deletions);
/* Deletes the records that no set needs any more. *from, zeros at first, is where the rest begin.
 */
Status outcomes_collect(Ctx *ctx, Coordinator *self, TxnName *from);

/* deadlock.c. E_DEADLOCK if this waiter is the victim. */
Status deadlock_note_wait(Ctx *ctx, Coordinator *self, RemoteWait *wait, const RowsResult *result,
                          int64_t asked_ns);
Status deadlock_raise(Ctx *ctx, const char *cycle);
void deadlock_end_wait(Coordinator *self, RemoteWait *wait);
uint32_t deadlock_blockers(void *coordinator, int32_t pid, int32_t *out, uint32_t max);

/* balance/status.c */
ShardControl coordinator_control(Coordinator *self);
/* Asks the sets for their sizes; those without a leader keep the old ones. So do the rest once
   `cancel` is set, which may be NULL. */
void status_measure(Coordinator *self, const _Atomic bool *cancel);
extern const struct RemoteMonitorOps status_monitor_ops;
void status_encode_sizes(Coordinator *self, StrBuf *out);
void status_decode_sizes(Coordinator *self, Str encoded);
/* Of each piece in the reply to CALL_MEASURE. */
#define MEASURED_PIECE_BYTES (2 * sizeof(RelationId) + 4 * sizeof(uint64_t))
void status_size(void *coordinator, RelationId relation, StorageTiers *out);

/* balance/director.c */
Status director_load(Ctx *ctx, Coordinator *self);
void director_main(void *coordinator);
/* A directive out of turn, with the sizes; see Directive.reach_ts. Updates the horizon. */
void director_inform(Coordinator *self, Timestamp reach_ts);
typedef enum SetsState { SETS_NONE_READY, SETS_SOME_READY, SETS_ALL_READY } SetsState;
/* Asks for sets with the policy; the second function waits for them. */
SetsState director_request_sets(Coordinator *self, const ShardPolicy *policy);
Status director_provide_sets(Ctx *ctx, Coordinator *self, const ShardPolicy *policy);
Status director_pause_moves(void *coordinator, Ctx *ctx, bool pauses);
/* Logs the set table as `edit` leaves it, unless that fails. */
Status director_edit(Ctx *ctx, Coordinator *self,
                     Status (*edit)(Ctx *ctx, void *arg, SetTable *table), void *arg);
/* When sets with the policy were last asked for. */
int64_t director_asked_ns(Coordinator *self, const ShardPolicy *policy);
/* No sets are founded for the policy until it is asked for again. Only inside an edit. */
void director_forget_policy(Coordinator *self, const ShardPolicy *policy);

/* balance/mover.c */
void mover_main(void *coordinator);

#endif
