// SPDX-License-Identifier: Apache-2.0
//
// Finds what does not change between the runs of a plan that runs many times. A node varies if it
// reads a column of an enclosing query, or the working table of an enclosing recursion. Where a
// varying node meets an invariant input, the executor may keep that input:
// - A hash join keeps the table of its invariant side, whichever side it was planned to build.
// - A scan or filter that compares its columns with outer values becomes such a join, of one empty
//   row with the rows that pass its other conditions.
// - Any other input that takes work is stored.
// See fallbacks.h.
#include "sql/optimise/fallback/fallbacks.h"

#include "sql/optimise/paced.h"
#include "sql/plan/effects.h"
#include "sql/plan/row_order.h"
#include "sql/plan/sorted_input.h"
#include "sql/plan/term_plan.h"
#include "sql/plan/traits.h"

/* Hashing a row costs about as much as scanning and rejecting so many. */
#define SCANS_PER_BUILD 8.0

typedef struct Walk {
    Optimiser *o;
    IdSet recursions; /* the ids of those whose step is being visited */
    U64Map *seen;     /* a subquery's Plan * -> Dependence * */
} Walk;

/* What a plan or an expression takes from outside. */
typedef struct Dependence {
    IdSet columns;
    IdSet working_tables;
} Dependence;

typedef struct ExprSearch {
    Walk *walk;
    const Plan *node;
    Dependence found;
    bool reads_input; /* a column of the node's own rows */
} ExprSearch;

static Dependence visit(Walk *walk, Plan *plan);

static bool varies(const Dependence *d)
{
    return !idset_empty(&d->columns) || !idset_empty(&d->working_tables);
}

static void add_dependence(Scope *scope, Dependence *to, const Dependence *from)
{
    idset_union(scope, &to->columns, &from->columns);
    idset_union(scope, &to->working_tables, &from->working_tables);
}

// --- expressions ---------------------------------------------------------------------------------

static bool is_input_column(const Plan *node, ColumnId id)
{
    if (node->children[0] == NULL)
        return plan_column(node, id) != NULL;
    return plan_column(node->children[0], id) ||
           (node->children[1] && plan_column(node->children[1], id));
}

static void search_subquery(ExprSearch *s, Plan *plan)
{
    Scope *scope = s->walk->o->scope;
    Dependence *inner = u64map_get(s->walk->seen, (uintptr_t)plan);

    if (inner == NULL) {
        inner = scope_new(scope, Dependence);
        *inner = visit(s->walk, plan);
        u64map_put(s->walk->seen, (uintptr_t)plan, inner);
    }
    idset_union(scope, &s->found.working_tables, &inner->working_tables);
    for (ColumnId id = idset_next(&inner->columns, 0); id; id = idset_next(&inner->columns, id)) {
        if (is_input_column(s->node, id))
            s->reads_input = true;
        else
            idset_add(scope, &s->found.columns, id);
    }
}

static bool search_node(void *arg, Expr *expr)
{
    ExprSearch *s = arg;

    if (expr->kind == EXPR_SUBQUERY)
        search_subquery(s, expr->subquery.plan);
    else if (expr->kind == EXPR_COLUMN && expr->column.slot < 0)
        idset_add(s->walk->o->scope, &s->found.columns, expr->column.id);
    else if (expr->kind == EXPR_COLUMN)
        s->reads_input = true;
    return true;
}

static void search_expr(void *search, Expr **expr)
{
    expr_walk(*expr, search_node, search);
}

static ExprSearch search_in(Walk *walk, const Plan *node, Expr *expr)
{
    ExprSearch s = {.walk = walk, .node = node};

    search_expr(&s, &expr);
    return s;
}

static bool expr_varies_in(Walk *walk, const Plan *node, Expr *expr)
{
    ExprSearch s = search_in(walk, node, expr);

    return varies(&s.found);
}

// --- what can be kept ----------------------------------------------------------------------------

/* False if a node has effects, or the executor builds it together with a node above the plan. */
static bool stands_alone(const Plan *plan)
{
    if (plan == NULL)
        return true;
    if (plan->kind == PLAN_EXCHANGE || plan->kind == PLAN_MODIFY || plan->kind == PLAN_LOCK_ROWS ||
        sort_only_declares_order(plan) ||
        (plan->kind == PLAN_SETOP && (plan->setop.op == SETOP_HEAD || plan->setop.is_merged)) ||
        (plan->kind == PLAN_SCAN && plan->scan.terms && plan->scan.terms->nearest))
        return false;
    return stands_alone(plan->children[0]) && stands_alone(plan->children[1]);
}

