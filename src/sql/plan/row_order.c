// SPDX-License-Identifier: Apache-2.0
//
// Each volatile call touches some state: one sequence, the clock, or anything at all. The order
// matters if two calls may touch the same state. See row_order.h.
#include "sql/plan/row_order.h"

#include "sql/plan/effects.h"
#include "sql/plan/partition.h"
#include "sql/plan/recheck.h"
#include "sql/plan/routine_call.h"

/* Beyond so many sequences, a statement is assumed to use one of them twice. */
#define STATES_MAX 16

/* Any other state is the oid of a sequence. */
enum { STATE_CLOCK = -1, STATE_SOME_SEQUENCE = 0 };

typedef struct StateUse {
    int64_t state;
    const Plan *values; /* the VALUES that uses it, or NULL */
} StateUse;

typedef struct Survey {
    StateUse uses[STATES_MAX];
    uint32_t uses_count;
    const Plan *node;   /* whose expressions are being visited */
    bool enters_stable; /* subqueries */
    bool is_in_write;   /* a subquery in a modification's own expressions is being visited */
    bool is_shared;
    bool touches_while_writing;
    bool touches_anything, reads_settings;
} Survey;

static void survey_plan(Survey *survey, const Plan *plan);

typedef void Visit(void *arg, Expr **expr);

static void each_of_part(const ModifyPlan *part, Visit *visit, void *arg);

static void each_beside_plan(const ModifyPlan *modify, Visit *visit, void *arg)
{
    for (uint32_t i = 0; modify->triggers && i < modify->triggers->triggers.count; i++) {
        if (modify->triggers->triggers.data[i].when)
            visit(arg, &modify->triggers->triggers.data[i].when);
    }
    for (uint32_t i = 0; i < modify->actions_count; i++)
        each_of_part(modify->actions[i].modify, visit, arg);
    for (uint32_t i = 0; modify->routing && i < modify->routing->leaves.count; i++) {
        for (int kind = 0; kind < MODIFY_MERGE; kind++)
            each_of_part(modify->routing->leaves.data[i].plans[kind], visit, arg);
    }
}

static void each_of_part(const ModifyPlan *part, Visit *visit, void *arg)
{
    if (part == NULL)
        return;
    for (uint32_t i = 0; i < part->checks_count; i++)
        visit(arg, &part->checks[i].expr);
    each_beside_plan(part, visit, arg);
}

/* Also the conditions of triggers, and the checks of partitions and of MERGE's clauses, which
   belong to plans of their own. */
static void each_own_expr(const Plan *plan, Visit *visit, void *arg)
{
    plan_each_expr((Plan *)plan, visit, arg);
    if (plan->kind == PLAN_MODIFY)
        each_beside_plan(&plan->modify, visit, arg);
}

static bool states_overlap(int64_t a, int64_t b)
{
    return a == b || (a != STATE_CLOCK && b != STATE_CLOCK &&
                      (a == STATE_SOME_SEQUENCE || b == STATE_SOME_SEQUENCE));
}

/* VALUES evaluates row after row in any case, so calls within one do not conflict. */
static void note_state(Survey *survey, int64_t state)
{
    const Plan *values = survey->node->kind == PLAN_VALUES ? survey->node : NULL;
    bool is_known = false;

    for (uint32_t i = 0; i < survey->uses_count; i++) {
        const StateUse *use = &survey->uses[i];
        if (values && use->values == values)
            is_known |= use->state == state;
        else
            survey->is_shared |= states_overlap(use->state, state);
    }
    if (is_known)
        return;
    if (survey->uses_count < STATES_MAX)
        survey->uses[survey->uses_count++] = (StateUse){state, values};
    else
        survey->is_shared = true;
}

