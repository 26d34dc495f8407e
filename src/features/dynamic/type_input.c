// SPDX-License-Identifier: Apache-2.0
//
// The functions that take a type by its name: pg_input_is_valid, pg_input_error_info and
// to_regtypemod; and pg_basetype. See dynamic.def.
#include "catalog/routine/shape.h"
#include "features/dynamic/dynamic_int.h"
#include "func/datum_kernel.h"
#include "sql/parse/parse.h"

typedef struct NamedType {
    BindEnv env;
    AstTypeName *name;
    SqlType type;
    const UserType *domain;
} NamedType;

static Status find_type(Session *session, FuncCall *call, const Datum *text, NamedType *out)
{
    Status st = OK;

    session_bind_env(session, &out->env, NULL, 0);
    TRY(sql_parse_type(call->ctx, call->scope, datum_str(text), &out->name));
    TRY(sql_bind_type(call->ctx, call->scope, &out->env, out->name, &out->type, &out->domain));
done:
    return st;
}

/* A cast checks the domains in a value, but would cut a text that is too long. */
static Status read_value(Session *session, FuncCall *call, NamedType *named, Str text)
{
    Status st = OK;
    AstConst literal = {.node = {AST_CONST, -1},
                        .kind = AST_CONST_STRING,
                        .text = str_from(str_to_c(call->scope, text))};
    AstCast cast = {.node = {AST_CAST, -1}, .arg = &literal.node, .type = named->name};
    Datum value;
    Expr *checked;
    ExecEnv env;
    Vector result;

    TRY(type_input(call->ctx, call->scope, named->type, literal.text, call->io, &value));
    if (named->domain == NULL && !type_is_user(named->type.oid))
        return OK;
    TRY(sql_bind_expr(call->ctx, call->scope, &named->env, &cast.node, NULL, sql_type(OID_INVALID),
                      &checked));
    session_exec_env(session, NULL, NULL, 0, &env);
    TRY(exec_eval(call->ctx, call->scope, checked, &env, &(Batch){.rows_count = 1}, &result));
done:
    return st;
}

/* Leaves an error in the context if the value is at fault, and returns any other. */
static Status try_input(Session *session, FuncCall *call, NamedType *named, Str text,
                        bool *is_valid)
{
    Status st = read_value(session, call, named, text);

    *is_valid = st == OK;
    return st != OK && error_blames_value(st) ? OK : st;
}

/* The built-in type that the last row has named. */
typedef struct KeptType {
    char name[64];
    size_t name_bytes; /* 0: none */
    SqlType type;
} KeptType;

/* Parsing the name costs ten times as much as reading most values, so its type is kept. */
static Status find_kept_type(Session *session, FuncCall *call, const Datum *name, NamedType *out)
{
    Status st = OK;
    Str text = datum_str(name);

    if (call->state == NULL)
        call->state = scope_new(call->state_scope, KeptType);
    KeptType *kept = call->state;
    if (text.len && str_equal(text, str_make(kept->name, kept->name_bytes))) {
        *out = (NamedType){.type = kept->type};
        return OK;
    }
    TRY(find_type(session, call, name, out));
    if (out->domain == NULL && !type_is_user(out->type.oid) && text.len <= sizeof kept->name) {
        memcpy(kept->name, text.ptr, text.len);
        kept->name_bytes = text.len;
        kept->type = out->type;
    }
done:
    return st;
}

Status dynamic_input_is_valid(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    NamedType named;

    TRY(find_kept_type(session, call, &arg[1], &named));
    TRY(try_input(session, call, &named, datum_str(&arg[0]), &out->boolean));
    error_clear(call->ctx);
done:
    return st;
}

Status dynamic_input_error_info(Session *session, FuncCall *call, const Datum *arg, FuncRows *out)
{
    const Error *error = &call->ctx->error;
    bool is_valid;
    NamedType named;
    Status st = find_type(session, call, &arg[1], &named);

    if (st == OK)
        st = try_input(session, call, &named, datum_str(&arg[0]), &is_valid);
    if (st != OK)
        return st;
    const char *parts[] = {error->message, error->detail, error->hint,
                           is_valid ? NULL : error_sqlstate(error->status)};
    *out = (FuncRows){scope_new_array(call->state_scope, Datum, ARRAY_COUNT(parts)), 1};
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++)
        out->values[i] =
            parts[i] ? datum_string(OID_TEXT, str_copy(call->state_scope, str_from(parts[i])))
                     : datum_null(sql_type(OID_TEXT));
    error_clear(call->ctx);
    return OK;
}

Status dynamic_type_modifier(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    NamedType named;
    Status st = find_type(session, call, arg, &named);

    if (st == E_UNDEFINED_OBJECT || st == E_INVALID_SCHEMA_NAME) {
        error_clear(call->ctx);
        return kernel_return_null(out);
    }
    if (st == OK)
        out->int32 = named.domain ? -1 : named.type.typmod;
    return st;
}

Status dynamic_base_type(Session *session, FuncCall *call UNUSED, const Datum *arg, Datum *out)
{
    Oid type = (Oid)arg->int64;
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    const Object *object = catalog_by_oid(env.catalog, type);
    if (object && object->kind == OBJECT_TYPE)
        type = catalog_declared_type(env.catalog, type).base.oid;
    out->int64 = type;
    out->is_null = !type_info(type);
    return OK;
}
