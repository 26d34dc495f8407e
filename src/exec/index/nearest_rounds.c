// SPDX-License-Identifier: Apache-2.0
//
// A sort by distance whose reader may want any number of rows, as row locks and joins
// do. Each round sorts the candidates of a sweep for more rows than the one before, and skips those
// that were given already. A round ends between two distances, so the order of ties does not
// matter. See nearest.h.
#include "exec/demand/pace.h"
#include "exec/demand/presorted.h"
#include "exec/index/nearest.h"
#include "exec/limit.h"

#define GROWTH         4
#define SPARE_ROWS     4
/* For a reader that does not tell how many it wants. */
#define GUESSED_ROWS   12
#define ROUND_ROWS_MAX 4096u
#define ALL_ROWS       UINT64_MAX

typedef struct Rounds {
    Source source;
    const Plan *sort;
    const Stage *to;
    Query *base; /* it hides what the statement writes between the rounds */
    SortKeys distance;
    StrBuf last, key;
    uint64_t given;
    bool is_done;
    /* Of the present round. */
    Scope *scope;
    Puller input; /* without a producer between rounds */
    uint64_t wanted, read;
} Rounds;

static Plan *copy_with_count(Scope *scope, const Plan *plan, Expr *count)
{
    Plan *copy = scope_new(scope, Plan);
    const NearestPlan *search = plan->kind == PLAN_SCAN ? scan_sweep(&plan->scan) : NULL;

    *copy = *plan;
    if (plan->kind == PLAN_SORT && nearest_limit_is_of_rounds(plan->sort.limit))
        copy->sort.limit = NULL;
    if (search && nearest_limit_is_of_rounds(search->count))
        copy->scan.terms = nearest_terms_with_count(scope, plan->scan.terms, count);
    for (int i = 0; i < 2 && plan->children[i]; i++) {
        /* The rounds below another LIMIT are its own. */
        if (plan->children[i]->kind != PLAN_LIMIT)
            copy->children[i] = copy_with_count(scope, plan->children[i], count);
    }
    return copy;
}

static Status begin_round(Worker *worker, Rounds *self)
{
    uint32_t asked = limit_batch_rows(worker, self->to, 0, ROUND_ROWS_MAX);
    uint64_t wanted =
        GROWTH * self->given + (asked < ROUND_ROWS_MAX ? asked : GUESSED_ROWS) + SPARE_ROWS;
    Datum count = {
        .type = sql_type(OID_INT8), .is_null = wanted > ROUND_ROWS_MAX, .int64 = (int64_t)wanted};

    scope_reset(self->scope);
    self->wanted = count.is_null ? ALL_ROWS : wanted;
    self->read = 0;
    Plan *sort = copy_with_count(self->scope, self->sort, expr_const(self->scope, &count));
    sort->node_id = UINT32_MAX; /* its rows are counted when they are given */
    row_store_init(&self->input.rows, scope_open(self->scope, "sorted rows"),
                   plan_column_types(self->scope, sort), sort->columns_count);
    return producer_new_part(self->base, self->scope, sort, row_store_sink(&self->input.rows),
                             &self->input.input);
}

/* How many of the rows belong to the round: the wanted ones, and the ties of the last of these. */
static Status count_own_rows(Worker *worker, Rounds *self, const Batch *rows, uint32_t *out)
{
    Status st = OK;
    uint64_t missing = self->wanted - MIN(self->read, self->wanted);

    *out = (uint32_t)MIN(missing, rows->rows_count);
    if (missing > rows->rows_count)
        return OK;
    TRY(sort_keys_evaluate(worker, &self->distance, rows));
    if (missing)
        sort_keys_encode(&self->distance, *out - 1, &self->last);
    while (*out < rows->rows_count &&
           str_equal(sort_keys_encode(&self->distance, *out, &self->key), strbuf_str(&self->last)))
        ++*out;
done:
    return st;
}

static Status read_batch(Worker *worker, Rounds *self, Batch *out)
{
    Status st = OK;
    uint32_t own = 0;
    Batch rows;

    TRY(puller_next(&self->input, worker->batch, BATCH_ROWS_MAX, BATCH_ROWS_MAX, &rows));
    if (rows.rows_count)
        TRY(count_own_rows(worker, self, &rows, &own));
    uint32_t skipped = (uint32_t)MIN(self->given - MIN(self->read, self->given), own);
    if (own > skipped)
        batch_range(out, worker->batch, &rows, skipped, own - skipped);
    self->read += own;
    self->given += own - skipped;
    if (own == 0 || own < rows.rows_count) {
        self->is_done = self->read < self->wanted;
        self->input = (Puller){0};
    }
done:
    return st;
}

static Status rounds_begin(Worker *worker, Source *source, uint32_t morsel UNUSED,
                           void **state UNUSED)
{
    Rounds *self = (Rounds *)source;

    return sort_keys_compile(worker, self->sort->children[0], &self->distance);
}

static Status rounds_next(Worker *worker, Source *source, void *state UNUSED, Batch *out)
{
    Status st = OK;
    Rounds *self = (Rounds *)source;

    for (out->rows_count = 0; out->rows_count == 0 && !self->is_done;) {
        scope_reset(worker->batch);
        if (self->input.input == NULL)
            TRY(begin_round(worker, self));
        TRY(read_batch(worker, self, out));
    }
done:
    return st;
}

Status build_nearest_rounds(Query *query, const Plan *sort, Stage *to)
{
    static const SourceOps ops = {.name = "nearest rounds",
                                  .prepare = source_one_morsel,
                                  .begin = rounds_begin,
                                  .next = rounds_next};
    Rounds *self = scope_new(query->scope, Rounds);
    const ExecEnv *env = env_without_later_writes(query->scope, query->env);

    *self = (Rounds){.source.ops = &ops,
                     .sort = sort,
                     .to = to,
                     .base = query_new_part(query, query->scope, env),
                     .distance = {.keys = sort->sort.keys, .count = 1},
                     .scope = scope_open(query->scope, "round")};
    strbuf_init_in(&self->last, query->scope);
    strbuf_init_in(&self->key, query->scope);
    query->reads_tables = true;
    pipeline_add(query, &self->source, to);
    return OK;
}
