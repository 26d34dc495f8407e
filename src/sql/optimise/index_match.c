// SPDX-License-Identifier: Apache-2.0
//
// Binds the stored expressions of indexes over a scan's columns, and compares them with its
// conjuncts; see index_match.h.
#include "sql/optimise/index_match.h"

#include "catalog/property/stale.h"
#include "catalog/types/collation.h"
#include "func/index/cells.h"
#include "func/spatial/spatial.h"
#include "sql/optimise/index_edition.h"
#include "sql/optimise/paths/paths.h"
#include "sql/optimise/paths/steering.h"
#include "sql/parse/parse.h"
#include "types/compare.h"

/* An index is made for selective searches; the executor notices when one is not. */
#define TERM_SHARE_MAX  0.002
/* A join searches many times, and its result is rarely far larger than its inputs. */
#define TERM_JOIN_SHARE 0.0002

typedef struct Mapping {
    const Plan *scan;
    bool complete;
} Mapping;

/* From the ids of sql_bind_expr to the scan's. */
static Expr *map_column(void *arg, Expr *expr)
{
    Mapping *mapping = arg;
    const Plan *scan = mapping->scan;

    if (expr->kind != EXPR_COLUMN)
        return expr;
    for (uint32_t i = 0; i < scan->columns_count - scan->scan.with_key; i++) {
        if (scan->scan.column_at[i] + 1 == expr->column.id) {
            expr->column.id = scan->columns[i].id;
            return expr;
        }
    }
    mapping->complete = false;
    return expr;
}

static Expr *over_scan(Optimiser *o, const Plan *scan, const Expr *expr)
{
    Mapping mapping = {scan, true};
    Expr *mapped = expr_rewrite(o->scope, expr, map_column, &mapping);

    return mapping.complete ? simplify(o, mapped) : NULL;
}

static Expr *bind_definition(Optimiser *o, const Plan *scan, const Index *index, Str sql)
{
    BindEnv env = *o->env;
    AstNode *ast;
    Expr *expr;
    Ctx ctx;

    env.stored = env.defines = true;
    env.text = (Str){0};
    env.named = NULL;
    ctx_init(&ctx);
    bool bound = sql_parse_expr(&ctx, o->scope, sql, &ast) == OK &&
                 sql_bind_expr(&ctx, o->scope, &env, ast, scan->scan.table, sql_type(OID_INVALID),
                               &expr) == OK;
    ctx_free(&ctx);
    if (bound && !index_edition_is_current(index) && index_edition_affects(expr))
        return NULL;
    return bound ? over_scan(o, scan, expr) : NULL;
}

Expr *index_column_expr(Optimiser *o, const Plan *scan, const Index *index, uint32_t column)
{
    const IndexColumn *key = &index->columns[column];
    const Table *table = scan->scan.table;

    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id == key->column)
            return over_scan(o, scan, expr_column(o->scope, i + 1, table->columns[i].type, NULL));
    }
    Expr *expr = bind_definition(o, scan, index, key->expr_sql);
    return expr && type_equal(expr->type, key->key.type) ? expr : NULL;
}

/* Without a cast that keeps both the bytes and their meaning. */
static const Expr *uncast(const Expr *expr)
{
    Oid from = expr->kind == EXPR_CAST ? expr->args[0]->type.oid : OID_INVALID, to = expr->type.oid;

    return (from == OID_VARCHAR && to == OID_TEXT) || (from == OID_CIDR && to == OID_INET)
               ? expr->args[0]
               : expr;
}

bool index_exprs_match(const Expr *a, const Expr *b)
{
    Expr x = *uncast(a), y = *uncast(b);
    bool same = x.args_count == y.args_count;

    for (uint32_t i = 0; same && i < x.args_count; i++)
        same = index_exprs_match(x.args[i], y.args[i]);
    x.args_count = y.args_count = 0;
    return same && expr_equal(&x, &y);
}

