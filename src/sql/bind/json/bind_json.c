// SPDX-License-Identifier: Apache-2.0
//
// The constructors of SQL/JSON and IS JSON. The aggregates become json_agg and its relatives.
// See bind_json.h.
#include "sql/bind/json/bind_json.h"

#include "func/json/sql_json.h"
#include "sql/ast_walk.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/types/bind_domain_of.h"
#include "sql/parse/parse.h"

static bool is_json(Oid type)
{
    return type == OID_JSON || type == OID_JSONB;
}

static bool is_string(Oid type)
{
    return type == OID_UNKNOWN || type_info(type)->category == 'S';
}

Expr *bind_json_call(Binder *b, Oid function, SqlType type, const ExprList *args)
{
    Expr *call = expr_new(b->scope, EXPR_FUNC, type, args->count);
    bool is_stable = false;

    for (uint32_t i = 0; i < args->count; i++) {
        call->args[i] = args->data[i];
        is_stable |= type_is_settings_bound(args->data[i]->type.oid);
    }
    call->func.info = func_by_oid(function + is_stable);
    return call;
}

static Status recode(Binder *b, const char *function, Expr **value)
{
    Expr *args[] = {*value, bind_unknown_literal(b, STR("UTF8"), -1)};

    return bind_call(b, str_from(function), args, 2, -1, value);
}

/* Reads text or bytea as json. Values of json and jsonb stay as they are. */
static Status parse_json(Binder *b, AstJsonEncoding encoding, Expr **value)
{
    Status st = OK;
    Oid type = (*value)->type.oid;
    int32_t location = bind_start(*value);

    if (encoding == AST_JSON_UTF8 && type != OID_BYTEA)
        BIND_FAIL(b, location, E_DATATYPE_MISMATCH,
                  "JSON ENCODING clause is only allowed for bytea input type");
    if (is_json(type))
        return OK;
    if (type == OID_BYTEA)
        TRY(recode(b, "convert_from", value));
    else if (!is_string(type))
        BIND_FAIL(b, location, E_DATATYPE_MISMATCH,
                  "cannot use non-string types with %s FORMAT JSON clause",
                  encoding ? "explicit" : "implicit");
    TRY(bind_resolve_unknown(b, value));
    TRY(bind_coerce(b, *value, sql_type(OID_JSON), CAST_EXPLICIT, location, value));
done:
    return st;
}

Status bind_json_format(Binder *b, Level *level, const AstJsonFormat *ast, Expr **out)
{
    Status st = bind_expr(b, level, ast->value, out);

    return st == OK ? parse_json(b, ast->encoding, out) : st;
}

// --- results -----------------------------------------------------------------------------------

Status bind_json_returning(Binder *b, const AstJson *ast, Oid otherwise, Expr **out)
{
    Status st = OK;
    const UserType *domain = NULL;
    SqlType type = sql_type(otherwise);
    int32_t location = ast->returning ? ast->returning->location : -1;

    if (ast->returning)
        TRY(bind_type_domain(b, ((const AstCast *)ast->returning)->type, &type, &domain));
    if (type_info(type.oid)->category == 'P' || type.oid == OID_UNKNOWN)
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED,
                  "returning pseudo-types is not supported in SQL/JSON functions");
    if (ast->format == AST_JSON_UTF8 && type.oid != OID_BYTEA)
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED,
                  "cannot set JSON encoding for non-bytea output types");
    if (ast->format && !is_json(type.oid) && !is_string(type.oid) && type.oid != OID_BYTEA &&
        ast->kind != AST_JSON_QUERY)
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED,
                  "cannot use JSON format with non-string output types");
    *out = expr_null(b->scope, type);
    bind_mark_domain(*out, domain ? domain->object.oid : OID_INVALID);
done:
    return st;
}

Status bind_json_result(Binder *b, const Expr *returning, Expr **value)
{
    Status st = OK;
    Oid domain = bind_domain_of(b, returning);

    TRY(bind_coerce(b, *value, returning->type, CAST_ASSIGNMENT, -1, value));
    TRY(bind_domain_value(b, domain, *value, value));
    (*value)->typmod_use = returning->type.typmod < 0 ? TYPMOD_HIDDEN : TYPMOD_REPORTED;
    bind_mark_domain(*value, domain);
done:
    return st;
}

