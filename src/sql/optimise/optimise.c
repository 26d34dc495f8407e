// SPDX-License-Identifier: Apache-2.0
//
// The optimiser's door: the order of the passes, and what a finished statement tells besides its
// plan.
#include "catalog/property/stale.h"
#include "sql/hint/hints.h"
#include "sql/optimise/cte_columns.h"
#include "sql/optimise/cte_filter.h"
#include "sql/optimise/cte_inline.h"
#include "sql/optimise/distribute/distribute.h"
#include "sql/optimise/duplicates.h"
#include "sql/optimise/fallback/fallbacks.h"
#include "sql/optimise/first_rows.h"
#include "sql/optimise/locking/locking.h"
#include "sql/optimise/old_snapshot.h"
#include "sql/optimise/paced.h"
#include "sql/optimise/paths/early.h"
#include "sql/optimise/paths/hypothetical.h"
#include "sql/optimise/paths/nearest.h"
#include "sql/optimise/unread.h"
#include "sql/optimise/unused_joins.h"
#include "sql/plan/denied_call.h"
#include "sql/plan/effects.h"
#include "sql/plan/fallback.h"
#include "sql/plan/row_order.h"
#include "sql/plan/traits.h"
#include "sql/plan/validity.h"
#include "sql/plan/verify.h"

#include <math.h>

/* Of a short statement: rows that it finds, and that it reads for them. */
#define SHORT_ROWS_MAX 500.0
#define SHORT_READ_MAX 5000.0

static Status plan_query(Optimiser *o, Plan **slot, const IdSet *need, bool exact,
                         uint32_t first_rows);

// --- limits ------------------------------------------------------------------------------------

typedef struct Survey {
    Optimiser *optimiser;
    uint32_t depth;
    uint32_t cte_max;
    bool has_limit, has_subquery, has_outer_join;
    bool needs_guards; /* a node other than the top one computes what a CASE may have to guard */
    Status status;
} Survey;

static void survey_plan(Survey *s, Plan *plan);

static bool survey_node(void *arg, Expr *expr)
{
    if (expr->kind == EXPR_SUBQUERY) {
        ((Survey *)arg)->has_subquery = true;
        survey_plan(arg, expr->subquery.plan);
    }
    return ((Survey *)arg)->status == OK;
}

static void survey_expr(void *arg, Expr **expr)
{
    expr_walk(*expr, survey_node, arg);
}

