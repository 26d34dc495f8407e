// SPDX-License-Identifier: Apache-2.0
//
// Applies nondeterministic collations. The executor compares, hashes and groups bytes, so wherever
// such values are tested for equality their keys take their place. See bind_collation.h.
#include "func/hash/partition_hash.h"
#include "sql/bind/derived/derived.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/plan/collation_key.h"
#include "sql/plan/partition.h"
#include "types/ops.h"

#define ANY_VALUE_AGG_OID     6291
#define UNSEARCHABLE_FUNC_OID 14459
#define RESPELL_FUNC_OID      16102

typedef struct OidRange {
    Oid first, last;
} OidRange;

/* The built-in functions that test their first two arguments, or their elements, for equality. */
static const OidRange equalities[] = {
    {62, 62},     {659, 659},                 /* name */
    {67, 67},     {157, 157},                 /* text */
    {240, 240},   {245, 245},   {247, 247},   /* name and text */
    {252, 252},   {1048, 1048}, {1053, 1053}, /* char(n) */
    {390, 390},   {744, 744},   {2747, 2749}, /* arrays */
    {3277, 3279},                             /* array_position */
    {2981, 2982},                             /* rows */
};

/* Those that would have to find equal parts of texts. */
static const OidRange searches[] = {
    {850, 851},   {858, 859},   {1569, 1572}, {1631, 1636}, {1660, 1661}, /* LIKE, ILIKE */
    {79, 79},     {1238, 1241}, {1252, 1252}, {1254, 1254}, {1256, 1256}, /* regular expressions */
    {1656, 1659}, {2284, 2285}, {2763, 2768}, {3396, 3397}, {6251, 6269},
    {849, 849},   {868, 868},   {2087, 2088}, {3696, 3696}, /* position, replace, starts_with */
    {376, 376},   {394, 394},   {6160, 6161},               /* string_to_array, string_to_table */
};

/* array_remove and array_replace, which return the elements that they do not find equal. */
static const OidRange replacements[] = {{3167, 3168}};

static bool is_among(const OidRange *ranges, size_t count, Oid oid)
{
    for (size_t i = 0; i < count; i++) {
        if (oid >= ranges[i].first && oid <= ranges[i].last)
            return true;
    }
    return false;
}

Expr *bind_equality_key(Binder *b, Expr *expr)
{
    if (type_phys(expr->type) != PHYS_STRING)
        return expr;
    Expr *key = bind_collation_key(b, expr);

    return key != expr && collation_order_is_lossy(collation_key_order(key)) ? key : expr;
}

Status bind_equality_order(Binder *b, Expr *const *values, uint32_t count, Str *out)
{
    Status st = OK;
    bool matters = false;

    *out = (Str){0};
    for (uint32_t i = 0; i < count; i++)
        matters |= bind_equality_key(b, values[i]) != values[i];
    if (matters)
        TRY(bind_order_of(b, values, count, out));
    if (!collation_order_is_lossy(*out))
        *out = (Str){0};
done:
    return st;
}

/* As in PostgreSQL, the search fails only when it meets two values. */
static void refuse_when_evaluated(Binder *b, Expr *search)
{
    Expr *refusal = expr_new(b->scope, EXPR_FUNC, search->args[0]->type, 2);

    refusal->func.info = func_by_oid(UNSEARCHABLE_FUNC_OID);
    refusal->location = search->location;
    refusal->args[0] = search->args[0];
    refusal->args[1] = expr_copy(b->scope, search->args[1]);
    search->args[0] = refusal;
}

/* The arguments of satisfies_hash_partition. */
static void hash_by_keys(Binder *b, Expr *call)
{
    for (uint32_t i = 0; i < call->args_count; i++) {
        Expr *value = call->args[i], *key = bind_equality_key(b, value);

        if (key == value || !type_is_collatable(value->type.oid))
            continue;
        call->args[i] =
            collation_call(b->scope, COLLATED_HASH_FUNC_OID, value, collation_key_order(key));
        call->args[i]->type = sql_type(PARTITION_HASH_TYPE);
    }
}

/* Replaces the elements that equal the sought value by that value, so that the function finds them
   by their bytes. */
static Status spell_like_sought(Binder *b, Expr *call)
{
    Status st = OK;
    Expr *array = call->args[0], *sought = call->args[1];
    Str order;

    TRY(bind_equality_order(b, call->args, 2, &order));
    if (order.len == 0)
        return OK;
    if (expr_is_volatile(sought) || expr_has_subquery(sought))
        return bind_unsupported(b, call->location,
                                "seeking a volatile value or a subquery's result under a "
                                "nondeterministic collation is");
    Expr *respelled = expr_new(b->scope, EXPR_FUNC, array->type, 3);
    Datum name = datum_string(OID_TEXT, order);

    respelled->func.info = func_by_oid(RESPELL_FUNC_OID);
    respelled->location = call->location;
    respelled->args[0] = array;
    respelled->args[1] = expr_copy(b->scope, sought);
    respelled->args[2] = expr_const(b->scope, &name);
    call->args[0] = respelled;
done:
    return st;
}

