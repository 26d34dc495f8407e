// SPDX-License-Identifier: Apache-2.0
//
// The search path is always recorded, and other settings where they differ from the built-in value.
// See hold_settings.h.
#include "commands/retention/hold_settings.h"

#include "catalog/acl.h"
#include "commands/retention/hold_code.h"
#include "sql/deparse.h"
#include "sql/ident.h"

/* The settings that change the value of an expression. */
static const SettingId ids[] = {SETTING_SEARCH_PATH,
                                SETTING_TIMEZONE,
                                SETTING_DATESTYLE,
                                SETTING_INTERVALSTYLE,
                                SETTING_BYTEA_OUTPUT,
                                SETTING_EXTRA_FLOAT_DIGITS,
                                SETTING_DEFAULT_TEXT_SEARCH_CONFIG,
                                SETTING_TRGM_SIMILARITY,
                                SETTING_TRGM_STRICT_WORD_SIMILARITY,
                                SETTING_TRGM_WORD_SIMILARITY};
static_assert(ARRAY_COUNT(ids) == HOLD_SETTINGS_COUNT, "one value for each");

/* Absent if there is none. The first argument is the hold's note. */
static Str recorded(const Trigger *hold, SettingId id)
{
    Str name = str_from(setting_info(id)->name);

    for (uint32_t i = 1; i < hold->args_count; i++) {
        Str arg = hold->args[i];
        if (arg.len > name.len && arg.ptr[name.len] == '=' &&
            str_equal(str_make(arg.ptr, name.len), name))
            return str_make(arg.ptr + name.len + 1, arg.len - name.len - 1);
    }
    return (Str){0};
}

static void append_schema(StrBuf *path, const Catalog *catalog, Oid oid)
{
    const Object *schema = catalog_by_oid(catalog, oid);

    if (!schema || oid == catalog_temp_schema(catalog) ||
        (oid == OID_SCHEMA_PG_CATALOG && path->len == 0))
        return;
    sql_quote_identifier(path, schema->name);
    strbuf_append_c(path, ", ");
}

/* Temporary objects come last, so that they hide nothing. A hold without schemas of its own, as
   from a dump of an earlier release, gets those of its routines, and public. */
static Str path_of(Scope *scope, const BindEnv *env, const Trigger *hold, uint32_t schemas_count)
{
    StrBuf *path = scope_new(scope, StrBuf);

    strbuf_init_in(path, scope);
    for (uint32_t i = 0; i < schemas_count; i++)
        append_schema(path, env->catalog, env->search_path[i]);
    if (path->len == 0) {
        for (uint32_t i = 0; i < hold->head.depends_count; i++) {
            const Object *object = catalog_by_oid(env->catalog, hold->head.depends[i].oid);
            if (object && object->kind == OBJECT_ROUTINE)
                append_schema(path, env->catalog, object->schema);
        }
        strbuf_append_c(path, "public, ");
    }
    strbuf_append_c(path, "pg_temp");
    return strbuf_str(path);
}

Status hold_record_settings(Ddl *d, Trigger *hold)
{
    Status st = OK;
    const SessionInfo *session = d->bind->session;
    Str *args = scope_new_array(d->scope, Str, hold->args_count + 1 + HOLD_SETTINGS_COUNT);
    uint32_t count = MAX(hold->args_count, 1);
    bool is_found;

    if (recorded(hold, SETTING_SEARCH_PATH).ptr)
        return OK;
    for (uint32_t i = 0; i < count; i++)
        args[i] = i < hold->args_count ? hold->args[i] : STR("");
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        const SettingInfo *info = setting_info(ids[i]);
        Str value;

        if (ids[i] == SETTING_SEARCH_PATH)
            value = path_of(d->scope, d->bind, hold, d->bind->search_path_count);
        else
            TRY(session->hooks->setting_get(session->session, d->ctx, d->scope,
                                            str_from(info->name), false, &value, &is_found));
        if (!str_is(value, info->initial))
            args[count++] =
                str_from(scope_printf(d->scope, "%s=%.*s", info->name, STR_ARGS(value)));
    }
    hold->args = args;
    hold->args_count = count;
done:
    return st;
}

HoldSettings hold_settings(Scope *scope, const BindEnv *env, const Trigger *hold)
{
    HoldSettings out = {.is_recorded = recorded(hold, SETTING_SEARCH_PATH).ptr != NULL, .ids = ids};

    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        Str value = recorded(hold, ids[i]);

        if (out.is_recorded)
            out.values[i] = value.ptr ? value : str_from(setting_info(ids[i])->initial);
        else if (ids[i] == SETTING_SEARCH_PATH)
            out.values[i] = path_of(scope, env, hold, 0);
        else
            out.values[i] = str_copy(scope, settings_show(env->server_settings, scope, ids[i]));
    }
    return out;
}

/* The search passes over such a schema, and might find other objects behind it. */
Status hold_check_search_path(Ctx *ctx, Scope *scope, BindEnv *env, const Trigger *hold)
{
    Status st = OK;
    Ddl d = {.ctx = ctx, .scope = scope, .catalog = (Catalog *)env->catalog, .bind = env};
    Str name;

    for (Str rest = recorded(hold, SETTING_SEARCH_PATH); ident_next(scope, &rest, &name);) {
        const Schema *schema = catalog_schema(env->catalog, name);
        if (schema && !(acl_privileges(env->catalog, env->role, &schema->object) & ACL_USAGE) &&
            hold_may_name(&d, hold, &schema->object))
            FAIL(ctx, E_INSUFFICIENT_PRIVILEGE,
                 "permission denied for schema %s, which legal hold \"%s\" uses",
                 schema->object.name.ptr, hold->head.object.name.ptr);
    }
done:
    return st;
}
