// SPDX-License-Identifier: Apache-2.0
//
// Attributes, tenants, models and schema-wide grants.
// Changes run as nested DDL statements, so they are transactional, replicated and refused in
// read-only transactions like any other.
#include "features/admin/admin_int.h"

#include "catalog/acl.h"
#include "catalog/security/tenant.h"
#include "func/datum_kernel.h"
#include "session/nested/nested.h"
#include "sql/ast_security.h"
#include "sql/bind/model/bind_model.h"
#include "sql/ident.h"
#include "sql/parse/parse.h"
#include "types/json.h"

// --- attributes ---------------------------------------------------------------------------------

static Status return_text(FuncCall *call, Str text, Datum *out)
{
    return text.len ? kernel_return(str_copy(call->scope, text), out) : kernel_return_null(out);
}

Status admin_user_attribute(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    const Object *role = catalog_by_oid(session_catalog(session), session_role(session));
    Property attribute;

    for (Str rest = role ? role->properties : (Str){0};
         property_next(&rest, PROPERTY_ATTRIBUTE, &attribute);) {
        if (str_is(datum_str(arg), attribute.name))
            return kernel_return(str_copy(call->scope, str_from(attribute.value)), out);
    }
    return kernel_return_null(out);
}

/* A string without its quotes, and any other value as JSON. */
static Status return_claim(FuncCall *call, Str claims, Str name, Datum *out)
{
    Status st = OK;
    StrBuf text = {0};
    JsonValue value;
    bool found = false;

    TRY(func_check_origin(call));
    if (claims.len)
        TRY(json_member(call->ctx, json_value(claims, false), name, &value, &found));
    if (found && json_kind(value) != JSON_NULL)
        TRY(json_print_plain(call->ctx, &text, value));
    TRY(return_text(call, strbuf_str(&text), out));
done:
    strbuf_free(&text);
    return st;
}

Status admin_request_attribute(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    const SessionInfo *info = session_info(session);
    Str name = datum_str(arg);
    bool is_address = str_is(name, "address");
    Str prefix = STR("claim.");
    StrBuf text = {0};

    if (name.len > prefix.len && memcmp(name.ptr, prefix.ptr, prefix.len) == 0)
        return return_claim(call, info->origin.claims,
                            str_make(name.ptr + prefix.len, name.len - prefix.len), out);
    if (str_is(name, "protocol"))
        return return_text(call, info->origin.protocol, out);
    if (str_is(name, "region"))
        return return_text(call, info->origin.region, out);
    if (is_address || str_is(name, "tls_identity")) {
        Status st = func_check_origin(call);
        return st == OK
                   ? return_text(call,
                                 is_address ? info->client_address : info->origin.tls_identity, out)
                   : st;
    }
    if (!str_is(name, "time")) {
        error_raise(call->ctx, E_INVALID_PARAMETER_VALUE, "unrecognized request attribute \"%.*s\"",
                    STR_ARGS(name));
        error_hint(call->ctx,
                   "There are address, tls_identity, protocol, region, time and claim.NAME.");
        return E_INVALID_PARAMETER_VALUE;
    }
    type_output_datum(
        &text, &(Datum){.type = sql_type(OID_TIMESTAMPTZ), .int64 = info->statement_start_us},
        NULL);
    Status st = return_text(call, strbuf_str(&text), out);
    strbuf_free(&text);
    return st;
}

bool admin_attribute_is_constant(const Datum *name)
{
    return name && !str_is(datum_str(name), "time");
}

// --- nested statements --------------------------------------------------------------------------

static Status run_statements(Session *session, FuncCall *call, Str text, const AstList *statements)
{
    Status st = OK;
    NestedFrame frame = {0};
    Scope *scope = scope_open(call->scope, "administration");

    TRY(nested_enter(session, &frame));
    for (uint32_t i = 0; st == OK && i < statements->count; i++) {
        const AstNode *ast = statements->items[i];
        NestedQuery *query = scope_new(scope, NestedQuery);
        nested_query_init(query, scope, text,
                          ast->kind == AST_STATEMENT ? ((const AstStatement *)ast)->body : ast);
        st = nested_run(session, query, NULL, &(NestedResult){.scope = scope});
    }
    nested_leave(session);
done:
    scope_close(scope);
    return session_pass_error(session, call, st);
}

Status admin_catalog_call(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    AstAdminCall ast = {.node = {.kind = AST_ADMIN_CALL, .location = -1},
                        .function = call->func->name,
                        .call = call->func->data,
                        .result = &out->int32};

    for (uint32_t i = 0; i < call->args_count; i++) {
        if (arg[i].is_null)
            continue;
        if (arg[i].type.oid == OID_BOOL)
            ast.args[i] = str_from(arg[i].boolean ? "t" : "f");
        else if (arg[i].type.oid == OID_BYTEA)
            ast.args[i] = datum_str(&arg[i]);
        else
            ast.args[i] = str_from(str_to_c(call->scope, datum_str(&arg[i])));
    }
    return run_statements(session, call, str_from(ast.function),
                          &(AstList){&(AstNode *){&ast.node}, 1});
}

