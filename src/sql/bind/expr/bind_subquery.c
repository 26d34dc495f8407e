// SPDX-License-Identifier: Apache-2.0
//
// Subqueries in expressions: scalar, EXISTS, IN/ANY/ALL, ARRAY. The query is bound one level down;
// what it takes from outside is noted for the optimiser, which unnests it.
#include "sql/bind/derived/derived.h"
#include "sql/bind/expr/same_key.h"
#include "sql/bind/query_int.h"
#include "sql/bind/routine/implied.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/deparse.h"
#include "sql/plan/collation_key.h"

static Status check_subquery_clause(Binder *b, const Level *level, int32_t location)
{
    Status st = OK;

    switch (level->up ? CLAUSE_NONE : level->clause) {
    case CLAUSE_CHECK:
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED, "cannot use subquery in check constraint");
    case CLAUSE_DEFAULT:
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED,
                  "cannot use subquery in DEFAULT expression");
    case CLAUSE_INDEX:
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED, "cannot use subquery in index expression");
    case CLAUSE_INDEX_PREDICATE:
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED, "cannot use subquery in index predicate");
    default: break;
    }
done:
    return st;
}

static Expr *make_subquery(Binder *b, SubqueryKind kind, const BoundQuery *query, SqlType type,
                           uint32_t args_count)
{
    Expr *expr = expr_new(b->scope, EXPR_SUBQUERY, type, args_count);
    ColumnList outer = {0};

    expr->subquery.kind = kind;
    expr->subquery.reads_present = b->policies && b->env->planner.reads_past;
    expr->subquery.plan = query->plan;
    expr->subquery.outputs_count = query->columns_count;
    if (query->columns_count > 0)
        expr->subquery.outputs = scope_new_array(b->scope, ColumnId, query->columns_count);
    for (uint32_t i = 0; i < query->columns_count; i++)
        expr->subquery.outputs[i] = query->columns[i].id;
    plan_outer_columns(b->scope, query->plan, &outer);
    expr->subquery.outer = outer.data;
    expr->subquery.outer_count = outer.count;
    return expr;
}

static Status check_one_column(Binder *b, const BoundQuery *query, int32_t location)
{
    if (query->columns_count == 1)
        return OK;
    return bind_at(b, location,
                   error_raise(b->ctx, E_SYNTAX, "subquery must return only one column"));
}

static Status bind_array_query(Binder *b, Level *level, BoundQuery *query, int32_t location,
                               Expr **out)
{
    Status st = OK;
    SqlType element = query->columns[0].type;

    if (is_scaled_numeric(element)) {
        element.typmod = -1;
        TRY(bind_retype_query(b, level, query, &element, CAST_IMPLICIT));
    }
    Oid array = type_info(element.oid)->array;
    if (array == OID_INVALID && type_info(element.oid)->element)
        array = element.oid; /* with one more dimension */
    if (array == OID_INVALID)
        BIND_FAIL(b, location, E_UNDEFINED_OBJECT, "could not find array type for data type %s",
                  bind_type_name(b, element.oid));
    *out = make_subquery(b, SUBQUERY_ARRAY, query, (SqlType){array, element.typmod}, 0);
    (*out)->typmod_use = query->columns[0].declared ? TYPMOD_REPORTED : TYPMOD_HIDDEN;
done:
    return st;
}

// --- ANY, ALL, IN ------------------------------------------------------------------------------

static Status bind_test(Binder *b, Level *level, const AstNode *test, ExprList *out)
{
    Status st = OK;
    RowEntries row = {.data = &(RowEntry){.ast = test}, .count = 1};

    if (ast_is(test, AST_ROW))
        TRY(bind_row_entries(b, level, (const AstRow *)test, &row));
    for (uint32_t i = 0; i < row.count; i++) {
        Expr *expr;
        TRY(bind_row_entry(b, level, row.data[i], &expr));
        array_push(b->scope, out, expr);
    }
done:
    return st;
}

