// SPDX-License-Identifier: Apache-2.0
//
// A node first runs as planned, and the rows that it reads are counted. A run may end early or skip
// most of a table, so the invariant is computed only when these runs have done as much work as that
// takes. The attempt has a budget of work and one of memory. It may also fail on a row that no run
// would have reached. In all these cases the node goes on as planned. See invariant.h.
#include "exec/join/invariant.h"

#include "exec/cte.h"
#include "exec/demand/producer.h"
#include "exec/eval/own_error.h"
#include "exec/fast_paths.h"
#include "exec/join/hash_join.h"
#include "exec/join/join.h"
#include "sql/plan/fallback.h"
#include "sql/plan/row_order.h"
#include "sql/plan/traits.h"

#define ROWS_READ_MIN   4096.0
#define ROWS_READ_MAX   1e15
/* An attempt may take so many units of exec/budget.h for each row that the runs have read. */
#define BUDGET_PER_ROW  16
#define PATIENCE_GROWTH 4

typedef struct Invariant {
    struct Invariant *below[2]; /* a search tree over the bits of the node's id */
    const Fallback *fallback;
    Scope *scope; /* a root: opened and closed by different threads */
    _Atomic uint64_t rows_read;
    _Atomic uint64_t rows_before_attempt; /* UINT64_MAX: there will be none */
    Mutex lock;                           /* held during an attempt */
    _Atomic bool is_complete;             /* one of the following is there, and is only read */
    RowStore *rows;
    const HashTable *table;
} Invariant;

// --- finding it ----------------------------------------------------------------------------------

/* The outermost query in which the plan gives the same rows: it has the same snapshot, and the
   same rows in the common table expressions that the plan reads. */
static Query *owner_of(Query *query, const Plan *plan)
{
    while (query->parent && query->parent->env == query->env && !query_has_cte_for(query, plan))
        query = (Query *)query->parent;
    return query;
}

static double source_rows(const Query *query, const Plan *plan)
{
    switch (plan->kind) {
    case PLAN_SCAN: return plan->scan.rows_read;
    case PLAN_CTE_REF: return (double)query_cte_rows(query, plan->cte.id);
    default: break;
    }
    if (plan->children[0] == NULL)
        return plan->rows_estimate;
    return source_rows(query, plan->children[0]) +
           (plan->children[1] ? source_rows(query, plan->children[1]) : 0);
}

static Invariant *invariant_new(const Query *query, const Query *owner, const Fallback *fallback)
{
    Scope *scope = scope_open(NULL, "invariant");
    Invariant *self = scope_new(scope, Invariant);
    double rows = fallback->patience * MAX(source_rows(query, fallback->invariant), ROWS_READ_MIN);

    scope_set_pool(scope, query->env->memory);
    /* Stored rows are read in order, so they can go on in the pool's backing, as those of WITH do.
     */
    if (fallback->kind != FALLBACK_KEEP_ROWS || !query->env->temp_dir)
        scope_set_budget(scope, query->env->work_mem);
    self->scope = scope;
    self->fallback = fallback;
    mutex_init(&self->lock);
    self->rows_before_attempt = (uint64_t)MIN(rows, ROWS_READ_MAX);
    /* Settings can change while a cursor pauses. */
    if (query_reads_cte_with_effects(query, fallback->invariant) ||
        (owner->producer && plan_reads_settings(fallback->node)))
        self->rows_before_attempt = UINT64_MAX;
    return self;
}

/* NULL if this query cannot keep anything for the node. */
static Invariant *find(Query *query, const Fallback *fallback)
{
    if (query->budget || query->row_by_row || !query_has_fast_paths(query))
        return NULL;
    Query *owner = owner_of(query, fallback->invariant);
    if (owner == query)
        return NULL;
    mutex_lock(&owner->lock);
    Invariant **slot = &owner->invariants;
    for (uint32_t bits = fallback->node->node_id; *slot && (*slot)->fallback != fallback; bits /= 2)
        slot = &(*slot)->below[bits % 2];
    if (*slot == NULL)
        *slot = invariant_new(query, owner, fallback);
    Invariant *self = *slot;
    mutex_unlock(&owner->lock);
    return self;
}

static void close_tree(Invariant *self)
{
    if (self == NULL)
        return;
    close_tree(self->below[0]);
    close_tree(self->below[1]);
    mutex_free(&self->lock);
    scope_close(self->scope);
}

void invariants_close(Query *query)
{
    close_tree(query->invariants);
    query->invariants = NULL;
}

// --- computing it --------------------------------------------------------------------------------

static Status compute(Invariant *self, Query *own, Scope *scope)
{
    Status st = OK;
    const Fallback *fallback = self->fallback;
    const Plan *plan = fallback->invariant;
    Stage *sink;

    if (fallback->kind == FALLBACK_KEEP_ROWS) {
        self->rows = scope_new(scope, RowStore);
        row_store_init(self->rows, scope, plan_column_types(scope, plan), plan->columns_count);
        sink = store_stage_new(own, self->rows);
    } else {
        sink = hash_join_kept_sink(own, scope, fallback->join);
    }
    /* EXPLAIN ANALYZE counts the node's rows when they are read. */
    TRY((plan->node_id == fallback->node->node_id ? build_node : build_plan)(own, plan, sink));
    TRY(query_execute(own));
    if (fallback->kind == FALLBACK_KEEP_TABLE)
        TRY(hash_join_kept_table(own, sink, &self->table));
done:
    return st;
}

