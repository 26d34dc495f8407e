// SPDX-License-Identifier: Apache-2.0
//
// ARRAY[…], whose elements meet in one type (or take that of the cast around it), and subscripts.
// Numeric elements are plain: an array's element has no scale of its own in the type. One thread.
#include "sql/bind/expr/expr_int.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/row_shape.h"
#include "types/array.h"
#include "types/blanks.h"
#include "types/geometry/shape.h"

static Status bind_elements(Binder *b, Level *level, const AstArray *ast, Oid target, Expr *expr)
{
    Status st = OK;

    for (uint32_t i = 0; i < expr->args_count; i++) {
        const AstNode *item = ast->elements.items[i];
        if (ast_is(item, AST_ARRAY))
            TRY(bind_array(b, level, (const AstArray *)item, target, &expr->args[i]));
        else
            TRY(bind_expr(b, level, item, &expr->args[i]));
    }
done:
    return st;
}

/* The elements' type: the one the array is cast to, else the common one. */
static Status element_type(Binder *b, Expr *expr, Oid target, Oid *out)
{
    Status st = OK;

    *out = target ? type_info(target)->element : OID_INVALID;
    if (*out == OID_INVALID)
        TRY(bind_common_type(b, expr->args, expr->args_count, "ARRAY", out));
    for (uint32_t i = 0; target && type_info(target)->element && i < expr->args_count; i++) {
        Oid given = expr->args[i]->type.oid;
        if (type_is_array(type_info(given)) && given != type_info(target)->element)
            *out = target;
    }
done:
    return st;
}

Status bind_array(Binder *b, Level *level, const AstArray *ast, Oid target, Expr **out)
{
    Status st = OK;
    int32_t location = ast->node.location;
    Expr *expr = expr_new(b->scope, EXPR_ARRAY, sql_type(OID_INVALID), ast->elements.count);
    CastContext context = target ? CAST_EXPLICIT : CAST_IMPLICIT;
    Oid element;

    expr->location = location;
    if (ast->elements.count == 0) {
        if (target == OID_INVALID || type_info(target)->element == OID_INVALID) {
            st = error_raise(b->ctx, E_INDETERMINATE_DATATYPE,
                             "cannot determine type of empty array");
            error_hint(b->ctx, "Explicitly cast to the desired type, for example "
                               "ARRAY[]::integer[].");
            TRY(bind_at(b, location, st));
        }
        expr->type = sql_type(target);
        *out = expr;
        goto done;
    }
    TRY(bind_elements(b, level, ast, target, expr));
    TRY(element_type(b, expr, target, &element));
    int32_t typmod = bind_reported_typmod(expr->args[0]);
    for (uint32_t i = 0; i < expr->args_count; i++) {
        if (expr->args[i]->type.oid != element || bind_reported_typmod(expr->args[i]) != typmod)
            typmod = -1;
        TRY(bind_coerce(b, expr->args[i], sql_type(element), context, expr->args[i]->location,
                        &expr->args[i]));
        TRY(bind_plain_numeric(b, &expr->args[i]));
    }
    for (uint32_t i = 0; i < expr->args_count; i++) {
        if (cast_adds_blanks(expr->args[i]->type, (SqlType){element, typmod}))
            TRY(bind_coerce(b, expr->args[i], sql_type(element), CAST_ASSIGNMENT, -1,
                            &expr->args[i]));
    }
    const TypeInfo *info = type_info(element);
    expr->type = sql_type(info->array || !info->element ? info->array : element);
    expr->type.typmod = typmod;
    expr->typmod_use = TYPMOD_REPORTED;
    if (expr->type.oid == OID_INVALID)
        BIND_FAIL(b, location, E_UNDEFINED_OBJECT, "could not find array type for data type %s",
                  bind_type_name(b, element));
    *out = bind_fold(b, expr);
    TRY(ctx_check_cancel(b->ctx)); /* which may have ended the folding of a long one */
done:
    return st;
}

static Status bind_place(Binder *b, Level *level, const AstNode *place, Expr **out)
{
    Status st = OK;

    TRY(bind_expr(b, level, place, out));
    if (!bind_has_cast(b, (*out)->type.oid, OID_INT4, CAST_ASSIGNMENT))
        BIND_FAIL(b, (*out)->location, E_DATATYPE_MISMATCH,
                  "array subscript must have type integer");
    TRY(bind_coerce(b, *out, sql_type(OID_INT4), CAST_ASSIGNMENT, (*out)->location, out));
done:
    return st;
}

static Status bind_subscript(Binder *b, Level *level, const AstSubscript *step, Expr **out)
{
    if (step->slice)
        return error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED,
                           "slices of fixed-length arrays not implemented");
    return bind_place(b, level, step->upper, out);
}

