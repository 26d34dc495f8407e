// SPDX-License-Identifier: Apache-2.0
//
// Compiling expressions, and the simple kinds: constants, columns, parameters, function calls and
// casts. Result buffers belong to the Eval and grow to the largest batch seen. A column of an
// enclosing query is a constant: nested plans are compiled anew for each outer row.
#include "exec/eval/eval.h"

#include "base/scratch.h"
#include "base/select.h"
#include "exec/eval/own_error.h"
#include "exec/fast_paths.h"
#include "sql/plan/effects.h"
#include "sql/plan/exchange.h"
#include "types/array.h"
#include "types/cast.h"

/* So many rows a buffer is made for that must hold `rows`. */
static uint32_t roomy(uint32_t rows)
{
    return rows <= 8 ? 8 : rows <= 128 ? 128 : MAX(rows, BATCH_ROWS_MAX);
}

void eval_result_flat(Worker *worker, Eval *eval, uint32_t rows)
{
    Vector *out = &eval->result;

    if (UNLIKELY(rows > eval->capacity)) {
        uint32_t capacity = roomy(rows);
        PhysType phys = type_phys(eval->expr->type);
        eval->values = scope_alloc(worker->scope, (size_t)phys_size[phys] * capacity);
        eval->validity = NULL;
        eval->capacity = capacity;
        out->type = eval->expr->type;
        out->phys = (uint8_t)phys;
    }
    if (eval->call.may_narrow)
        out->phys = (uint8_t)type_phys(eval->expr->type);
    out->type = eval->expr->type;
    out->form = VECTOR_FLAT;
    out->values = eval->values;
    out->validity = NULL;
    out->indexes = NULL;
}

uint64_t *eval_result_validity(Worker *worker, Eval *eval, uint32_t rows)
{
    if (eval->validity == NULL)
        eval->validity =
            scope_alloc(worker->scope, bitmap_words(eval->capacity) * sizeof(uint64_t));
    memset(eval->validity, 0xff, bitmap_words(rows) * sizeof(uint64_t));
    eval->result.validity = eval->validity;
    return eval->validity;
}

void eval_result_const(Worker *worker, Eval *eval, const void *value)
{
    eval_result_flat(worker, eval, 1);
    if (value)
        memcpy(eval->values, value, phys_size[eval->result.phys]);
    else
        eval_result_validity(worker, eval, 1)[0] = 0;
    eval->result.form = VECTOR_CONST;
}

void eval_indexes(Worker *worker, Eval *eval, uint32_t rows, uint32_t arrays, uint32_t **out)
{
    if (rows > eval->select_rows) {
        eval->select_rows = roomy(rows);
        eval->select =
            scope_new_scratch(worker->scope, uint32_t, (size_t)arrays * eval->select_rows);
    }
    for (uint32_t i = 0; i < arrays; i++)
        out[i] = eval->select + (size_t)i * eval->select_rows;
}

static bool is_too_large_for_loop(const Worker *worker, const Vector *values, uint32_t rows)
{
    const bool *rows_sent = worker->query->env->rows_sent;
    size_t bytes = 0;

    if (rows_sent == NULL || *rows_sent || !phys_has_payload(values->phys))
        return false;
    if (values->form == VECTOR_CONST)
        rows = 1;
    for (uint32_t row = 0; row < rows; row++) {
        const StrView *payload = vector_payload(values, row);
        bytes += payload ? payload->len : 0;
    }
    return bytes > LOOP_VALUE_BYTES_MAX;
}

Status eval_run_argument(Worker *worker, Eval *eval, const Batch *in, const Vector **out)
{
    Status st = eval_run(worker, eval, in, out);

    return st == OK && is_too_large_for_loop(worker, *out, in->rows_count) ? STATUS_TO_POOL : st;
}

/* For a function that reads only a part of its first argument: the position from which on its
   other arguments add up to the length of that part. 0 for other functions. */
