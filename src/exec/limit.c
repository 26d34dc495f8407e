// SPDX-License-Identifier: Apache-2.0
//
// LIMIT and OFFSET, also WITH TIES: a sequential stage that counts rows and stops the pipeline when
// it has enough.
#include "exec/limit.h"

#include "exec/eval/eval.h"
#include "exec/gate.h"

#include "exec/builders.h"
#include "exec/demand/producer.h"
#include "exec/project.h"
#include "types/compare.h"

typedef struct LimitStage {
    Stage stage;
    const Plan *plan;
    int64_t limit; /* -1: none */
    int64_t offset;
    uint64_t seen; /* rows that came in */
    bool is_done;
    Eval **keys; /* WITH TIES */
    Datum *last; /* of the last row within the limit */
    Scope *last_scope;
    Step *prepare;
    Step **behind_input; /* the link that follows the steps of the input */
} LimitStage;

Status eval_count(Query *query, const Expr *expr, bool is_offset, int64_t *out)
{
    Status st = OK;
    Eval *eval;
    Datum datum;

    *out = -1;
    if (expr == NULL)
        goto done;
    TRY(eval_compile(query->caller, expr, NULL, &eval));
    TRY(eval_datum(query->caller, eval, &datum));
    if (datum.is_null)
        goto done;
    switch (type_phys(datum.type)) {
    case PHYS_INT16: *out = datum.int16; break;
    case PHYS_INT32: *out = datum.int32; break;
    case PHYS_INT64: *out = datum.int64; break;
    default: FAIL(query->ctx, E_INTERNAL, "LIMIT is not a bigint");
    }
    if (*out < 0 && is_offset)
        FAIL(query->ctx, E_INVALID_ROW_COUNT_IN_OFFSET, "OFFSET must not be negative");
    if (*out < 0)
        FAIL(query->ctx, E_INVALID_ROW_COUNT_IN_LIMIT, "LIMIT must not be negative");
done:
    return st;
}

static Status limit_prepare(Query *query, void *arg)
{
    Status st = OK;
    LimitStage *self = arg;
    const Plan *plan = self->plan;
    Visible visible = visible_of(plan->children[0]);

    TRY(eval_count(query, plan->limit.offset, true, &self->offset));
    TRY(eval_count(query, plan->limit.limit, false, &self->limit));
    self->offset = MAX(self->offset, 0);
    if (self->limit == 0) /* the input is not evaluated at all */
        self->prepare->next = *self->behind_input;
    if (!plan->limit.with_ties)
        goto done;
    self->keys = scope_new_array(query->scope, Eval *, plan->limit.keys_count + 1);
    self->last = scope_new_array(query->scope, Datum, plan->limit.keys_count + 1);
    self->last_scope = scope_open(query->scope, "ties");
    for (uint32_t i = 0; i < plan->limit.keys_count; i++)
        TRY(eval_compile(query->caller, plan->limit.keys[i].expr, &visible, &self->keys[i]));
done:
    return st;
}

static Status remember_last(Worker *worker, LimitStage *self, const Batch *in, uint32_t row)
{
    Status st = OK;
    const Vector *v;

    scope_reset(self->last_scope);
    for (uint32_t i = 0; i < self->plan->limit.keys_count; i++) {
        TRY(eval_run(worker, self->keys[i], in, &v));
        Datum datum = datum_from_vector(v, row);
        self->last[i] = datum_copy(self->last_scope, &datum);
    }
done:
    return st;
}

/* How many rows from `first` on equal the last one within the limit. */
static Status count_ties(Worker *worker, LimitStage *self, const Batch *in, uint32_t first,
                         uint32_t *out)
{
    Status st = OK;
    uint32_t ties = in->rows_count - first;
    const Vector *v;

    for (uint32_t i = 0; i < self->plan->limit.keys_count; i++) {
        TRY(eval_run(worker, self->keys[i], in, &v));
        uint32_t equal = 0;
        for (; equal < ties; equal++) {
            Datum datum = datum_from_vector(v, first + equal);
            if (!datum_equal(&datum, &self->last[i]))
                break;
        }
        ties = equal;
    }
    *out = ties;
done:
    return st;
}

/* Passes the rows of the first `limit` groups. `seen` counts groups. */
static Status push_groups(Worker *worker, LimitStage *self, const Batch *in)
{
    Status st = OK;
    uint32_t end = 0, ties = 0;
    Batch out;

    while (end < in->rows_count && !self->is_done) {
        if (self->seen)
            TRY(count_ties(worker, self, in, end, &ties));
        end += ties;
        if (end == in->rows_count)
            break;
        if (self->seen++ == (uint64_t)self->limit)
            self->is_done = true;
        else
            TRY(remember_last(worker, self, in, end++));
    }
    batch_range(&out, worker->batch, in, 0, end);
    TRY(stage_emit(worker, &self->stage, &out));
done:
    return st;
}

