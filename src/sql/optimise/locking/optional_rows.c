// SPDX-License-Identifier: Apache-2.0
//
// A row that an outer join makes up cannot be locked. But where conditions reject such rows, the
// join is an inner one, and the lock is allowed. See locking.h.
#include "sql/optimise/carry.h"
#include "sql/optimise/locking/locking.h"

static bool rejects_missing(Optimiser *o, const ExprList *conditions, const Plan *side)
{
    IdSet columns = idset_of_plan(o->scope, side);

    for (uint32_t i = 0; i < conditions->count; i++) {
        if (condition_rejects_nulls(o, simplify(o, conditions->data[i]), &columns))
            return true;
    }
    return false;
}

static void reduce_join(Optimiser *o, Plan *join, const ExprList *conditions)
{
    static const JoinType of_full[] = {JOIN_LEFT, JOIN_RIGHT};

    for (int side = 0; side < 2; side++) {
        if (join_side_is_optional(join, side) &&
            rejects_missing(o, conditions, join->children[side]))
            join->join.type = join->join.type == JOIN_FULL ? of_full[side] : JOIN_INNER;
    }
}

/* Only for columns that the projection renames, since computed ones could grow without limit. */
static void rename_below(Optimiser *o, const Plan *project, ExprList *conditions)
{
    U64Map *names = u64map_new(o->scope);

    for (uint32_t i = 0; i < project->columns_count; i++) {
        if (project->project.exprs.data[i]->kind == EXPR_COLUMN)
            u64map_put(names, project->columns[i].id, project->project.exprs.data[i]);
    }
    list_substitute(o, conditions, names);
}

bool locking_require_row(Optimiser *o, Plan *plan, ColumnId key)
{
    ExprList conditions = {0};

    while (plan && plan_column(plan, key)) {
        int side = plan->children[1] && plan_column(plan->children[1], key);

        if (plan->kind == PLAN_PROJECT) {
            const Expr *value = plan->project.exprs.data[plan_column(plan, key) - plan->columns];
            key = value->kind == EXPR_COLUMN ? value->column.id : 0;
            if (conditions.count)
                rename_below(o, plan, &conditions);
        } else if (plan->kind == PLAN_FILTER) {
            list_append(o->scope, &conditions, &plan->filter.conditions);
        } else if (plan->kind == PLAN_JOIN) {
            reduce_join(o, plan, &conditions);
            if (join_side_is_optional(plan, side))
                return false;
            if (plan->join.type == JOIN_INNER)
                list_append(o->scope, &conditions, &plan->join.conditions);
        } else if (plan->kind != PLAN_LOCK_ROWS) {
            conditions.count = 0;
        }
        plan = plan->children[side];
    }
    return true;
}
