// SPDX-License-Identifier: Apache-2.0
//
// A statement without side effects that locks only the row with a given unique key comes to the
// same result whether it runs again or rechecks the row. It runs again, which needs no thread
// during the wait and no planning here. All other statements wait in place. See locking.h.
#include "sql/optimise/locking/locking.h"

#include "catalog/table_shards.h"
#include "sql/plan/ctid.h"
#include "sql/plan/lock_clause.h"
#include "sql/plan/row_order.h"

// --- statements about one row -------------------------------------------------------------------

typedef struct Effects {
    bool has_subquery, is_volatile;
    bool has_ctid; /* only a recheck can tell that it named an older version of the row */
} Effects;

static bool note_effect(void *arg, Expr *expr)
{
    Effects *effects = arg;

    effects->has_subquery |= expr->kind == EXPR_SUBQUERY;
    effects->is_volatile |= expr->kind == EXPR_FUNC && expr->func.info->volatility == VOLATILE;
    effects->has_ctid |= ctid_is_call(expr);
    return true;
}

static void note_effects(void *arg, Expr **expr)
{
    if ((*expr)->kind != EXPR_COLUMN)
        expr_walk(*expr, note_effect, arg);
}

static bool find_column(void *found, Expr *expr)
{
    *(bool *)found |= expr->kind == EXPR_COLUMN;
    return true;
}

/* Whether the condition implies that the column equals a value that is the same for all rows. */
static bool fixes_column(Expr *condition, ColumnId id)
{
    for (uint32_t i = 0; condition->kind == EXPR_AND && i < condition->args_count; i++) {
        if (fixes_column(condition->args[i], id))
            return true;
    }
    if (condition->kind != EXPR_FUNC || predicate_compare(condition) != COMPARE_EQ)
        return false;
    for (int side = 0; side < 2; side++) {
        bool has_column = false;
        if (!expr_is_column(expr_uncast(condition->args[side]), id))
            continue;
        expr_walk(condition->args[!side], find_column, &has_column);
        return !has_column;
    }
    return false;
}

static bool fixes_index(const Plan *filter, const Index *index)
{
    const Plan *scan = filter->children[0];
    const Table *table = scan->scan.table;
    uint32_t fixed = 0;

    for (uint32_t i = 0; i < index->columns_count; i++) {
        bool is_fixed = false;
        for (uint32_t at = 0; at < table->columns_count; at++) {
            for (uint32_t k = 0; table->columns[at].id == index->columns[i].column &&
                                 k < filter->filter.conditions.count;
                 k++)
                is_fixed |= fixes_column(filter->filter.conditions.data[k], scan->columns[at].id);
        }
        fixed += is_fixed;
    }
    return fixed == index->columns_count;
}

static bool selects_one_row(const Plan *filter)
{
    const Plan *scan = filter->children[0];

    for (uint32_t i = 0; scan->kind == PLAN_SCAN && i < scan->scan.table->indexes_count; i++) {
        const Index *index = scan->scan.table->indexes[i];
        if (index->unique && index->predicate_sql.len == 0 && fixes_index(filter, index))
            return true;
    }
    return false;
}

/* An INSERT of values reads no row. The session hands it the same sequence values again. */
static bool may_run_again(Plan *plan)
{
    bool inserts = plan->kind == PLAN_MODIFY && plan->modify.kind == MODIFY_INSERT;
    Effects effects = {0};

    for (;; plan = plan->children[0]) {
        plan_each_expr(plan, note_effects, &effects);
        if (effects.has_subquery || ((effects.is_volatile || effects.has_ctid) && !inserts))
            return false;
        switch (plan->kind) {
        case PLAN_VALUES:
        case PLAN_ROWS: return inserts;
        case PLAN_FILTER: return !inserts && selects_one_row(plan);
        case PLAN_MODIFY:
        case PLAN_LOCK_ROWS:
        case PLAN_PROJECT:
        case PLAN_SORT:
        case PLAN_LIMIT: break;
        default: return false;
        }
    }
}

// --- all others ---------------------------------------------------------------------------------

typedef struct Walk {
    Optimiser *o;
    U64Map *seen; /* copies of a subquery share its plan */
    Status status;
} Walk;

static void walk_plan(Walk *walk, Plan *plan);

static bool walk_subquery(void *arg, Expr *expr)
{
    Walk *walk = arg;

    if (expr->kind == EXPR_SUBQUERY && !u64map_get(walk->seen, (uintptr_t)expr->subquery.plan)) {
        u64map_put(walk->seen, (uintptr_t)expr->subquery.plan, expr);
        walk_plan(walk, expr->subquery.plan);
    }
    return true;
}

static void walk_expr(void *arg, Expr **expr)
{
    expr_walk(*expr, walk_subquery, arg);
}

static void note_effects_below(Plan *plan, Effects *effects)
{
    plan_each_expr(plan, note_effects, effects);
    for (int i = 0; i < 2; i++) {
        if (plan->children[i])
            note_effects_below(plan->children[i], effects);
    }
}

typedef struct CtidUse {
    const Expr *first;
    bool has_second; /* of another scan */
    bool meets_value;
} CtidUse;

static void note_ctids(CtidUse *use, Plan *plan);

static bool is_given(Expr *expr)
{
    bool has_column = false;

    expr_walk(expr, find_column, &has_column);
    return !has_column && !expr_has_subquery(expr);
}

