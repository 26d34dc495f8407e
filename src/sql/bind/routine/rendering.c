// SPDX-License-Identifier: Apache-2.0
//
// Built-in functions that render a value of any type as text or JSON use the user's cast from that
// type, as in PostgreSQL. Their kernels cannot call routines, so the binder converts the argument.
#include "catalog/types/row_type.h"
#include "sql/bind/derived/derived.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/row_shape.h"
#include "sql/plan/effects.h"
#include "sql/stored/trace.h"

/* Casts are looked for in this many nested fields of one value. */
#define FIELDS_MAX 65536

/* A value and, if it is a record or an array of records, its shape. */
typedef struct Rendered {
    Expr *value;
    const Expr *shape;
} Rendered;

static const UserCast *function_cast(Binder *b, Oid from, Oid to)
{
    const UserCast *cast = bind_find_user_cast(b, from, to, CAST_EXPLICIT);

    return cast && cast->function ? cast : NULL;
}

static Status render(Binder *b, const UserCast *cast, Expr *value, Expr **out)
{
    if (b->env->trace)
        stored_add_reference(b->scope, &b->env->trace->rendering_casts, cast->head.object.oid);
    return bind_user_cast(b, cast, value, out);
}

/* Whether the type or a part of it has a cast to json. One from a row or array type is not used. */
static bool has_json_cast(Binder *b, Oid type, const Expr *shape, uint32_t *visited)
{
    Oid element = type_info(type)->element;
    bool found = false;

    if (element)
        return has_json_cast(b, element, shape, visited);
    if (++*visited > FIELDS_MAX || b->depth >= BIND_DEPTH_MAX)
        return false;
    if (!type_is_row(type))
        return (type_is_user(type) || type_info(type)->extension) &&
               function_cast(b, type, OID_JSON);
    b->depth++;
    RowType declared = catalog_row_type(b->env->catalog, type);
    for (uint32_t i = 0; i < declared.count && !found; i++)
        found = has_json_cast(b, declared.columns[i].type.oid, NULL, visited);
    for (uint32_t i = 0; shape && i < shape->args_count && !found; i++)
        found =
            has_json_cast(b, shape->args[i]->type.oid, bind_row_shape(b, shape->args[i]), visited);
    b->depth--;
    return found;
}

static Status apply_json_casts(Binder *b, Rendered in, Expr **out);

static Status convert_elements(Binder *b, Rendered in, Expr **out)
{
    Status st = OK;
    Expr *element = expr_element(b->scope, sql_type(type_info(in.value->type.oid)->element));

    TRY(apply_json_casts(b, (Rendered){element, in.shape}, &element));
    if (element->type.oid != OID_JSON)
        TRY(bind_call(b, STR("to_json"), &element, 1, -1, &element));
    *out = expr_map_elements(b->scope, in.value, element);
done:
    return st;
}

static Status convert_fields(Binder *b, Rendered in, Expr **out)
{
    Status st = OK;
    TargetList fields = {0};

    bind_shaped_fields(b, in.value, in.shape, &fields);
    for (uint32_t i = 0; i < fields.count; i++) {
        Expr **field = &fields.data[i].expr;
        TRY(apply_json_casts(b, (Rendered){*field, bind_field_shape(b, in.shape, i)}, field));
    }
    TRY(bind_named_row(b, &fields, -1, out));
done:
    return st;
}

/* With the cast or, without one, field by field. A NULL stays NULL, even if the cast's function is
   not strict. */
static Status convert_value(Binder *b, const UserCast *cast, Rendered in, Expr **out)
{
    Status st = OK;
    bool is_shared = expr_is_volatile(in.value) || expr_has_subquery(in.value);
    Expr *value = is_shared ? expr_operand(b->scope, in.value) : in.value, *converted, *is_present;

    if (cast)
        TRY(render(b, cast, expr_copy(b->scope, value), &converted));
    else
        TRY(convert_fields(b, (Rendered){value, in.shape}, &converted));
    TRY(bind_over_values(b, "pg_catalog.num_nulls(c0) = 0",
                         &(TargetList){&(Target){.expr = value}, 1, 1}, &is_present));
    converted = expr_guarded(b->scope, is_present, converted);
    *out = is_shared ? expr_with_operand(b->scope, in.value, converted) : converted;
done:
    return st;
}

static Status apply_json_casts(Binder *b, Rendered in, Expr **out)
{
    Oid type = in.value->type.oid;

    *out = in.value;
    if (!has_json_cast(b, type, in.shape, &(uint32_t){0}))
        return OK;
    if (type_info(type)->element)
        return convert_elements(b, in, out);
    return convert_value(b, type_is_row(type) ? NULL : function_cast(b, type, OID_JSON), in, out);
}

Status bind_rendered_argument(Binder *b, Oid declared, Oid result, bool is_strict, Expr **arg)
{
    bool takes_one_value = declared == OID_ANYELEMENT || declared == OID_ANYNONARRAY;

    if (result == OID_TEXT && takes_one_value) {
        const UserCast *cast = function_cast(b, (*arg)->type.oid, OID_TEXT);

        if (cast == NULL)
            return OK;
        return is_strict ? convert_value(b, cast, (Rendered){*arg, NULL}, arg)
                         : render(b, cast, *arg, arg);
    }
    if ((result == OID_JSON || result == OID_JSONB) && type_info(declared)->category == 'P')
        return apply_json_casts(b, (Rendered){*arg, bind_row_shape(b, *arg)}, arg);
    return OK;
}

/* The executor compares all arguments, and passes on only the declared ones. */
Status bind_rendered_distinct(Binder *b, Expr *agg)
{
    Status st = OK;
    const AggInfo *info = agg->agg.info;
    uint32_t count = agg->args_count;

    if (info->is_routine)
        return OK;
    Expr **args = scope_new_array(b->scope, Expr *, 2 * count + 1);

    memcpy(args, agg->args, count * sizeof *args);
    for (uint32_t i = 0; i < info->args_count; i++) {
        TRY(bind_rendered_argument(b, info->args[i], info->result, false, &args[i]));
        if (args[i] == agg->args[i])
            continue;
        if (expr_is_volatile(agg->args[i]))
            return bind_unsupported(b, agg->location,
                                    "DISTINCT over a volatile value with a user's cast is");
        args[count++] = expr_copy(b->scope, agg->args[i]);
    }
    if (count == agg->args_count)
        return OK;
    if (agg->agg.order_count == 0) {
        agg->agg.order = scope_new_array(b->scope, SortKey, agg->args_count);
        agg->agg.order_count = agg->args_count;
        for (uint32_t i = 0; i < agg->args_count; i++)
            agg->agg.order[i].expr = expr_copy(b->scope, agg->args[i]);
    }
    agg->args = args;
    agg->args_count = count;
done:
    return st;
}
