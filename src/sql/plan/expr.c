// SPDX-License-Identifier: Apache-2.0
//
// Making, copying, comparing and walking expressions. Walks recurse: the binder limits the depth of
// what it makes. Printing is in expr_print.c. Called by one thread while a statement is planned.
#include "sql/plan/effects.h"
#include "sql/plan/expr_cancel.h"
#include "sql/plan/plan.h"
#include "sql/plan/routine_call.h"

Expr *expr_new(Scope *scope, ExprKind kind, SqlType type, uint32_t args_count)
{
    Expr *expr = scope_new(scope, Expr);

    expr->kind = kind;
    expr->type = type;
    expr->location = -1;
    expr->args_count = args_count;
    if (args_count > 0)
        expr->args = scope_new_array(scope, Expr *, args_count);
    if (kind == EXPR_COLUMN)
        expr->column.slot = -1;
    return expr;
}

Expr *expr_const(Scope *scope, const Datum *datum)
{
    Expr *expr = expr_new(scope, EXPR_CONST, datum->type, 0);

    expr->constant = *datum;
    return expr;
}

Expr *expr_bool(Scope *scope, bool value)
{
    Datum datum = {.type = sql_type(OID_BOOL), .boolean = value};

    return expr_const(scope, &datum);
}

Expr *expr_null(Scope *scope, SqlType type)
{
    Datum datum = datum_null(type);

    return expr_const(scope, &datum);
}

Expr *expr_column(Scope *scope, ColumnId id, SqlType type, const char *name)
{
    Expr *expr = expr_new(scope, EXPR_COLUMN, type, 0);

    ASSERT(id != 0);
    expr->column.id = id;
    expr->column.name = name;
    return expr;
}

void expr_conjuncts(Scope *scope, Expr *condition, ExprList *out)
{
    if (condition == NULL)
        return;
    if (condition->kind != EXPR_AND) {
        array_push(scope, out, condition);
        return;
    }
    for (uint32_t i = 0; i < condition->args_count; i++)
        expr_conjuncts(scope, condition->args[i], out);
}

Expr *expr_and(Scope *scope, Expr *const *list, uint32_t count)
{
    ExprList flat = {0};

    for (uint32_t i = 0; i < count; i++)
        expr_conjuncts(scope, list[i], &flat);
    if (flat.count == 0)
        return NULL;
    if (flat.count == 1)
        return flat.data[0];
    Expr *expr = expr_new(scope, EXPR_AND, sql_type(OID_BOOL), flat.count);
    memcpy(expr->args, flat.data, flat.count * sizeof *flat.data);
    return expr;
}

/* A node with its own arrays; the children are still shared. */
static Expr *copy_node(Scope *scope, const Expr *expr)
{
    Expr *copy = scope_new(scope, Expr);

    *copy = *expr;
    if (expr->args_count > 0) {
        copy->args = scope_new_array(scope, Expr *, expr->args_count);
        memcpy(copy->args, expr->args, expr->args_count * sizeof *expr->args);
    }
    if (expr->kind == EXPR_AGG && expr->agg.order_count > 0) {
        copy->agg.order = scope_new_array(scope, SortKey, expr->agg.order_count);
        memcpy(copy->agg.order, expr->agg.order, expr->agg.order_count * sizeof(SortKey));
    }
    return copy;
}

Expr *expr_rewrite_unless_cancelled(Ctx *ctx, Scope *scope, const Expr *expr,
                                    Expr *(*rewrite)(void *arg, Expr *expr), void *arg)
{
    if (ctx && ctx_check_cancel(ctx) != OK)
        return (Expr *)expr;
    Expr *copy = copy_node(scope, expr);
    for (uint32_t i = 0; i < copy->args_count; i++)
        copy->args[i] = expr_rewrite_unless_cancelled(ctx, scope, copy->args[i], rewrite, arg);
    if (copy->kind == EXPR_AGG) {
        if (copy->agg.filter)
            copy->agg.filter = expr_rewrite(scope, copy->agg.filter, rewrite, arg);
        for (uint32_t i = 0; i < copy->agg.order_count; i++)
            copy->agg.order[i].expr = expr_rewrite(scope, copy->agg.order[i].expr, rewrite, arg);
    }
    return ctx && ctx_check_cancel(ctx) != OK ? copy : rewrite(arg, copy);
}

