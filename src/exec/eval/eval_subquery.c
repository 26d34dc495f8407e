// SPDX-License-Identifier: Apache-2.0
//
// Subqueries inside expressions. One that uses no column of the current row is run once per query,
// by the first worker that needs it, and its rows are shared. A correlated one is run for each row,
// the row being the innermost frame of outer columns: slow, and only for what could not be
// unnested.
#include "exec/eval/eval.h"
#include "exec/eval/row_set.h"
#include "exec/row_store.h"

#include "exec/cte.h"
#include "exec/fast_paths.h"
#include "exec/join/invariant.h"
#include "exec/join/look_ahead.h"
#include "exec/join/memo.h"
#include "func/datum_kernel.h"
#include "sql/plan/effects.h"
#include "types/array.h"
#include "types/cast.h"

/* ANY and ALL try so many rows of a subquery before they read all, if there are many more. */
#define FIRST_ROWS           256
/* A join may then read its other side twice, such as the members that a policy lists. */
#define FIRST_ROWS_SIDE_COST 100.0

struct SharedSubquery {
    SharedSubquery *next;
    const Expr *expr;
    Scope *scope; /* a root: opened and closed by different threads */
    Mutex lock;   /* held while it is run */
    bool done, has_first_rows;
    RowStore rows;
    RowStore first_rows; /* of ANY and ALL, which these often decide */
    RowSet *set;         /* of IN; NULL: not hashed */
};

typedef struct SubqueryState {
    SharedSubquery *shared; /* NULL: correlated */
    Visible visible;
    Scope *scope;     /* of one row's run */
    Scope *run_scope; /* of a shared run */
    const SqlType *types;
    uint32_t *slots;   /* of the outputs in the plan's columns */
    FuncCall *calls;   /* ANY, ALL: one operator a column */
    const RowSet *set; /* the shared one, once this worker has seen it */
    bool tries_first_rows;
    LookAhead look_ahead;
    Memo memo;
} SubqueryState;

/* --- the shared ones ---------------------------------------------------------------------------
 */

/* Copies of an expression, such as those in the scans of partitions, share its plan. */
static bool gives_same_rows(const Expr *a, const Expr *b)
{
    return a->subquery.plan == b->subquery.plan && a->subquery.kind == b->subquery.kind &&
           a->subquery.reads_present == b->subquery.reads_present;
}

/* As in PostgreSQL, a subquery that reads no outer column runs once for the statement, also within
   a correlated one. But a common table expression that it reads may differ for each outer row. */
static Query *keeper_of(Query *query, const Expr *expr)
{
    query = query->sharing ? query->sharing : query;
    while (expr->subquery.is_closed && query->parent &&
           !query_has_cte_for(query, expr->subquery.plan))
        query = (Query *)query->parent;
    return query;
}

static SharedSubquery *shared_get(Query *query, const Expr *expr)
{
    SharedSubquery *found;

    mutex_lock(&query->lock);
    for (found = query->subqueries; found && !gives_same_rows(found->expr, expr);
         found = found->next)
        ;
    if (found == NULL) {
        Scope *scope = scope_open(NULL, "subquery");
        found = scope_new(scope, SharedSubquery);
        scope_set_pool(scope, query->env->memory);
        found->scope = scope;
        found->expr = expr;
        mutex_init(&found->lock);
        found->next = query->subqueries;
        query->subqueries = found;
    }
    mutex_unlock(&query->lock);
    return found;
}

void shared_subqueries_close(void *arg)
{
    Query *query = arg;

    invariants_close(query);
    while (query->subqueries) {
        SharedSubquery *closed = query->subqueries;
        query->subqueries = closed->next;
        mutex_free(&closed->lock);
        scope_close(closed->scope);
    }
    mutex_free(&query->lock);
}

static const SqlType *plan_types(Scope *scope, const Plan *plan)
{
    SqlType *types = scope_new_array(scope, SqlType, plan->columns_count + 1);

    for (uint32_t i = 0; i < plan->columns_count; i++)
        types[i] = plan->columns[i].type;
    return types;
}

