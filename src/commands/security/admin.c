// SPDX-License-Identifier: Apache-2.0
//
// The catalog changes behind dbaspot.set_user_attribute() and the functions that manage tenants and
// resource groups. Each stores properties of a role.
#include "commands/security/security_ddl.h"

#include "catalog/predefined_roles.h"
#include "catalog/security/tenant.h"
#include "catalog/table_layout.h"
#include "commands/acl/privilege.h"
#include "commands/model/model_ddl.h"
#include "commands/security/admin_call.h"
#include "commands/table/sharding.h"
#include "storage/format.h"

#include <ctype.h>
#include <stdlib.h>

#define ATTRIBUTE_BYTES_MAX 4096
#define ATTRIBUTES_MAX      256

typedef enum LimitKind { LIMIT_COUNT, LIMIT_BYTES, LIMIT_REGIONS } LimitKind;

static const struct {
    const char *name;
    LimitKind kind;
    bool of_groups;
} limits[] = {
#define TENANT_LIMIT(id, name, kind, of_groups) [id] = {name, kind, of_groups},
#include "catalog/security/tenant_limits.def"
#undef TENANT_LIMIT
};

static Status find_role(Ddl *d, Str name, const Role **out)
{
    return ddl_find_role(d, &(AstRole){.kind = AST_ROLE_NAME, .name = name}, out);
}

static Status find_tenant(Ddl *d, Str name, const Role **out)
{
    *out = catalog_role(d->catalog, name);
    if (*out && role_tenant(&(*out)->object) == (*out)->object.oid)
        return OK;
    error_raise(d->ctx, E_UNDEFINED_OBJECT, "tenant \"%.*s\" does not exist", STR_ARGS(name));
    return E_UNDEFINED_OBJECT;
}

static Status put_property(Ddl *d, const Role *role, const char *prefix, Property property)
{
    Object head = role->object;

    property_set(d->scope, &head, prefix, property);
    ddl_permit(d, head.oid);
    return ddl_put_head(d, &role->object, &head);
}

// --- attributes ---------------------------------------------------------------------------------

Status ddl_find_administered_role(Ddl *d, Str name, const Role **out)
{
    Status st = OK;

    TRY(find_role(d, name, out));
    Oid tenant = role_tenant(&(*out)->object);
    if (!ddl_current_role(d)->superuser &&
        !(tenant && acl_has_role(d->catalog, d->bind->role, tenant)))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE,
             "must be superuser or the role's tenant to set its attributes");
done:
    return st;
}

static Status set_user_attribute(Ddl *d, const AstAdminCall *ast)
{
    const Str *args = ast->args;
    Status st = OK;
    const Role *role;
    uint32_t others = 0;
    Property other;

    TRY(ddl_find_administered_role(d, args[0], &role));
    if (args[1].len == 0 || args[1].len > NAME_BYTES_MAX || args[2].len > ATTRIBUTE_BYTES_MAX)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE,
             "an attribute has a name of 1 to %d bytes and a value of at most %d", NAME_BYTES_MAX,
             ATTRIBUTE_BYTES_MAX);
    for (Str rest = role->object.properties; property_next(&rest, PROPERTY_ATTRIBUTE, &other);)
        others += !str_is(args[1], other.name);
    if (args[2].ptr && others >= ATTRIBUTES_MAX)
        FAIL(d->ctx, E_PROGRAM_LIMIT_EXCEEDED, "a role has at most %d attributes", ATTRIBUTES_MAX);
    TRY(put_property(d, role, PROPERTY_ATTRIBUTE, (Property){args[1].ptr, args[2].ptr}));
done:
    return st;
}

// --- tenants ------------------------------------------------------------------------------------