/* Whether it gives the same rows each time, and has no effects. */
static bool is_repeatable(const Walk *walk, const Plan *plan)
{
    return stands_alone(plan) && !plan_is_volatile(plan) &&
           !(walk->o->may_change_settings && plan_reads_settings(plan)) &&
           !plan_traits(plan).has_virtual_table;
}

static void note_routine(void *found, Expr **expr)
{
    *(bool *)found |= expr_traits(*expr).has_routine;
}

/* Whether the node reads all rows of that child before it gives one. */
static bool reads_whole(const Plan *plan, int child)
{
    switch (plan->kind) {
    case PLAN_AGGREGATE: return true;
    case PLAN_SORT: return !plan->sort.presorted && !plan->sort.has_sorted_arms;
    case PLAN_CTE: return child == 0 && !plan_is_paced(plan->children[0]);
    case PLAN_JOIN:
        return child == 1 && plan->join.method == JOIN_NESTED_LOOP && !plan->join.dependent;
    default: return false;
    }
}

/* Whether a run that ends at its first row could spare calls of routines. */
static bool calls_on_demand(Plan *plan)
{
    bool found = false;

    if (plan->children[1] || !plan->children[0] || !reads_whole(plan, 0))
        plan_each_expr(plan, note_routine, &found);
    for (int i = 0; i < 2 && plan->children[i] && !found; i++)
        found = !reads_whole(plan, i) && calls_on_demand(plan->children[i]);
    return found;
}

/* The executor reads an invariant to its end, and drops its errors. That must not be noticed. */
static bool can_keep(const Walk *walk, Plan *plan)
{
    return is_repeatable(walk, plan) && !calls_on_demand(plan);
}

static double patience(const Walk *walk, double scans)
{
    return paths_are_forced(walk->o) ? 0 : scans;
}

/* Stored rows would be read no faster. */
static bool only_reads(const Plan *plan)
{
    while (plan->kind == PLAN_PROJECT || (plan->kind == PLAN_LIMIT && plan->limit.is_barrier))
        plan = plan->children[0];
    if (plan->kind == PLAN_SCAN)
        return plan->scan.filters.count == 0;
    return plan->children[0] == NULL;
}

static void keep_rows(Walk *walk, Plan *parent, int at)
{
    Plan *plan = parent->children[at];

    if (reads_whole(parent, at) ? is_repeatable(walk, plan) : can_keep(walk, plan))
        fallback_set(walk->o, plan,
                     (Fallback){.kind = FALLBACK_KEEP_ROWS,
                                .invariant = plan,
                                .patience = patience(walk, 1)});
}

// --- hash joins ----------------------------------------------------------------------------------

/* A kept table is shared, so a join that marks the rows of its build side cannot use it. A join may
   read either side whole, so that side may call routines. */
static bool keep_join_table(Walk *walk, Plan *plan, bool is_left)
{
    const JoinPlan *join = &plan->join;
    const ExprList *keys = is_left ? &join->left_keys : &join->right_keys;
    const Plan *invariant = plan->children[!is_left];
    bool swaps_sides = join->build_left != is_left;

    if (join->method != JOIN_HASH || join->dependent || keys->count == 0 ||
        join->type == JOIN_RIGHT || join->type == JOIN_FULL ||
        (is_left && (join->type != JOIN_INNER || join->keeps_order)) ||
        (swaps_sides && plan_is_volatile(plan)) || !is_repeatable(walk, invariant))
        return false;
    for (uint32_t i = 0; i < keys->count; i++) {
        if (expr_varies_in(walk, plan, keys->data[i]) || expr_traits(keys->data[i]).has_routine ||
            (walk->o->may_change_settings && !expr_is_immutable(keys->data[i])))
            return false;
    }
    Plan *copy = fallback_copy_node(walk->o, plan);
    copy->join.build_left = is_left;
    fallback_set(walk->o, plan,
                 (Fallback){.kind = FALLBACK_KEEP_TABLE,
                            .invariant = invariant,
                            .join = copy,
                            .patience = patience(walk, swaps_sides ? SCANS_PER_BUILD : 1)});
    return true;
}

// --- scans and filters ---------------------------------------------------------------------------

