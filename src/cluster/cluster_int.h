// SPDX-License-Identifier: Apache-2.0
//
// The open cluster. The Raft thread runs an event loop with the peers' links, consensus and the
// log; the engine thread (engine.c) owns the Node; each snapshot transfer has a thread. Fields are
// the Raft thread's unless they are atomic, immutable, or in `shared`.
#ifndef DBASPOT_CLUSTER_CLUSTER_INT_H
#define DBASPOT_CLUSTER_CLUSTER_INT_H

#include "base/array.h"
#include "cluster/cluster.h"
#include "cluster/engine.h"
#include "cluster/lease.h"
#include "cluster/log/raft_log.h"
#include "cluster/peers.h"
#include "cluster/placement.h"
#include "os/thread.h"
#include "os/waker.h"
#include "storage/export/role.h"

#define ELECTION_TICKS 10
#define MS_NS          INT64_C(1000000)
#define REQUESTS_MAX   256u
#define COMPLAINTS_MAX 16u

/* What other threads ask of the Raft thread. */
typedef struct AdminRequest {
    ClusterCommand command;
    NodeId node;
} AdminRequest;

typedef struct CancelRequest {
    NodeId node;
    int32_t pid, secret;
} CancelRequest;

typedef struct ClusterShared {
    Mutex mutex; /* the Raft thread reads without it what only that thread writes */
    MemberTable members;
    Health health[MEMBERS_MAX]; /* by position in `members`, as is `lag` */
    uint64_t lag[MEMBERS_MAX];
    LogPoint last; /* of the log, as of the last tick */
    AdminRequest commands[REQUESTS_MAX];
    uint32_t commands_count;
    CancelRequest cancels[REQUESTS_MAX];
    uint32_t cancels_count;
    struct {
        uint64_t hash;
        int64_t until_ns;
    } complaints[COMPLAINTS_MAX];
    Ctx failure;
    Cluster *sets; /* of the home group */
    StrBuf report;
} ClusterShared;

/* Read-index rounds, for barriers and the lease. */
typedef struct Rounds {
    _Atomic uint64_t requested; /* the newest ticket */
    uint64_t started;           /* the ticket of the last round */
    int64_t began_ns;           /* when that began */
    uint64_t count;
} Rounds;

typedef struct Leadership {
    uint64_t term;    /* that this node leads; 0: none */
    NodeId successor; /* of a transfer under way */
    int64_t drain_ns; /* until then the transfer waits for open transactions */
    bool is_released; /* the transfer is in Raft's hands */
    _Atomic bool is_handing_over;
    uint64_t awaited_index; /* the first entry without a quorum; 0: none */
    int64_t stall_ns;       /* when that counts as a stall */
    int64_t ping_ns;        /* when followers are told the commit index, if no append does it */
    int64_t campaign_ns;    /* of an early election, since the leader's process is gone */
    uint32_t campaigns_left;
    int64_t stagger_ns;       /* its place in the order of early candidates */
    int64_t retire_ns;        /* a node that stops waits no longer for a successor */
    uint32_t cut_ticks;       /* for how long another voter has reached more members */
    uint32_t stalled_ticks;   /* for how long it has been elected, and its engine has not led */
    uint64_t past_commits[2]; /* commit indexes an election timeout apart, the older first */
    StrBuf deferred_vote;     /* a request that waits for the lease promise to end */
} Leadership;

typedef struct Repair {
    _Atomic bool is_damaged; /* and the group has other members */
    bool keeps_log;          /* for a copy that is being fetched or installed */
    bool diverts;
    int64_t due_ns, rest_ns; /* of the next attempt */
} Repair;

typedef struct Joiner {
    ARRAY(char *) seeds;
    Link *link;
    uint32_t attempts;
    bool is_listening; /* it has no seeds, and takes a member that calls it for one */
    char redirect[MEMBER_ADDRESS_BYTES];
} Joiner;

/* Unwraps a joining node's key proof off the Raft thread, if that needs the key service. */
typedef struct KeyCheck {
    Thread thread;
    StrBuf proof;
    Status result;
    _Atomic bool is_running;
} KeyCheck;