static uint32_t part_length_at(const Expr *expr)
{
    switch (expr->kind == EXPR_FUNC ? expr->func.info->oid : OID_INVALID) {
    case 720:  /* octet_length(bytea) */
    case 1374: /* octet_length(text) */
    case 2010: /* length(bytea) */
    case 877:  /* substr(text, int, int) */
    case 936:  /* substring(text, int, int) */
    case 3060: /* left */ return 1;
    case 721:  /* get_byte */
    case 2012: /* substring(bytea, int, int) */
    case 2085: /* substr(bytea, int, int) */ return 2;
    default: return 0;
    }
}

/* REQUIRES: all arguments are evaluated, and part_length_at is not 0. */
static bool reads_little(const Eval *eval, uint32_t rows)
{
    uint64_t length = 0;

    for (uint32_t i = part_length_at(eval->expr); i < eval->args_count; i++) {
        const Vector *count = eval->vectors[i];

        if (count->form != VECTOR_CONST || vector_is_null(count, 0))
            return false;
        length += (uint32_t)vector_at(count, int32_t, 0); /* a negative one counts from the end */
    }
    return length * rows <= LOOP_VALUE_BYTES_MAX;
}

Status eval_args(Worker *worker, Eval *eval, const Batch *in, bool *constant)
{
    Status st = OK;
    bool all = eval->foldable, has_large = false;

    for (uint32_t i = 0; i < eval->args_count; i++) {
        if (UNLIKELY(i % 1024 == 1023))
            TRY(ctx_check_cancel(worker->ctx));
        TRY(eval_run(worker, eval->args[i], in, &eval->vectors[i]));
        all &= eval->vectors[i]->form == VECTOR_CONST;
        has_large |= is_too_large_for_loop(worker, eval->vectors[i], in->rows_count);
        if (UNLIKELY(has_large) && part_length_at(eval->expr) == 0)
            return STATUS_TO_POOL;
    }
    if (UNLIKELY(has_large) && !reads_little(eval, in->rows_count))
        return STATUS_TO_POOL;
    *constant = all;
done:
    return st;
}

// --- merging validity ---------------------------------------------------------------------------

static void merge_one(uint64_t *into, const Vector *v, uint32_t rows)
{
    if (v->form == VECTOR_FLAT) {
        for (size_t i = 0; i < bitmap_words(rows); i++)
            into[i] &= v->validity[i];
        return;
    }
    if (v->form == VECTOR_CONST) {
        if (!bitmap_get(v->validity, 0))
            memset(into, 0, bitmap_words(rows) * sizeof(uint64_t));
        return;
    }
    for (uint32_t first = 0; first < rows; first += 64) {
        uint64_t nulls = 0;
        for (uint32_t row = MIN(first + 64, rows); row-- > first;)
            nulls = nulls << 1 | !bitmap_get(v->validity, v->indexes[row]);
        into[first / 64] &= ~nulls;
    }
}

void eval_merge_validity(Worker *worker, Eval *eval, uint32_t rows)
{
    uint64_t *validity = NULL;

    for (uint32_t i = 0; i < eval->args_count; i++) {
        if (eval->vectors[i]->validity == NULL)
            continue;
        if (validity == NULL)
            validity = eval_result_validity(worker, eval, rows);
        merge_one(validity, eval->vectors[i], rows);
    }
}

// --- scattering ---------------------------------------------------------------------------------

typedef struct Bytes16 {
    uint64_t words[2];
} Bytes16;
typedef struct Bytes32 {
    uint64_t words[4];
} Bytes32;

#define SCATTER(T)                                         \
    do {                                                   \
        T *to = eval->values;                              \
        const T *values = from->values;                    \
        for (uint32_t row = 0; row < rows; row++)          \
            to[at[row]] = values[vector_index(from, row)]; \
    } while (0)

