// SPDX-License-Identifier: Apache-2.0
//
// A node's membership in a replicated cluster. The cluster owns the Node: it opens it as a replica,
// applies the Raft log to it, promotes it when elected, and reopens it when it loses leadership or
// needs a snapshot. The host serves clients on whichever Node is attached. Thread-safe.
#ifndef DBASPOT_CLUSTER_CLUSTER_H
#define DBASPOT_CLUSTER_CLUSTER_H

#include "cluster/net/link.h"
#include "cluster/placement.h"
#include "node/node.h"

typedef struct Cluster Cluster;

/* With less free space, a node opens no Raft group. */
#define CLUSTER_DISK_BYTES_MIN (16u << 20)

/* Called on the cluster's threads. Only attach and detach may block, unless stated otherwise. */
typedef struct ClusterHost {
    void *arg;
    void (*log)(void *arg, const char *message);
    Status (*attach)(void *arg, Ctx *ctx, Node *node);
    /* The node has been promoted, and serves as the leader once this returns. May block. */
    Status (*lead)(void *arg, Ctx *ctx);
    /* Returns when nothing of the host uses the node. */
    void (*detach)(void *arg);
    /* The view or a member's liveness has changed. */
    void (*changed)(void *arg);
    void (*barrier_passed)(void *arg);
    /* Transactions that a planned transfer of leadership should wait for. */
    uint32_t (*count_transactions)(void *arg);
    /* Before a follower is reopened by choice: whether new work should wait or go elsewhere.
       Returns how much work is under way that the reopening would fail. */
    uint32_t (*drain)(void *arg, bool drains);
    /* False: the group stays out of the node's object store, at least for now. NULL: true. */
    bool (*may_use_store)(void *arg);
    /* The database of a single server is about to found the group. May be NULL, and may block. */
    Status (*found)(void *arg, Ctx *ctx, Node *node);
    /* Another node relays its clients' sessions; the socket passes to the host. */
    void (*accept_session)(void *arg, LinkSocket socket, NodeId from);
    /* The same for a Channel. */
    void (*accept_calls)(void *arg, LinkSocket socket, NodeId from, bool is_for_loop);
    /* Why the node must not be removed now; NULL: it may. */
    const char *(*vetoes_removal)(void *arg, NodeId id);
    /* Why a node of that region must not join yet, in `scope`; NULL: it may. NULL for a set. */
    const char *(*vetoes_region)(void *arg, Scope *scope, const char *region);
    void (*cancel)(void *arg, int32_t pid, int32_t secret);
    /* The host should stop and call cluster_close: after cluster_retire, or after a failure. */
    void (*stop)(void *arg);
} ClusterHost;

/* Founds, joins or rejoins as the settings say; they must outlive the cluster. `address` is where
   clients connect. *out is set before the host is first called, and must be closed after an error
   too. */
Status cluster_open(Ctx *ctx, const Settings *settings, const char *address,
                    const ClusterHost *host, Cluster **out);
/* A set is founded anew when it is repaired, or when its id is used again. Each incarnation has its
   own range of terms, so no term repeats. */
#define INCARNATION_TERM_BITS 24

typedef struct SetOpening {
    uint32_t set;
    /* For a directory that is no member's yet. */
    bool founds;
    uint32_t incarnation;
    NodeId first_seed; /* the node that is most likely to lead the set */
} SetOpening;

/* The same for a replica of a set: another Raft group, reached through the listener of `home`,
   which must outlive it. Its host needs no accept_, cancel or vetoes_removal callbacks. */
Status cluster_open_set(Ctx *ctx, Cluster *home, const SetOpening *opening,
                        const Settings *settings, const ClusterHost *host, Cluster **out);

