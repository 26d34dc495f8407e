// SPDX-License-Identifier: Apache-2.0
//
// The server's frame: event loops, each with a thread and the connections it owns, the listeners
// of the first loop, and the list by which cancel requests find their connection. A Loop's fields
// are its own thread's but for those under `mutex`.
#ifndef DBASPOT_SERVER_LOOP_H
#define DBASPOT_SERVER_LOOP_H

#include "os/thread.h"
#include "os/waker.h"
#include "server/config.h"
#include "server/log.h"
#include "server/metrics/metrics.h"
#include "server/server.h"
#include "session/session.h"

#include <uv.h>

typedef struct Auth Auth;
typedef struct Conn Conn;
typedef struct Loop Loop;
#define SHUTDOWN_NS INT64_C(3000000000)

typedef struct Server Server;
typedef struct BindParams BindParams;
typedef struct ConnRoute ConnRoute;
typedef struct InnerClient InnerClient;
typedef struct LoopCluster LoopCluster;
typedef struct ServerCluster ServerCluster;

struct Loop {
    Server *server;
    uv_loop_t uv;
    Waker waker; /* for `woken`, `accepted` and stopping */
    uv_poll_t wakes;
    uv_check_t served_all; /* after each look at the sockets */
    uv_prepare_t turn;     /* before the next one */
    int64_t turn_ns;       /* when the core was given up last */
    int64_t polled_ns;     /* when it began to wait for events; 0: it has had one since */
    bool has_slept;        /* before this turn */
    Conn *answered;        /* linked by next_answered: their answers are not sent yet */
    Conn **answered_end;
    Thread thread;
    Mutex mutex;   /* guards what other threads hand over, below */
    Conn *woken;   /* linked by next_woken */
    int *accepted; /* sockets to take over */
    uint32_t accepted_count;
    uint32_t accepted_cap;
    Conn *conns;        /* all of this loop */
    const Conn *served; /* who had its thread last, and how often in a row */
    uint64_t served_times;
    BindParams *bind_params; /* of the Bind message at hand */
    char *received;          /* what TLS will decrypt, READ_BYTES_MAX */
    bool stopping;
    int64_t refusing_until_ns; /* later connections to a stopping loop get no answer */
    bool has_node;             /* it may use server->node, which a cluster replaces at times */
    uint32_t sessions_count;
    LoopCluster *cluster; /* NULL: a lone server */
    void *front_end;
    uint32_t holds;       /* handles of the front end that must close before the loop ends */
    uv_timer_t idle_look; /* see gateway/suspend.c */
    LoopMetrics metrics;
};

typedef struct Listener {
    Server *server;
    union {
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    };
    bool is_pipe;
    bool is_open;
} Listener;

typedef struct Renewal {
    uv_timer_t timer;
    uint64_t digest;      /* of the certificates' files at the last look */
    uint64_t looks_count; /* in a row that found it */
} Renewal;

struct Server {
    Node *node;
    ServerCluster *cluster; /* NULL: a lone server */
    bool http_uses_tls;
    bool has_object_store;
    char address[80];      /* that the TCP listener is bound to */
    char socket_path[104]; /* likewise of the Unix socket */
    const ServerOptions *options;
    const Settings *settings; /* as at the start: what a reload does not change */
    Log *log;
    Mutex config_mutex; /* guards the pointer */
    Config *config;
    Renewal renewal;
    char mock_key[32]; /* makes up salts for users that do not exist */
    Loop *loops;
    uint32_t loops_count;
    uint32_t next_loop;
    Listener tcp;
    Listener pipe;
    struct Archiver *archiver; /* see replication/services.h */
    struct Standby *standby;
    _Atomic uint32_t conns_count;   /* with a session */
    _Atomic uint32_t streams_count; /* those of them that a standby follows */
    _Atomic uint32_t sockets_count; /* open, in whatever state */
    /* Those of the two above that other nodes relay here. They count on the client's node. */
    _Atomic uint32_t relayed_conns_count, relayed_sockets_count;
    uint32_t sockets_max;
    _Atomic bool reload_wanted;
    _Atomic int32_t next_pid;
    Mutex quiesce_mutex;
    Mutex cancel_mutex;
    Conn *cancellable; /* linked by next_cancellable */
    _Atomic bool stopping;
    _Atomic bool is_serving;   /* its loops exist */
    _Atomic int64_t active_ns; /* when a client last needed it; kept only with suspend_after */
    Ctx failure;               /* why it stops, if by itself; under config_mutex */
    void *front_end;
    MetricHistory *history;
    int64_t started_s;             /* Unix time, like the next */
    _Atomic int64_t backup_s;      /* when the last backup began */
    _Atomic int64_t backup_done_s; /* when the last one succeeded */
};

/* server.c. Any thread. */
void server_say(Server *server, LogLevel level, const char *format, ...) PRINTF_LIKE(3, 4);
/* Makes it the node that is served, or ends that. REQUIRES: no loop has a node. */
Status server_attach_node(Ctx *ctx, Server *server, Node *node, ClusterControl cluster);
void server_detach_node(Server *server);
/* The loops close their connections and end. */
void server_stop(Server *server);
/* A reference to what new connections are handled by. */
Config *server_config(Server *server);
/* The first loop reads the settings again. */
void server_want_reload(Server *server);
/* 53300 if there are too many connections for this one; else it counts, until server_leave. */
Status server_enter(Ctx *ctx, Server *server, Conn *conn);
void server_leave(Server *server, const Conn *conn);
/* The sessions that count against max_connections. */
uint32_t server_count_clients(const Server *server);
/* From here to server_remove_cancellable a cancel request finds the connection. */
void server_add_cancellable(Server *server, Conn *conn);
void server_remove_cancellable(Server *server, Conn *conn);
void server_cancel(Server *server, int32_t pid, int32_t secret);
/* After its last connection has gone a stopping loop ends. Its own thread. */
void loop_stop_if_empty(Loop *loop);
/* Before the loop handles an event. Its own thread. */
void loop_note_event(Loop *loop);
/* Gives a connected socket to the next loop in turn. First loop's thread. */
void server_give_socket(Server *server, int fd);

/* login/renewal.c. Before the first loop runs. */
void renewal_watch(Server *server);

/* listen.c: opens what the settings ask for on the first loop. E_CONFIG_FILE, E_IO. */
Status server_listen(Ctx *ctx, Server *server);
/* ADDR:PORT, as in the setting `listen`. */
Status server_parse_address(Ctx *ctx, Str text, struct sockaddr_storage *out, bool *loopback);

/* Who has been served so often in a row has the loop for himself. */
#define ALONE_TIMES 16

static inline bool loop_serves_one(const Loop *loop)
{
    return loop->served_times >= ALONE_TIMES;
}

#endif