static uint64_t rows_needed(const Expr *expr)
{
    switch (expr->subquery.kind) {
    case SUBQUERY_EXISTS: return 1;
    case SUBQUERY_SCALAR: return 2;
    default: return 0;
    }
}

/* The transaction's snapshot moves too, for the functions that the subquery calls. */
static Status run_subquery(Worker *worker, const Eval *eval, NestedRun *run, RowStore *out)
{
    const ExecEnv *env = worker->query->env;
    Snapshot past;

    if (!eval->expr->subquery.reads_present || !txn_past(env->txn))
        return query_run_nested(worker, run, out);
    ExecEnv *present = scope_new(run->scope, ExecEnv);
    Snapshot *snapshot = scope_new(run->scope, Snapshot);
    *present = *env;
    *snapshot = *txn_consequence_begin(env->txn, true, &past);
    present->snapshot = snapshot;
    run->env = present;
    Status st = query_run_nested(worker, run, out);
    txn_consequence_end(env->txn, &past);
    return st;
}

/* With `first_only`, *out may be only some of its rows. */
static Status shared_run(Worker *worker, Eval *eval, bool first_only, const RowStore **out)
{
    Status st = OK;
    SubqueryState *state = eval->special;
    SharedSubquery *shared = state->shared;
    const Plan *plan = eval->expr->subquery.plan;

    mutex_lock(&shared->lock);
    first_only &= !shared->done;
    RowStore *rows = first_only ? &shared->first_rows : &shared->rows;
    bool *is_filled = first_only ? &shared->has_first_rows : &shared->done;

    if (!*is_filled) {
        if (state->run_scope == NULL)
            state->run_scope = scope_open(worker->scope, "subquery");
        NestedRun run = {.plan = plan,
                         .scope = state->run_scope,
                         .rows_max = first_only ? FIRST_ROWS : rows_needed(eval->expr)};
        if (eval->expr->subquery.is_closed)
            run.env = look_ahead_real_env(worker->query);
        row_store_init(rows, shared->scope, plan_types(shared->scope, plan), plan->columns_count);
        TRY(run_subquery(worker, eval, &run, rows));
        *is_filled = true;
    }
    if (first_only && rows->rows_count < FIRST_ROWS) { /* the estimate was wrong */
        shared->rows = *rows;
        shared->done = true;
    }
    *out = rows;
done:
    mutex_unlock(&shared->lock);
    return st;
}

// --- one result ---------------------------------------------------------------------------------

static Status scalar_result(Worker *worker, Eval *eval, const RowStore *rows, Datum *out)
{
    SubqueryState *state = eval->special;

    *out = datum_null(eval->expr->type);
    if (rows->rows_count > 1)
        return error_raise(worker->ctx, E_CARDINALITY_VIOLATION,
                           "more than one row returned by a subquery used as an expression");
    if (rows->rows_count == 1) {
        *out = datum_from_vector(&rows->batches.data[0].columns[state->slots[0]], 0);
        *out = datum_copy(worker->batch, out);
    }
    return OK;
}

