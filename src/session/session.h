// SPDX-License-Identifier: Apache-2.0
//
// Node and Session: what the C API, the shell and the server are built on. A Node is one open
// database directory with its threads. A Session is one client's conversation: settings,
// transaction, prepared statements, portals. It is a state machine, so that no thread is held by a
// wait: a request is started, then session_step is called until it says STEP_DONE; in between it
// may ask to be called again on a pool thread, when a lock has been granted, when the log is
// durable, or with COPY data. A session is used by one thread at a time, any thread; only
// session_cancel may be called from elsewhere.
#ifndef DBASPOT_API_SESSION_H
#define DBASPOT_API_SESSION_H

#include "base/settings.h"
#include "exec/exec.h"
#include "monitor/control.h"
#include "os/tls.h"
#include "types/encoding.h"

typedef struct Node Node;
typedef struct Session Session;

/* In the data directory of a cluster member. */
#define NODE_SETS_DIR   "sets"
#define NODE_RAFT_DIR   "raft"
#define NODE_RAFT_STATE NODE_RAFT_DIR "/state"

Status node_is_cluster_member(Ctx *ctx, const char *dir, bool *out);
/* What memory_limit comes to. */
size_t node_memory_limit(const Settings *settings);
WorkerPool *node_pool(Node *node);
Storage *node_storage(Node *node);
/* It applies a commit stream and has not been promoted. Any thread. */
bool node_is_replica(const Node *node);
CatalogManager *node_catalog(Node *node);
const Settings *node_settings(const Node *node);

/* The present value of an integer or boolean setting of the node. Any thread. */
int64_t node_setting(Node *node, SettingId id);
/* For new sessions; those that are there keep theirs. Any thread. */
void node_set_settings(Node *node, const Settings *settings);

/* Before the first session is opened. */
void node_set_control(Node *node, const NodeControl *control);
/* Into the server's log, if there is one. */
void node_warn(const Node *node, const char *message);

typedef enum NoticeLevel {
    NOTICE_DEBUG,
    NOTICE_LOG,
    NOTICE_INFO,
    NOTICE_NOTICE,
    NOTICE_WARNING
} NoticeLevel;

/* Where results go, called on the thread that steps. A Status other than OK (client gone) ends the
   request; but `batch` may answer STATUS_ENOUGH (the statement ends early and well) and, when it
   has forgotten the rows it got, STATUS_TO_POOL (undo, answer STEP_POOL, run again). Values live
   until the call returns. Any function may be NULL: not wanted. */
typedef struct SessionSink {
    void *arg;
    /* Before the first batch of a statement that returns rows. */
    Status (*columns)(void *arg, Ctx *ctx, const PlannedStatement *statement);
    Status (*batch)(void *arg, Ctx *ctx, const Batch *batch, uint32_t columns_count);
    /* A statement is done: its command tag. Not called for an empty query. */
    Status (*complete)(void *arg, Ctx *ctx, const char *tag);
    Status (*empty_query)(void *arg, Ctx *ctx);
    Status (*portal_suspended)(void *arg, Ctx *ctx);
    void (*notice)(void *arg, NoticeLevel level, const char *sqlstate, const char *message,
                   const char *detail, const char *hint);
    /* A line for the server's log; the statement may be absent. Any thread. May be NULL. */
    void (*log)(void *arg, const char *message, Str statement);
    /* A setting that clients follow has changed. */
    void (*parameter)(void *arg, const char *name, const char *value);
    /* COPY … FROM STDIN begins / COPY … TO STDOUT begins: format 0 text, 1 binary. */
    Status (*copy_in)(void *arg, Ctx *ctx, int format, uint32_t columns_count);
    Status (*copy_out)(void *arg, Ctx *ctx, int format, uint32_t columns_count);
    Status (*copy_row)(void *arg, Ctx *ctx, Str data);
    Status (*copy_done)(void *arg, Ctx *ctx);
} SessionSink;

typedef struct SessionOptions {
    Str user;
    Str database;
    Str application_name;
    Str client_address;
    uint16_t client_port;
    RequestOrigin origin; /* by default embedded, in the node's region */
    Str server_address;   /* where the client connected; it outlives the session */
    uint16_t server_port;
    const StrBuf *call_data; /* what dbaspot_call_data() returns; may be NULL */
    int32_t backend_pid;
    const char *tls_version, *tls_cipher; /* static; NULL without TLS */
    TlsPeer tls_peer;
    bool is_admitted;  /* it continues a session that has passed the checks of a login */
    bool background;   /* maintenance by the node itself */
    bool expires_rows; /* its own statements, not those of triggers, ignore row security */
    bool keeps_time;   /* it enforces its own timeouts: nobody calls session_cancel_overdue */
    SessionSink sink;
    /* Called from any thread when a session that answered STEP_WAIT may be stepped again. */
    void (*wake)(void *arg);
    void *wake_arg;
} SessionOptions;

/* 3D000 if the database, 28000 if the role does not exist. */
Status session_open(Ctx *ctx, Node *node, const SessionOptions *options, Session **out);
/* Rolls back. REQUIRES: not stepping. */
void session_close(Session *session);

/* Who logged in where, and how many such connections there may be (-1: any number). */
typedef struct SessionIdentity {
    Oid role;
    Oid database;
    int32_t role_limit;
    int32_t database_limit;
    Oid tenant; /* 0: none */
    int32_t tenant_limit;
    bool superuser;
} SessionIdentity;
/* Who the client is, and where: for the log. */
Str session_user(const Session *session);
Str session_database(const Session *session);
const RequestOrigin *session_origin(const Session *session);
/* REQUIRES: no statement runs. */
void session_identity(const Session *session, SessionIdentity *out);

