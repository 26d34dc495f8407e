// SPDX-License-Identifier: Apache-2.0
//
// Building: rows become tuples with their hash; those with a NULL key go apart, as they match
// nothing, and are kept only where they still count (outer joins, NOT IN).
#include "exec/demand/pace.h"
#include "exec/join/build_side.h"
#include "exec/join/hash_join.h"

#include "base/scratch.h"
#include "base/select.h"
#include "exec/agg/agg_table.h"
#include "exec/builders.h"
#include "exec/fast_paths.h"
#include "exec/join/join_filter.h"
#include "types/nulls.h"

typedef struct BuildState {
    KeyEval keys;
    TupleBuffer tuples, nulls;
    KeySpan span;
    Vector *columns;
    Tuple *found;
} BuildState;

// --- keys ---------------------------------------------------------------------------------------

Status key_eval_new(Worker *worker, const HashJoin *self, bool build, KeyEval *out)
{
    Status st = OK;
    Scope *scope = worker->scope;
    Visible visible = visible_of(build ? self->build_plan : self->probe_plan);

    out->evals = scope_new_array(scope, Eval *, self->keys_count);
    out->columns = scope_new_array(scope, Vector, self->keys_count);
    out->hashes = scope_new_scratch(scope, uint64_t, BATCH_ROWS_MAX);
    out->rows = scope_new_scratch(scope, uint32_t, BATCH_ROWS_MAX);
    out->null_rows = scope_new_scratch(scope, uint32_t, BATCH_ROWS_MAX);
    for (uint32_t i = 0; i < self->keys_count; i++)
        TRY(eval_compile(worker, build ? self->build_keys[i] : self->probe_keys[i], &visible,
                         &out->evals[i]));
done:
    return st;
}

static void split_nulls(const HashJoin *self, KeyEval *keys, uint32_t rows)
{
    uint32_t *all = keys->rows;
    bool nulls = false;

    keys->count = keys->null_count = 0;
    for (uint32_t i = 0; i < self->keys_count; i++)
        nulls |= keys->columns[i].validity && !hash_join_null_safe(self, i);
    if (!nulls) {
        for (uint32_t row = 0; row < rows; row++)
            all[row] = row;
        keys->count = rows;
        return;
    }
    uint8_t is_valid[BATCH_ROWS_MAX];
    memset(is_valid, 1, rows);
    for (uint32_t i = 0; i < self->keys_count; i++) {
        uint32_t count =
            hash_join_null_safe(self, i) ? 0 : vector_select_nulls(&keys->columns[i], rows, all);
        for (uint32_t k = 0; k < count; k++)
            is_valid[all[k]] = 0;
    }
    keys->count = select_bytes(is_valid, NULL, rows, all);
    for (uint32_t row = 0; row < rows; row++)
        is_valid[row] ^= 1;
    keys->null_count = select_bytes(is_valid, NULL, rows, keys->null_rows);
}

Status key_eval_run(Worker *worker, const HashJoin *self, KeyEval *keys, const Batch *in)
{
    Status st = OK;
    Batch batch = {in->rows_count, self->keys_count, keys->columns};
    const Vector *v;

    for (uint32_t i = 0; i < self->keys_count; i++) {
        TRY(eval_run(worker, keys->evals[i], in, &v));
        keys->columns[i] = *v;
    }
    if (self->table.dense)
        hash_table_places(&self->table, &keys->columns[0], in->rows_count, keys->hashes);
    else
        batch_hash(&batch, self->keys_count, keys->hashes);
    split_nulls(self, keys, in->rows_count);
done:
    return st;
}

// --- the sink -----------------------------------------------------------------------------------

static HashJoin *join_of(Stage *sink)
{
    return (HashJoin *)((char *)sink - offsetof(HashJoin, build));
}

static Status build_open(Worker *worker, Stage *stage, void **out)
{
    Status st = OK;
    HashJoin *self = join_of(stage);
    Scope *scope = self->kept_scope ? self->kept_scope : worker->scope;
    BuildState *state = scope_new(scope, BuildState);

    TRY(key_eval_new(worker, self, true, &state->keys));
    state->span = KEY_SPAN_NONE;
    tuple_buffer_init(&state->tuples, scope_open(scope, "hash build"), &self->table.layout);
    tuple_buffer_init(&state->nulls, scope, &self->table.layout);
    state->columns = scope_new_array(worker->scope, Vector, self->table.layout.fields_count + 1);
    state->found = scope_new_scratch(worker->scope, Tuple, BATCH_ROWS_MAX);
    self->table.buffers[worker->id] = &state->tuples;
    self->table.nulls[worker->id] = &state->nulls;
    *out = state;
done:
    return st;
}