static Status push_rows(Worker *worker, Stage *stage, const Batch *in)
{
    Status st = OK;
    LimitStage *self = (LimitStage *)stage;
    uint64_t begin = self->seen, end = begin + in->rows_count;
    uint64_t low = (uint64_t)self->offset;
    uint64_t high = self->limit < 0 ? UINT64_MAX : low + (uint64_t)self->limit;
    bool ties = self->plan->limit.with_ties && self->limit > 0;
    Batch out;

    if (ties && self->plan->limit.counts_groups)
        return push_groups(worker, self, in);
    self->seen = end;
    if (!ties && high <= begin) {
        self->is_done = true;
        goto done;
    }
    uint64_t from = MAX(low, begin), to = MIN(high, end);
    if (ties && begin < high && high <= end)
        TRY(remember_last(worker, self, in, (uint32_t)(high - 1 - begin)));
    if (ties && end > high) {
        uint32_t more, first = begin > high ? 0 : (uint32_t)(high - begin);
        TRY(count_ties(worker, self, in, first, &more));
        from = MAX(low, begin);
        to = begin + first + more;
        if (to < end)
            self->is_done = true;
    } else if (!ties && end >= high) {
        self->is_done = true;
    }
    if (from >= to)
        goto done;
    if (from == begin && to == end) {
        TRY(stage_push(worker, stage->next, in));
        goto done;
    }
    batch_range(&out, worker->batch, in, (uint32_t)(from - begin), (uint32_t)(to - from));
    TRY(stage_push(worker, stage->next, &out));
done:
    return st;
}

/* The pipeline stops only after the last rows have passed: later stages give up once it has. */
static Status limit_push(Worker *worker, Stage *stage, void *state UNUSED, const Batch *in)
{
    Status st = push_rows(worker, stage, in);

    if (((LimitStage *)stage)->is_done)
        atomic_store_explicit(&worker->pipeline->stop, true, memory_order_relaxed);
    return st;
}

static const StageOps limit_ops = {.name = "limit", .push = limit_push};

bool limit_is_among(const Stage *next)
{
    while (next && next->ops != &limit_ops)
        next = next->next;
    return next != NULL;
}

bool limit_cuts_rows(const Plan *limit)
{
    return limit->limit.limit && limit->limit.limit->kind != EXPR_CASE;
}

bool limit_cuts_among(const Stage *next)
{
    while (next && !(next->ops == &limit_ops && limit_cuts_rows(((const LimitStage *)next)->plan)))
        next = next->next;
    return next != NULL;
}

/* The first LIMIT from `next` on, except those that pass every row, as an open gate does. */
static const LimitStage *find_limit(const Stage *next)
{
    for (; next; next = next->next) {
        const LimitStage *self = (const LimitStage *)next;

        if (next->ops == &limit_ops && (self->limit >= 0 || self->offset > 0))
            return self;
    }
    return NULL;
}

bool limit_is_zero(const Stage *next)
{
    const LimitStage *self = find_limit(next);

    return self && self->limit == 0;
}

bool limit_is_reached(const Stage *next)
{
    while (next && !(next->ops == &limit_ops && ((const LimitStage *)next)->is_done))
        next = next->next;
    return next != NULL;
}

uint64_t limit_rows_wanted(const Stage *next)
{
    const LimitStage *self = find_limit(next);
    if (self == NULL || self->limit < 0)
        return UINT64_MAX;
    uint64_t high = self->limit ? (uint64_t)self->offset + (uint64_t)self->limit : 0;
    return high > self->seen ? high - self->seen : high > 0 && self->plan->limit.with_ties;
}

uint64_t limit_rows_needed(const Stage *next)
{
    uint64_t rows = UINT64_MAX;

    for (; find_limit(next); next = next->next) {
        if (next->ops == &limit_ops)
            rows = MIN(rows, limit_rows_wanted(next));
        else if (!stage_is_filter_or_projection(next) && next != (Stage *)gate_find((Stage *)next))
            return 1;
    }
    return rows;
}

uint32_t limit_batch_rows(const Worker *worker, const Stage *next, uint64_t read, uint32_t max)
{
    uint64_t asked = worker->query->producer && next ? producer_rows_wanted(next) : 0;

    if (worker != worker->query->caller)
        return max;
    if (asked)
        max = (uint32_t)MIN(MIN(asked, max) + read / 2, max);
    const LimitStage *self = find_limit(next);
    if (self == NULL)
        return max;
    if (self->is_done)
        return 0;
    uint64_t wanted = MIN(limit_rows_wanted(next), max) + self->plan->limit.with_ties;
    return (uint32_t)MIN(MAX(wanted + read / 2, 1), max);
}

uint64_t limit_take_offset(const Stage *next)
{
    if (next == (Stage *)gate_find((Stage *)next))
        next = next->next;
    LimitStage *self = (LimitStage *)next;
    if (next->ops != &limit_ops || self->plan->children[0]->kind != PLAN_SCAN)
        return 0;
    self->seen = (uint64_t)self->offset;
    return self->seen;
}

Status build_limit(Query *query, const Plan *plan, Stage *to)
{
    if (plan->limit.drops_repeats)
        return build_without_repeats(query, plan, to);
    LimitStage *self = scope_new(query->scope, LimitStage);
    bool outer = query->below_limit;

    self->plan = plan;
    Step **link = query->steps_end;
    query_add_step(query, limit_prepare, self);
    self->prepare = *link;
    query->below_limit = true;
    Status st =
        build_plan(query, plan->children[0], stage_init(query, &self->stage, &limit_ops, to, true));
    query->below_limit = outer;
    self->behind_input = query->steps_end;
    return st;
}