void eval_scatter(Worker *worker, Eval *eval, const Vector *from, const uint32_t *at, uint32_t rows)
{
    switch (phys_size[eval->result.phys]) {
    case 1: SCATTER(uint8_t); break;
    case 2: SCATTER(uint16_t); break;
    case 4: SCATTER(uint32_t); break;
    case 8: SCATTER(uint64_t); break;
    case 16: SCATTER(Bytes16); break;
    default: SCATTER(Bytes32); break;
    }
    if (from->validity == NULL)
        return;
    if (eval->result.validity == NULL)
        eval_result_validity(worker, eval, eval->capacity);
    for (uint32_t row = 0; row < rows; row++) {
        if (!bitmap_get(from->validity, vector_index(from, row)))
            bitmap_clear(eval->validity, at[row]);
    }
}

// --- simple kinds -------------------------------------------------------------------------------

static Status run_const(Worker *worker UNUSED, Eval *eval, const Batch *in UNUSED,
                        const Vector **out)
{
    *out = &eval->result;
    return OK;
}

static Status run_column(Worker *worker UNUSED, Eval *eval, const Batch *in, const Vector **out)
{
    ASSERT_SLOW((uint32_t)eval->slot < in->columns_count);
    *out = &in->columns[eval->slot];
    return OK;
}

static void init_const(Worker *worker, Eval *eval, const Datum *datum)
{
    eval_result_const(worker, eval, datum->is_null ? NULL : datum->bytes);
    eval->fn = run_const;
}

static int32_t visible_find(const Visible *visible, ColumnId id)
{
    for (uint32_t i = 0; i < visible->first_count; i++) {
        if (visible->first[i].id == id)
            return (int32_t)i;
    }
    for (uint32_t i = 0; i < visible->second_count; i++) {
        if (visible->second[i].id == id)
            return (int32_t)(visible->first_count + i);
    }
    return -1;
}

static Status init_column(Worker *worker, Eval *eval)
{
    const Expr *expr = eval->expr;

    if (expr->column.slot >= 0) {
        eval->slot = expr->column.slot;
        eval->fn = run_column;
        return OK;
    }
    for (const OuterFrame *frame = worker->query->outer; frame; frame = frame->up) {
        int32_t slot = visible_find(&frame->visible, expr->column.id);
        if (slot < 0)
            continue;
        Datum datum = datum_from_vector(&frame->batch->columns[slot], frame->row);
        init_const(worker, eval, &datum);
        return OK;
    }
    return error_raise(worker->ctx, E_INTERNAL, "column %u (%s) is in no enclosing row",
                       expr->column.id, expr->column.name ? expr->column.name : "?");
}

static Status init_param(Worker *worker, Eval *eval)
{
    Status st = OK;
    const ExecEnv *env = worker->query->env;
    const Expr *expr = eval->expr;

    if (expr->param.at >= env->params_count)
        FAIL(worker->ctx, E_UNDEFINED_PARAMETER, "there is no parameter $%u", expr->param.at + 1);
    Datum datum = env->params[expr->param.at];
    /* The value may come in another scale than the place it is used in. */
    if (!datum.is_null && expr->type.oid == OID_NUMERIC && !type_equal(datum.type, expr->type))
        TRY(cast_datum(worker->ctx, worker->scope, &datum, expr->type, false, env->io, &datum));
    init_const(worker, eval, &datum);
done:
    return st;
}

#define DICTIONARY_ROWS_MIN 256 /* fewer rows are not worth a look */

uint32_t eval_dictionary(const Vector *v, uint32_t rows, Vector *out)
{
    uint32_t last = 0;

    if (v->form != VECTOR_DICT || v->phys != PHYS_STRING || rows < DICTIONARY_ROWS_MIN)
        return 0;
    for (uint32_t row = 0; row < rows; row++)
        last = MAX(last, v->indexes[row]);
    if (last >= rows / 4)
        return 0;
    *out = *v;
    out->form = VECTOR_FLAT;
    out->indexes = NULL;
    return last + 1;
}

