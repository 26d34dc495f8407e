// SPDX-License-Identifier: Apache-2.0
//
// The authentication rules and the demand for passwords are properties of the object that holds the
// global settings. server/login/ reads them. See authentication.h.
#include "commands/security/authentication.h"

#include "catalog/property/property.h"
#include "commands/acl/privilege.h"
#include "commands/security/admin_call.h"

static Status put_global_property(Ddl *d, Property property)
{
    const Object *holder = catalog_by_oid(d->catalog, GLOBAL_SETTINGS_HOLDER);
    Object head = *holder;

    property_set(d->scope, &head, "", property);
    ddl_permit(d, head.oid);
    return ddl_put_head(d, holder, &head);
}

static bool is_superuser_with_password(const Role *role)
{
    return role && role->superuser && role->login && role->password.len;
}

Status ddl_keep_passwords_required(Ddl *d, const Role *before, const Role *after)
{
    if (!is_superuser_with_password(before) || is_superuser_with_password(after) ||
        property_is_true(catalog_by_oid(d->catalog, GLOBAL_SETTINGS_HOLDER),
                         PROPERTY_PASSWORDS_REQUIRED))
        return OK;
    return put_global_property(d, (Property){PROPERTY_PASSWORDS_REQUIRED, "true"});
}

static Status set_authentication_rules(Ddl *d, const AstAdminCall *ast)
{
    return put_global_property(d, (Property){PROPERTY_AUTHENTICATION_RULES, ast->args[0].ptr});
}

const AdminCall admin_call_set_authentication_rules = {.run = set_authentication_rules};
