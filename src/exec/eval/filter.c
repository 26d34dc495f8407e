// SPDX-License-Identifier: Apache-2.0
//
// A conjunction as a filter: each conjunct is evaluated on the rows that the earlier ones left; or,
// as long as these are many and it only compares numbers, on all rows, which is faster than to pick
// some. Their order adapts: now and then they are sorted by what a row costs over what share it
// drops, as measured so far. If one of them can fail (division, casts) the written order stays:
// users protect one condition by the one before it. Cheap ones are still tried before a routine or
// a correlated subquery, until one of them fails there.
#include "exec/eval/eval.h"

#include "base/scratch.h"
#include "base/select.h"
#include "base/vectorize.h"
#include "exec/eval/own_error.h"
#include "exec/fast_paths.h"
#include "os/clock.h"

#define REORDER_BATCHES 64
/* After the first of these one batch of so many is measured. */
#define MEASURE_BATCHES 8
#define MEASURE_ROWS    64
/* All rows are looked at while more than one of so many is left. */
#define DENSE_SHARE     8
#define COSTLY_MIN      50 /* the declared cost of a routine */

typedef struct Conjunct {
    Eval *eval;
    bool dense; /* a comparison of numbers */
    uint64_t rows_in, rows_out;
    uint64_t ns, rows; /* measured, of the rows it was evaluated on */
} Conjunct;

struct Filter {
    uint32_t count;
    uint32_t batches;
    bool adaptive; /* no conjunct can raise an error */
    Conjunct *conjuncts;
    Conjunct *written;  /* NULL unless `conjuncts` has another order, on trial */
    uint32_t tried_end; /* in that order, the first costly one */
    uint32_t *select[2];
    uint8_t *passed; /* by row: all conjuncts so far are true */
};

static bool is_plain_number(const Expr *expr)
{
    PhysType phys = type_phys(expr->type);

    return (expr->kind == EXPR_COLUMN || expr->kind == EXPR_CONST || expr->kind == EXPR_PARAM) &&
           phys != PHYS_STRING && phys != PHYS_NUMERIC && phys != PHYS_INT128;
}

static bool compares_numbers(const Expr *expr)
{
    return expr->kind == EXPR_FUNC && expr->func.op && expr->func.op->result == OID_BOOL &&
           expr->args_count == 2 && is_plain_number(expr->args[0]) &&
           is_plain_number(expr->args[1]);
}

static bool find_costly(void *found, Expr *expr)
{
    *(bool *)found |= (expr->kind == EXPR_SUBQUERY && expr->subquery.outer_count) ||
                      (expr->kind == EXPR_FUNC && expr->func.info->is_routine &&
                       expr->func.info->cost >= COSTLY_MIN);
    return true;
}

static bool find_routine(void *found, Expr *expr)
{
    *(bool *)found |= expr->kind == EXPR_FUNC && expr->func.info->is_routine;
    return find_costly(found, expr);
}

static bool has(const Conjunct *c, bool (*find)(void *found, Expr *expr))
{
    bool found = false;

    expr_walk((Expr *)c->eval->expr, find, &found);
    return found;
}

/* Routines stay behind, since they could reveal a row that an earlier condition hides. */
static void try_cheap_first(Scope *scope, Filter *filter)
{
    Conjunct *all = filter->conjuncts;
    uint32_t first = 0;

    while (first + 1 < filter->count && !has(&all[first], find_costly))
        first++;
    for (uint32_t i = first; first + 1 < filter->count && i < filter->count; i++) {
        if (expr_is_volatile(all[i].eval->expr))
            return;
    }
    for (uint32_t i = first + 1; i < filter->count; i++) {
        Conjunct moved = all[i];
        if (has(&moved, find_routine))
            continue;
        if (filter->written == NULL)
            filter->written = memcpy(scope_new_array(scope, Conjunct, filter->count), all,
                                     filter->count * sizeof *all);
        memmove(all + first + 1, all + first, (i - first) * sizeof *all);
        all[first++] = moved;
    }
    filter->tried_end = first;
}

Status filter_new(Worker *worker, Expr *const *conjuncts, uint32_t count, const Visible *visible,
                  Filter **out)
{
    Status st = OK;
    Filter *filter = scope_new(worker->scope, Filter);

    ASSERT(count > 0);
    filter->count = count;
    filter->conjuncts = scope_new_array(worker->scope, Conjunct, count);
    filter->adaptive = count > 1;
    for (uint32_t i = 0; i < count; i++) {
        TRY(eval_compile(worker, conjuncts[i], visible, &filter->conjuncts[i].eval));
        filter->adaptive &= !expr_can_fail(conjuncts[i]);
        filter->conjuncts[i].dense = compares_numbers(conjuncts[i]);
    }
    if (!filter->adaptive && query_has_fast_paths(worker->query))
        try_cheap_first(worker->scope, filter);
    *out = filter;
done:
    return st;
}

/* Nanoseconds a row over the share of rows dropped: the smaller, the earlier. */
static double conjunct_rank(const Conjunct *c)
{
    if (c->rows_in < 256)
        return 0;
    double dropped = (double)(c->rows_in - c->rows_out) / (double)c->rows_in;
    return ((double)c->ns + 1) / (double)c->rows / (dropped + 0.001);
}

