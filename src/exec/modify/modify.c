// SPDX-License-Identifier: Apache-2.0
//
// INSERT, UPDATE and DELETE. UPDATE and DELETE buffer the child's rows before the first write, so
// that they never see what they write. An INSERT streams them through a feed (feed.h). RETURNING is
// kept until all is written, since the statement may still fail or run again.
#include "exec/modify/modify_int.h"
#include "exec/modify/row_hold.h"

#include "exec/builders.h"
#include "exec/insert.h"
#include "exec/modify/feed.h"
#include "exec/modify/row_claim.h"
#include "exec/modify/row_shards.h"
#include "exec/trigger/trigger.h"
#include "sql/plan/partition.h"

typedef struct ModifyStage {
    Stage stage;
    const Plan *plan;
    bool joins; /* UPDATE, DELETE: a row may come more than once */
    RowStore *returned;
    WriteFeed feed;
} ModifyStage;

typedef struct ModifyState {
    RowWriter *writer;
    Returning *returning; /* NULL: none */
    Conflict *conflict;
    AggTable *seen;    /* rows already written */
    RowClaims *claims; /* may be NULL */
    RowHolder *holder; /* NULL: each row is written at once */
} ModifyState;

// --- RETURNING ----------------------------------------------------------------------------------

static void written_keys(const RowWriter *writer, uint32_t rows, Vector *out)
{
    Scope *scope = writer->worker->batch;

    vector_init_flat(out, scope, sql_type(OID_BYTEA), rows);
    for (uint32_t row = 0; row < rows; row++) {
        Str key = byte_list_at(&writer->keys, row);
        if (writer->routed_by)
            key = partition_join_key(scope, writer->table->relation_id, key);
        vector_flat(out, StrView)[row] = strview_make(key.ptr, key.len);
    }
}

/* Makes the rows the child's columns, followed by ModifyPlan.returned. */
static void add_returned(Scope *scope, const Returning *returning, Batch *rows)
{
    const ModifyPlan *plan = &returning->plan->modify;
    uint32_t first = returning->plan->children[0]->columns_count,
             count = plan->table->columns_count;
    Vector *columns = scope_new_array(scope, Vector, first + plan->returned_count);
    Batch child = *rows;

    if (returning->merged) {
        uint32_t *numbers = scope_new_array(scope, uint32_t, rows->rows_count);
        for (uint32_t i = 0; i < rows->rows_count; i++)
            numbers[i] = (uint32_t)vector_at(&rows->columns[rows->columns_count - 1], int32_t, i);
        batch_slice(&child, scope, returning->merged, numbers, rows->rows_count);
        memcpy(columns + first, rows->columns, count * sizeof *columns);
    } else if (returning->replaced) {
        Batch old = rows_reorder(scope, returning->replaced, returning->positions,
                                 returning->positions_count, 1);
        memcpy(columns + first, old.columns, count * sizeof *columns);
        datum_to_vector(&(Datum){.type = sql_type(OID_BOOL), .boolean = true}, scope,
                        &columns[first + count]);
    } else {
        for (uint32_t i = 0; i < plan->returned_count; i++)
            vector_init_const(&columns[first + i], scope, plan->returned[i].type, NULL);
    }
    memcpy(columns, child.columns, first * sizeof *columns);
    *rows = (Batch){rows->rows_count, first + plan->returned_count, columns};
}

Status returning_add(const RowWriter *writer, Returning *returning, const Batch *rows)
{
    Status st = OK;
    Worker *worker = writer->worker;
    const Vector *v;
    Batch seen = *rows;

    if (returning->positions || returning->key_at != UINT32_MAX)
        seen = rows_narrow(worker->batch, rows, returning->positions, returning->positions_count,
                           returning->positions ? writer->table->columns_count : 0,
                           writer->plan->kind == MODIFY_UPDATE ? 2 : 1);
    if (returning->key_at != UINT32_MAX)
        written_keys(writer, rows->rows_count, &seen.columns[returning->key_at]);
    if (returning->plan->modify.returned)
        add_returned(worker->batch, returning, &seen);

    for (uint32_t i = 0; i < returning->count; i++) {
        TRY(eval_run(worker, returning->evals[i], &seen, &v));
        returning->columns[i] = *v;
    }
    Batch out = {rows->rows_count, returning->count, returning->columns};
    TRY(row_store_append(worker->ctx, returning->rows, &out));
done:
    return st;
}