static bool compare_alike(SqlType a, SqlType b)
{
    return type_equal(a, b) || ((a.oid == OID_TEXT || a.oid == OID_VARCHAR) &&
                                (b.oid == OID_TEXT || b.oid == OID_VARCHAR));
}

/* True if `value` satisfies a comparison or an IN list of constants. `open`: only the values beyond
   it matter. */
static bool satisfies(const Expr *value, bool open, const Expr *wanted)
{
    CompareOp op =
        wanted->kind == EXPR_IN && !wanted->test.negated ? COMPARE_EQ : predicate_compare(wanted);

    for (uint32_t i = 1; op != COMPARE_NONE && i < wanted->args_count; i++) {
        const Expr *other = wanted->args[i];
        if (value->kind != EXPR_CONST || other->kind != EXPR_CONST || value->constant.is_null ||
            other->constant.is_null || !compare_alike(value->type, other->type) ||
            value->type.oid >= OID_USER_MIN)
            continue;
        int order = datum_compare(&value->constant, &other->constant);
        if (order == 0 ? open || op == COMPARE_EQ || op == COMPARE_LE || op == COMPARE_GE
                       : op == COMPARE_NE || (order < 0 ? op == COMPARE_LT || op == COMPARE_LE
                                                        : op == COMPARE_GT || op == COMPARE_GE))
            return true;
    }
    return false;
}

/* Both compare one expression with constants. */
static bool implies_by_values(const Expr *known, const Expr *wanted)
{
    CompareOp op =
        known->kind == EXPR_IN && !known->test.negated ? COMPARE_EQ : predicate_compare(known);
    CompareOp other = predicate_compare(wanted);
    bool holds = op == COMPARE_EQ || (op >= COMPARE_LT && other >= COMPARE_LT &&
                                      (op >= COMPARE_GT) == (other >= COMPARE_GT));

    holds = holds && wanted->args_count > 1 && index_exprs_match(known->args[0], wanted->args[0]);
    for (uint32_t i = 1; holds && i < known->args_count; i++)
        holds = satisfies(known->args[i], op == COMPARE_LT || op == COMPARE_GT, wanted);
    return holds;
}

static bool implies(const Expr *known, const Expr *wanted)
{
    bool not_null = wanted->kind == EXPR_IS_NULL && wanted->test.negated &&
                    known->kind == EXPR_FUNC && known->func.info->strict;

    for (uint32_t i = 0; not_null && i < known->args_count; i++) {
        if (index_exprs_match(known->args[i], wanted->args[0]))
            return true;
    }
    if (index_exprs_match(known, wanted))
        return true;
    for (uint32_t i = 0; wanted->kind == EXPR_OR && i < wanted->args_count; i++) {
        if (implies(known, wanted->args[i]))
            return true;
    }
    if (wanted->kind == EXPR_IS_NULL && wanted->test.negated &&
        (known->kind == EXPR_IN ||
         (known->kind == EXPR_ANY && !known->func.all && known->func.info->strict)))
        return expr_equal(known->args[0], wanted->args[0]);
    return implies_by_values(known, wanted);
}

bool index_is_readable(const Index *index)
{
    return index_order_is_current(index) && !index_is_stale(index);
}

ExprList index_predicate(Optimiser *o, const Plan *scan, const Index *index)
{
    ExprList conjuncts = {0};
    Expr *predicate = bind_definition(o, scan, index, index->predicate_sql);

    expr_conjuncts(o->scope, predicate ? predicate : expr_bool(o->scope, false), &conjuncts);
    return conjuncts;
}

bool conjuncts_imply(const ExprList *known, const ExprList *wanted)
{
    bool covered = true;

    for (uint32_t i = 0; covered && i < wanted->count; i++) {
        covered = false;
        for (uint32_t k = 0; !covered && k < known->count; k++)
            covered = implies(known->data[k], wanted->data[i]);
    }
    return covered;
}

