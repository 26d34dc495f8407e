// SPDX-License-Identifier: Apache-2.0
//
// A top-N sort above joins or filters that may drop the candidates of a vector index. Each attempt
// runs a copy of the plan whose cut has a number for its limit. If the sort fills its own limit,
// no row beyond the cut could be nearer. The last attempt has no cut, and is exact. See nearest.h.
#include "exec/index/nearest.h"

#define FIRST_FACTOR 4
#define GROWTH_MIN   4
#define GROWTH_MAX   32
#define CUT_ROWS_MAX 4096

typedef struct Attempts {
    const Plan *sort;
    RowStore *rows;
} Attempts;

/* Any other sort is the end, since a cut below it would be its own. */
static bool leads_to_cut(const Plan *plan)
{
    if (plan == NULL)
        return false;
    if (plan->kind == PLAN_SORT)
        return nearest_limit_is_open(plan->sort.limit);
    return leads_to_cut(plan->children[0]) || leads_to_cut(plan->children[1]);
}

bool nearest_has_cut(const Plan *sort)
{
    return sort->sort.limit && !nearest_limit_is_open(sort->sort.limit) &&
           leads_to_cut(sort->children[0]);
}

/* On shards, the cut is repeated below the exchange. */
static Plan *copy_with_limit(Scope *scope, const Plan *plan, Expr *limit, bool is_in_cut)
{
    if (!is_in_cut && !leads_to_cut(plan))
        return (Plan *)plan;
    bool is_cut = plan->kind == PLAN_SORT && nearest_limit_is_open(plan->sort.limit);
    if (is_cut && limit->constant.is_null)
        return copy_with_limit(scope, plan->children[0], limit, true);
    Plan *copy = scope_new(scope, Plan);
    *copy = *plan;
    if (is_cut)
        copy->sort.limit = limit;
    const NearestPlan *search = plan->kind == PLAN_SCAN ? scan_neighbours(&plan->scan) : NULL;
    if (search && nearest_limit_is_open(search->count))
        copy->scan.terms = nearest_terms_with_count(scope, plan->scan.terms, limit);
    for (int i = 0; i < 2 && plan->children[i]; i++)
        copy->children[i] = copy_with_limit(scope, plan->children[i], limit, is_in_cut || is_cut);
    return copy;
}

static Status attempt(Query *query, const Attempts *self, const Datum *limit)
{
    Plan *sort = scope_new(query->scope, Plan);

    *sort = *self->sort;
    sort->node_id = UINT32_MAX; /* its rows are counted when they are read */
    sort->children[0] =
        copy_with_limit(query->scope, sort->children[0], expr_const(query->scope, limit), false);
    row_store_clear(self->rows);
    return query_run_nested(query->caller, &(NestedRun){.plan = sort, .scope = query->scope},
                            self->rows);
}

static Status run_attempts(Query *query, void *arg)
{
    Status st = OK;
    const Attempts *self = arg;
    const NearestPlan any = {.lists = 0};
    Datum cut = {.type = sql_type(OID_INT8)};
    int64_t limit, offset;
    uint32_t breadth;

    TRY(eval_count(query, self->sort->sort.offset, true, &offset));
    TRY(eval_count(query, self->sort->sort.limit, false, &limit));
    TRY(nearest_breadth(query->caller, &any, &breadth));
    cut.int64 =
        FIRST_FACTOR * (MIN(MAX(limit, 1), CUT_ROWS_MAX) + MIN(MAX(offset, 0), CUT_ROWS_MAX));
    while (limit >= 0 && breadth != NEAREST_EXACT && cut.int64 <= CUT_ROWS_MAX) {
        TRY(attempt(query, self, &cut));
        int64_t found = (int64_t)self->rows->rows_count;
        if (found >= limit)
            return OK;
        cut.int64 *= found ? MIN(MAX(2 * limit / found, GROWTH_MIN), GROWTH_MAX) : GROWTH_MAX;
    }
    TRY(attempt(query, self, &(Datum){.type = cut.type, .is_null = true}));
done:
    return st;
}

Status build_nearest_cut(Query *query, const Plan *sort, Stage *to)
{
    Attempts *self = scope_new(query->scope, Attempts);

    *self = (Attempts){sort, scope_new(query->scope, RowStore)};
    row_store_init(self->rows, query->scope, plan_column_types(query->scope, sort),
                   sort->columns_count);
    query_add_step(query, run_attempts, self);
    pipeline_add(query, store_source_new(query, &self->rows), to);
    return OK;
}