Expr *expr_rewrite(Scope *scope, const Expr *expr, Expr *(*rewrite)(void *arg, Expr *expr),
                   void *arg)
{
    return expr_rewrite_unless_cancelled(NULL, scope, expr, rewrite, arg);
}

static Expr *rewrite_nothing(void *arg UNUSED, Expr *expr)
{
    return expr;
}

Expr *expr_copy(Scope *scope, const Expr *expr)
{
    return expr_rewrite(scope, expr, rewrite_nothing, NULL);
}

void expr_walk(Expr *expr, bool (*visit)(void *arg, Expr *expr), void *arg)
{
    if (!visit(arg, expr))
        return;
    for (uint32_t i = 0; i < expr->args_count; i++)
        expr_walk(expr->args[i], visit, arg);
    if (expr->kind == EXPR_AGG) {
        if (expr->agg.filter)
            expr_walk(expr->agg.filter, visit, arg);
        for (uint32_t i = 0; i < expr->agg.order_count; i++)
            expr_walk(expr->agg.order[i].expr, visit, arg);
    }
}

// --- equality ----------------------------------------------------------------------------------

static bool datum_same(const Datum *a, const Datum *b)
{
    if (!type_equal(a->type, b->type) || a->is_null != b->is_null)
        return false;
    if (a->is_null)
        return true;
    return str_equal(datum_flat_bytes(a), datum_flat_bytes(b));
}

static bool agg_same(const Expr *a, const Expr *b)
{
    if (a->agg.info != b->agg.info || a->agg.distinct != b->agg.distinct ||
        a->agg.order_count != b->agg.order_count || !a->agg.filter != !b->agg.filter)
        return false;
    if (a->agg.filter && !expr_equal(a->agg.filter, b->agg.filter))
        return false;
    for (uint32_t i = 0; i < a->agg.order_count; i++) {
        const SortKey *x = &a->agg.order[i], *y = &b->agg.order[i];
        if (x->descending != y->descending || x->nulls_first != y->nulls_first ||
            !expr_equal(x->expr, y->expr))
            return false;
    }
    return true;
}

/* The kernels differ if one call is denied: no index on the function may answer that one. */
static bool same_routine(const FuncInfo *a, const FuncInfo *b)
{
    return a->is_routine && b->is_routine && a->oid == b->oid && a->kernel == b->kernel &&
           ((const RoutineCall *)a)->collation == ((const RoutineCall *)b)->collation;
}

static bool node_same(const Expr *a, const Expr *b)
{
    switch (a->kind) {
    case EXPR_CONST: return datum_same(&a->constant, &b->constant);
    case EXPR_COLUMN: return a->column.id == b->column.id;
    case EXPR_PARAM: return a->param.at == b->param.at;
    case EXPR_FUNC:
    case EXPR_NULLIF:
    case EXPR_ANY:
        return (a->func.info == b->func.info ||
                (a->func.info->runs_model && b->func.info->runs_model &&
                 a->func.info->variant == b->func.info->variant &&
                 a->func.info->name == b->func.info->name) ||
                same_routine(a->func.info, b->func.info)) &&
               a->func.all == b->func.all;
    case EXPR_IS_NULL:
    case EXPR_DISTINCT:
    case EXPR_IN: return a->test.negated == b->test.negated;
    case EXPR_IS_BOOL: return a->test.negated == b->test.negated && a->test.test == b->test.test;
    case EXPR_SUBQUERY: return a->subquery.plan == b->subquery.plan;
    case EXPR_AGG: return agg_same(a, b);
    case EXPR_WINDOW: return a->window == b->window && a->ignores_nulls == b->ignores_nulls;
    default: return true;
    }
}

