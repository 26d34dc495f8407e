// SPDX-License-Identifier: Apache-2.0
//
// Binds composite values: the coercion of row constructors, (value).*, and the column definition
// lists of functions. See row_shape.h. One thread.
#include "catalog/types/row_type.h"
#include "sql/bind/bind_stored.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/bind/types/bind_domain_of.h"

bool bind_is_row_constructor(const Expr *expr)
{
    return expr->kind == EXPR_FUNC && expr->type.oid == OID_RECORD &&
           expr->func.info->oid == ROW_FUNC_OID;
}

Status bind_column_domain(Binder *b, const Column *column, Expr **value)
{
    return column->domain ? bind_domain_value(b, column->domain, *value, value) : OK;
}

static Status cannot_cast(Binder *b, Oid type, int32_t location, const char *detail)
{
    error_raise(b->ctx, E_CANNOT_COERCE, "cannot cast type record to %s", bind_type_name(b, type));
    error_detail(b->ctx, "%s", detail);
    return bind_at(b, location, E_CANNOT_COERCE);
}

Status bind_coerce_row(Binder *b, Expr *row, Oid type, CastContext context, int32_t location,
                       Expr **out)
{
    Status st = OK;
    RowType declared = catalog_row_type(b->env->catalog, type);

    if (declared.count != row->args_count)
        return cannot_cast(b, type, location,
                           declared.count > row->args_count ? "Input has too few columns."
                                                            : "Input has too many columns.");
    Expr *const *written = row->args; /* the trace knows these, and not their copies */

    row = expr_copy(b->scope, row);
    for (uint32_t i = 0; i < declared.count; i++) {
        const Column *column = &declared.columns[i];
        Expr **field = &row->args[i];
        Oid from = (*field)->type.oid;
        if (b->env->trace && from != OID_UNKNOWN)
            bind_trace_conversion(b, written[i], column->type.oid,
                                  bind_find_user_cast(b, from, column->type.oid, context), context);
        /* The constructor has already made untyped parameters text. */
        if ((*field)->kind == EXPR_PARAM && from == OID_TEXT)
            TRY(bind_coerce(b, *field, sql_type(column->type.oid), CAST_EXPLICIT, location, field));
        else if (!bind_has_cast(b, from, column->type.oid, context))
            return cannot_cast(b, type, location,
                               scope_printf(b->scope, "Cannot cast type %s to %s in column %u.",
                                            bind_type_name(b, from),
                                            bind_type_name(b, column->type.oid), i + 1));
        TRY(bind_coerce(b, *field, column->type, context, location, field));
        TRY(bind_column_domain(b, column, field));
    }
    row->type = sql_type(type);
    *out = bind_fold(b, row);
done:
    return st;
}

bool bind_is_field_star(const AstNode *node)
{
    if (!ast_is(node, AST_INDIRECTION))
        return false;
    const AstList *steps = &((const AstIndirection *)node)->steps;
    const AstNode *last = steps->items[steps->count - 1];
    return ast_is(last, AST_FIELD) && ((const AstField *)last)->star;
}

Status bind_field_star(Binder *b, Level *level, const AstIndirection *ast, TargetList *out)
{
    Status st = OK;
    AstIndirection prefix = {ast->node, ast->arg, {ast->steps.items, ast->steps.count - 1}};
    const AstNode *value = prefix.steps.count ? &prefix.node : ast->arg;
    TargetList fields = {0};
    Expr *row;

    TRY(bind_expr(b, level, value, &row));
    if (!type_is_row(row->type.oid))
        BIND_FAIL(b, bind_start(row), E_WRONG_OBJECT_TYPE, "type %s is not composite",
                  bind_type_name(b, row->type.oid));
    if (row->type.oid == OID_RECORD && bind_row_shape(b, row) == NULL)
        BIND_FAIL(b, -1, E_WRONG_OBJECT_TYPE, "record type has not been registered");
    bind_row_fields(b, row, &fields);
    Str *names = scope_new_array(b->scope, Str, fields.count + 1);
    for (uint32_t i = 0; i < fields.count; i++) {
        Expr *field = fields.data[i].expr;
        if (field->kind == EXPR_CAST)
            field = field->args[0];
        if (i > 0 && expr_has_subquery(row)) /* plans cannot be shared */
            TRY(bind_again(b, level, value, &field->args[0]));
        names[i] = fields.data[i].name;
        array_push(b->scope, out, fields.data[i]);
    }
    bind_trace_fields(b, ast, names, fields.count);
done:
    return st;
}

Status bind_column_definitions(Binder *b, const AstList *definitions, TargetList *out)
{
    Status st = OK;
    const UserType *domain;
    SqlType type;
    Oid collation;

    if (definitions->count > COLUMNS_MAX)
        BIND_FAIL(b, -1, E_TOO_MANY_COLUMNS, "column definition lists can have at most %d entries",
                  COLUMNS_MAX);
    for (uint32_t i = 0; i < definitions->count; i++) {
        const AstColumnDef *column = (const AstColumnDef *)definitions->items[i];
        for (uint32_t k = 0; k < i; k++) {
            if (str_equal(out->data[k].name, column->name))
                BIND_FAIL(b, -1, E_DUPLICATE_COLUMN,
                          "column name \"%.*s\" specified more than once", STR_ARGS(column->name));
        }
        TRY(bind_type_domain(b, column->type, &type, &domain));
        if (strchr("PX", type_info(type.oid)->category) && type.oid != OID_RECORD &&
            type_info(type.oid)->element != OID_RECORD)
            BIND_FAIL(b, -1, E_INVALID_TABLE_DEFINITION, "column \"%.*s\" has pseudo-type %s",
                      STR_ARGS(column->name), bind_type_name(b, type.oid));
        TRY(sql_bind_collation(b->ctx, b->scope, b->env, &column->collation, type.oid, &collation));
        Expr *value = expr_null(b->scope, type);
        bind_mark_domain(value, domain ? domain->object.oid : OID_INVALID);
        bind_mark_collation(b, value, collation || !domain ? collation : domain->collation);
        array_push(b->scope, out, (Target){.expr = value, .name = column->name});
    }
done:
    return st;
}
