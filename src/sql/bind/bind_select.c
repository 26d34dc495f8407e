// SPDX-License-Identifier: Apache-2.0
//
// SELECT: its clauses are bound in PostgreSQL's order (which decides the error that shows), then
// the plan is put together: FROM, WHERE, aggregate, HAVING, set-returning functions, projection
// and what bind_tail.c adds.
#include "sql/bind/analytic/analytic.h"
#include "sql/bind/query_int.h"
#include "sql/bind/types/bind_collation.h"

typedef struct Select {
    const AstSelect *ast;
    Level *level;
    Plan *from;
    Expr *where, *having, *qualify;
    Tail tail;
    Grouping grouping;
    bool aggregated;
} Select;

Plan *bind_one_row(Binder *b)
{
    Plan *plan = plan_new(b->scope, PLAN_VALUES, 0);

    plan->values.rows_count = 1;
    plan->values.rows = scope_new(b->scope, ExprList);
    return plan;
}

static Status bind_clauses(Binder *b, Select *select)
{
    Status st = OK;
    const AstSelect *ast = select->ast;
    Level *level = select->level;

    TRY(bind_window_clause(b, level, &ast->windows));
    level->want_keys =
        ast->locking.count > 0 || level->inherited || (ast->for_cursor && ast->from.count == 1);
    level->want_stamps = level->want_keys && ast->for_cursor;
    level->locking = ast->locking;
    level->where = ast->where;
    level->filtered = ast->from;
    level->has_group_by = ast->group.count > 0;
    for (uint32_t i = 0; i < ast->group.count; i++)
        level->has_grouping_sets |= ast_is(ast->group.items[i], AST_GROUPING_SET);
    TRY(bind_from_list(b, level, &ast->from, &select->from));
    TRY(bind_targets(b, level, &ast->targets, CLAUSE_TARGETS, &select->tail.targets));
    if (ast->where)
        TRY(bind_condition(b, level, CLAUSE_WHERE, ast->where, "WHERE", &select->where));
    if (ast->having)
        TRY(bind_condition(b, level, CLAUSE_HAVING, ast->having, "HAVING", &select->having));
    TRY(bind_order(b, level, &ast->order, false, &select->tail.targets, &select->tail.order));
    select->grouping.level = level;
    TRY(bind_group_or_all(b, ast, &select->tail.targets, &select->grouping));
    TRY(bind_tail_clauses(b, level, &select->tail));
    if (ast->qualify)
        TRY(bind_qualify(b, level, ast, &select->qualify));
    TRY(bind_windows(b, level));
    /* GROUP BY ALL may stand for nothing. */
    bool has_groups = select->grouping.groups.count > 0 ||
                      (ast->group.count > 0 && !ast_is(ast->group.items[0], AST_STAR));

    select->aggregated = has_groups || ast->having != NULL || level->aggs.count > 0;
    if (level->groupings.count && select->grouping.sets.count)
        select->grouping.set_column = bind_new_column(b, level);
done:
    return st;
}

/* Moves the set-returning calls that `keys` use to `early`: they run before the aggregate or window
   that has these keys. A call is listed after those in its arguments. */
static void take_sets(Binder *b, Level *level, const ExprList *keys, Level *early)
{
    for (uint32_t i = level->sets.count; i-- > 0;) {
        SetEntry *entry = &level->sets.data[i];
        Level one = {.sets = {entry, 1, 1}};
        bool used = false;
        for (uint32_t k = 0; k < keys->count; k++)
            used |= bind_uses_set(&one, keys->data[k]);
        for (uint32_t k = 0; k < early->sets.count; k++)
            used |= bind_uses_set(&one, early->sets.data[k].call);
        if (!used)
            continue;
        bind_column_info(b, entry->id)->computed = false;
        array_push(b->scope, &early->sets, *entry);
        memmove(entry, entry + 1, (--level->sets.count - i) * sizeof *entry);
    }
}

/* Of the windows that some call uses. */
static ExprList window_keys(Binder *b, const Level *level)
{
    ExprList keys = {0};

    for (uint32_t i = 0; level->sets.count && i < level->window_calls.count; i++) {
        const Window *window = &level->windows.data[level->window_calls.data[i].window];

        for (uint32_t k = 0; k < window->partition_count; k++)
            array_push(b->scope, &keys, window->partition[k].expr);
        for (uint32_t k = 0; k < window->order_count; k++)
            array_push(b->scope, &keys, window->order[k].expr);
    }
    return keys;
}

/* BIND-3: everything above the aggregate speaks of its outputs. */
static Status regroup_all(Binder *b, Select *select)
{
    Status st = OK;
    Level *level = select->level;

    if (!select->aggregated)
        goto done;
    for (uint32_t i = 0; i < level->sets.count; i++) {
        Expr *call = level->sets.data[i].call;
        TRY(bind_regroup(b, &select->grouping, &call));
        level->sets.data[i].call = call;
    }
    for (uint32_t i = 0; i < select->tail.targets.count; i++)
        TRY(bind_regroup(b, &select->grouping, &select->tail.targets.data[i].expr));
    if (select->having)
        TRY(bind_regroup(b, &select->grouping, &select->having));
    if (select->qualify)
        TRY(bind_regroup(b, &select->grouping, &select->qualify));
    TRY(bind_regroup_windows(b, &select->grouping));
done:
    return st;
}

