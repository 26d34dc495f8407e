// SPDX-License-Identifier: Apache-2.0
//
// CASE and COALESCE: each branch is evaluated on the rows that take it, no others, so that a WHEN
// protects its THEN. The branches' values are scattered into one flat result.
#include "exec/eval/eval.h"

/* The rows still looking for their branch. */
typedef struct Remaining {
    const Batch *in;
    Batch batch;        /* the rows that remain */
    const uint32_t *at; /* their numbers in `in`; NULL: all */
    uint32_t *spare[2]; /* for the next split */
    uint32_t *taken, *all;
} Remaining;

static void remaining_init(Worker *worker, Eval *eval, const Batch *in, Remaining *out)
{
    uint32_t *indexes[4];

    eval_indexes(worker, eval, in->rows_count, ARRAY_COUNT(indexes), indexes);
    *out = (Remaining){.in = in,
                       .batch = *in,
                       .spare = {indexes[0], indexes[1]},
                       .taken = indexes[2],
                       .all = indexes[3]};
}

/* Keeps rows[0..count) of the remaining ones, given by their numbers in `in`. */
static void remaining_keep(Worker *worker, Remaining *r, uint32_t *rows, uint32_t count)
{
    if (count == r->batch.rows_count)
        return;
    r->at = rows;
    batch_slice(&r->batch, worker->batch, r->in, rows, count);
    r->batch.rows_count = count;
}

static Status take_branch(Worker *worker, Eval *eval, Eval *branch, const Batch *in,
                          const uint32_t *at)
{
    Status st = OK;
    const Vector *v;

    if (in->rows_count == 0)
        goto done;
    TRY(eval_run(worker, branch, in, &v));
    TRY(eval_coerce(worker, eval, in->rows_count, &v));
    eval_scatter(worker, eval, v, at, in->rows_count);
done:
    return st;
}

static const uint32_t *identity(uint32_t *out, uint32_t rows)
{
    for (uint32_t row = 0; row < rows; row++)
        out[row] = row;
    return out;
}

/* WHEN `v` THEN: splits the remaining rows; those taken are evaluated and scattered. */
static Status run_when(Worker *worker, Eval *eval, Remaining *r, const Vector *v, Eval *branch)
{
    Status st = OK;
    uint32_t *taken = r->taken, *left = r->spare[0];
    uint32_t taken_count = 0, left_count = 0;
    Batch slice;

    for (uint32_t i = 0; i < r->batch.rows_count; i++) {
        uint32_t row = r->at ? r->at[i] : i;
        bool holds = eval_bool_at(v, i) == 1;
        taken[taken_count] = left[left_count] = row;
        taken_count += holds;
        left_count += !holds;
    }
    if (taken_count == 0)
        goto done;
    if (taken_count == r->in->rows_count)
        slice = *r->in;
    else
        batch_slice(&slice, worker->batch, r->in, taken, taken_count);
    TRY(take_branch(worker, eval, branch, &slice, taken));
    r->spare[0] = r->spare[1];
    r->spare[1] = left;
    remaining_keep(worker, r, left, left_count);
done:
    return st;
}

static Status run_case(Worker *worker, Eval *eval, const Batch *in, const Vector **out)
{
    Status st = OK;
    uint32_t last = eval->args_count - 1;
    Remaining r;
    const Vector *v;

    remaining_init(worker, eval, in, &r);
    eval_result_flat(worker, eval, in->rows_count);
    for (uint32_t i = 0; i + 1 < eval->args_count && r.batch.rows_count; i += 2) {
        TRY(eval_run(worker, eval->args[i], &r.batch, &v));
        TRY(run_when(worker, eval, &r, v, eval->args[i + 1]));
    }
    if (r.at == NULL)
        r.at = identity(r.all, r.batch.rows_count);
    TRY(take_branch(worker, eval, eval->args[last], &r.batch, r.at));
    *out = &eval->result;
done:
    return st;
}

static void fill_constant(Eval *eval, const Vector *constant, uint32_t rows)
{
    size_t filled = phys_size[eval->result.phys], bytes = filled * rows;
    char *values = eval->values;

    if (vector_is_null(constant, 0)) {
        memset(values, 0, bytes);
        return;
    }
    memcpy(values, constant->values, filled);
    for (; filled < bytes; filled *= 2)
        memcpy(values + filled, values, MIN(filled, bytes - filled));
}

/* One WHEN and a constant ELSE, as in conditional sums: only the rows that pass are visited. */
static Status run_single_when(Worker *worker, Eval *eval, const Batch *in, const Vector **out)
{
    Status st = OK;
    uint32_t rows = in->rows_count;
    const Vector *v;
    Remaining r;
    Batch slice;

    if (rows <= 1)
        return run_case(worker, eval, in, out);
    remaining_init(worker, eval, in, &r);
    eval_result_flat(worker, eval, rows);
    TRY(eval_run(worker, eval->args[0], in, &v));
    uint32_t count = eval_select_true(v, rows, r.taken);
    TRY(eval_run(worker, eval->args[2], in, &v));
    TRY(eval_coerce(worker, eval, rows, &v));
    fill_constant(eval, v, rows);
    if (vector_is_null(v, 0)) {
        uint64_t *validity = eval_result_validity(worker, eval, rows);
        memset(validity, 0, bitmap_words(rows) * sizeof *validity);
        for (uint32_t i = 0; i < count; i++)
            bitmap_set(validity, r.taken[i]);
    }
    batch_slice(&slice, worker->batch, in, r.taken, count);
    TRY(take_branch(worker, eval, eval->args[1], &slice, r.taken));
    *out = &eval->result;
done:
    return st;
}

static Status run_coalesce(Worker *worker, Eval *eval, const Batch *in, const Vector **out)
{
    Status st = OK;
    Remaining r;
    const Vector *v;

    remaining_init(worker, eval, in, &r);
    eval_result_flat(worker, eval, in->rows_count);
    for (uint32_t i = 0; i < eval->args_count && r.batch.rows_count; i++) {
        TRY(eval_run(worker, eval->args[i], &r.batch, &v));
        TRY(eval_coerce(worker, eval, r.batch.rows_count, &v));
        if (v->validity == NULL && r.at == NULL && v->form == VECTOR_FLAT) {
            *out = v;
            goto done;
        }
        const uint32_t *at = r.at ? r.at : identity(r.all, r.batch.rows_count);
        eval_scatter(worker, eval, v, at, r.batch.rows_count);
        uint32_t *left = r.spare[i & 1], count = 0;
        for (uint32_t row = 0; v->validity && row < r.batch.rows_count; row++) {
            if (vector_is_null(v, row))
                left[count++] = at[row];
        }
        if (count == 0)
            break;
        for (uint32_t row = 0; row < count; row++)
            bitmap_set(eval->validity, left[row]);
        remaining_keep(worker, &r, left, count);
        if (i + 1 == eval->args_count) {
            for (uint32_t row = 0; row < count; row++)
                bitmap_clear(eval->validity, left[row]);
        }
    }
    *out = &eval->result;
done:
    return st;
}

Status eval_init_condition(Worker *worker UNUSED, Eval *eval)
{
    eval->result.phys = (uint8_t)type_phys(eval->expr->type);
    eval->fn = eval->expr->kind == EXPR_CASE ? run_case : run_coalesce;
    if (eval->fn == run_case && eval->expr->args_count == 3 &&
        eval->expr->args[2]->kind == EXPR_CONST)
        eval->fn = run_single_when;
    return OK;
}