/* The operator of one column; both sides' types are made the operator's. */
static Status match_column(Binder *b, Str op, Expr **left, SqlType *right, int32_t location,
                           const OperatorInfo **out)
{
    Status st = OK;
    Expr column = {.kind = EXPR_COLUMN, .type = *right, .location = location};
    OperandTypes types;

    TRY(bind_find_operator(b, op, *left, &column, location, out));
    if ((*out)->result != OID_BOOL)
        BIND_FAIL(b, location, E_DATATYPE_MISMATCH,
                  "row comparison operator must yield type boolean, not type %s",
                  bind_type_name(b, (*out)->result));
    TRY(bind_operand_types(b, *out, *left, &column, location, &types));
    if ((*left)->type.oid != OID_VARCHAR || types.left != OID_TEXT)
        TRY(bind_coerce(b, *left, sql_type(types.left), CAST_IMPLICIT, location, left));
    if (right->oid == OID_VARCHAR && types.right == OID_TEXT)
        goto done;
    if (types.right != right->oid)
        *right =
            types.right == OID_NUMERIC ? numeric_for_source(right->oid) : sql_type(types.right);
    if ((*out)->left != OID_NUMERIC || (*out)->right != OID_NUMERIC)
        goto done;
    SqlType common = numeric_common_exact((*left)->type, *right);
    *right = common;
    if (common.typmod < 0)
        TRY(bind_plain_numeric(b, left));
    else
        TRY(bind_coerce(b, *left, common, CAST_IMPLICIT, location, left));
done:
    return st;
}

/* An inequality has one column. If that is collated, both sides become their keys. */
static Status compare_keys(Binder *b, Level *level, Expr **left, BoundQuery *query)
{
    Status st = OK;
    TargetList columns = {0};
    Str order;

    bind_query_values(b, query, &columns);
    TRY(bind_order_of(b, (Expr *[]){*left, columns.data[0].expr}, 2, &order));
    if (order.len == 0)
        return OK;
    *left = collation_key_new(b->scope, *left, order);
    columns.data[0].expr = collation_key_new(b->scope, columns.data[0].expr, order);
    bind_reproject(b, level, &columns, query);
done:
    return st;
}

/* The same for the columns that are tested for equality under a nondeterministic collation. */
static Status equate_keys(Binder *b, Level *level, ExprList *left, BoundQuery *query)
{
    Status st = OK;
    TargetList columns = {0};
    bool changes = false;
    Str order;

    bind_query_values(b, query, &columns);
    for (uint32_t i = 0; i < left->count; i++) {
        TRY(bind_equality_order(b, (Expr *[]){left->data[i], columns.data[i].expr}, 2, &order));
        if (order.len == 0)
            continue;
        left->data[i] = collation_key_new(b->scope, left->data[i], order);
        columns.data[i].expr = collation_key_new(b->scope, columns.data[i].expr, order);
        changes = true;
    }
    if (changes)
        bind_reproject(b, level, &columns, query);
done:
    return st;
}

static Status refuse_users_operators(Binder *b, Str op, const ExprList *left,
                                     const BoundQuery *query, int32_t location)
{
    Status st = OK;
    TargetList right = {0};

    bind_query_values(b, query, &right);
    for (uint32_t i = 0; i < left->count; i++)
        TRY(bind_refuse_implied(b, &(ImpliedOperator){.name = op,
                                                      .left = left->data[i],
                                                      .right = right.data[i].expr,
                                                      .location = location}));
done:
    return st;
}

static Status bind_any_query(Binder *b, Level *level, const AstSublink *ast, BoundQuery *query,
                             Expr **out)
{
    Status st = OK;
    int32_t location = ast->node.location;
    ExprList left = {0};
    Str op = STR("=");
    bool is_folded = false;

    TRY(bind_test(b, level, ast->test, &left));
    if (left.count != query->columns_count)
        BIND_FAIL(b, location, E_SYNTAX, "subquery has too %s columns",
                  left.count < query->columns_count ? "many" : "few");
    if (left.count == 1)
        TRY(bind_fold_user_test(b, level, ast, &left.data[0], query, &is_folded));
    if (ast->op.name.ptr && !is_folded)
        TRY(bind_op_name(b, &ast->op, location, &op));
    if (left.count > 1 && ast->op.schema.ptr == NULL)
        TRY(refuse_users_operators(b, op, &left, query, location));
    /* For rows, <> ANY is NOT (= ALL), and <> ALL is NOT (= ANY). */
    bool negates = left.count > 1 && str_is(op, "<>");
    if (left.count > 1) {
        if (!negates && !str_is(op, "="))
            TRY(bind_fold_row_test(b, level, op, &left, query));
        op = STR("=");
    }
    SqlType *types = scope_new_array(b->scope, SqlType, left.count);
    const OperatorInfo **compare = scope_new_array(b->scope, const OperatorInfo *, left.count);
    for (uint32_t i = 0; i < left.count; i++) {
        types[i] = query->columns[i].type;
        TRY(match_column(b, op, &left.data[i], &types[i], location, &compare[i]));
    }
    TRY(bind_retype_query(b, level, query, types, CAST_IMPLICIT));
    if (bind_compares_by_order(compare[0]->func))
        TRY(compare_keys(b, level, &left.data[0], query));
    else if (str_is(op, "=") || str_is(op, "<>"))
        TRY(equate_keys(b, level, &left, query));
    SubqueryKind kind = (ast->kind == AST_SUBLINK_ALL) != negates ? SUBQUERY_ALL : SUBQUERY_ANY;
    Expr *expr = make_subquery(b, kind, query, sql_type(OID_BOOL), left.count);
    memcpy(expr->args, left.data, left.count * sizeof *expr->args);
    expr->subquery.compare = compare;
    *out = negates ? bind_not(b, expr, location) : expr;
done:
    return st;
}

