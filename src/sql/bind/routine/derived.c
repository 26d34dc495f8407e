// SPDX-License-Identifier: Apache-2.0
//
// Binds the objects that are defined in terms of functions. An operator or cast becomes a call of
// its function; an aggregate gets bound calls of its support functions.
#include "sql/bind/derived/derived.h"
#include "catalog/partition/inheritance.h"
#include "catalog/types/row_type.h"
#include "catalog/types/typed_table.h"
#include "func/quote.h"
#include "sql/bind/expr/strict.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/plan/effects.h"
#include "sql/stored/trace.h"

/* An operator's signature, so that it can be resolved like a function. */
typedef struct OperatorSignature {
    Routine routine;
    RoutineParam params[2];
    const UserOperator *op;
} OperatorSignature;

static const ClassObject *signature_of(Binder *b, const UserOperator *op)
{
    OperatorSignature *signature = scope_new(b->scope, OperatorSignature);

    *signature = (OperatorSignature){
        .routine = {.head = op->head,
                    .params = signature->params + !op->left,
                    .params_count = op->left ? 2 : 1},
        .params = {{.type = op->left, .mode = PARAM_IN}, {.type = op->right, .mode = PARAM_IN}},
        .op = op};
    return &signature->routine.head;
}

Status bind_find_user_operator(Binder *b, const AstName *name, Expr *left, Expr *right,
                               int32_t location, const UserOperator **out)
{
    Status st = OK;
    Expr *args[2] = {left, right};
    CallSite site = {
        .name = *name, .args = args + !left, .args_count = left ? 2 : 1, .location = location};
    ClassObjects found;
    RoutineMatch *match = NULL;
    uint32_t count;

    *out = NULL;
    TRY(bind_find_visible(b, OBJECT_OPERATOR, name, &found));
    if (found.count == 0)
        return OK;
    /* In the search for an exact match, an unknown literal has the type of the other operand. */
    Oid left_type = !left                           ? OID_INVALID
                    : left->type.oid == OID_UNKNOWN ? right->type.oid
                                                    : left->type.oid,
        right_type = right->type.oid == OID_UNKNOWN ? left_type : right->type.oid;
    const OperatorInfo *const *built_in = operator_overloads(name->name, &count);
    const UserOperator *chosen = NULL;
    const OperatorInfo *exact = NULL;
    for (uint32_t i = 0; i < count && !name->schema.ptr; i++) {
        const OperatorInfo *op = built_in[i];
        if (!op->left != !left || !bind_is_rival(b, false, op->func->extension))
            continue;
        if (op->left == left_type && op->right == right_type)
            exact = op;
        array_push(b->scope, &site.built_in,
                   ((Rival){left ? &op->left : &op->right, op->func->extension}));
    }
    for (uint32_t i = 0; i < found.count && !chosen; i++) {
        const UserOperator *op = (const UserOperator *)found.data[i];
        chosen = op->left == left_type && op->right == right_type ? op : NULL;
        found.data[i] = signature_of(b, op);
    }
    if (exact &&
        !(chosen && bind_precedes_built_in(b, &chosen->head.object, exact->func->extension)))
        return OK;
    if (chosen == NULL)
        TRY(bind_choose_routine(b, &site, found, &match));
    if (match)
        chosen = ((const OperatorSignature *)match->routine)->op;
    *out = chosen;
done:
    return st;
}

Status bind_user_operator(Binder *b, const AstName *name, Expr *left, Expr *right, int32_t location,
                          Expr **out)
{
    Status st = OK;
    Expr *args[2] = {left, right};
    const UserOperator *op;

    *out = NULL;
    TRY(bind_find_user_operator(b, name, left, right, location, &op));
    if (op == NULL)
        return OK;
    bind_trace_object(b, location, &op->head.object);
    TRY(bind_support_call(b, op->function, args + !left, left ? 2 : 1, out));
done:
    return st;
}