/* Whether exactly one argument is no constant. */
static bool find_varying(const Eval *eval, uint32_t *out)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < eval->args_count; i++) {
        if (eval->vectors[i]->form == VECTOR_CONST)
            continue;
        *out = i;
        count++;
    }
    return count == 1;
}

static Status run_kernel(Worker *worker, Eval *eval, uint32_t rows)
{
    Status st = OK;

    eval_result_flat(worker, eval, rows);
    if (eval->call.func->strict)
        eval_merge_validity(worker, eval, rows);
    eval->call.ctx = worker->ctx;
    eval->call.scope = worker->batch;
    TRY(ctx_check_cancel(worker->ctx));
    TRY(eval->call.func->kernel(&eval->call, eval->vectors, rows, &eval->result));
done:
    return st;
}

/* A comparison of texts, LIKE or a similar operator. */
static bool is_predicate(const Expr *expr)
{
    return expr->func.op && expr->func.op->result == OID_BOOL;
}

/* A function must not see the values that a filter has removed, since it may be slow on them. They
   are replaced by a value that some row has. False if all rows are NULL. */
static bool hide_unused(Worker *worker, const Vector *v, uint32_t rows, uint32_t count,
                        Vector *values)
{
    const StrView *all = v->values, *stand_in = NULL;
    bool *is_used = scope_new_array(worker->batch, bool, count);
    StrView *used = scope_new_scratch(worker->batch, StrView, count);

    for (uint32_t row = 0; row < rows; row++)
        is_used[v->indexes[row]] = true;
    for (uint32_t i = 0; i < count && stand_in == NULL; i++) {
        if (is_used[i] && !vector_is_null(values, i))
            stand_in = &all[i];
    }
    for (uint32_t i = 0; i < count && stand_in; i++)
        used[i] = is_used[i] ? all[i] : *stand_in;
    values->values = used;
    return stand_in != NULL;
}

/* Computes the function once for each value of a dictionary, if it has one. After an error the rows
   are computed one by one, so that the error is that of the first row that fails. */
static Status run_on_dictionary(Worker *worker, Eval *eval, uint32_t rows, bool *is_done)
{
    uint32_t at = 0;
    Vector values;

    if (!find_varying(eval, &at))
        return OK;
    const Vector *varying = eval->vectors[at];
    uint32_t count = eval_dictionary(varying, rows, &values);
    if (count == 0 ||
        (!is_predicate(eval->expr) && !hide_unused(worker, varying, rows, count, &values)))
        return OK;
    eval->vectors[at] = &values;
    Status st = run_kernel(worker, eval, count);
    eval->vectors[at] = varying;
    if (st == OK && eval->result.form == VECTOR_FLAT) {
        eval->result.form = VECTOR_DICT;
        eval->result.indexes = varying->indexes;
        *is_done = true;
        return OK;
    }
    if (st != OK && !eval_is_own_error(st))
        return st;
    error_clear(worker->ctx);
    eval->by_dictionary = false;
    return OK;
}

static Status run_func(Worker *worker, Eval *eval, const Batch *in, const Vector **out)
{
    Status st = OK;
    const FuncInfo *info = eval->call.func;
    bool constant, is_done = false;

    TRY(eval_args(worker, eval, in, &constant));
    *out = &eval->result;
    for (uint32_t i = 0; info->strict && i < eval->args_count; i++) {
        const Vector *v = eval->vectors[i];
        if (v->form == VECTOR_CONST && v->validity && !(v->validity[0] & 1)) {
            eval_result_const(worker, eval, NULL);
            goto done;
        }
    }
    if (eval->by_dictionary && in->rows_count >= DICTIONARY_ROWS_MIN)
        TRY(run_on_dictionary(worker, eval, in->rows_count, &is_done));
    if (is_done)
        goto done;
    TRY(run_kernel(worker, eval, constant ? 1 : in->rows_count));
    if (constant && eval->result.form == VECTOR_FLAT)
        eval->result.form = VECTOR_CONST;
done:
    return st;
}

