// SPDX-License-Identifier: Apache-2.0
//
// JSON_EXISTS, JSON_VALUE, JSON_QUERY and JSON_TABLE. The last is a set function that gives
// records, under a projection of their fields. See bind_json.h.
#include "func/json/sql_json.h"
#include "sql/bind/derived/derived.h"
#include "sql/bind/json/bind_json.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/types/bind_domain_of.h"
#include "types/json.h"

/* PostgreSQL's limit for a list of columns. */
#define TABLE_COLUMNS_MAX 1664

typedef struct Output {
    Str name;
    Expr *returning;
    Expr *on_error; /* NULL: errors are raised */
} Output;

/* The arguments of one call, as they are collected. */
typedef struct JsonCall {
    Level *level;
    ExprList args;
    bool reads_datetimes; /* a path may depend on the time zone */
    bool raises;          /* JSON_TABLE: ERROR ON ERROR */
    ARRAY(Str) names;
    ARRAY(Output) outputs;
} JsonCall;

static Expr *text_value(Binder *b, Str text)
{
    Datum value = text.ptr ? datum_string(OID_TEXT, text) : datum_null(sql_type(OID_TEXT));

    return expr_const(b->scope, &value);
}

static Status add_header(Binder *b, JsonCall *call, const AstList *args, uint32_t first_variable)
{
    Status st = OK;
    Expr *value;

    TRY(bind_expr(b, call->level, args->items[0], &value));
    TRY(bind_coerce(b, value, sql_type(OID_JSONB), CAST_EXPLICIT, bind_start(value), &value));
    array_push(b->scope, &call->args, value);
    array_push(b->scope, &call->args, bind_int4(b, (int32_t)(args->count - first_variable)));
    for (uint32_t i = first_variable; i < args->count; i++) {
        const AstNamedArg *named = (const AstNamedArg *)args->items[i];
        TRY(bind_expr(b, call->level, named->arg, &value));
        TRY(bind_resolve_unknown(b, &value));
        TRY(bind_rendered_argument(b, OID_ANY, OID_JSON, false, &value));
        array_push(b->scope, &call->args, text_value(b, named->name));
        array_push(b->scope, &call->args, value);
    }
done:
    return st;
}

/* In a path's canonical text keys are quoted, so a word after a dot is a method. */
static Status coerce_path(Binder *b, JsonCall *call, Expr **path)
{
    Status st = OK;
    Oid type = (*path)->type.oid;

    if (!bind_has_cast(b, type, OID_JSONPATH, CAST_EXPLICIT))
        BIND_FAIL(b, bind_start(*path), E_DATATYPE_MISMATCH,
                  "JSON path expression must be of type jsonpath, not of type %s",
                  bind_type_name(b, type));
    TRY(bind_coerce(b, *path, sql_type(OID_JSONPATH), CAST_EXPLICIT, bind_start(*path), path));
    if ((*path)->kind != EXPR_CONST) {
        call->reads_datetimes = true;
    } else if (!(*path)->constant.is_null) {
        const char *text = bind_c(b, datum_str(&(*path)->constant));
        call->reads_datetimes |= strstr(text, ".date") || strstr(text, ".time");
    }
done:
    return st;
}

// --- ON EMPTY, ON ERROR ------------------------------------------------------------------------

static bool is_allowed(AstJsonKind kind, AstJsonAction action)
{
    switch (action) {
    case AST_JSON_ON_TRUE:
    case AST_JSON_ON_FALSE:
    case AST_JSON_ON_UNKNOWN: return kind == AST_JSON_EXISTS;
    case AST_JSON_ON_NULL:
    case AST_JSON_ON_DEFAULT: return kind == AST_JSON_VALUE || kind == AST_JSON_QUERY;
    case AST_JSON_ON_EMPTY_ARRAY: return kind == AST_JSON_QUERY || kind == AST_JSON_TABLE;
    case AST_JSON_ON_EMPTY_OBJECT: return kind == AST_JSON_QUERY;
    default: return true;
    }
}

static Status check_clauses(Binder *b, const AstJson *json, AstJsonKind kind, int32_t location)
{
    Status st = OK;

    if (!is_allowed(kind, json->on_empty.action))
        BIND_FAIL(b, location, E_SYNTAX, "invalid ON EMPTY behavior");
    if (!is_allowed(kind, json->on_error.action))
        BIND_FAIL(b, location, E_SYNTAX, "invalid ON ERROR behavior");
    if (json->quotes == AST_JSON_OMIT_QUOTES && json->wrapper >= AST_JSON_CONDITIONAL_WRAPPER)
        BIND_FAIL(b, location, E_SYNTAX,
                  "SQL/JSON QUOTES behavior must not be specified when WITH WRAPPER is used");
    if (kind == AST_JSON_VALUE && json->format)
        BIND_FAIL(b, location, E_SYNTAX,
                  "cannot specify FORMAT JSON in RETURNING clause of JSON_VALUE()");
done:
    return st;
}

