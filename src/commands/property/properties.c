// SPDX-License-Identifier: Apache-2.0
//
// Validates and stores view options, persistence and default settings.
// See properties.h.
#include "commands/property/properties.h"

#include "base/settings.h"
#include "catalog/external/external.h"
#include "commands/acl/privilege.h"
#include "os/clock.h"
#include "sql/set_form.h"
#include "types/timezone.h"
#include <stdlib.h>

Status ddl_view_options(Ddl *d, const AstList *options, bool reset, View *view)
{
    Status st = OK;

    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        Str text = STR("true");
        Datum value = {0};
        bool valid = true;
        if (option->value)
            TRY(ast_option_string(d->ctx, d->scope, option, &text));
        if (str_is(option->name, "check_option")) {
            view->check_option = str_equal_nocase(text, STR("local"))      ? VIEW_CHECK_LOCAL
                                 : str_equal_nocase(text, STR("cascaded")) ? VIEW_CHECK_CASCADED
                                                                           : VIEW_CHECK_NONE;
            valid = reset || view->check_option != VIEW_CHECK_NONE;
            text = str_from(view->check_option == VIEW_CHECK_LOCAL ? "local"
                            : valid                                ? "cascaded"
                                                                   : str_to_c(d->scope, text));
        } else if (str_is(option->name, "security_barrier") ||
                   str_is(option->name, "security_invoker")) {
            valid = type_input(d->ctx, d->scope, sql_type(OID_BOOL), text, NULL, &value) == OK;
            error_clear(d->ctx);
            property_set(d->scope, &view->object, PROPERTY_OPTION,
                         (Property){option->name.ptr, reset           ? NULL
                                                      : value.boolean ? "true"
                                                                      : "false"});
        } else if (!reset) {
            FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%.*s\"",
                 STR_ARGS(option->name));
        }
        if (!valid)
            FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "invalid value for option \"%.*s\": %.*s",
                 STR_ARGS(option->name), STR_ARGS(text));
        property_set(d->scope, &view->object, PROPERTY_WRITTEN, (Property){option->name.ptr, NULL});
        if (!reset)
            property_set(d->scope, &view->object, PROPERTY_WRITTEN,
                         (Property){option->name.ptr, str_to_c(d->scope, text)});
    }
done:
    return st;
}

void ddl_set_persistence(Ddl *d, AstPersistence persistence, Object *object)
{
    property_set(d->scope, object, "",
                 (Property){PROPERTY_UNLOGGED, persistence == AST_UNLOGGED ? "true" : NULL});
}

bool ddl_alters_property(const Object *object, const AstAlterCommand *command)
{
    if (object->kind == OBJECT_VIEW)
        return !is_foreign_table(object) &&
               (command->kind == AST_ALTER_SET_OPTIONS || command->kind == AST_ALTER_RESET_OPTIONS);
    return (object->kind == OBJECT_TABLE || object->kind == OBJECT_SEQUENCE) &&
           (command->kind == AST_ALTER_SET_LOGGED || command->kind == AST_ALTER_SET_UNLOGGED);
}

Status ddl_alter_property(Ddl *d, const Object *object, const AstAlterCommand *command)
{
    Object head = *object;

    if (object->kind != OBJECT_VIEW) {
        ddl_set_persistence(
            d, command->kind == AST_ALTER_SET_UNLOGGED ? AST_UNLOGGED : AST_PERMANENT, &head);
        return ddl_put_head(d, object, &head);
    }
    View view = *(const View *)object;
    Status st =
        ddl_view_options(d, &command->options, command->kind == AST_ALTER_RESET_OPTIONS, &view);
    return st == OK ? catalog_put(d->ctx, d->catalog, &view.object) : st;
}

static bool may_set(Ddl *d, SettingId id)
{
    return ddl_current_role(d)->superuser ||
           (id != SETTINGS_COUNT && !setting_info(id)->privileged);
}

