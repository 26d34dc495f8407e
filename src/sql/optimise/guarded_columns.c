// SPDX-License-Identifier: Apache-2.0
//
// A view's column is computed for every row, before the query above sees it. Where CASE, COALESCE,
// AND, OR or FILTER guards a column that can fail or is costly, its expression takes its place, as
// in PostgreSQL. Pruning then drops the column unless something else reads it. This runs on the
// bound plan, so that rechecks and unnested subqueries keep the guards. See optimise_int.h.
#include "sql/optimise/carry.h"
#include "sql/plan/effects.h"
#include "sql/plan/row_order.h"

/* Of the expression nodes put in place of one column. Views over views can double them at each
   level. */
#define EXPANDED_NODES_MAX 256u

// --- a column's expression ----------------------------------------------------------------------

/* A constant that a projection on the optional side of an outer join has yet to get. Above the join
   it tells whether the row exists. */
typedef struct Presence {
    Plan *project;
    PlanColumn column;
} Presence;

typedef struct Expansion {
    Optimiser *o;
    uint32_t nodes;
    ARRAY(Presence) presences;
} Expansion;

/* The plan whose columns are being replaced. */
typedef struct Source {
    Expansion *e;
    Plan *plan;
    bool is_optional; /* an outer join above may have put NULL in their place */
} Source;

static Expr *expand_column(void *arg, Expr *expr);

static Expr *expand(Source source, const Expr *expr)
{
    return expr_rewrite(source.e->o->scope, expr, expand_column, &source);
}

static bool count_node(void *count, Expr *expr)
{
    (void)expr;
    return ++*(uint32_t *)count <= EXPANDED_NODES_MAX;
}

static bool may_move(const Source *s, Expr *value, const Expr *column)
{
    if (value->kind != EXPR_COLUMN)
        expr_walk(value, count_node, &s->e->nodes);
    return s->e->nodes <= EXPANDED_NODES_MAX && type_equal(value->type, column->type) &&
           !expr_has_subquery(value) && !node_is_volatile(s->plan);
}

static Expr *if_present(const Source *s, Expr *value)
{
    Optimiser *o = s->e->o;
    Presence presence = {s->plan, {column_new(o), sql_type(OID_BOOL), "present"}};

    array_push(o->scope, &s->e->presences, presence);
    return expr_guarded(o->scope, plan_column_expr(o->scope, &presence.column), value);
}

static Expr *expand_projected(const Source *s, Expr *value, Expr *column)
{
    if (plan_follows_summary(s->plan) || !may_move(s, value, column))
        return column;
    value = expand((Source){s->e, s->plan->children[0], false}, value);
    if (!s->is_optional)
        return value;
    /* Above the join it could run for many more rows. */
    return expr_is_partial(value) && !expr_is_costly(value) ? if_present(s, value) : column;
}

static Expr *expand_joined(const Source *s, Expr *column)
{
    const Plan *join = s->plan;
    int side = plan_column(join->children[0], column->column.id) == NULL;
    bool is_optional = s->is_optional || join_side_is_optional(join, side);
    Expr *value = expand((Source){s->e, join->children[side], is_optional}, column);

    if (side == 1 && join->join.dependent)
        value = expand((Source){s->e, join->children[0], s->is_optional}, value);
    return value;
}

static Expr *expand_column(void *arg, Expr *expr)
{
    const Source *s = arg;
    Plan *plan = s->plan;
    const PlanColumn *column =
        expr->kind == EXPR_COLUMN ? plan_column(plan, expr->column.id) : NULL;

    if (column == NULL)
        return expr;
    ptrdiff_t at = column - plan->columns;
    if (plan->kind == PLAN_VALUES && plan->values.rows_count == 1 && !s->is_optional)
        return may_move(s, plan->values.rows[0].data[at], expr) ? plan->values.rows[0].data[at]
                                                                : expr;
    if (!plan_can_carry(plan))
        return expr;
    switch (plan->kind) {
    case PLAN_PROJECT: return expand_projected(s, plan->project.exprs.data[at], expr);
    case PLAN_JOIN: return expand_joined(s, expr);
    case PLAN_FILTER:
    case PLAN_SORT:
    case PLAN_WINDOW: return expand((Source){s->e, plan->children[0], s->is_optional}, expr);
    default: return expr;
    }
}

static bool needs_guard(const Expr *expr)
{
    return expr->kind != EXPR_COLUMN && (expr_is_partial(expr) || expr_is_costly(expr));
}

/* The column's expression, whose inputs the plan then gives. NULL if the column should stay. */
static Expr *lift_column(Optimiser *o, Plan *plan, const PlanColumn *column)
{
    Expansion e = {.o = o};
    Expr *value = expand((Source){&e, plan, false}, plan_column_expr(o->scope, column));

    if (!needs_guard(value))
        return NULL;
    for (uint32_t i = 0; i < e.presences.count; i++) {
        const Presence *presence = &e.presences.data[i];
        project_add(o->scope, presence->project, &presence->column, expr_bool(o->scope, true));
        plan_carry(o, plan, presence->column.id);
    }
    IdSet used = idset_of_expr(o->scope, value);
    for (ColumnId id = idset_next(&used, 0); id; id = idset_next(&used, id))
        plan_carry(o, plan, id);
    return value;
}