static bool index_covers(Optimiser *o, const Plan *scan, const Index *index,
                         const ExprList *conjuncts)
{
    ExprList wanted = index->predicate_sql.len ? index_predicate(o, scan, index) : (ExprList){0};

    return index_is_readable(index) && conjuncts_imply(conjuncts, &wanted);
}

// --- inverted indexes ---

typedef struct Indexed {
    const Index *index;
    uint32_t column;
    const Expr *expr;
} Indexed;

typedef struct TermMatch {
    Optimiser *o;
    const Plan *scan;
    double ordered_rows; /* that the leaves with bounds find */
    ARRAY(Indexed) indexed;
    IdSet own;      /* the scan's columns */
    bool is_joined; /* an operand reads a column of another relation */
} TermMatch;

static bool is_integer(Oid type)
{
    return type == OID_INT2 || type == OID_INT4 || type == OID_INT8;
}

/* NULL unless the operand can be computed before the scan. */
static TermPlan *new_leaf(TermMatch *m, const Indexed *indexed, const char *op, const Expr *operand)
{
    Scope *scope = m->o->scope;
    IdSet used = idset_of_expr(scope, operand);

    if (idset_overlaps(&used, &m->own) || expr_is_volatile(operand))
        return NULL;
    TermPlan *leaf = scope_new(scope, TermPlan);
    *leaf = (TermPlan){.index = indexed->index,
                       .column = indexed->column,
                       .op = op,
                       .operand = expr_copy(scope, operand),
                       .may_fail = !idset_empty(&used) || expr_has_subquery(operand)};
    m->is_joined |= !idset_empty(&used);
    return leaf;
}

static TermPlan *match_operator(TermMatch *m, const Indexed *indexed, const Expr *call, int side)
{
    const OperatorInfo *op = call->func.op;
    const char *name = side == 0 ? op->name : op->commutator;

    if (name == NULL || op->oid >= OID_USER_MIN ||
        (call->kind == EXPR_ANY && (side == 1 || call->func.all)) ||
        !expr_equal(uncast(call->args[side]), uncast(indexed->expr)))
        return NULL;
    const OpClass *opclass = index_opclass(indexed->index, indexed->column);
    if (!opclass_searches(opclass, name) ||
        (opclass->terms == &scalar_terms && op->left != op->right &&
         !(is_integer(op->left) && is_integer(op->right))))
        return NULL;
    TermPlan *leaf = new_leaf(m, indexed, name, call->args[!side]);
    if (leaf)
        leaf->is_array = call->kind == EXPR_ANY;
    return leaf;
}

/* All spatial predicates search for the values that overlap the operand's window. */
static TermPlan *match_spatial(TermMatch *m, const Indexed *indexed, const Expr *call, int side)
{
    Expr *operand = call->args[!side];

    if (index_opclass(indexed->index, indexed->column)->terms != &spatial_terms ||
        !index_exprs_match(call->args[side], indexed->expr))
        return NULL;
    if (spatial_search_of(call->func.info) == SPATIAL_SEARCH_RADIUS) {
        operand = expr_new(m->o->scope, EXPR_FUNC, sql_type(OID_BOX2D), 2);
        operand->func.info = spatial_window_func(indexed->expr->type.oid);
        operand->args[0] = call->args[!side];
        operand->args[1] = call->args[2];
    }
    return new_leaf(m, indexed, "&&", operand);
}

/* The cheapest bounds for an arm of an OR; NULL if no ordered key serves it. */
static TermPlan *match_ordered(TermMatch *m, Expr *arm)
{
    Scope *scope = m->o->scope;
    ExprList conjuncts = {0};
    AccessPath best = {.method = SCAN_FULL}, path;

    expr_conjuncts(scope, expr_copy(scope, arm), &conjuncts);
    AccessSearch s = access_search(m->o, m->scan, &conjuncts);
    s.is_optional = s.is_hopeful = true;
    for (KeyInfo *key = s.keys; key < s.keys + s.keys_count; key++) {
        if (key_is_usable(&s, key) && access_by_bounds(&s, key, &path) &&
            (best.method == SCAN_FULL || path.cost < best.cost))
            best = path;
    }
    const Index *index = best.index ? best.index : key_clustered_index(m->scan->scan.table);
    if (best.method == SCAN_FULL || index == NULL)
        return NULL;
    TermPlan *leaf = scope_new(scope, TermPlan);
    *leaf = (TermPlan){.index = index, .bounds = scope_new(scope, KeyBounds)};
    *leaf->bounds = best.bounds;
    m->ordered_rows += best.rows;
    return leaf;
}