static bool find_row_value(void *found, Expr *expr)
{
    *(bool *)found |= expr->kind == EXPR_COLUMN || expr->kind == EXPR_SUBQUERY;
    return true;
}

static Status bind_default_value(Binder *b, Level *level, const AstNode *ast, Oid type, Expr **out)
{
    Status st = OK;
    bool reads_row = false;

    TRY(bind_expr(b, level, ast, out));
    expr_walk(*out, find_row_value, &reads_row);
    if (reads_row)
        BIND_FAIL(b, ast->location, E_DATATYPE_MISMATCH,
                  "can only specify a constant, non-aggregate function, or operator expression for "
                  "DEFAULT");
    Oid from = (*out)->type.oid;
    if (from == OID_JSONB && type != OID_JSONB)
        TRY(bind_coerce(b, *out, sql_type(type), CAST_EXPLICIT, ast->location, out));
    else if (!bind_has_cast(b, from, type, CAST_ASSIGNMENT))
        BIND_FAIL(b, ast->location, E_CANNOT_COERCE,
                  "cannot cast behavior expression of type %s to %s", bind_type_name(b, from),
                  bind_type_name(b, type));
done:
    return st;
}

/* The value in the form that the kernel returns, where a numeric has its own scale. */
static Status bind_behavior(Binder *b, Level *level, AstJsonBehavior behavior, SqlType type,
                            Expr **out)
{
    Status st = OK;
    const char *text = NULL;

    switch (behavior.action) {
    case AST_JSON_ON_TRUE: text = type.oid == OID_INT4 ? "1" : "true"; break;
    case AST_JSON_ON_FALSE: text = type.oid == OID_INT4 ? "0" : "false"; break;
    case AST_JSON_ON_EMPTY_ARRAY: text = type_info(type.oid)->element ? "{}" : "[]"; break;
    case AST_JSON_ON_EMPTY_OBJECT: text = "{}"; break;
    default: break;
    }
    *out = text ? bind_unknown_literal(b, str_from(text), -1) : expr_null(b->scope, type);
    if (behavior.value)
        TRY(bind_default_value(b, level, behavior.value, type.oid, out));
    TRY(bind_coerce(b, *out, type, CAST_ASSIGNMENT, -1, out));
    if (type.oid == OID_NUMERIC)
        TRY(bind_plain_numeric(b, out));
done:
    return st;
}

// --- entries -----------------------------------------------------------------------------------

static int32_t query_options(const AstJson *json, AstJsonKind kind)
{
    static const int32_t wrappers[] = {[AST_JSON_CONDITIONAL_WRAPPER] = JSON_WRAPS_SEVERAL,
                                       [AST_JSON_WITH_WRAPPER] =
                                           JSON_WRAPS_SEVERAL | JSON_WRAPS_ONE};

    return wrappers[json->wrapper] | (kind == AST_JSON_EXISTS ? JSON_GIVES_EXISTS : 0) |
           (kind == AST_JSON_QUERY ? JSON_GIVES_DOCUMENT : 0) |
           (json->quotes == AST_JSON_OMIT_QUOTES ? JSON_OMITS_QUOTES : 0) |
           (json->on_empty.action == AST_JSON_ON_ERROR ? JSON_RAISES_ON_EMPTY : 0) |
           (json->on_error.action == AST_JSON_ON_ERROR ? JSON_RAISES_ON_ERROR : 0);
}

/* Returns where it begins. Its values are integer NULLs. */
static uint32_t add_entry(Binder *b, JsonCall *call, int32_t options, Expr *path, Str name)
{
    uint32_t first = call->args.count;
    Expr *entry[JSON_ENTRY_ARGS] = {[JSON_ENTRY_OPTIONS] = bind_int4(b, options),
                                    [JSON_ENTRY_PATH] = path,
                                    [JSON_ENTRY_NAME] = text_value(b, name)};

    for (uint32_t i = 0; i < JSON_ENTRY_ARGS; i++)
        array_push(b->scope, &call->args,
                   entry[i] ? entry[i] : expr_null(b->scope, sql_type(OID_INT4)));
    return first;
}

