// SPDX-License-Identifier: Apache-2.0
//
// Resolves names against the variables of the routine that runs a statement. Each variable or field
// becomes a parameter of the plan or, in a utility statement, a constant.
#include "catalog/property/property.h"
#include "sql/bind/bind_stored.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/bind/types/bind_domain_of.h"
#include "sql/stored/stored.h"

#include <stdlib.h>

static VariableMatch find_argument(Variables *self, const Str *path, uint32_t count)
{
    const Arguments *args = (const Arguments *)self;
    const Routine *routine = self->routine;

    if (path[0].len > 1 && path[0].ptr[0] == '$') {
        unsigned long at = strtoul(path[0].ptr + 1, NULL, 10) - 1;
        if (at < args->count)
            return (VariableMatch){.used = 1,
                                   .slot = (uint32_t)at,
                                   .type = args->values[at].type,
                                   .domain = args->types ? args->types[at].domain : 0,
                                   .collation = args->types ? args->types[at].collation : 0};
    }
    for (uint32_t i = 0, at = 0; routine && i < routine->params_count; i++) {
        const RoutineParam *param = &routine->params[i];
        if (!param_is_input(param))
            continue;
        bool qualified = count > 1 && str_equal(path[0], routine->head.object.name) &&
                         str_equal(path[1], param->name);
        if (qualified || str_equal(path[0], param->name))
            return (VariableMatch){
                .used = 1 + qualified, .slot = at, .type = args->values[at].type};
        at++;
    }
    return (VariableMatch){0};
}

static Status fetch_argument(Variables *self, Scope *scope UNUSED, const VariableRef *ref,
                             const Datum **out)
{
    *out = &((const Arguments *)self)->values[ref->slot];
    return OK;
}

Arguments routine_arguments(const Routine *routine, const Datum *values, uint32_t count)
{
    Variables variables = {.find = find_argument,
                           .fetch = fetch_argument,
                           .conflict = CONFLICT_USE_COLUMN,
                           .routine = routine,
                           .is_lenient = routine && routine_is_lenient(routine)};

    return (Arguments){.variables = variables, .values = values, .count = count};
}

Arguments routine_null_arguments(Scope *scope, const RoutineCall *call)
{
    const Routine *routine = call->routine;
    Datum *values = scope_new_array(scope, Datum, routine->params_count + 1);
    uint32_t count = 0;

    for (uint32_t i = 0; i < routine->params_count; i++) {
        if (param_is_input(&routine->params[i]))
            values[count++] = datum_null(call->param_types[i].base);
    }
    Arguments args = routine_arguments(routine, values, count);
    args.variables.collation = call->collation;
    return args;
}

bool routine_is_lenient(const Routine *routine)
{
    const Object *object = &routine->head.object;

    return object->oid >= OID_USER_MIN && !property_is_true(object, PROPERTY_STRICT_BODY);
}

void routine_use_variables(BindEnv *env, Variables *variables, VariableRefs *refs)
{
    const Routine *routine = variables->routine;

    env->variables = variables;
    env->variable_refs = refs;
    if (routine && routine->body_path_count) {
        env->search_path = routine->body_path;
        env->search_path_count = routine->body_path_count;
        env->stored = property_is_true(&routine->head.object, PROPERTY_RESOLVED);
    }
}

Status routine_bind_type(Ctx *ctx, Scope *scope, BindEnv *env, const AstTypeName *name,
                         DeclaredType *out)
{
    Status st = OK;
    const AstNames *path = &name->type_path;
    AstTypeName type = *name;
    const UserType *domain;

    type.setof = type.of_column = false;
    if (name->of_column && path->count < 2)
        FAIL(ctx, E_SYNTAX, "improper %%TYPE reference (too few dotted names): %s",
             path->items[0].ptr);
    if (name->of_column)
        type.name = (AstName){.schema = path->count > 2 ? path->items[path->count - 3] : (Str){0},
                              .name = path->items[path->count - 2]};
    st = sql_bind_type(ctx, scope, env, &type, &out->base, &domain);
    if (path->count &&
        (st == E_UNDEFINED_OBJECT || (st == OK && !type_is_composite(out->base.oid)))) {
        error_clear(ctx);
        FAIL(ctx, E_UNDEFINED_TABLE, "relation \"%s\" does not exist", type.name.name.ptr);
    }
    TRY(st);
    out->domain = domain ? domain->object.oid : 0;
    out->collation = domain ? domain->collation : 0;
    if (!name->of_column)
        return OK;
    const RowShape *shape = row_shape_of_type(env->catalog, scope, out->base.oid);
    uint32_t at = row_shape_find(shape, path->items[path->count - 1]);
    if (at == shape->count)
        FAIL(ctx, E_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
             path->items[path->count - 1].ptr, type.name.name.ptr);
    *out = column_declared_type(&shape->columns[at]);
done:
    return st;
}

