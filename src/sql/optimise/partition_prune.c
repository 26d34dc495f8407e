// SPDX-License-Identifier: Apache-2.0
//
// Derives from a partition's filters a guard: a condition on parameters and outer rows that must
// hold if the partition has a matching row. A constant false guard removes the scan; others are
// tested when it starts. In a trial (plan/partition_survey.h), the filters are only noted.
#include "sql/optimise/implication.h"
#include "sql/optimise/optimise_int.h"
#include "sql/plan/collation_key.h"
#include "sql/plan/effects.h"
#include "sql/plan/partition.h"
#include "sql/plan/partition_survey.h"

typedef struct Pruning {
    Optimiser *o;
    const Plan *scan;
    IdSet own; /* its columns */
    const ScanPartition *level;
    bool is_late;
    Expr *key; /* its first column, over the scan's */
} Pruning;

static Expr *to_scan_column(void *arg, Expr *expr)
{
    const Pruning *p = arg;
    const Plan *scan = p->scan;

    for (uint32_t i = 0; expr->kind == EXPR_PARAM && i + scan->scan.with_key < scan->columns_count;
         i++) {
        if (scan->scan.column_at[i] == expr->param.at)
            return plan_column_expr(p->o->scope, &scan->columns[i]);
    }
    return expr->kind == EXPR_PARAM ? expr_column(p->o->scope, 0, expr->type, "") : expr;
}

/* A guard is tested before any step has run, so its subqueries cannot read a WITH. */
static bool find_late_subquery(void *arg, Expr *expr)
{
    Pruning *p = arg;

    p->is_late |= expr->kind == EXPR_SUBQUERY && (expr->subquery.outer_count || p->o->cte_next > 1);
    return true;
}

/* The same for all rows of the scan. With an outer row, another filter may keep it from failing. */
static bool is_fixed(const Pruning *p, const Expr *expr)
{
    IdSet used = idset_of_expr(p->o->scope, expr);
    Pruning search = *p;

    expr_walk((Expr *)expr, find_late_subquery, &search);
    return !expr_is_volatile(expr) && !search.is_late &&
           (idset_empty(&used) || (!idset_overlaps(&used, &p->own) && !expr_is_partial(expr)));
}

/* NULL stands for true, also in the result. */
static Expr *junction(Scope *scope, ExprKind kind, const ExprList *list)
{
    Expr *all = expr_new(scope, kind, sql_type(OID_BOOL), list->count);

    all->args_count = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->data[i])
            all->args[all->args_count++] = list->data[i];
        else if (kind == EXPR_OR)
            return NULL;
    }
    return all->args_count > 1 ? all
           : all->args_count   ? all->args[0]
           : kind == EXPR_OR   ? expr_bool(scope, false)
                               : NULL;
}

/* The value as the bounds are ordered. */
static Expr *in_key_order(const Pruning *p, Expr *value)
{
    Str locale = partition_key_locale(p->level->key, 0);

    return locale.len ? collation_key_new(p->o->scope, value, locale) : value;
}

/* `test` with a bound's value in the key's place and another operator. */
static Expr *test_bound(const Pruning *p, const Expr *test, const Partition *partition, uint32_t at,
                        const char *name)
{
    const OperatorInfo *op = operator_exact(name, test->func.op->left, test->func.op->right);
    Datum value = partition_bound_datum(p->level->key, partition, at);

    if (op == NULL || (value.is_null && partition->values[at].kind != BOUND_NULL))
        return NULL;
    Expr *copy = expr_copy(p->o->scope, test);
    copy->func.op = op;
    copy->func.info = op->func;
    copy->args[0] = in_key_order(p, expr_const(p->o->scope, &value));
    return copy;
}

static bool is_integer(Oid type)
{
    return type == OID_INT2 || type == OID_INT4 || type == OID_INT8;
}

static Expr *test_hash(const Pruning *p, Expr *value, const Partition *partition)
{
    Oid wanted = p->key->type.oid, given = value->type.oid;
    Expr *call = expr_new(p->o->scope, EXPR_FUNC, sql_type(OID_BOOL), 4);

    if (wanted != given && !(is_integer(wanted) && is_integer(given)) &&
        !(wanted == OID_VARCHAR && given == OID_TEXT))
        return NULL;
    call->func.info = func_by_oid(SATISFIES_HASH_FUNC_OID);
    call->args[0] = expr_const(
        p->o->scope, &(Datum){.type = sql_type(OID_OID), .int64 = partition->head.parent});
    call->args[1] = expr_const(
        p->o->scope, &(Datum){.type = sql_type(OID_INT4), .int32 = (int32_t)partition->modulus});
    call->args[2] = expr_const(
        p->o->scope, &(Datum){.type = sql_type(OID_INT4), .int32 = (int32_t)partition->remainder});
    call->args[3] = value;
    return call;
}