void eval_may_narrow(Eval *eval)
{
    eval->call.may_narrow = eval->fn == run_func && eval->expr->type.oid == OID_NUMERIC;
}

/* The operand travels as the batch's last column, so that branches slice it with the others. */
static Status run_with_operand(Worker *worker, Eval *eval, const Batch *in, const Vector **out)
{
    Status st = OK;
    Batch wider = {in->rows_count, in->columns_count + 1,
                   scope_new_array(worker->batch, Vector, in->columns_count + 1)};
    const Vector *operand;

    TRY(eval_run(worker, eval->args[0], in, &operand));
    for (uint32_t i = 0; i < in->columns_count; i++)
        wider.columns[i] = in->columns[i];
    wider.columns[in->columns_count] = *operand;
    TRY(eval_run(worker, eval->args[1], &wider, out));
done:
    return st;
}

static Status run_operand(Worker *worker UNUSED, Eval *eval UNUSED, const Batch *in,
                          const Vector **out)
{
    ASSERT(in->columns_count > 0);
    *out = &in->columns[in->columns_count - 1];
    return OK;
}

/* Evaluates the body of expr_each_element or expr_map_elements for one element. */
static Status run_on_element(Worker *worker, Eval *eval, const Datum *value, Vector *element,
                             const Vector **out)
{
    Status st = OK;

    TRY(ctx_check_cancel(worker->ctx));
    datum_to_vector(value, worker->batch, element);
    TRY(eval_run(worker, eval->args[1], &(Batch){1, 1, element}, out));
done:
    return st;
}

static Status run_map_elements(Worker *worker, Eval *eval, const Batch *in, const Vector **out)
{
    Status st = OK;
    const Vector *arrays, *mapped;
    Vector element;

    TRY(eval_run(worker, eval->args[0], in, &arrays));
    eval_result_flat(worker, eval, in->rows_count);
    uint64_t *validity = eval_result_validity(worker, eval, in->rows_count);
    *out = &eval->result;
    for (uint32_t row = 0; row < in->rows_count; row++) {
        StrView *result = &vector_flat(&eval->result, StrView)[row];
        ArrayView array;
        if (vector_is_null(arrays, row)) {
            *result = (StrView){0};
            bitmap_clear(validity, row);
            continue;
        }
        array_view(strview_str(&vector_at(arrays, StrView, row)), &array);
        ArrayShape shape = array_shape(&array);
        Datum *values = scope_new_array(worker->batch, Datum, array.count + 1);
        for (uint32_t i = 0; i < array.count; i++) {
            Datum value = array_get(&array, i);
            TRY(run_on_element(worker, eval, &value, &element, &mapped));
            value = datum_from_vector(mapped, 0);
            values[i] = datum_copy(worker->batch, &value);
        }
        TRY(array_make(worker->ctx, worker->batch, eval->expr->args[1]->type, &shape, values,
                       result));
    }
done:
    return st;
}

static Status run_each_element(Worker *worker, Eval *eval, const Batch *in, const Vector **out)
{
    Status st = OK;
    const Vector *arrays, *passed;
    Vector element;

    TRY(eval_run(worker, eval->args[0], in, &arrays));
    eval_result_flat(worker, eval, in->rows_count);
    *out = &eval->result;
    for (uint32_t row = 0; row < in->rows_count; row++) {
        ArrayView array = {0};
        bool holds = true;
        if (!vector_is_null(arrays, row))
            array_view(strview_str(&vector_at(arrays, StrView, row)), &array);
        for (uint32_t i = 0; holds && i < array.count; i++) {
            Datum value = array_get(&array, i);
            TRY(run_on_element(worker, eval, &value, &element, &passed));
            holds = eval_bool_at(passed, 0) != 0;
        }
        vector_flat(&eval->result, uint8_t)[row] = holds;
    }
done:
    return st;
}

