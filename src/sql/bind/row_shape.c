// SPDX-License-Identifier: Apache-2.0
//
// Traces record values to their constructors, through columns, subqueries, aggregates and array
// functions, and selects their fields; see row_shape.h.
#include "sql/bind/row_shape.h"

#include "catalog/types/row_type.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/bind/types/bind_domain_of.h"
#include "sql/plan/routine_call.h"
#include "types/array.h"

static bool is_call(const Expr *expr, Oid function)
{
    return expr->kind == EXPR_FUNC && expr->func.info->oid == function;
}

static uint32_t first_field(const Expr *shape)
{
    return is_call(shape, NAMED_ROW_FUNC_OID);
}

static const Expr *column_shape(Binder *b, ColumnId id)
{
    const Expr *source = bind_column_info(b, id)->source;

    return source ? bind_row_shape(b, source) : NULL;
}

const Expr *bind_row_shape(Binder *b, const Expr *expr)
{
    const Expr *shape = NULL;

    if (expr->type.oid != OID_RECORD && expr->type.oid != type_info(OID_RECORD)->array)
        return NULL;
    if (is_call(expr, ROW_FUNC_OID) || is_call(expr, NAMED_ROW_FUNC_OID))
        return expr;
    if (expr->kind == EXPR_COLUMN)
        return column_shape(b, expr->column.id);
    if (expr->kind == EXPR_FUNC && expr->func.info->is_routine)
        return ((const RoutineCall *)expr->func.info)->shape;
    if (expr->kind == EXPR_PARAM)
        return bind_variable_shape(b, expr);
    if (expr->kind == EXPR_SUBQUERY)
        return column_shape(b, expr->subquery.outputs[0]);
    for (uint32_t i = 0; shape == NULL && i < expr->args_count; i++)
        shape = bind_row_shape(b, expr->args[i]);
    if (shape == NULL || !is_call(expr, ROW_FIELD_FUNC_OID))
        return shape;
    if (expr->args[1]->kind != EXPR_CONST)
        return NULL;
    uint32_t at = (uint32_t)expr->args[1]->constant.int32 + first_field(shape);
    return at < shape->args_count ? bind_row_shape(b, shape->args[at]) : NULL;
}

static Str field_name(Binder *b, const Expr *shape, uint32_t at)
{
    const Expr *names = shape->args[0];
    ArrayView view = {0};

    if (first_field(shape) && names->kind == EXPR_CONST && !names->constant.is_null)
        array_view(strview_str(&names->constant.string), &view);
    if (at >= view.count)
        return str_from(scope_printf(b->scope, "f%u", at + 1));
    Datum name = array_get(&view, at);
    return str_copy(b->scope, strview_str(&name.string));
}

Expr *bind_field_at(Binder *b, Expr *row, uint32_t at, SqlType type)
{
    if (type.oid == OID_NUMERIC) /* in a record it carries its own scale */
        type.typmod = -1;
    if (type.oid == OID_UNKNOWN)
        type.oid = OID_TEXT;
    Expr *field = expr_new(b->scope, EXPR_FUNC, type, 3);
    field->func.info = func_by_oid(ROW_FIELD_FUNC_OID);
    field->location = row->location;
    field->args[0] = row;
    field->args[1] = bind_int4(b, (int32_t)at);
    field->args[2] = expr_null(b->scope, type);
    return field;
}

static Expr *as_declared(Binder *b, Expr *field, SqlType type)
{
    if (!type_equal(field->type, type)) {
        Expr *cast = expr_new(b->scope, EXPR_CAST, type, 1);
        cast->location = field->location;
        cast->args[0] = field;
        field = cast;
    }
    field->typmod_use = TYPMOD_REPORTED;
    return field;
}

const Expr *bind_field_shape(Binder *b, const Expr *shape, uint32_t at)
{
    return shape ? bind_row_shape(b, shape->args[at + first_field(shape)]) : NULL;
}

void bind_row_fields(Binder *b, Expr *row, TargetList *out)
{
    bind_shaped_fields(b, row, row->type.oid == OID_RECORD ? bind_row_shape(b, row) : NULL, out);
}

void bind_shaped_fields(Binder *b, Expr *row, const Expr *shape, TargetList *out)
{
    RowType declared = catalog_row_type(b->env->catalog, row->type.oid);
    uint32_t count = shape ? shape->args_count - first_field(shape) : declared.count;

    for (uint32_t i = 0; i < count; i++) {
        const Expr *source = shape ? shape->args[i + first_field(shape)] : NULL;
        Column column = source ? (Column){.name = field_name(b, shape, i),
                                          .type = source->type,
                                          .domain = bind_domain_of(b, source),
                                          .collation = bind_collation_of(b, source)}
                               : declared.columns[i];
        Expr *field = bind_field_at(b, expr_copy(b->scope, row), i, column.type);
        /* A record holds a numeric with its own scale, so a declared one is put back. */
        if (column.type.typmod >= 0 && (source == NULL || bind_reported_typmod(source) >= 0))
            field = as_declared(b, field, column.type);
        bind_mark_domain(field, column.domain);
        bind_mark_collation(b, field, column.collation);
        array_push(b->scope, out, (Target){.expr = field, .name = column.name});
    }
}

Status bind_named_field(Binder *b, Expr *row, Str name, Expr **out)
{
    TargetList fields = {0};

    bind_row_fields(b, row, &fields);
    for (uint32_t i = 0; i < fields.count; i++) {
        *out = fields.data[i].expr;
        if (str_equal(fields.data[i].name, name))
            return OK;
    }
    if (row->type.oid != OID_RECORD)
        return bind_at(b, row->location,
                       error_raise(b->ctx, E_UNDEFINED_COLUMN,
                                   "column \"%.*s\" not found in data type %s", STR_ARGS(name),
                                   bind_type_name(b, row->type.oid)));
    return bind_at(b, row->location,
                   error_raise(b->ctx, E_UNDEFINED_COLUMN,
                               "could not identify column \"%.*s\" in record data type",
                               STR_ARGS(name)));
}
