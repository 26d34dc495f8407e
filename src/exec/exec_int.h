// SPDX-License-Identifier: Apache-2.0
//
// The executor's own words. A Query is one execution of a plan: a list of steps, run one after the
// other in the calling thread; most steps are pipelines, whose work may be shared among workers.
// A pipeline is a Source that hands out morsels, and a chain of Stages through which each batch is
// pushed; the last stage is a breaker's input, or the result. Plan, Query, Stage and Source are
// shared by the workers of a query; a Worker, and what a stage keeps for it, belongs to one thread
// at a time.
#ifndef DBASPOT_EXEC_EXEC_INT_H
#define DBASPOT_EXEC_EXEC_INT_H

#include "exec/budget.h"
#include "exec/row_store.h"
#include "exec/visible.h"
#include "os/thread.h"

#define QUERY_WORKERS_MAX 64

typedef struct Query Query;
typedef struct Worker Worker;
typedef struct Stage Stage;
typedef struct Source Source;
typedef struct Pipeline Pipeline;
typedef struct Gate Gate;
typedef struct CteSlot CteSlot;
typedef struct Producer Producer;

struct Worker {
    Query *query;
    Ctx *ctx;
    Scope *scope; /* as long as the query */
    Scope *batch; /* until the source's next batch */
    uint32_t id;
    uint32_t position;    /* of its morsel among all of the query's: the order of a serial run */
    Pipeline *pipeline;   /* being run */
    const Gate *gathered; /* the gate that keeps this worker's output for the caller, or NULL */
    void *gathered_in;    /* the gate's, for the morsel */
    uint64_t rows_read;   /* from sources, with those that a scan's filters dropped */
    Ctx own_ctx;          /* of all but worker 0 */
};

/* A step of the query, in the calling thread. */
typedef struct Step {
    struct Step *next;
    Status (*run)(Query *query, void *arg);
    void *arg;
    struct ExecCounter *node; /* whose step it is; NULL: not counted */
} Step;

/* An uncorrelated subquery of an expression, evaluated once by the first worker that needs it. */
typedef struct SharedSubquery SharedSubquery;

struct Query {
    Ctx *ctx;
    Scope *scope;
    const ExecEnv *env;
    const Query *parent;     /* of a subquery: where CTEs are looked for */
    const OuterFrame *outer; /* rows of enclosing queries, innermost first */
    uint32_t depth;          /* of nested queries */
    uint32_t workers_max;
    Worker **workers; /* [0] is the caller; others NULL until first used */
    Worker *caller;
    Step *steps;
    Step **steps_end;
    CteSlot *ctes;
    const Plan *building, *consumer; /* the node whose steps are added now, and its parent */
    double own_cost;                 /* of it, until its first stage or its source takes it */
    struct ExecCounter *counted;     /* its counter; NULL: not counted */
    struct JoinFilter *join_filters; /* for scans yet to be built */
    bool below_limit;                /* so is what is built now: not all rows may be wanted */
    const struct Stage *early_end;   /* a last stage that wants only a row or two; or NULL */
    bool has_enough;                 /* that stage wants no more */
    int64_t *budget;                 /* see budget.h; NULL: unlimited */
    const struct Fused *declined;    /* its nodes are being built for the CPU */
    bool avoids_device;              /* so is everything below them */
    bool row_by_row;                 /* see sql/plan/row_order.h */
    bool reads_tables;               /* in its own steps, rather than through a producer */
    Producer *producer;              /* that runs it; NULL: it runs to its end */
    struct Source *chunk;            /* of sorted rows that it groups; see incremental_sort.c */
    Query *sharing;                  /* keeps its uncorrelated subqueries; NULL: it does */
    const Snapshot *written;         /* as ExecEnv.written, if only a feed hides the writes */
    bool overlaps_writes;            /* its feed need not pause the workers */
    struct Ordered *ordered;         /* of the gate that workers are running up to, or NULL */
    uint32_t positions_count;        /* given out so far; see Worker.position */
    uint64_t rows_modified;
    _Atomic uint64_t spilled_bytes; /* before compression */
    Mutex lock;                     /* of the three below, which any worker may add to */
    SharedSubquery *subqueries;
    struct Invariant *invariants;     /* see join/invariant.h */
    struct VirtualRows *virtual_rows; /* of system views, for subqueries that run again and again */
    _Atomic bool failed;              /* a worker met an error: the others stop */
};

/* --- stages ----------------------------------------------------------------------------------- */