Expr *expr_without_text_cast(Expr *expr)
{
    return expr->kind == EXPR_CAST && expr->type.oid == OID_TEXT &&
                   expr->args[0]->type.oid == OID_VARCHAR
               ? expr->args[0]
               : expr;
}

Expr *expr_plain_arg(const Expr *expr, uint32_t at)
{
    bool takes_text = expr->kind == EXPR_FUNC && at < expr->func.info->args_count &&
                      !expr->func.info->is_routine && expr->func.info->args[at] == OID_TEXT;

    return takes_text ? expr_without_text_cast(expr->args[at]) : expr->args[at];
}

bool expr_equal(const Expr *a, const Expr *b)
{
    if (a == b)
        return true;
    if (a->kind != b->kind || !type_equal(a->type, b->type) || a->args_count != b->args_count ||
        !node_same(a, b))
        return false;
    for (uint32_t i = 0; i < a->args_count; i++) {
        if (!expr_equal(expr_plain_arg(a, i), expr_plain_arg(b, i)))
            return false;
    }
    return true;
}

// --- properties --------------------------------------------------------------------------------

static bool find_subquery(void *arg, Expr *expr)
{
    if (expr->kind == EXPR_SUBQUERY)
        *(bool *)arg = true;
    return !*(bool *)arg;
}

bool expr_has_subquery(const Expr *expr)
{
    bool found = false;

    expr_walk((Expr *)expr, find_subquery, &found);
    return found;
}

static bool find_volatile(void *arg, Expr *expr);

static bool loops_over_elements(const Expr *expr)
{
    return expr_is_each_element(expr) || expr_is_map_elements(expr);
}

/* In the body of such a loop, whose operands all belong to it or to calls inside it. */
static bool find_volatile_in_body(void *found, Expr *expr)
{
    if (loops_over_elements(expr) || expr_is_operand(expr) || expr_is_with_operand(expr))
        return true;
    return find_volatile(found, expr);
}

static bool find_volatile(void *arg, Expr *expr)
{
    bool *found = arg;

    /* A loop can move as a whole, although its parts cannot. */
    if (loops_over_elements(expr)) {
        expr_walk(expr->args[0], find_volatile, found);
        expr_walk(expr->args[1], find_volatile_in_body, found);
        return false;
    }
    if (expr->kind == EXPR_FUNC && expr->func.info->volatility == VOLATILE)
        *found = true;
    else if (expr->kind == EXPR_SUBQUERY && !expr->subquery.is_stable &&
             plan_is_volatile(expr->subquery.plan))
        *found = true;
    return !*found;
}

static void find_volatile_in(void *arg, Expr **expr)
{
    expr_walk(*expr, find_volatile, arg);
}

bool plan_is_volatile(const Plan *plan)
{
    bool found = plan->kind == PLAN_MODIFY || plan->kind == PLAN_LOCK_ROWS;

    plan_each_expr((Plan *)plan, find_volatile_in, &found);
    for (int i = 0; i < 2 && !found; i++) {
        if (plan->children[i])
            found = plan_is_volatile(plan->children[i]);
    }
    return found;
}

bool expr_is_volatile(const Expr *expr)
{
    bool found = false;

    expr_walk((Expr *)expr, find_volatile, &found);
    return found;
}

/* Of text || anything and anything || text in func/string.def. */
#define OID_TEXTANYCAT 2003
#define OID_ANYTEXTCAT 2004

/* Types whose text, or whose meaning as another type, depends on the session's settings or on the
   catalog: casts of them are STABLE in PostgreSQL. */
bool type_is_settings_bound(Oid oid)
{
    const TypeInfo *info = type_info(oid);

    if (type_is_user(oid))
        return true;
    if (info && (info->element || info->subtype))
        return type_is_settings_bound(info->element ? info->element : info->subtype);
    switch (oid) {
    case OID_TIMETZ:
    case OID_DATE:
    case OID_TIME:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
    case OID_INTERVAL:
    case OID_REGPROC:
    case OID_REGPROCEDURE:
    case OID_REGOPER:
    case OID_REGOPERATOR:
    case OID_REGCLASS:
    case OID_REGTYPE:
    case OID_REGROLE:
    case OID_REGCOLLATION:
    case OID_REGNAMESPACE:
    case OID_RECORD: return true;
    default: return false;
    }
}