static void note_call(Survey *survey, const Expr *call)
{
    const FuncInfo *info = call->func.info;

    survey->reads_settings |=
        info->volatility != IMMUTABLE && (info->is_routine || info->is_session_constant);
    if (info->volatility != VOLATILE || info->touches == TOUCHES_NOTHING)
        return;
    survey->touches_while_writing |= survey->node->kind == PLAN_MODIFY;
    if (info->uses_sequence)
        note_state(survey, call->args_count && call->args[0]->kind == EXPR_CONST
                               ? call->args[0]->constant.int64
                               : STATE_SOME_SEQUENCE);
    else if (info->touches == TOUCHES_CLOCK)
        note_state(survey, STATE_CLOCK);
    else
        survey->is_shared = survey->touches_anything = true;
}

static bool survey_expr(void *arg, Expr *expr)
{
    Survey *survey = arg;

    if (expr->kind == EXPR_FUNC)
        note_call(survey, expr);
    if (expr->kind == EXPR_SUBQUERY && (!expr->subquery.is_stable || survey->enters_stable)) {
        bool was_in_write = survey->is_in_write;
        survey->is_in_write |= survey->node->kind == PLAN_MODIFY;
        survey->touches_while_writing |=
            survey->node->kind == PLAN_MODIFY && plan_is_volatile(expr->subquery.plan);
        survey_plan(survey, expr->subquery.plan);
        survey->is_in_write = was_in_write;
    }
    return true;
}

static void survey_slot(void *survey, Expr **expr)
{
    if ((*expr)->kind != EXPR_COLUMN && (*expr)->kind != EXPR_CONST)
        expr_walk(*expr, survey_expr, survey);
}

static void survey_node(Survey *survey, const Plan *plan)
{
    survey->node = plan;
    if (plan->kind == PLAN_MODIFY && modify_has_before_row(&plan->modify))
        survey->is_shared = survey->touches_while_writing = survey->touches_anything = true;
    /* A lock skips the rows that the statement has written so far. */
    survey->is_shared |= plan->kind == PLAN_LOCK_ROWS && survey->is_in_write;
    each_own_expr(plan, survey_slot, survey);
}

static void survey_plan(Survey *survey, const Plan *plan)
{
    const Plan *outer = survey->node;

    survey_node(survey, plan);
    for (int i = 0; i < 2; i++) {
        if (plan->children[i])
            survey_plan(survey, plan->children[i]);
    }
    survey->node = outer;
}

static RowOrder order_of(const Survey *survey)
{
    return !survey->is_shared              ? ROW_ORDER_NONE
           : survey->touches_while_writing ? ROW_ORDER_WRITES
                                           : ROW_ORDER_EXPRESSIONS;
}

RowOrder plan_row_order(const Plan *plan)
{
    Survey survey = {0};

    survey_plan(&survey, plan);
    return order_of(&survey);
}

RowOrder modify_row_order(const Plan *modify, Expr *const *exprs, uint32_t count)
{
    Survey survey = {0};

    ASSERT(modify->kind == PLAN_MODIFY);
    survey_node(&survey, modify);
    for (uint32_t i = 0; i < count; i++) {
        if (exprs[i])
            expr_walk(exprs[i], survey_expr, &survey);
    }
    return order_of(&survey);
}

bool plan_may_change_settings(const Plan *plan)
{
    Survey survey = {0};

    survey_plan(&survey, plan);
    return survey.touches_anything;
}

bool plan_reads_settings(const Plan *plan)
{
    Survey survey = {.enters_stable = true};

    survey_plan(&survey, plan);
    return survey.reads_settings;
}

bool node_reads_settings(const Plan *plan)
{
    Survey survey = {.enters_stable = true};

    survey_node(&survey, plan);
    return survey.reads_settings;
}

static void find_volatile(void *found, Expr **expr)
{
    *(bool *)found |= expr_is_volatile(*expr);
}

bool node_is_volatile(const Plan *plan)
{
    bool found = false;

    each_own_expr(plan, find_volatile, &found);
    return found;
}

static void find_partial(void *found, Expr **expr)
{
    *(bool *)found |= expr_is_partial(*expr);
}

bool node_is_partial(const Plan *plan)
{
    bool found = false;

    each_own_expr(plan, find_partial, &found);
    return found;
}