struct Cluster {
    /* Immutable. */
    Scope *scope;
    const Settings *settings;
    ClusterHost host;
    RaftLogOptions disk;
    LinkConfig links;
    Member self; /* but for its id */
    int64_t tick_ns;
    File *lock;
    struct IncidentWatch *incidents; /* they outlast a reopening of the node */
    Cluster *home;                   /* of a set; NULL and zeros in the home group */
    SetOpening opening;

    /* Of a set, under the home group's shared.mutex. */
    Cluster *next_set;
    struct Handover *_Atomic handovers;
    /* For all threads. */
    _Atomic NodeId id; /* 0: not a member yet; `log` and `engine` are set before it */
    _Atomic NodeId leader;
    _Atomic uint64_t term;
    _Atomic bool retiring, stopping, failed, removed;
    _Atomic bool is_unfit, has_new_report;
    _Atomic uint32_t protocol;    /* the active one; 0: not a member yet */
    _Atomic bool has_other_build; /* a live member may run another program */
    NodeCommons commons;          /* the home group's, for all engines of the process */
    ClusterShared shared;
    Waker waker;
    RaftLog *log;
    Engine *engine;
    /* The Raft thread. */
    Thread thread;
    uv_loop_t loop;
    uv_tcp_t listener;
    uv_poll_t wakes;
    uv_prepare_t advance;
    uv_timer_t ticker, alarm, reminder;
    uint64_t ticks, reported_tick;
    bool is_retired, has_agreed_on_time;
    Consensus *consensus;
    RaftStatus status; /* refreshed after each input */
    RaftLogCursor cursor;
    Scope *scratch;
    StrBuf proposal;
    uint64_t compact_index;
    Lease lease;
    Rounds rounds;
    Leadership leadership;
    Repair repair;
    Gossip *gossip;
    Peer peers[2 * MEMBERS_MAX];
    _Atomic uint32_t peers_used; /* the slots after these have always been free */
    struct Inbound *inbound;
    struct Transfer *transfers;
    int64_t fetch_ns; /* no snapshot is fetched before then */
    Joiner joiner;
    KeyCheck key_check;
    DirectoryRole role; /* of the home group */
};

/* cluster.c. Any thread, but for the last two. */
void cluster_log(Cluster *cluster, const char *format, ...) PRINTF_LIKE(2, 3);
/* The same, for what repeats: one line every few seconds. */
void cluster_complain(Cluster *cluster, const char *format, ...) PRINTF_LIKE(2, 3);
/* Takes the error; the node stops taking part and asks the host to stop. */
void cluster_fail(Cluster *cluster, Ctx *ctx);
/* The directory has a state file: opens the log, consensus, gossip and the engine. */
Status cluster_start_member(Ctx *ctx, Cluster *cluster);
/* The loop runs again no later than that. */
void cluster_wake_at(Cluster *cluster, int64_t at_ns);
/* Likewise, but it replaces the last such time. INT64_MAX: never. */
void cluster_set_reminder(Cluster *cluster, int64_t at_ns);

/* setup.c: what happens before the threads start. */
RaftLogOptions setup_disk(Scope *scope, const Settings *settings);
Status setup_lock(Ctx *ctx, Scope *scope, const char *dir, File **out);
Status setup_network(Ctx *ctx, Cluster *cluster, const char *address);
/* Founds a cluster if that is asked for. *is_member false: the node has to join. */
Status setup_directory(Ctx *ctx, Cluster *cluster, bool *is_member);

/* identity.c: keeps a directory from acting as a node that it is not. For the home group. */
/* Reads the role, and refuses a directory that does not fit it. */
Status identity_check_directory(Ctx *ctx, Cluster *cluster, bool is_member);
/* Before a cluster is founded on an empty directory: waits a moment for members of an existing one.
   A caller becomes a seed. */
void identity_listen(Cluster *cluster);
/* For the hello of a node that is not of this node's cluster. */
void identity_meet_stranger(Cluster *cluster, const Hello *hello);
/* Stores that the directory is a member's, and this start. */
Status identity_start(Ctx *ctx, Cluster *cluster);
/* The payload of a welcome: what this node knows of the caller's last start. */
void identity_put_welcome(const Cluster *cluster, NodeId caller, StrBuf *out);
/* Stops the node if a peer's welcome shows that the directory was rolled back. */
void identity_check_welcome(Cluster *cluster, ByteReader payload);