/* Arrays of one shape become the rows of an array with one more dimension. */
static Status stack_arrays(Worker *worker, const Datum *arrays, uint32_t count, Datum *out)
{
    Status st = OK;
    FuncCall call = {
        .ctx = worker->ctx, .scope = worker->batch, .func = &(FuncInfo){.name = "ARRAY"}};
    ArrayShape first = {0};
    DatumList elements = {0};
    ArrayView view;

    for (uint32_t i = 0; i < count; i++) {
        if (arrays[i].is_null)
            FAIL(worker->ctx, E_NULL_VALUE_NOT_ALLOWED, "cannot accumulate null arrays");
        array_view(strview_str(&arrays[i].string), &view);
        ArrayShape shape = array_shape(&view);
        if (i == 0)
            first = shape;
        if (view.count == 0 || memcmp(&shape, &first, sizeof shape) != 0)
            FAIL(worker->ctx, E_ARRAY_SUBSCRIPT, "cannot accumulate %s",
                 i ? "arrays of different dimensionality" : "empty arrays");
        for (uint32_t k = 0; k < view.count; k++)
            TRY(kernel_push(&call, &elements, array_get(&view, k)));
    }
    if (first.dimensions == ARRAY_COUNT(first.lower))
        FAIL(worker->ctx, E_PROGRAM_LIMIT_EXCEEDED,
             "number of array dimensions exceeds the maximum allowed");
    ArrayShape stacked = {
        .dimensions = first.dimensions + 1, .lengths = {(int32_t)count}, .lower = {1}};
    memcpy(stacked.lengths + 1, first.lengths, (size_t)first.dimensions * sizeof *first.lengths);
    memcpy(stacked.lower + 1, first.lower, (size_t)first.dimensions * sizeof *first.lower);
    TRY(array_make(worker->ctx, worker->batch, array_element_type(out->type), &stacked,
                   elements.data, &out->string));
done:
    return st;
}

static Status array_result(Worker *worker, Eval *eval, const RowStore *rows, Datum *out)
{
    Status st = OK;
    SubqueryState *state = eval->special;
    Datum *elements = scope_new_array(worker->batch, Datum, rows->rows_count + 1);
    uint32_t count = 0;

    *out = (Datum){.type = eval->expr->type};
    for (uint32_t i = 0; i < rows->batches.count; i++) {
        const Batch *batch = &rows->batches.data[i];
        for (uint32_t row = 0; row < batch->rows_count; row++)
            elements[count++] = datum_from_vector(&batch->columns[state->slots[0]], row);
    }
    if (count && elements[0].type.oid == out->type.oid)
        return stack_arrays(worker, elements, count, out);
    TRY(array_make_1d(worker->ctx, worker->batch, array_element_type(eval->expr->type), elements,
                      count, &out->string));
done:
    return st;
}

/* One column's comparison of the left value with all rows of a batch, ANDed into `answers`
   (1, 0, 2 = unknown). */
static Status compare_column(Worker *worker, FuncCall *call, const Vector *left,
                             const Vector *right, uint32_t rows, uint8_t *answers)
{
    Status st = OK;
    const Vector *args[2] = {left, right};
    Vector out;

    vector_init_flat(&out, worker->batch, sql_type(OID_BOOL), rows);
    uint64_t *validity = vector_make_validity(&out, worker->batch, rows);
    for (uint32_t row = 0; row < rows; row++) {
        if (vector_is_null(left, row) || vector_is_null(right, row))
            bitmap_clear(validity, row);
    }
    call->ctx = worker->ctx;
    call->scope = worker->batch;
    TRY(call->func->kernel(call, args, rows, &out));
    for (uint32_t row = 0; row < rows; row++) {
        int value = eval_bool_at(&out, row);
        if (value == 0)
            answers[row] = 0;
        else if (value < 0 && answers[row] == 1)
            answers[row] = 2;
    }
done:
    return st;
}

/* x op ANY / ALL (rows), for one row of the left side. */
static Status any_result(Worker *worker, Eval *eval, const RowStore *rows, uint32_t at, Datum *out)
{
    Status st = OK;
    SubqueryState *state = eval->special;
    bool all = eval->expr->subquery.kind == SUBQUERY_ALL;
    uint8_t answers[BATCH_ROWS_MAX];
    bool unknown = false;
    Scope *batch_scope = worker->batch;
    Vector left;

    if (rows->batches.count > 1) /* or every row of the batch would keep its comparisons */
        worker->batch = scope_open(batch_scope, "comparisons");
    *out = (Datum){.type = sql_type(OID_BOOL), .boolean = all};
    for (uint32_t i = 0; i < rows->batches.count; i++) {
        const Batch *batch = &rows->batches.data[i];
        TRY(ctx_check_cancel(worker->ctx));
        memset(answers, 1, batch->rows_count);
        for (uint32_t k = 0; k < eval->args_count; k++) {
            Datum datum = datum_from_vector(eval->vectors[k], at);
            datum_to_vector(&datum, worker->batch, &left);
            TRY(compare_column(worker, &state->calls[k], &left, &batch->columns[state->slots[k]],
                               batch->rows_count, answers));
        }
        for (uint32_t row = 0; row < batch->rows_count; row++) {
            unknown |= answers[row] == 2;
            if (answers[row] == !all) {
                out->boolean = !all;
                goto done;
            }
        }
    }
    out->is_null = unknown;
done:
    if (worker->batch != batch_scope)
        scope_close(worker->batch);
    worker->batch = batch_scope;
    return st;
}

