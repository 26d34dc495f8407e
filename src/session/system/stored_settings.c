// SPDX-License-Identifier: Apache-2.0
//
// The file has one line "name = value" for each setting, and the value is the rest of the line.
// A change replaces the file as a whole. See stored_settings.h.
#include "session/system/stored_settings.h"

#include "catalog/acl.h"
#include "os/file.h"
#include "session/session_int.h"
#include "sql/set_form.h"

#define FILE_NAME "dbaspot.auto.conf"
#define HEADING   "# ALTER SYSTEM writes this file.\n"
#define SEPARATOR " = "

static Mutex file_mutex = MUTEX_INIT;

static const char *path_of(Scope *scope, const Settings *settings)
{
    return scope_printf(scope, "%s/" FILE_NAME,
                        settings_string(settings, SETTING_DATA_DIRECTORY).ptr);
}

/* Fills in `values`, which has one element for each setting. Those without a value stay NULL. */
static Status read_values(Ctx *ctx, Scope *scope, const char *path, const char **values)
{
    Status st = OK;
    Str text = STR("");
    bool exists;

    TRY(files_exists(ctx, files_os(), path, &exists));
    if (exists)
        TRY(files_read_all(ctx, scope, files_os(), path, &text));
    for (const char *rest = str_to_c(scope, text); *rest;) {
        const char *line = scope_strndup(scope, rest, strcspn(rest, "\n"));
        const char *separator = strstr(line, SEPARATOR);

        rest += strlen(line);
        rest += *rest == '\n';
        if (*line == '\0' || *line == '#')
            continue;
        SettingId id =
            separator ? setting_find(str_make(line, (size_t)(separator - line))) : SETTINGS_COUNT;

        if (id == SETTINGS_COUNT)
            FAIL(ctx, E_CONFIG_FILE, "\"%s\" in the file \"%s\" names no setting", line, path);
        values[id] = separator + strlen(SEPARATOR);
    }
done:
    return st;
}

/* Paths, addresses, keys and the server's protection stay with whoever runs the server. */
static bool can_be_stored(SettingId id)
{
    static const char *const reserved[] = {
        "audit",    "auth",      "behind_gateway",     "cluster", "commit_to",
        "http_tls", "node_role", "object_store_force", "replica", "ssl"};
    const SettingInfo *info = setting_info(id);

    if (info->context == SETTING_CONTEXT_SESSION)
        return id != SETTING_ROLE && id != SETTING_SESSION_AUTHORIZATION &&
               id != SETTING_READ_TIMESTAMP && id != SETTING_TRANSACTION_ISOLATION &&
               id != SETTING_TRANSACTION_READ_ONLY && id != SETTING_TRANSACTION_DEFERRABLE;
    for (size_t i = 0; i < ARRAY_COUNT(reserved); i++) {
        if (strncmp(info->name, reserved[i], strlen(reserved[i])) == 0)
            return false;
    }
    return info->context != SETTING_CONTEXT_INTERNAL && info->kind != SETTING_STRING;
}

Status stored_settings_load(Ctx *ctx, Settings *settings)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "stored settings");
    const char **values = scope_new_array(scope, const char *, SETTINGS_COUNT);
    const char *path = path_of(scope, settings);

    TRY(read_values(ctx, scope, path, values));
    for (SettingId id = 0; st == OK && id < SETTINGS_COUNT; id++) {
        if (values[id] && can_be_stored(id))
            st = settings_set(ctx, settings, id, str_from(values[id]));
        else if (values[id])
            st = error_raise(ctx, E_CONFIG_FILE, "parameter \"%s\" cannot be stored",
                             setting_info(id)->name);
    }
    if (st != OK)
        error_detail(ctx, "File \"%s\".", path);
done:
    scope_close(scope);
    return st;
}

/* REQUIRES(file_mutex). A NULL value removes the setting, and SETTINGS_COUNT removes all. */
static Status store_locked(Ctx *ctx, Scope *scope, const char *path, SettingId changed,
                           const char *value)
{
    Status st = OK;
    const char **values = scope_new_array(scope, const char *, SETTINGS_COUNT);
    StrBuf text = {0};

    if (changed != SETTINGS_COUNT) {
        TRY(read_values(ctx, scope, path, values));
        values[changed] = value;
    }
    strbuf_append_c(&text, HEADING);
    for (SettingId id = 0; id < SETTINGS_COUNT; id++) {
        if (values[id])
            strbuf_printf(&text, "%s" SEPARATOR "%s\n", setting_info(id)->name, values[id]);
    }
    TRY(files_replace(ctx, files_os(), path, strbuf_str(&text)));
done:
    strbuf_free(&text);
    return st;
}

static Status find_setting(Ctx *ctx, Str name, SettingId *out)
{
    *out = setting_find(name);
    if (*out == SETTINGS_COUNT)
        return error_raise(ctx, E_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%.*s\"",
                           (int)name.len, name.ptr);
    if (can_be_stored(*out))
        return OK;
    return error_raise(ctx, E_CANT_CHANGE_RUNTIME_PARAM,
                       "parameter \"%s\" cannot be changed by ALTER SYSTEM",
                       setting_info(*out)->name);
}

/* A value that the next start would refuse must not reach the file. */
static Status checked_value(Session *session, const AstSet *set, SettingId id, const char **out)
{
    Status st = OK;
    Ctx *ctx = &session->ctx;
    Scope *scope = session->request.scope;
    Settings *trial = settings_copy(session->settings);
    Str text;

    TRY(ast_set_text(ctx, scope, set, set_form_of(id), &text));
    TRY(session_check_setting(session, id, text));
    TRY(settings_set(ctx, trial, id, text));
    *out = str_to_c(scope, text);
    if (strchr(*out, '\n'))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "parameter value for ALTER SYSTEM must not contain a newline");
done:
    settings_free(trial);
    return st;
}

Status session_alter_system(Session *session, const AstAlterSystem *ast)
{
    Status st = OK;
    Ctx *ctx = &session->ctx;
    Scope *scope = session->request.scope;
    SettingId id = SETTINGS_COUNT;
    const char *value = NULL;

    TRY(session_check_no_block(session, &ast->node));
    if (!acl_is_superuser(session->catalog, session->role))
        FAIL(ctx, E_INSUFFICIENT_PRIVILEGE, "must be superuser to execute ALTER SYSTEM");
    if (ast->set->kind != AST_SET_RESET_ALL)
        TRY(find_setting(ctx, ast->set->name, &id));
    if (ast->set->kind == AST_SET_VALUE)
        TRY(checked_value(session, ast->set, id, &value));
    if (session->node->control.reload == NULL)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "ALTER SYSTEM needs a server");
    if (session->routing.context.is_relayed) {
        error_raise(
            ctx, E_NOT_IN_PREREQUISITE_STATE,
            "ALTER SYSTEM would change node %u, not the node that this session is connected to",
            session->routing.context.node);
        error_hint(ctx, "Run it in a new session.");
        return E_NOT_IN_PREREQUISITE_STATE;
    }
    mutex_lock(&file_mutex);
    st = store_locked(ctx, scope, path_of(scope, session->settings), id, value);
    mutex_unlock(&file_mutex);
done:
    return st;
}