/* driver.c: consensus. */
Status driver_open(Ctx *ctx, Cluster *cluster, const NodeState *state);
void driver_receive(Cluster *cluster, Peer *from, ByteReader *payload);
void driver_tick(Cluster *cluster);
/* Proposes what waits, and does the work that consensus has. */
void driver_advance(Cluster *cluster);
void driver_process(Cluster *cluster);

/* leadership.c: transfers, and early elections. */
void leadership_transfer(Cluster *cluster, NodeId to);
void leadership_advance(Cluster *cluster);
void leadership_note_absent(Cluster *cluster, NodeId id);
void leadership_tick(Cluster *cluster);

/* membership.c: changes of the member table, and the members' health. */
void membership_install(Cluster *cluster, const MemberTable *table);
void membership_tick(Cluster *cluster);
void membership_refresh(Cluster *cluster);
void membership_fail_removed(Cluster *cluster);
void membership_advance(Cluster *cluster);
void membership_describe(Cluster *cluster, const Member *member);
/* Appends the answer to a joining node. */
void membership_admit(Cluster *cluster, const Member *member, StrBuf *answer);

/* upgrade.c. Chooses the protocols of `self`. */
Status upgrade_offer(Ctx *ctx, Cluster *cluster);
/* E_CONFIG_FILE if this node does not speak the table's protocol. */
Status upgrade_check_table(Ctx *ctx, const Cluster *cluster, const MemberTable *table);
/* Why the caller must be refused, to be freed; NULL: it need not be. */
char *upgrade_find_conflict(const Cluster *cluster, const Hello *hello);
/* The member whose newest protocol is the oldest. Any thread, as for the next. */
const Member *upgrade_find_oldest(const MemberTable *table);
Status upgrade_check_finalize(Ctx *ctx, const MemberTable *table);

/* join.c */
void join_tick(Cluster *cluster);
/* For a member that knows no leader: tells one of the seeds where this node is. */
void join_introduce(Cluster *cluster);
/* OK if the node that sent the proof can open a snapshot of this one, E_CONFIG_FILE if it cannot.
   Anything else: that is not known yet. */
Status join_check_key(Cluster *cluster, Str proof);

/* report.c */
void reports_tick(Cluster *cluster);
void reports_send(Cluster *cluster, Peer *peer);
/* The live members that this node cannot reach. */
uint32_t reports_count_cuts(Cluster *cluster);
void reports_send_all(Cluster *cluster);
/* For every frame from the peer. */
void reports_note_frame(Cluster *cluster, Peer *from);
void reports_receive(Cluster *cluster, Peer *from, ByteReader *payload);

/* inbound.c: incoming links. */
void inbound_accept(uv_stream_t *listener, int result);
/* A connection whose hello another thread has read. */
void inbound_adopt(Cluster *cluster, LinkSocket socket, Str hello);
/* Those from one node; 0: all. */
void inbound_close(Cluster *cluster, NodeId from);
/* Acts on a frame of a peer; marks its payload as bad if it is malformed. */
void inbound_dispatch(Cluster *cluster, Peer *from, Frame *frame);

/* repair.c */
void repair_tick(Cluster *cluster);

/* snapshot.c */
/* Replaces the database by the leader's, and keeps the log. REQUIRES: no transfer is under way. */
void snapshot_fetch_copy(Cluster *cluster);
void snapshot_serve(Cluster *cluster, LinkSocket socket, NodeId to);
/* The leader's log begins after `base`. */
void snapshot_need(Cluster *cluster, const LogPoint *base);
/* Ends the transfers that are done; `all`: waits for the others too. */
void snapshot_reap(Cluster *cluster, bool all);
/* Consensus has accepted the snapshot that was just offered. */
void snapshot_accepted(void *arg);

/* sets.c */
void sets_inherit(Cluster *cluster);
void sets_leave(Cluster *cluster);
/* For a FRAME_SET_HELLO; the caller closes the link. */
void sets_hand_over(Cluster *home, Link *link, ByteReader *payload);
void sets_take_handovers(Cluster *cluster, bool accepts);
/* Where a replica that joins should ask next. */
void sets_next_seed(Cluster *cluster, char out[MEMBER_ADDRESS_BYTES]);

#endif
