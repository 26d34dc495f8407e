// SPDX-License-Identifier: Apache-2.0
//
// Aggregate calls and set-returning calls. Both are taken out of the expression they stand in: the
// level keeps them, the expression gets the column that will hold the result. An aggregate whose
// arguments are all of an enclosing query belongs to that query.
#include "func/adapt/adapt.h"
#include "func/analytics/sketch.h"
#include "sql/bind/bind_stored.h"
#include "sql/bind/expr/same_key.h"
#include "sql/bind/expr/strict.h"
#include "sql/bind/query_int.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/bind/types/bind_domain_of.h"
#include "sql/plan/effects.h"
#include "sql/plan/exchange.h"

const char *bind_clause_words(Clause clause)
{
    static const char *const words[CLAUSE_COUNT] = {
        [CLAUSE_NONE] = "this context",
        [CLAUSE_TARGETS] = "SELECT",
        [CLAUSE_WHERE] = "WHERE",
        [CLAUSE_JOIN_ON] = "JOIN conditions",
        [CLAUSE_FROM_FUNCTION] = "functions in FROM",
        [CLAUSE_FROM_SUBSELECT] = "FROM clause of their own query level",
        [CLAUSE_GROUP] = "GROUP BY",
        [CLAUSE_HAVING] = "HAVING",
        [CLAUSE_QUALIFY] = "QUALIFY",
        [CLAUSE_ORDER] = "ORDER BY",
        [CLAUSE_DISTINCT_ON] = "DISTINCT ON",
        [CLAUSE_LIMIT] = "LIMIT",
        [CLAUSE_OFFSET] = "OFFSET",
        [CLAUSE_FILTER] = "FILTER",
        [CLAUSE_VALUES] = "VALUES",
        [CLAUSE_UPDATE] = "UPDATE",
        [CLAUSE_RETURNING] = "RETURNING",
        [CLAUSE_CHECK] = "check constraints",
        [CLAUSE_DEFAULT] = "DEFAULT expressions",
        [CLAUSE_INDEX] = "index expressions",
        [CLAUSE_INDEX_PREDICATE] = "index predicates",
        [CLAUSE_WINDOW] = "window definitions",
        [CLAUSE_FRAME_RANGE] = "window RANGE",
        [CLAUSE_FRAME_ROWS] = "window ROWS",
        [CLAUSE_FRAME_GROUPS] = "window GROUPS",
    };
    return words[clause];
}

// --- whose aggregate it is ---------------------------------------------------------------------

typedef struct LevelSearch {
    Binder *b;
    Level *from;
    Level *found; /* the innermost one that a column is of */
} LevelSearch;

static void consider(LevelSearch *search, ColumnId id)
{
    const Level *owner = bind_column_info(search->b, id)->level;

    for (Level *l = search->from; l; l = l->up) {
        if (l == search->found)
            return;
        if (l == owner) {
            search->found = l;
            return;
        }
    }
}

static bool consider_node(void *arg, Expr *expr)
{
    if (expr->kind == EXPR_COLUMN)
        consider(arg, expr->column.id);
    for (uint32_t i = 0; expr->kind == EXPR_SUBQUERY && i < expr->subquery.outer_count; i++)
        consider(arg, expr->subquery.outer[i]);
    return true;
}

/* The first `direct` arguments are not aggregated, and so do not count. */
static Level *level_of(Binder *b, Level *level, Expr *agg, uint32_t direct)
{
    LevelSearch search = {.b = b, .from = level};

    for (uint32_t i = direct; i < agg->args_count; i++)
        expr_walk(agg->args[i], consider_node, &search);
    for (uint32_t i = 0; i < agg->agg.order_count; i++)
        expr_walk(agg->agg.order[i].expr, consider_node, &search);
    if (agg->agg.filter)
        expr_walk(agg->agg.filter, consider_node, &search);
    return search.found ? search.found : level;
}

Level *bind_owner_level(Binder *b, Level *level, const ExprList *exprs)
{
    return level_of(b, level, &(Expr){.args = exprs->data, .args_count = exprs->count}, 0);
}

typedef struct NestedSearch {
    const Level *level;
    bool found;
} NestedSearch;

static bool reads_column(const Expr *node, ColumnId id)
{
    for (uint32_t i = 0; node->kind == EXPR_SUBQUERY && i < node->subquery.outer_count; i++) {
        if (node->subquery.outer[i] == id)
            return true;
    }
    return node->kind == EXPR_COLUMN && node->column.id == id;
}

