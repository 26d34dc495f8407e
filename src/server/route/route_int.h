// SPDX-License-Identifier: Apache-2.0
//
// The state of routing, for the files of this folder. A relayed session has a twin on the node
// that runs its transaction: a connection whose client is the client's node. That is the leader, or
// for a visit the node that leads the transaction's rows. Their stream carries PostgreSQL's
// messages in both directions, and between them those of RelayMessage.
#ifndef DBASPOT_SERVER_ROUTE_ROUTE_INT_H
#define DBASPOT_SERVER_ROUTE_ROUTE_INT_H

#include "cluster/cluster.h"
#include "os/alarm.h"
#include "server/route/route.h"
#include "server/route/trunk.h"
#include "session/route/route.h"
#include "shard/shard.h"

#define MESSAGE_HEADER_BYTES 5u
#define ROUTE_MS_NS          INT64_C(1000000)
/* Forwarding pauses while this much waits for the twin to read it. */
#define RELAY_BYTES_MAX      ((size_t)1 << 20)
/* A connection that is asked to end its request or to close is cut after this long. */
#define RELEASE_NS           (3000 * ROUTE_MS_NS)

/* Each end of a visit checks this often that the other can be reached. */
#define VISIT_POLL_NS (500 * ROUTE_MS_NS)

typedef enum RelayMessage {
    RELAY_OPEN = 'o',    /* to the twin: RelayFlags, and who the client is */
    RELAY_STATE = 'y',   /* before a transaction, with RelayFlags, and before every ReadyForQuery */
    RELAY_GOODBYE = 'g', /* from the twin: what it has not answered has had no effect */
    /* From a visit that needs the leader: nothing more should be forwarded; echoed. */
    RELAY_LEAVING = 'l',
    RELAY_RETURN = 'r',  /* after the echo: the messages that it has not run, and its state */
    RELAY_RELEASE = 'x', /* to that twin: the leader has had its chance to adopt the transaction */
} RelayMessage;

typedef enum RelayFlags { RELAY_IS_VISIT = 1, RELAY_FROM_LEADER = 2 } RelayFlags;

/* In front of a RELAY_RETURN: the answers that the client has already. */
typedef enum ReturnFlags { RETURN_MUTES_BIND = 1, RETURN_MUTES_COPY = 2 } ReturnFlags;

/* In front of a twin's RELAY_STATE. With the second, its innermost savepoint follows. */
typedef enum TwinFlags {
    TWIN_IS_BOUND = 1,
    TWIN_ALLOWS_SHORTCUTS = 2,
    TWIN_IS_SCATTERED = 4, /* see session_is_scattered; release 0.2.0 ignores it */
} TwinFlags;

/* The end at the client's node. */
typedef struct Relay {
    Stream *twins[ROUTE_TWINS_MAX]; /* by their node's id, modulo that */
    NodeId returned_from;           /* its twin awaits RELAY_RELEASE; 0: none */
    int64_t retry_ns;               /* no new stream to the leader before then */
    /* After a visit that was in vain, so many transactions stay; the number doubles each time. */
    uint32_t stays, stays_left;
    uint32_t scatter; /* each scattered visit adds one, and each other one halves it */
    /* While the phase is CONN_RELAYED. */
    Stream *stream;
    StrBuf departure;  /* the state that left, until the first ReadyForQuery */
    StrBuf unanswered; /* the messages in flight, until the first answer to them */
    char status;       /* of the transaction, as the client knows it */
    char awaited;      /* the Query or Sync whose ReadyForQuery is due; 0: none */
    bool in_flight, is_answered, is_copying, is_bound;
    bool is_visit, is_leaving, is_scattered;
    bool is_parked;        /* the node is being rebased, and what the twin sends waits */
    bool repeats_bind;     /* `unanswered` begins with a Bind that is muted */
    uint32_t copies_ended; /* ahead of their CopyInResponse */
    uint32_t graces_count; /* that a former leader has been given */
    /* See shortcut.c. */
    bool allows_shortcuts;
    uint32_t ahead_count; /* requests that the client has answers to, and the twin has given none */
    char savepoint[NAME_BYTES_MAX + 1]; /* the innermost; empty: not known */
} Relay;

/* The twin's end. */
typedef struct Twin {
    Stream *stream; /* NULL: it has failed */
    bool has_left;  /* it has said goodbye */
    bool is_visit, is_from_leader;
    uint32_t requests_count; /* that it has answered in this transaction */
    bool is_scattered;       /* as of the last of them before the transaction's end */
    bool is_leaving;
    StrBuf unrun;    /* what has arrived since */
    int64_t poll_ns; /* of a visit; 0: none */
} Twin;

/* A call or a pause that a waiting statement needs. */
typedef struct Errand {
    Stream *stream; /* NULL: none */
    int64_t until_ns;
    Conn *next_paused, **paused_link; /* the link is NULL unless it pauses */
} Errand;

/* A pause has an alarm instead. */
static inline bool errand_has_deadline(const Errand *errand)
{
    return errand->until_ns && !errand->paused_link;
}

struct ConnRoute {
    NodeId origin; /* of a twin: the client's node */
    Twin twin;
    Errand errand;
    /* A held message. */
    Conn *next_held, **held_link;
    ConnPhase held_phase;
    int64_t give_up_ns;  /* 0: it has not waited yet */
    int64_t deadline_ns; /* of the timer; 0: none */
    uint64_t changes;    /* of the cluster, when the gate last looked */
    uint64_t ticket;     /* of a barrier that was requested after the next `covered` bytes came */
    size_t covered, covered_before;
    /* The request. */
    StrBuf query;               /* a copy of the simple query or Execute that runs */
    StrBuf bind;                /* of the last Bind, until its portal has run */
    bool has_unconfirmed_login; /* it was admitted without a quorum */
    bool mutes_bind;            /* see route_mutes_bind */
    bool mutes_copy;            /* see route_mutes_copy */
    Route verdict;              /* of the request, when it is rewound */
    char last_type;             /* 0 after ReadyForQuery */
    bool is_leading;            /* its transaction counts in ServerCluster.transactions */
    bool is_busy;               /* it counts in ServerCluster.busy */
    /* While the node is reopened. */
    StrBuf saved;
    char lost_status;
    Relay relay;
};