/* An INSERT has a column for the key, as its last, only if the statement mentions ctid. */
static uint32_t written_key_at(const Plan *modify)
{
    const Table *table = modify->modify.table;
    const Plan *rows = modify->children[0];
    uint32_t last = rows->columns_count - 1;

    if (table->object.kind != OBJECT_TABLE || modify->modify.kind == MODIFY_DELETE ||
        modify->modify.kind == MODIFY_MERGE)
        return UINT32_MAX;
    if (modify->modify.kind == MODIFY_UPDATE)
        return 2 * table->columns_count;
    return rows->columns_count > table->columns_count && rows->columns[last].type.oid == OID_BYTEA
               ? last
               : UINT32_MAX;
}

Status returning_new(Worker *worker, const Plan *modify, RowStore *rows, Returning **out)
{
    const ModifyPlan *plan = &modify->modify;
    Visible visible = visible_of(modify->children[0]);
    Returning *returning = *out = scope_new(worker->scope, Returning);

    visible.second = plan->returned;
    visible.second_count = plan->returned_count;
    returning->plan = modify;
    returning->count = plan->returning.count;
    returning->columns = scope_new_array(worker->scope, Vector, returning->count + 1);
    returning->rows = rows;
    returning->key_at = written_key_at(modify);
    return eval_compile_list(worker, &plan->returning, &visible, &returning->evals);
}

Status keys_first_seen(Worker *worker, AggTable *seen, const Vector *keys, uint32_t rows,
                       uint32_t *fresh, uint32_t *count)
{
    Vector columns[1] = {*keys};
    Batch batch = {rows, 1, columns};

    return agg_table_add_new(worker->ctx, seen, &batch, fresh, count);
}

bool modify_runs_routines(const Query *query, const ModifyPlan *plan)
{
    return query_runs_routines(query) &&
           (query->row_by_row || !plan->routing || !plan->routing->expects_no_routines);
}

// --- the stage ----------------------------------------------------------------------------------

Status rows_drop_rewritten(Worker *worker, const ModifyPlan *plan, Batch *rows)
{
    if (!worker->query->env->has_parts || plan->kind == MODIFY_INSERT || plan->routing)
        return OK;
    uint32_t key_at = plan->table->columns_count * (plan->kind == MODIFY_UPDATE ? 2 : 1);
    uint32_t *kept = scope_new_array(worker->batch, uint32_t, rows->rows_count + 1), count = 0;
    bool *rewritten = scope_new_array(worker->batch, bool, rows->rows_count + 1);
    Status st = row_shards_rewritten(worker, plan->table->relation_id, &rows->columns[key_at],
                                     rows->rows_count, rewritten);

    for (uint32_t i = 0; i < rows->rows_count; i++) {
        kept[count] = i;
        count += !rewritten[i];
    }
    if (count < rows->rows_count) {
        Batch all = *rows;
        batch_slice(rows, worker->batch, &all, kept, count);
    }
    return st;
}

static Status write_rows(Worker *worker, ModifyState *state, const Batch *rows)
{
    Status st = OK;
    RowWriter *writer = state->writer;

    Applied applied = {.returning = state->returning};
    TRY(state->holder ? row_holder_apply_all(state->holder, rows, &applied)
                      : row_writer_apply(writer, rows, &applied));
    if (!writer->plan->in_with)
        worker->query->rows_modified += applied.count;
done:
    return st;
}