static Status run_unless_failing(Worker *worker, Eval *eval, const Batch *in, const Vector **out)
{
    Status st = eval_run(worker, eval->args[0], in, out);

    if (!eval_is_own_error(st))
        return st;
    error_clear(worker->ctx);
    eval_result_const(worker, eval, NULL);
    *out = &eval->result;
    return OK;
}

Status eval_init_func(Worker *worker, Eval *eval)
{
    const FuncInfo *info = eval->expr->func.info;

    if (expr_is_with_operand(eval->expr) || expr_is_operand(eval->expr)) {
        eval->fn = eval->args_count ? run_with_operand : run_operand;
        return OK;
    }
    if (expr_is_each_element(eval->expr)) {
        eval->fn = run_each_element;
        return OK;
    }
    if (expr_is_map_elements(eval->expr)) {
        eval->fn = run_map_elements;
        return OK;
    }
    if (expr_is_unless_failing(eval->expr)) {
        eval->fn = run_unless_failing;
        return OK;
    }
    if (info->kernel == NULL)
        return error_raise(worker->ctx, E_FEATURE_NOT_SUPPORTED,
                           "set-valued function called in context that cannot accept a set");
    eval->call = (FuncCall){
        .func = info,
        .args_count = eval->args_count,
        .result_type = eval->expr->type,
        .io = worker->query->env->io,
        .session = worker->query->env->session,
        .state_scope = worker->scope,
    };
    eval->foldable = info->volatility != VOLATILE;
    eval->by_dictionary = info->strict && info->volatility == IMMUTABLE &&
                          (is_predicate(eval->expr) || (!info->is_routine && !info->runs_model &&
                                                        query_has_fast_paths(worker->query)));
    eval->fn = run_func;
    for (uint32_t i = 0; i < eval->args_count && info->reads_narrow; i++)
        eval_may_narrow(eval->args[i]);
    return OK;
}

static Status run_cast(Worker *worker, Eval *eval, const Batch *in, const Vector **out)
{
    Status st = OK;

    TRY(eval_run_argument(worker, eval->args[0], in, &eval->vectors[0]));
    TRY(ctx_check_cancel(worker->ctx));
    uint32_t rows = eval->vectors[0]->form == VECTOR_CONST ? 1 : in->rows_count;
    TRY(cast_vector(worker->ctx, worker->batch, eval->vectors[0], rows, eval->expr->type,
                    eval->expr->cast.explicit_cast, worker->query->env->io, &eval->result));
    *out = &eval->result;
done:
    return st;
}

// --- compiling ----------------------------------------------------------------------------------

static Status init_kind(Worker *worker, Eval *eval, const Visible *visible)
{
    switch (eval->expr->kind) {
    case EXPR_CONST: init_const(worker, eval, &eval->expr->constant); return OK;
    case EXPR_COLUMN: return init_column(worker, eval);
    case EXPR_PARAM: return init_param(worker, eval);
    case EXPR_FUNC: return eval_init_func(worker, eval);
    case EXPR_CAST: eval->fn = run_cast; return OK;
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_NOT:
    case EXPR_IS_NULL:
    case EXPR_IS_BOOL: return eval_init_bool(worker, eval);
    case EXPR_CASE:
    case EXPR_COALESCE: return eval_init_condition(worker, eval);
    case EXPR_DISTINCT:
    case EXPR_NULLIF:
    case EXPR_GREATEST:
    case EXPR_LEAST:
    case EXPR_IN: return eval_init_compare(worker, eval);
    case EXPR_ANY: return eval_init_any(worker, eval);
    case EXPR_ARRAY:
    case EXPR_SUBSCRIPT: return eval_init_array(worker, eval);
    case EXPR_SUBQUERY: return eval_init_subquery(worker, eval, visible);
    case EXPR_AGG:
    case EXPR_WINDOW: break;
    }
    return error_raise(worker->ctx, E_INTERNAL, "expression of kind %d cannot be evaluated",
                       (int)eval->expr->kind);
}

