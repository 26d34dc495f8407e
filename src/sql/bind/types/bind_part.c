// SPDX-License-Identifier: Apache-2.0
//
// Binds assignments to a part of a value, such as SET a[1].b['key'] = x. Each step becomes a call
// that returns the changed container (func/parts/). One thread.
#include "catalog/types/row_type.h"
#include "sql/bind/row_shape.h"
#include "types/array.h"

enum { SET_FIELD, SET_ELEMENT, SET_SLICE, SET_JSONB, SET_HSTORE, SET_POINT };
static const char *const setters[] = {"dbaspot_row_set",         "dbaspot_array_set_element",
                                      "dbaspot_array_set_slice", "dbaspot_jsonb_assign",
                                      "dbaspot_hstore_assign",   "dbaspot_point_assign"};

bool bind_is_part_assignment(const Expr *expr)
{
    return expr->kind == EXPR_FUNC && expr->func.info->known == KNOWN_PART_ASSIGNMENT;
}

static Expr *setter(Binder *b, int which, Expr *whole, uint32_t args_count)
{
    Expr *call = expr_new(b->scope, EXPR_FUNC, whole->type, args_count);
    uint32_t overloads;

    call->func.info = func_overloads(str_from(setters[which]), &overloads)[0];
    call->args[0] = whole;
    return call;
}

/* The new value of `part`, which the first `used` steps select. */
typedef struct Part {
    Column column;
    uint32_t used;
    Expr *old;
} Part;

static Status assign_rest(Binder *b, Level *level, const AstTarget *target, const Part *part,
                          Expr *value, Expr **out)
{
    Status st = OK;
    AstTarget rest = *target;

    rest.name = part->column.name;
    rest.indirection =
        (AstList){rest.indirection.items + part->used, rest.indirection.count - part->used};
    if (rest.indirection.count == 0)
        TRY(bind_assign(b, &part->column, value, out));
    else if (expr_has_subquery(part->old))
        TRY(bind_unsupported(b, target->node.location,
                             "subqueries in several nested assignments to one column are"));
    else
        TRY(bind_assign_part(b, level, &rest, expr_copy(b->scope, part->old), value, out));
    TRY(bind_column_domain(b, &part->column, out));
done:
    return st;
}

static Expr *or_row_of_nulls(Binder *b, Expr *row, RowType type)
{
    Expr *nulls = expr_new(b->scope, EXPR_FUNC, row->type, type.count);
    Expr *either = expr_new(b->scope, EXPR_COALESCE, row->type, 2);

    nulls->func.info = func_by_oid(ROW_FUNC_OID);
    for (uint32_t i = 0; i < type.count; i++)
        nulls->args[i] = expr_null(b->scope, type.columns[i].type);
    either->args[0] = row;
    either->args[1] = bind_fold(b, nulls);
    return either;
}

static Status assign_field(Binder *b, Level *level, const AstTarget *target, Expr *whole,
                           Expr *value, Expr **out)
{
    Status st = OK;
    const AstField *field = (const AstField *)target->indirection.items[0];
    RowType type = catalog_row_type(b->env->catalog, whole->type.oid);
    int32_t location = target->node.location;
    uint32_t at = 0;

    if (field->star)
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED,
                  "row expansion via \"*\" is not supported here");
    if (!type_is_composite(whole->type.oid))
        BIND_FAIL(b, location, E_DATATYPE_MISMATCH,
                  "cannot assign to field \"%.*s\" of column \"%.*s\" because its type %s is not a "
                  "composite type",
                  STR_ARGS(field->name), STR_ARGS(target->name),
                  bind_type_name(b, whole->type.oid));
    while (at < type.count && !str_equal(type.columns[at].name, field->name))
        at++;
    if (at == type.count)
        BIND_FAIL(b, location, E_UNDEFINED_COLUMN,
                  "cannot assign to field \"%.*s\" of column \"%.*s\" because there is no such "
                  "column in data type %s",
                  STR_ARGS(field->name), STR_ARGS(target->name),
                  bind_type_name(b, whole->type.oid));
    Part part = {type.columns[at], 1, bind_field_at(b, whole, at, type.columns[at].type)};
    *out = setter(b, SET_FIELD, or_row_of_nulls(b, whole, type), 3);
    (*out)->args[1] = bind_int4(b, (int32_t)at);
    TRY(assign_rest(b, level, target, &part, value, &(*out)->args[2]));
