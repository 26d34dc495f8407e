// SPDX-License-Identifier: Apache-2.0
//
// The function's rows are collected with the number of the input row that made each. A full batch
// is joined to those input rows, filtered and projected. unnest reads its arrays directly.
// A LATERAL item that computes one row, such as a scalar function, adds columns to the whole batch.
#include "exec/set_expand.h"

#include "exec/join/join.h"
#include "exec/set_function.h"
#include "func/elements.h"
#include "types/array.h"

typedef struct Expansion {
    Stage stage;
    Plan *pairs;                     /* lists the input's columns, then the function's */
    uint32_t input_width, set_width; /* the latter without the ordinality */
    bool has_ordinality;
    bool keeps_empty; /* LEFT JOIN */
    Expr *call;
    ExprList conditions, outputs; /* over `pairs` */
    const Plan *lateral;          /* the nodes that it stands in for; may be NULL */
} Expansion;

typedef struct ExpansionState {
    Expansion *self;
    Worker *worker;
    SetCursor *cursor; /* NULL for unnest */
    Eval *array;
    Filter *filter;
    Eval **outputs;
    Scope *scope; /* of one output batch */
    const Batch *in;
    Vector *pairs, *results;
    uint32_t count, capacity;
    uint32_t *sources;
} ExpansionState;

static Status expansion_open(Worker *worker, Stage *stage, void **out)
{
    Status st = OK;
    Expansion *self = (Expansion *)stage;
    ExpansionState *state = *out = scope_new(worker->scope, ExpansionState);
    Visible visible = visible_of(self->pairs);
    SqlType *types = scope_new_array(worker->scope, SqlType, self->set_width + 1);
    const Expr *call = self->call;

    *state = (ExpansionState){
        .self = self, .worker = worker, .scope = scope_open(worker->scope, "set rows")};
    state->pairs = scope_new_array(worker->scope, Vector, self->pairs->columns_count + 1);
    state->results = state->pairs + self->input_width;
    for (uint32_t i = 0; i < self->set_width; i++)
        types[i] = self->pairs->columns[self->input_width + i].type;
    if (call->func.info->known == KNOWN_UNNEST && call->func.info->args[0] == OID_ANYARRAY &&
        self->set_width == 1)
        TRY(eval_compile(worker, call->args[0], &visible, &state->array));
    else
        TRY(set_cursor_new(worker, call, &visible, types, self->set_width, &state->cursor));
    if (self->conditions.count)
        TRY(filter_new(worker, self->conditions.data, self->conditions.count, &visible,
                       &state->filter));
    TRY(eval_compile_list(worker, &self->outputs, &visible, &state->outputs));
done:
    return st;
}

/* Batches start small, so that a LIMIT or a short input pays for few rows. */
static void start_batch(ExpansionState *state)
{
    const Plan *pairs = state->self->pairs;

    scope_reset(state->scope);
    state->count = 0;
    state->capacity = MIN(2 * state->capacity + 1, BATCH_ROWS_MAX);
    state->sources = scope_new_array(state->scope, uint32_t, state->capacity);
    for (uint32_t i = state->self->input_width; i < pairs->columns_count; i++)
        vector_init_flat(&state->pairs[i], state->scope, pairs->columns[i].type, state->capacity);
}

/* For EXPLAIN ANALYZE. */
static void count(const ExpansionState *state, uint32_t loops, uint32_t made, uint32_t kept)
{
    const ExecCounters *counters = state->worker->query->env->counters;

    for (const Plan *node = state->self->lateral;
         counters && node && node->node_id < counters->count; node = node->children[0]) {
        counters->nodes[node->node_id].loops += loops;
        counters->nodes[node->node_id].rows += node->kind == PLAN_FUNCTION ? made : kept;
    }
}

/* Within one input row the value is constant, and expressions of it are computed once. */
static void repeat_input(const ExpansionState *state, const Vector *input, Vector *out)
{
    if (state->sources[0] != state->sources[state->count - 1]) {
        vector_slice(out, state->scope, input, state->sources, state->count);
        return;
    }
    uint32_t row = state->sources[0];
    *out =
        (Vector){.type = input->type,
                 .phys = input->phys,
                 .form = VECTOR_CONST,
                 .validity = vector_is_null(input, row) ? scope_new(state->scope, uint64_t) : NULL,
                 .values = (char *)input->values +
                           (size_t)vector_index(input, row) * phys_size[input->phys]};
}