/* `test` is "key op value" or "key op ANY (array)". The guard of a point test is exact. */
static Expr *guard_comparison(const Pruning *p, const Expr *test, const Partition *partition)
{
    const PartitionKey *key = p->level->key;
    const char *name = test->func.op->name;
    CompareOp op = test->func.op->means.compare;
    Scope *scope = p->o->scope;
    bool is_point = op == COMPARE_EQ && test->kind == EXPR_FUNC && key->columns_count == 1;
    ExprList parts = {0};

    /* A pattern tells apart equal char values, which share a partition. */
    if (op == COMPARE_NONE && test->args[0]->type.oid == OID_BPCHAR)
        return NULL;
    if (key->strategy == PARTITION_HASH)
        return is_point && partition_key_locale(key, 0).len == 0
                   ? test_hash(p, test->args[1], partition)
                   : NULL;
    if (partition->is_default) {
        for (uint32_t i = 0; is_point && i + 1 < p->level->siblings.count; i++)
            array_push(scope, &parts,
                       guard_comparison(p, test, (const Partition *)p->level->siblings.data[i]));
        Expr *none = expr_new(scope, EXPR_IS_BOOL, sql_type(OID_BOOL), 1);
        none->test.test = IS_TRUE;
        none->test.negated = true;
        none->args[0] = junction(scope, EXPR_OR, &parts);
        return none->args[0] ? none : NULL;
    }
    for (uint32_t i = 0; key->strategy == PARTITION_LIST && i < partition->values_count; i++)
        array_push(scope, &parts, test_bound(p, test, partition, i, name));
    if (key->strategy == PARTITION_LIST)
        return junction(scope, EXPR_OR, &parts);
    if (compare_bounds_above(op))
        array_push(scope, &parts,
                   test_bound(p, test, partition, 0, op == COMPARE_EQ ? "<=" : name));
    if (compare_bounds_below(op))
        array_push(scope, &parts,
                   test_bound(p, test, partition, key->columns_count,
                              key->columns_count == 1 ? ">" : ">="));
    return junction(scope, EXPR_AND, &parts);
}

static Expr *guard_operator(const Pruning *p, ExprKind kind, const OperatorInfo *op, Expr *left,
                            Expr *right)
{
    /* Under a nondeterministic collation, equality compares keys already. */
    if (op && op->means.compare == COMPARE_EQ && collation_key_order(left).len == 0) {
        left = in_key_order(p, left);
        right = in_key_order(p, right);
    }
    Expr test = {.kind = kind,
                 .type = sql_type(OID_BOOL),
                 .location = -1,
                 .args_count = 2,
                 .args = (Expr *[]){left, right}};

    if (op == NULL || !expr_equal(left, in_key_order(p, p->key)) || !is_fixed(p, right))
        return NULL;
    test.func.op = op;
    test.func.info = op->func;
    return guard_comparison(p, &test, p->level->partition);
}

static Expr *guard_of(const Pruning *p, const Expr *filter)
{
    Expr **args = filter->args;
    ExprList parts = {0};

    if (filter->kind == EXPR_AND || filter->kind == EXPR_OR) {
        for (uint32_t i = 0; i < filter->args_count; i++)
            array_push(p->o->scope, &parts, guard_of(p, args[i]));
        return junction(p->o->scope, filter->kind, &parts);
    }
    if (filter->kind == EXPR_IN && !filter->test.negated) {
        Oid type = args[0]->type.oid == OID_VARCHAR ? OID_TEXT : args[0]->type.oid;
        for (uint32_t i = 1; i < filter->args_count; i++)
            array_push(p->o->scope, &parts,
                       type == OID_NUMERIC && !type_equal(args[0]->type, args[i]->type)
                           ? NULL
                           : guard_operator(p, EXPR_FUNC, operator_exact("=", type, type), args[0],
                                            args[i]));
        return junction(p->o->scope, EXPR_OR, &parts);
    }
    if ((filter->kind != EXPR_FUNC && filter->kind != EXPR_ANY) || filter->args_count != 2 ||
        !filter->func.op || filter->func.all)
        return NULL;
    const OperatorInfo *op = filter->func.op;
    if (filter->kind == EXPR_FUNC && op->commutator && is_fixed(p, args[0]))
        return guard_operator(p, EXPR_FUNC, operator_exact(op->commutator, op->right, op->left),
                              args[1], args[0]);
    return guard_operator(p, filter->kind, op, args[0], args[1]);
}

