// SPDX-License-Identifier: Apache-2.0
//
// Recognises a dependent join whose right side takes the first few rows of a key range, as an as-of
// look-up or "the last three orders of each customer" does. Such a join runs as an index join that
// stops each range early, which spares a nested query for every left row. See join.h.
#include "exec/demand/pace.h"
#include "exec/fast_paths.h"
#include "exec/join/join.h"
#include "sql/plan/effects.h"
#include "sql/plan/traits.h"

/* With more, starting a nested query is a small part of the work. */
#define LOOKUP_ROWS_MAX 16

typedef struct Rebinding {
    Scope *scope;
    const Plan *left;
    bool is_plain; /* the bounds may be computed for many rows at once */
} Rebinding;

/* The constant of a plain LIMIT; 0 if it is no such LIMIT, or too large. */
static uint32_t small_limit(const Plan *plan)
{
    const Expr *count = plan->limit.limit;

    if (plan->limit.offset || plan->limit.with_ties || plan->limit.is_barrier || !count ||
        count->kind != EXPR_CONST || count->type.oid != OID_INT8 || count->constant.is_null)
        return 0;
    int64_t rows = count->constant.int64;
    return rows > 0 && rows <= LOOKUP_ROWS_MAX ? (uint32_t)rows : 0;
}

/* Every key within its bounds is a row of its result. */
static bool reads_one_range(const ScanPlan *scan)
{
    return (scan->method == SCAN_KEY_RANGE || scan->method == SCAN_INDEX) && !scan->filters.count &&
           !scan->branches.count && !scan->terms && !scan->guard && !scan->with_key &&
           !scan->unique_match && !key_bounds_has_list(&scan->bounds) &&
           !relation_is_sharded(scan->table->relation_id);
}

/* The scan below one LIMIT and projections that compute nothing; else NULL. slots[i] starts as i,
   and becomes the scan's column for the plan's column i. */
static const Plan *find_scan(const Plan *plan, uint32_t *slots, uint32_t *rows_max)
{
    uint32_t columns_count = plan->columns_count;

    for (; plan->kind != PLAN_SCAN; plan = plan->children[0]) {
        if (plan->kind == PLAN_LIMIT && *rows_max == 0 && small_limit(plan)) {
            *rows_max = small_limit(plan);
            continue;
        }
        if (plan->kind != PLAN_PROJECT)
            return NULL;
        for (uint32_t i = 0; i < plan->project.exprs.count; i++) {
            const Expr *expr = plan->project.exprs.data[i];
            if (expr->kind != EXPR_COLUMN || expr->column.slot < 0)
                return NULL;
        }
        for (uint32_t i = 0; i < columns_count; i++)
            slots[i] = (uint32_t)plan->project.exprs.data[slots[i]]->column.slot;
    }
    return *rows_max && reads_one_range(&plan->scan) ? plan : NULL;
}

static Expr *rebind_column(void *arg, Expr *expr)
{
    const Plan *left = ((Rebinding *)arg)->left;

    for (uint32_t i = 0; expr->kind == EXPR_COLUMN && i < left->columns_count; i++) {
        if (left->columns[i].id == expr->column.id)
            expr->column.slot = (int32_t)i;
    }
    return expr;
}

/* From the columns of an outer row to those of the left side's batch. */
static void rebind(void *arg, Expr **bound)
{
    Rebinding *self = arg;

    self->is_plain &=
        !expr_has_subquery(*bound) && !expr_is_volatile(*bound) && !expr_traits(*bound).has_routine;
    if (self->is_plain)
        *bound = expr_rewrite(self->scope, *bound, rebind_column, self);
}

/* A copy of the scan for an index join, with the columns of the join's right side. */
static Plan *lookup_scan(Scope *scope, const Plan *join, const Plan *scan, const uint32_t *slots)
{
    const Plan *right = join->children[1];
    uint32_t *column_at = scope_new_array(scope, uint32_t, right->columns_count + 1);
    Rebinding rebinding = {scope, join->children[0], true};
    Plan *copy = scope_new(scope, Plan);

    for (uint32_t i = 0; i < right->columns_count; i++) {
        column_at[i] = scan->scan.column_at[slots[i]];
        for (uint32_t k = 0; k < i; k++) {
            if (slots[k] == slots[i]) /* a row is decoded into distinct columns */
                return NULL;
        }
    }
    *copy = *scan;
    copy->columns = right->columns;
    copy->columns_count = right->columns_count;
    copy->scan.column_at = column_at;
    copy->scan.is_ordered = true; /* as in any dependent join, the left rows keep their order */
    KeyBounds *bounds = &copy->scan.bounds;
    bounds->equal = scope_new_array(scope, Expr *, bounds->equal_count + 1);
    for (uint32_t i = 0; i < bounds->equal_count; i++)
        bounds->equal[i] = scan->scan.bounds.equal[i];
    key_bounds_each_expr(bounds, rebind, &rebinding);
    return rebinding.is_plain ? copy : NULL;
}

bool join_find_limited_lookup(Query *query, const Plan *plan, const Stage *to, LimitedLookup *out)
{
    const Plan *right = plan->children[1];
    JoinType type = plan->join.type;

    /* A bound must not fail for a left row that the reader would not have reached. */
    if ((type != JOIN_INNER && type != JOIN_LEFT && type != JOIN_SINGLE) || query->row_by_row ||
        !query_has_fast_paths(query) || pace_may_end_early(query, to))
        return false;
    uint32_t *slots = scope_new_array(query->scope, uint32_t, right->columns_count + 1);
    for (uint32_t i = 0; i < right->columns_count; i++)
        slots[i] = i;
    *out = (LimitedLookup){0};
    const Plan *scan = find_scan(right, slots, &out->rows_max);
    out->scan = scan ? lookup_scan(query->scope, plan, scan, slots) : NULL;
    return out->scan != NULL;
}
