// SPDX-License-Identifier: Apache-2.0
//
// One walk from the top collects the columns in use, the readers of a CTE before the CTE. Each
// reader becomes a projection that gives NULL for the dropped columns, which prune.c then removes.
#include "sql/optimise/cte_columns.h"

typedef struct Readers {
    struct Readers *outer;
    uint32_t cte;
    ARRAY(Plan *) refs;
} Readers;

typedef struct Walk {
    Optimiser *o;
    IdSet used;
    Readers *readers; /* of the innermost CTE */
} Walk;

static void visit(Walk *walk, Plan *plan, bool uses_all);

static bool visit_subquery(void *arg, Expr *expr)
{
    if (expr->kind == EXPR_SUBQUERY)
        visit(arg, expr->subquery.plan, true);
    return true;
}

static void note_expr(void *arg, Expr **expr)
{
    Walk *walk = arg;

    idset_add_expr(walk->o->scope, &walk->used, *expr);
    expr_walk(*expr, visit_subquery, walk);
}

static bool is_recursive(const Plan *plan)
{
    return plan && (plan->kind == PLAN_RECURSIVE || is_recursive(plan->children[0]) ||
                    is_recursive(plan->children[1]));
}

static void narrow_reader(Optimiser *o, Plan *ref, const bool *kept)
{
    Plan *narrow = plan_new(o->scope, PLAN_CTE_REF, ref->columns_count);
    ExprList exprs = {0};

    narrow->cte = ref->cte;
    narrow->columns_count = 0;
    for (uint32_t i = 0; i < ref->columns_count; i++) {
        const PlanColumn *column = &ref->columns[i];
        if (kept[i])
            narrow->columns[narrow->columns_count++] = *column;
        array_push(o->scope, &exprs,
                   kept[i] ? plan_column_expr(o->scope, column)
                           : expr_null(o->scope, column->type));
    }
    ref->kind = PLAN_PROJECT;
    ref->project.exprs = exprs;
    ref->children[0] = narrow;
}

static void narrow_cte(const Walk *walk, Plan *with, const Readers *readers)
{
    Optimiser *o = walk->o;
    Plan *common = with->children[0];
    bool *kept = scope_new_array(o->scope, bool, common->columns_count + 1);
    PlanColumn *columns = scope_new_array(o->scope, PlanColumn, common->columns_count + 1);
    uint32_t count = 0;

    for (uint32_t i = 0; i < common->columns_count; i++) {
        for (uint32_t k = 0; k < readers->refs.count; k++) {
            const Plan *ref = readers->refs.data[k];
            kept[i] |= i < ref->columns_count && idset_has(&walk->used, ref->columns[i].id);
        }
        if (kept[i])
            columns[count++] = common->columns[i];
    }
    if (count == common->columns_count || plan_is_volatile(common) || is_recursive(common))
        return;
    with->children[0] = plan_shaped(o->scope, common, columns, count);
    for (uint32_t k = 0; k < readers->refs.count; k++) {
        if (readers->refs.data[k]->kind == PLAN_CTE_REF) /* a shared subquery is listed twice */
            narrow_reader(o, readers->refs.data[k], kept);
    }
}

static void visit_cte(Walk *walk, Plan *with)
{
    Readers *readers = scope_new(walk->o->scope, Readers);

    *readers = (Readers){.outer = walk->readers, .cte = with->cte.id};
    walk->readers = readers;
    visit(walk, with->children[1], false);
    walk->readers = readers->outer;
    narrow_cte(walk, with, readers);
    visit(walk, with->children[0], true);
}

static void visit(Walk *walk, Plan *plan, bool uses_all)
{
    for (uint32_t i = 0; uses_all && i < plan->columns_count; i++)
        idset_add(walk->o->scope, &walk->used, plan->columns[i].id);
    if (plan->kind == PLAN_CTE) {
        visit_cte(walk, plan);
        return;
    }
    for (Readers *readers = walk->readers; plan->kind == PLAN_CTE_REF && readers;
         readers = readers->outer) {
        if (readers->cte == plan->cte.id) {
            array_push(walk->o->scope, &readers->refs, plan);
            return;
        }
    }
    if (plan->kind != PLAN_PROJECT)
        plan_each_expr(plan, note_expr, walk);
    for (uint32_t i = 0; plan->kind == PLAN_PROJECT && i < plan->columns_count; i++) {
        Expr **expr = &plan->project.exprs.data[i];
        if ((*expr)->kind != EXPR_COLUMN || idset_has(&walk->used, plan->columns[i].id))
            note_expr(walk, expr);
    }
    for (int i = 1; i >= 0; i--) { /* a lateral right side uses columns of the left */
        if (plan->children[i])
            visit(walk, plan->children[i], !plan_names_its_inputs(plan));
    }
}

void cte_drop_columns(Optimiser *o, Plan *plan)
{
    if (!o->env->planner.as_written && !paths_are_off(o) && o->cte_next > 1)
        visit(&(Walk){.o = o}, plan, true);
}