static bool note_ctid(void *arg, Expr *expr)
{
    CtidUse *use = arg;

    if (expr->kind == EXPR_SUBQUERY)
        note_ctids(use, expr->subquery.plan);
    if (ctid_is_call(expr)) {
        use->first = use->first ? use->first : expr;
        use->has_second |= !expr_equal(use->first, expr);
    }
    for (int side = 0; side < 2 && expr->args_count >= 2; side++) {
        Expr *operand = (Expr *)expr_uncast(expr->args[side]);

        if (!ctid_is_call(operand) || !is_given(expr->args[!side]))
            continue;
        use->meets_value = true;
        if (expr->kind != EXPR_FUNC || predicate_compare(expr) == COMPARE_EQ)
            ctid_require_version(operand);
    }
    return true;
}

static void note_ctids_in(void *use, Expr **expr)
{
    expr_walk(*expr, note_ctid, use);
}

static void note_ctids(CtidUse *use, Plan *plan)
{
    plan_each_expr(plan, note_ctids_in, use);
    for (int i = 0; i < 2 && plan->children[i]; i++)
        note_ctids(use, plan->children[i]);
}

/* Whether ctids come from an earlier statement. One that selects them itself, as a deletion in
   batches does, selects anew when it runs again. A ctid that meets a given value must tell the
   row's version, and is made to fail if it cannot. */
static bool is_given_ctids(Plan *source)
{
    CtidUse use = {0};

    note_ctids(&use, source);
    return use.first && (use.meets_value || !use.has_second);
}

static bool reaches_shards(const Optimiser *o, TableLock mode)
{
    for (uint32_t i = 0; i < o->statement->tables_count; i++) {
        if (o->statement->table_modes[i] >= mode &&
            table_reaches_shards(o->env->catalog, o->statement->tables[i], false))
            return true;
    }
    return false;
}

/* A ctid names the version that was read, so the statement must neither fetch a shard's newest row
   with its lock nor start over on a follower. Statements with routines do neither. */
static void keep_versions(const Optimiser *o, const Recheck *recheck)
{
    for (uint32_t i = 0; recheck && i < recheck->steps.count; i++) {
        if (recheck->steps.data[i].is_rewritten && reaches_shards(o, TABLE_ROW_SHARE))
            o->statement->runs_routines = true;
    }
}

static void plan_modify(Walk *walk, Plan *plan)
{
    ModifyPlan *modify = &plan->modify;
    Effects effects = {0};
    bool is_optional = false;

    if (modify->kind == MODIFY_INSERT || modify->table->object.kind != OBJECT_TABLE)
        return;
    bool has_given_ctids = is_given_ctids(plan->children[0]);

    /* A row that no longer matches would need two actions, so the statement runs again. */
    if (modify->has_unmatched_target)
        return;
    if (reaches_shards(walk->o, TABLE_ROW_EXCLUSIVE)) {
        note_effects_below(plan, &effects);
        is_optional = !effects.is_volatile && !node_is_volatile(plan) &&
                      !modify_has_before_row(modify) && !has_given_ctids;
    }
    uint32_t key_at = modify_old_row_at(modify) + modify->table->columns_count;
    Recheck *recheck =
        recheck_plan(walk->o, plan, &modify->table, &plan->children[0]->columns[key_at].id, 1);
    if (recheck)
        recheck->is_optional = is_optional;
    modify->recheck = recheck;
    keep_versions(walk->o, recheck);
}

/* The columns that the recheck adds go no further than the lock. */
static void plan_lock(Walk *walk, Plan *plan)
{
    Optimiser *o = walk->o;
    Plan *lock = scope_new(o->scope, Plan);

    for (uint32_t i = 0; i < plan->lock_rows.count && walk->status == OK; i++) {
        if (!locking_require_row(o, plan->children[0], plan->lock_rows.keys[i]))
            walk->status = lock_clause_refuse_optional(o->ctx, plan->lock_rows.mode);
    }
    *lock = *plan;
    lock->lock_rows.recheck =
        recheck_plan(o, lock, lock->lock_rows.tables, lock->lock_rows.keys, lock->lock_rows.count);
    keep_versions(o, lock->lock_rows.recheck);
    const PlanColumn *columns = plan->columns;
    uint32_t count = plan->columns_count;
    lock->columns = lock->children[0]->columns;
    lock->columns_count = lock->children[0]->columns_count;
    *plan = *plan_shaped(o->scope, lock, columns, count);
    walk_plan(walk, lock->children[0]);
}

/* From the top down, so that an inner lock also refreshes the columns that an outer one needs. */
static void walk_plan(Walk *walk, Plan *plan)
{
    plan_each_expr(plan, walk_expr, walk);
    if (plan->kind == PLAN_LOCK_ROWS || plan->kind == PLAN_MODIFY)
        walk->o->statement->waits_in_place = true;
    if (plan->kind == PLAN_LOCK_ROWS) {
        plan_lock(walk, plan);
        return;
    }
    if (plan->kind == PLAN_MODIFY)
        plan_modify(walk, plan);
    for (int i = 0; i < 2; i++) {
        if (plan->children[i])
            walk_plan(walk, plan->children[i]);
    }
}

Status locking_plan(Optimiser *o)
{
    PlannedStatement *statement = o->statement;

    if (statement->reads_only || (!statement->runs_routines && may_run_again(statement->plan)))
        return OK;
    Walk walk = {.o = o, .seen = u64map_new(o->scope)};
    walk_plan(&walk, statement->plan);
    return walk.status;
}