// --- the expressions that guard columns ---------------------------------------------------------

/* The first argument that is not evaluated for every row; args_count if there is none. */
static uint32_t first_guarded(const Expr *expr)
{
    switch (expr->kind) {
    case EXPR_CASE:
    case EXPR_COALESCE:
    case EXPR_AND:
    case EXPR_OR: return 1;
    case EXPR_AGG: return expr->agg.filter ? 0 : expr->args_count;
    default: return expr->args_count;
    }
}

typedef struct Uses {
    Scope *scope;
    IdSet guarded, unguarded;
} Uses;

static bool note_uses(void *arg, Expr *expr)
{
    Uses *uses = arg;
    uint32_t first = first_guarded(expr);

    if (expr->kind == EXPR_COLUMN)
        idset_add(uses->scope, &uses->unguarded, expr->column.id);
    if (first >= expr->args_count)
        return true;
    for (uint32_t i = 0; i < expr->args_count; i++) {
        if (i < first)
            expr_walk(expr->args[i], note_uses, uses);
        else
            idset_add_expr(uses->scope, &uses->guarded, expr->args[i]);
    }
    if (expr->kind == EXPR_AGG)
        expr_walk(expr->agg.filter, note_uses, uses);
    return false;
}

typedef struct Walk {
    Optimiser *o;
    U64Map *seen; /* copies of a subquery share its plan */
    Plan *node;
} Walk;

/* Substitution copies a subquery's plan with its ids, which other expressions may still use. */
static bool separate_subquery(void *arg, Expr *expr)
{
    const Walk *walk = arg;

    if (expr->kind == EXPR_SUBQUERY && !u64map_get(walk->seen, (uintptr_t)expr->subquery.plan))
        subquery_clone_plan(walk->o, expr);
    return true;
}

static void expand_guarded(void *arg, Expr **expr)
{
    Walk *walk = arg;
    Optimiser *o = walk->o;
    Plan *input = walk->node->children[0];
    Uses uses = {.scope = o->scope};
    U64Map *values = NULL;

    if ((*expr)->kind == EXPR_COLUMN)
        return;
    expr_walk(*expr, note_uses, &uses);
    idset_subtract(&uses.guarded, &uses.unguarded);
    for (ColumnId id = idset_next(&uses.guarded, 0); id; id = idset_next(&uses.guarded, id)) {
        const PlanColumn *column = plan_column(input, id);
        Expr *value = column ? lift_column(o, input, column) : NULL;
        if (value == NULL)
            continue;
        values = values ? values : u64map_new(o->scope);
        u64map_put(values, id, value);
    }
    if (values == NULL)
        return;
    *expr = expr_substitute(o, *expr, values);
    expr_walk(*expr, separate_subquery, walk);
}

/* The columns that its input has gained go no further than the window. */
static void reshape_window(Optimiser *o, Plan *plan)
{
    Plan *window = scope_new(o->scope, Plan);

    *window = *plan;
    plan_renew_columns(o, window);
    *plan = *plan_shaped(o->scope, window, plan->columns, plan->columns_count);
}

static void walk_plan(Walk walk, Plan *plan);

static bool walk_subquery(void *arg, Expr *expr)
{
    const Walk *walk = arg;

    if (expr->kind == EXPR_SUBQUERY && !u64map_get(walk->seen, (uintptr_t)expr->subquery.plan)) {
        u64map_put(walk->seen, (uintptr_t)expr->subquery.plan, expr);
        walk_plan(*walk, expr->subquery.plan);
    }
    return true;
}

static void walk_expr(void *walk, Expr **expr)
{
    expr_walk(*expr, walk_subquery, walk);
}

/* From the top down, so that no reshaped window stands in the way of the nodes above it. */
static void walk_plan(Walk walk, Plan *plan)
{
    Plan *children[] = {plan->children[0], plan->children[1]};

    if (ctx_check_cancel(walk.o->ctx) != OK)
        return;
    walk.node = plan;
    plan_each_expr(plan, walk_expr, &walk);
    if (plan->kind == PLAN_PROJECT || plan->kind == PLAN_AGGREGATE || plan->kind == PLAN_WINDOW)
        plan_each_expr(plan, expand_guarded, &walk);
    if (plan->kind == PLAN_WINDOW)
        reshape_window(walk.o, plan);
    for (int i = 0; i < 2 && children[i]; i++)
        walk_plan(walk, children[i]);
}

bool guarded_columns_may_come_from(const Plan *node)
{
    const ExprList *exprs = NULL;

    if (node->kind == PLAN_PROJECT)
        exprs = &node->project.exprs;
    else if (node->kind == PLAN_VALUES && node->values.rows_count == 1)
        exprs = node->values.rows;
    for (uint32_t i = 0; exprs && i < exprs->count; i++) {
        if (needs_guard(exprs->data[i]))
            return true;
    }
    return false;
}

void guarded_columns_expand(Optimiser *o)
{
    walk_plan((Walk){.o = o, .seen = u64map_new(o->scope)}, o->statement->plan);
}