bool bind_reads_aggregate(const Level *level, const Expr *node)
{
    bool reads = false;

    for (uint32_t i = 0; i < level->aggs.count; i++)
        reads |= reads_column(node, level->aggs.data[i].id);
    for (uint32_t i = 0; i < level->groupings.count; i++)
        reads |= reads_column(node, level->groupings.data[i].id);
    return reads;
}

static bool find_own_aggregate(void *arg, Expr *expr)
{
    NestedSearch *search = arg;

    search->found |= bind_reads_aggregate(search->level, expr);
    return !search->found;
}

static Status check_allowed(Binder *b, const Level *level, Expr *agg, int32_t location)
{
    Status st = OK;
    NestedSearch nested = {.level = level, .found = level->in_aggregate};

    expr_walk(agg, find_own_aggregate, &nested);
    if (nested.found)
        BIND_FAIL(b, location, E_GROUPING, "aggregate function calls cannot be nested");
    for (uint32_t i = 0; i < level->items.count; i++) {
        if (level->items.data[i]->working)
            BIND_FAIL(b, location, E_INVALID_RECURSION,
                      "aggregate functions are not allowed in a recursive query's recursive term");
    }
    switch (level->clause) {
    case CLAUSE_TARGETS:
    case CLAUSE_HAVING:
    case CLAUSE_QUALIFY:
    case CLAUSE_ORDER:
    case CLAUSE_WINDOW:
    case CLAUSE_DISTINCT_ON: break;
    default:
        BIND_FAIL(b, location, E_GROUPING, "aggregate functions are not allowed in %s",
                  bind_clause_words(level->clause));
    }
done:
    return st;
}

// --- arguments ---------------------------------------------------------------------------------

static Status bind_agg_order(Binder *b, Level *level, const AstFuncCall *ast, Expr *agg)
{
    Status st = OK;
    uint32_t count = ast->order.count;

    if (count == 0)
        goto done;
    agg->agg.order = scope_new_array(b->scope, SortKey, count);
    agg->agg.order_count = count;
    for (uint32_t i = 0; i < count; i++) {
        const AstSortKey *key = (const AstSortKey *)ast->order.items[i];
        OrderKey options;
        Expr *expr;
        TRY(bind_expr(b, level, key->expr, &expr));
        TRY(bind_resolve_unknown(b, &expr));
        TRY(bind_sort_options(b, key, expr, &options));
        if (options.by_code_point && b->collated)
            bind_force_collation(b, &expr, (DerivedCollation){OID_COLLATION_C, true});
        agg->agg.order[i] = (SortKey){expr, options.descending, options.nulls_first};
    }
done:
    return st;
}

/* The same values are sorted and made distinct: ORDER BY may only name arguments. */
static Status check_distinct_order(Binder *b, Level *level, Expr *agg)
{
    for (uint32_t i = 0; agg->agg.distinct && i < agg->agg.order_count; i++) {
        const Expr *key = agg->agg.order[i].expr;
        bool found = false;
        for (uint32_t j = 0; j < agg->args_count; j++)
            found |= expr_equal(key, agg->args[j]);
        for (uint32_t j = 0; !found && j < agg->args_count; j++) {
            found = bind_is_same_key(b, level, key, agg->args[j]);
            if (found)
                agg->agg.order[i].expr = expr_copy(b->scope, agg->args[j]);
        }
        if (!found)
            return bind_at(b, key->location,
                           error_raise(b->ctx, E_INVALID_COLUMN_REFERENCE,
                                       "in an aggregate with DISTINCT, ORDER BY expressions must "
                                       "appear in argument list"));
    }
    return OK;
}

/* count(t) and count((a, b)): a row as a whole is not NULL, so that counting it is count(*).
   The argument stays if it may decide which query the aggregate belongs to. */