static Status one_result(Worker *worker, Eval *eval, const RowStore *rows, uint32_t row, Datum *out)
{
    switch (eval->expr->subquery.kind) {
    case SUBQUERY_SCALAR: return scalar_result(worker, eval, rows, out);
    case SUBQUERY_ARRAY: return array_result(worker, eval, rows, out);
    case SUBQUERY_EXISTS:
        *out = (Datum){.type = sql_type(OID_BOOL), .boolean = rows->rows_count > 0};
        return OK;
    default: return any_result(worker, eval, rows, row, out);
    }
}

// --- evaluation ---------------------------------------------------------------------------------

static void set_row(Worker *worker, Eval *eval, uint32_t row, const Datum *datum)
{
    size_t width = phys_size[eval->result.phys];

    if (!datum->is_null) {
        memcpy((char *)eval->values + row * width, datum->bytes, width);
        return;
    }
    if (eval->result.validity == NULL)
        eval_result_validity(worker, eval, eval->capacity);
    bitmap_clear(eval->validity, row);
}

/* Converts the compared columns of either side in place, to the types in which they are hashed. */
static Status widen_keys(Worker *worker, Scope *scope, const Eval *eval, Batch *keys)
{
    Status st = OK;

    for (uint32_t i = 0; i < keys->columns_count; i++) {
        const OperatorInfo *op = eval->expr->subquery.compare[i];
        Vector v = keys->columns[i];
        Oid type = equality_hash_type(op);
        if (op->left != op->right && v.type.oid != type)
            TRY(cast_vector(worker->ctx, scope, &v, v.form == VECTOR_CONST ? 1 : keys->rows_count,
                            sql_type(type), false, worker->query->env->io, &keys->columns[i]));
    }
done:
    return st;
}

/* Hashes the rows of an IN subquery, if they fit the budget and no worker has done so. */
static Status build_set(Worker *worker, Eval *eval)
{
    Status st = OK;
    SubqueryState *state = eval->special;
    SharedSubquery *shared = state->shared;
    const RowStore *rows = &shared->rows;
    size_t bytes = rows->rows_count * (ROW_SET_ENTRY_BYTES + eval->args_count * sizeof(int64_t));

    mutex_lock(&shared->lock);
    if (shared->set || bytes > INT32_MAX || !scope_fits(worker->scope, bytes))
        goto done;
    TRY(scope_charge(worker->ctx, shared->scope, bytes));
    Batch *keys = scope_new_array(shared->scope, Batch, rows->batches.count + 1);
    for (uint32_t i = 0; i < rows->batches.count; i++) {
        const Batch *batch = &rows->batches.data[i];
        keys[i] = (Batch){batch->rows_count, eval->args_count,
                          scope_new_array(shared->scope, Vector, eval->args_count)};
        for (uint32_t k = 0; k < eval->args_count; k++)
            keys[i].columns[k] = batch->columns[state->slots[k]];
        TRY(widen_keys(worker, shared->scope, eval, &keys[i]));
    }
    TRY(row_set_new(worker->ctx, shared->scope, keys, rows->batches.count, &shared->set));
done:
    state->set = shared->set;
    mutex_unlock(&shared->lock);
    return st;
}