typedef enum SessionStep {
    STEP_DONE,    /* the request has ended; session_ctx(session)->error tells if it failed */
    STEP_POOL,    /* call session_step again on a pool thread: this may take long or block */
    STEP_WAIT,    /* call session_step again after `wake` was called */
    STEP_COPY_IN, /* give session_copy_data / _done / _fail, then step */
} SessionStep;

/* A start-up parameter of the client: as SET, outside any transaction. */
Status session_parameter(Ctx *ctx, Session *session, Str name, Str value);
/* RESET goes back to the settings as they are now. */
void session_keep_parameters(Session *session);
/* Records how the client has proved who it is, for system_user. */
void session_set_system_user(Session *session, const char *method, Str user);

/* Requests. One at a time; follow each by session_step until STEP_DONE. Text is copied. */
void session_start_query(Session *session, Str text); /* the simple protocol: many statements */
void session_start_parse(Session *session, Str name, Str text, const Oid *types, uint32_t count);
/* Values as sent: text (format 0) or binary (1); NULL pointers for SQL NULL. */
void session_start_bind(Session *session, Str portal, Str statement, const Str *values,
                        const uint8_t *formats, uint32_t count);
void session_start_execute(Session *session, Str portal, uint64_t rows_max); /* 0: all */
/* A query reads the database as of its Bind. Since Execute mostly follows at once, Bind leaves it
   unopened. The name of that portal; absent if there is none. */
Str session_unopened_portal(const Session *session);
/* Locks its tables and takes its snapshot, before a request other than its Execute. */
void session_start_open(Session *session);
/* Ends an implicit transaction (Sync). */
void session_start_sync(Session *session);
/* `on_pool`: the thread may block and take long. */
SessionStep session_step(Session *session, bool on_pool);
/* Time has passed since the last request: what comes next has just arrived. */
void session_note_arrival(Session *session);
Ctx *session_ctx(Session *session);
/* START_REPLICATION is running. */
bool session_is_streaming(const Session *session);
/* The last STEP_WAIT is for the log: it comes soon. */
bool session_awaits_log(const Session *session);
/* Whether its thread has nothing else to do than to wait for the session's commits: it writes the
   log itself then, unless the disk is slow. */
void session_lead_flushes(Session *session, bool leads);
/* From now on, statements that take at least so long leave their plans, with what each step did;
   INT64_MAX: none. */
void session_keep_slow_plans(Session *session, int64_t ns);
/* That of the last request, until the next one; empty: it was fast, or had none. */
Str session_slow_plan(const Session *session);
/* The text that failed, until the next request; empty if there was none. */
Str session_statement(const Session *session);
/* The text behind a portal; empty if there is no such name. */
Str session_portal_text(const Session *session, Str portal);
/* A request that never reached the session has failed: its transaction with it. */
void session_fail(Session *session);

/* Valid until the next request: the statement's parameters and columns. NULL: no such name (error
 * in the ctx). */
const PlannedStatement *session_describe_statement(Session *session, Str name);
const PlannedStatement *session_describe_portal(Session *session, Str name);
void session_close_statement(Session *session, Str name);
void session_close_portal(Session *session, Str name);

/* COPY FROM STDIN: pieces of any size, copied or consumed before returning. */
void session_copy_data(Session *session, Str data);
/* Instead: rows as vectors of the columns' own types, which live until the next STEP_COPY_IN. */
void session_copy_batch(Session *session, const Batch *rows);
void session_copy_done(Session *session);
void session_copy_fail(Session *session, Str reason);

typedef enum CancelReason {
    CANCEL_USER,                /* 57014 */
    CANCEL_STATEMENT_TIMEOUT,   /* 57014 */
    CANCEL_LOCK_TIMEOUT,        /* 55P03 */
    CANCEL_TRANSACTION_TIMEOUT, /* 25P04: the connection ends */
    CANCEL_SHUTDOWN,            /* 57P01: the server stops, or pg_terminate_backend() */
    CANCEL_LEADER_CHANGE,       /* 40001 */
} CancelReason;

/* Any thread: the statement that runs or waits ends with an error. */
void session_cancel(Session *session, CancelReason reason);
/* Any thread: how much of the running statement is done, from 0 to 1; -1: not known, or none runs.
 */
double session_progress(const Session *session);
/* Any thread: when the statement, or its wait for a lock, will have taken longer than the session's
   settings allow (a clock_mono_ns time); INT64_MAX: never. */
int64_t session_deadline_ns(const Session *session);
/* Any thread: cancels what is past its deadline; that deadline is gone then. */
void session_cancel_overdue(Session *session, int64_t now_ns);
/* When the open transaction will have taken too long; INT64_MAX: never. */
int64_t session_transaction_deadline_ns(const Session *session);
/* Between requests: how long the client may idle, inside a transaction or outside; 0: no limit. */
int64_t session_idle_limit_ms(const Session *session);
/* 'I' idle, 'T' in a transaction, 'E' in a failed one. */
char session_transaction_status(const Session *session);
const TypeIoContext *session_io(const Session *session);
/* client_encoding; NULL if text needs no conversion. The session converts parameters and COPY data,
 * its caller everything else. */
const Encoding *session_encoding(const Session *session);
/* Between requests: passes the reported settings that changed (at first: all) to the sink. */
void session_report_settings(Session *session);
/* The value of a setting as SHOW prints it; NULL if unknown. */
const char *session_setting(Session *session, Scope *scope, Str name);

#endif