/* The passes recurse: plans that are too deep are refused once and for all. */
static void survey_plan(Survey *s, Plan *plan)
{
    Ctx *ctx = s->optimiser->ctx;

    if (s->status == OK && plan->kind == PLAN_SCAN)
        s->status = old_snapshot_adapt_scan(s->optimiser, plan);
    if (s->status != OK)
        return;
    if (plan->kind == PLAN_SCAN)
        hypothetical_adapt_scan(s->optimiser, plan);
    if (++s->depth > OPTIMISE_DEPTH_MAX) {
        s->status = error_raise(ctx, E_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
        error_hint(ctx, "The statement's plan is more than %d nodes deep.", OPTIMISE_DEPTH_MAX);
        return;
    }
    s->needs_guards |= s->depth > 1 && guarded_columns_may_come_from(plan);
    s->has_limit |= plan->kind == PLAN_LIMIT;
    s->has_subquery |= plan->kind == PLAN_JOIN && plan->join.dependent;
    s->has_outer_join |= plan->kind == PLAN_JOIN && plan->join.type != JOIN_INNER;
    if (plan->kind == PLAN_CTE || plan->kind == PLAN_RECURSIVE)
        s->cte_max = MAX(s->cte_max, plan->cte.id);
    plan_each_expr(plan, survey_expr, s);
    for (int i = 0; i < 2; i++) {
        if (plan->children[i])
            survey_plan(s, plan->children[i]);
    }
    s->depth--;
}

// --- short statements --------------------------------------------------------------------------

static bool is_short_plan(const Plan *plan);

static bool blocks(const Expr *expr)
{
    return expr->kind == EXPR_FUNC && expr->func.info->blocks;
}

/* Bytes of a constant that multiplies the work on another argument harmlessly. */
#define SHORT_FACTOR_BYTES 64

static bool is_small_constant(const Expr *expr)
{
    return expr->kind == EXPR_CONST &&
           (expr->constant.is_null || type_phys(expr->type) != PHYS_STRING ||
            strview_str(&expr->constant.string).len <= SHORT_FACTOR_BYTES);
}

/* A match with a short pattern that has no repetition, alternative or escape cannot backtrack. */
static bool is_simple_match(const Expr *expr)
{
    if (expr->kind != EXPR_FUNC || expr->func.info->known != KNOWN_REGEX_MATCH ||
        expr->args_count != 2 || expr->args[1]->type.oid != OID_TEXT ||
        !is_small_constant(expr->args[1]) || expr->args[1]->constant.is_null)
        return false;
    Str pattern = datum_str(&expr->args[1]->constant);
    for (size_t i = 0; i < pattern.len; i++) {
        if (strchr("*+?{|(\\", pattern.ptr[i]))
            return false;
    }
    return true;
}

static bool is_superlinear(const Expr *expr)
{
    const FuncInfo *info =
        expr->kind == EXPR_FUNC || expr->kind == EXPR_ANY ? expr->func.info : NULL;

    for (uint32_t i = 1; info && info->growth == GROWTH_PRODUCT && i < expr->args_count; i++) {
        if (!is_small_constant(expr->args[i]))
            return true;
    }
    return info && info->growth == GROWTH_UNBOUNDED && !is_simple_match(expr);
}

static bool note_long(void *arg, Expr *expr)
{
    if (blocks(expr) || is_superlinear(expr) ||
        (expr->kind == EXPR_CONST && datum_stalls_loop(&expr->constant)) ||
        (expr->kind == EXPR_SUBQUERY && !is_short_plan(expr->subquery.plan)))
        *(bool *)arg = true;
    return true;
}

static void check_expr(void *arg, Expr **expr)
{
    expr_walk(*expr, note_long, arg);
}

static bool updates_column(const ModifyPlan *modify, uint32_t id)
{
    for (uint32_t i = 0; i < modify->table->columns_count; i++) {
        if (modify->table->columns[i].id == id)
            return modify->updated[i];
    }
    return false;
}

/* What references its rows may have to be searched: if they go, or a key does. Those that others
   refer to are keys of unique indexes. */
static bool may_search_referrers(const ModifyPlan *modify)
{
    const Table *table = modify->table;

    if (table->referrers_count == 0 || modify->kind == MODIFY_INSERT)
        return false;
    if (modify->kind != MODIFY_UPDATE)
        return true;
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];
        for (uint32_t c = 0; index->unique && c < index->columns_count; c++) {
            if (updates_column(modify, index->columns[c].column))
                return true;
        }
    }
    return false;
}

/* A row, or few within known bounds. `rows`: so many are asked for at most; without filters a scan
   reads no more. */
static bool is_short_scan(const Plan *plan, double rows)
{
    const ScanPlan *scan = &plan->scan;
    const KeyBounds *bounds = &scan->bounds;
    double most = scan->filters.count ? HUGE_VAL : rows;

    if (scan->unique_match)
        return true;
    return scan->method != SCAN_FULL && !bounds->array &&
           (bounds->equal_count || bounds->in_count || (bounds->low && bounds->high)) &&
           MIN(plan->rows_estimate, most) <= SHORT_ROWS_MAX &&
           MIN(scan->rows_read, most) <= SHORT_READ_MAX;
}

static bool is_short_node(const Plan *plan, double rows)
{
    switch (plan->kind) {
    case PLAN_SCAN: return is_short_scan(plan, rows);
    case PLAN_VALUES: return plan->values.rows_count <= SHORT_ROWS_MAX;
    case PLAN_ROWS: return plan->batch.rows_count <= SHORT_ROWS_MAX;
    case PLAN_JOIN:
        return plan->join.method == JOIN_INDEX && plan->children[1]->scan.bounds.equal_count;
    case PLAN_MODIFY: return !may_search_referrers(&plan->modify);
    case PLAN_ASOF_JOIN:
    case PLAN_FUNCTION:
    case PLAN_VIRTUAL:
    case PLAN_RECURSIVE:
    case PLAN_PROJECT_SET:
    case PLAN_WINDOW: return false;
    default: return true;
    }
}

/* How many rows a plan asks its child for, if so many are asked of it. */
static double rows_of_child(const Plan *plan, double rows)
{
    double limit;

    switch (plan->kind) {
    case PLAN_PROJECT:
    case PLAN_LOCK_ROWS: return rows;
    case PLAN_LIMIT:
        limit = plan->limit.with_ties ? 0 : wanted_rows(plan->limit.limit, plan->limit.offset);
        return limit ? MIN(rows, limit) : rows;
    default: return HUGE_VAL;
    }
}