static Status probe_set(Worker *worker, Eval *eval, uint32_t rows_count, uint8_t *out,
                        uint64_t *validity)
{
    const SubqueryState *state = eval->special;
    Batch keys = {rows_count, eval->args_count,
                  scope_new_array(worker->batch, Vector, eval->args_count)};

    for (uint32_t i = 0; i < eval->args_count; i++)
        keys.columns[i] = *eval->vectors[i];
    Status st = widen_keys(worker, worker->batch, eval, &keys);
    return st == OK ? row_set_probe(worker->ctx, state->set, &keys, out, validity) : st;
}

/* Whether its first rows cost little, and are among those of a second run. */
static bool streams(const Plan *plan)
{
    if (plan->kind == PLAN_SETOP && plan->setop.op == SETOP_UNION_ALL)
        return streams(plan->children[0]) && streams(plan->children[1]);
    if (plan->kind == PLAN_PROJECT || plan->kind == PLAN_FILTER ||
        (plan->kind == PLAN_LIMIT && plan->limit.is_barrier) ||
        (plan->kind == PLAN_JOIN &&
         (plan->join.type == JOIN_SEMI || plan->join.type == JOIN_INNER) &&
         plan->children[1]->cost < FIRST_ROWS_SIDE_COST))
        return streams(plan->children[0]);
    return plan->kind == PLAN_SCAN;
}

static bool tries_first_rows(const Query *query, const Expr *expr)
{
    const Plan *plan = expr->subquery.plan;

    return expr->args_count && query_has_fast_paths(query) && !subquery_is_hashable(expr) &&
           plan->rows_estimate >= 2 * FIRST_ROWS && streams(plan) && !plan_is_volatile(plan);
}

/* One match decides ANY, and one mismatch ALL. Clears tries_first_rows, and leaves the result
   incomplete, if the subquery's first rows do not decide for some row. */
static Status decide_by_first_rows(Worker *worker, Eval *eval, uint32_t rows_count)
{
    Status st = OK;
    SubqueryState *state = eval->special;
    const RowStore *rows;
    Datum datum;

    TRY(shared_run(worker, eval, true, &rows));
    eval_result_flat(worker, eval, rows_count);
    for (uint32_t row = 0; row < rows_count && state->tries_first_rows; row++) {
        TRY(any_result(worker, eval, rows, row, &datum));
        set_row(worker, eval, row, &datum);
        state->tries_first_rows =
            !datum.is_null && datum.boolean == (eval->expr->subquery.kind == SUBQUERY_ANY);
    }
done:
    return st;
}

static Status run_shared(Worker *worker, Eval *eval, const Batch *in, const Vector **out)
{
    Status st = OK;
    const SubqueryState *state = eval->special;
    const RowStore *rows;
    bool constant;
    Datum datum;

    eval->foldable = true;
    TRY(eval_args(worker, eval, in, &constant));
    *out = &eval->result;
    if (state->tries_first_rows && !constant) {
        TRY(decide_by_first_rows(worker, eval, in->rows_count));
        if (state->tries_first_rows)
            goto done;
    }
    TRY(shared_run(worker, eval, false, &rows));
    /* One value is worth a set only if further outer rows will bring others. */
    if (state->set == NULL && subquery_is_hashable(eval->expr) &&
        (!constant || (eval->expr->subquery.is_closed && worker->query->parent)))
        TRY(build_set(worker, eval));
    if (constant && state->set) {
        uint8_t found = 0;
        uint64_t is_known = 1;
        TRY(probe_set(worker, eval, 1, &found, &is_known));
        eval_result_const(worker, eval, is_known ? &found : NULL);
        goto done;
    }
    if (constant) {
        TRY(one_result(worker, eval, rows, 0, &datum));
        eval_result_const(worker, eval, datum.is_null ? NULL : datum.bytes);
        goto done;
    }
    eval_result_flat(worker, eval, in->rows_count);
    if (state->set)
        return probe_set(worker, eval, in->rows_count, eval->values,
                         eval_result_validity(worker, eval, in->rows_count));
    for (uint32_t row = 0; row < in->rows_count; row++) {
        TRY(one_result(worker, eval, rows, row, &datum));
        set_row(worker, eval, row, &datum);
    }
done:
    return st;
}

