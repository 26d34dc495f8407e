// SPDX-License-Identifier: Apache-2.0
//
// The end of every query, be it a SELECT, VALUES or a set operation: the projection of its targets,
// then DISTINCT, ORDER BY, row locks, LIMIT, and the removal of what only these needed.
#include "sql/bind/query_int.h"

#include "sql/bind/expr/strict.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/plan/effects.h"

Plan *bind_over(Binder *b, PlanKind kind, Plan *child)
{
    Plan *plan = plan_new(b->scope, kind, child->columns_count);

    if (child->columns_count > 0)
        memcpy(plan->columns, child->columns, child->columns_count * sizeof *plan->columns);
    plan->children[0] = child;
    return plan;
}

Plan *bind_filter(Binder *b, Plan *child, Expr *condition)
{
    if (condition == NULL)
        return child;
    Plan *plan = bind_over(b, PLAN_FILTER, child);
    expr_conjuncts(b->scope, condition, &plan->filter.conditions);
    return plan;
}

Status bind_tail_clauses(Binder *b, Level *level, Tail *tail)
{
    Status st = OK;
    const AstSelect *ast = tail->ast;

    if (ast->distinct_on.count > 0)
        TRY(bind_distinct_on(b, level, &ast->distinct_on, &tail->targets, &tail->order,
                             &tail->distinct_on));
    for (uint32_t i = 0; i < tail->targets.count && ast->distinct && !ast->distinct_on.count; i++) {
        Expr *expr = tail->targets.data[i].expr;

        if (tail->targets.data[i].junk)
            BIND_FAIL(b, bind_start(expr), E_INVALID_COLUMN_REFERENCE,
                      "for SELECT DISTINCT, ORDER BY expressions must appear in select list");
        TRY(bind_check_equality(b, expr->type.oid, bind_start(expr)));
    }
    TRY(bind_limit(b, level, ast, &tail->limit, &tail->offset));
    TRY(bind_locking(b, level, ast, &tail->targets));
    for (uint32_t i = 0; i < tail->targets.count && !tail->keep_unknown; i++)
        TRY(bind_resolve_unknown(b, &tail->targets.data[i].expr));
done:
    return st;
}

// --- plan --------------------------------------------------------------------------------------

static Expr *column_of(Binder *b, const Tail *tail, const ColumnId *ids, uint32_t target)
{
    const Target *t = &tail->targets.data[target];
    const char *name = t->expr->kind == EXPR_COLUMN ? t->expr->column.name
                                                    : bind_qualified_name(b, STR(""), t->name);

    return expr_column(b->scope, ids[target], t->expr->type, name);
}

static SortKey *sort_keys(Binder *b, const Tail *tail, const ColumnId *ids)
{
    SortKey *keys = scope_new_array(b->scope, SortKey, tail->order.count + 1);

    for (uint32_t i = 0; i < tail->order.count; i++) {
        const OrderKey *key = &tail->order.data[i];
        Expr *column = column_of(b, tail, ids, key->target);

        keys[i] = (SortKey){key->by_code_point ? column : bind_collation_key(b, column),
                            key->descending, key->nulls_first};
    }
    return keys;
}

static Plan *add_sort(Binder *b, const Tail *tail, const ColumnId *ids, Plan *plan)
{
    if (tail->order.count == 0)
        return plan;
    plan = bind_over(b, PLAN_SORT, plan);
    plan->sort.keys = sort_keys(b, tail, ids);
    plan->sort.keys_count = tail->order.count;
    return plan;
}

static Plan *add_distinct(Binder *b, const Tail *tail, const ColumnId *ids, Plan *plan)
{
    plan = bind_over(b, PLAN_DISTINCT, plan);
    for (uint32_t i = 0; i < tail->distinct_on.count; i++) {
        Expr *key = column_of(b, tail, ids, tail->distinct_on.data[i]);
        array_push(b->scope, &plan->distinct.on, bind_equality_key(b, key));
    }
    if (tail->distinct_on.count == 0)
        bind_distinct_by_keys(b, plan);
    return plan;
}

static Plan *add_limit(Binder *b, const Tail *tail, const ColumnId *ids, Plan *plan)
{
    if (tail->limit == NULL && tail->offset == NULL)
        return plan;
    plan = bind_over(b, PLAN_LIMIT, plan);
    plan->limit.limit = tail->limit;
    plan->limit.offset = tail->offset;
    plan->limit.with_ties = tail->ast->with_ties;
    if (tail->ast->with_ties) {
        plan->limit.keys = sort_keys(b, tail, ids);
        plan->limit.keys_count = tail->order.count;
    }
    return plan;
}

/* Junk stands behind the targets: a projection of the first ones drops it. */
static Plan *drop_junk(Binder *b, const Tail *tail, const ColumnId *ids, uint32_t count, Plan *plan)
{
    if (count == tail->targets.count)
        return plan;
    uint32_t kept = count + (tail->ast->for_cursor ? b->cursor_keys.count : 0); /* the last junk */
    Plan *project = plan_new(b->scope, PLAN_PROJECT, kept);
    project->children[0] = plan;
    for (uint32_t i = 0; i < kept; i++) {
        uint32_t target = i < count ? i : tail->targets.count - kept + i;
        Expr *expr = column_of(b, tail, ids, target);
        array_push(b->scope, &project->project.exprs, expr);
        project->columns[i] = (PlanColumn){ids[target], expr->type, expr->column.name};
    }
    return project;
}