Expr *bind_param_at(Binder *b, uint32_t at, SqlType type)
{
    Expr *expr = expr_new(b->scope, EXPR_PARAM, type, 0);

    expr->param.at = at;
    return expr;
}

static Status reference(Binder *b, VariableRef ref, Expr **out)
{
    Status st = OK;
    VariableRefs *refs = b->env->variable_refs;
    const Datum *value;
    uint32_t at = 0;

    if (b->env->variables->inlined) {
        *out = expr_copy(b->scope, b->env->variables->inlined[ref.slot]);
        return OK;
    }
    if (refs == NULL) {
        TRY(b->env->variables->fetch(b->env->variables, b->scope, &ref, &value));
        *out = expr_const(b->scope, (Datum[]){datum_copy(b->scope, value)});
        return OK;
    }
    while (at < refs->count &&
           (refs->data[at].slot != ref.slot || refs->data[at].field_at != ref.field_at ||
            !str_equal(refs->data[at].field, ref.field)))
        at++;
    if (at == refs->count)
        array_push(b->scope, refs, ref);
    *out = bind_param_at(b, at, ref.type);
done:
    return st;
}

const Expr *bind_variable_shape(Binder *b, const Expr *param)
{
    VariableRefs *refs = b->env->variable_refs;
    VariableRef *ref = refs && param->param.at < refs->count ? &refs->data[param->param.at] : NULL;
    const Expr *shape = NULL;

    if (ref == NULL || ref->field.len || ref->type.oid != param->type.oid)
        return NULL;
    ref->needs_shape = true;
    if (ref->shape && bind_shape_of_columns(b, ref->shape, &shape) != OK)
        error_clear(b->ctx);
    return shape;
}

static Status reference_field(Binder *b, const VariableMatch *match, uint32_t at, Expr **out)
{
    const Column *field = &match->shape->columns[at];

    Status st = reference(b,
                          (VariableRef){.slot = match->slot,
                                        .field = str_copy(b->scope, field->name),
                                        .field_at = at,
                                        .type = field->type},
                          out);

    if (st != OK)
        return st;
    bind_mark_domain(*out, field->domain);
    bind_mark_collation(b, *out, field->collation);
    return OK;
}

static Oid argument_domain(const Binder *b, uint32_t slot)
{
    const Routine *routine = b->env->variables->routine;

    for (uint32_t i = 0, at = 0; routine && i < routine->params_count; i++) {
        if (param_is_input(&routine->params[i]) && at++ == slot)
            return catalog_declared_type(b->env->catalog, routine->params[i].type).domain;
    }
    return OID_INVALID;
}

static Status bind_variable(Binder *b, const AstNames *path, const VariableMatch *match, Expr **out)
{
    Status st = OK;
    uint32_t used = match->used;
    Str name = path->items[used - 1];

    if (used < path->count && match->shape) {
        Str field = path->items[used++];
        uint32_t at = row_shape_find(match->shape, field);
        if (at == match->shape->count)
            FAIL(b->ctx, E_UNDEFINED_COLUMN, "record \"%s\" has no field \"%s\"", name.ptr,
                 field.ptr);
        TRY(reference_field(b, match, at, out));
    } else if (used < path->count && match->type.oid == OID_RECORD) {
        FAIL(b->ctx, E_NOT_IN_PREREQUISITE_STATE, "record \"%s\" is not assigned yet", name.ptr);
    } else {
        VariableRef whole = {.slot = match->slot, .type = match->type};

        if (match->shape && match->type.oid == OID_RECORD)
            whole.shape = row_shape_copy(b->scope, match->shape);
        TRY(reference(b, whole, out));
        bind_mark_collation(b, *out,
                            match->collation ? match->collation : b->env->variables->collation);
        bool is_argument = b->env->variables->find == find_argument && match->domain == 0;
        bind_mark_domain(*out, is_argument ? argument_domain(b, match->slot) : match->domain);
    }
    for (; used < path->count; used++)
        TRY(bind_named_field(b, *out, path->items[used], out));
done:
    return st;
}