static Status emit(ExpansionState *state)
{
    Status st = OK;
    Expansion *self = state->self;
    Worker *worker = state->worker;
    Scope *input = worker->batch;
    Batch pairs = {state->count, self->pairs->columns_count, state->pairs};
    Vector *columns = scope_new_array(state->scope, Vector, self->outputs.count + 1);
    const Vector *v;

    worker->batch = state->scope;
    TRY(ctx_check_cancel(worker->ctx));
    for (uint32_t i = 0; i < self->input_width; i++)
        repeat_input(state, &state->in->columns[i], &state->pairs[i]);
    if (state->filter)
        TRY(filter_run(worker, state->filter, &pairs, &pairs, NULL));
    count(state, 0, state->count, pairs.rows_count);
    for (uint32_t i = 0; i < self->outputs.count && pairs.rows_count; i++) {
        TRY(eval_run(worker, state->outputs[i], &pairs, &v));
        columns[i] = *v;
    }
    TRY(stage_emit(worker, &self->stage, &(Batch){pairs.rows_count, self->outputs.count, columns}));
    start_batch(state);
done:
    worker->batch = input;
    return st;
}

static void put(ExpansionState *state, uint32_t column, const Datum *value)
{
    vector_put_datum(&state->results[column], state->scope, state->count, state->capacity, value);
}

/* Completes `rows` rows of one input row; *ordinal counts them. */
static Status end_rows(ExpansionState *state, uint32_t source, uint32_t rows, int64_t *ordinal)
{
    for (uint32_t i = 0; state->self->has_ordinality && i < rows; i++)
        vector_flat(&state->results[state->self->set_width], int64_t)[state->count + i] =
            *ordinal + i + 1;
    for (uint32_t *to = state->sources + state->count, i = 0; i < rows; i++)
        to[i] = source;
    *ordinal += rows;
    state->count += rows;
    return state->count == state->capacity ? emit(state) : OK;
}

static Status expand_array(ExpansionState *state, const Vector *arrays, uint32_t row, int64_t *made)
{
    Status st = OK;
    ArrayView view;

    if (vector_is_null(arrays, row))
        return OK;
    array_view(strview_str(&vector_at(arrays, StrView, row)), &view);
    for (uint32_t i = 0; i < view.count; i++) {
        if (state->results->phys != PHYS_STRING ||
            !array_get_string(&view, i, &vector_flat(state->results, StrView)[state->count])) {
            Datum element = array_get(&view, i);
            put(state, 0, &element);
        }
        TRY(end_rows(state, row, 1, made));
    }
done:
    return st;
}

/* Copies `rows` values, from row `first` on, behind the collected rows. */
static Status put_values(ExpansionState *state, uint32_t column, const Vector *from, uint32_t first,
                         uint32_t rows)
{
    Status st = OK;
    Vector *result = &state->results[column];
    size_t size = phys_size[from->phys];

    if (from->form == VECTOR_FLAT && from->validity == NULL && from->phys == result->phys) {
        char *to = memcpy((char *)result->values + state->count * size,
                          (const char *)from->values + first * size, rows * size);
        for (uint32_t i = 0; phys_has_payload(from->phys) && i < rows; i++, to += size) {
            if (value_payload(from->phys, to))
                TRY(value_own(state->worker->ctx, state->scope, from->phys, to));
        }
        return OK;
    }
    for (uint32_t i = 0; i < rows; i++) {
        Datum value = datum_from_vector(from, first + i);
        if (!value.is_null)
            TRY(value_own(state->worker->ctx, state->scope, from->phys, value.bytes));
        vector_put_datum(result, state->scope, state->count + i, state->capacity, &value);
    }
done:
    return st;
}