Status bind_collate_equality(Binder *b, Expr *call)
{
    Status st = OK;
    Oid oid = call->func.info->oid;
    bool searches_text = is_among(searches, ARRAY_COUNT(searches), oid);
    Str order;

    if (oid == SATISFIES_HASH_FUNC_OID)
        hash_by_keys(b, call);
    if (is_among(replacements, ARRAY_COUNT(replacements), oid))
        return spell_like_sought(b, call);
    if (!searches_text && !is_among(equalities, ARRAY_COUNT(equalities), oid))
        return OK;
    TRY(bind_equality_order(b, call->args, 2, &order));
    if (order.len && searches_text && call->func.info->strict &&
        !expr_has_subquery(call->args[1])) {
        refuse_when_evaluated(b, call);
        return OK;
    }
    if (order.len && searches_text)
        BIND_FAIL(b, call->location, E_FEATURE_NOT_SUPPORTED,
                  "nondeterministic collations are not supported for pattern matching and "
                  "substring searches");
    for (uint32_t i = 0; order.len && i < 2; i++)
        call->args[i] = collation_key_new(b->scope, call->args[i], order);
done:
    return st;
}

// --- plans ---------------------------------------------------------------------------------------

static Expr *column_value(Binder *b, const PlanColumn *column)
{
    return expr_column(b->scope, column->id, column->type, column->name);
}

bool bind_has_equality_keys(Binder *b, const Plan *plan)
{
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        Expr *value = column_value(b, &plan->columns[i]);
        if (bind_equality_key(b, value) != value)
            return true;
    }
    return false;
}

void bind_distinct_by_keys(Binder *b, Plan *distinct)
{
    if (!bind_has_equality_keys(b, distinct))
        return;
    for (uint32_t i = 0; i < distinct->columns_count; i++)
        array_push(b->scope, &distinct->distinct.on,
                   bind_equality_key(b, column_value(b, &distinct->columns[i])));
}

/* INTERSECT and EXCEPT keep the left rows that have, or lack, an equal right one. */
static Plan *filter_left_rows(Binder *b, const Plan *setop)
{
    Plan *left = setop->children[0], *join = bind_over(b, PLAN_JOIN, left);
    Plan *renamed = plan_new(b->scope, PLAN_PROJECT, setop->columns_count);

    join->children[1] = setop->children[1];
    join->join.type = setop->setop.op == SETOP_INTERSECT ? JOIN_SEMI : JOIN_ANTI;
    for (uint32_t i = 0; i < setop->columns_count; i++) {
        Expr *result = column_value(b, &setop->columns[i]), *key = bind_equality_key(b, result);
        Expr *same = expr_new(b->scope, EXPR_DISTINCT, sql_type(OID_BOOL), 2);

        for (int side = 0; side < 2; side++) {
            Expr *value = column_value(b, &setop->children[side]->columns[i]);
            same->args[side] = key == result
                                   ? value
                                   : collation_key_new(b->scope, value, collation_key_order(key));
        }
        same->test.negated = true;
        array_push(b->scope, &join->join.conditions, same);
        renamed->columns[i] = setop->columns[i];
        array_push(b->scope, &renamed->project.exprs, column_value(b, &left->columns[i]));
    }
    renamed->children[0] = join;
    return renamed;
}

Status bind_setop_by_keys(Binder *b, Plan **plan)
{
    Plan *setop = *plan;

    if (setop->setop.op == SETOP_UNION_ALL || !bind_has_equality_keys(b, setop))
        return OK;
    if (setop->setop.op == SETOP_UNION)
        setop->setop.op = SETOP_UNION_ALL;
    else if (setop->setop.op == SETOP_INTERSECT || setop->setop.op == SETOP_EXCEPT)
        setop = filter_left_rows(b, setop);
    else
        return bind_unsupported(
            b, -1, "INTERSECT ALL and EXCEPT ALL under a nondeterministic collation are");
    *plan = bind_over(b, PLAN_DISTINCT, setop);
    bind_distinct_by_keys(b, *plan);
    return OK;
}

Expr *bind_any_value(Binder *b, const Expr *value)
{
    Expr *agg = expr_new(b->scope, EXPR_AGG, value->type, 1);

    agg->agg.info = agg_by_oid(ANY_VALUE_AGG_OID);
    agg->args[0] = expr_copy(b->scope, value);
    return agg;
}

void bind_groups_by_keys(Binder *b, Level *level, Plan *plan)
{
    AggregatePlan *aggregate = &plan->aggregate;
    ExprList groups = {0};

    for (uint32_t i = 0; i < aggregate->groups.count; i++) {
        Expr *value = aggregate->groups.data[i], *key = bind_equality_key(b, value);

        array_push(b->scope, &groups, key);
        if (key == value)
            continue;
        ASSERT(aggregate->sets_count == 0);
        PlanColumn *columns = scope_new_array(b->scope, PlanColumn, plan->columns_count + 1);

        array_push(b->scope, &aggregate->aggs, bind_any_value(b, value));
        plan->columns = memcpy(columns, plan->columns, plan->columns_count * sizeof *columns);
        columns[plan->columns_count++] = columns[i];
        columns[i] = (PlanColumn){bind_new_column(b, level), key->type, "collation key"};
    }
    aggregate->groups = groups;
}