/* array[from:to]...; a bound that is left out is the array's, and [n] among slices is [1:n]. */
Status bind_slice_bounds(Binder *b, Level *level, const AstList *steps, Expr **out)
{
    Status st = OK;

    for (uint32_t i = 0; i < steps->count; i++) {
        const AstSubscript *step = (const AstSubscript *)steps->items[i];
        Expr **bounds = &out[2 * i];
        bounds[0] = bind_int4(b, step->slice ? INT32_MIN : 1);
        bounds[1] = bind_int4(b, INT32_MAX);
        if (step->lower)
            TRY(bind_place(b, level, step->lower, &bounds[0]));
        if (step->upper)
            TRY(bind_place(b, level, step->upper, &bounds[1]));
    }
done:
    return st;
}

static Status bind_slice(Binder *b, Level *level, Expr *array, const AstList *steps, Expr **out)
{
    Status st = OK;
    Expr *args[1 + 2 * ARRAY_DIMENSIONS_MAX] = {array};

    TRY(bind_slice_bounds(b, level, steps, args + 1));
    TRY(bind_call(b, STR("dbaspot_array_slice"), args, 1 + 2 * steps->count,
                  steps->items[0]->location, out));
done:
    return st;
}

/* (ROW(…)).f1: the fields of a written row are called f1, f2 …. All are bound, since an
   aggregate or a set-returning call in any of them changes the query. */
static Status bind_row_field(Binder *b, Level *level, const AstRow *row, const AstField *field,
                             Expr **out)
{
    Status st = OK;
    RowEntries entries;

    *out = NULL;
    TRY(bind_row_entries(b, level, row, &entries));
    for (uint32_t i = 0; i < entries.count; i++) {
        Expr *value;

        TRY(bind_row_entry(b, level, entries.data[i], &value));
        if (str_is(field->name, scope_printf(b->scope, "f%u", i + 1)))
            *out = value;
    }
    if (*out)
        return bind_resolve_unknown(b, out);
    BIND_FAIL(b, row->node.location, E_UNDEFINED_COLUMN,
              "could not identify column \"%.*s\" in record data type", STR_ARGS(field->name));
done:
    return st;
}

/* (t).a of a table in FROM is t.a. */
static Status bind_field(Binder *b, Level *level, const AstIndirection *ast, const AstField *field,
                         Expr **out)
{
    Status st = OK;
    const AstColumnRef *ref = (const AstColumnRef *)ast->arg;
    RangeItem *item = NULL;
    Expr *arg = NULL;

    if (ast_is(ast->arg, AST_COLUMN_REF) && ref->path.count == 1 && ast->steps.count == 1 &&
        !field->star)
        TRY(bind_find_item(b, level, (Str){0}, ref->path.items[0], -1, &item));
    for (Level *at = level; item && at && arg == NULL; at = at->up)
        TRY(bind_find_column_here(b, at, ref->path.items[0], -1, &arg));
    if (item != NULL && (arg == NULL || !type_is_row(arg->type.oid))) {
        Str path[2] = {ref->path.items[0], field->name};
        AstColumnRef whole = {.node = ref->node, .path = {.items = path, .count = 2}};
        return bind_column_ref(b, level, &whole, out);
    }
    /* In an aggregate, the other fields tell which query it belongs to. */
    if (ast_is(ast->arg, AST_ROW) && ast->steps.count == 1 && !field->star &&
        b->aggregates_depth == 0)
        return bind_row_field(b, level, (const AstRow *)ast->arg, field, out);
    TRY(bind_expr(b, level, ast->arg, &arg));

    const AstNode *base = ast->arg;

    while (ast_is(base, AST_INDIRECTION))
        base = ((const AstIndirection *)base)->arg;
    if (ast_is(base, AST_PARAM))
        arg->location = base->location;
    if (type_is_row(arg->type.oid) && !field->star)
        return bind_named_field(b, arg, field->name, out);
    BIND_FAIL(b, bind_start(arg), E_WRONG_OBJECT_TYPE,
              "column notation .%.*s applied to type %s, which is not a composite type",
              STR_ARGS(field->name), bind_type_name(b, arg->type.oid));
done:
    return st;
}

Status bind_json_subscript(Binder *b, Level *level, const AstSubscript *step, Expr **out)
{
    Status st = OK;

    *out = NULL;
    if (step->slice)
        BIND_FAIL(b, step->node.location, E_DATATYPE_MISMATCH,
                  "jsonb subscript does not support slices");
    TRY(bind_expr(b, level, step->upper, out));
    Oid from = (*out)->type.oid;
    Oid to = bind_has_cast(b, from, OID_TEXT, CAST_IMPLICIT) ? OID_TEXT : OID_INT4;
    if (!bind_has_cast(b, from, to, CAST_IMPLICIT))
        BIND_FAIL(b, bind_start(*out), E_DATATYPE_MISMATCH, "subscript type %s is not supported",
                  bind_type_name(b, from));
    TRY(bind_coerce(b, *out, sql_type(to), CAST_IMPLICIT, (*out)->location, out));
done:
    return st;
}