/* Adds the condition to the join's keys, if it equates the node's own rows with outer values. */
static bool add_key(Walk *walk, const Plan *node, Expr *condition, JoinPlan *join)
{
    Optimiser *o = walk->o;
    bool is_null_safe = condition->kind == EXPR_DISTINCT && condition->test.negated;

    if ((!is_null_safe && predicate_compare(condition) != COMPARE_EQ) ||
        expr_has_subquery(condition) || expr_traits(condition).has_routine)
        return false;
    for (int side = 0; side < 2; side++) {
        Expr *inner = condition->args[side], *outer = condition->args[!side];
        /* An earlier condition may be there to prevent the outer value's error. */
        if (expr_varies_in(walk, node, inner) || search_in(walk, node, outer).reads_input ||
            expr_is_partial(outer) || !join_key_types(o, &outer, &inner) ||
            (o->may_change_settings && !expr_is_immutable(inner)))
            continue;
        join->null_safe[join->left_keys.count] = is_null_safe;
        array_push(o->scope, &join->left_keys, outer);
        array_push(o->scope, &join->right_keys, inner);
        return true;
    }
    return false;
}

/* Sorts the conditions into the join's keys, its residual, and those that filter its build side. */
static ExprList split_conditions(Walk *walk, const Plan *node, const ExprList *conditions,
                                 JoinPlan *join)
{
    Scope *scope = walk->o->scope;
    bool has_policies = node->kind != PLAN_SCAN || node->scan.is_protected;
    ExprList invariant = {0};

    join->null_safe = scope_new_array(scope, bool, conditions->count);
    for (uint32_t i = 0; i < conditions->count; i++) {
        Expr *condition = conditions->data[i];
        bool is_varying = expr_varies_in(walk, node, condition);
        /* One that may fail is tested on the matching rows only. Policies must stay in front. */
        bool is_late = !has_policies && (expr_is_partial(condition) || expr_is_costly(condition));
        if (!is_varying && !is_late)
            array_push(scope, &invariant, condition);
        else if (!is_varying || !add_key(walk, node, condition, join))
            array_push(scope, &join->residual, condition);
    }
    return invariant;
}

/* Takes a varying end of the scan's range into the join's residual, if it can be tested there. */
static void move_bound(Walk *walk, Plan *scan, Expr **bound, const char *name, JoinPlan *join)
{
    Optimiser *o = walk->o;
    KeyBounds *bounds = &scan->scan.bounds;

    if (*bound == NULL || !expr_varies_in(walk, scan, *bound) || key_bounds_has_list(bounds) ||
        bounds->is_rounded || scan->scan.is_protected)
        return;
    Expr *column = fallback_key_column(o, scan, scan->scan.index, bounds->equal_count);
    const OperatorInfo *op =
        column ? operator_exact(name, column->type.oid, (*bound)->type.oid) : NULL;
    if (op == NULL)
        return;
    Expr *test = expr_new(o->scope, EXPR_FUNC, sql_type(OID_BOOL), 2);
    test->func.op = op;
    test->func.info = op->func;
    test->args[0] = column;
    test->args[1] = *bound;
    array_push(o->scope, &join->residual, test);
    *bound = NULL;
    scan->scan.rows_read = table_size(o, scan->scan.table)->rows;
}

/* The node with only these conditions; NULL if it still varies. */
static Plan *with_conditions(Walk *walk, const Plan *node, ExprList conditions, JoinPlan *join)
{
    Plan *copy = fallback_copy_node(walk->o, node);
    ExprSearch s = {.walk = walk, .node = copy};

    if (node->kind == PLAN_FILTER) {
        copy->filter.conditions = conditions;
        return conditions.count ? copy : node->children[0];
    }
    copy->scan.filters = conditions;
    copy->scan.guard = NULL;
    copy->scan.rivals = NULL;
    copy->scan.stops_early = false;
    if (copy->scan.method == SCAN_FULL) /* they only try to spare it some rows */
        copy->scan.branches = (ScanBranches){0};
    /* The range would go behind the other conditions, so none of them may need it as a guard. */
    KeyBounds *bounds = &copy->scan.bounds;
    if (!node_is_partial(node) && !plan_traits(node).has_routine) {
        move_bound(walk, copy, &bounds->low, bounds->low_inclusive ? ">=" : ">", join);
        move_bound(walk, copy, &bounds->high, bounds->high_inclusive ? "<=" : "<", join);
    }
    plan_each_expr(copy, search_expr, &s);
    return varies(&s.found) ? NULL : copy;
}

/* Hashing groups costs little beside computing them again. */
static double scans_before_build(const Plan *plan)
{
    while (plan->kind == PLAN_PROJECT || plan->kind == PLAN_FILTER)
        plan = plan->children[0];
    return plan->kind == PLAN_AGGREGATE ? 1 : SCANS_PER_BUILD;
}

