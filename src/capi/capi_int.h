// SPDX-License-Identifier: Apache-2.0
//
// What the files of the C API share: the connection with its one running request, a statement with
// the rows that have come for it, values on their way in. capi.c has databases and connections,
// run.c the running, result.c whole results, stmt.c statements, value.c values.
#ifndef DBASPOT_API_CAPI_CAPI_INT_H
#define DBASPOT_API_CAPI_CAPI_INT_H

#include "dbaspot.h"

#include "node/node.h"
#include "os/thread.h"
#include "session/session_handle.h"
#include "types/export.h"

struct dbaspot_db {
    _Atomic uint32_t refs; /* the program's, and one a connection */
    Node *node;
};

/* Rows that have left the executor: flat vectors in a scope of their own. */
typedef struct RowBatch {
    struct RowBatch *next;
    Scope *scope;
    Batch batch;
} RowBatch;

typedef struct RowList {
    RowBatch *first, *last;
    size_t bytes;
} RowList;

/* A request that runs on a pool thread. Guarded by `lock`; it is on while `active`. */
typedef struct Feed {
    Mutex lock;
    Condition changed; /* rows came or were taken, a flag was set, the end */
    bool active;
    RowList rows;   /* not yet taken by the reader */
    bool keep_all;  /* another call waits for the session: the reader comes later */
    bool abandoned; /* nobody reads any more */
    bool too_many;  /* more than may be kept: the rest is missing */
    bool watched;   /* somebody looks at it while it runs */
    bool stopped;   /* by the progress function, which is not asked again */
    bool finished;
    SessionStep step;   /* what it ended with */
    int64_t started_ns; /* for dbaspot_on_progress */
} Feed;

struct dbaspot_conn {
    _Atomic uint32_t refs; /* the program's, and one a statement or appender */
    dbaspot_db *db;
    Node *node;
    Session *session;
    Mutex lock;             /* one call at a time; taken before the feed's */
    Event woken;            /* set by the session's wake; taken down before each step */
    Error error;            /* of the last call, taken over from the session's context */
    dbaspot_result *result; /* being filled by dbaspot_query */
    dbaspot_stmt *stmt;     /* whose rows come, on this thread or through the feed */
    Feed feed;
    bool copies_in;       /* the running COPY … FROM STDIN is fed by dbaspot_ingest */
    char state;           /* dbaspot_transaction_state */
    bool describes_types; /* Arrow results have the form of arrow/arrow_describe.c */
    dbaspot_notice_fn notice;
    void *notice_arg;
    dbaspot_progress_fn progress;
    void *progress_arg;
};

typedef struct StmtColumn {
    char *name;
    Oid oid;      /* as PostgreSQL reports it */
    SqlType type; /* of the vectors that are kept */
    StrBuf text;  /* what dbaspot_get_text gave */
} StmtColumn;

struct dbaspot_stmt {
    dbaspot_conn *conn;
    Scope *scope;
    Scope *scratch; /* of one conversion */
    Prepared *prepared;
    bool is_query; /* changes nothing: it may stream, and end early */
    uint32_t params_count;
    Datum *params;
    StrBuf *param_bytes;
    uint32_t columns_count;
    StmtColumn *columns;
    bool running; /* from the first step to the end or the reset */
    RowList rows;
    RowBatch *current; /* the batch that is read, and the row */
    uint32_t row;
    RowBatch *spare; /* to be filled again */
    PointPath *point;
    bool has_names;   /* a column needs type_exported's conversion */
    TypeIoContext io; /* of the session when the run began */
    Error error;      /* how the run ended, told after its rows */
    uint64_t changes;
    struct StmtStream *stream; /* an Arrow stream that reads it; NULL: none */
    bool stream_ended;
};

/* capi.c */
int capi_code(Status status);
/* What is made on a connection keeps it, and its database, until it is freed itself. */
dbaspot_conn *conn_ref(dbaspot_conn *conn);
void conn_unref(dbaspot_conn *conn);
/* Begins a call: takes the lock, forgets the last error, waits until the session is free. */
void conn_enter(dbaspot_conn *conn);
/* Ends it: the session's error, if any, becomes the connection's. Returns the code. */
int conn_leave(dbaspot_conn *conn);
/* REQUIRES(conn->lock) */
void conn_forget_error(dbaspot_conn *conn);
/* The error is taken over; returns its code. REQUIRES(conn->lock) */
int conn_take_error(dbaspot_conn *conn, Error *error);
/* An error that is not the session's, told outside other calls: transactions stay as they are. */
int conn_fail(dbaspot_conn *conn, Ctx *ctx);