/* As in PostgreSQL, EXISTS does not compute a select list that cannot change its result. Only
   volatile calls need to go here; the optimiser drops the other unused columns. */
static void drop_volatile_targets(Binder *b, Select *select)
{
    const Level *level = select->level;
    Tail *tail = &select->tail;

    if (level->aggs.count || select->having || level->has_grouping_sets ||
        level->window_calls.count || level->sets.count || select->ast->locking.count ||
        tail->offset || (tail->limit && tail->limit->kind != EXPR_CONST))
        return;
    for (uint32_t i = 0; i < tail->targets.count; i++) {
        Target *target = &tail->targets.data[i];
        if (expr_is_volatile(target->expr))
            target->expr = expr_null(b->scope, target->expr->type);
    }
}

static Status fill_gaps(Binder *b, Select *select, Plan **plan)
{
    Level *level = select->level;
    GapfillClauses clauses = {.where = select->where, .having = select->having};

    for (uint32_t i = 0; i < select->tail.targets.count; i++)
        array_push(b->scope, &clauses.above, &select->tail.targets.data[i].expr);
    for (uint32_t i = 0; i < level->sets.count; i++)
        array_push(b->scope, &clauses.above, &level->sets.data[i].call);
    for (uint32_t i = 0; i < level->window_calls.count; i++)
        array_push(b->scope, &clauses.above, &level->window_calls.data[i].call);
    for (uint32_t i = 0; i < level->windows.count; i++) {
        Window *window = &level->windows.data[i];

        for (uint32_t k = 0; k < window->partition_count; k++)
            array_push(b->scope, &clauses.above, &window->partition[k].expr);
        for (uint32_t k = 0; k < window->order_count; k++)
            array_push(b->scope, &clauses.above, &window->order[k].expr);
    }
    if (select->qualify)
        array_push(b->scope, &clauses.above, &select->qualify);
    select->having = NULL;
    return bind_gapfill(b, level, &clauses, plan);
}

Status bind_select(Binder *b, Level *level, const AstSelect *ast, bool keep_unknown,
                   BoundQuery *out)
{
    Status st = OK;
    Select select = {
        .ast = ast, .level = level, .tail = {.ast = ast, .keep_unknown = keep_unknown}};
    Level early = {0}, windowed = {0};
    bool is_in_exists = b->exists_query == &ast->node;

    level->joins_open = true;
    TRY(bind_clauses(b, &select));
    level->joins_open = false;
    take_sets(b, level, &select.grouping.groups, &early);
    TRY(regroup_all(b, &select));
    if (is_in_exists && early.sets.count == 0)
        drop_volatile_targets(b, &select);
    for (uint32_t i = 0; select.grouping.sets.count && i < select.grouping.groups.count; i++) {
        Expr *group = select.grouping.groups.data[i];
        if (bind_equality_key(b, group) != group)
            return bind_unsupported(b, group->location,
                                    "grouping sets under a nondeterministic collation are");
    }
    Plan *plan = select.from ? select.from : bind_one_row(b);
    plan = bind_sets_plan(b, &early, bind_filter(b, plan, select.where));
    if (select.aggregated)
        plan = bind_aggregate_plan(b, &select.grouping, plan);
    if (bind_has_gapfill(&select.grouping))
        TRY(fill_gaps(b, &select, &plan));
    TRY(bind_grouping_plan(b, &select.grouping, &plan));
    plan = bind_filter(b, plan, select.having);
    ExprList keys = window_keys(b, level);

    take_sets(b, level, &keys, &windowed);
    plan = bind_sets_plan(b, &windowed, plan);
    plan = bind_share_window_keys(b, level, &select.tail.targets, plan);
    TRY(bind_window_plan(b, level, &plan));
    plan = bind_filter(b, plan, select.qualify);
    TRY(bind_tail_plan(b, level, &select.tail, plan, out));
done:
    return st;
}

Status bind_query(Binder *b, Level *up, const AstNode *query, bool keep_unknown, BoundQuery *out)
{
    Status st = OK;
    const AstSelect *ast = (const AstSelect *)query;
    Level *level = scope_new(b->scope, Level);

    TRY(bind_enter(b, query->location));
    level_init(level, up);
    if (!ast_is(query, AST_SELECT))
        st = bind_unsupported(b, query->location, "data-modifying statements here are");
    if (st == OK)
        ast = bind_inherit_lock(b, level, ast);
    if (st == OK && ast->with)
        st = bind_with(b, level, ast->with);
    if (st == OK && ast->setop != AST_SETOP_NONE)
        st = bind_setop(b, level, ast, keep_unknown, out);
    else if (st == OK && ast->values.count > 0)
        st = bind_values(b, level, ast, keep_unknown, out);
    else if (st == OK)
        st = bind_select(b, level, ast, keep_unknown, out);
    bind_leave(b);
    TRY(st);
    if (ast->with)
        out->plan = bind_with_wrap(b, level, ast->with, out->plan);
done:
    return st;
}
