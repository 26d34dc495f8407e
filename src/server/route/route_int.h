// SPDX-License-Identifier: Apache-2.0
//
// The state of routing, for the files of this folder. A relayed session has a twin on the leader:
// a connection whose client is the follower. Their link carries PostgreSQL's messages in both
// directions, and between them those of RelayMessage.
#ifndef DBASPOT_SERVER_ROUTE_ROUTE_INT_H
#define DBASPOT_SERVER_ROUTE_ROUTE_INT_H

#include "cluster/cluster.h"
#include "server/route/route.h"
#include "session/route/route.h"
#include "shard/shard.h"

#define MESSAGE_HEADER_BYTES 5u
#define SPARE_LINKS_MAX      8u
#define ROUTE_MS_NS          INT64_C(1000000)
/* Forwarding pauses while this much waits for the leader to read it. */
#define RELAY_BYTES_MAX      ((size_t)1 << 20)
/* A connection that is asked to end its request or to close is cut after this long. */
#define RELEASE_NS           (3000 * ROUTE_MS_NS)

typedef enum RelayMessage {
    RELAY_OPEN = 'o',    /* to the leader: who the client is */
    RELAY_STATE = 'y',   /* before a transaction, and before every ReadyForQuery */
    RELAY_CLOSE = 'x',   /* the session ends and the link stays; echoed */
    RELAY_GOODBYE = 'g', /* from the leader: what it has not answered has had no effect */
} RelayMessage;

/* The follower's end. */
typedef struct Relay {
    Link *link;
    NodeId leader;
    bool is_welcome, has_twin, is_paused;
    int64_t retry_ns; /* no new link before then */
    /* While the phase is CONN_RELAYED. */
    StrBuf departure;  /* the state that left, until the first ReadyForQuery */
    StrBuf unanswered; /* the messages in flight, until the first answer to them */
    char status;       /* of the transaction, as the client knows it */
    char awaited;      /* the Query or Sync whose ReadyForQuery is due; 0: none */
    bool in_flight, is_answered, is_copying, is_bound;
    uint32_t copies_ended; /* ahead of their CopyInResponse */
} Relay;

struct ConnRoute {
    NodeId origin; /* of a twin: the client's node */
    bool has_left; /* a twin that has said goodbye */
    /* A held message. */
    Conn *next_held, **held_link;
    ConnPhase held_phase;
    int64_t give_up_ns;  /* 0: it has not waited yet */
    int64_t deadline_ns; /* of the timer; 0: none */
    uint64_t changes;    /* of the cluster, when the gate last looked */
    uint64_t ticket;     /* of a barrier that was requested after the next `covered` bytes came */
    size_t covered, covered_before;
    /* The request. */
    StrBuf query;    /* a copy of the simple query that runs */
    Route verdict;   /* of that query, when it is rewound */
    char last_type;  /* 0 after ReadyForQuery */
    bool is_leading; /* its transaction counts in ServerCluster.transactions */
    /* While the node is reopened. */
    StrBuf saved;
    char lost_status;
    Relay relay;
};

typedef struct SpareLink {
    Link *link;
    NodeId leader;
    bool is_ready; /* RELAY_CLOSE was echoed */
} SpareLink;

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
    SpareLink spares[SPARE_LINKS_MAX];
};

struct ServerCluster {
    Cluster *cluster;
    ShardService *shards;
    int64_t timeout_ns;
    bool reads_locally;
    _Atomic uint64_t changes; /* of the view, and passed barriers */
    _Atomic uint64_t view_changes;
    _Atomic uint32_t transactions;
    uint32_t next_loop; /* the Raft thread's */
    Mutex mutex;        /* guards the rest */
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

/* gate.c */
Gate route_hold(Conn *conn);
/* A held connection goes on. */
void route_retry(Conn *conn);
void route_unhold(Conn *conn);
/* The next whole message with its header, left in the input; empty: there is none. */
Str route_peek(Conn *conn);
void route_unread(Conn *conn, Str messages);
void route_set_deadline(Conn *conn, int64_t at_ns);
void route_set_leading(Conn *conn, bool is_leading);

/* relay.c: the follower's end. */
Gate relay_depart(Conn *conn, NodeId leader);
Gate relay_forward(Conn *conn);
/* Ends the link. `is_clean`: after RELAY_GOODBYE. */
void relay_lose(Conn *conn, bool is_clean);
void relay_close(Conn *conn);
void relay_note_view(Conn *conn, const ClusterView *view);
void relay_settle(Conn *conn);

/* outcome.c: of the messages in flight. */
bool relay_may_have_committed(Conn *conn);

/* twin.c: sessions that are opened from another's state. */
void twin_put_client(Conn *conn, StrBuf *out);
/* Handles a RelayMessage; false: it is a client's message. */
bool twin_receive(Conn *conn, Str message);
void twin_send_state(Conn *conn);
void twin_say_goodbye(Conn *conn);
/* The node is about to close: ends the request, or else the session. */
void twin_release(Conn *conn);
/* The node is open again. */
void twin_restore(Conn *conn);
void twin_end_bound(Conn *conn);

#endif