typedef struct Arrival {
    struct Arrival *next;
    LinkSocket socket;
    NodeId origin;
} Arrival;

struct LoopCluster {
    bool is_detaching;
    uint64_t changes, view_changes; /* that it has dealt with */
    Conn *held, *retrying;
    _Atomic bool has_held;
    Arrival *arrivals; /* under the loop's mutex */
    Trunk *trunks;
    Stream *closed_streams;
    bool needs_flush;
    /* See errand.c. The alarm is opened for the first pause. */
    Conn *paused;
    bool has_alarm;
    Alarm alarm;
    uv_poll_t alarm_poll;
    int64_t alarm_ns; /* 0: it is not set */
    /* See calls.c. */
    bool has_entered;
};

struct ServerCluster {
    Cluster *cluster;
    ShardService *shards;
    int64_t timeout_ns;
    bool reads_locally;
    _Atomic uint64_t changes; /* of the view, and passed barriers */
    _Atomic uint64_t view_changes;
    _Atomic uint32_t transactions;
    /* With an object store: connections whose work a rebase would fail, and whether one is due. */
    _Atomic uint32_t busy;
    _Atomic bool is_draining;
    /* Whether this node knows a live leader, and when it was last seen to; 0: never. */
    _Atomic bool is_led;
    _Atomic int64_t led_ns;
    _Atomic uint32_t trunks_counts[MEMBERS_MAX]; /* incoming, by their node's id modulo that */
    uint32_t next_loop;                          /* the Raft thread's */
    Mutex mutex;                                 /* guards the rest */
    Condition released;
    bool is_attached;
    uint32_t attached_loops;
};

static inline ServerCluster *route_host(const Conn *conn)
{
    return conn->loop->server->cluster;
}

/* host.c: a detaching loop lets go of the node once it has no sessions. */
void loop_cluster_check_released(Loop *loop);
/* All held connections go on, soon. */
void loop_cluster_retry(Loop *loop);

/* gate.c */
Gate route_hold(Conn *conn);
/* A held connection goes on. */
void route_retry(Conn *conn);
void route_unhold(Conn *conn);
void route_set_deadline(Conn *conn, int64_t at_ns);
void route_set_leading(Conn *conn, bool is_leading);
void route_set_busy(Conn *conn, bool is_busy);

/* rewind.c */
/* The next whole message with its header, left in the input; empty: there is none. */
Str route_peek(Conn *conn);
void route_unread(Conn *conn, Str messages);
/* Keeps what is needed to start the message again. */
void route_remember(Conn *conn, Str message);
/* Whether the Bind of a portal that has yet to run could not be repeated after the message. */
bool route_loses_bind(const Conn *conn, Str message);
/* The session is about to move: the portal that has yet to run must be bound again there. */
void route_repeat_bind(Conn *conn);
void route_forget_bind(Conn *conn);

/* relay.c: the end at the client's node. */
Gate relay_depart(Conn *conn, NodeId leader);
/* If that node cannot be reached just now, the transaction stays. */
Gate relay_visit(Conn *conn, NodeId node, bool is_leader);
Gate relay_forward(Conn *conn);
/* Ends all streams, and what is in flight. */
void relay_lose_all(Conn *conn);
void relay_close(Conn *conn);
/* The session stays on its twin while this node is reopened; and afterwards. */
void relay_park(Conn *conn);
void relay_unpark(Conn *conn);
void relay_note_view(Conn *conn, const ClusterView *view);
/* Before the client gets a ReadyForQuery, from whichever node. */
void relay_note_ready(Conn *conn, char status);
void relay_timeout(Conn *conn);
void relay_settle(Conn *conn);

/* shortcut.c. True: it has answered the next request. REQUIRES: there is input. */
bool shortcut_take(Conn *conn);

/* spread.c: the loop for an incoming trunk, on the Raft thread; and when that has gone. */
Loop *spread_add_trunk(Server *server, NodeId from);
void spread_remove_trunk(Server *server, NodeId from);

/* calls.c. Opening again does nothing. */
void loop_calls_open(Loop *loop);

/* errand.c */
void errand_end(Conn *conn);
void errands_close(Loop *loop);
/* The statement starts again; `answer` may be empty. */
void errand_resume(Conn *conn, Str answer);

/* outcome.c: of the messages in flight. */
bool relay_may_have_committed(Conn *conn);

/* twin.c: sessions that are opened from another's state. */
void twin_accept(Loop *loop, Stream *stream);
void twin_put_client(Conn *conn, StrBuf *out);
/* Before the gate looks at the node's role. True: the message is handled. */
bool twin_intercept(Conn *conn, Str message);
/* Handles a RelayMessage; false: it is a client's message. */
bool twin_receive(Conn *conn, Str message);
void twin_send_state(Conn *conn);
void twin_say_goodbye(Conn *conn);
/* Hands the transaction back to the client's node, which takes it to the leader. */
void twin_leave(Conn *conn);
void twin_poll(Conn *conn);
/* The node is about to close: ends the request, or else the session. */
void twin_release(Conn *conn);
/* The node is open again. */
void twin_restore(Conn *conn);
void twin_end_bound(Conn *conn);

#endif