static Status expand_call(ExpansionState *state, uint32_t row, int64_t *made)
{
    Status st = OK;
    Batch part;

    TRY(set_cursor_start(state->cursor, state->in, row));
    do {
        TRY(ctx_check_cancel(state->worker->ctx));
        TRY(set_cursor_next(state->cursor, &part));
        for (uint32_t first = 0, rows; first < part.rows_count; first += rows) {
            rows = MIN(part.rows_count - first, state->capacity - state->count);
            for (uint32_t k = 0; k < part.columns_count; k++)
                TRY(put_values(state, k, &part.columns[k], first, rows));
            TRY(end_rows(state, row, rows, made));
        }
    } while (part.rows_count && !pipeline_stops(state->worker->pipeline));
done:
    return st;
}

static Status expansion_push(Worker *worker, Stage *stage, void *arg, const Batch *in)
{
    Status st = OK;
    const Expansion *self = (Expansion *)stage;
    ExpansionState *state = arg;
    const Vector *arrays = NULL;

    state->in = in;
    count(state, in->rows_count, 0, 0);
    if (state->capacity == 0)
        start_batch(state);
    if (state->array)
        TRY(eval_run(worker, state->array, in, &arrays));
    for (uint32_t row = 0; row < in->rows_count && !worker->pipeline->stop; row++) {
        int64_t made = 0;
        TRY(arrays ? expand_array(state, arrays, row, &made) : expand_call(state, row, &made));
        if (made || !self->keeps_empty)
            continue;
        for (uint32_t k = 0; k < self->set_width + self->has_ordinality; k++)
            put(state, k, &(Datum){.type = state->results[k].type, .is_null = true});
        TRY(end_rows(state, row, 1, &made));
    }
    if (state->count)
        TRY(emit(state));
done:
    return st;
}

static const StageOps expansion_ops = {
    .name = "expand set", .open = expansion_open, .push = expansion_push};

// --- where it applies ---------------------------------------------------------------------------

static Expr *find_slot(void *arg, Expr *expr)
{
    const Plan *pairs = arg;

    for (uint32_t i = 0; expr->kind == EXPR_COLUMN && i < pairs->columns_count; i++) {
        if (pairs->columns[i].id == expr->column.id)
            expr->column.slot = (int32_t)i;
    }
    return expr;
}

/* Appends a copy that reads `pairs`; false if it must be evaluated as planned. */
static bool add_expr(Scope *scope, const Expansion *self, ExprList *list, const Expr *expr)
{
    array_push(scope, list, expr_rewrite(scope, expr_copy(scope, expr), find_slot, self->pairs));
    return !expr_has_subquery(expr) && !expr_is_volatile(expr);
}

static Expr *reference(Scope *scope, const PlanColumn *column)
{
    return expr_column(scope, column->id, column->type, column->name);
}

static bool set_call(Scope *scope, Expansion *self, const Plan *input, const Expr *call,
                     const PlanColumn *results)
{
    ExprList calls = {0};

    self->input_width = input->columns_count;
    self->pairs =
        plan_new(scope, PLAN_ROWS, self->input_width + self->set_width + self->has_ordinality);
    for (uint32_t i = 0; i < self->pairs->columns_count; i++)
        self->pairs->columns[i] =
            i < self->input_width ? input->columns[i] : results[i - self->input_width];
    bool fits = add_expr(scope, self, &calls, call);
    self->call = calls.data[0];
    return fits && !call->func.info->is_routine;
}

static bool match_projection(Scope *scope, const Plan *plan, Expansion *self)
{
    const ExprList *exprs = &plan->project_set.exprs;
    uint32_t at = 0;

    for (uint32_t i = 0; i < exprs->count; i++) {
        const Expr *expr = exprs->data[i];
        if (expr->kind == EXPR_FUNC && expr->func.info->set) {
            self->set_width++;
            at = i;
        } else if (expr->kind != EXPR_COLUMN && expr->kind != EXPR_CONST) {
            return false;
        }
    }
    /* One long set is passed on faster without being copied. */
    bool fits = self->set_width == 1 && plan->children[0]->columns_count > 0 &&
                set_call(scope, self, plan->children[0], exprs->data[at], &plan->columns[at]);
    for (uint32_t i = 0; fits && i < exprs->count; i++)
        fits = add_expr(scope, self, &self->outputs,
                        i == at ? reference(scope, &plan->columns[i]) : exprs->data[i]);
    return fits;
}