static Status check_tenant_name(Ddl *d, Str name)
{
    /* Without underscores, no tenant's prefix is the start of another's. */
    if (name.len == 0 || name.len > NAME_BYTES_MAX / 2 || !islower((unsigned char)name.ptr[0]) ||
        strspn(name.ptr, "abcdefghijklmnopqrstuvwxyz0123456789") != name.len ||
        str_is(name, "pg") || str_is(name, "public") || str_is(name, "none")) {
        error_raise(d->ctx, E_INVALID_NAME, "invalid tenant name \"%s\"", name.ptr);
        error_hint(d->ctx, "Use up to %d lower-case letters and digits.", NAME_BYTES_MAX / 2);
        return E_INVALID_NAME;
    }
    return OK;
}

Status ddl_make_tenant(Ddl *d, Str name)
{
    Status st = OK;
    const Role *role;

    if (!ddl_current_role(d)->superuser)
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be superuser to create a tenant");
    TRY(check_tenant_name(d, name));
    TRY(find_role(d, name, &role));
    Object head = role->object;
    tenant_enrol(d->scope, &head, head.oid);
    TRY(ddl_put_head(d, &role->object, &head));
done:
    return st;
}

static Status create_tenant(Ddl *d, const AstAdminCall *ast)
{
    const Str *args = ast->args;
    Status st = OK;
    Str name = args[0];
    Role role = {.inherit = true, .create_db = true, .create_role = true, .connection_limit = -1};

    TRY(check_tenant_name(d, name));
    if (catalog_role(d->catalog, name))
        FAIL(d->ctx, E_DUPLICATE_OBJECT, "role \"%s\" already exists", name.ptr);
    role.object = ddl_new_object(d, OBJECT_ROLE, 0, name);
    role.object.database = 0;
    tenant_enrol(d->scope, &role.object, role.object.oid);
    TRY(catalog_put(d->ctx, d->catalog, &role.object));
done:
    return st;
}

static Status parse_number(Ddl *d, TenantLimit limit, Str text, const char **out)
{
    static const char *const units[] = {"", "kB", "MB", "GB", "TB"};
    bool is_size = limits[limit].kind == LIMIT_BYTES;
    char *end;
    long long number = strtoll(text.ptr, &end, 10);

    for (size_t i = 0; end != text.ptr && i < (is_size ? ARRAY_COUNT(units) : 1); i++) {
        if (str_equal_nocase(str_trim(str_from(end)), str_from(units[i])) && number > 0 &&
            number <= (is_size ? INT64_MAX / 4 >> 10 * i : 1000000)) {
            *out = scope_printf(d->scope, "%lld", number << 10 * i);
            return OK;
        }
    }
    error_raise(d->ctx, E_INVALID_PARAMETER_VALUE, "invalid value for limit \"%s\": \"%s\"",
                limits[limit].name, text.ptr);
    error_hint(d->ctx, is_size ? "Give a size such as 512MB, or NULL for no limit."
                               : "Give a number from 1 to 1000000, or NULL for the default.");
    return E_INVALID_PARAMETER_VALUE;
}

static Status parse_regions(Ddl *d, Str text, const char **out)
{
    Status st = OK;
    AstOption option = {.name = STR("regions")};

    TRY(sharding_stored_value(d, NULL, &option, &text));
    TRY(table_layout_set(d->ctx, &(TableLayout){0}, option.name, text));
    *out = str_to_c(d->scope, text);
done:
    return st;
}

