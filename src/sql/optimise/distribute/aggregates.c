// SPDX-License-Identifier: Apache-2.0
//
// Aggregates on the shards. The data nodes compute ordinary aggregates, which ordinary aggregates
// combine; only sketches send their states. Few groups are combined on the
// coordinator. Many are shuffled, or their rows are, and stay on the shards.
#include "sql/optimise/distribute/distribute.h"

#include "func/analytics/sketch.h"

static const struct {
    KnownAgg known;
    const char *combined_by;
} combinable[] = {
    {AGG_COUNT, "sum"},       {AGG_SUM, "sum"},           {AGG_MIN, "min"},
    {AGG_MAX, "max"},         {AGG_BOOL_AND, "bool_and"}, {AGG_BOOL_OR, "bool_or"},
    {AGG_BIT_AND, "bit_and"}, {AGG_BIT_OR, "bit_or"},     {AGG_BIT_XOR, "bit_xor"},
    {AGG_COUNT_IF, "sum"},
};

typedef struct Split {
    Optimiser *o;
    Plan *partial, *final, *result;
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

    if (call->agg.distinct || (type.oid != OID_NUMERIC && type.oid != OID_FLOAT8))
        return NULL;
    quotient->func.op = operator_exact("/", type.oid, type.oid);
    quotient->func.info = quotient->func.op->func;
    quotient->args[0] =
        cast_to(scope, combine(split, call_of(scope, "sum", arg, call->agg.filter)), type);
    quotient->args[1] =
        cast_to(scope, combine(split, call_of(scope, "count", arg, call->agg.filter)), type);
    return quotient->args[0] && quotient->args[1] ? quotient : NULL;
}

/* Each shard also sends the key of its chosen row, by which the same aggregate chooses again. */
static Expr *combine_by_key(const Split *split, Expr *call)
{
    Optimiser *o = split->o;

    if (call->agg.distinct)
        return NULL;
    Expr *key = expr_copy(o->scope, call), *total = expr_new(o->scope, EXPR_AGG, call->type, 2);
    if (call->agg.info->known == AGG_ARG_EXTREME) {
        Expr *conditions[] = {expr_new(o->scope, EXPR_IS_NULL, sql_type(OID_BOOL), 1),
                              key->agg.filter};

        conditions[0]->args[0] = key->args[0];
        conditions[0]->test.negated = true;
        key->agg.filter = expr_and(o->scope, conditions, key->agg.filter ? 2 : 1);
    }
    key->args[0] = expr_copy(o->scope, key->args[1]);
    key->type = key->args[0]->type;
    total->agg.info = call->agg.info;
    total->args[0] = add_output(o, split->partial, call);
    total->args[1] = add_output(o, split->partial, key);
    return add_output(o, split->final, total);
}

static Expr *combine_sketches(const Split *split, const Expr *call)
{
    Optimiser *o = split->o;
    Expr *state = expr_copy(o->scope, call), *total = expr_new(o->scope, EXPR_AGG, call->type, 1);

    state->agg.info = sketch_stage(call->agg.info, SKETCH_SAVE);
    state->type = sql_type(OID_BYTEA);
    total->agg.info = sketch_stage(call->agg.info, SKETCH_MERGE);
    total->args[0] = add_output(o, split->partial, state);
    return add_output(o, split->final, total);
}

static Expr *combine_any(const Split *split, Expr *call)
{
    if (agg_is_sketch(call->agg.info))
        return sketch_is_stage(call->agg.info) ? NULL : combine_sketches(split, call);
    if (agg_picks_by_key(call->agg.info))
        return combine_by_key(split, call);
    return call->agg.info->known == AGG_AVG ? combine_average(split, call) : combine(split, call);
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

/* The one argument of all DISTINCT calls; NULL if there is none. False if they have several. */
static bool find_distinct_argument(const AggregatePlan *whole, Expr **out)
{
    *out = NULL;
    for (uint32_t i = 0; i < whole->aggs.count; i++) {
        const Expr *call = whole->aggs.data[i];

        if (!call->agg.distinct)
            continue;
        if (call->args_count != 1 || (*out && !expr_equal(*out, call->args[0])))
            return false;
        *out = call->args[0];
    }
    return true;
}

/* Makes the nodes that replace the aggregate; false: it cannot be split. */
static bool split_aggregate(Optimiser *o, Plan *plan, Split *out)
{
    const AggregatePlan *whole = &plan->aggregate;
    Plan *partial = stage_like(o->scope, plan, plan->children[0]);
    Plan *result = plan_over(o->scope, PLAN_PROJECT, plan);

    *out = (Split){o, partial, stage_like(o->scope, plan, partial), result};
    for (uint32_t i = 0; i < whole->groups.count; i++)
        array_push(o->scope, &result->project.exprs,
                   add_output(o, out->final, add_output(o, partial, whole->groups.data[i])));
    for (uint32_t i = 0; i < whole->aggs.count; i++) {
        Expr *call = whole->aggs.data[i];
        Expr *value = combine_any(out, call);
        if (!value)
            return false;
        array_push(o->scope, &result->project.exprs, cast_to(o->scope, value, call->type));
    }
    partial->aggregate.is_partial = true;
    result->children[0] = out->final;
    return optimiser_expect(o, result->project.exprs.count == result->columns_count,
                            "a split aggregate has lost a column");
}

static Spread place_final(Optimiser *o, const Split *split, const Table *table, ExprList pinned)
{
    Plan *final = split->final;
    Spread spread = {.table = table, .pinned = pinned};

    if (!distribute_can_ship(split->result) ||
        !distribute_regroup(o, &final->children[0], &spread, &final->aggregate.groups,
                            final->aggregate.groups_estimate)) {
        distribute_gather(o, &final->children[0], &spread);
        return (Spread){0};
    }
    spread = distribute_renamed(o, &spread, final, &final->aggregate.groups);
    return distribute_renamed(o, &spread, split->result, &split->result->project.exprs);
}

bool distribute_aggregate(Optimiser *o, Plan **slot, Spread *spread)
{
    Plan *plan = *slot;
    const AggregatePlan *whole = &plan->aggregate;
    double rows = plan->children[0]->rows_estimate;
    Expr *distinct;
    Split split;
    bool can_split = find_distinct_argument(whole, &distinct) && split_aggregate(o, plan, &split);

    /* A partial aggregate comes first whenever it can, since groups are often overestimated. What
     * cannot be split would send all its rows to the coordinator, however few groups it has. */
    if (distribute_is_grouped(spread, &whole->groups) ||
        ((!can_split || distinct) &&
         distribute_regroup(o, &plan->children[0], spread, &whole->groups,
                            can_split ? whole->groups_estimate : rows))) {
        *spread = distribute_renamed(o, spread, plan, &whole->groups);
        return true;
    }
    if (!can_split ||
        (distinct && !distribute_regroup(o, &split.partial->children[0], spread,
                                         &(ExprList){.data = &distinct, .count = 1}, rows)))
        return false;
    *spread = place_final(o, &split, spread->table, spread->pinned);
    *slot = split.result;
    return true;
}