static Status run_for_one_row(Worker *worker, Eval *eval, const Batch *in, const Vector **out)
{
    Status st = OK;
    Batch first = {MIN(in->rows_count, 1), in->columns_count, in->columns};

    TRY(eval_run(worker, eval->special, &first, out));
    if (in->rows_count > 1 && (*out)->form == VECTOR_FLAT) {
        eval->result = **out;
        eval->result.form = VECTOR_CONST;
        *out = &eval->result;
    }
done:
    return st;
}

/* A choice gives a value for each row, so all that is computed from it would be too. One among
   settings, such as nullif(current_setting('app.user'), ''), becomes a constant vector. */
static Eval *keep_constant(Worker *worker, Eval *eval)
{
    ExprKind kind = eval->expr->kind;

    if ((kind != EXPR_CASE && kind != EXPR_COALESCE && kind != EXPR_NULLIF) ||
        !expr_is_invariant(eval->expr))
        return eval;
    Eval *outer = scope_new(worker->scope, Eval);
    *outer =
        (Eval){.fn = run_for_one_row, .expr = eval->expr, .result = eval->result, .special = eval};
    return outer;
}

Status eval_compile(Worker *worker, const Expr *expr, const Visible *visible, Eval **out)
{
    Status st = OK;
    Eval *eval = scope_new(worker->scope, Eval);

    eval->expr = expr;
    eval->args_count = expr->args_count;
    if (expr->args_count) {
        eval->args = scope_new_array(worker->scope, Eval *, expr->args_count);
        eval->vectors = scope_new_array(worker->scope, const Vector *, expr->args_count);
    }
    for (uint32_t i = 0; i < expr->args_count; i++) {
        if (i % BATCH_ROWS_MAX == BATCH_ROWS_MAX - 1)
            TRY(ctx_check_cancel(worker->ctx));
        TRY(eval_compile(worker, expr->args[i], visible, &eval->args[i]));
    }
    TRY(init_kind(worker, eval, visible));
    *out = keep_constant(worker, eval);
done:
    return st;
}

Status eval_compile_list(Worker *worker, const ExprList *list, const Visible *visible, Eval ***out)
{
    Status st = OK;
    Eval **evals = scope_new_array(worker->scope, Eval *, list->count + 1);

    for (uint32_t i = 0; i < list->count; i++)
        TRY(eval_compile(worker, list->data[i], visible, &evals[i]));
    *out = evals;
done:
    return st;
}

Status eval_coerce(Worker *worker, const Eval *eval, uint32_t rows, const Vector **v)
{
    const Vector *from = *v;
    SqlType to = eval->expr->type;

    if (from->phys == eval->result.phys &&
        (to.oid != OID_NUMERIC || from->phys == PHYS_NUMERIC || from->type.typmod == to.typmod))
        return OK;
    Vector *cast = scope_new(worker->batch, Vector);
    *v = cast;
    return cast_vector(worker->ctx, worker->batch, from, from->form == VECTOR_CONST ? 1 : rows, to,
                       false, worker->query->env->io, cast);
}

Status eval_datum(Worker *worker, Eval *eval, Datum *out)
{
    Status st = OK;
    Batch one = {.rows_count = 1};
    const Vector *v;

    TRY(eval_run(worker, eval, &one, &v));
    *out = datum_from_vector(v, 0);
done:
    return st;
}

uint32_t eval_select_true(const Vector *v, uint32_t rows, uint32_t *out)
{
    const uint8_t *values = v->values;
    uint32_t count = 0;

    if (v->form == VECTOR_CONST) {
        if (eval_bool_at(v, 0) != 1)
            return 0;
        for (uint32_t row = 0; row < rows; row++)
            out[row] = row;
        return rows;
    }
    if (v->form == VECTOR_FLAT)
        return select_bytes(values, v->validity, rows, out);
    if (v->validity == NULL)
        return select_indexed_bytes(values, v->indexes, rows, out);
    for (uint32_t row = 0; row < rows; row++) {
        out[count] = row;
        count += eval_bool_at(v, row) == 1;
    }
    return count;
}
