// SPDX-License-Identifier: Apache-2.0
//
// See session_report.h. Values are compared with those last sent, so that a report also follows
// a rollback, the end of SET LOCAL and RESET ALL.
#include "session/session_report.h"

#include "catalog/acl.h"
#include "session/session_int.h"

bool session_may_show(const Session *session, SettingId id)
{
    return !setting_info(id)->secret ||
           acl_has_role(session->catalog, session->role, ROLE_READ_ALL_SETTINGS);
}

Status session_check_show(const Session *session, Ctx *ctx, Str name)
{
    SettingId id = setting_find(name);

    if (id == SETTINGS_COUNT || session_may_show(session, id))
        return OK;
    return error_raise(
        ctx, E_INSUFFICIENT_PRIVILEGE,
        "must be superuser or have privileges of pg_read_all_settings to examine \"%s\"",
        setting_info(id)->name);
}

void session_report_settings(Session *session)
{
    const SessionSink *sink = &session->options.sink;
    SettingReports *reports = &session->reports;

    if (!reports->stale || sink->parameter == NULL)
        return;
    Scope *scope = scope_open(session->scope, "setting reports");
    const char *before = reports->sent.len ? str_copy(scope, strbuf_str(&reports->sent)).ptr : NULL;
    strbuf_clear(&reports->sent);
    for (SettingId id = 0; id < SETTINGS_COUNT; id++) {
        const SettingInfo *info = setting_info(id);
        if (!info->reported)
            continue;
        const char *value = session_setting_value(session, scope, id);
        if (before == NULL || strcmp(before, value) != 0)
            sink->parameter(sink->arg, info->name, value);
        if (before)
            before += strlen(before) + 1;
        strbuf_append(&reports->sent, value, strlen(value) + 1);
    }
    reports->stale = false;
    scope_close(scope);
}