/* A node of release 0.2.0 would ignore such a limit, and could not restore its own dump of it. */
static Status check_finalized(Ddl *d, bool is_tenant, TenantLimit limit)
{
    if (storage_has_current_format(catalog_storage(d->catalog)) ||
        (is_tenant && limit != TENANT_STATEMENTS && limit != TENANT_TEMP_FILES))
        return OK;
    error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                "limit \"%s\" of a %s cannot be set during an upgrade", limits[limit].name,
                is_tenant ? "tenant" : "resource group");
    error_hint(d->ctx, "Finalize the upgrade.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

/* Of a tenant, or else of a role that thereby is a resource group. */
static Status set_limit(Ddl *d, const Role *role, const Str *args)
{
    Status st = OK;
    const char *value = NULL;
    Oid oid = role->object.oid;
    bool is_tenant = role_tenant(&role->object) == oid;
    TenantLimit limit = 0;

    while (limit < TENANT_LIMITS_COUNT && !str_is(args[1], limits[limit].name))
        limit++;
    if (limit == TENANT_LIMITS_COUNT || !(is_tenant || limits[limit].of_groups)) {
        st = error_raise(d->ctx, E_UNDEFINED_OBJECT, "unrecognized limit \"%s\"", args[1].ptr);
        error_hint(d->ctx, "The limits are the columns of dbaspot.%s.",
                   is_tenant ? "tenants" : "resource_groups");
        goto done;
    }
    if (args[2].ptr)
        TRY(limits[limit].kind == LIMIT_REGIONS ? parse_regions(d, args[2], &value)
                                                : parse_number(d, limit, args[2], &value));
    if (value)
        TRY(check_finalized(d, is_tenant, limit));
    TRY(put_property(d, role, PROPERTY_LIMIT, (Property){limits[limit].name, value}));
    if (limit == TENANT_REGIONS && value) {
        TRY(ddl_check_tenant_residency(d, oid));
        TRY(d->bind->session->hooks->check_standbys(d->bind->session->session, d->ctx));
    }
done:
    return st;
}

static Status set_tenant_limit(Ddl *d, const AstAdminCall *ast)
{
    const Role *tenant;
    Status st = find_tenant(d, ast->args[0], &tenant);

    return st == OK ? set_limit(d, tenant, ast->args) : st;
}

static Status set_resource_limit(Ddl *d, const AstAdminCall *ast)
{
    Status st = OK;
    const Role *role;

    TRY(find_role(d, ast->args[0], &role));
    if (predefined_role_by_oid(role->object.oid))
        FAIL(d->ctx, E_RESERVED_NAME, "role name \"%s\" is reserved", ast->args[0].ptr);
    TRY(set_limit(d, role, ast->args));
done:
    return st;
}

/* Moves a role, and with it the databases that it owns. */
static Status set_role_tenant(Ddl *d, const AstAdminCall *ast)
{
    const Str *args = ast->args;
    Status st = OK;
    const Role *role, *tenant = NULL;

    TRY(find_role(d, args[0], &role));
    if (args[1].ptr)
        TRY(find_tenant(d, args[1], &tenant));
    if (role_tenant(&role->object) == role->object.oid)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "\"%s\" is itself a tenant", args[0].ptr);
    Oid oid = tenant ? tenant->object.oid : 0;
    Object head = role->object;
    tenant_enrol(d->scope, &head, oid);
    TRY(ddl_put_head(d, &role->object, &head));
    if (oid)
        TRY(ddl_check_tenant_residency(d, oid));
done:
    return st;
}

const AdminCall admin_call_set_user_attribute = {.run = set_user_attribute, .required = 2};
const AdminCall admin_call_create_tenant = {.run = create_tenant, .required = 1};
const AdminCall admin_call_set_tenant_limit = {.run = set_tenant_limit, .required = 2};
const AdminCall admin_call_set_resource_limit = {.run = set_resource_limit, .required = 2};
const AdminCall admin_call_set_role_tenant = {.run = set_role_tenant, .required = 1};

Status ddl_admin_call(Ddl *d, const AstAdminCall *ast)
{
    if (ast->call == NULL)
        return ddl_security_label(d, ast);
    for (uint32_t i = 0; i < ast->call->required; i++) {
        if (ast->args[i].ptr == NULL)
            return error_raise(d->ctx, E_NULL_VALUE_NOT_ALLOWED,
                               "argument %u of %s must not be null", i + 1, ast->function);
    }
    return ast->call->run(d, ast);
}
