// SPDX-License-Identifier: Apache-2.0
//
// read_parquet(path, …) in FROM: files as a table. The paths and patterns are constants, because
// the files' schemas determine the columns. One thread.
#include "catalog/acl.h"
#include "sql/bind/expr/expr_int.h"
#include "sql/bind/query_int.h"
#include "sql/ident.h"
#include "storage/parquet/set.h"
#include "types/array.h"

#define FUNCTION_NAME "read_parquet"

typedef ARRAY(Str) Patterns;

bool bind_is_file_function(const AstNode *node)
{
    const AstFuncCall *call = (const AstFuncCall *)node;

    return node->kind == AST_FUNC_CALL && call->name.schema.ptr == NULL &&
           str_is(call->name.name, FUNCTION_NAME);
}

/* A text, or an array of texts. */
static Status add_patterns(Binder *b, Level *level, const AstNode *arg, Patterns *out)
{
    Status st = OK;
    Expr *expr;
    ArrayView array;

    TRY(bind_expr_in(b, level, CLAUSE_FROM_FUNCTION, arg, &expr));
    TRY(bind_resolve_unknown(b, &expr));
    expr = sql_fold(b->scope, b->env, expr);
    if (expr->type.oid != OID_TEXT && expr->type.oid != OID_VARCHAR &&
        expr->type.oid != OID_TEXT_ARRAY)
        return bind_at(b, expr->location,
                       error_raise(b->ctx, E_DATATYPE_MISMATCH,
                                   "argument of " FUNCTION_NAME " must be type text or text[]"));
    if (expr->kind != EXPR_CONST)
        return bind_at(b, expr->location,
                       error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED,
                                   "file names of " FUNCTION_NAME " must be constants"));
    if (expr->constant.is_null)
        FAIL(b->ctx, E_NULL_VALUE_NOT_ALLOWED, "file names of " FUNCTION_NAME " must not be null");
    Str text = strview_str(&expr->constant.string);
    if (expr->type.oid != OID_TEXT_ARRAY) {
        array_push(b->scope, out, text);
        goto done;
    }
    array_view(text, &array);
    for (uint32_t i = 0; i < array.count; i++) {
        Datum *element = scope_new(b->scope, Datum);
        *element = array_get(&array, i);
        if (element->is_null)
            FAIL(b->ctx, E_NULL_VALUE_NOT_ALLOWED,
                 "file names of " FUNCTION_NAME " must not be null");
        array_push(b->scope, out, strview_str(&element->string));
    }
done:
    return st;
}

static Status set_option(Binder *b, Level *level, const AstNamedArg *arg,
                         ParquetSetOptions *options)
{
    Status st = OK;
    bool *option;
    Expr *value;

    if (str_is(arg->name, "union_by_name"))
        option = &options->union_by_name;
    else if (str_is(arg->name, "hive_partitioning"))
        option = &options->hive_partitioning;
    else
        FAIL(b->ctx, E_UNDEFINED_FUNCTION, FUNCTION_NAME " has no parameter \"%s\"",
             bind_c(b, arg->name));
    TRY(bind_expr_in(b, level, CLAUSE_FROM_FUNCTION, arg->arg, &value));
    TRY(bind_coerce_bool(b, value, bind_c(b, arg->name), &value));
    value = sql_fold(b->scope, b->env, value);
    if (value->kind != EXPR_CONST || value->constant.is_null)
        FAIL(b->ctx, E_INVALID_PARAMETER_VALUE, "%s must be the constant true or false",
             bind_c(b, arg->name));
    *option = value->constant.boolean;
done:
    return st;
}

static Plan *plan_files(Binder *b, Level *level, const ParquetSet *files, RangeItem *item, Str name)
{
    uint32_t count = files->columns_count;
    Plan *plan = plan_new(b->scope, PLAN_VIRTUAL, count);
    uint32_t *column_at = scope_new_array(b->scope, uint32_t, count + 1);

    for (uint32_t i = 0; i < count; i++) {
        const ParquetColumn *column = &files->columns[i];
        /* What we have no type for may be named, and fails when it is read. */
        SqlType type = column->type.oid ? column->type : sql_type(OID_TEXT);
        ColumnId id = bind_new_column(b, level);
        Str label = ident_truncate(column->name);
        column_at[i] = i;
        plan->columns[i] = (PlanColumn){id, type, bind_c(b, label)};
        item->columns[i].name = label;
        item->columns[i].expr =
            expr_column(b->scope, id, type, bind_qualified_name(b, name, label));
        item->columns[i].expr->column.declared = true;
    }
    plan->virtual_table.files = files;
    plan->virtual_table.name = FUNCTION_NAME;
    plan->virtual_table.column_at = column_at;
    return plan;
}

Status bind_file_function(Binder *b, Level *level, const AstRangeFunction *ast, const AstNode *call,
                          Plan **out)
{
    Status st = OK;
    const AstList *args = &((const AstFuncCall *)call)->args;
    Str name = ast->alias ? ast->alias->name : STR(FUNCTION_NAME);
    Patterns patterns = {0};
    ParquetSetOptions options = {.hive_partitioning = true};
    ParquetSet *files;

    if (!acl_has_role(b->env->catalog, b->role, ROLE_READ_SERVER_FILES))
        FAIL(b->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for function " FUNCTION_NAME);
    if (b->env->on_loop)
        FAIL(b->ctx, STATUS_TO_POOL, "files are not read on the event loop");
    if (ast->ordinality)
        return bind_unsupported(b, ast->node.location, "WITH ORDINALITY of " FUNCTION_NAME " is");
    for (uint32_t i = 0; i < args->count; i++) {
        if (args->items[i]->kind == AST_NAMED_ARG)
            TRY(set_option(b, level, (const AstNamedArg *)args->items[i], &options));
        else
            TRY(add_patterns(b, level, args->items[i], &patterns));
    }
    if (patterns.count == 0)
        FAIL(b->ctx, E_UNDEFINED_FUNCTION, FUNCTION_NAME " needs the name of a file");
    options.patterns = patterns.data;
    options.patterns_count = patterns.count;
    TRY(parquet_set_describe(b->ctx, b->scope, &options, &files));
    RangeItem *item = bind_add_item(b, level, name, files->columns_count);
    item->table_name = STR(FUNCTION_NAME);
    *out = plan_files(b, level, files, item, name);
    TRY(bind_apply_alias(b, item, ast->alias, ast->node.location));
done:
    return st;
}
