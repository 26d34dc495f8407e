// SPDX-License-Identifier: Apache-2.0
//
// What a server asks about roles before there is a session. Each call looks at the newest committed
// catalog. Any thread.
#include "server/login/login.h"

#include "catalog/acl.h"
#include "catalog/property/property.h"
#include "os/clock.h"
#include "session/node_state.h"

void node_find_login(Node *node, Scope *scope, Str user, Login *out)
{
    Scope *work = scope_open(scope, "login");
    const Role *role = catalog_role(catalog_open(node->catalogs, work, 0, NULL), user);

    *out = (Login){.exists = role != NULL};
    if (role) {
        out->password = str_copy(scope, role->password);
        out->expired = role->expires && role->valid_until < clock_wall_us() - EPOCH_2000_US;
    }
    scope_close(work);
}

bool node_is_member(Node *node, Str user, Str role)
{
    Scope *work = scope_open(NULL, "login");
    const Catalog *catalog = catalog_open(node->catalogs, work, 0, NULL);
    const Role *member = catalog_role(catalog, user);
    const Role *of = catalog_role(catalog, role);
    bool is = member && of && acl_belongs_to(catalog, member->object.oid, of->object.oid);

    scope_close(work);
    return is;
}

static bool note_password(void *arg, const Object *object)
{
    const Role *role = (const Role *)object;

    *(bool *)arg = role->superuser && role->login && role->password.len;
    return !*(bool *)arg;
}

bool node_requires_passwords(Node *node)
{
    Scope *work = scope_open(NULL, "login");
    const Catalog *catalog = catalog_open(node->catalogs, work, 0, NULL);
    uint64_t version = catalog_version(catalog);

    mutex_lock(&node->settings_mutex); /* each connection asks: it looks once a version */
    bool known = node->passwords_looked && node->passwords_version == version;
    bool found = node->has_password;
    mutex_unlock(&node->settings_mutex);
    if (!known) {
        found = property_is_true(catalog_by_oid(catalog, GLOBAL_SETTINGS_HOLDER),
                                 PROPERTY_PASSWORDS_REQUIRED);
        if (!found)
            catalog_each(catalog, OBJECT_ROLE, note_password, &found);
        mutex_lock(&node->settings_mutex);
        node->passwords_looked = true;
        node->passwords_version = version;
        node->has_password = found;
        mutex_unlock(&node->settings_mutex);
    }
    scope_close(work);
    return found;
}

Str node_stored_rules(Node *node, Scope *scope)
{
    Scope *work = scope_open(NULL, "login");
    const Catalog *catalog = catalog_open(node->catalogs, work, 0, NULL);
    const char *text = property_get(catalog_by_oid(catalog, GLOBAL_SETTINGS_HOLDER),
                                    PROPERTY_AUTHENTICATION_RULES);
    Str rules = text ? str_from(scope_strdup(scope, text)) : (Str){0};

    scope_close(work);
    return rules;
}