/* run.c: REQUIRES(conn->lock) */
/* Steps the session's request to its end (STEP_DONE), or until it wants data (STEP_COPY_IN). */
SessionStep conn_run(dbaspot_conn *conn);
/* Runs a statement to its first rows: what is left comes through the feed. */
void conn_run_stmt(dbaspot_stmt *stmt);
/* Waits until a statement that runs on has rows, or has ended. */
void conn_await_rows(dbaspot_stmt *stmt);
/* Rows that a running statement has left are kept for it; the session is free then. */
void conn_settle(dbaspot_conn *conn);
/* Ends a running statement, if it is this one. */
void conn_abandon(dbaspot_stmt *stmt);

/* stmt.c */
/* With parameter types (0: inferred); NULL, without an error, if it cannot be prepared so. */
dbaspot_stmt *stmt_prepare_typed(dbaspot_conn *conn, const char *sql, const Oid *types,
                                 uint32_t count);
/* A parameter from a value of any type; its bytes are copied. */
int stmt_bind(dbaspot_stmt *stmt, uint32_t at, const Datum *value);

/* rows.c */
/* The sink's `batch` for statements, on the thread that runs the session. */
Status stmt_take_rows(dbaspot_stmt *stmt, Ctx *ctx, const Batch *batch);
/* Goes to the next batch of rows, starting the run if there is none: a code as dbaspot_step. */
int stmt_next_batch(dbaspot_stmt *stmt);
/* Starts the run and leaves its rows to be fetched: DBASPOT_OK, or the error's code. */
int stmt_start(dbaspot_stmt *stmt);
void row_list_free(RowList *rows);
void row_list_append(RowList *rows, RowList *more);
/* To be filled again, or freed. */
void stmt_recycle(dbaspot_stmt *stmt, RowBatch *rows);

RowBatch *stmt_new_batch(dbaspot_stmt *stmt);
void row_list_push(RowList *rows, RowBatch *batch);

/* result.c: the sink's functions for dbaspot_query. */
dbaspot_result *result_new(const Session *session);
Status result_take_columns(dbaspot_conn *conn, const PlannedStatement *statement);
Status result_take_rows(dbaspot_conn *conn, Ctx *ctx, const Batch *batch, uint32_t columns_count);
void result_take_tag(dbaspot_conn *conn, const char *tag);

/* arrow_stream.c: the statement goes before its stream. */
void stream_forget_stmt(dbaspot_stmt *stmt);
/* Of the error that a statement's stream has reported; NULL if it has reported none. */
const char *stream_sqlstate(const struct ArrowArrayStream *stream);

/* load.c: rows into a table as COPY brings them. */
typedef struct Load {
    dbaspot_conn *conn;
    Scope *scope;
    Str copy_text;
    uint32_t columns_count;
    SqlType *types;
} Load;

/* `columns` NULL: all. REQUIRES(conn->lock), the session free; errors are the session's. */
Status load_open(Load *load, dbaspot_conn *conn, Scope *scope, Str table, const StrBuf *columns);
Status load_begin(Load *load);
/* Vectors of load->types. */
Status load_rows(Load *load, const Batch *rows);
/* Commits if no block is open. */
Status load_end(Load *load);
/* Undoes what load_begin began; the session's error becomes `error`. */
void load_fail(Load *load, Ctx *error);
/* "schema"."name"; without a schema the name alone. */
void append_qualified(StrBuf *out, const char *schema, const char *name);

/* value.c: a value as C has it becomes one of `target`, as an assignment would; text becomes
   anything. String bytes may stay the caller's or lie in `scope`. */
Status value_convert(Ctx *ctx, Scope *scope, const Datum *in, SqlType target,
                     const TypeIoContext *io, Datum *out);
/* The common case without a kernel: an integer that fits another. Else false, and nothing done. */
bool value_convert_integer(const Datum *in, SqlType target, Datum *out);
/* A column of them: `in` may be text for any type. */
Status value_convert_vector(Ctx *ctx, Scope *scope, const Vector *in, uint32_t rows, SqlType target,
                            const TypeIoContext *io, Vector *out);
Datum value_text(const char *text, size_t length);
Datum value_blob(const void *bytes, size_t length);
/* Days and microseconds since 1970; the largest and smallest numbers mean infinity. */
Datum value_date(int32_t days);
Datum value_timestamp(int64_t us, SqlType target);
int32_t date_to_1970(int32_t days);
int64_t timestamp_to_1970(int64_t us);

#endif
