// SPDX-License-Identifier: Apache-2.0
//
// The general case of a correlated aggregate (Neumann and Kemper's domain): the different values
// that the outer columns take are joined with the subquery's input under the correlated conditions,
// whatever they are, and the aggregate is grouped by those values. The outer side is then needed
// twice: a copy is read again where it is one table, else it is materialised as a common table.
#include "sql/optimise/unnest/unnest_int.h"
#include "sql/plan/traits.h"
#include "types/blanks.h"
#include "types/compare.h"

#define BPCHAR_OCTET_LENGTH_FUNC_OID 1375

/* Outer columns that the aggregate's arguments or its input use. */
static ColumnList used_columns(Pull *p, const Plan *aggregate)
{
    ColumnList outer = {0}, out = {0};

    plan_outer_columns(p->o->scope, aggregate, &outer);
    for (uint32_t i = 0; i < outer.count; i++) {
        if (idset_has(&p->outer, outer.data[i]))
            array_push(p->o->scope, &out, outer.data[i]);
    }
    return out;
}

bool domain_is_possible(Pull *p, const Plan *aggregate)
{
    for (uint32_t i = 0; i < aggregate->aggregate.aggs.count; i++) {
        const Expr *agg = aggregate->aggregate.aggs.data[i];
        if (expr_has_subquery(agg) || expr_is_volatile(agg))
            return false;
    }
    if (aggregate_input_sort(aggregate)) /* the join with the domain would lose the order */
        return false;
    return used_columns(p, aggregate).count > 0 &&
           pull_is_possible(p, aggregate->children[0], false);
}

/* One table, maybe filtered: cheaper to read twice than to keep. */
static bool is_cheap(const Plan *plan)
{
    while (plan->kind == PLAN_FILTER || plan->kind == PLAN_PROJECT) {
        const ExprList *exprs =
            plan->kind == PLAN_FILTER ? &plan->filter.conditions : &plan->project.exprs;
        for (uint32_t i = 0; i < exprs->count; i++) {
            if (expr_is_volatile(exprs->data[i]) || expr_has_subquery(exprs->data[i]))
                return false;
        }
        plan = plan->children[0];
    }
    return plan->kind == PLAN_SCAN;
}

static Plan *reference(Optimiser *o, const Plan *child, uint32_t cte, U64Map *ids)
{
    Plan *ref = plan_new(o->scope, PLAN_CTE_REF, child->columns_count);

    ref->cte.id = cte;
    ref->cte.name = "outer";
    for (uint32_t i = 0; i < child->columns_count; i++) {
        ref->columns[i] = child->columns[i];
        if (ids == NULL)
            continue;
        ref->columns[i].id = column_new(o);
        u64map_put(ids, child->columns[i].id, (void *)(uintptr_t)ref->columns[i].id);
    }
    return ref;
}

/* What tells two outer rows apart: the columns, then the text of those whose equal values can
   differ, like 1.0 and 1.00. `ids` maps them to the columns of a copy, or is NULL. */
static ExprList domain_keys(Optimiser *o, const Plan *source, const U64Map *ids,
                            const ColumnList *columns)
{
    ExprList keys = {0};

    for (uint32_t i = 0; i < columns->count; i++) {
        ColumnId id =
            ids ? (ColumnId)(uintptr_t)u64map_get(ids, columns->data[i]) : columns->data[i];
        const PlanColumn *column = plan_column(source, id);
        if (!optimiser_expect(o, column != NULL, "the outer side lacks a correlated column"))
            return keys;
        array_push(o->scope, &keys, plan_column_expr(o->scope, column));
    }
    for (uint32_t i = 0; i < columns->count; i++) {
        if (type_has_one_form(keys.data[i]->type))
            continue;
        Expr *form = expr_new(o->scope, EXPR_CAST, sql_type(OID_TEXT), 1);
        if (type_holds_blanks(keys.data[i]->type)) { /* A cast to text would drop them. */
            form = expr_new(o->scope, EXPR_FUNC, sql_type(OID_INT4), 1);
            form->func.info = func_by_oid(BPCHAR_OCTET_LENGTH_FUNC_OID);
        }
        form->args[0] = expr_copy(o->scope, keys.data[i]);
        array_push(o->scope, &keys, form);
    }
    return keys;
}

/* The distinct values of the keys; `map` gets for each column the one that holds it. */
static Plan *make_domain(Optimiser *o, Plan *source, const U64Map *ids, const ColumnList *columns,
                         U64Map *map)
{
    ExprList keys = domain_keys(o, source, ids, columns);
    Plan *project = plan_new(o->scope, PLAN_PROJECT, keys.count);

    project->children[0] = source;
    project->project.exprs = keys;
    for (uint32_t i = 0; i < keys.count; i++) {
        const Expr *key = keys.data[i];
        project->columns[i] = i < columns->count ? *plan_column(source, key->column.id)
                                                 : (PlanColumn){.type = key->type, .name = "form"};
        project->columns[i].id = column_new(o);
        if (i < columns->count)
            u64map_put(map, columns->data[i], plan_column_expr(o->scope, &project->columns[i]));
    }
    return plan_over(o->scope, PLAN_DISTINCT, project);
}

/* Groups before what the aggregate gave so far. */
static void group_by(Optimiser *o, Plan *aggregate, const Plan *domain)
{
    uint32_t groups = domain->columns_count, aggs = aggregate->columns_count;
    PlanColumn *columns = scope_new_array(o->scope, PlanColumn, groups + aggs);

    for (uint32_t i = 0; i < groups + aggs; i++)
        columns[i] = i < groups ? domain->columns[i] : aggregate->columns[i - groups];
    aggregate->columns = columns;
    aggregate->columns_count = groups + aggs;
    for (uint32_t i = 0; i < groups; i++)
        array_push(o->scope, &aggregate->aggregate.groups,
                   plan_column_expr(o->scope, &domain->columns[i]));
}