static Plan *prune_scan(Optimiser *o, Plan *scan)
{
    Pruning p = {.o = o, .scan = scan, .own = idset_of_plan(o->scope, scan)};
    ExprList guards = {0};

    if (conjuncts_contradict(&scan->scan.filters))
        return plan_empty(o->scope, scan);
    scan->scan.is_picked = true;
    for (p.level = scan->scan.partition; p.level; p.level = p.level->above) {
        bool is_point = false;
        p.key = expr_rewrite(o->scope, p.level->keys[0], to_scan_column, &p);
        for (uint32_t i = 0; i < scan->scan.filters.count; i++) {
            Expr *guard = guard_of(&p, scan->scan.filters.data[i]);
            is_point |= guard && predicate_compare(scan->scan.filters.data[i]) == COMPARE_EQ;
            guard = guard ? sql_fold(o->scope, o->env, guard) : NULL;
            if (guard && guard->kind != EXPR_CONST)
                array_push(o->scope, &guards, guard);
            else if (guard && (guard->constant.is_null || !guard->constant.boolean))
                return plan_empty(o->scope, scan);
        }
        scan->scan.is_picked &= is_point && p.level->key->columns_count == 1;
    }
    scan->scan.guard = junction(o->scope, EXPR_AND, &guards);
    o->has_guards |= guards.count > 0;
    return scan;
}

/* The row's key and the columns of outer rows get the id 0. */
static Expr *to_position(void *arg, Expr *expr)
{
    const Plan *scan = arg;
    uint32_t at = 0;

    if (expr->kind != EXPR_COLUMN)
        return expr;
    while (at < scan->columns_count && scan->columns[at].id != expr->column.id)
        at++;
    expr->column.id =
        at + scan->scan.with_key < scan->columns_count ? scan->scan.column_at[at] + 1 : 0;
    return expr;
}

static bool is_enabled(const Optimiser *o)
{
    return !(o->env->planner.disabled & PLANNER_PRUNING);
}

static Plan *note_filters(Optimiser *o, Plan *scan)
{
    const ExprList *filters = &scan->scan.filters;
    Expr *all = filters->count && is_enabled(o) ? expr_and(o->scope, filters->data, filters->count)
                                                : expr_bool(o->scope, true);

    list_add_once(o, &scan->scan.partition->surveyed->conditions,
                  expr_rewrite(o->scope, all, to_position, scan));
    return scan;
}

/* So the binder marks a table of which it has ruled out every partition. */
static bool is_ruled_out(const Plan *scan)
{
    return scan->scan.filters.count && expr_is_false(scan->scan.filters.data[0]);
}

Plan *prune_partitions(Optimiser *o, Plan *plan)
{
    if (plan->kind == PLAN_SCAN && is_ruled_out(plan))
        return plan_empty(o->scope, plan);
    if (plan->kind == PLAN_SCAN && plan->scan.partition && plan->scan.partition->surveyed)
        return note_filters(o, plan);
    if (plan->kind == PLAN_SCAN && plan->scan.partition && !paths_are_off(o) && is_enabled(o))
        return prune_scan(o, plan);
    for (int side = 0; plan->kind == PLAN_SETOP && plan->setop.of_partitions && side < 2; side++) {
        const Plan *gone = plan->children[side];
        Plan *rest = plan->children[!side];
        while (gone->kind == PLAN_PROJECT)
            gone = gone->children[0];
        if (!plan_is_empty(gone))
            continue;
        Plan *renamed = plan_new(o->scope, PLAN_PROJECT, plan->columns_count);
        renamed->children[0] = rest;
        renamed->rows_estimate = rest->rows_estimate;
        renamed->cost = rest->cost;
        for (uint32_t i = 0; i < plan->columns_count; i++) {
            renamed->columns[i] = plan->columns[i];
            array_push(o->scope, &renamed->project.exprs,
                       plan_column_expr(o->scope, &rest->columns[i]));
        }
        return renamed;
    }
    return plan;
}
