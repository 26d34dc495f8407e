// SPDX-License-Identifier: Apache-2.0
//
// Common table expressions: computed once, and read by any number of references. Most are complete
// before the first reference reads. One is computed as its readers go if a row that nobody reads
// would have an effect, if it may have no end, or if only its first rows may be wanted.
#include "exec/cte.h"

#include "exec/builders.h"
#include "exec/demand/cte_demand.h"
#include "exec/demand/pace.h"
#include "exec/demand/producer.h"
#include "exec/join/invariant.h"
#include "sql/plan/traits.h"

void query_add_cte(Query *query, CteSlot *slot)
{
    slot->next = query->ctes;
    query->ctes = slot;
}

static CteSlot *find_cte(const Query *query, uint32_t id)
{
    for (; query; query = query->parent) {
        for (CteSlot *slot = query->ctes; slot; slot = slot->next) {
            if (slot->id == id)
                return slot;
        }
    }
    return NULL;
}

typedef struct ReaderSearch {
    const Query *query;
    uint32_t id;
    bool may_stop;                    /* the node being visited may be left before its last row */
    bool in_subquery;                 /* it may not run at all */
    bool any_stops;                   /* a reader of any common table expression may stop */
    bool is_read, stops, may_not_run; /* a reader of this one */
    bool has_effects;                 /* a reader of one whose slot has effects */
} ReaderSearch;

static void search_plan(ReaderSearch *search, const Plan *plan);

static bool search_subquery(void *arg, Expr *expr)
{
    ReaderSearch *search = arg;
    bool may_stop = search->may_stop, in_subquery = search->in_subquery;

    if (expr->kind != EXPR_SUBQUERY)
        return true;
    search->may_stop = expr->subquery.kind == SUBQUERY_EXISTS;
    search->in_subquery = true;
    search_plan(search, expr->subquery.plan);
    search->may_stop = may_stop;
    search->in_subquery = in_subquery;
    return true;
}

static void search_expr(void *search, Expr **expr)
{
    expr_walk(*expr, search_subquery, search);
}

static void note_reader(ReaderSearch *search, uint32_t id)
{
    const CteSlot *slot = find_cte(search->query, id);

    search->is_read |= id == search->id;
    search->any_stops |= search->may_stop;
    search->stops |= id == search->id && search->may_stop;
    search->may_not_run |= id == search->id && search->in_subquery;
    search->has_effects |= slot && slot->has_effects;
}

/* The readers of a later definition come first: if one of them stops, so may the definition. */
static void search_plan(ReaderSearch *search, const Plan *plan)
{
    bool outer = search->may_stop;

    if (plan->kind == PLAN_CTE_REF)
        note_reader(search, plan->cte.id);
    plan_each_expr((Plan *)plan, search_expr, search);
    if (plan->kind == PLAN_LIMIT)
        search->may_stop = true;
    else if (plan->kind == PLAN_SORT || plan->kind == PLAN_AGGREGATE || plan->kind == PLAN_MODIFY)
        search->may_stop = false;
    if (plan->children[1])
        search_plan(search, plan->children[1]);
    if (plan->kind == PLAN_CTE)
        search->may_stop = search->any_stops;
    if (plan->children[0])
        search_plan(search, plan->children[0]);
    search->may_stop = outer;
}

bool query_has_cte_for(const Query *query, const Plan *plan)
{
    ReaderSearch search = {0};

    for (const CteSlot *slot = query->ctes; slot && !search.is_read; slot = slot->next) {
        search.id = slot->id;
        if (!slot->is_invariant)
            search_plan(&search, plan);
    }
    return search.is_read;
}

bool query_reads_cte_with_effects(const Query *query, const Plan *plan)
{
    ReaderSearch search = {.query = query};

    search_plan(&search, plan);
    return search.has_effects;
}

uint64_t query_cte_rows(const Query *query, uint32_t id)
{
    const CteSlot *slot = find_cte(query, id);

    return slot ? slot->rows->rows_count : 0;
}

static bool is_computed_on_demand(const Query *query, const Plan *plan, const Stage *to)
{
    const Plan *definition = plan->children[0];
    ReaderSearch search = {
        .query = query, .id = plan->cte.id, .may_stop = pace_may_end_early(query, to)};
    ReaderSearch inside = {.query = query};

    if (exec_plan_modifies(definition))
        return false;
    search_plan(&search, plan->children[1]);
    if ((query->row_by_row || search.may_not_run) && plan_is_volatile(definition))
        return true;
    if (!search.stops)
        return false;
    search_plan(&inside, definition);
    return inside.has_effects || pace_plan_has_effects(definition) ||
           plan_traits(definition).is_recursive;
}