Status bind_user_quantifier(Binder *b, const AstOpAny *ast, Expr *left, Expr *array, Expr **out)
{
    Status st = OK;
    Expr *element = bind_param_at(b, 0, sql_type(type_info(array->type.oid)->element));

    b->keeps_calls = true;
    st = bind_user_operator(b, &ast->op, left, element, ast->node.location, out);
    b->keeps_calls = false;
    if (st != OK || *out == NULL)
        return st;
    Expr *call = *out;
    Oid wanted = call->kind == EXPR_FUNC ? type_info(call->args[1]->type.oid)->array : OID_INVALID;
    if (call->type.oid != OID_BOOL || wanted == OID_INVALID)
        BIND_FAIL(b, ast->node.location, E_WRONG_OBJECT_TYPE,
                  "op ANY/ALL (array) requires operator to yield boolean");
    /* Under a name that the optimiser cannot take for a built-in operator's. */
    OperatorInfo *op = scope_new(b->scope, OperatorInfo);
    *op = (OperatorInfo){.name = scope_printf(b->scope, "OPERATOR(%s)", ast->op.name.ptr),
                         .left = call->args[0]->type.oid,
                         .right = call->args[1]->type.oid,
                         .result = OID_BOOL,
                         .func = call->func.info};
    call->kind = EXPR_ANY;
    call->func.op = op;
    call->func.all = ast->all;
    TRY(bind_coerce(b, array, sql_type(wanted), CAST_IMPLICIT, -1, &call->args[1]));
done:
    return st;
}

/* The row of a child or partition converts to that of an ancestor. Such a cast has no oid. */
static bool is_ancestor(Binder *b, Oid from, Oid to)
{
    const Catalog *catalog = b->env->catalog;
    const Object *child = catalog_by_oid(catalog, type_relation(from));
    const Object *above = catalog_by_oid(catalog, type_relation(to));

    if (child && child->kind == OBJECT_TABLE && typed_table_type(child) == to)
        return true;
    if (!child || !above || child->kind != OBJECT_TABLE || above->kind != OBJECT_TABLE)
        return false;
    Tables family = inheritance_family(catalog, b->scope, (const Table *)above);
    const Table *table = (const Table *)child;

    while (table && !tables_contain(&family, table->object.oid))
        table = catalog_partition_parent(catalog, b->scope, table->object.oid);
    return table != NULL;
}

static const UserCast *ancestor_cast(Binder *b, Oid from, Oid to)
{
    if (!is_ancestor(b, from, to))
        return NULL;
    UserCast *cast = scope_new(b->scope, UserCast);

    *cast = (UserCast){.source = from, .target = to, .context = 'i'};
    return cast;
}

static Status convert_to_ancestor(Binder *b, Oid type, Expr *row, Expr **out)
{
    Status st = OK;
    RowType ancestor = catalog_row_type(b->env->catalog, type);
    StrBuf *sql = scope_new(b->scope, StrBuf);

    if (expr_is_volatile(row) || expr_has_subquery(row))
        return bind_unsupported(b, row->location,
                                "converting a volatile row or a subquery to its parent's type is");
    strbuf_init_in(sql, b->scope);
    strbuf_append_c(sql, "ROW(");
    for (uint32_t i = 0; i < ancestor.count; i++) {
        strbuf_append_c(sql, i ? ", (c0)." : "(c0).");
        sql_quote_identifier(sql, ancestor.columns[i].name);
    }
    strbuf_append_char(sql, ')');
    Target operands[] = {{.expr = row}, {0}};

    TRY(bind_over_values(b, strbuf_c(sql), &(TargetList){operands, 1, 2}, &operands[1].expr));
    TRY(bind_coerce(b, operands[1].expr, sql_type(type), CAST_EXPLICIT, row->location,
                    &operands[1].expr));
    TRY(bind_over_values(b, "CASE WHEN pg_catalog.num_nulls(c0) = 0 THEN c1 END",
                         &(TargetList){operands, 2, 2}, out));
done:
    return st;
}

/* An array converts with the cast of its elements. Such a cast has no oid either. */
static const UserCast *array_cast(Binder *b, Oid from, Oid to)
{
    const UserCast *each =
        bind_find_user_cast(b, type_info(from)->element, type_info(to)->element, CAST_EXPLICIT);

    if (each == NULL || each->head.object.oid == OID_INVALID)
        return NULL;
    UserCast *cast = scope_new(b->scope, UserCast);

    *cast = (UserCast){.source = from, .target = to, .context = each->context};
    return cast;
}

static Status convert_array(Binder *b, Oid type, Expr *array, Expr **out)
{
    Status st = OK;
    Expr *element = expr_element(b->scope, sql_type(type_info(array->type.oid)->element));

    TRY(bind_coerce(b, element, sql_type(type_info(type)->element), CAST_EXPLICIT, -1, &element));
    *out = expr_map_elements(b->scope, array, element);
    (*out)->location = array->location;
done:
    return st;
}