typedef struct StageBound {
    Datum value;
    bool descending; /* smaller values are dropped, not larger ones */
    bool keeps_null;
} StageBound;

typedef struct StageOps {
    const char *name;
    /* Before a worker's first batch: *state is what `push` gets. NULL: no state. */
    Status (*open)(Worker *worker, Stage *stage, void **state);
    Status (*push)(Worker *worker, Stage *stage, void *state, const Batch *in);
    /* The worker's morsel has ended; may be NULL. */
    Status (*flush)(Worker *worker, Stage *stage, void *state);
    /* For sources that can spare work for rows that the stage would drop; all may be NULL.
       `deciding`: the columns by which it now drops any, 0: none; without a state: by which it ever
       may. `admit`: those rows of a batch, where only these are filled, that it would keep.
       `bound`: the last value of the first of them that it would keep; without a state, false
       and only the direction. */
    uint32_t (*deciding)(const Stage *stage, const void *state, const uint32_t **columns);
    uint32_t (*admit)(Worker *worker, const Stage *stage, void *state, const Batch *in,
                      uint32_t *rows);
    bool (*bound)(const Stage *stage, const void *state, StageBound *out);
} StageOps;

/* Embedded as the first member of each operator's shared part. */
struct Stage {
    const StageOps *ops;
    Stage *next;
    bool sequential; /* must see its batches in order, in the calling thread */
    /* Of a table scan right before it: rows that are equal in so many columns of the table's key
       must come in one morsel. */
    uint32_t key_prefix;
    bool extremes; /* of each column, only the least and the greatest value matter */
    double cost;   /* of what it does in all, as planned; 0 if nobody asks for progress */
    void **states; /* by worker */
};

/* Initialises `stage`, and puts a gate before it if it is sequential: the returned stage is where
   batches are pushed. */
Stage *stage_init(Query *query, Stage *stage, const StageOps *ops, Stage *next, bool sequential);
Status stage_open(Worker *worker, Stage *stage);

static inline Status stage_push(Worker *worker, Stage *stage, const Batch *batch)
{
    if (UNLIKELY(stage->states[worker->id] == NULL)) {
        Status st = stage_open(worker, stage);
        if (st != OK)
            return st;
    }
    return stage->ops->push(worker, stage, stage->states[worker->id], batch);
}

/* Columns that decide which rows the stage wants of this worker; see StageOps. */
static inline uint32_t stage_deciding(const Worker *worker, const Stage *stage,
                                      const uint32_t **columns)
{
    const void *state = stage->states[worker->id];

    return state && stage->ops->deciding ? stage->ops->deciding(stage, state, columns) : 0;
}

/* Pushes on what has rows. A join may make any number of them from one batch, so it is here that a
   statement hears that it is cancelled. */
static inline Status stage_emit(Worker *worker, const Stage *stage, const Batch *batch)
{
    if (batch->rows_count == 0)
        return OK;
    Status st = budget_spend(worker->ctx, worker->query->budget, batch->rows_count);
    return st == OK ? stage_push(worker, stage->next, batch) : st;
}

/* The state a worker has at a stage; NULL if it never got a batch. */
static inline void *stage_state(const Stage *stage, uint32_t worker)
{
    return stage->states[worker];
}

/* --- sources ---------------------------------------------------------------------------------- */

typedef struct SourceOps {
    const char *name;
    /* In the calling thread, when earlier steps are done: how many morsels there are (0: none). */
    Status (*prepare)(Query *query, Source *source, uint32_t *morsels);
    /* Per worker and morsel; the state is one slot a worker, NULL at first. */
    Status (*begin)(Worker *worker, Source *source, uint32_t morsel, void **state);
    /* rows_count 0: the morsel is done. */
    Status (*next)(Worker *worker, Source *source, void *state, Batch *out);
    void (*end)(Source *source, void *state); /* optional: no stage refers to the morsel now */
} SourceOps;

struct Source {
    const SourceOps *ops;
    bool single_batch; /* at most one batch in all, complete before it is pushed */
    bool cheap;        /* rows lie ready in memory: not worth a thread of its own */
    bool reads_ahead;  /* for its later morsels, so one thread should take all of them */
};

struct Pipeline {
    Query *query;
    Source *source;
    Stage *first;
    void **states;   /* the source's, by worker */
    uint64_t weight; /* of it in the statement's progress */
    uint32_t morsels;
    uint32_t first_position; /* see Worker.position */
    _Atomic uint32_t morsel_next;
    _Atomic bool stop;           /* a limit is reached */
    bool is_prepared, in_morsel; /* of pipeline_run_batch */
};

