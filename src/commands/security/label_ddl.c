// SPDX-License-Identifier: Apache-2.0
//
// SECURITY LABEL ON ROLE, which restores what catalog/security/role_label.c shows. Each key of the
// label replaces that part of the role's state, through the calls behind the administration
// functions; memberships and revoked tokens are added. Labels of schemas are models.
#include "commands/security/security_ddl.h"

#include "catalog/security/tenant.h"
#include "commands/acl/privilege.h"
#include "commands/model/model_ddl.h"
#include "commands/property/properties.h"
#include "commands/security/admin_call.h"
#include "types/jsonb.h"

#define EMPTY_LABEL "{\"" LABEL_TENANT "\": null, \"" LABEL_ATTRIBUTES "\": {}}"

static Status call(Ddl *d, const AdminCall *function, Str first, Str second, Str third)
{
    Status st = ctx_check_cancel(d->ctx);

    return st == OK ? ddl_admin_call(d, &(AstAdminCall){.function = AST_SECURITY_LABEL,
                                                        .call = function,
                                                        .args = {first, second, third}})
                    : st;
}

static Status fail_label(Ddl *d)
{
    error_raise(d->ctx, E_INVALID_PARAMETER_VALUE, "invalid security label");
    error_hint(d->ctx,
               "A label is a JSON object with the keys \"" LABEL_TENANT
               "\" (a name), \"" LABEL_MEMBERS "\" (an array of names), \"" LABEL_LIMITS
               "\" and \"" LABEL_ATTRIBUTES "\" (objects of strings), \"" LABEL_MEMBER_OF
               "\" and \"" LABEL_GRANTED_TO "\" (objects of options by role), and \"" LABEL_REVOKED
               "\" (an array of ids).");
    return E_INVALID_PARAMETER_VALUE;
}

static Str terminated(Ddl *d, Str text)
{
    return str_from(str_to_c(d->scope, text));
}

static Status take_string(Ddl *d, Str value, Str *out)
{
    if (jsonb_kind(value) != JSON_STRING)
        return fail_label(d);
    *out = terminated(d, jsonb_string(value));
    return OK;
}

static Status set_tenant(Ddl *d, Str role, Str value)
{
    Status st = OK;
    Str tenant = {0};

    if (jsonb_kind(value) != JSON_NULL)
        TRY(take_string(d, value, &tenant));
    TRY(str_equal(tenant, role) ? ddl_make_tenant(d, role)
                                : call(d, &admin_call_set_role_tenant, role, tenant, (Str){0}));
done:
    return st;
}

static Status add_members(Ddl *d, Str tenant, Str members)
{
    Status st = OK;
    Str member = {0};

    if (jsonb_kind(members) != JSON_ARRAY)
        return fail_label(d);
    for (uint32_t i = 0; i < jsonb_count(members); i++) {
        TRY(take_string(d, jsonb_at(members, i), &member));
        TRY(call(d, &admin_call_set_role_tenant, member, tenant, (Str){0}));
    }
done:
    return st;
}

static Status replace_properties(Ddl *d, Str role, Str values, const char *prefix,
                                 const AdminCall *function)
{
    Status st = OK;
    Str value = {0}, old = str_copy(d->scope, catalog_role(d->catalog, role)->object.properties);
    Property property;
    uint32_t at;

    if (jsonb_kind(values) != JSON_OBJECT)
        return fail_label(d);
    while (property_next(&old, prefix, &property)) {
        if (!jsonb_find(values, str_from(property.name), &at))
            TRY(call(d, function, role, str_from(property.name), (Str){0}));
    }
    for (uint32_t i = 0; i < jsonb_count(values); i++) {
        TRY(take_string(d, jsonb_at(values, i), &value));
        TRY(call(d, function, role, terminated(d, jsonb_key_at(values, i)), value));
    }
done:
    return st;
}

static Status set_limits(Ddl *d, Str role, Str values)
{
    return replace_properties(d, role, values, PROPERTY_LIMIT, &admin_call_set_resource_limit);
}

static Status set_attributes(Ddl *d, Str role, Str values)
{
    return replace_properties(d, role, values, PROPERTY_ATTRIBUTE, &admin_call_set_user_attribute);
}