static void describe(Binder *b, const Tail *tail, const ColumnId *ids, uint32_t count,
                     BoundQuery *out)
{
    out->columns_count = count;
    out->columns = scope_new_array(b->scope, BoundColumn, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        const Target *target = &tail->targets.data[i];
        DerivedCollation derived = bind_derive_collation(b, target->expr);

        out->columns[i] = (BoundColumn){
            .name = target->name,
            .explicit_collation = derived.is_explicit ? derived.collation : 0,
            .id = ids[i],
            .type = target->expr->type,
            .location = bind_start(target->expr),
            .declared = bind_reported_typmod(target->expr) == target->expr->type.typmod};
    }
}

/* The child's columns and one for each set-returning call of the target list. */
static Plan *project_sets(Binder *b, const Level *level, Plan *child)
{
    uint32_t count = child->columns_count;
    Plan *plan;

    if (level->sets.count == 0)
        return child;
    plan = plan_new(b->scope, PLAN_PROJECT_SET, count + level->sets.count);
    plan->children[0] = child;
    for (uint32_t i = 0; i < count; i++) {
        const PlanColumn *column = &child->columns[i];
        Expr *expr = expr_column(b->scope, column->id, column->type, column->name);
        plan->columns[i] = *column;
        array_push(b->scope, &plan->project_set.exprs, expr);
    }
    for (uint32_t i = 0; i < level->sets.count; i++) {
        const SetEntry *entry = &level->sets.data[i];
        plan->columns[count + i] =
            (PlanColumn){entry->id, entry->call->type, entry->call->func.info->name};
        array_push(b->scope, &plan->project_set.exprs, entry->call);
    }
    return plan;
}

Plan *bind_sets_plan(Binder *b, const Level *level, Plan *child)
{
    Level pending = {.sets = level->sets};

    while (pending.sets.count > 0) {
        Level ready = {0}, nested = {0};
        for (uint32_t i = 0; i < pending.sets.count; i++) {
            SetEntry entry = pending.sets.data[i];
            Level *to = bind_uses_set(&pending, entry.call) ? &nested : &ready;
            array_push(b->scope, &to->sets, entry);
        }
        child = project_sets(b, &ready, child);
        pending = nested;
    }
    return child;
}

static bool is_sort_key(const Tail *tail, uint32_t target)
{
    bool found = false;

    for (uint32_t i = 0; i < tail->order.count; i++)
        found |= tail->order.data[i].target == target;
    for (uint32_t i = 0; i < tail->distinct_on.count; i++)
        found |= tail->distinct_on.data[i] == target;
    return found;
}

/* As in PostgreSQL, volatile and set-returning targets that are no sort keys are computed after
   ORDER BY and DISTINCT ON; with a LIMIT, so are routines and predictions. False if there are none;
   *sets: all set-returning calls can wait. */
static bool postpones_targets(const Level *level, const Tail *tail, bool *sets)
{
    bool any = false;

    *sets = false;
    if (tail->order.count == 0 || (tail->ast->distinct && tail->distinct_on.count == 0))
        return false;
    *sets = level->sets.count > 0;
    for (uint32_t i = 0; i < tail->targets.count; i++) {
        Expr *expr = tail->targets.data[i].expr;
        if (is_sort_key(tail, i))
            *sets = *sets && !bind_uses_set(level, expr);
        else
            any |= expr_is_volatile(expr) || (tail->limit && expr_is_costly(expr));
    }
    return any || *sets;
}

/* The child's columns and the sort keys. `late` gets the targets, in terms of these. */
static Plan *project_keys(Binder *b, Level *level, const Tail *tail, Plan *child, ColumnId *ids,
                          TargetList *late)
{
    TargetList early = {0};
    ColumnId *early_ids =
        scope_new_array(b->scope, ColumnId, child->columns_count + tail->targets.count);

    for (uint32_t i = 0; i < child->columns_count; i++) {
        const PlanColumn *column = &child->columns[i];
        Target kept = {.expr = expr_column(b->scope, column->id, column->type, column->name),
                       .name = str_from(column->name)};
        array_push(b->scope, &early, kept);
    }
    for (uint32_t i = 0; i < tail->targets.count; i++) {
        if (is_sort_key(tail, i))
            array_push(b->scope, &early, tail->targets.data[i]);
    }
    Plan *plan = bind_project(b, level, child, &early, early_ids);
    for (uint32_t i = 0, at = child->columns_count; i < tail->targets.count; i++) {
        Target target = tail->targets.data[i];
        if (is_sort_key(tail, i)) {
            ids[i] = early_ids[at++];
            target.expr = column_of(b, tail, ids, i);
        }
        array_push(b->scope, late, target);
    }
    return plan;
}

Status bind_tail_plan(Binder *b, Level *level, Tail *tail, Plan *plan, BoundQuery *out)
{
    ColumnId *ids = scope_new_array(b->scope, ColumnId, tail->targets.count + 1);
    bool on = tail->distinct_on.count > 0;
    uint32_t count = 0;

    while (count < tail->targets.count && !tail->targets.data[count].junk)
        count++;
    bool late_sets, postpones = postpones_targets(level, tail, &late_sets);
    TargetList late = {0};
    if (!late_sets)
        plan = bind_sets_plan(b, level, plan);
    plan = postpones ? project_keys(b, level, tail, plan, ids, &late)
                     : bind_project(b, level, plan, &tail->targets, ids);
    if (tail->ast->distinct && !on)
        plan = add_distinct(b, tail, ids, plan);
    plan = add_sort(b, tail, ids, plan);
    if (on)
        plan = add_distinct(b, tail, ids, plan);
    if (late_sets)
        plan = bind_sets_plan(b, level, plan);
    if (postpones)
        plan = bind_project(b, level, plan, &late, ids);
    plan = bind_lock_plan(b, level, tail->ast, plan);
    plan = add_limit(b, tail, ids, plan);
    level->is_finished = true;
    describe(b, tail, ids, count, out);
    out->plan = level->inherited ? plan : drop_junk(b, tail, ids, count, plan);
    return OK;
}
