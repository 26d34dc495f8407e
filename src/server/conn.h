// SPDX-License-Identifier: Apache-2.0
//
// A connection: its socket on one event loop, its session, and what passes between. Input is
// handled message by message on the loop's thread; a statement that may take long runs on a pool
// thread, which writes results into the connection's outbox while the loop sends them. Functions
// here are for the loop's thread unless they say otherwise.
#ifndef DBASPOT_SERVER_CONN_H
#define DBASPOT_SERVER_CONN_H

#include "os/socket.h"
#include "server/loop.h"
#include "server/wire.h"

#define PARAMS_MAX        65535
#define ADDRESS_BYTES_MAX 64
#define CONN_NO_SOCKET    (-1)
/* One read of a socket takes no more. */
#define READ_BYTES_MAX    ((size_t)256 << 10)

/* Result formats that Bind asked for, kept until the portal goes. */
typedef struct PortalFormats {
    struct PortalFormats *next;
    Str name; /* its bytes are its own */
    uint32_t count;
    uint32_t cap;
    int16_t formats[];
} PortalFormats;

typedef enum ConnPhase {
    CONN_STARTUP,
    CONN_AUTH, /* the client proves who it is */
    CONN_IDLE,
    CONN_POOL,    /* SERVER-1: a pool thread steps the session: the loop keeps its hands off */
    CONN_WAIT,    /* the session waits for a lock or the log */
    CONN_COPY,    /* COPY data is expected */
    CONN_HELD,    /* in a cluster: the next message waits for a leader or a read barrier */
    CONN_RELAYED, /* in a cluster: the session is at the leader */
} ConnPhase;

/* The request that the session works on. */
typedef enum ConnRequest { CONN_QUERY, CONN_PARSE, CONN_EXECUTE, CONN_SYNC } ConnRequest;

/* A Bind message's parameters. On the heap: there may be 65,535. */
struct BindParams {
    uint32_t count;
    uint32_t formats_count;
    Str values[PARAMS_MAX];
    uint8_t formats[PARAMS_MAX];
};

struct Conn {
    Loop *loop;
    Conn *next;
    Conn **link;
    union {
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    };
    uv_timer_t timer;
    int64_t timer_ns; /* when it fires; INT64_MAX: it is not running */
    Config *config;
    InnerClient *inner; /* instead of a socket; NULL once it has left */
    int64_t query_ns;   /* when the query or pipeline began, for the metrics; 0: none runs */
    bool is_call;       /* the running query stands for a FunctionCall message */
    int16_t call_format;
    StrBuf call_data; /* its bytea argument, which would be slow to parse as a literal */
    char client[ADDRESS_BYTES_MAX]; /* its address; empty: a Unix socket */
    uint16_t client_port;
    char local[ADDRESS_BYTES_MAX]; /* the address that it connected to */
    uint16_t local_port;
    struct sockaddr_in6 far_client; /* what a gateway has passed on; the family 0: none has */
    bool is_far_owner;              /* that client has the gateway's own account */
    Tls *tls;                       /* NULL: not encrypted */
    bool has_spoken;                /* the client has sent a byte */
    bool is_direct_tls;             /* it began with the handshake */
    StrBuf sealed;                  /* encrypted, to be sent before anything else */
    const char *login_method;       /* for system_user; NULL: it was trusted, or is relayed */
    Auth *auth;                     /* while start-up lasts, and */
    StrBuf startup;                 /* the StartupMessage */
    int handles_count;              /* not closed yet: the stream, the timer */
    bool is_pipe;
    bool is_replication; /* it speaks replication/protocol.h, not SQL */
    bool is_closing;
    bool is_reading;
    bool at_eof;                /* the client sends no more; it may still read */
    int64_t probe_ns;           /* when that is found out next, while a statement runs */
    bool is_lost;               /* the client is gone: nothing is sent any more */
    _Atomic bool is_terminated; /* by pg_terminate_backend() */
    bool wants_close;           /* Terminate, a fatal error, or the server stops: when idle */
    ConnPhase phase;
    ConnRequest request;
    Session *session;
    ConnRoute *route; /* NULL: a lone server */
    int32_t pid;
    int32_t secret;
    Conn *next_cancellable;
    SessionIdentity identity;
    KeepAlive keep_alive; /* as the socket has it */
    bool has_keep_alive;  /* it has a TCP socket of its own */
    int64_t slow_ms;      /* log_min_duration_statement, when the statement began */
    int64_t opened_ns;    /* for the time that start-up may take */
    int64_t started_ns;   /* the statement, if durations are logged */
    StrBuf statement;     /* its text, if durations are logged */
    int64_t idle_ns;      /* since when the client has been waited for in a transaction */
    int64_t shutdown_ns;  /* when a connection that was asked to end is cut; 0: not asked */

    StrBuf in; /* received, [0, in_at) handled */
    size_t in_at;
    size_t read_bytes; /* of the next read: grows while reads fill it */
    size_t copy_bytes; /* of COPY data, given to the session since it last ran */
    StrBuf out;        /* being written: by the loop, or by the pool thread while CONN_POOL */
    bool has_answer;   /* `out` holds a ReadyForQuery that the client waits for */
    uv_write_t write;
    StrBuf sending;
    bool is_sending;