static Status counts_rows(Binder *b, Level *level, const AstFuncCall *ast, bool *out)
{
    Status st = OK;
    const AstNode *arg = ast->args.count == 1 ? ast->args.items[0] : NULL;
    const AstColumnRef *ref = (const AstColumnRef *)arg;
    RangeItem *item = NULL;
    Expr *expr = NULL;

    *out = false;
    if (!str_is(ast->name.name, "count") || ast->distinct || arg == NULL ||
        (ast->filter && level->up) || (ast->over && level->has_grouping_sets) ||
        bind_is_user_aggregate(b, ast))
        goto done;
    if (ast_is(arg, AST_ROW)) {
        const AstRow *row = (const AstRow *)arg;

        *out = true;
        for (uint32_t i = 0; *out && i < row->args.count; i++) {
            TRY(bind_expr(b, level, row->args.items[i], &expr));
            *out = !expr_is_volatile(expr) &&
                   bind_owner_level(b, level, &(ExprList){.data = &expr, .count = 1}) == level;
        }
        goto done;
    }
    if (!ast_is(arg, AST_COLUMN_REF) || ref->path.count != 1)
        goto done;
    for (Level *at = level; at && !ref->star && expr == NULL; at = at->up)
        TRY(bind_find_column_here(b, at, ref->path.items[0], arg->location, &expr));
    if (expr == NULL)
        TRY(bind_find_item(b, level, (Str){0}, ref->path.items[0], arg->location, &item));
    for (uint32_t i = 0;
         item && !item->nullable && !item->is_scalar && !item->exists && i < level->items.count;
         i++)
        *out |= level->items.data[i] == item;
done:
    return st;
}

/* Direct arguments first, then, of an ordered-set aggregate, what WITHIN GROUP sorts. */
static Status bind_agg_args(Binder *b, Level *level, const AstFuncCall *ast, Expr *agg)
{
    Status st = OK;
    uint32_t direct = ast->args.count;
    bool rows;

    TRY(counts_rows(b, level, ast, &rows));
    if (rows)
        agg->args_count = direct = 0;
    for (uint32_t i = 0; i < direct; i++)
        TRY(bind_expr(b, level, ast->args.items[i], &agg->args[i]));
    TRY(bind_agg_order(b, level, ast, agg));
    for (uint32_t i = 0; i < ast->order.count && ast->within_group; i++)
        agg->args[direct + i] = expr_copy(b->scope, agg->agg.order[i].expr);
done:
    return st;
}

static Status bind_agg_parts(Binder *b, Level *level, const AstFuncCall *ast, Expr *agg)
{
    Status st = OK;

    TRY(bind_agg_args(b, level, ast, agg));
    level->in_aggregate = false;
    if (ast->filter)
        TRY(bind_condition(b, level, CLAUSE_FILTER, ast->filter, "FILTER", &agg->agg.filter));
done:
    return st;
}

// --- the choice --------------------------------------------------------------------------------

Status bind_no_overload(Binder *b, const AstFuncCall *ast, const Expr *agg, bool ambiguous)
{
    StrBuf buf;

    strbuf_init(&buf);
    for (uint32_t i = 0; i < agg->args_count; i++)
        strbuf_printf(&buf, "%s%s", i > 0 ? ", " : "", bind_type_name(b, agg->args[i]->type.oid));
    Status st = error_raise(b->ctx, ambiguous ? E_AMBIGUOUS_FUNCTION : E_UNDEFINED_FUNCTION,
                            ambiguous ? "function %.*s(%s) is not unique"
                                      : "function %.*s(%s) does not exist",
                            STR_ARGS(ast->name.name), strbuf_c(&buf));
    strbuf_free(&buf);
    error_hint(b->ctx, "%s",
               ambiguous ? "Could not choose a best candidate function. You might need to add "
                           "explicit type casts."
                         : "No function matches the given name and argument types. You might need "
                           "to add explicit type casts.");
    return bind_at(b, ast->node.location, st);
}

static Status choose(Binder *b, const AstFuncCall *ast, Expr *agg, const AggInfo **out)
{
    Status st = OK;
    Oid inputs[4];
    uint32_t all_count, count = 0;
    const AggInfo *const *all = agg_overloads_or_extras(ast->name.name, &all_count);
    Candidate *candidates = scope_new_array(b->scope, Candidate, all_count);

    TRY(bind_user_aggregate(b, ast, agg, out));
    if (*out)
        return OK;
    if (ast->variadic)
        return bind_unsupported(b, ast->node.location,
                                "VARIADIC arguments of a built-in aggregate are");
    if (agg->args_count > ARRAY_COUNT(inputs))
        return bind_no_overload(b, ast, agg, false);
    for (uint32_t i = 0; i < agg->args_count; i++)
        inputs[i] = agg->args[i]->type.oid;
    for (uint32_t i = 0; i < all_count; i++) {
        bool exact = all[i]->args_count == agg->args_count;
        if (!exact || all[i]->ordered_set != ast->within_group)
            continue;
        for (uint32_t j = 0; j < agg->args_count; j++)
            exact &= all[i]->args[j] == inputs[j];
        candidates[count++] =
            (Candidate){.args = all[i]->args, .args_count = agg->args_count, .ref = all[i]};
        if (exact) {
            candidates[0] = candidates[count - 1];
            count = 1;
            break;
        }
    }
    if (count != 1 || agg->args_count > 0)
        count = overload_select_with_casts(b, inputs, agg->args_count, candidates, count);
    if (count != 1)
        TRY(bind_no_overload(b, ast, agg, count > 1));
    *out = candidates[0].ref;
done:
    return st;
}

