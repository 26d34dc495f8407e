// SPDX-License-Identifier: Apache-2.0
//
// Places the conditions that call predict().
// See model_filter.h.
#include "sql/optimise/model_filter.h"

#include "sql/plan/effects.h"

/* Takes them out of `conditions` and appends them to `out`. */
static void take_model_filters(Optimiser *o, ExprList *conditions, ExprList *out)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < conditions->count; i++) {
        if (expr_runs_model(conditions->data[i]))
            array_push(o->scope, out, conditions->data[i]);
        else
            conditions->data[kept++] = conditions->data[i];
    }
    conditions->count = kept;
}

void model_filters_last(Optimiser *o, ExprList *conditions)
{
    ExprList last = {0};

    take_model_filters(o, conditions, &last);
    list_append(o->scope, conditions, &last);
}

/* 0 if it is no table. */
static double table_rows(Optimiser *o, const Plan *plan)
{
    while (plan->kind == PLAN_FILTER || plan->kind == PLAN_PROJECT)
        plan = plan->children[0];
    return plan->kind == PLAN_SCAN ? table_size(o, plan->scan.table)->rows : 0;
}

/* Joins with smaller tables rarely multiply rows, and drop those whose partner is filtered out. */
static bool joins_reduce(Block *b, const BlockRel *rel)
{
    bool reduces = false;
    uint32_t inner = 0, equalities = 0;

    for (uint32_t i = 0; i < b->classes.count; i++)
        equalities += b->classes.data[i].members.count - 1;
    for (const BlockRel *other = b->rels; other < b->rels + b->rels_count; other++) {
        bool only_drops = other->op == JOIN_SEMI || other->op == JOIN_ANTI;
        if (other == rel)
            continue;
        if (!only_drops && table_rows(b->o, other->plan) > table_rows(b->o, rel->plan))
            return false;
        inner += other->op == JOIN_INNER;
        reduces |= only_drops || (other->op == JOIN_INNER && other->local.count);
    }
    return reduces && equalities >= inner; /* else there is a cross product */
}

void model_filters_after_joins(Block *b)
{
    for (BlockRel *rel = b->rels; b->rels_count > 1 && rel < b->rels + b->rels_count; rel++) {
        bool has_model = false;
        for (uint32_t i = 0; rel->op == JOIN_INNER && i < rel->local.count; i++)
            has_model |= expr_runs_model(rel->local.data[i]);
        if (has_model && joins_reduce(b, rel))
            take_model_filters(b->o, &rel->local, &b->late);
    }
}
