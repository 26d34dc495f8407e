// SPDX-License-Identifier: Apache-2.0
//
// A hash join's shared part: which side is built, what becomes of rows without a match, and the
// table. hash_build.c fills the table, hash_probe.c probes it, hash_rest.c reads the build side's
// rows afterwards. hash_spill.h is for joins that exceed their memory.
#ifndef DBASPOT_EXEC_JOIN_HASH_JOIN_H
#define DBASPOT_EXEC_JOIN_HASH_JOIN_H

#include "exec/join/hash_columns.h"
#include "exec/join/hash_spill.h"
#include "exec/join/hash_table.h"
#include "exec/join/join.h"

typedef struct HashJoin {
    Stage build;
    Stage probe;
    Source rest;
    const Plan *plan;
    const Plan *build_plan, *probe_plan;
    bool build_left;
    bool keep_probe;         /* probe rows without a match come with NULLs */
    bool rest_matched;       /* afterwards: build rows with a match … */
    bool rest_unmatched;     /* … or without */
    bool mark_build;         /* matches are noted in the build tuples */
    bool marks;              /* the probe side's rows with an answer each: SEMI, ANTI, MARK … */
    bool null_aware;         /* the answer may be unknown … */
    bool null_simple;        /* … which follows from these two: */
    bool any_rows, any_null; /* on the build side, all of it */
    bool single;
    bool leaves_chains; /* before their end, when a LIMIT has its rows */
    /* Only build rows come out, and they are few: the probe ends when each has a match. */
    bool ends_early;
    _Atomic uint64_t unmatched;
    uint32_t keys_count;
    Expr **build_keys, **probe_keys; /* of one type each */
    uint32_t *key_fields;            /* where the build's keys lie in its tuples */
    bool notes_span;                 /* of the first key */
    Expr *condition;                 /* all conjuncts: for unknown answers */
    Scope *kept_scope;               /* of a table that outlives the query; else NULL */
    HashTable table;
    HashColumns columns;
    HashSpill spill;
} HashJoin;

/* Probe rows without a match leave no trace. */
static inline bool hash_join_drops_unmatched(const HashJoin *join)
{
    return !join->keep_probe && (!join->marks || join->plan->join.type == JOIN_SEMI);
}

/* Equal keys of a dense table are the same numbers. So the build side's key can be taken from the
   probe side's column. Returns its field, or UINT32_MAX if that is not possible. */
static inline uint32_t hash_join_shared_field(const HashJoin *self)
{
    const Expr *key = self->probe_keys[0];
    bool is_shared = self->table.dense && key->kind == EXPR_COLUMN && key->column.slot >= 0;

    return is_shared ? self->key_fields[0] : UINT32_MAX;
}

static inline bool hash_join_spilled(const HashJoin *self)
{
    return atomic_load_explicit(&self->spill.is_spilled, memory_order_relaxed);
}

static inline bool hash_join_null_safe(const HashJoin *self, uint32_t key)
{
    return self->plan->join.null_safe && self->plan->join.null_safe[key];
}

/* The side that is built: what the plan says, but for joins that only the right side can answer. */
static inline bool hash_join_builds_left(const Plan *plan)
{
    JoinType type = plan->join.type;

    return plan->join.build_left && type != JOIN_MARK && type != JOIN_ANTI_NULL &&
           type != JOIN_SINGLE;
}

/* A join in two halves, for a caller that pushes the build side's rows itself. The first returns
   the stage that takes them. The second adds the steps that follow when they have all come. */
Stage *hash_join_sink(Query *query, const Plan *plan);
Status hash_join_add_probe(Query *query, Stage *sink, Stage *to);

/* The same for a table that stays in `scope`, for other queries to probe. It never spills, and rows
   with equal keys are found in the order in which they came. REQUIRES: the query has one worker,
   and the join does not mark its build side. */
Stage *hash_join_kept_sink(Query *query, Scope *scope, const Plan *plan);
Status hash_join_kept_table(Query *query, Stage *sink, const HashTable **out);
Status build_kept_hash_join(Query *query, const Plan *plan, const HashTable *table, Stage *to);

/* One of these stages is a probe whose result no further row can change. */
bool hash_probe_is_done(const Stage *stages);

extern const StageOps hash_build_ops;
extern const StageOps hash_probe_ops;
extern const SourceOps hash_rest_ops;

/* Evaluates keys and hashes them. *rows, *count: rows without a NULL that could not match. */
typedef struct KeyEval {
    Eval **evals;
    Vector *columns;
    uint64_t *hashes;
    uint32_t *rows;
    uint32_t count;
    uint32_t *null_rows;
    uint32_t null_count;
} KeyEval;
Status key_eval_new(Worker *worker, const HashJoin *self, bool build, KeyEval *out);
Status key_eval_run(Worker *worker, const HashJoin *self, KeyEval *keys, const Batch *in);

#endif
