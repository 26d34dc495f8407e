// SPDX-License-Identifier: Apache-2.0
//
// Partial aggregation. The data nodes compute ordinary aggregates, which ordinary aggregates
// combine on the coordinator, so no aggregate's internal state crosses the network.
#include "sql/optimise/distribute/distribute.h"

static const struct {
    KnownAgg known;
    const char *combined_by;
} combinable[] = {
    {AGG_COUNT, "sum"},       {AGG_SUM, "sum"},           {AGG_MIN, "min"},
    {AGG_MAX, "max"},         {AGG_BOOL_AND, "bool_and"}, {AGG_BOOL_OR, "bool_or"},
    {AGG_BIT_AND, "bit_and"}, {AGG_BIT_OR, "bit_or"},     {AGG_BIT_XOR, "bit_xor"},
};

typedef struct Split {
    Optimiser *o;
    Plan *partial, *final;
} Split;

static Expr *cast_to(Scope *scope, Expr *value, SqlType type)
{
    if (!value || type_equal(value->type, type))
        return value;
    Expr *cast = expr_new(scope, EXPR_CAST, type, 1);
    cast->args[0] = value;
    return cast;
}

/* NULL: there is no such aggregate for the type. */
static Expr *call_of(Scope *scope, const char *name, Expr *arg, Expr *filter)
{
    uint32_t count;
    const AggInfo *const *all = agg_overloads(str_from(name), &count);

    for (uint32_t i = 0; i < count; i++) {
        if (all[i]->args_count != 1 ||
            (all[i]->args[0] != arg->type.oid && all[i]->args[0] != OID_ANY))
            continue;
        Expr *call =
            expr_new(scope, EXPR_AGG,
                     all[i]->derive ? all[i]->derive(&arg->type, 1) : sql_type(all[i]->result), 1);
        call->args[0] = arg;
        call->agg.info = all[i];
        call->agg.filter = filter;
        return call;
    }
    return NULL;
}

/* Adds an output, of groups before aggregates; returns its column. */
static Expr *add_output(Optimiser *o, Plan *plan, Expr *expr)
{
    ExprList *list = expr->kind == EXPR_AGG ? &plan->aggregate.aggs : &plan->aggregate.groups;
    const char *name = expr->kind == EXPR_AGG      ? expr->agg.info->name
                       : expr->kind == EXPR_COLUMN ? expr->column.name
                                                   : "key";

    array_push(o->scope, list, expr);
    plan->columns[plan->columns_count++] = (PlanColumn){o->column_next, expr->type, name};
    return expr_column(o->scope, o->column_next++, expr->type, name);
}

/* The value of the call over all shards, in some type; NULL: it cannot be combined. */
static Expr *combine(const Split *split, Expr *call)
{
    Optimiser *o = split->o;

    for (size_t i = 0; call && i < ARRAY_COUNT(combinable); i++) {
        if (call->agg.info->known != combinable[i].known)
            continue;
        Expr *total =
            call_of(o->scope, combinable[i].combined_by, add_output(o, split->partial, call), NULL);
        return total ? add_output(o, split->final, total) : NULL;
    }
    return NULL;
}

/* Without rows the sum is NULL, so nothing is divided by zero. */
static Expr *combine_average(const Split *split, const Expr *call)
{
    Scope *scope = split->o->scope;
    SqlType type = sql_type(call->type.oid);
    Expr *arg = type.oid == OID_FLOAT8 ? cast_to(scope, call->args[0], type) : call->args[0];
    Expr *quotient = expr_new(scope, EXPR_FUNC, type, 2);

    if (type.oid != OID_NUMERIC && type.oid != OID_FLOAT8)
        return NULL;
    quotient->func.op = operator_exact("/", type.oid, type.oid);
    quotient->func.info = quotient->func.op->func;
    quotient->args[0] =
        cast_to(scope, combine(split, call_of(scope, "sum", arg, call->agg.filter)), type);
    quotient->args[1] =
        cast_to(scope, combine(split, call_of(scope, "count", arg, call->agg.filter)), type);
    return quotient->args[0] && quotient->args[1] ? quotient : NULL;
}

static Plan *stage_like(Scope *scope, const Plan *plan, Plan *child)
{
    Plan *stage = plan_new(scope, PLAN_AGGREGATE, 2 * plan->columns_count);

    stage->columns_count = 0;
    stage->children[0] = child;
    stage->rows_estimate = plan->rows_estimate;
    stage->cost = plan->cost;
    stage->aggregate.method = plan->aggregate.method;
    stage->aggregate.groups_estimate = plan->aggregate.groups_estimate;
    return stage;
}

bool distribute_split_aggregate(Optimiser *o, Plan **slot, const Spread *below)
{
    const AggregatePlan *whole = &(*slot)->aggregate;
    Plan *partial = stage_like(o->scope, *slot, (*slot)->children[0]);
    Split split = {o, partial, stage_like(o->scope, *slot, partial)};
    Plan *result = plan_over(o->scope, PLAN_PROJECT, *slot);

    for (uint32_t i = 0; i < whole->groups.count; i++)
        array_push(o->scope, &result->project.exprs,
                   add_output(o, split.final, add_output(o, partial, whole->groups.data[i])));
    for (uint32_t i = 0; i < whole->aggs.count; i++) {
        Expr *call = whole->aggs.data[i];
        Expr *value = call->agg.info->known == AGG_AVG ? combine_average(&split, call)
                                                       : combine(&split, call);
        if (!value || call->agg.distinct)
            return false;
        array_push(o->scope, &result->project.exprs, cast_to(o->scope, value, call->type));
    }
    if (!optimiser_expect(o, result->project.exprs.count == result->columns_count,
                          "a split aggregate has lost a column"))
        return false;
    partial->aggregate.is_partial = true;
    distribute_gather(o, &split.final->children[0], below);
    result->children[0] = split.final;
    *slot = result;
    return true;
}