static Status read_setting(Ddl *d, const AstSet *set, Property *out)
{
    Status st = OK;
    const SessionInfo *session = d->bind->session;
    SettingId id = setting_find(set->name);
    bool is_custom = id == SETTINGS_COUNT, found;
    Settings *trial = settings_new();
    Str value = {0};

    *out = (Property){.name = is_custom ? set->name.ptr : setting_info(id)->name};
    if (is_custom && !strchr(out->name, '.'))
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%s\"", out->name);
    if (!is_custom && setting_info(id)->context != SETTING_CONTEXT_SESSION)
        FAIL(d->ctx, E_CANT_CHANGE_RUNTIME_PARAM, "parameter \"%s\" cannot be set for a session",
             out->name);
    if (!may_set(d, id))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to set parameter \"%s\"",
             out->name);
    if (set->kind == AST_SET_CURRENT)
        TRY(session->hooks->setting_get(session->session, d->ctx, d->scope, set->name, false,
                                        &value, &found));
    else if (set->kind == AST_SET_VALUE)
        TRY(ast_set_text(d->ctx, d->scope, set, set_form_of(id), &value));
    else
        goto done;
    out->value = str_to_c(d->scope, value);
    if (!is_custom)
        TRY(settings_set(d->ctx, trial, id, value));
    if (id == SETTING_TIMEZONE && timezone_find(value) == NULL)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "invalid value for parameter \"TimeZone\": \"%s\"",
             out->value);
    const Role *role = id == SETTING_ROLE || id == SETTING_SESSION_AUTHORIZATION
                           ? catalog_role(d->catalog, value)
                           : NULL;
    if (role)
        TRY(ddl_check_member(d, role));
done:
    settings_free(trial);
    return st;
}

/* A token's id begins with its expiry in Unix time. It is kept a day longer, for slow clocks. */
Status ddl_revoke_token(Ddl *d, const Object *role, Str id)
{
    Status st = OK;
    int64_t forgotten_s = clock_wall_us() / 1000000 - 86400;
    Object head = *role;
    Property old;
    const char *name = str_to_c(d->scope, id);

    if (id.len == 0 || id.len > NAME_BYTES_MAX || strspn(name, "0123456789abcdef-") != id.len)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "a token's id is the part before its first dot");
    for (Str rest = role->properties; property_next(&rest, PROPERTY_REVOKED, &old);) {
        if (strtoll(old.name, NULL, 10) < forgotten_s)
            property_set(d->scope, &head, PROPERTY_REVOKED, (Property){.name = old.name});
    }
    property_set(d->scope, &head, PROPERTY_REVOKED, (Property){name, "true"});
    TRY(ddl_put_head(d, role, &head));
done:
    return st;
}

Status ddl_alter_defaults(Ddl *d, const AstRole *role, Str database, const AstSet *set)
{
    Status st = OK;
    const Object *object =
        database.ptr ? (const Object *)catalog_database(d->catalog, database) : NULL;
    const char *prefix = scope_printf(d->scope, PROPERTY_SETTING, role && object ? object->oid : 0);
    Property setting;

    if (database.ptr && object == NULL)
        FAIL(d->ctx, E_INVALID_CATALOG_NAME, "database \"%.*s\" does not exist",
             STR_ARGS(database));
    if (role == NULL && object == NULL) {
        if (!ddl_current_role(d)->superuser)
            FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be superuser to alter settings globally");
        object = catalog_by_oid(d->catalog, GLOBAL_SETTINGS_HOLDER);
    }
    if (set->kind >= AST_SET_TRANSACTION && set->kind <= AST_SET_SNAPSHOT)
        return ddl_unsupported(d, -1, "this form of a default setting is", NULL);
    if (role) {
        TRY(ddl_find_role(d, role, (const Role **)&object));
        TRY(ddl_check_shared_role(d, (const Role *)object));
    }
    if (object->oid != d->bind->role)
        TRY(role ? ddl_check_role_admin(d, (const Role *)object, "alter")
                 : ddl_check_owner(d, object));
    ddl_permit(d, object->oid);
    if (role && set->values.count && str_is(set->name, "dbaspot.revoke_token")) {
        Str id;
        TRY(ast_set_text(d->ctx, d->scope, set, AST_SET_SCALAR, &id));
        return ddl_revoke_token(d, object, id);
    }
    Object head = *object;
    if (set->kind != AST_SET_RESET_ALL) {
        TRY(read_setting(d, set, &setting));
        property_set(d->scope, &head, prefix, setting);
    }
    for (Str rest = object->properties;
         set->kind == AST_SET_RESET_ALL && property_next(&rest, prefix, &setting);) {
        if (may_set(d, setting_find(str_from(setting.name))))
            property_set(d->scope, &head, prefix, (Property){.name = setting.name});
    }
    TRY(ddl_put_head(d, object, &head));

done:
    return st;
}