static Expr *same_value(Optimiser *o, Expr *left, Expr *right)
{
    Expr *expr = expr_new(o->scope, EXPR_DISTINCT, sql_type(OID_BOOL), 2);

    expr->test.negated = true;
    expr->args[0] = left;
    expr->args[1] = right;
    return expr;
}

static bool gives_all(const Plan *plan, const ColumnList *columns)
{
    for (uint32_t i = 0; i < columns->count; i++) {
        if (plan_column(plan, columns->data[i]) == NULL)
            return false;
    }
    return true;
}

/* The filtered table from which the plan passes these columns on unchanged; NULL: there is none. */
static const Plan *find_table(const Plan *plan, const ColumnList *columns)
{
    if (!gives_all(plan, columns))
        return NULL;
    if (is_cheap(plan))
        return plan;
    if (plan->kind == PLAN_FILTER || plan->kind == PLAN_PROJECT)
        return find_table(plan->children[0], columns);
    if (plan->kind != PLAN_JOIN || plan->join.type == JOIN_FULL)
        return NULL;
    const Plan *table = find_table(plan->children[0], columns);
    if (table || plan->join.type != JOIN_INNER || plan->join.dependent)
        return table;
    return find_table(plan->children[1], columns);
}

/* An equality where it means the same, since more rewrites and indexes serve that. */
static Expr *same_key(Optimiser *o, const Plan *table, Expr *key, Expr *value)
{
    const OperatorInfo *op = operator_exact("=", key->type.oid, key->type.oid);

    if (op == NULL || op->means.compare != COMPARE_EQ || !expr_is_not_null(table, key))
        return same_value(o, key, value);
    Expr *equal = expr_new(o->scope, EXPR_FUNC, sql_type(OID_BOOL), 2);
    equal->func.op = op;
    equal->func.info = op->func;
    equal->args[0] = value;
    equal->args[1] = key;
    return equal;
}

/* Whether the subquery may meet the values of table rows that the outer side does not have. A
   policy may be what rejects them, and a routine may fail for them or show them. */
static bool may_meet_more_rows(const Plan *table, const Plan *subquery)
{
    while (table->children[0])
        table = table->children[0];
    return !table->scan.is_protected && !plan_traits(subquery).has_routine;
}

Plan *domain_from_table(Pull *p, const Plan *child, const Plan *plan, U64Map *ids, ExprList *same)
{
    Optimiser *o = p->o;
    ColumnList columns = used_columns(p, plan);
    const Plan *table = find_table(child, &columns);
    U64Map *copied = u64map_new(o->scope);

    if (table == NULL || (table != child && !may_meet_more_rows(table, plan)))
        return NULL;
    /* Its conditions may rely on those of a join to keep other rows away. */
    if (unnest_meets_other_settings(o, table) || guard_is_needed((Plan *)table))
        return NULL;
    Plan *source = plan_clone(o, table, copied);
    Plan *domain = make_domain(o, source, copied, &columns, u64map_new(o->scope));
    ExprList keys = domain_keys(o, table, NULL, &columns);
    if (o->broken)
        return NULL;
    for (uint32_t i = 0; i < keys.count; i++) {
        Expr *value = plan_column_expr(o->scope, &domain->columns[i]);
        array_push(o->scope, same, same_key(o, table, keys.data[i], value));
        if (i < columns.count)
            u64map_put(ids, columns.data[i], (void *)(uintptr_t)domain->columns[i].id);
    }
    return domain;
}

Plan *domain_join(Pull *p, Plan *child, Plan *aggregate)
{
    Optimiser *o = p->o;
    ColumnList columns = used_columns(p, aggregate);
    U64Map *ids = u64map_new(o->scope), *map = u64map_new(o->scope);
    bool cheap = is_cheap(child);
    uint32_t cte = cheap ? 0 : o->cte_next++;
    Plan *source = cheap ? plan_clone(o, child, ids) : reference(o, child, cte, ids);
    Plan *domain = make_domain(o, source, ids, &columns, map);
    if (o->broken)
        return child;
    Plan *inner = plan_new(o->scope, PLAN_JOIN, 0), *join = plan_new(o->scope, PLAN_JOIN, 0);

    inner->children[0] = domain;
    inner->children[1] = pull_conditions(p, aggregate->children[0]);
    inner->join.conditions = p->conds;
    list_substitute(o, &inner->join.conditions, map);
    join_set_columns(o, inner);
    aggregate->children[0] = inner;
    list_substitute(o, &aggregate->aggregate.aggs, map);
    group_by(o, aggregate, domain);
    join->join.type = JOIN_LEFT;
    join->children[0] = cheap ? child : reference(o, child, cte, NULL);
    join->children[1] = aggregate;
    ExprList keys = domain_keys(o, child, NULL, &columns);
    for (uint32_t i = 0; i < keys.count; i++) {
        Expr *value = plan_column_expr(o->scope, &domain->columns[i]);
        array_push(o->scope, &join->join.conditions, same_value(o, keys.data[i], value));
    }
    join_set_columns(o, join);
    if (cheap)
        return join;
    Plan *with = plan_over(o->scope, PLAN_CTE, join);
    with->children[0] = child;
    with->children[1] = join;
    with->cte.id = cte;
    with->cte.name = "outer";
    return with;
}