const UserCast *bind_find_user_cast(Binder *b, Oid from, Oid to, CastContext context)
{
    static const char *const allowed[] = {
        [CAST_IMPLICIT] = "i", [CAST_ASSIGNMENT] = "ia", [CAST_EXPLICIT] = "iae"};
    CastMethod built_in = cast_find(from, to, CAST_EXPLICIT);
    const UserCast *cast = built_in == CAST_FUNCTION || built_in == CAST_BINARY
                               ? NULL
                               : catalog_cast(b->env->catalog, b->scope, from, to);

    if (cast == NULL && from != to && type_is_composite(from) && type_is_composite(to))
        return ancestor_cast(b, from, to);
    if (cast == NULL && from != to && type_info(from)->element && type_info(to)->element)
        cast = array_cast(b, from, to);
    return cast && strchr(allowed[context], cast->context) ? cast : NULL;
}

bool bind_has_cast(Binder *b, Oid from, Oid to, CastContext context)
{
    CastMethod method = context == CAST_ASSIGNMENT ? cast_find(from, to, context) : CAST_NONE;

    /* A user's cast replaces the conversion through text, even if it is only explicit. */
    if ((method == CAST_IO || method == CAST_ARRAY) && bind_is_strict(b) &&
        bind_find_user_cast(b, from, to, CAST_EXPLICIT))
        return bind_find_user_cast(b, from, to, context) != NULL;
    return bind_can_coerce(from, to, context) || bind_find_user_cast(b, from, to, context);
}

static Expr *io_cast(Binder *b, Expr *value, Oid type)
{
    Expr *cast = expr_new(b->scope, EXPR_CAST, sql_type(type), 1);

    cast->args[0] = value;
    cast->cast.explicit_cast = true;
    cast->location = value->location;
    return cast;
}

Status bind_user_cast(Binder *b, const UserCast *cast, Expr *value, Expr **out)
{
    Status st = OK;

    if (cast->head.object.oid == OID_INVALID)
        return (type_is_composite(cast->target) ? convert_to_ancestor
                                                : convert_array)(b, cast->target, value, out);
    if (cast->function == 0) {
        *out = io_cast(b, io_cast(b, value, OID_TEXT), cast->target);
        return OK;
    }
    TRY(bind_enter(b, value->location));
    st = bind_support_call(b, cast->function, &value, 1, out);
    bind_leave(b);
done:
    return st;
}

static ClassObjects find_aggregates(Binder *b, const AstFuncCall *ast)
{
    ClassObjects found = {0};
    uint32_t kept = 0;

    if (bind_find_visible(b, OBJECT_ROUTINE, &ast->name, &found) != OK)
        error_clear(b->ctx); /* bind_routine_call reports it */
    for (uint32_t i = 0; i < found.count; i++) {
        const Routine *routine = (const Routine *)found.data[i];
        uint32_t count = routine->params_count;
        bool is_variadic = count && routine->params[count - 1].mode == PARAM_VARIADIC;

        if (routine->kind == ROUTINE_AGGREGATE &&
            (is_variadic ? count <= ast->args.count : count == ast->args.count))
            found.data[kept++] = found.data[i];
    }
    found.count = kept;
    return found;
}

bool bind_is_user_aggregate(Binder *b, const AstFuncCall *ast)
{
    return !ast->within_group && find_aggregates(b, ast).count > 0;
}

static Status bind_step(Binder *b, Oid function, const SqlType *types, uint32_t count,
                        SqlType result, Oid collation, AggregateStep *out)
{
    Status st = OK;
    Expr **args = scope_new_array(b->scope, Expr *, count + 1);
    const Routine *routine = catalog_routine(b->env->catalog, function);

    if (function == 0)
        return OK;
    for (uint32_t i = 0; i < count; i++) {
        args[i] = bind_param_at(b, i, types[i]);
        bind_mark_collation(b, args[i], collation);
    }
    TRY(bind_support_call(b, function, args, count, &out->call));
    TRY(bind_coerce(b, out->call, result, CAST_ASSIGNMENT, -1, &out->call));
    if (result.oid == OID_NUMERIC && result.typmod < 0)
        TRY(bind_plain_numeric(b, &out->call));
    out->strict = routine ? routine->strict : func_by_oid(function)->strict;
done:
    return st;
}