static Status add_tuples(Worker *worker, BuildState *state, const Batch *all)
{
    Status st = OK;
    KeyEval *keys = &state->keys;
    TupleRows rows = {.tuples = state->found, .rows = keys->rows, .count = keys->count};

    TRY(tuple_buffer_append(worker->ctx, &state->tuples, all, &rows));
    for (uint32_t i = 0; i < keys->count; i++) {
        BuildTuple *header = build_tuple(state->found[keys->rows[i]]);
        header->hash = keys->hashes[keys->rows[i]];
        header->matched = 0;
    }
done:
    return st;
}

static Status build_push(Worker *worker, Stage *stage, void *arg, const Batch *in)
{
    Status st = OK;
    HashJoin *self = join_of(stage);
    BuildState *state = arg;
    KeyEval *keys = &state->keys;
    Batch all = {in->rows_count, self->table.layout.fields_count, state->columns};

    TRY(key_eval_run(worker, self, keys, in));
    if (self->build_plan->columns_count)
        memcpy(all.columns, in->columns, self->build_plan->columns_count * sizeof *all.columns);
    for (uint32_t i = 0; i < self->keys_count; i++) {
        if (self->key_fields[i] >= self->build_plan->columns_count)
            all.columns[self->key_fields[i]] = keys->columns[i];
    }
    if (self->notes_span)
        key_span_note(&state->span, &keys->columns[0], keys->rows, keys->count);
    if (hash_join_spilled(self))
        TRY(hash_spill_build_rows(worker, self, &all, keys));
    TRY(add_tuples(worker, state, &all));
    if (self->spill.workers)
        TRY(hash_spill_if_full(worker, self));
    if (keys->null_count == 0 || !(self->rest_unmatched || self->null_aware))
        goto done;
    if (self->null_simple && state->nulls.count)
        goto done;
    TupleRows nulls = {.tuples = state->found, .rows = keys->null_rows, .count = keys->null_count};
    TRY(tuple_buffer_append(worker->ctx, &state->nulls, &all, &nulls));
    for (uint32_t i = 0; i < keys->null_count; i++)
        build_tuple(state->found[keys->null_rows[i]])->matched = 0;
done:
    return st;
}

const StageOps hash_build_ops = {.name = "hash build", .open = build_open, .push = build_push};

/* What the workers noted; nothing where partitions become tables one by one. */
static KeySpan whole_span(const Query *query, const HashJoin *self)
{
    KeySpan span = KEY_SPAN_NONE;

    for (uint32_t i = 0; !hash_join_spilled(self) && i < query->workers_max; i++) {
        const BuildState *state = stage_state(&self->build, i);
        if (state == NULL)
            continue;
        span.low = MIN(span.low, state->span.low);
        span.high = MAX(span.high, state->span.high);
    }
    return span;
}

static void note_table(HashJoin *self)
{
    self->any_null = self->table.null_count > 0;
    self->any_rows = self->any_null || self->table.count > 0 || hash_join_spilled(self);
}

static Status make_table(Query *query, HashJoin *self)
{
    Status st = OK;

    self->table.span = whole_span(query, self);
    if (hash_join_spilled(self))
        TRY(hash_spill_end_build(query, self));
    TRY(hash_table_link(query, hash_join_spilled(self) ? self->spill.table_scope : query->scope,
                        &self->table));
    note_table(self);
done:
    return st;
}

// --- building the steps -------------------------------------------------------------------------

/* Integers and the like by width: the narrower side is cast. */
static int type_rank(Oid oid)
{
    switch (oid) {
    case OID_INT2: return 1;
    case OID_INT4: return 2;
    case OID_INT8:
    case OID_OID: return 3;
    case OID_NUMERIC: return 4;
    case OID_FLOAT4: return 5;
    case OID_FLOAT8: return 6;
    case OID_DATE: return 11;
    case OID_TIMESTAMP: return 12;
    case OID_TIMESTAMPTZ: return 13;
    default: return 0;
    }
}