/* For rows without effects, which are computed on demand only if that is likely to be faster. */
static Status build_pure_definition(Query *query, const Plan *plan, const Stage *to, CteSlot *slot)
{
    const Plan *definition = plan->children[0];
    CteDemand demand = cte_demand(query, plan, to);

    if (demand == CTE_DEMAND_ALL) {
        query->reads_tables = true; /* its readers cannot run ahead of this step */
        return build_plan(query, definition, store_stage_new(query, slot->rows));
    }
    Status st =
        producer_new_pure_part(query, definition, row_store_sink(slot->rows), &slot->producer);
    if (demand == CTE_DEMAND_ONE_THREAD)
        query->workers_max = 1;
    return st;
}

Status build_cte(Query *query, const Plan *plan, Stage *to)
{
    Status st = OK;
    const Plan *definition = plan->children[0];
    CteSlot *slot = scope_new(query->scope, CteSlot);
    RowStore *kept;

    slot->id = plan->cte.id;
    slot->rows = scope_new(query->scope, RowStore);
    row_store_init(slot->rows, query->scope, plan_column_types(query->scope, definition),
                   definition->columns_count);
    if (plan->cte.unread) { /* as in PostgreSQL the statement's own changes come first */
        TRY(build_plan(query, plan->children[1], to));
        return build_plan(query, definition, store_stage_new(query, slot->rows));
    }
    TRY(invariant_rows(query, definition, &kept));
    if (kept) {
        slot->rows = kept;
        slot->is_invariant = true;
    } else if (is_computed_on_demand(query, plan, to)) {
        TRY(producer_new_part(query, query->scope, definition, row_store_sink(slot->rows),
                              &slot->producer));
        slot->has_effects = true;
        query->workers_max = 1; /* a subquery in any worker could be a reader */
    } else {
        TRY(build_pure_definition(query, plan, to, slot));
    }
    query_add_cte(query, slot);
    TRY(build_plan(query, plan->children[1], to));
done:
    return st;
}

typedef struct GrowingSource {
    Source source;
    CteSlot *slot;
    const Stage *to;
    StoreReader reader;
} GrowingSource;

static Status growing_begin(Worker *worker UNUSED, Source *source, uint32_t morsel UNUSED,
                            void **state UNUSED)
{
    ((GrowingSource *)source)->reader = (StoreReader){0};
    return OK;
}

/* A reader that was evaluated early may drop an error. The producer has lost rows then, so whoever
   asks it again gets the same error. */
static Status produce(Ctx *ctx, CteSlot *slot, uint64_t wanted)
{
    if (slot->failure)
        return error_raise(ctx, slot->failure, "%s", slot->failure_message);
    slot->failure = producer_run(slot->producer, wanted);
    if (slot->failure)
        slot->failure_message =
            scope_printf(slot->rows->scope, "%s", ctx->error.message ? ctx->error.message : "");
    return slot->failure;
}

/* A join may make all the rows that are wanted out of one, so it asks for one at a time. */
static Status growing_next(Worker *worker, Source *source, void *state UNUSED, Batch *out)
{
    Status st = OK;
    GrowingSource *self = (GrowingSource *)source;
    CteSlot *slot = self->slot;
    uint64_t wanted = pace_rows(worker->query, self->to);

    store_reader_next(&self->reader, worker->batch, slot->rows, BATCH_ROWS_MAX, out);
    if (out->rows_count || wanted == 0)
        return OK;
    TRY(produce(worker->ctx, slot, wanted == UINT64_MAX ? BATCH_ROWS_MAX : 1));
    store_reader_next(&self->reader, worker->batch, slot->rows, BATCH_ROWS_MAX, out);
done:
    return st;
}

static const SourceOps growing_ops = {.name = "growing store",
                                      .prepare = source_one_morsel,
                                      .begin = growing_begin,
                                      .next = growing_next};

Status build_cte_ref(Query *query, const Plan *plan, Stage *to)
{
    CteSlot *slot = find_cte(query, plan->cte.id);

    if (slot == NULL)
        return error_raise(query->ctx, E_INTERNAL, "no common table expression %u", plan->cte.id);
    if (slot->producer == NULL) {
        pipeline_add(query, store_source_new(query, &slot->rows), to);
        return OK;
    }
    GrowingSource *self = scope_new(query->scope, GrowingSource);
    *self = (GrowingSource){.source.ops = &growing_ops, .slot = slot, .to = to};
    pipeline_add(query, &self->source, to);
    return OK;
}
