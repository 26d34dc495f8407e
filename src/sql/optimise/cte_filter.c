// SPDX-License-Identifier: Apache-2.0
//
// Rows of a common table expression that none of its readers wants are not made: where every reader
// has conditions on one and the same column, "one of these holds" becomes a condition of the common
// plan. The readers keep theirs. Done before conditions are pushed down, so that it goes as far as
// any other; the users of a common plan come before it, since they may be common plans themselves.
// Those that cte_inline.c has copied into their readers are gone by then.
#include "sql/optimise/cte_filter.h"

/* A condition on its way down: on which column it is, and under what name that is known here. */
typedef struct Carried {
    const Expr *cond;
    ColumnId id, here;
} Carried;

typedef ARRAY(Carried) CarriedList;

/* Looks for the readers of one common plan. */
typedef struct ReaderSearch {
    Optimiser *o;
    const Plan *common;
    uint32_t cte;
    uint32_t readers;
    ExprList *wanted; /* by column: a condition a reader; fewer: some reader has none */
} ReaderSearch;

static void search(ReaderSearch *s, Plan *plan, const CarriedList *carried);

/* The only column that the condition is about; 0: there is none, or it has to stay in its place. */
static ColumnId single_column(Optimiser *o, const Expr *cond)
{
    IdSet used = idset_of_expr(o->scope, cond);
    ColumnId found = idset_next(&used, 0);

    if (expr_is_volatile(cond) || expr_has_subquery(cond) || expr_can_fail(cond))
        return 0;
    return idset_next(&used, found) ? 0 : found;
}

static void carry(Optimiser *o, CarriedList *to, const ExprList *conds)
{
    for (uint32_t i = 0; i < conds->count; i++) {
        ColumnId id = single_column(o, conds->data[i]);
        if (id)
            array_push(o->scope, to, (Carried){conds->data[i], id, id});
    }
}

static CarriedList copy_list(Optimiser *o, const CarriedList *from)
{
    CarriedList copy = {0};

    for (uint32_t i = 0; i < from->count; i++)
        array_push(o->scope, &copy, from->data[i]);
    return copy;
}

/* What the reader wants of column `at`, in the common plan's terms. */
static Expr *wanted_of(ReaderSearch *s, const Plan *ref, uint32_t at, const CarriedList *carried)
{
    Optimiser *o = s->o;
    ExprList conds = {0};

    for (uint32_t i = 0; i < carried->count; i++) {
        if (carried->data[i].here != ref->columns[at].id)
            continue;
        U64Map *map = u64map_new(o->scope);
        u64map_put(map, carried->data[i].id, plan_column_expr(o->scope, &s->common->columns[at]));
        array_push(o->scope, &conds, expr_substitute(o, carried->data[i].cond, map));
    }
    return expr_and(o->scope, conds.data, conds.count);
}

static void note_reader(ReaderSearch *s, const Plan *ref, const CarriedList *carried)
{
    s->readers++;
    for (uint32_t i = 0; i < ref->columns_count; i++) {
        Expr *wanted = wanted_of(s, ref, i, carried);
        if (wanted)
            array_push(s->o->scope, &s->wanted[i], wanted);
    }
}

/* Conditions on columns that a projection only passes on. */
static void search_project(ReaderSearch *s, Plan *plan, const CarriedList *carried)
{
    CarriedList below = {0};

    for (uint32_t i = 0; i < carried->count; i++) {
        for (uint32_t k = 0; k < plan->columns_count; k++) {
            const Expr *expr = plan->project.exprs.data[k];
            if (plan->columns[k].id != carried->data[i].here || expr->kind != EXPR_COLUMN)
                continue;
            Carried moved = carried->data[i];
            moved.here = expr->column.id;
            array_push(s->o->scope, &below, moved);
        }
    }
    search(s, plan->children[0], &below);
}

/* A side whose rows leave no trace unless they meet a condition has it as its own. */
static void search_join(ReaderSearch *s, Plan *plan, const CarriedList *carried)
{
    JoinType type = plan->join.type;
    CarriedList own = {0}, both = copy_list(s->o, carried);

    if (type != JOIN_FULL && type != JOIN_MARK && type != JOIN_ANTI_NULL)
        carry(s->o, &own, &plan->join.conditions);
    if (type == JOIN_INNER || type == JOIN_SEMI)
        carry(s->o, &both, &plan->join.conditions);
    if (type == JOIN_FULL)
        both = own;
    search(s, plan->children[0], &both);
    search(s, plan->children[1], type == JOIN_INNER ? &both : &own);
}

static bool search_subquery(void *arg, Expr *expr)
{
    CarriedList none = {0};

    if (expr->kind == EXPR_SUBQUERY)
        search(arg, expr->subquery.plan, &none);
    return true;
}

static void search_expr(void *arg, Expr **expr)
{
    expr_walk(*expr, search_subquery, arg);
}

static void search(ReaderSearch *s, Plan *plan, const CarriedList *carried)
{
    CarriedList none = {0}, more;

    plan_each_expr(plan, search_expr, s);
    switch (plan->kind) {
    case PLAN_CTE_REF:
        if (plan->cte.id == s->cte)
            note_reader(s, plan, carried);
        break;
    case PLAN_FILTER:
        more = copy_list(s->o, carried);
        carry(s->o, &more, &plan->filter.conditions);
        search(s, plan->children[0], &more);
        break;
    case PLAN_PROJECT: search_project(s, plan, carried); break;
    case PLAN_JOIN: search_join(s, plan, carried); break;
    default:
        for (int i = 0; i < 2; i++) {
            if (plan->children[i])
                search(s, plan->children[i], &none);
        }
        break;
    }
}

static Expr *any_of(Optimiser *o, const ExprList *conds)
{
    ExprList distinct = {0};

    for (uint32_t i = 0; i < conds->count; i++)
        list_add_once(o, &distinct, conds->data[i]);
    if (distinct.count == 1)
        return distinct.data[0];
    Expr *any = expr_new(o->scope, EXPR_OR, sql_type(OID_BOOL), distinct.count);
    memcpy(any->args, distinct.data, distinct.count * sizeof *distinct.data);
    return simplify(o, any);
}

static void filter_common(Optimiser *o, Plan *with)
{
    Plan *common = with->children[0];
    ReaderSearch s = {.o = o, .common = common, .cte = with->cte.id};
    CarriedList none = {0};
    ExprList conds = {0};

    if (plan_is_volatile(common))
        return;
    s.wanted = scope_new_array(o->scope, ExprList, common->columns_count + 1);
    search(&s, with->children[1], &none);
    for (uint32_t i = 0; i < common->columns_count && s.readers; i++) {
        if (s.wanted[i].count == s.readers)
            expr_conjuncts(o->scope, any_of(o, &s.wanted[i]), &conds);
    }
    with->children[0] = plan_filter(o->scope, common, &conds);
}

Status cte_filter(Optimiser *o, Plan **slot)
{
    Status st = OK;
    Plan *plan = *slot;

    TRY(each_subquery(o, plan, cte_filter));
    for (int i = 1; i >= 0; i--) {
        if (i == 0 && plan->kind == PLAN_CTE)
            filter_common(o, plan);
        if (plan->children[i])
            TRY(cte_filter(o, &plan->children[i]));
    }
done:
    return st;
}