static Status read_options(Ddl *d, Str options, AstGrantRole *grant)
{
    if (jsonb_kind(options) != JSON_OBJECT)
        return fail_label(d);
    for (uint32_t i = 0; i < jsonb_count(options); i++) {
        Str key = jsonb_key_at(options, i);
        Str value = jsonb_at(options, i);
        AstSwitch *option = str_is(key, "inherit") ? &grant->inherit : &grant->set;

        if ((!str_is(key, "inherit") && !str_is(key, "set")) || jsonb_kind(value) != JSON_BOOL)
            return fail_label(d);
        *option = jsonb_bool(value) ? AST_ON : AST_OFF;
    }
    return OK;
}

static Status grant_memberships(Ddl *d, Str role, Str others, bool is_member)
{
    Status st = OK;

    if (jsonb_kind(others) != JSON_OBJECT)
        return fail_label(d);
    for (uint32_t i = 0; i < jsonb_count(others); i++) {
        Str other = terminated(d, jsonb_key_at(others, i)), of = is_member ? other : role;
        AstRole member = {.kind = AST_ROLE_NAME, .name = is_member ? role : other};
        AstGrantRole grant = {.grant = true,
                              .roles = {.items = &of, .count = 1},
                              .grantees = {&(AstNode *){&member.node}, 1}};

        TRY(ctx_check_cancel(d->ctx));
        TRY(read_options(d, jsonb_at(others, i), &grant));
        TRY(ddl_grant_role(d, &grant));
    }
done:
    return st;
}

static Status join_roles(Ddl *d, Str role, Str others)
{
    return grant_memberships(d, role, others, true);
}

static Status add_grantees(Ddl *d, Str role, Str others)
{
    return grant_memberships(d, role, others, false);
}

static Status revoke_tokens(Ddl *d, Str role, Str ids)
{
    Status st = OK;
    Str id = {0};

    if (jsonb_kind(ids) != JSON_ARRAY)
        return fail_label(d);
    ddl_permit(d, catalog_role(d->catalog, role)->object.oid);
    for (uint32_t i = 0; i < jsonb_count(ids); i++) {
        TRY(ctx_check_cancel(d->ctx));
        TRY(take_string(d, jsonb_at(ids, i), &id));
        TRY(ddl_revoke_token(d, &catalog_role(d->catalog, role)->object, id));
    }
done:
    return st;
}

static Status apply_label(Ddl *d, Str role, Str label)
{
    /* In this order: a role has members and a tenant's limits only once it is a tenant. */
    static const struct {
        const char *key;
        Status (*apply)(Ddl *d, Str role, Str value);
        bool needs_superuser;
    } parts[] = {{LABEL_TENANT, set_tenant, true},     {LABEL_MEMBERS, add_members, true},
                 {LABEL_LIMITS, set_limits, true},     {LABEL_ATTRIBUTES, set_attributes, false},
                 {LABEL_MEMBER_OF, join_roles, false}, {LABEL_GRANTED_TO, add_grantees, false},
                 {LABEL_REVOKED, revoke_tokens, true}};
    Status st = OK;
    uint32_t known = 0, at;

    if (jsonb_kind(label) != JSON_OBJECT)
        return fail_label(d);
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        if (!jsonb_find(label, str_from(parts[i].key), &at))
            continue;
        if (parts[i].needs_superuser && !ddl_current_role(d)->superuser)
            FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be superuser to set the %s of a role",
                 parts[i].key);
        TRY(parts[i].apply(d, role, jsonb_at(label, at)));
        known++;
    }
    if (known != jsonb_count(label))
        return fail_label(d);
done:
    return st;
}

Status ddl_security_label(Ddl *d, const AstAdminCall *ast)
{
    Status st = OK;
    Str name = ast->args[0], provider = ast->args[1];
    Str text = ast->args[2].ptr ? ast->args[2] : STR(EMPTY_LABEL);
    JsonbBuilder *builder = jsonb_builder_new(d->scope);
    const Role *role;
    StrView label;

    if (provider.ptr && !str_is(provider, LABEL_PROVIDER))
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "security label provider \"%.*s\" is not loaded",
             STR_ARGS(provider));
    if (!ast->on_schema)
        TRY(ddl_find_administered_role(d, name, &role));
    TRY(jsonb_put_text(d->ctx, builder, text));
    TRY(jsonb_take(d->ctx, builder, d->scope, &label));
    TRY(ast->on_schema ? ddl_restore_model(d, name, strview_str(&label))
                       : apply_label(d, terminated(d, name), strview_str(&label)));
done:
    return st;
}