static bool match_lateral(Scope *scope, const Plan *plan, Expansion *self)
{
    const Plan *left = plan->children[0], *right = plan->children[1], *function = right;
    Expr *on = join_condition(scope, plan);
    ExprList conditions = {0};

    if (right->kind == PLAN_PROJECT) { /* it may only leave columns out */
        for (uint32_t i = 0; i < right->columns_count; i++) {
            const Expr *expr = right->project.exprs.data[i];
            if (expr->kind != EXPR_COLUMN || expr->column.slot < 0 ||
                expr->column.id != right->columns[i].id)
                return false;
        }
        function = right->children[0];
    }
    if (function->kind == PLAN_FILTER) {
        conditions = function->filter.conditions;
        function = function->children[0];
    }
    self->keeps_empty = plan->join.type == JOIN_LEFT && !on && conditions.count == 0;
    if (function->kind != PLAN_FUNCTION || (plan->join.type != JOIN_INNER && !self->keeps_empty))
        return false;
    self->has_ordinality = function->function.ordinality;
    self->set_width = function->columns_count - self->has_ordinality;
    bool fits = set_call(scope, self, left, function->function.call, function->columns);
    for (uint32_t i = 0; fits && i < conditions.count + (on != NULL); i++)
        fits = add_expr(scope, self, &self->conditions,
                        i < conditions.count ? conditions.data[i] : on);
    for (uint32_t i = 0; fits && i < plan->columns_count; i++)
        fits = add_expr(scope, self, &self->outputs, reference(scope, &plan->columns[i]));
    return fits;
}

// --- a LATERAL item of one row ------------------------------------------------------------------

/* A node of the item: it filters the rows, or adds columns to them. */
typedef struct RowStep {
    const Plan *node; /* NULL for the join's own condition */
    ExprList conditions, columns;
} RowStep;

typedef struct RowExpansion {
    Expansion base;
    ARRAY(RowStep) steps;
} RowExpansion;

typedef struct RowStepState {
    Filter *filter;
    Eval **columns;
} RowStepState;

/* The state after those of the steps has the join's outputs. */
static Status row_open(Worker *worker, Stage *stage, void **out)
{
    Status st = OK;
    const RowExpansion *self = (RowExpansion *)stage;
    RowStepState *states = *out =
        scope_new_array(worker->scope, RowStepState, self->steps.count + 1);
    Visible visible = visible_of(self->base.pairs);

    for (uint32_t i = 0; i < self->steps.count; i++) {
        const RowStep *step = &self->steps.data[i];

        if (step->conditions.count)
            TRY(filter_new(worker, step->conditions.data, step->conditions.count, &visible,
                           &states[i].filter));
        TRY(eval_compile_list(worker, &step->columns, &visible, &states[i].columns));
    }
    TRY(eval_compile_list(worker, &self->base.outputs, &visible,
                          &states[self->steps.count].columns));
done:
    return st;
}

/* Replaces the batch by one with its first `kept` columns, followed by `count` computed ones. */
static Status compute_columns(Worker *worker, Eval *const *evals, uint32_t count, uint32_t kept,
                              Batch *rows)
{
    Status st = OK;
    Vector *columns = scope_new_array(worker->batch, Vector, kept + count + 1);
    const Vector *v;

    for (uint32_t i = 0; i < kept; i++)
        columns[i] = rows->columns[i];
    for (uint32_t i = 0; i < count && rows->rows_count; i++) {
        TRY(eval_run(worker, evals[i], rows, &v));
        columns[kept + i] = *v;
    }
    *rows = (Batch){rows->rows_count, kept + count, columns};
done:
    return st;
}