static Status plan_aggregate(Binder *b, const RoutineMatch *match, Oid collation,
                             RoutineAggregate *agg)
{
    Status st = OK;
    const Routine *routine = match->routine;
    const AggregateSpec *spec = &routine->aggregate;
    SqlType types[ARRAY_COUNT(agg->info.args) + 1];
    uint32_t count = routine->params_count + 1;
    DeclaredType type;

    *agg = (RoutineAggregate){.info = *b->env->session->routines->aggregate,
                              .scope = b->scope,
                              .session = b->env->session};
    agg->info.oid = routine->head.object.oid;
    /* Qualified, because the optimiser knows built-in aggregates by name. */
    agg->info.name =
        bind_qualified_name(b, catalog_by_oid(b->env->catalog, routine->head.object.schema)->name,
                            routine->head.object.name);
    for (uint32_t i = 0; i < count; i++) {
        TRY(bind_actual_type(b, &match->polymorphs,
                             i ? routine->params[i - 1].type : spec->state_type, &type));
        types[i] = sql_type(type.base.oid);
        if (i)
            agg->info.args[agg->info.args_count++] = type.base.oid;
    }
    TRY(bind_actual_type(b, &match->polymorphs, routine->result, &type));
    agg->info.result = type.base.oid;
    agg->initial = datum_null(types[0]);
    if (spec->has_initial)
        TRY(type_input(b->ctx, b->scope, types[0], spec->initial, b->env->io, &agg->initial));
    TRY(bind_step(b, spec->transition, types, count, types[0], collation, &agg->transition));
    TRY(bind_step(b, spec->final, types, spec->final_extra ? count : 1, sql_type(type.base.oid),
                  collation, &agg->final));
    TRY(bind_step(b, spec->combine, (SqlType[]){types[0], types[0]}, 2, types[0], collation,
                  &agg->combine));
done:
    return st;
}

/* Replaces the arguments of the last parameter by one array. */
static Status pack_variadic(Binder *b, const AggInfo *info, Expr *agg)
{
    Status st = OK;
    uint32_t first = info->args_count - 1U;
    Expr *array =
        expr_new(b->scope, EXPR_ARRAY, sql_type(info->args[first]), agg->args_count - first);
    SqlType element = sql_type(type_info(array->type.oid)->element);

    for (uint32_t i = 0; i < array->args_count; i++) {
        TRY(bind_coerce(b, agg->args[first + i], element, CAST_IMPLICIT, agg->location,
                        &array->args[i]));
        TRY(bind_plain_numeric(b, &array->args[i]));
    }
    agg->args[first] = array;
    agg->args_count = first + 1;
done:
    return st;
}

Status bind_user_aggregate(Binder *b, const AstFuncCall *ast, Expr *agg, const AggInfo **out)
{
    Status st = OK;
    CallSite site = {.name = ast->name,
                     .args = agg->args,
                     .args_count = agg->args_count,
                     .variadic = ast->variadic,
                     .location = ast->node.location};
    uint32_t count;
    const AggInfo *const *built_in = agg_overloads_or_extras(ast->name.name, &count);
    bool has_newer = false;
    RoutineMatch *match;

    *out = NULL;
    if (!bind_is_user_aggregate(b, ast))
        return OK;
    for (uint32_t i = 0; i < count && !ast->name.schema.ptr; i++) {
        has_newer |= built_in[i]->is_newer || built_in[i]->is_extra;
        if (built_in[i]->args_count == agg->args_count && !built_in[i]->is_extra &&
            bind_is_rival(b, built_in[i]->is_newer, built_in[i]->extension))
            array_push(b->scope, &site.built_in, bind_aggregate_rival(built_in[i]));
    }
    TRY(bind_choose_routine(b, &site, find_aggregates(b, ast), &match));
    if (match == NULL)
        return site.built_in.count || has_newer ? OK : bind_no_routine(b, &site, false);
    RoutineAggregate *planned = scope_new(b->scope, RoutineAggregate);
    TRY(bind_check_execute(b, match->routine));
    TRY(plan_aggregate(b, match, bind_input_collation(b, agg->args, agg->args_count).collation,
                       planned));
    if (match->spreads)
        TRY(pack_variadic(b, &planned->info, agg));
    bind_trace_object(b, site.location, &match->routine->head.object);
    b->runs_routines = true;
    *out = &planned->info;
done:
    return st;
}