static TermPlan *match(TermMatch *m, const Expr *condition)
{
    Optimiser *o = m->o;
    TermPlan *part = NULL;

    if (condition->kind == EXPR_FUNC && spatial_search_of(condition->func.info)) {
        for (uint32_t i = 0; i < 2 * m->indexed.count && part == NULL; i++)
            part = match_spatial(m, &m->indexed.data[i / 2], condition, i % 2);
    } else if ((condition->kind == EXPR_FUNC || condition->kind == EXPR_ANY) &&
               condition->func.op && condition->args_count == 2) {
        for (uint32_t i = 0; i < 2 * m->indexed.count && part == NULL; i++)
            part = match_operator(m, &m->indexed.data[i / 2], condition, i % 2);
    }
    if (condition->kind != EXPR_AND && condition->kind != EXPR_OR)
        return part;
    TermPlan *plan = scope_new(o->scope, TermPlan);
    ExprList other_arms = {0};
    plan->any = condition->kind == EXPR_OR;
    for (uint32_t i = 0; i < condition->args_count; i++) {
        part = match(m, condition->args[i]);
        if (part)
            array_push(o->scope, &plan->parts, part);
        else if (plan->any)
            array_push(o->scope, &other_arms, condition->args[i]);
    }
    if (plan->parts.count == 0)
        return NULL;
    for (uint32_t i = 0; i < other_arms.count; i++) {
        part = match_ordered(m, other_arms.data[i]);
        if (part == NULL)
            return NULL;
        array_push(o->scope, &plan->parts, part);
    }
    return plan;
}

const TermPlan *index_plan_terms(Optimiser *o, const Plan *scan, const ExprList *conjuncts,
                                 double *share)
{
    const Table *table = scan->scan.table;
    TermMatch m = {.o = o, .scan = scan};

    for (uint32_t i = 0;
         i < table->indexes_count && conjuncts->count && !o->env->planner.as_written; i++) {
        const Index *index = table->indexes[i];
        if (!index_is_inverted(index) || !steering_allows_key(o, scan, index) ||
            !index_covers(o, scan, index, conjuncts))
            continue;
        for (uint32_t k = 0; k < index->columns_count; k++) {
            Indexed indexed = {index, k, index_column_expr(o, scan, index, k)};
            if (indexed.expr)
                array_push(o->scope, &m.indexed, indexed);
        }
    }
    if (m.indexed.count == 0)
        return NULL;
    m.own = idset_of_plan(o->scope, scan);
    const TermPlan *plan = match(&m, expr_and(o->scope, conjuncts->data, conjuncts->count));
    *share = m.is_joined ? TERM_JOIN_SHARE : TERM_SHARE_MAX;
    if (plan && (plan->any || plan->parts.count == 1)) /* no other conjunct narrows them */
        *share += m.ordered_rows / MAX(table_size(o, table)->rows, 1);
    return plan;
}

bool index_serves_join(Optimiser *o, const Plan *scan, const ExprList *conditions)
{
    ExprList all = {0};
    double share = TERM_SHARE_MAX;
    bool has_inverted = false;

    for (uint32_t i = 0; i < scan->scan.table->indexes_count; i++)
        has_inverted |= index_is_inverted(scan->scan.table->indexes[i]);
    if (!has_inverted)
        return false;
    list_append(o->scope, &all, &scan->scan.filters);
    list_append(o->scope, &all, conditions);
    return index_plan_terms(o, scan, &all, &share) && share < TERM_SHARE_MAX;
}