static Expr *cast_key(Scope *scope, Expr *key, SqlType to)
{
    Expr *cast = expr_new(scope, EXPR_CAST, to, 1);

    cast->args[0] = key;
    return cast;
}

/* Both keys of one physical form. */
static void align_keys(Scope *scope, Expr **a, Expr **b)
{
    SqlType left = (*a)->type, right = (*b)->type;
    bool scaled =
        left.oid == OID_NUMERIC && right.oid == OID_NUMERIC && type_phys(left) != type_phys(right);

    if (scaled) {
        *a = cast_key(scope, *a, sql_type(OID_NUMERIC));
        *b = cast_key(scope, *b, sql_type(OID_NUMERIC));
        return;
    }
    if (left.oid == right.oid || type_phys(left) == PHYS_STRING)
        return;
    if (type_rank(left.oid) < type_rank(right.oid))
        *a = cast_key(scope, *a, right);
    else
        *b = cast_key(scope, *b, left);
}

static void init_keys(const Query *query, Scope *scope, HashJoin *self)
{
    const JoinPlan *join = &self->plan->join;
    uint32_t fields = self->build_plan->columns_count;
    SqlType *types = scope_new_array(scope, SqlType, fields + join->left_keys.count + 1);

    self->keys_count = join->left_keys.count;
    self->build_keys = scope_new_array(scope, Expr *, self->keys_count);
    self->probe_keys = scope_new_array(scope, Expr *, self->keys_count);
    self->key_fields = scope_new_array(scope, uint32_t, self->keys_count);
    for (uint32_t i = 0; i < fields; i++)
        types[i] = self->build_plan->columns[i].type;
    for (uint32_t i = 0; i < self->keys_count; i++) {
        Expr *left = join->left_keys.data[i], *right = join->right_keys.data[i];
        align_keys(scope, &left, &right);
        Expr *build = self->build_left ? left : right;
        self->build_keys[i] = build;
        self->probe_keys[i] = self->build_left ? right : left;
        if (build->kind == EXPR_COLUMN && build->column.slot >= 0) {
            self->key_fields[i] = (uint32_t)build->column.slot;
            continue;
        }
        self->key_fields[i] = fields;
        types[fields++] = build->type;
    }
    tuple_layout_init(&self->table.layout, scope, types, fields, BUILD_HEADER_BYTES, 0);
    self->table.key_field = self->key_fields[0];
    self->table.has_more_keys = self->keys_count > 1;
    self->table.probes = self->probe_plan->rows_estimate;
    self->notes_span = query_has_fast_paths(query) && !hash_join_null_safe(self, 0) &&
                       key_span_suits(self->build_keys[0]->type);
}

static void init_kind(HashJoin *self)
{
    JoinType type = self->plan->join.type;
    bool left_only = join_is_left_only(type);

    self->build_left = hash_join_builds_left(self->plan);
    self->build_plan = self->plan->children[self->build_left ? 0 : 1];
    self->probe_plan = self->plan->children[self->build_left ? 1 : 0];
    self->single = type == JOIN_SINGLE;
    self->null_aware = type == JOIN_MARK || type == JOIN_ANTI_NULL;
    self->marks = left_only && !self->build_left;
    if (self->build_left) {
        self->keep_probe = type == JOIN_RIGHT || type == JOIN_FULL;
        self->rest_unmatched = type == JOIN_LEFT || type == JOIN_FULL || type == JOIN_ANTI;
        self->rest_matched = type == JOIN_SEMI;
    } else {
        self->keep_probe = type == JOIN_LEFT || type == JOIN_FULL || type == JOIN_SINGLE;
        self->rest_unmatched = type == JOIN_RIGHT || type == JOIN_FULL;
    }
    self->mark_build = self->rest_unmatched || self->rest_matched;
}

/* NOT IN looks at all of the build side's NULLs at once: if it matters more than whether there are
   any, it stays in memory. */
static bool can_spill(const Query *query, const HashJoin *self)
{
    return spill_is_possible(query) && !self->plan->join.keeps_order &&
           (!self->null_aware || self->null_simple);
}