static Status run_correlated(Worker *worker, Eval *eval, const Batch *in, const Vector **out)
{
    Status st = OK;
    SubqueryState *state = eval->special;
    const Plan *plan = eval->expr->subquery.plan;
    OuterFrame frame = {.up = worker->query->outer, .visible = state->visible, .batch = in};
    NestedRun run = {.plan = plan, .row = &frame, .rows_max = rows_needed(eval->expr)};
    bool constant;
    RowStore rows;
    Datum datum;

    TRY(eval_args(worker, eval, in, &constant));
    eval_result_flat(worker, eval, in->rows_count);
    if (state->scope == NULL)
        state->scope = scope_open(worker->scope, "correlated subquery");
    run.scope = state->scope;
    for (uint32_t row = 0; row < in->rows_count; row++) {
        frame.row = row;
        const RowStore *known = memo_find(worker, &state->memo, &run);
        if (known == NULL) {
            row_store_init(&rows, run.scope, state->types, plan->columns_count);
            if (!eval->expr->subquery.reads_present)
                TRY(look_ahead_prepare(worker, &state->look_ahead, &run));
            TRY(run_subquery(worker, eval, &run, &rows));
            TRY(memo_keep(worker, &state->memo, &rows));
        }
        TRY(one_result(worker, eval, known ? known : &rows, row, &datum));
        set_row(worker, eval, row, &datum);
        scope_reset(state->scope);
    }
    *out = &eval->result;
done:
    return st;
}

static bool visible_has(const Visible *visible, ColumnId id)
{
    for (uint32_t i = 0; i < visible->first_count; i++) {
        if (visible->first[i].id == id)
            return true;
    }
    for (uint32_t i = 0; i < visible->second_count; i++) {
        if (visible->second[i].id == id)
            return true;
    }
    return false;
}

static uint32_t output_slot(const Plan *plan, ColumnId id, uint32_t otherwise)
{
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        if (plan->columns[i].id == id)
            return i;
    }
    return otherwise;
}

Status eval_init_subquery(Worker *worker, Eval *eval, const Visible *visible)
{
    const Expr *expr = eval->expr;
    SubqueryState *state = scope_new(worker->scope, SubqueryState);
    uint32_t outputs = MAX(expr->subquery.outputs_count, expr->args_count);
    bool correlated = false;

    eval->special = state;
    state->visible = visible ? *visible : (Visible){0};
    state->types = plan_types(worker->scope, expr->subquery.plan);
    state->slots = scope_new_array(worker->scope, uint32_t, outputs + 1);
    for (uint32_t i = 0; i < outputs; i++)
        state->slots[i] = i < expr->subquery.outputs_count
                              ? output_slot(expr->subquery.plan, expr->subquery.outputs[i], i)
                              : i;
    state->calls = scope_new_array(worker->scope, FuncCall, expr->args_count + 1);
    for (uint32_t i = 0; i < expr->args_count; i++)
        state->calls[i] = (FuncCall){.func = expr->subquery.compare[i]->func,
                                     .args_count = 2,
                                     .result_type = sql_type(OID_BOOL),
                                     .io = worker->query->env->io,
                                     .session = worker->query->env->session,
                                     .state_scope = worker->scope};
    for (uint32_t i = 0; i < expr->subquery.outer_count; i++)
        correlated |= visible_has(&state->visible, expr->subquery.outer[i]);
    eval->fn = correlated ? run_correlated : run_shared;
    if (!correlated)
        state->shared = shared_get(keeper_of(worker->query, expr), expr);
    state->tries_first_rows = !correlated && tries_first_rows(worker->query, expr);
    return OK;
}