static Status row_push(Worker *worker, Stage *stage, void *arg, const Batch *in)
{
    Status st = OK;
    const RowExpansion *self = (RowExpansion *)stage;
    const RowStepState *states = arg;
    const ExecCounters *counters = worker->query->env->counters;
    Batch rows = {in->rows_count, self->base.input_width, in->columns};

    for (uint32_t i = 0; i < self->steps.count; i++) {
        const RowStep *step = &self->steps.data[i];

        if (states[i].filter && rows.rows_count)
            TRY(filter_run(worker, states[i].filter, &rows, &rows, NULL));
        TRY(compute_columns(worker, states[i].columns, step->columns.count, rows.columns_count,
                            &rows));
        if (counters && step->node && step->node->node_id < counters->count) {
            counters->nodes[step->node->node_id].loops += in->rows_count;
            counters->nodes[step->node->node_id].rows += rows.rows_count;
        }
    }
    TRY(compute_columns(worker, states[self->steps.count].columns, self->base.outputs.count, 0,
                        &rows));
    TRY(stage_emit(worker, stage, &rows));
done:
    return st;
}

static const StageOps row_ops = {.name = "expand row", .open = row_open, .push = row_push};

/* Adds the steps for the nodes below this one, and then its own. */
static bool add_row_steps(Scope *scope, RowExpansion *self, const Plan *node)
{
    Plan *pairs = self->base.pairs;
    RowStep step = {.node = node};
    bool fits = node->kind == PLAN_VALUES || add_row_steps(scope, self, node->children[0]);

    if (node->kind == PLAN_FILTER) {
        for (uint32_t i = 0; fits && i < node->filter.conditions.count; i++)
            fits = add_expr(scope, &self->base, &step.conditions, node->filter.conditions.data[i]);
    } else {
        const ExprList *exprs =
            node->kind == PLAN_VALUES ? node->values.rows : &node->project.exprs;

        for (uint32_t i = 0; fits && i < node->columns_count; i++)
            fits = type_equal(exprs->data[i]->type, node->columns[i].type) &&
                   add_expr(scope, &self->base, &step.columns, exprs->data[i]);
        for (uint32_t i = 0; i < node->columns_count; i++)
            pairs->columns[pairs->columns_count++] = node->columns[i];
    }
    array_push(scope, &self->steps, step);
    return fits;
}

/* NULL unless the join's right side is projections and filters over one row of values. */
static Stage *row_expansion_new(Query *query, const Plan *plan, Stage *to)
{
    Scope *scope = query->scope;
    const Plan *left = plan->children[0], *node = plan->children[1];
    uint32_t width = left->columns_count;
    bool filters = false;

    for (; node->kind == PLAN_PROJECT || node->kind == PLAN_FILTER; node = node->children[0]) {
        width += node->columns_count;
        filters |= node->kind == PLAN_FILTER;
    }
    if (node->kind != PLAN_VALUES || node->values.rows_count != 1)
        return NULL;
    Expr *on = join_condition(scope, plan);
    if (plan->join.type != JOIN_INNER && (plan->join.type != JOIN_LEFT || filters || on))
        return NULL;
    RowExpansion *self = scope_new(scope, RowExpansion);
    Plan *pairs = self->base.pairs = plan_new(scope, PLAN_ROWS, width + node->columns_count);
    RowStep last = {0};

    self->base.input_width = pairs->columns_count = left->columns_count;
    for (uint32_t i = 0; i < left->columns_count; i++)
        pairs->columns[i] = left->columns[i];
    bool fits = add_row_steps(scope, self, plan->children[1]) &&
                (on == NULL || add_expr(scope, &self->base, &last.conditions, on));
    array_push(scope, &self->steps, last);
    for (uint32_t i = 0; fits && i < plan->columns_count; i++)
        fits =
            add_expr(scope, &self->base, &self->base.outputs, reference(scope, &plan->columns[i]));
    return fits ? stage_init(query, &self->base.stage, &row_ops, to, false) : NULL;
}

Stage *set_expand_new(Query *query, const Plan *plan, Stage *to)
{
    bool is_lateral = plan->kind == PLAN_JOIN && plan->join.dependent;
    Stage *row = is_lateral ? row_expansion_new(query, plan, to) : NULL;

    if (row)
        return row;
    if (!is_lateral && plan->kind != PLAN_PROJECT_SET)
        return NULL;
    Expansion *self = scope_new(query->scope, Expansion);
    if (!(is_lateral ? match_lateral : match_projection)(query->scope, plan, self))
        return NULL;
    self->lateral = is_lateral ? plan->children[1] : NULL;
    return stage_init(query, &self->stage, &expansion_ops, to, false);
}