Status bind_sublink_column(Binder *b, Level *level, const AstSublink *ast, uint32_t at,
                           uint32_t count, Expr **out)
{
    Status st = OK;
    TargetList targets = {0};
    ColumnId id;
    BoundQuery query;

    b->sublinks++;
    st = bind_query(b, level, ast->query, false, &query);
    b->sublinks--;
    TRY(st);
    if (query.columns_count != count)
        BIND_FAIL(b, ast->node.location, E_SYNTAX, "subquery has too %s columns",
                  query.columns_count > count ? "many" : "few");
    const BoundColumn *column = &query.columns[at];
    Target target = {.name = column->name};
    target.expr = expr_column(b->scope, column->id, column->type,
                              bind_qualified_name(b, STR(""), column->name));
    array_push(b->scope, &targets, target);
    query.plan = bind_project(b, level, query.plan, &targets, &id);
    query.columns_count = 1;
    query.columns = scope_new(b->scope, BoundColumn);
    query.columns[0] = (BoundColumn){.name = target.name, .id = id, .type = target.expr->type};
    *out = make_subquery(b, SUBQUERY_SCALAR, &query, target.expr->type, 0);
    (*out)->location = ast->node.location;
done:
    return st;
}

Status bind_query_as_row(Binder *b, Level *level, const AstSublink *ast, TargetList *fields,
                         Expr **out)
{
    Status st = OK;
    Target row = {.name = STR("row")};
    BoundQuery query;

    b->sublinks++;
    st = bind_query(b, level, ast->query, false, &query);
    b->sublinks--;
    TRY(st);
    bind_query_values(b, &query, fields);
    TRY(bind_named_row(b, fields, ast->node.location, &row.expr));
    bind_reproject(b, level, &(TargetList){.data = &row, .count = 1}, &query);
    *out = make_subquery(b, SUBQUERY_SCALAR, &query, row.expr->type, 0);
    (*out)->location = ast->node.location;
done:
    return st;
}

/* The join gives exactly one row, of NULLs if the query has none. So ANY means the same. */
Status bind_row_with_query(Binder *b, const RowPair *rows, Str op, Expr **out)
{
    Status st = OK;
    AstSublink any = *rows->right_query;
    BoundQuery query;
    Level *own = scope_new(b->scope, Level);

    b->sublinks++;
    st = bind_query(b, rows->level, any.query, false, &query);
    b->sublinks--;
    TRY(st);
    level_init(own, rows->level);
    query.plan = bind_join_plan(b, own, JOIN_SINGLE, bind_one_row(b), query.plan);
    any.kind = AST_SUBLINK_ANY;
    any.test = (AstNode *)&rows->left->node;
    any.op = (AstName){.schema = rows->is_built_in ? STR("pg_catalog") : (Str){0}, .name = op};
    TRY(bind_any_query(b, rows->level, &any, &query, out));
    (*out)->location = rows->location;
done:
    return st;
}

// --- repeated subqueries ------------------------------------------------------------------------

typedef struct SublinkEntry {
    const AstNode *ast;
    const Expr *expr;
    bool in_aggregate;
    Str text; /* deparsed when it is first compared */
} SublinkEntry;

static Str entry_text(Binder *b, SublinkEntry *entry)
{
    StrBuf text = {0};

    if (entry->text.ptr == NULL) {
        sql_deparse_expr(&text, entry->ast);
        entry->text = str_copy(b->scope, strbuf_str(&text));
        strbuf_free(&text);
    }
    return entry->text;
}