/* REQUIRES: the lock is held. */
static Status attempt_locked(Query *query, Invariant *self)
{
    Scope *work = scope_open(query->scope, "attempt"), *kept = scope_open(self->scope, "kept");
    uint64_t rows_read = MAX(self->rows_read, (uint64_t)ROWS_READ_MIN);
    int64_t budget = (int64_t)rows_read * BUDGET_PER_ROW;
    Query *own;
    Status st = query_new_nested(query->caller, work, query->env, NULL, &own);

    if (st == OK) {
        own->workers_max = 1;
        own->avoids_device = true;
        own->budget = &budget;
        st = compute(self, own, kept);
    }
    scope_close(work);
    if (st == OK) {
        self->is_complete = true;
        return OK;
    }
    scope_close(kept);
    if (st != STATUS_TO_POOL && !eval_is_own_error(st))
        return st;
    error_clear(query->ctx);
    self->rows_before_attempt = budget < 0 ? rows_read * PATIENCE_GROWTH : UINT64_MAX;
    return OK;
}

static bool is_due(Invariant *self)
{
    return !self->is_complete && self->rows_read >= self->rows_before_attempt;
}

static Status attempt_if_due(Query *query, Invariant *self)
{
    Status st = OK;

    if (!is_due(self))
        return OK;
    mutex_lock(&self->lock);
    if (is_due(self))
        st = attempt_locked(query, self);
    mutex_unlock(&self->lock);
    return st;
}

// --- running as planned --------------------------------------------------------------------------

typedef struct Meter {
    Invariant *invariant;
    const Query *query; /* NULL unless the meter is running */
    uint64_t rows_before;
} Meter;

static uint64_t rows_read_by(const Query *query)
{
    uint64_t rows = 0;

    for (uint32_t i = 0; i < query->workers_max; i++)
        rows += query->workers[i] ? query->workers[i]->rows_read : 0;
    return rows;
}

static Status start_meter(Query *query, void *arg)
{
    Meter *meter = arg;

    meter->query = query;
    meter->rows_before = rows_read_by(query);
    return OK;
}

static void read_meter(void *arg)
{
    Meter *meter = arg;

    if (meter->query)
        meter->invariant->rows_read += rows_read_by(meter->query) - meter->rows_before;
    meter->query = NULL;
}

static Status stop_meter(Query *query UNUSED, void *meter)
{
    read_meter(meter);
    return OK;
}

static Status build_metered(Query *query, Invariant *self, Stage *to)
{
    Meter *meter = scope_new(query->scope, Meter);

    meter->invariant = self;
    if (query->producer) /* its reader may leave it before the last step */
        scope_defer(query->scope, read_meter, meter);
    query_add_step(query, start_meter, meter);
    Status st = build_node(query, self->fallback->node, to);
    query_add_step(query, stop_meter, meter);
    return st;
}

Status build_with_invariant(Query *query, const Plan *plan, Stage *to)
{
    Status st = OK;
    const Fallback *fallback = plan->fallback;
    Invariant *self = to->key_prefix ? NULL : find(query, fallback);

    if (self == NULL)
        return build_node(query, plan, to);
    TRY(attempt_if_due(query, self));
    if (!self->is_complete)
        return build_metered(query, self, to);
    if (fallback->kind == FALLBACK_KEEP_TABLE)
        return build_kept_hash_join(query, fallback->join, self->table,
                                    join_trim_columns(query, fallback->join, plan, to));
    pipeline_add(query, store_source_new(query, &self->rows), to);
done:
    return st;
}

Status invariant_rows(Query *query, const Plan *plan, RowStore **out)
{
    const Fallback *fallback = plan_fallback(plan);
    bool is_kept = fallback && fallback->kind == FALLBACK_KEEP_ROWS && !plan_traits(plan).reads_cte;
    Invariant *self = is_kept ? find(query, fallback) : NULL;
    Status st = self ? attempt_if_due(query, self) : OK;

    *out = self && self->is_complete ? self->rows : NULL;
    return st;
}

// --- as the second input of an attempt -----------------------------------------------------------

static Invariant *find_lookup_table(Query *query, const Plan *plan)
{
    while (plan->kind == PLAN_PROJECT)
        plan = plan->children[0];
    const Fallback *fallback = plan_fallback(plan);

    return fallback && fallback->kind == FALLBACK_KEEP_TABLE ? find(query, fallback) : NULL;
}

void invariant_note_work(Query *query, const Plan *plan, uint64_t work)
{
    Invariant *self = find_lookup_table(query, plan);

    if (self)
        self->rows_read += work;
}

Status invariant_has_table(Query *query, const Plan *plan, bool *out)
{
    Invariant *self = find_lookup_table(query, plan);
    Status st = self ? attempt_if_due(query, self) : OK;

    *out = self && self->is_complete;
    return st;
}