static inline uint32_t cluster_incarnation(uint64_t term)
{
    return (uint32_t)(term >> INCARNATION_TERM_BITS);
}
/* Of the replica in that directory, without opening it. 0 if it has received no data yet. */
Status cluster_read_incarnation(Ctx *ctx, const char *dir, uint32_t *out);
/* A set numbers its members itself; this is the member's id in the home group. */
NodeId cluster_set_member_node(const Member *member);
/* It has stopped because it is no longer a member. */
bool cluster_was_removed(const Cluster *cluster);
/* Hands leadership over, if it can, and then asks the host to stop. */
void cluster_retire(Cluster *cluster);
/* The credentials of all its groups, for tls_context_replace. */
TlsContext *cluster_tls(const Cluster *cluster);
/* Reads the node's certificate again. *out stays NULL if it has a secret instead. */
Status cluster_load_certificate(Ctx *ctx, const Settings *settings, TlsContext **out);
/* Returns the failure that made the node stop, if any. NULL allowed. */
Status cluster_close(Ctx *ctx, Cluster *cluster);

typedef enum ClusterRole {
    CLUSTER_CHANGING, /* the node must not be read */
    CLUSTER_FOLLOWING,
    CLUSTER_LEADING,
    CLUSTER_HANDING_OVER, /* leading, but only open transactions go on */
} ClusterRole;

typedef struct ClusterView {
    ClusterRole role;
    NodeId self;
    NodeId leader; /* 0: none is known */
    bool has_lease;
    bool is_damaged; /* reads should go to the leader until it has been repaired */
    uint64_t term;
} ClusterView;

ClusterView cluster_view(const Cluster *cluster);
/* The view's `self`, without reading the clocks for its lease. */
NodeId cluster_own_id(const Cluster *cluster);
/* No other node is elected during this many nanoseconds, unless this one hands over (CLUSTER-2). */
int64_t cluster_lease_left_ns(const Cluster *cluster);
bool cluster_is_live(Cluster *cluster, NodeId id);
/* The data directory, as an absolute path. */
const char *cluster_directory(const Cluster *cluster);
/* NULL if the node has no object store. */
struct BucketCommons *cluster_store(const Cluster *cluster);
/* The active one (protocol.h), which only rises; 0 before this node has joined. */
uint32_t cluster_protocol(const Cluster *cluster);
/* All live members run this program. */
bool cluster_has_one_build(const Cluster *cluster);
/* And not only through other nodes. */
bool cluster_is_reachable(Cluster *cluster, NodeId id);
void cluster_members(Cluster *cluster, MemberTable *out, Health health[MEMBERS_MAX]);

static inline bool cluster_role_leads(ClusterRole role)
{
    return role == CLUSTER_LEADING || role == CLUSTER_HANDING_OVER;
}

/* The node leads, and no other can have been elected (CLUSTER-2). */
static inline bool cluster_leads_under_lease(ClusterView view)
{
    return view.has_lease && cluster_role_leads(view.role);
}

ClusterControl cluster_control(Cluster *cluster);

/* A read barrier. Once its ticket has passed, this node has applied every commit that was
   acknowledged before the request. It passes only with a quorum. */
uint64_t cluster_request_barrier(Cluster *cluster);
bool cluster_barrier_passed(const Cluster *cluster, uint64_t ticket);
/* It has applied all that was committed when it was opened. */
bool cluster_has_caught_up(const Cluster *cluster);

/* A link on the caller's loop whose first frame, if the node accepts, is FRAME_WELCOME. */
Link *cluster_connect(Cluster *cluster, uv_loop_t *loop, NodeId to, LinkPurpose purpose,
                      const LinkEvents *events, void *owner);
/* For link_adopt. */
const LinkConfig *cluster_link_config(const Cluster *cluster);
/* Cancels the statement of a relayed session; best effort. */
void cluster_cancel(Cluster *cluster, NodeId at, int32_t pid, int32_t secret);

/* May change the recovered database before it leaves its cluster. */
typedef struct RecoverFinish {
    Status (*run)(Ctx *ctx, void *arg, Node *node);
    void *arg;
} RecoverFinish;

/* Offline: applies the directory's whole Raft log, committed or not, and makes it a single
   server's directory. With `dry_run`, only reports where the log ends. `finish` may be NULL. */
Status cluster_recover(Ctx *ctx, const Settings *settings, bool dry_run,
                       const RecoverFinish *finish, LogPoint *end);

/* Offline: the directory of a cluster's only voter becomes a single server's, and loses nothing.
 *is_done false: it is not that, or `check` has returned STATUS_ENOUGH. */
Status cluster_dissolve(Ctx *ctx, const Settings *settings, const RecoverFinish *check,
                        bool *is_done);

#endif