static void reorder(Filter *filter)
{
    for (uint32_t i = 1; i < filter->count; i++) {
        Conjunct moved = filter->conjuncts[i];
        double rank = conjunct_rank(&moved);
        uint32_t at = i;
        for (; at > 0 && conjunct_rank(&filter->conjuncts[at - 1]) > rank; at--)
            filter->conjuncts[at] = filter->conjuncts[at - 1];
        filter->conjuncts[at] = moved;
    }
}

static uint32_t *filter_indexes(Worker *worker, Filter *filter, uint32_t which, uint32_t rows)
{
    if (rows <= 64)
        return scope_new_array(worker->batch, uint32_t, rows + 1);
    if (filter->select[which] == NULL)
        filter->select[which] = scope_new_scratch(worker->scope, uint32_t, BATCH_ROWS_MAX + 1);
    return filter->select[which];
}

static Status run_conjunct(Worker *worker, Conjunct *c, bool measured, const Batch *in,
                           const Vector **out)
{
    Status st = OK;
    int64_t begin = measured ? clock_mono_ns() : 0;

    TRY(eval_run(worker, c->eval, in, out));
    if (measured) {
        c->ns += (uint64_t)(clock_mono_ns() - begin);
        c->rows += in->rows_count;
    }
done:
    return st;
}

/* Clears the bytes of the rows for which `v` is not true. Returns how many are left. */
VECTORIZED static uint32_t pass_rows(uint8_t *passed, Vector v, uint32_t rows)
{
    const uint8_t *values = v.values;
    uint16_t count = 0;

    if (v.form != VECTOR_FLAT) {
        for (uint32_t row = 0; row < rows; row++)
            count += passed[row] &= eval_bool_at(&v, row) == 1;
        return count;
    }
    for (uint32_t first = 0; v.validity && first < rows; first += 64) {
        for (uint64_t nulls = ~v.validity[first / 64]; nulls; nulls &= nulls - 1)
            passed[first + (uint32_t)__builtin_ctzll(nulls)] = 0;
    }
    for (uint32_t row = 0; row < rows; row++)
        count += passed[row] &= values[row];
    return count;
}

/* Evaluates the first conjuncts on all rows, as long as that is quick: how many, and how many rows
   are left. */
static Status run_dense(Worker *worker, Filter *filter, bool measured, const Batch *in,
                        uint32_t *evaluated, uint32_t *left)
{
    Status st = OK;
    uint32_t rows = in->rows_count, i = 0;
    const Vector *v;

    *left = rows;
    if (filter->passed == NULL)
        filter->passed = scope_alloc(worker->scope, BATCH_ROWS_MAX);
    memset(filter->passed, 1, rows);
    for (; i < filter->count && filter->conjuncts[i].dense && *left > rows / DENSE_SHARE; i++) {
        Conjunct *c = &filter->conjuncts[i];
        TRY(run_conjunct(worker, c, measured, in, &v));
        uint32_t count = pass_rows(filter->passed, *v, rows);
        c->rows_in += measured ? *left : 0;
        c->rows_out += measured ? count : 0;
        *left = count;
    }
    *evaluated = i;
done:
    return st;
}

static bool is_measured(Filter *filter)
{
    filter->batches++;
    return filter->batches <= REORDER_BATCHES || filter->batches % MEASURE_BATCHES == 0;
}

Status filter_run(Worker *worker, Filter *filter, const Batch *in, Batch *out,
                  const uint32_t **selected)
{
    Status st = OK;
    const Batch input = *in; /* `out` may be `in` */
    const uint32_t *kept = NULL;
    uint32_t which = 0, i = 0, count;
    bool adaptive = filter->adaptive && input.rows_count > MEASURE_ROWS;
    bool measured = adaptive && is_measured(filter);

    *out = input;
    if (measured && filter->batches % REORDER_BATCHES == 0)
        reorder(filter);
    if (adaptive && filter->conjuncts[0].dense) {
        TRY(run_dense(worker, filter, measured, &input, &i, &count));
        if (count < input.rows_count) {
            uint32_t *now = filter_indexes(worker, filter, which, input.rows_count);
            kept = now;
            which ^= 1;
            select_bytes(filter->passed, NULL, input.rows_count, now);
            batch_slice(out, worker->batch, &input, kept, count);
        }
    }
    for (; i < filter->count && out->rows_count; i++) {
        Conjunct *c = &filter->conjuncts[i];
        uint32_t rows = out->rows_count;
        const Vector *v;
        st = run_conjunct(worker, c, measured, out, &v);
        if (st != OK && filter->written && i < filter->tried_end && eval_is_own_error(st)) {
            error_clear(worker->ctx);
            filter->conjuncts = filter->written;
            filter->written = NULL;
            return filter_run(worker, filter, &input, out, selected);
        }
        TRY(st);
        uint32_t *now = filter_indexes(worker, filter, which, rows);
        count = eval_select_true(v, rows, now);
        c->rows_in += measured ? rows : 0;
        c->rows_out += measured ? count : 0;
        if (count == rows)
            continue;
        for (uint32_t row = 0; kept && row < count; row++)
            now[row] = kept[now[row]];
        kept = now;
        which ^= 1;
        batch_slice(out, worker->batch, &input, kept, count);
    }
    if (selected)
        *selected = kept;
done:
    return st;
}