/* Leaves out the rows that the statement has already written. */
static Status write_once(Worker *worker, void *arg, const Batch *in)
{
    Status st = OK;
    ModifyState *state = arg;
    const ModifyPlan *plan = state->writer->plan;
    uint32_t at = plan->table->columns_count * (plan->kind == MODIFY_UPDATE ? 2 : 1);
    Batch rows = *in;

    if (state->seen) {
        uint32_t *fresh = scope_new_array(worker->batch, uint32_t, in->rows_count), count;
        TRY(keys_first_seen(worker, state->seen, &in->columns[at], in->rows_count, fresh, &count));
        if (count < in->rows_count)
            batch_slice(&rows, worker->batch, in, fresh, count);
    }
    TRY(rows_drop_rewritten(worker, plan, &rows));
    if (rows.rows_count)
        TRY(write_rows(worker, state, &rows));
done:
    return st;
}

static Status modify_open(Worker *worker, Stage *stage, void **out)
{
    Status st = OK;
    ModifyStage *self = (ModifyStage *)stage;
    ModifyState *state = scope_new(worker->scope, ModifyState);
    const ModifyPlan *plan = &self->plan->modify;
    SqlType bytea = sql_type(OID_BYTEA);

    TRY(row_writer_new(worker, plan, &state->writer));
    state->writer->load.feed = &self->feed;
    if (self->returned)
        TRY(returning_new(worker, self->plan, self->returned, &state->returning));
    if (plan->conflict && !plan->routing)
        TRY(conflict_new(state->writer, state->returning, &state->conflict));
    if (!state->returning || state->returning->key_at == UINT32_MAX) /* a held row has no key */
        state->holder = row_holder_for_statement(state->writer, self->plan);
    if (self->joins)
        state->seen = agg_table_new(worker->scope, &bytea, 1, 0);
    state->claims =
        row_claims_new(worker, self->plan,
                       &(ClaimSink){write_once, state, &state->writer, .may_repeat = !self->joins});
    *out = state;
done:
    return st;
}

static Status modify_push(Worker *worker, Stage *stage UNUSED, void *arg, const Batch *in)
{
    Status st = OK;
    ModifyState *state = arg;
    uint64_t written;

    if (state->claims)
        return row_claims_push(state->claims, in);
    if (state->conflict == NULL)
        return write_once(worker, state, in);
    TRY(conflict_insert(state->conflict, in, &written));
    worker->query->rows_modified += state->writer->plan->in_with ? 0 : written;
done:
    return st;
}

static Status modify_finish(Query *query, void *arg)
{
    ModifyState *state = stage_state(arg, query->caller->id);
    Status st = state->holder ? row_holder_finish(state->holder) : OK;

    return st == OK ? row_writer_finish(state->writer) : st;
}

static const StageOps modify_ops = {.name = "modify", .open = modify_open, .push = modify_push};

// --- building -----------------------------------------------------------------------------------

static void note_subquery(void *arg, Expr **expr)
{
    *(bool *)arg |= (*expr)->kind != EXPR_COLUMN && expr_has_subquery(*expr);
}

static bool is_one_row(const Plan *plan)
{
    while (plan->kind == PLAN_PROJECT || plan->kind == PLAN_FILTER)
        plan = plan->children[0];
    if (plan->kind == PLAN_VALUES)
        return plan->values.rows_count == 1;
    return plan->kind == PLAN_SCAN && plan->scan.unique_match && plan->scan.bounds.in_count == 0;
}

static bool reads_no_table(const Plan *plan)
{
    bool subquery = false;

    plan_each_expr((Plan *)plan, note_subquery, &subquery);
    switch (plan->kind) {
    case PLAN_PROJECT:
    case PLAN_FILTER: return !subquery && reads_no_table(plan->children[0]);
    case PLAN_FUNCTION:
    case PLAN_ROWS:
    case PLAN_VALUES: return !subquery;
    default: return false;
    }
}

/* A single row is complete before it is written. */
static bool needs_no_buffer(const Plan *plan)
{
    return is_one_row(plan) || reads_no_table(plan);
}