static Status coerce_agg_args(Binder *b, const AstFuncCall *ast, Expr *agg, PolyTypes *poly)
{
    Status st = OK;
    const AggInfo *info = agg->agg.info;
    Oid inputs[4];

    for (uint32_t i = 0; i < agg->args_count; i++)
        inputs[i] = agg->args[i]->type.oid;
    if (!overload_polymorphic(info->args, inputs, agg->args_count, poly))
        TRY(bind_no_overload(b, ast, agg, false));
    if (poly->used && poly->element == OID_INVALID)
        BIND_FAIL(b, ast->node.location, E_DATATYPE_MISMATCH,
                  "could not determine polymorphic type because input has type unknown");
    if (overload_actual(info->result, poly) == OID_INVALID)
        BIND_FAIL(b, ast->node.location, E_UNDEFINED_OBJECT,
                  "could not find array type for data type %s", bind_type_name(b, poly->element));
    for (uint32_t i = 0; i < agg->args_count; i++) {
        Expr **arg = &agg->args[i];
        Oid declared = overload_actual(info->args[i], poly);
        bind_trace_argument(b, *arg, info->args[i]);
        if (declared != OID_ANY && !bind_passes_as_text(b, *arg, declared))
            TRY(bind_coerce(b, *arg, sql_type(declared), CAST_IMPLICIT, (*arg)->location, arg));
        if (!ast->distinct) /* see bind_rendered_distinct */
            TRY(bind_rendered_argument(b, info->args[i], info->result, false, arg));
    }
done:
    return st;
}

static SqlType agg_type(const Expr *agg, const PolyTypes *poly)
{
    SqlType types[4];

    for (uint32_t i = 0; i < agg->args_count; i++)
        types[i] = agg->args[i]->type;
    SqlType declared = sql_type(overload_actual(agg->agg.info->result, poly));
    if (agg->agg.info->derive == NULL)
        return declared;
    SqlType derived = agg->agg.info->derive(types, agg->args_count);
    return derived.oid == declared.oid ? derived : declared;
}

/* The call's text, as EXPLAIN shows the column. */
static const char *agg_name(Binder *b, const Expr *agg)
{
    StrBuf buf;

    strbuf_init(&buf);
    expr_print(&buf, agg);
    char *name = scope_strndup(b->scope, buf.ptr, buf.len);
    strbuf_free(&buf);
    return name;
}

/* BIND-2: the aggregate's column at its level; equal calls share one. */
static Expr *place(Binder *b, Level *level, Expr *agg)
{
    ColumnId id = 0;

    for (uint32_t i = 0; i < level->aggs.count && id == 0; i++) {
        if (expr_equal(level->aggs.data[i].agg, agg) && !expr_is_volatile(agg))
            id = level->aggs.data[i].id;
    }
    if (id == 0) {
        id = bind_new_column(b, level);
        bind_column_info(b, id)->computed = true;
        AggEntry entry = {.agg = agg, .id = id};
        bind_column_info(b, entry.id)->source = entry.agg;
        bind_column_info(b, entry.id)->domain = bind_domain_of(b, agg);
        array_push(b->scope, &level->aggs, entry);
    }
    return expr_column(b->scope, id, agg->type, agg_name(b, agg));
}

/* WITHIN GROUP goes with ordered-set aggregates, and they with it. */
static Status check_within_group(Binder *b, const AstFuncCall *ast)
{
    Status st = OK;
    uint32_t count;
    const AggInfo *const *all = agg_overloads_or_extras(ast->name.name, &count);

    if (bind_is_user_aggregate(b, ast) || all[0]->ordered_set == ast->within_group)
        goto done;
    if (ast->within_group)
        BIND_FAIL(b, ast->node.location, E_WRONG_OBJECT_TYPE,
                  "%.*s is not an ordered-set aggregate, so it cannot have WITHIN GROUP",
                  STR_ARGS(ast->name.name));
    BIND_FAIL(b, ast->node.location, E_WRONG_OBJECT_TYPE,
              "WITHIN GROUP is required for ordered-set aggregate %.*s", STR_ARGS(ast->name.name));
done:
    return st;
}