static bool is_short_below(const Plan *plan, double rows)
{
    bool found_long = false;

    if (!is_short_node(plan, rows))
        return false;
    plan_each_expr((Plan *)plan, check_expr, &found_long);
    for (int i = 0; i < 2 && !found_long; i++) {
        if (plan->children[i])
            found_long = !is_short_below(plan->children[i], rows_of_child(plan, rows));
    }
    return !found_long;
}

/* Small, by its bounds, the estimates of them, and limits. */
static bool is_short_plan(const Plan *plan)
{
    return is_short_below(plan, HUGE_VAL);
}

static bool is_metered(const Plan *plan, bool is_unlikely);

static bool note_unmetered(void *arg, Expr *expr)
{
    if (expr->kind == EXPR_SUBQUERY)
        *(bool *)arg |= !is_metered(expr->subquery.plan, false);
    else if (expr->kind == EXPR_FUNC && expr->func.info->volatility == VOLATILE)
        *(bool *)arg = true;
    else if (expr->kind != EXPR_FUNC || !expr->func.info->charges_work)
        note_long(arg, expr);
    return true;
}

static void check_metered(void *arg, Expr **expr)
{
    expr_walk(*expr, note_unmetered, arg);
}

/* The executor's budget (exec/budget.h) bounds its work, and a restart does no harm. A large
   scan would only waste the budget, unless it `is_unlikely` to run because an attempt precedes it.
 */
static bool is_metered(const Plan *plan, bool is_unlikely)
{
    bool found = false;

    if (plan == NULL)
        return true;
    switch (plan->kind) {
    case PLAN_SCAN:
        found = !is_unlikely && plan->scan.method == SCAN_FULL && !plan->scan.terms &&
                !plan->scan.branches.count && !plan->scan.stops_early &&
                plan->scan.rows_read > SHORT_READ_MAX;
        break;
    case PLAN_FUNCTION: found = plan->rows_estimate > SHORT_ROWS_MAX; break;
    case PLAN_MODIFY:
        found = plan->rows_estimate > SHORT_ROWS_MAX || plan->modify.kind == MODIFY_INSERT ||
                !is_short_node(plan, 0);
        break;
    case PLAN_WINDOW: found = plan->rows_estimate > SHORT_ROWS_MAX; break;
    case PLAN_VIRTUAL: found = plan->virtual_table.key == NULL; break;
    case PLAN_ASOF_JOIN:
    case PLAN_PROJECT_SET: return false;
    default: break;
    }
    plan_each_expr((Plan *)plan, check_metered, &found);
    bool is_attempt = plan->kind == PLAN_SETOP && plan->setop.op == SETOP_ATTEMPT;
    return !found && is_metered(plan->children[0], is_unlikely) &&
           is_metered(plan->children[1], is_unlikely || is_attempt);
}

// --- passes ------------------------------------------------------------------------------------

typedef struct Nested {
    Optimiser *o;
    Status status;
} Nested;

/* A subquery that was not unnested is planned like a statement of its own. */
static bool plan_subquery(void *arg, Expr *expr)
{
    Nested *nested = arg;
    Optimiser *o = nested->o;
    IdSet need = {0};

    if (expr->kind != EXPR_SUBQUERY || nested->status != OK)
        return nested->status == OK;
    Plan *before = expr->subquery.plan;
    const Expr *known = u64map_get(o->done, (uintptr_t)before);
    if (known) {
        expr->subquery.plan = known->subquery.plan;
        expr->subquery.outer = known->subquery.outer;
        expr->subquery.outer_count = known->subquery.outer_count;
        return true;
    }
    bool exact = expr->subquery.kind != SUBQUERY_EXISTS;
    if (!exact && !o->env->planner.as_written && !plan_is_volatile(before))
        expr->subquery.plan = early_first_row(o, before);
    nested->status = plan_query(o, &expr->subquery.plan, &need, exact, 0);
    u64map_put(o->done, (uintptr_t)before, expr);
    u64map_put(o->done, (uintptr_t)expr->subquery.plan, expr);
    subquery_renew_outer(o, expr);
    return true;
}

static void plan_subqueries_of(void *arg, Expr **expr)
{
    expr_walk(*expr, plan_subquery, arg);
}

