// SPDX-License-Identifier: Apache-2.0
//
// Applies the settings of ALTER DATABASE ... SET and ALTER ROLE ... SET when a session opens. The
// client's startup parameters override them.
#include "catalog/property/property.h"
#include "session/session_int.h"

/* A value that has become invalid is skipped, or the role could not connect to correct it. */
static bool apply(Session *session, const Object *object, const char *prefix)
{
    Property setting = {0};
    Ctx ctx;

    ctx_init(&ctx);
    for (Str rest = object ? object->properties : STR("");
         property_next(&rest, prefix, &setting);) {
        Str name = str_from(setting.name), value = str_from(setting.value);
        SettingId id = setting_find(name);
        bool by_superuser = id != SETTINGS_COUNT && setting_info(id)->privileged;
        if ((by_superuser ? settings_set(&ctx, session->settings, id, value)
                          : session_parameter(&ctx, session, name, value)) != OK)
            error_clear(&ctx);
    }
    ctx_free(&ctx);
    return setting.name != NULL;
}

void session_apply_defaults(Session *session)
{
    Scope *scope = scope_open(session->scope, "default settings");
    const Catalog *catalog = catalog_open(session->node->catalogs, scope, 0, NULL);
    const Object *role = catalog_by_oid(catalog, session->login_role);
    const char *general = scope_printf(scope, PROPERTY_SETTING, 0);
    bool any = apply(session, catalog_by_oid(catalog, GLOBAL_SETTINGS_HOLDER), general);

    any |= apply(session, catalog_by_oid(catalog, session->database), general);
    any |= apply(session, role, general);
    any |= apply(session, role, scope_printf(scope, PROPERTY_SETTING, session->database));
    if (any) {
        session_apply_settings(session);
        session_keep_parameters(session);
    }
    scope_close(scope);
}
