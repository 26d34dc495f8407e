// SPDX-License-Identifier: Apache-2.0
//
// The view pg_settings, with the settings that the current role may see.
// The session's thread.
#include "features/admin/admin_int.h"

static const char *category(const SettingInfo *info)
{
    if (info->no_effect)
        return "No Effect";
    switch (info->context) {
    case SETTING_CONTEXT_INTERNAL: return "Preset Options";
    case SETTING_CONTEXT_NODE:
    case SETTING_CONTEXT_RELOAD: return "Server";
    case SETTING_CONTEXT_SESSION: break;
    }
    return "Client Connection Defaults";
}

/* The choices of an enum as an array, else NULL. */
static void write_choices(RowWriter *writer, Ctx *ctx, const SettingInfo *info)
{
    Scope *scope = writer_scope(writer);
    ARRAY(Datum) items = {0};
    StrView array;

    if (info->kind != SETTING_ENUM) {
        writer_null(writer);
        return;
    }
    for (const char *at = info->choices; *at; at += *at == '|') {
        size_t length = strcspn(at, "|");
        Datum item = {.type = sql_type(OID_TEXT), .string = strview_make(at, length)};
        array_push(scope, &items, item);
        at += length;
    }
    if (array_make_1d(ctx, scope, sql_type(OID_TEXT), items.data, items.count, &array) == OK)
        writer_text(writer, strview_str(&array));
    else
        writer_null(writer);
}

static void write_limit(RowWriter *writer, const SettingInfo *info, int64_t limit)
{
    int64_t bare;

    setting_bare_unit(info, &bare);
    limit /= bare;
    if (info->kind == SETTING_INT || info->kind == SETTING_REAL)
        writer_c(writer, scope_printf(writer_scope(writer), "%lld", (long long)limit));
    else
        writer_null(writer);
}

/* The columns behind the limits: what the setting was at first, and what RESET gives. */
static void write_setting_end(RowWriter *writer, Str boot, Str reset)
{
    writer_text(writer, boot);
    writer_text(writer, reset);
    writer_null(writer);
    writer_null(writer);
    writer_bool(writer, false);
    writer_end(writer);
}

static void write_setting(Session *session, Ctx *ctx, RowWriter *writer, SettingId id,
                          const Settings *defaults)
{
    static const char *const kinds[] = {"bool", "integer", "real", "string", "enum"};
    static const char *const contexts[] = {"internal", "postmaster", "sighup", "user"};
    Scope *scope = writer_scope(writer);
    const SettingInfo *info = setting_info(id);
    Str value = settings_plain(session_settings(session), scope, id);
    Str reset = settings_plain(session_initial_settings(session), scope, id);
    Str boot = settings_plain(defaults, scope, id);
    const char *unit = setting_bare_unit(info, &(int64_t){0});

    writer_c(writer, info->name);
    writer_text(writer, unit ? value : str_from(session_setting_value(session, scope, id)));
    if (unit)
        writer_c(writer, unit);
    else
        writer_null(writer);
    writer_c(writer, category(info));
    writer_c(writer, info->help);
    writer_null(writer);
    writer_c(writer, info->privileged ? "superuser" : contexts[info->context]);
    writer_c(writer, kinds[info->kind]);
    writer_c(writer, !str_equal(value, reset)  ? "session"
                     : !str_equal(reset, boot) ? "configuration file"
                                               : "default");
    write_limit(writer, info, info->low);
    write_limit(writer, info, info->high);
    write_choices(writer, ctx, info);
    write_setting_end(writer, boot, reset);
}

/* Without the users' own, as in PostgreSQL. */
Status admin_write_settings(Session *session, Ctx *ctx, RowWriter *writer)
{
    Settings *defaults = settings_new();

    for (int id = 0; id < SETTINGS_COUNT; id++) {
        if (session_may_show(session, (SettingId)id))
            write_setting(session, ctx, writer, (SettingId)id, defaults);
    }
    settings_free(defaults);
    return OK;
}