static Status check_agg_syntax(Binder *b, const AstFuncCall *ast)
{
    Status st = OK;

    TRY(check_within_group(b, ast));
    if (ast->args.count + (ast->within_group ? ast->order.count : 0) > 4 &&
        !bind_is_user_aggregate(b, ast))
        BIND_FAIL(b, ast->node.location, E_UNDEFINED_FUNCTION,
                  "function %.*s with %u arguments does not exist", STR_ARGS(ast->name.name),
                  ast->args.count);
    if (ast->args.count == 0 && !ast->star && !ast->within_group) {
        st = error_raise(b->ctx, E_WRONG_OBJECT_TYPE,
                         "%.*s(*) must be used to call a parameterless aggregate function",
                         STR_ARGS(ast->name.name));
        TRY(bind_at(b, ast->node.location, st));
    }
done:
    return st;
}

/* What the declared types cannot demand of the second argument. */
static Status check_second_argument(Binder *b, Expr *agg)
{
    Status st = OK;
    const AggInfo *info = agg->agg.info;

    if (agg_picks_by_key(info)) {
        TRY(bind_resolve_unknown(b, &agg->args[1]));
        TRY(bind_check_ordering(b, agg->args[1]->type.oid, bind_start(agg->args[1])));
    } else if (info->keeps_input && agg->args_count > 1 && !expr_is_invariant(agg->args[1])) {
        BIND_FAIL(b, bind_start(agg->args[1]), E_INVALID_PARAMETER_VALUE,
                  "the second argument of %s must be the same for all rows", info->name);
    }
done:
    return st;
}

static Status check_sketch_arguments(Binder *b, Expr *agg)
{
    Status st = OK;

    TRY(bind_resolve_unknown(b, &agg->args[0]));
    if (sketch_lists_values(agg->agg.info))
        TRY(bind_check_ordering(b, agg->args[0]->type.oid, bind_start(agg->args[0])));
    else
        TRY(bind_check_equality(b, agg->args[0]->type.oid, bind_start(agg->args[0])));
    for (uint32_t i = 1; i < agg->args_count; i++) {
        if (!expr_is_invariant(agg->args[i]))
            BIND_FAIL(b, bind_start(agg->args[i]), E_INVALID_PARAMETER_VALUE,
                      "argument %u of %s must be the same for all rows", i + 1,
                      agg->agg.info->name);
    }
done:
    return st;
}

/* The call with its arguments, its overload chosen. */
static Status bind_agg_call(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    Status st = OK;
    PolyTypes poly;
    uint32_t args_count = ast->args.count + (ast->within_group ? ast->order.count : 0);
    Expr *agg = expr_new(b->scope, EXPR_AGG, sql_type(OID_INVALID), args_count);

    TRY(bind_agg_parts(b, level, ast, agg));
    TRY(choose(b, ast, agg, &agg->agg.info));
    TRY(coerce_agg_args(b, ast, agg, &poly));
    TRY(check_second_argument(b, agg));
    if (agg_is_sketch(agg->agg.info))
        TRY(check_sketch_arguments(b, agg));
    agg->agg.distinct = ast->distinct;
    agg->type = agg_type(agg, &poly);
    agg->location = ast->node.location;
    *out = agg;
done:
    return st;
}

Status bind_window_aggregate(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    Status st = OK;

    TRY(check_agg_syntax(b, ast));
    if (ast->within_group)
        BIND_FAIL(b, ast->node.location, E_FEATURE_NOT_SUPPORTED,
                  "OVER is not supported for ordered-set aggregate %.*s", STR_ARGS(ast->name.name));
    TRY(bind_agg_call(b, level, ast, out));
    TRY(bind_collate_aggregate(b, *out));
done:
    return st;
}