static VariableMatch find(Binder *b, const AstColumnRef *ref)
{
    if (!bind_has_variables(b) || ref->path.count == 0)
        return (VariableMatch){0};
    VariableMatch match =
        b->env->variables->find(b->env->variables, ref->path.items, ref->path.count);
    if ((ref->star || match.used < ref->path.count) && !type_is_row(match.type.oid))
        match.used = 0;
    return match;
}

static bool sees_tables(const Level *level)
{
    while (level && level->items.count == 0)
        level = level->up;
    return level != NULL;
}

Status bind_name(Binder *b, Level *level, const AstColumnRef *ref, Expr **out)
{
    VariableMatch match = find(b, ref);
    const AstNames *path = &ref->path;

    if (match.used == 0)
        return bind_column_ref(b, level, ref, out);
    VariableConflict conflict = b->env->variables->conflict;
    Status st = conflict != CONFLICT_USE_VARIABLE && sees_tables(level)
                    ? bind_column_ref(b, level, ref, out)
                    : E_UNDEFINED_COLUMN;
    if (st == E_UNDEFINED_COLUMN || st == E_UNDEFINED_TABLE) {
        error_clear(b->ctx);
        bind_trace_variable(b, ref, match.used, match.slot, NULL);
        return bind_variable(b, path, &match, out);
    }
    bool has_field =
        match.used == path->count ||
        (match.shape && row_shape_find(match.shape, path->items[match.used]) < match.shape->count);
    if (st != OK || conflict == CONFLICT_USE_COLUMN || !has_field)
        return st;
    error_raise(b->ctx, E_AMBIGUOUS_COLUMN, "column reference \"%s\" is ambiguous",
                bind_qualified_name(b, path->count > 1 ? path->items[path->count - 2] : (Str){0},
                                    path->items[path->count - 1]));
    error_detail(b->ctx, "It could refer to either a PL/pgSQL variable or a table column.");
    return E_AMBIGUOUS_COLUMN;
}

bool bind_names_variable(Binder *b, const AstColumnRef *ref)
{
    return find(b, ref).used > 0;
}

Status bind_variable_param(Binder *b, const AstParam *ast, Expr **out)
{
    Str name = str_from(scope_printf(b->scope, "$%d", ast->number));
    AstColumnRef ref = {.path = {&name, 1}};
    VariableMatch match = find(b, &ref);

    return match.used ? bind_variable(b, &ref.path, &match, out)
                      : (Status)error_raise(b->ctx, E_UNDEFINED_PARAMETER,
                                            "there is no parameter %s", name.ptr);
}

Status bind_variable_star(Binder *b, Level *level, const AstColumnRef *ref, TargetList *out)
{
    Status st = OK;
    VariableMatch match = find(b, ref);
    Expr *value;

    if (match.used == 0)
        return bind_missing_item(b, level, ref->path.items[ref->path.count - 1],
                                 ref->node.location);
    if (match.shape == NULL || match.used < ref->path.count) {
        TRY(bind_variable(b, &ref->path, &match, &value));
        if (!type_is_composite(value->type.oid))
            FAIL(b->ctx, E_WRONG_OBJECT_TYPE, "record type has not been registered");
        uint32_t first = out->count;

        bind_row_fields(b, value, out);
        bind_trace_variable(b, ref, match.used, match.slot,
                            &(TargetList){.data = out->data + first, .count = out->count - first});
        return OK;
    }
    for (uint32_t i = 0; i < match.shape->count; i++) {
        TRY(reference_field(b, &match, i, &value));
        array_push(
            b->scope, out,
            (Target){.expr = value, .name = str_copy(b->scope, match.shape->columns[i].name)});
    }
done:
    return st;
}

Status bind_variable_part(Binder *b, Level *level, const AstAssignPart *ast, Expr **out)
{
    Status st = OK;
    Expr *whole, *value;

    TRY(bind_expr(b, level, ast->whole, &whole));
    TRY(bind_expr(b, level, ast->target->value, &value));
    TRY(bind_assign_part(b, level, ast->target, whole, value, out));
done:
    return st;
}