done:
    return st;
}

/* The call for the subscripts `steps`, without its value (args[1]). */
static Status subscript_setter(Binder *b, Level *level, const AstList *steps, Expr *whole,
                               Expr **out)
{
    Status st = OK;
    Expr *bounds[2 * ARRAY_DIMENSIONS_MAX];
    Oid type = whole->type.oid;
    bool slice = false;

    if (type == OID_JSONB || type == OID_HSTORE) {
        *out = setter(b, type == OID_JSONB ? SET_JSONB : SET_HSTORE, whole, 2 + steps->count);
        for (uint32_t i = 0; i < steps->count; i++)
            TRY(bind_json_subscript(b, level, (const AstSubscript *)steps->items[i],
                                    &(*out)->args[2 + i]));
        return OK;
    }
    if (type == OID_POINT && steps->count == 1) {
        TRY(bind_slice_bounds(b, level, steps, bounds));
        *out = setter(b, SET_POINT, whole, 3);
        (*out)->args[2] = bounds[1];
        return OK;
    }
    if (type_info(type)->element == OID_INVALID)
        return bind_unsupported(b, -1, "assignment to a subscript of this type is");
    TRY(bind_slice_bounds(b, level, steps, bounds));
    for (uint32_t i = 0; i < steps->count; i++)
        slice |= ((const AstSubscript *)steps->items[i])->slice;
    uint32_t count = slice ? 2 * steps->count : steps->count;
    *out = setter(b, slice ? SET_SLICE : SET_ELEMENT, whole, 2 + count);
    for (uint32_t i = 0; i < count; i++)
        (*out)->args[2 + i] = bounds[slice ? i : 2 * i + 1];
done:
    return st;
}

static bool count_node(void *count, Expr *expr UNUSED)
{
    ++*(uint64_t *)count;
    return true;
}

Status bind_assign_part(Binder *b, Level *level, const AstTarget *target, Expr *whole, Expr *value,
                        Expr **out)
{
    Status st = OK;
    const AstList *steps = &target->indirection;
    Part part = {.column.name = target->name};

    while (part.used < steps->count && ast_is(steps->items[part.used], AST_SUBSCRIPT))
        part.used++;
    if (value == NULL)
        BIND_FAIL(b, target->node.location, E_FEATURE_NOT_SUPPORTED, "cannot set %s to DEFAULT",
                  part.used ? "an array element" : "a subfield");
    /* Each nested assignment repeats the earlier ones to the same column. */
    expr_walk(whole, count_node, &b->nodes_repeated);
    if (b->nodes_repeated > BIND_REPEATED_MAX)
        BIND_FAIL(b, target->node.location, E_STATEMENT_TOO_COMPLEX,
                  "too many assignments to parts of column \"%.*s\"", STR_ARGS(target->name));
    if (part.used == 0)
        return assign_field(b, level, target, whole, value, out);
    AstIndirection subscripts = {.node = target->node, .steps = {steps->items, part.used}};
    TRY(bind_subscripts(b, level, &subscripts, whole, &part.old));
    part.column.type = (SqlType){part.old->type.oid, whole->type.typmod};
    TRY(subscript_setter(b, level, &subscripts.steps, whole, out));
    TRY(assign_rest(b, level, target, &part, value, &(*out)->args[1]));
done:
    return st;
}

static SqlType field_type(Binder *b, SqlType whole, Str name)
{
    RowType row = catalog_row_type(b->env->catalog, whole.oid);

    for (uint32_t i = 0; i < row.count; i++) {
        if (str_equal(row.columns[i].name, name))
            return row.columns[i].type;
    }
    return sql_type(OID_TEXT);
}

SqlType bind_part_type(Binder *b, SqlType whole, const AstList *steps)
{
    for (uint32_t at = 0; at < steps->count;) {
        if (ast_is(steps->items[at], AST_FIELD)) {
            whole = field_type(b, whole, ((const AstField *)steps->items[at++])->name);
            continue;
        }
        bool is_slice = false;
        for (; at < steps->count && ast_is(steps->items[at], AST_SUBSCRIPT); at++)
            is_slice |= ((const AstSubscript *)steps->items[at])->slice;
        Oid element = type_info(whole.oid)->element;
        if (whole.oid != OID_JSONB && !is_slice)
            whole = element ? (SqlType){element, whole.typmod} : sql_type(OID_TEXT);
    }
    return whole;
}