static Status add_query(Binder *b, JsonCall *call, const AstJson *json, Expr *path,
                        int32_t location)
{
    Status st = OK;
    AstJsonKind kind = json->kind;
    AstJsonBehavior on_error = json->on_error;
    Output output = {.name = json->name};

    TRY(bind_json_returning(b, json,
                            kind == AST_JSON_EXISTS  ? OID_BOOL
                            : kind == AST_JSON_QUERY ? OID_JSONB
                                                     : OID_TEXT,
                            &output.returning));
    SqlType type = output.returning->type;
    bool is_structured = type.oid == OID_JSON || type.oid == OID_JSONB || type_is_row(type.oid) ||
                         type_info(type.oid)->element;
    if (kind == AST_JSON_VALUE && json->name.ptr &&
        (is_structured || json->wrapper || json->quotes))
        kind = AST_JSON_QUERY; /* such a column */
    TRY(check_clauses(b, json, kind, location));
    TRY(coerce_path(b, call, &path));
    if (kind == AST_JSON_EXISTS && on_error.action == AST_JSON_ON_UNSAID)
        on_error.action = AST_JSON_ON_FALSE;
    uint32_t first = add_entry(b, call, query_options(json, kind), path, json->name);
    Expr **entry = call->args.data + first;
    entry[JSON_ENTRY_NUMBER] = bind_int4(b, type.typmod);
    TRY(bind_behavior(b, call->level, json->on_empty, type, &entry[JSON_ENTRY_ON_EMPTY]));
    TRY(bind_behavior(b, call->level, on_error, type, &entry[JSON_ENTRY_ON_ERROR]));
    if (on_error.action != AST_JSON_ON_ERROR)
        output.on_error = entry[JSON_ENTRY_ON_ERROR];
    array_push(b->scope, &call->outputs, output);
done:
    return st;
}

static Expr *make_call(Binder *b, const JsonCall *call, Oid function, SqlType type)
{
    Expr *expr = bind_json_call(b, function, type, &call->args);

    if (call->reads_datetimes)
        expr->func.info = func_by_oid(function + 1);
    return expr;
}

/* A value outside its domain is an error that ON ERROR handles too. */
static Status finish_output(Binder *b, const Output *output, Expr **value)
{
    Status st = OK;
    CheckList checks = {0};

    if (output->on_error && !expr_has_subquery(*value) && !expr_is_volatile(*value))
        TRY(bind_domain_checks(b, bind_domain_of(b, output->returning), *value, &checks));
    if (checks.count > 0) {
        Expr *choice = expr_new(b->scope, EXPR_CASE, (*value)->type, 2 * checks.count + 1);
        for (uint32_t i = 0; i < checks.count; i++) {
            choice->args[2 * i] = bind_not(b, checks.data[i].expr, -1);
            choice->args[2 * i + 1] = expr_copy(b->scope, output->on_error);
        }
        choice->args[2 * checks.count] = *value;
        *value = choice;
    }
    TRY(bind_json_result(b, output->returning, value));
done:
    return st;
}

Status bind_json_query(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    Status st = OK;
    JsonCall call = {.level = level};
    Expr *path;

    TRY(add_header(b, &call, &ast->args, 2));
    TRY(bind_expr(b, level, ast->args.items[1], &path));
    TRY(add_query(b, &call, ast->json, path, ast->node.location));
    SqlType type = call.outputs.data[0].returning->type;
    *out = make_call(b, &call, JSON_QUERY_FUNC_OID,
                     type.oid == OID_NUMERIC ? sql_type(OID_NUMERIC) : type);
    TRY(finish_output(b, &call.outputs.data[0], out));
done:
    return st;
}

// --- JSON_TABLE --------------------------------------------------------------------------------

static Status claim_name(Binder *b, JsonCall *call, const AstJson *json)
{
    Status st = OK;

    if (json->name.ptr == NULL)
        return OK;
    if (call->names.count >= TABLE_COLUMNS_MAX)
        FAIL(b->ctx, E_TOO_MANY_COLUMNS, "JSON_TABLE can have at most %d columns",
             TABLE_COLUMNS_MAX);
    for (uint32_t i = 0; i < call->names.count; i++) {
        if (str_equal(call->names.data[i], json->name))
            BIND_FAIL(b, json->node.location, E_DUPLICATE_ALIAS,
                      "duplicate JSON_TABLE column or path name: %.*s", STR_ARGS(json->name));
    }
    array_push(b->scope, &call->names, json->name);
done:
    return st;
}