static Status plan_subqueries(Optimiser *o, Plan *plan)
{
    Status st = OK;
    Nested nested = {.o = o};

    plan_each_expr(plan, plan_subqueries_of, &nested);
    TRY(nested.status);
    for (int i = 0; i < 2; i++) {
        if (plan->children[i])
            TRY(plan_subqueries(o, plan->children[i]));
    }
done:
    return st;
}

#ifdef NDEBUG
#define VERIFIES_ALWAYS false
#else
#define VERIFIES_ALWAYS true
#endif

bool optimiser_expect(Optimiser *o, bool holds, const char *invariant)
{
    if (!holds && o->broken == NULL)
        o->broken = invariant;
    return holds;
}

/* Ends a pass over the whole statement. */
static Status verify_step(Optimiser *o, const char *step)
{
    Status st = OK;

    if (o->broken)
        return plan_broken(o->ctx, step, o->broken);
    TRY(ctx_check_cancel(o->ctx));
    if (!VERIFIES_ALWAYS && !o->env->planner.verifies)
        return OK;
    TRY(plan_verify(o->ctx, o->scope, o->statement->plan, step));
    TRY(plan_verify_output(o->ctx, o->statement, o->bound, step));
done:
    return st;
}

/* A subquery cannot be checked alone, because it reads the columns of the query around it. */
static Status verify_query_step(Optimiser *o, Plan *const *slot, const char *step)
{
    return slot == &o->statement->plan ? verify_step(o, step) : OK;
}

static Status plan_query(Optimiser *o, Plan **slot, const IdSet *need, bool exact,
                         uint32_t first_rows)
{
    Status st = OK;
    ExprList none = {0};
    PlanColumn *columns = (*slot)->columns;
    uint32_t count = (*slot)->columns_count;

    if (exact)
        columns_note_read(o, *slot);
    if (!o->env->planner.as_written)
        TRY(push_conditions(o, slot, &none));
    if (first_rows && !o->env->planner.as_written)
        early_first_rows(o, slot, first_rows);
    *slot = plan_shaped(o->scope, *slot, columns, count);
    TRY(verify_query_step(o, slot, "join ordering"));
    physical_plan(o, slot);
    nearest_choose(o, *slot);
    TRY(verify_query_step(o, slot, "choosing access paths"));
    *slot = prune(o, *slot, need, exact);
    TRY(verify_query_step(o, slot, "column pruning"));
    TRY(plan_subqueries(o, *slot));
    TRY(verify_query_step(o, slot, "planning subqueries"));
done:
    return st;
}

static Status rewrite_logical(Optimiser *o)
{
    Status st = OK;
    Plan **slot = &o->statement->plan;

    TRY(verify_step(o, "binding"));
    TRY(normalise(o, slot));
    TRY(verify_step(o, "normalisation"));
    if (o->cte_next > 1 || o->has_limit)
        paced_mark(o, *slot);
    if (!o->env->planner.as_written) {
        TRY(unnest(o, slot));
        TRY(verify_step(o, "unnesting"));
    }
    if (o->has_outer_join && !o->env->planner.as_written && !paths_are_off(o)) {
        drop_unused_joins(o, *slot);
        TRY(verify_step(o, "removing unused joins"));
    }
    if (o->cte_next == 1)
        return OK;
    if (!o->env->planner.as_written && !paths_are_off(o)) {
        cte_inline(o, slot);
        TRY(verify_step(o, "inlining WITH"));
        TRY(cte_filter(o, slot));
        TRY(verify_step(o, "pushing conditions into WITH"));
    }
    cte_drop_columns(o, *slot);
    TRY(verify_step(o, "pruning the columns of WITH"));
done:
    return st;
}

static Optimiser optimiser_new(Ctx *ctx, Scope *scope, const BindEnv *env, Storage *storage,
                               PlannedStatement *statement)
{
    return (Optimiser){.ctx = ctx,
                       .scope = scope,
                       .env = env,
                       .storage = storage,
                       .statement = statement,
                       .bound = plan_output(scope, statement->plan),
                       .column_next = MAX(statement->columns_next, 1),
                       .tables = u64map_new(scope),
                       .ctes = u64map_new(scope),
                       .keys = u64map_new(scope),
                       .joins = u64map_new(scope),
                       .done = u64map_new(scope),
                       .tried = u64map_new(scope)};
}