/* Running a model does not entitle a role to its weights. */
Status admin_model_content(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    const ModelVersion *version;
    const Model *model;
    int32_t number;
    AstName name;
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    TRY(model_parse_name(call->ctx, call->scope, datum_str(&arg[0]), &name, &number));
    TRY(model_find(call->ctx, call->scope, &env, &name, &model));
    if (!acl_has_role(session_catalog(session), session_role(session), model->head.object.owner))
        FAIL(call->ctx, E_INSUFFICIENT_PRIVILEGE, "must be owner of model %s",
             model->head.object.name.ptr);
    TRY(model_find_version(call->ctx, call->scope, session_catalog(session), model, number,
                           &version));
    TRY(kernel_return(version->content, out));
done:
    return st;
}

// --- dbaspot.grant_schema() ---------------------------------------------------------------------

/* NULL: nothing on that kind of object. */
typedef struct AccessLevel {
    const char *name, *schema, *tables, *sequences, *routines;
    bool with_grant_option;
} AccessLevel;

static const AccessLevel levels[] = {
    {"none", NULL, NULL, NULL, NULL, false},
    {"read", "USAGE", "SELECT", "SELECT", NULL, false},
    {"write", "USAGE", "SELECT, INSERT, UPDATE, DELETE", "SELECT, USAGE", NULL, false},
    {"admin", "ALL", "ALL", "ALL", "ALL", true},
};

typedef struct Script {
    StrBuf sql;
    const char *role; /* quoted */
    const AccessLevel *level;
} Script;

/* The level replaces what the role had before. */
static void add_grant(Script *s, const char *prefix, const char *privileges, const char *target)
{
    strbuf_printf(&s->sql, "%sREVOKE ALL ON %s FROM %s CASCADE;", prefix, target, s->role);
    if (privileges)
        strbuf_printf(&s->sql, "%sGRANT %s ON %s TO %s%s;", prefix, privileges, target, s->role,
                      s->level->with_grant_option ? " WITH GRANT OPTION" : "");
}

static const char *quoted(Scope *scope, Str name)
{
    StrBuf *text = scope_new(scope, StrBuf);

    strbuf_init_in(text, scope);
    sql_quote_identifier(text, name);
    return strbuf_c(text);
}

static void write_script(Script *s, Session *session, Scope *scope, const Object *schema)
{
    const char *name = quoted(scope, schema->name);
    const char *const kinds[] = {"TABLES", "SEQUENCES", "ROUTINES"};
    const char *const privileges[] = {s->level->tables, s->level->sequences, s->level->routines};
    const Oid creators[] = {session_role(session), schema->owner};
    uint32_t creators_count =
        schema->owner != session_role(session) &&
                acl_is_member(session_catalog(session), session_role(session), schema->owner)
            ? 2
            : 1;

    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        add_grant(s, "", privileges[i], scope_printf(scope, "ALL %s IN SCHEMA %s", kinds[i], name));
        for (uint32_t k = 0; k < creators_count; k++)
            add_grant(
                s,
                scope_printf(
                    scope, "ALTER DEFAULT PRIVILEGES FOR ROLE %s IN SCHEMA %s ",
                    quoted(scope, catalog_by_oid(session_catalog(session), creators[k])->name),
                    name),
                privileges[i], kinds[i]);
    }
    add_grant(s, "", s->level->schema, scope_printf(scope, "SCHEMA %s", name));
}

Status admin_grant_schema(Session *session, FuncCall *call, const Datum *arg, Datum *out UNUSED)
{
    Status st = OK;
    const Schema *schema = catalog_schema(session_catalog(session), datum_str(&arg[0]));
    const Role *role = catalog_role(session_catalog(session), datum_str(&arg[1]));
    Script script = {.level = levels};
    AstList statements;

    while (script.level < levels + ARRAY_COUNT(levels) &&
           !str_is(datum_str(&arg[2]), script.level->name))
        script.level++;
    if (script.level == levels + ARRAY_COUNT(levels))
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "the level must be read, write, admin or none");
    if (schema == NULL)
        FAIL(call->ctx, E_INVALID_SCHEMA_NAME, "schema \"%.*s\" does not exist",
             STR_ARGS(datum_str(&arg[0])));
    if (role == NULL)
        FAIL(call->ctx, E_UNDEFINED_OBJECT, "role \"%.*s\" does not exist",
             STR_ARGS(datum_str(&arg[1])));
    if (!(acl_grantable(session_catalog(session), session_role(session), &schema->object) &
          ACL_CREATE) ||
        catalog_by_oid(session_catalog(session), session_role(session)) == NULL)
        FAIL(call->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for schema %s",
             schema->object.name.ptr);
    if (role->object.oid == schema->object.owner)
        FAIL(call->ctx, E_INVALID_GRANT_OPERATION, "role \"%s\" owns the schema",
             role->object.name.ptr);
    script.role = quoted(call->scope, role->object.name);
    write_script(&script, session, call->scope, &schema->object);
    Str text = str_copy(call->scope, strbuf_str(&script.sql));
    strbuf_free(&script.sql);
    TRY(sql_parse(call->ctx, call->scope, text, &statements));
    TRY(run_statements(session, call, text, &statements));
done:
    return st;
}