/* The join has no left columns, so the conditions keep their slots. */
static bool keep_lookup_table(Walk *walk, Plan *node, const ExprList *conditions)
{
    Scope *scope = walk->o->scope;
    JoinPlan keys = {.type = JOIN_INNER, .method = JOIN_HASH, .keeps_order = true};

    if (conditions->count == 0 || node_is_volatile(node))
        return false;
    ExprList rest = split_conditions(walk, node, conditions, &keys);
    Plan *invariant = keys.left_keys.count ? with_conditions(walk, node, rest, &keys) : NULL;
    if (invariant == NULL || !can_keep(walk, invariant))
        return false;
    Plan *one_row = plan_new(scope, PLAN_VALUES, 0), *join = plan_new(scope, PLAN_JOIN, 0);
    one_row->values.rows_count = 1;
    one_row->values.rows = scope_new(scope, ExprList);
    one_row->node_id = UINT32_MAX;
    join->join = keys;
    join->children[0] = one_row;
    join->children[1] = invariant;
    join_set_columns(walk->o, join);
    fallback_set(walk->o, node,
                 (Fallback){.kind = FALLBACK_KEEP_TABLE,
                            .invariant = invariant,
                            .join = join,
                            .patience = patience(walk, scans_before_build(invariant))});
    return true;
}

// --- the walk ------------------------------------------------------------------------------------

/* The node varies, and its child `at` does not. */
static void keep_input(Walk *walk, Plan *plan, int at)
{
    Plan *child = plan->children[at];

    switch (plan->kind) {
    case PLAN_FILTER:
        if (keep_lookup_table(walk, plan, &plan->filter.conditions))
            return;
        break;
    case PLAN_JOIN:
        if ((at == 1 && plan->join.method == JOIN_INDEX) || keep_join_table(walk, plan, at == 0))
            return;
        break;
    case PLAN_CTE:
        if (at == 0)
            keep_rows(walk, plan, at);
        return;
    case PLAN_SETOP:
    case PLAN_PROJECT:
    case PLAN_AGGREGATE:
    case PLAN_SORT:
    case PLAN_LIMIT: break;
    default: return;
    }
    if (!only_reads(child))
        keep_rows(walk, plan, at);
}

static Dependence visit_second_child(Walk *walk, Plan *plan)
{
    IdSet own = {0}, enclosing = walk->recursions;

    if (plan->kind != PLAN_RECURSIVE)
        return visit(walk, plan->children[1]);
    idset_add(walk->o->scope, &own, plan->cte.id);
    idset_union(walk->o->scope, &own, &enclosing);
    walk->recursions = own;
    Dependence step = visit(walk, plan->children[1]);
    walk->recursions = enclosing;
    return step;
}

/* Removes what the node itself gives to its second child. */
static void drop_own(Scope *scope, const Plan *plan, Dependence *second)
{
    IdSet own = {0};

    if (plan->kind == PLAN_RECURSIVE) {
        idset_add(scope, &own, plan->cte.id);
        idset_subtract(&second->working_tables, &own);
    } else if (plan->kind == PLAN_JOIN && varies(second) &&
               (plan->join.dependent || plan->join.method == JOIN_INDEX)) {
        own = idset_of_plan(scope, plan->children[0]);
        idset_subtract(&second->columns, &own);
    }
}

static Dependence visit(Walk *walk, Plan *plan)
{
    Scope *scope = walk->o->scope;
    ExprSearch s = {.walk = walk, .node = plan};
    bool child_varies[2] = {false, false};

    plan_each_expr(plan, search_expr, &s);
    if (plan->kind == PLAN_CTE_REF && idset_has(&walk->recursions, plan->cte.id))
        idset_add(scope, &s.found.working_tables, plan->cte.id);
    for (int i = 0; i < 2 && plan->children[i]; i++) {
        Dependence below = i ? visit_second_child(walk, plan) : visit(walk, plan->children[0]);
        child_varies[i] = varies(&below);
        if (i == 1)
            drop_own(scope, plan, &below);
        add_dependence(scope, &s.found, &below);
    }
    if (plan->kind == PLAN_MODIFY || !varies(&s.found))
        return (Dependence){0};
    if (plan->kind == PLAN_SCAN)
        keep_lookup_table(walk, plan, &plan->scan.filters);
    for (int i = 0; i < 2 && plan->children[i]; i++) {
        if (!child_varies[i])
            keep_input(walk, plan, i);
    }
    return s.found;
}

void fallbacks_for_invariants(Optimiser *o, Plan *plan)
{
    visit(&(Walk){.o = o, .seen = u64map_new(o->scope)}, plan);
}