/* doc['a'][0] is doc #> '{a,0}': the value at hand decides whether a step is a key or an index. */
static Status bind_json_steps(Binder *b, Level *level, const AstIndirection *ast, Expr *value,
                              Expr **out)
{
    Status st = OK;

    for (uint32_t i = 0; i < ast->steps.count; i++) {
        const AstSubscript *step = (const AstSubscript *)ast->steps.items[i];
        Expr *place;
        TRY(bind_json_subscript(b, level, step, &place));
        Expr *args[] = {value, NULL};
        TRY(bind_coerce(b, place, sql_type(OID_TEXT), CAST_EXPLICIT, place->location, &args[1]));
        TRY(bind_call(b, STR("jsonb_extract_path"), args, 2, step->node.location, &value));
    }
    *out = value;
done:
    return st;
}

/* Steps that are all subscripts make one node: a[1][2]. */
Status bind_indirection(Binder *b, Level *level, const AstIndirection *ast, Expr **out)
{
    Status st = OK;
    Expr *arg;
    uint32_t count = ast->steps.count;

    /* a[1].x[2] is ((a[1]).x)[2]. */
    for (uint32_t i = count - 1; i > 0; i--) {
        if (!ast_is(ast->steps.items[i], AST_FIELD) && !ast_is(ast->steps.items[i - 1], AST_FIELD))
            continue;
        AstIndirection inner = {ast->node, ast->arg, {ast->steps.items, i}};
        AstIndirection outer = {ast->node, &inner.node, {ast->steps.items + i, count - i}};
        return bind_indirection(b, level, &outer, out);
    }
    if (ast_is(ast->steps.items[0], AST_FIELD))
        return bind_field(b, level, ast, (const AstField *)ast->steps.items[0], out);
    TRY(bind_expr(b, level, ast->arg, &arg));
    TRY(bind_subscripts(b, level, ast, arg, out));
done:
    return st;
}

/* For the types with a fixed number of parts, counted from 0; else NULL. */
static const char *subscript_function(Oid type)
{
    switch (type) {
    case OID_NAME: return "dbaspot_name_letter";
    case OID_POINT: return "dbaspot_point_coordinate";
    case OID_LSEG:
    case OID_BOX:
    case OID_LINE: return "dbaspot_shape_part";
    default: return NULL;
    }
}

Status bind_subscripts(Binder *b, Level *level, const AstIndirection *ast, Expr *arg, Expr **out)
{
    Status st = OK;
    uint32_t count = ast->steps.count;
    const TypeInfo *info = type_info(arg->type.oid);

    if (arg->type.oid == OID_HSTORE && count == 1) {
        Expr *key;
        TRY(bind_json_subscript(b, level, (const AstSubscript *)ast->steps.items[0], &key));
        return bind_call(b, STR("dbaspot_hstore_subscript"), (Expr *[]){arg, key}, 2,
                         ast->node.location, out);
    }
    if (subscript_function(arg->type.oid) && count == 1) {
        Expr *args[] = {arg, NULL};
        TRY(bind_subscript(b, level, (const AstSubscript *)ast->steps.items[0], &args[1]));
        return bind_call(b, str_from(subscript_function(arg->type.oid)), args, 2,
                         ast->node.location, out);
    }
    if (arg->type.oid == OID_JSONB)
        return bind_json_steps(b, level, ast, arg, out);
    if (info->element == OID_INVALID)
        BIND_FAIL(b, ast->node.location, E_DATATYPE_MISMATCH,
                  "cannot subscript type %s because it does not support subscripting",
                  bind_type_name(b, arg->type.oid));
    if (count > ARRAY_DIMENSIONS_MAX)
        FAIL(b->ctx, E_PROGRAM_LIMIT_EXCEEDED,
             "number of array dimensions (%u) exceeds the maximum allowed (%d)", count,
             ARRAY_DIMENSIONS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        if (((const AstSubscript *)ast->steps.items[i])->slice)
            return bind_slice(b, level, arg, &ast->steps, out);
    }
    Expr *expr = expr_new(b->scope, EXPR_SUBSCRIPT, array_element_type(arg->type), count + 1);
    expr->args[0] = arg;
    for (uint32_t i = 0; i < count; i++)
        TRY(bind_subscript(b, level, (const AstSubscript *)ast->steps.items[i],
                           &expr->args[i + 1]));
    expr->location = ast->node.location;
    *out = bind_fold(b, expr);
done:
    return st;
}