static bool cast_is_immutable(Oid from, Oid to)
{
    const TypeInfo *source = type_info(from), *target = type_info(to);

    if (from == to)
        return true;
    if (source && target && source->element && target->element)
        return cast_is_immutable(source->element, target->element);
    if (!type_is_settings_bound(from) && !type_is_settings_bound(to))
        return true;
    if ((from == OID_TIME || from == OID_TIMETZ) && target && target->category == 'S')
        return true; /* times have one format */
    bool is_zoned = from == OID_TIMESTAMPTZ || to == OID_TIMESTAMPTZ || to == OID_TIMETZ;

    return !is_zoned && type_is_settings_bound(from) && type_is_settings_bound(to);
}

static bool find_variable(void *arg, Expr *expr)
{
    bool *found = arg;

    switch (expr->kind) {
    case EXPR_COLUMN:
    case EXPR_PARAM:
    case EXPR_SUBQUERY:
    case EXPR_AGG:
    case EXPR_WINDOW: *found = true; break;
    case EXPR_ANY:
    case EXPR_NULLIF:
    case EXPR_FUNC:
        if (expr->func.info->volatility != IMMUTABLE || expr->func.info->set)
            *found = true;
        break;
    case EXPR_CAST:
        if (!cast_is_immutable(expr->args[0]->type.oid, expr->type.oid))
            *found = true;
        break;
    default: break;
    }
    return !*found;
}

bool expr_is_constant(const Expr *expr)
{
    bool found = false;

    expr_walk((Expr *)expr, find_variable, &found);
    return !found;
}

/* These calls only hand values on. They count as volatile so that no rewrite separates them. */
static bool passes_operand(const Expr *expr)
{
    return expr_is_operand(expr) || expr_is_with_operand(expr) || expr_is_each_element(expr) ||
           expr_is_map_elements(expr);
}

/* text || anything is STABLE only for values whose text depends on settings. */
static bool func_is_immutable(const Expr *expr)
{
    const FuncInfo *info = expr->func.info;
    bool joins_text = info->oid == OID_TEXTANYCAT || info->oid == OID_ANYTEXTCAT;

    if (!joins_text)
        return info->volatility == IMMUTABLE || passes_operand(expr);
    return !type_is_settings_bound(expr->args[0]->type.oid) &&
           !type_is_settings_bound(expr->args[1]->type.oid);
}

static bool find_mutable(void *arg, Expr *expr)
{
    bool *found = arg;

    bool calls = expr->kind == EXPR_FUNC || expr->kind == EXPR_ANY || expr->kind == EXPR_NULLIF;

    if (calls && !func_is_immutable(expr))
        *found = true;
    else if (expr->kind == EXPR_CAST && !cast_is_immutable(expr->args[0]->type.oid, expr->type.oid))
        *found = true;
    return !*found;
}

bool expr_is_immutable(const Expr *expr)
{
    bool found = false;

    expr_walk((Expr *)expr, find_mutable, &found);
    return !found;
}

bool expr_can_fail(const Expr *expr)
{
    switch (expr->kind) {
    case EXPR_CONST:
    case EXPR_COLUMN:
    case EXPR_PARAM:
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_NOT:
    case EXPR_IS_NULL:
    case EXPR_IS_BOOL:
    case EXPR_DISTINCT:
    case EXPR_IN: break;
    case EXPR_FUNC:
        if (expr->func.op == NULL || expr->func.op->result != OID_BOOL)
            return true;
        break;
    default: return true;
    }
    for (uint32_t i = 0; i < expr->args_count; i++) {
        if (expr_can_fail(expr->args[i]))
            return true;
    }
    return false;
}