Status bind_aggregate(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    Status st = OK;
    bool nested = level->in_aggregate, no_sets = level->no_sets;
    Expr *agg;

    TRY(check_agg_syntax(b, ast));
    level->in_aggregate = true;
    level->no_sets = true;
    level->no_sets_words = NULL;
    b->aggregates_depth++;
    st = bind_agg_call(b, level, ast, &agg);
    b->aggregates_depth--;
    level->in_aggregate = nested;
    level->no_sets = no_sets;
    TRY(st);
    TRY(check_distinct_order(b, level, agg));
    for (uint32_t i = 0; ast->distinct && i < agg->args_count; i++)
        TRY(bind_check_equality(b, agg->args[i]->type.oid, bind_start(agg->args[i])));
    TRY(bind_collate_aggregate(b, agg));
    if (ast->distinct)
        TRY(bind_rendered_distinct(b, agg));
    Level *owner = level_of(b, level, agg, ast->within_group ? ast->args.count : 0);
    if (owner != level && owner != level_of(b, level, agg, 0))
        BIND_FAIL(
            b, ast->node.location, E_GROUPING,
            "outer-level aggregate cannot contain a lower-level variable in its direct arguments");
    TRY(check_allowed(b, owner, agg, ast->node.location));
    *out = bind_collated_result(b, agg, place(b, owner, agg));
    (*out)->location = ast->node.location;
done:
    return st;
}

// --- set-returning functions -------------------------------------------------------------------

static Status check_sets_allowed(Binder *b, const Level *level, int32_t location)
{
    Status st = OK;

    if (level->no_sets) {
        if (level->in_window)
            st = error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED,
                             "window function calls cannot contain set-returning function calls");
        else if (level->no_sets_words)
            st = error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED,
                             "set-returning functions are not allowed in %s", level->no_sets_words);
        else
            st = error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED,
                             "aggregate function calls cannot contain set-returning function "
                             "calls");
        error_hint(b->ctx, "You might be able to move the set-returning function into a LATERAL "
                           "FROM item.");
        TRY(bind_at(b, location, st));
    }
    if (level->clause == CLAUSE_VALUES && level->is_single_row)
        return OK;
    switch (level->clause) {
    case CLAUSE_TARGETS:
    case CLAUSE_GROUP:
    case CLAUSE_DISTINCT_ON:
    case CLAUSE_WINDOW:
    case CLAUSE_ORDER: break;
    default:
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED,
                  "set-returning functions are not allowed in %s",
                  bind_clause_words(level->clause));
    }
done:
    return st;
}

typedef struct SetSearch {
    const Level *level;
    bool found;
} SetSearch;

static bool find_set_column(void *arg, Expr *expr)
{
    SetSearch *search = arg;

    for (uint32_t i = 0; expr->kind == EXPR_COLUMN && i < search->level->sets.count; i++)
        search->found |= search->level->sets.data[i].id == expr->column.id;
    return !search->found;
}

bool bind_uses_set(const Level *level, Expr *expr)
{
    SetSearch search = {.level = level};

    expr_walk(expr, find_set_column, &search);
    return search.found;
}

/* Makes a function with several columns return records of the shape *out. */
static Status return_records(Binder *b, Expr *call, Expr **out)
{
    const FuncInfo *info = call->func.info;
    TargetList fields = {0};
    ARRAY(Str) names = {0};

    for (const char *at = info->column_names; *at; at += *at == ',') {
        Target field = {.name = {at, strcspn(at, ",")},
                        .expr = expr_null(b->scope, sql_type(info->columns[fields.count]))};
        array_push(b->scope, &fields, field);
        array_push(b->scope, &names, field.name);
        at += field.name.len;
    }
    call->func.info = func_as_record_set(b->scope, info, names.count, names.data);
    return bind_named_row(b, &fields, -1, out);
}

Status bind_set_call(Binder *b, Level *level, Expr *call, int32_t location, Expr **out)
{
    Status st = OK;

    if (level->clause == CLAUSE_FROM_FUNCTION) {
        *out = call;
        goto done;
    }
    TRY(check_sets_allowed(b, level, location));
    Expr *shape = call;
    if (call->func.info->columns && call->type.oid == OID_RECORD)
        TRY(return_records(b, call, &shape));
    /* Each volatile call of the select list runs. Later clauses refer to them. */
    bool may_share = level->clause != CLAUSE_TARGETS || !expr_is_volatile(call);
    for (uint32_t i = 0; may_share && i < level->sets.count; i++) {
        const SetEntry *entry = &level->sets.data[i];
        if (!expr_equal(entry->call, call))
            continue;
        *out = expr_column(b->scope, entry->id, call->type, call->func.info->name);
        goto done;
    }
    SetEntry entry = {.call = call, .id = bind_new_column(b, level)};
    bind_column_info(b, entry.id)->source = shape;
    bind_column_info(b, entry.id)->domain = bind_domain_of(b, call);
    bind_column_info(b, entry.id)->computed = true;
    array_push(b->scope, &level->sets, entry);
    *out = expr_column(b->scope, entry.id, call->type, call->func.info->name);
done:
    return st;
}