#define EARLY_END_ROWS_MAX 4096 /* more would make the workers contend for the counter */

typedef struct ProbeSteps {
    HashJoin *join;
    Step *completion; /* of the build side; they follow it */
    Step **behind;    /* the link that follows them */
} ProbeSteps;

/* Without rows to find, the probe side is not read. */
static Status complete_build_side(Query *query, void *arg)
{
    const ProbeSteps *steps = arg;
    HashJoin *self = steps->join;
    Status st = make_table(query, self);

    self->unmatched = self->table.count;
    self->ends_early = self->build_left && join_is_left_only(self->plan->join.type) &&
                       self->table.count <= EARLY_END_ROWS_MAX && !hash_join_spilled(self) &&
                       !pace_plan_has_effects(self->probe_plan);
    if (st == OK && !self->any_rows && hash_join_drops_unmatched(self) &&
        !pace_plan_has_effects(self->probe_plan))
        steps->completion->next = *steps->behind;
    return st;
}

static HashJoin *join_new(const Query *query, Scope *scope, const Plan *plan)
{
    HashJoin *self = scope_new(scope, HashJoin);

    self->plan = plan;
    init_kind(self);
    init_keys(query, scope, self);
    self->condition = join_condition(scope, plan);
    self->table.buffers_count = query->workers_max;
    self->table.buffers = scope_new_array(scope, TupleBuffer *, query->workers_max);
    self->table.nulls = scope_new_array(scope, TupleBuffer *, query->workers_max);
    self->null_simple = self->null_aware && self->keys_count == 1 && plan->join.residual.count == 0;
    self->rest = (Source){.ops = &hash_rest_ops, .cheap = true};
    return self;
}

static Status build_probe_side(Query *query, HashJoin *self, Stage *to)
{
    join_filter_register(query, self);
    return build_plan(query, self->probe_plan,
                      stage_init(query, &self->probe, &hash_probe_ops, to, false));
}

Stage *hash_join_sink(Query *query, const Plan *plan)
{
    HashJoin *self = join_new(query, query->scope, plan);

    if (can_spill(query, self))
        hash_spill_init(query, self);
    return stage_init(query, &self->build, &hash_build_ops, NULL, false);
}

Status hash_join_add_probe(Query *query, Stage *sink, Stage *to)
{
    Status st = OK;
    HashJoin *self = join_of(sink);
    ProbeSteps *steps = scope_new(query->scope, ProbeSteps);
    Step **link = query->steps_end;

    query_add_step(query, complete_build_side, steps);
    steps->join = self;
    steps->completion = *link;
    TRY(build_probe_side(query, self, to));
    steps->behind = query->steps_end;
    if (self->spill.workers)
        query_add_step(query, hash_join_replay, self);
    if (self->mark_build)
        pipeline_add(query, &self->rest, to);
done:
    return st;
}

Status build_hash_join(Query *query, const Plan *plan, Stage *to)
{
    Status st = build_side_choose(query, &plan);

    if (st != OK)
        return st;
    Stage *sink = hash_join_sink(query, plan);

    st = build_plan(query, join_of(sink)->build_plan, sink);
    return st == OK ? hash_join_add_probe(query, sink, to) : st;
}

// --- tables that are kept
// -------------------------------------------------------------------------

Stage *hash_join_kept_sink(Query *query, Scope *scope, const Plan *plan)
{
    HashJoin *self = join_new(query, scope, plan);

    ASSERT(query->workers_max == 1 && !self->mark_build);
    self->kept_scope = scope;
    return stage_init(query, &self->build, &hash_build_ops, NULL, false);
}

Status hash_join_kept_table(Query *query, Stage *sink, const HashTable **out)
{
    Status st = OK;
    HashJoin *self = join_of(sink);

    self->table.span = whole_span(query, self);
    TRY(hash_table_link(query, self->kept_scope, &self->table));
    hash_table_reverse_chains(&self->table);
    *out = &self->table;
done:
    return st;
}

Status build_kept_hash_join(Query *query, const Plan *plan, const HashTable *table, Stage *to)
{
    HashJoin *self = join_new(query, query->scope, plan);

    self->table = *table;
    self->leaves_chains = plan->join.type == JOIN_INNER && query->workers_max == 1;
    note_table(self);
    return build_probe_side(query, self, to);
}
