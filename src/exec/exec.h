// SPDX-License-Identifier: Apache-2.0
//
// The executor: runs a finished plan in push-based pipelines over batches, in parallel where the
// plan is large (morsels from a shared queue), in the calling thread where it is short. Results go
// to a sink in the calling thread's order. The statement's snapshot and transaction come from the
// caller.
#ifndef DBASPOT_EXEC_EXEC_H
#define DBASPOT_EXEC_EXEC_H

#include "exec/usage.h"
#include "sql/plan/counters.h"
#include "sql/plan/plan.h"
#include "sql/sql.h"
#include "types/io.h"

typedef struct WorkerPool WorkerPool;

/* A node-wide pool of `threads` worker threads that all queries share. */
Status exec_pool_open(Ctx *ctx, uint32_t threads, WorkerPool **out);
void exec_pool_close(WorkerPool *pool);
/* Runs fn(arg) on a pool thread: how the server hands over a long statement. */
void exec_pool_submit(WorkerPool *pool, void (*fn)(void *arg), void *arg);
/* A short statement has run beside the pool, whose threads give way to the next one. */
void exec_pool_note_short(WorkerPool *pool);
/* One of its threads has something to do. Any thread; a moment ago. */
bool exec_pool_is_busy(const WorkerPool *pool);
/* Around a wait of a pool thread that others cannot end soon (a client that does not read, a
   sleep): another thread does its work meanwhile. Nothing happens on other threads. */
void exec_pool_wait_begin(WorkerPool *pool);
void exec_pool_wait_end(WorkerPool *pool);

struct LatePartition;
struct RoutingNode;

/* Plans statements that the engine makes itself and locks their tables: what foreign keys ask for.
   The plan lives until the transaction's next statement at least. STATUS_LOCK_WAIT passes up. */
typedef struct StatementPlanner {
    Status (*plan)(void *arg, Ctx *ctx, Str text, const SqlType *params, uint32_t params_count,
                   const PlannedStatement **out);
    /* Lists a plan's tables in the audit entry of the session's statement. */
    void (*audit)(void *arg, const PlannedStatement *plan);
    /* After a table was locked: the catalog shows its present definition. The objects that it has
       shown so far last as long as `scope`. */
    void (*refresh)(void *arg, Scope *scope);
    /* sql_bind_late_partition for the running statement, as long as which *out lives. STATUS_RETRY
       if the partition was altered after `snapshot`, and a new snapshot is allowed. */
    Status (*bind_partition)(void *arg, const Snapshot *snapshot, const struct LatePartition *late,
                             struct RoutingNode **out);
    void *arg;
} StatementPlanner;

/* How much of a statement's reading is done, in units of the plan's cost; whole 0: not known. Any
   thread may look. */
typedef struct ExecProgress {
    _Atomic uint64_t done, whole;
} ExecProgress;

/* The values of dbaspot.gpu. */
typedef enum GpuMode { GPU_OFF, GPU_AUTO, GPU_FORCE } GpuMode;

/* What a query and the writer of its rows tell each other (modify/feed.h). */
typedef struct WriteFeed {
    const Table *table; /* the writer only inserts into this table; NULL: it may do anything */
    bool is_large;      /* the query has enough rows for a bulk load */
} WriteFeed;

typedef struct ExecEnv {
    Txn *txn; /* for MODIFY and LOCK_ROWS; may be NULL for pure reads */
    const Snapshot *snapshot;
    const Snapshot
        *written;     /* the same with the statement's own writes; NULL: `snapshot` has them */
    Catalog *catalog; /* for system views */
    const Datum *params;
    uint32_t params_count;
    const TypeIoContext *io;
    const SessionInfo *session;
    WorkerPool *pool;   /* NULL: everything in the calling thread */
    uint32_t threads;   /* at most this many workers at once (the caller is one) */
    size_t work_mem;    /* bytes an operator may use before it spills */
    MemoryPool *memory; /* when it is short, operators spill earlier; may be NULL */
    const char *temp_dir;
    Files *temp_files;             /* where it lies */
    struct TempSpace *temp_space;  /* NULL: its files are neither limited nor counted */
    struct OutsideFiles *outside;  /* keeps columns of files; NULL: they are read each time */
    struct ExecCounters *counters; /* EXPLAIN ANALYZE; NULL: not counted */
    ExecProgress *progress;        /* NULL: nobody asks */
    const UsageHandle *usage;      /* NULL: not counted */
    /* Set on an event loop: until it is true, a large argument raises STATUS_TO_POOL. */
    const bool *rows_sent;
    const StatementPlanner *planner;
    struct DeferredKeys *deferred;        /* the transaction's; NULL: nothing is deferred */
    struct KeptOverlays *overlays;        /* the transaction's; NULL: none are kept */
    struct ReferentialQueue *referential; /* of the statement that this one follows from, or NULL */
    WriteMark own_mark; /* where the statement began, if triggers have written since; else 0 */
    struct TriggerQueue *triggers;   /* likewise */
    WriteFeed *feed;                 /* NULL: the sink does not write in the transaction */
    struct StorageQuota *quota;      /* NULL: none */
    const struct FragmentHost *host; /* of a fragment on a data node */
    uint8_t gpu, gpu_hash;           /* a GpuMode, and the value of dbaspot.gpu_hash */
    bool skips_foreign_keys;         /* session_replication_role = replica */
    bool has_parts;        /* rows that another part of the statement has changed are left alone */
    bool wants_first_rows; /* the sink ends the query after a row or two */
} ExecEnv;

/* Gets the result batch by batch, in the calling thread; vectors live until it returns. After
   STATUS_ENOUGH the query ends as soon as it can, successfully; another status than OK stops it and
   is returned. */
typedef struct ExecSink {
    Status (*batch)(void *arg, Ctx *ctx, const Batch *batch);
    void *arg;
} ExecSink;

/* Runs a client's statement to the end; see internal.h for any other. *rows_affected: rows modified
   (MODIFY) or returned. STATUS_LOCK_WAIT and STATUS_RETRY pass up from the transaction: the caller
   undoes the statement and runs it again. */
Status exec_run(Ctx *ctx, Scope *scope, const PlannedStatement *statement, const ExecEnv *env,
                const ExecSink *sink, uint64_t *rows_affected);
/* One expression without columns (or over `input`, one row a result). */
Status exec_eval(Ctx *ctx, Scope *scope, const Expr *expr, const ExecEnv *env, const Batch *input,
                 Vector *out);
/* For sql_set_evaluator. */
Status exec_evaluate(Ctx *ctx, Scope *scope, const Expr *expr, const BindEnv *bind,
                     const Batch *input, Vector *out);

#endif