    /* Between the pool thread and the loop. */
    Mutex mutex;
    Condition drained;
    StrBuf outbox;
    size_t unsent; /* outbox and sending: what the pool thread waits for */
    bool gone;     /* is_lost, for the pool thread */
    SessionStep pool_step;
    _Atomic bool pool_done;
    bool is_woken; /* in the loop's woken list; under its mutex */
    Conn *next_woken;
    bool is_answered; /* in the loop's list of that name */
    Conn *next_answered;

    struct Sender *sender; /* of a replication connection, from its first command on */

    bool skip_to_sync; /* an error in the extended protocol */
    PortalFormats *formats;
    const PortalFormats *current; /* of the portal being executed */
};

/* conn.c: bytes. Takes over a connected socket; NULL if it could not be set up (it is closed). */
Conn *conn_open(Loop *loop, int fd, bool is_pipe);
/* For inner clients and twins: `in` has grown; `sending` has been taken. */
void conn_received(Conn *conn);
void conn_sent(Conn *conn, bool succeeded);
/* After the loop was woken for it. */
void conn_woken(Conn *conn);
/* Handles input after something other than input has let it go on. */
void conn_continue(Conn *conn);
/* Gives the socket the session's TCP settings, if they have changed. */
void conn_apply_keep_alive(Conn *conn);
/* Between these two the connection may close, but is not freed. */
void conn_hold(Conn *conn);
void conn_release(Conn *conn);
/* The connection stays open. */
void conn_close_session(Conn *conn);
/* Says why and closes as soon as it is idle. */
void conn_shutdown(Conn *conn);
/* Sends what is in `out`. */
void conn_flush(Conn *conn);
/* The same, when the loop has served all that have asked. */
void conn_flush_soon(Conn *conn);
/* Of all connections that were to be sent soon. */
void conn_flush_answered(Loop *loop);
/* Sends something harmless to a client that sends no more: if it is gone, the socket will know. */
void conn_probe(Conn *conn);
/* The client cannot be reached: stops what runs, closes when it has stopped. */
void conn_lose(Conn *conn);
/* More has been written than the socket takes: input waits. */
bool conn_is_clogged(const Conn *conn);
/* Any thread: puts the connection on its loop's list. */
void conn_wake(void *arg);
/* Between these two, the loop's own thread wakes connections without a system call. */
void loop_gather_wakes(const Loop *loop);
void loop_resume_woken(Loop *loop);
/* A pool thread is done with the connection; the last that it does with it. */
void conn_give_back(Conn *conn);

/* With the connection's user, database and client filled in, if the record has none. */
void conn_log(const Conn *conn, const LogRecord *record);

/* conn_protocol.c: an error that the client is told, with its statement. */
void conn_log_error(const Conn *conn, LogLevel level, const Error *error, Str statement);

/* conn_auth.c: what a StartupMessage asks for, then the client's answers. *done: it is who it says.
   An error is the end of the connection. */
Status conn_auth_begin(Ctx *ctx, Conn *conn, Str user, Str database, bool *done);
Status conn_auth_message(Ctx *ctx, Conn *conn, char type, Str payload, bool *done);
void conn_auth_free(Conn *conn);
/* The method's name, while start-up lasts. */
const char *conn_auth_method(const Conn *conn);
/* False for a client that was trusted, and for the connections behind HTTP. */
bool conn_is_authenticated(const Conn *conn);

/* conn_timer.c: brings the timer forward, after the phase or a deadline changed. */
void conn_timer_open(Conn *conn);
void conn_timer_set(Conn *conn);

/* conn_protocol.c: handles what has come in. */
void conn_process(Conn *conn);
/* Goes on with the session's request after a wait, or after the pool thread is done. */
void conn_resume(Conn *conn);
/* Takes the next whole message; false if it has not come yet or its length is impossible. */
bool conn_next_message(Conn *conn, char *type, Str *payload);
/* Answers a request that never reached the session with the error, which it takes. Unless
 * `is_complete`, messages up to Sync are dropped. */
void conn_fail_request(Conn *conn, Ctx *ctx, bool is_complete);
void conn_fail_copy(Conn *conn, Str reason);
/* FATAL error, then close. */
void conn_fatal(Conn *conn, Status status, const char *message);
void conn_fatal_error(Conn *conn, Ctx *ctx);

/* conn_startup.c: SSLRequest, CancelRequest or StartupMessage. False: more bytes are needed. */
void conn_begin_tls(Conn *conn);
bool conn_process_startup(Conn *conn);
/* For a client that has been authenticated. */
Status conn_open_session(Ctx *ctx, Conn *conn, Str user, Str database, RequestOrigin origin,
                         bool is_admitted);
/* A message of the exchange that authenticates. */
void conn_process_auth(Conn *conn, char type, Str payload);

/* Ends that exchange: with the error in `ctx`, or else with a session. */
void conn_finish_auth(Ctx *ctx, Conn *conn);

/* conn_sink.c: the session's sink for a connection, and portals' result formats. */
SessionSink conn_sink(Conn *conn);
/* Writes the session's notifications to `out`. REQUIRES: no request runs. */
void conn_put_notifications(Conn *conn);
/* The thread that has it in CONN_POOL: sends `out`, and waits while too much is unsent. */
Status conn_hand_over(Conn *conn, Ctx *ctx);
PortalFormats *conn_formats_find(const Conn *conn, Str name);
PortalFormats *conn_formats_add(Conn *conn, Str name, uint32_t count);
void conn_formats_drop(Conn *conn, Str name);
/* Named portals end with their transaction. */
void conn_formats_drop_named(Conn *conn);
void conn_formats_free(Conn *conn);

#endif