static Status add_column(Binder *b, JsonCall *call, const AstJson *json)
{
    StrBuf *path = scope_new(b->scope, StrBuf);

    if (json->kind == AST_JSON_ORDINALITY) {
        add_entry(b, call, JSON_GIVES_ORDINALITY, NULL, json->name);
        array_push(b->scope, &call->outputs,
                   (Output){json->name, expr_null(b->scope, sql_type(OID_INT4)), NULL});
        return OK;
    }
    strbuf_init_in(path, b->scope);
    strbuf_append_c(path, "$.");
    json_append_string(path, json->name);
    return add_query(b, call, json,
                     bind_unknown_literal(b, json->path.ptr ? json->path : strbuf_str(path), -1),
                     json->node.location);
}

/* As in PostgreSQL, a path's own columns come before those of its nested paths. */
static Status add_row_path(Binder *b, JsonCall *call, const AstJson *json)
{
    Status st = OK;
    Expr *path = bind_unknown_literal(b, json->path, -1);
    uint32_t ordinalities = 0;

    TRY(claim_name(b, call, json));
    TRY(coerce_path(b, call, &path));
    uint32_t first = add_entry(b, call, JSON_GIVES_ROWS | (call->raises ? JSON_RAISES_ON_ERROR : 0),
                               path, (Str){0});
    for (uint32_t i = 0; i < json->columns.count; i++) {
        const AstJson *column = (const AstJson *)json->columns.items[i];
        if (column->kind == AST_JSON_NESTED)
            continue;
        if (column->kind == AST_JSON_ORDINALITY && ordinalities++)
            BIND_FAIL(b, column->node.location, E_SYNTAX,
                      "only one FOR ORDINALITY column is allowed");
        TRY(claim_name(b, call, column));
        TRY(add_column(b, call, column));
    }
    for (uint32_t i = 0; i < json->columns.count; i++) {
        if (((const AstJson *)json->columns.items[i])->kind == AST_JSON_NESTED)
            TRY(add_row_path(b, call, (const AstJson *)json->columns.items[i]));
    }
    call->args.data[first + JSON_ENTRY_NUMBER] =
        bind_int4(b, (int32_t)((call->args.count - first) / JSON_ENTRY_ARGS - 1));
done:
    return st;
}

static Status bind_table_call(Binder *b, JsonCall *call, const AstFuncCall *ast)
{
    Level *level = call->level;
    bool lateral = level->lateral;
    Clause clause = level->clause;
    Status st = OK;

    level->lateral = true;
    level->clause = CLAUSE_FROM_FUNCTION;
    call->raises = ast->json->on_error.action == AST_JSON_ON_ERROR;
    TRY(check_clauses(b, ast->json, AST_JSON_TABLE, ast->node.location));
    TRY(add_header(b, call, &ast->args, 1));
    TRY(add_row_path(b, call, ast->json));
    for (uint32_t i = 0; i < call->args.count; i++)
        TRY(bind_refuse_sets(b, call->args.data[i]));
done:
    level->lateral = lateral;
    level->clause = clause;
    return st;
}

Status bind_json_table(Binder *b, Level *level, const AstRangeFunction *ast, Plan **out)
{
    Status st = OK;
    const AstFuncCall *function =
        (const AstFuncCall *)((const AstRowsFromItem *)ast->functions.items[0])->function;
    JsonCall call = {.level = level};
    BoundQuery query = {.plan = plan_new(b->scope, PLAN_FUNCTION, 1)};
    PlanColumn row = {bind_new_column(b, level), sql_type(OID_RECORD), "json_table"};
    TargetList fields = {0};

    TRY(bind_table_call(b, &call, function));
    query.plan->function.call = make_call(b, &call, JSON_TABLE_FUNC_OID, row.type);
    query.plan->columns[0] = row;
    for (uint32_t i = 0; i < call.outputs.count; i++) {
        const Output *output = &call.outputs.data[i];
        Target field = {.name = output->name};
        field.expr = bind_field_at(b, expr_column(b->scope, row.id, row.type, row.name), i,
                                   output->returning->type);
        TRY(finish_output(b, output, &field.expr));
        array_push(b->scope, &fields, field);
    }
    bind_reproject(b, level, &fields, &query);
    RangeItem *item = bind_add_query_item(b, level, function->name.name, &query);
    item->is_subquery = false;
    TRY(bind_apply_alias(b, item, ast->alias, ast->node.location));
    *out = query.plan;
done:
    return st;
}