/* Converts json or jsonb to the RETURNING type. */
static Status serialize(Binder *b, const Expr *returning, Expr **value)
{
    Status st = OK;

    if (returning->type.oid == OID_BYTEA) {
        TRY(bind_coerce(b, *value, sql_type(OID_TEXT), CAST_EXPLICIT, -1, value));
        TRY(recode(b, "convert_to", value));
    }
    TRY(bind_json_result(b, returning, value));
done:
    return st;
}

// --- constructors ------------------------------------------------------------------------------

static int32_t constructor_options(const AstJson *json)
{
    return (json->absent_on_null ? JSON_SKIPS_NULLS : 0) |
           (json->unique_keys ? JSON_UNIQUE_KEYS : 0);
}

static Status bind_constructor(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    Status st = OK;
    int32_t options =
        constructor_options(ast->json) | (ast->json->kind == AST_JSON_OBJECT ? JSON_AN_OBJECT : 0);
    ExprList args = {0};
    Oid type = OID_JSON;
    Expr *value, *returning;

    array_push(b->scope, &args, bind_int4(b, options));
    for (uint32_t i = 0; i < ast->args.count; i++) {
        TRY(bind_expr(b, level, ast->args.items[i], &value));
        TRY(bind_resolve_unknown(b, &value));
        if (value->type.oid == OID_JSONB)
            type = OID_JSONB;
        TRY(bind_rendered_argument(b, OID_ANY, OID_JSON, false, &value));
        array_push(b->scope, &args, value);
    }
    TRY(bind_json_returning(b, ast->json, type, &returning));
    type = returning->type.oid == OID_JSONB ? OID_JSONB : OID_JSON;
    *out = bind_json_call(b, JSON_BUILD_FUNC_OID, sql_type(type), &args);
    TRY(serialize(b, returning, out));
done:
    return st;
}

static AstNode *as_text(Binder *b, AstNode *value)
{
    AstCast *cast = ast_new(b->scope, AST_CAST, AstCast, -1);

    cast->arg = value;
    cast->type = ast_new(b->scope, AST_TYPE_NAME, AstTypeName, -1);
    cast->type->name = (AstName){.schema = STR("pg_catalog"), .name = STR("text")};
    return &cast->node;
}

/* The call of the aggregate behind the construct. The arguments are bound to learn their types. */
static Status plain_aggregate(Binder *b, Level *level, const AstFuncCall *ast, Expr **returning,
                              AstFuncCall **out)
{
    Status st = OK;
    const AstJson *json = ast->json;
    AstFuncCall *call = *out = scope_new(b->scope, AstFuncCall);
    Oid type = OID_JSON;
    Expr *value;

    *call = *ast;
    call->json = NULL;
    call->args = ast_list(b->scope, ast->args.items, ast->args.count);
    for (uint32_t i = 0; i < ast->args.count; i++) {
        TRY(bind_again(b, level, ast->args.items[i], &value));
        if (value->type.oid == OID_JSONB)
            type = OID_JSONB;
        if (value->type.oid == OID_UNKNOWN)
            call->args.items[i] = as_text(b, call->args.items[i]);
    }
    TRY(bind_json_returning(b, json, type, returning));
    call->name.schema = STR("pg_catalog");
    call->name.name = str_from(scope_printf(
        b->scope, "%s%s_agg%s%s", (*returning)->type.oid == OID_JSONB ? "jsonb" : "json",
        json->kind == AST_JSON_OBJECTAGG ? "_object" : "", json->unique_keys ? "_unique" : "",
        json->absent_on_null ? "_strict" : ""));
done:
    return st;
}

static Status bind_aggregation(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    Status st = OK;
    AstFuncCall *call;
    Expr *returning;

    TRY(plain_aggregate(b, level, ast, &returning, &call));
    TRY(bind_func_call(b, level, call, out));
    TRY(serialize(b, returning, out));
done:
    return st;
}

static bool forget_location(void *arg UNUSED, AstNode **node)
{
    (*node)->location = -1;
    return true;
}