/* Nobody wants more of its rows. */
bool pipeline_stops(const Pipeline *pipeline);
Status pipeline_run_morsel(Worker *worker, Pipeline *pipeline, uint32_t morsel);
/* Pushes at most one batch, in the calling thread. */
Status pipeline_run_batch(Pipeline *pipeline, bool *has_ended);
/* NULL if the step is no pipeline. */
Pipeline *step_pipeline(const Step *step);
/* For the SourceOps of a source that one thread reads from beginning to end. */
Status source_one_morsel(Query *query, Source *source, uint32_t *morsels);
Status source_begin_nothing(Worker *worker, Source *source, uint32_t morsel, void **state);
/* A pipeline for a step that runs it itself, any number of times. */
Pipeline *pipeline_new(Query *query, Source *source, Stage *first);
Status pipeline_run_again(Pipeline *pipeline);
/* Adds a step that runs the source into the stages from `first`. */
Pipeline *pipeline_add(Query *query, Source *source, Stage *first);
void query_add_step(Query *query, Status (*run)(Query *query, void *arg), void *arg);

/* --- queries ---------------------------------------------------------------------------------- */

/* `outer` and `parent` for subqueries; NULL at the top. Steps are added by build_plan. */
Query *query_new(Ctx *ctx, Scope *scope, const ExecEnv *env, const Query *parent,
                 const OuterFrame *outer);
/* `env`, or a copy whose snapshot is its own and never sees what is written from now on. */
const ExecEnv *env_without_later_writes(Scope *scope, const ExecEnv *env);
/* The top query of a statement. `pauses`: other statements may write before it ends. */
Status query_of_statement(Ctx *ctx, Scope *scope, const PlannedStatement *statement,
                          const ExecEnv *env, bool pauses, Query **out);
/* Whether the plan, or one of its common table expressions, writes rows. */
bool exec_plan_modifies(const Plan *plan);
Status query_execute(Query *query);
Status query_run_step(Query *query, const Step *step);
/* The worker with this number, opened if need be. REQUIRES: in the calling thread. */
Worker *query_worker(Query *query, uint32_t id);
/* Runs fn on up to `workers` workers at once, the caller being the first; the first error wins. */
Status query_parallel(Query *query, uint32_t workers, Status (*fn)(Worker *worker, void *arg),
                      void *arg);
/* What a modification must know of: with the rows that other parts of the statement wrote. */
static inline const Snapshot *query_written(const Query *query)
{
    if (query->written)
        return query->written;
    return query->env->written ? query->env->written : query->env->snapshot;
}

/* Nested statements may read and write between the query's own rows. */
static inline bool query_runs_routines(const Query *query)
{
    return query->env->written && (!query->env->has_parts || query->row_by_row);
}

/* True when another worker failed: stop quietly. */
static inline bool query_stops(const Query *query)
{
    return atomic_load_explicit(&query->failed, memory_order_relaxed);
}

/* Adds the steps that run `plan` into `to`: build.c, and builders.h. */
Status build_plan(Query *query, const Plan *plan, Stage *to);
/* The same for the CPU, and without counting the node itself. */
Status build_node(Query *query, const Plan *plan, Stage *to);

/* Runs a plan inside a worker and keeps its rows in `out`; working memory in `scope`. `row`: the
   current row (then it runs in this thread alone), NULL: the plan needs none. `rows_max` 0: all. */
typedef struct NestedRun {
    const Plan *plan;
    const OuterFrame *row;
    Scope *scope;
    uint64_t rows_max;
    const ExecEnv *env; /* NULL: the worker's */
} NestedRun;
Status query_run_nested(Worker *worker, const NestedRun *run, RowStore *out);
/* Closes what uncorrelated subqueries keep: when the query ends. */
void shared_subqueries_close(void *query);
/* virtual.c: what the outermost query keeps of system views. */
void virtual_rows_close(void *query);

/* A stage that keeps what it gets in a RowStore, in order. */
Stage *store_stage_new(Query *query, RowStore *store);

/* A source over a complete RowStore; *rows is looked at when the step runs. */
Source *store_source_new(Query *query, RowStore *const *rows);

/* LIMIT and OFFSET: the value of an expression without columns; -1: NULL or no expression. */
Status eval_count(Query *query, const Expr *expr, bool is_offset, int64_t *out);

#endif