static bool wants_feed(const Plan *plan)
{
    return plan->kind == PLAN_MODIFY && plan->modify.kind == MODIFY_INSERT &&
           (plan->children[0]->rows_estimate >= LOAD_ROWS_MIN ||
            !needs_no_buffer(plan->children[0]));
}

const ModifyPlan *modify_fed_insert(const Plan *statement)
{
    while (statement->kind == PLAN_CTE)
        statement = statement->children[1];
    return wants_feed(statement) ? &statement->modify : NULL;
}

static RowStore *store_of(Query *query, const Plan *plan)
{
    SqlType *types = scope_new_array(query->scope, SqlType, plan->columns_count + 1);
    RowStore *store = scope_new(query->scope, RowStore);

    for (uint32_t i = 0; i < plan->columns_count; i++)
        types[i] = plan->columns[i].type;
    row_store_init(store, query->scope, types, plan->columns_count);
    return store;
}

static RowStore **store_ref(Query *query, RowStore *store)
{
    RowStore **ref = scope_new(query->scope, RowStore *);

    *ref = store;
    return ref;
}

/* Runs before the first row, so that a broken expression or a cursor that stands on no row fails
   even if no row comes. */
static Status modify_prepare(Query *query, void *arg)
{
    Status st = OK;
    const Expr *cursor_key = ((const ModifyStage *)arg)->plan->modify.cursor_key;
    Eval *eval;
    Datum key;

    TRY(stage_open(query->caller, arg));
    if (cursor_key) {
        TRY(eval_compile(query->caller, cursor_key, NULL, &eval));
        TRY(eval_datum(query->caller, eval, &key));
    }
done:
    return st;
}

Status build_modify(Query *query, const Plan *plan, Stage *to)
{
    Status st = OK;
    const Plan *child = plan->children[0];
    const ModifyPlan *modify = &plan->modify;
    ModifyStage *self = scope_new(query->scope, ModifyStage);

    if (modify->has_returning)
        self->returned = store_of(query, plan);
    if (modify->kind == MODIFY_MERGE) {
        TRY(build_merge(query, plan, store_of(query, child), self->returned));
        goto done;
    }
    self->plan = plan;
    self->joins =
        modify->kind != MODIFY_INSERT && (modify->table->object.kind == OBJECT_TABLE
                                              ? modify->has_join
                                              : modify->triggers && modify->triggers->foreign);
    Stage *entry = stage_init(query, &self->stage, &modify_ops, NULL, true);
    query_add_step(query, modify_prepare, &self->stage);
    /* A routine sees the rows written before its call; the statement itself does not. */
    bool may_hold_rows = !query_runs_routines(query);
    /* Otherwise VALUES would hand over its rows one by one. */
    bool gathers_rows = !may_hold_rows && !modify_runs_routines(query, modify);
    bool hides_writes = query_written(query) != query->env->snapshot;
    if (may_hold_rows && hides_writes && wants_feed(plan)) {
        TRY(build_feed(query, child, &self->feed, entry));
    } else if (gathers_rows || (may_hold_rows && !needs_no_buffer(child))) {
        RowStore *buffer = store_of(query, child);
        TRY(build_plan(query, child, store_stage_new(query, buffer)));
        pipeline_add(query, store_source_new(query, store_ref(query, buffer)), entry);
    } else {
        TRY(build_plan(query, child, entry));
    }
    query_add_step(query, modify_finish, &self->stage);
done:
    if (st == OK && modify->has_returning)
        pipeline_add(query, store_source_new(query, store_ref(query, self->returned)), to);
    return st;
}

// --- for COPY -----------------------------------------------------------------------------------

struct Inserter {
    RowWriter *writer;
    Worker *worker;
    uint64_t rows;
    /* Only with triggers: */
    ExecEnv env;
    TriggerQueue queue;
    RowHolder *holder; /* NULL: each row is written at once */
    uint32_t failed_position;
};