static Status bind_array_query(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    Status st = OK;
    AstFuncCall *call;
    Expr *returning;
    AstNode *link;

    TRY(plain_aggregate(b, level, ast, &returning, &call));
    TRY(sql_parse_expr(b->ctx, b->scope, STR("(SELECT f(q.a) FROM (SELECT) q (a))"), &link));
    ast_walk(&link, forget_location, NULL);
    AstSelect *select = (AstSelect *)((AstSublink *)link)->query;
    ((AstFuncCall *)((AstTarget *)select->targets.items[0])->value)->name = call->name;
    ((AstSubselect *)select->from.items[0])->query = ((AstSublink *)ast->args.items[0])->query;
    TRY(bind_expr(b, level, link, out));
    TRY(serialize(b, returning, out));
done:
    return st;
}

// --- one operand -------------------------------------------------------------------------------

static Status test_json(Binder *b, const AstJson *json, Expr **value)
{
    static const int32_t kinds[] = {[AST_JSON_OBJECT_ITEM] = JSON_AN_OBJECT,
                                    [AST_JSON_ARRAY_ITEM] = JSON_AN_ARRAY,
                                    [AST_JSON_SCALAR_ITEM] = JSON_A_SCALAR};
    Status st = OK;
    Oid type = (*value)->type.oid;
    Expr *args[2] = {bind_int4(b, kinds[json->item] | constructor_options(json))};

    if (type == OID_BYTEA)
        TRY(recode(b, "convert_from", value));
    else if (!is_json(type) && !is_string(type))
        BIND_FAIL(b, bind_start(*value), E_DATATYPE_MISMATCH,
                  "cannot use type %s in IS JSON predicate", bind_type_name(b, type));
    TRY(bind_coerce(b, *value, sql_type(OID_TEXT), CAST_EXPLICIT, -1, &args[1]));
    *value = bind_json_call(b, JSON_IS_FUNC_OID, sql_type(OID_BOOL), &(ExprList){args, 2, 2});
done:
    return st;
}

static Status make_json(Binder *b, const AstJson *json, Expr **value)
{
    Status st = OK;

    TRY(parse_json(b, AST_JSON_UNFORMATTED, value));
    TRY(bind_coerce(b, *value, sql_type(OID_JSON), CAST_EXPLICIT, -1, value));
    if (json->unique_keys)
        *value =
            bind_json_call(b, JSON_UNIQUE_FUNC_OID, sql_type(OID_JSON), &(ExprList){value, 1, 1});
done:
    return st;
}

static Status make_text(Binder *b, const AstJson *json, Expr **value)
{
    Status st = OK;
    Expr *returning;

    TRY(bind_json_returning(b, json, OID_TEXT, &returning));
    if (!is_string(returning->type.oid) && returning->type.oid != OID_BYTEA)
        BIND_FAIL(b, json->returning->location, E_DATATYPE_MISMATCH,
                  "cannot use type %s in RETURNING clause of JSON_SERIALIZE()",
                  bind_type_name(b, returning->type.oid));
    TRY(parse_json(b, AST_JSON_UNFORMATTED, value));
    TRY(serialize(b, returning, value));
done:
    return st;
}

static Status bind_unary(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    Status st = OK;

    TRY(bind_expr(b, level, ast->args.items[0], out));
    TRY(bind_resolve_unknown(b, out));
    switch (ast->json->kind) {
    case AST_JSON_IS: return test_json(b, ast->json, out);
    case AST_JSON_PARSE: return make_json(b, ast->json, out);
    case AST_JSON_SERIALIZE: return make_text(b, ast->json, out);
    default: return bind_call(b, STR("to_json"), (Expr *[]){*out}, 1, -1, out);
    }
done:
    return st;
}

Status bind_json(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    switch (ast->json->kind) {
    case AST_JSON_OBJECT:
    case AST_JSON_ARRAY: return bind_constructor(b, level, ast, out);
    case AST_JSON_OBJECTAGG:
    case AST_JSON_ARRAYAGG: return bind_aggregation(b, level, ast, out);
    case AST_JSON_ARRAY_QUERY: return bind_array_query(b, level, ast, out);
    case AST_JSON_EXISTS:
    case AST_JSON_VALUE:
    case AST_JSON_QUERY: return bind_json_query(b, level, ast, out);
    default: return bind_unary(b, level, ast, out);
    }
}