/* Subqueries are equal only if they share a plan. So where an expression must match an earlier
   one, a subquery that is written alike becomes that one's. */
static Expr *match_earlier(Binder *b, Level *level, const AstNode *ast, Expr *expr)
{
    SublinkEntry entry = {.ast = ast, .expr = expr, .in_aggregate = level->in_aggregate};
    bool must_match = level->in_aggregate || level->clause == CLAUSE_GROUP ||
                      level->clause == CLAUSE_ORDER || level->clause == CLAUSE_DISTINCT_ON ||
                      level->clause == CLAUSE_HAVING || level->clause == CLAUSE_QUALIFY ||
                      (level->has_group_by &&
                       (level->clause == CLAUSE_TARGETS || level->clause == CLAUSE_WINDOW));

    if (!must_match && level->clause != CLAUSE_TARGETS)
        return expr;
    for (uint32_t i = 0; must_match && i < level->sublinks.count; i++) {
        SublinkEntry *earlier = &level->sublinks.data[i];
        if (earlier->in_aggregate == entry.in_aggregate &&
            type_equal(earlier->expr->type, expr->type) && !expr_is_volatile(expr) &&
            str_equal(entry_text(b, earlier), entry_text(b, &entry)))
            return expr_copy(b->scope, earlier->expr);
    }
    array_push(b->scope, &level->sublinks, entry);
    return expr;
}

typedef struct Sublinks {
    Binder *b;
    Level *level;
} Sublinks;

static Expr *use_first_alike(void *arg, Expr *expr)
{
    const Sublinks *in = arg;
    SublinkEntry *all = in->level->sublinks.data, *own = NULL;

    for (uint32_t i = in->level->sublinks.count; expr->kind == EXPR_SUBQUERY && i-- > 0;) {
        if (all[i].expr->kind != EXPR_SUBQUERY)
            continue;
        if (own ? str_equal(entry_text(in->b, own), entry_text(in->b, &all[i]))
                : all[i].expr->subquery.plan == expr->subquery.plan)
            own = &all[i];
    }
    if (own)
        expr->subquery.plan = own->expr->subquery.plan;
    return expr;
}

bool bind_is_same_key(Binder *b, Level *level, const Expr *key, const Expr *earlier)
{
    Sublinks in = {b, level};

    return level->sublinks.count > 1 && key->kind == earlier->kind &&
           expr_equal(expr_rewrite(b->scope, key, use_first_alike, &in),
                      expr_rewrite(b->scope, earlier, use_first_alike, &in));
}

// --- by kind -----------------------------------------------------------------------------------

Status bind_sublink(Binder *b, Level *level, const AstSublink *ast, Expr **out)
{
    Status st = OK;
    int32_t location = ast->node.location;
    const AstNode *outer_exists = b->exists_query;
    BoundQuery query;

    TRY(check_subquery_clause(b, level, location));
    b->exists_query = ast->kind == AST_SUBLINK_EXISTS ? ast->query : NULL;
    b->sublinks++;
    st = bind_query(b, level, ast->query, false, &query);
    b->sublinks--;
    b->exists_query = outer_exists;
    TRY(st);
    switch (ast->kind) {
    case AST_SUBLINK_EXISTS:
        *out = make_subquery(b, SUBQUERY_EXISTS, &query, sql_type(OID_BOOL), 0);
        break;
    case AST_SUBLINK_SCALAR:
        TRY(check_one_column(b, &query, location));
        *out = make_subquery(b, SUBQUERY_SCALAR, &query, query.columns[0].type, 0);
        (*out)->typmod_use = query.columns[0].declared ? TYPMOD_REPORTED : TYPMOD_HIDDEN;
        if (b->star_name && b->star_name->sublink == ast)
            b->star_name->name = bind_c(b, query.columns[0].name);
        break;
    case AST_SUBLINK_ARRAY:
        TRY(check_one_column(b, &query, location));
        TRY(bind_array_query(b, level, &query, location, out));
        break;
    case AST_SUBLINK_ANY:
    case AST_SUBLINK_ALL: TRY(bind_any_query(b, level, ast, &query, out)); break;
    }
    (*out)->location = location;
    *out = match_earlier(b, level, &ast->node, *out);
done:
    return st;
}