/* Keeps triggers from altering the table, and makes lock conflicts wait in place. */
static Status with_triggers(Inserter *inserter, const ModifyPlan *plan,
                            Status (*step)(Inserter *, const void *), const void *arg)
{
    const SessionInfo *session = inserter->env.session;

    if (session == NULL)
        return step(inserter, arg);
    Oid table = plan->table->object.oid;
    ActiveStatement active = {.statement =
                                  &(PlannedStatement){.tables = &table, .tables_count = 1}};
    session->routines->enter(session->session, &active);
    Status st = step(inserter, arg);
    session->routines->leave(session->session);
    return st;
}

static Status open_step(Inserter *inserter, const void *plan)
{
    return row_writer_new(inserter->worker, plan, &inserter->writer);
}

static Status insert_step(Inserter *inserter, const void *rows)
{
    Status st = OK;
    Applied applied = {0};

    TRY(inserter->holder ? row_holder_apply(inserter->holder, rows, &applied)
                         : row_writer_apply(inserter->writer, rows, &applied));
    /* As in PostgreSQL, a row counts even if an INSTEAD OF trigger returns NULL. */
    inserter->rows += inserter->writer->table->object.kind == OBJECT_VIEW
                          ? ((const Batch *)rows)->rows_count
                          : applied.count;
done:
    return st;
}

static Status finish_step(Inserter *inserter, const void *arg UNUSED)
{
    Status st = OK;

    TRY(row_writer_finish(inserter->writer));
    TRY(trigger_queue_run(&inserter->queue));
done:
    return st;
}

Status inserter_open(Ctx *ctx, Scope *scope, const ExecEnv *env, const ModifyPlan *plan,
                     Inserter **out)
{
    Status st = OK;
    Query *query = query_new(ctx, scope, env, NULL, NULL);
    Inserter *inserter = scope_new(scope, Inserter);

    ASSERT(plan->kind == MODIFY_INSERT && plan->conflict == NULL);
    inserter->worker = query->caller;
    if (plan->triggers || plan->routing) {
        inserter->queue.scope = scope;
        inserter->env = *env;
        inserter->env.triggers = &inserter->queue;
        query->env = &inserter->env;
    }
    TRY(with_triggers(inserter, plan, open_step, plan));
    *out = inserter;
done:
    return st;
}

void inserter_set_feed(Inserter *inserter, const WriteFeed *feed)
{
    inserter->writer->load.feed = feed;
}

Status inserter_batch(Ctx *ctx, Inserter *inserter, const Batch *rows)
{
    Status st = OK;

    inserter->worker->ctx = ctx;
    TRY(with_triggers(inserter, inserter->writer->plan, insert_step, rows));
done:
    scope_reset(inserter->worker->batch);
    return st;
}

void inserter_hold_rows(Inserter *inserter, const uint32_t *position)
{
    inserter->holder = row_holder_new(inserter->writer, position);
}

static Status write_held_step(Inserter *inserter, const void *arg UNUSED)
{
    return row_holder_write(inserter->holder, &inserter->failed_position);
}

Status inserter_write_held(Ctx *ctx, Inserter *inserter, bool if_due, uint32_t *failed)
{
    if (!inserter->holder || (if_due && !row_holder_is_due(inserter->holder)))
        return OK;
    inserter->worker->ctx = ctx;
    Status st = with_triggers(inserter, inserter->writer->plan, write_held_step, NULL);
    scope_reset(inserter->worker->batch);
    *failed = inserter->failed_position;
    return st;
}

uint32_t inserter_failed_row(const Inserter *inserter)
{
    return inserter->writer->failed_row;
}

Status inserter_finish(Ctx *ctx, Inserter *inserter)
{
    inserter->worker->ctx = ctx;
    return with_triggers(inserter, inserter->writer->plan, finish_step, NULL);
}

Status inserter_end_load(Ctx *ctx, Inserter *inserter)
{
    inserter->worker->ctx = ctx;
    return row_load_finish(inserter->writer);
}

uint64_t inserter_rows(const Inserter *inserter)
{
    return inserter->rows;
}