static Status plan_statement(Optimiser *o, uint32_t first_rows)
{
    Status st = OK;
    Survey survey = {.optimiser = o};
    IdSet none = {0};

    survey_plan(&survey, o->statement->plan);
    TRY(survey.status);
    o->cte_next = survey.cte_max + 1;
    o->has_limit = survey.has_limit;
    o->has_outer_join = survey.has_outer_join;
    o->has_subquery = survey.has_subquery;
    o->may_change_settings = survey.has_subquery && plan_may_change_settings(o->statement->plan);
    if (survey.needs_guards)
        guarded_columns_expand(o);
    TRY(locking_plan(o));
    TRY(rewrite_logical(o));
    origins_note(o, o->statement->plan);
    TRY(plan_query(o, &o->statement->plan, &none, true, first_rows));
done:
    return st;
}

static void add_fallbacks(Optimiser *o)
{
    PlannedStatement *statement = o->statement;

    if (o->env->planner.as_written || paths_are_off(o))
        return;
    bool is_steered = o->env->planner.hints || (o->env->planner.disabled & PLANNER_HASH_JOIN);

    if (statement->joins_tried && !is_steered && (!statement->is_small || paths_are_forced(o)))
        fallbacks_for_index_joins(o, statement->plan);
    /* A trial may have become a probe, and any WITH may be recursive. */
    if (o->has_subquery || o->trials || o->cte_next > 1) {
        o->may_change_settings = plan_may_change_settings(statement->plan);
        fallbacks_for_invariants(o, statement->plan);
    }
}

Status optimise_trial(Ctx *ctx, Scope *scope, const BindEnv *env, Storage *storage,
                      PlannedStatement *statement)
{
    Optimiser o = optimiser_new(ctx, scope, env, storage, statement);
    Status st = plan_statement(&o, 0);

    /* Some passes skip their work once the statement is cancelled. */
    return st == OK ? ctx_check_cancel(ctx) : st;
}

Status sql_optimise(Ctx *ctx, Scope *scope, const BindEnv *env, Storage *storage,
                    PlannedStatement *statement)
{
    return sql_optimise_first(ctx, scope, env, storage, 0, statement);
}

Status sql_optimise_first(Ctx *ctx, Scope *scope, const BindEnv *env, Storage *storage,
                          uint32_t rows, PlannedStatement *statement)
{
    Status st = OK;
    Optimiser o = optimiser_new(ctx, scope, hints_apply(ctx, scope, env), storage, statement);
    bool has_denied_calls = statement->runs_routines && denied_calls_exist(statement->plan);

    if (has_denied_calls)
        TRY(denied_calls_check_output(ctx, scope, statement->plan));
    TRY(plan_statement(&o, rows));
    if (o.unpopulated && !env->defines)
        TRY(view_check_populated(ctx, o.unpopulated));
    if (has_denied_calls)
        TRY(denied_calls_check(ctx, statement->plan));
    drop_duplicates(&o, statement->plan);
    TRY(verify_step(&o, "removing duplicates"));
    if (distribute_is_needed(&o))
        o.distributed = u64map_new(scope);
    if (o.distributed && env->planner.fragment_rows >= 0 && !paths_are_off(&o)) {
        distribute(&o, &statement->plan);
        TRY(verify_step(&o, "distribution"));
    }
    if (!env->planner.as_written && !paths_are_off(&o))
        unread_drop_deleted_columns(scope, statement->plan);
    TRY(plan_verify_output(ctx, statement, o.bound, "optimisation"));
    TRY(plan_resolve(ctx, scope, statement->plan, &statement->nodes_count));
    guard_unions(&o, statement->plan);
    unread_mark_columns(scope, statement->plan);
    statement->is_small = !statement->runs_routines && is_short_plan(statement->plan);
    statement->is_short = statement->is_small && !o.distributed;
    statement->row_order = plan_row_order(statement->plan);
    statement->uses_statistics = plan_uses_statistics(statement->plan);
    statement->no_fast_paths = paths_are_off(&o);
    statement->is_cheap = !statement->is_short && !o.distributed && !statement->runs_routines &&
                          !paths_are_off(&o) && !env->planner.as_written &&
                          statement->plan->cost < CHEAP_COST_MAX &&
                          is_metered(statement->plan, false);
    add_fallbacks(&o);
    statement->columns_next = o.column_next;
    plan_note_snapshot(statement, env->catalog, env->snapshot_ts);
    if (o.distributed || statement->runs_routines) /* the router asks at every run */
        statement_keep_traits(scope, statement);
done:
    return st;
}
