// SPDX-License-Identifier: Apache-2.0
//
// A session's settings: SET, SET LOCAL, RESET, and what follows from a change (value formats,
// search path, reports to the client). A change inside a transaction goes back when it rolls back;
// SET LOCAL goes back at its end either way. One thread at a time.
#include "session/session_int.h"
#include "session/session_past.h"

#include "catalog/acl.h"
#include "catalog/types/collation.h"
#include "sql/cypher/graph.h"
#include "sql/hint/hints.h"
#include "txn/read_only.h"
#include "types/datetime.h"

static const char *const style_names[] = {"ISO", "SQL", "Postgres", "German"};
static const char *const order_names[] = {"MDY", "DMY", "YMD"};

void session_apply_settings(Session *session)
{
    const Settings *settings = session->settings;
    TypeIoContext *io = &session->io;
    int64_t digits = settings_int(settings, SETTING_EXTRA_FLOAT_DIGITS);

    date_style_parse(settings_string(settings, SETTING_DATESTYLE), io);
    io->interval_style = (uint8_t)settings_int(settings, SETTING_INTERVALSTYLE);
    io->bytea_escape = settings_int(settings, SETTING_BYTEA_OUTPUT) == 1;
    io->xml_document = settings_int(settings, SETTING_XMLOPTION) == 1;
    io->float_shorter = digits > 0 ? 0 : (uint8_t)(1 - digits);
    io->zone = timezone_find(settings_string(settings, SETTING_TIMEZONE));
    const Encoding *encoding = encoding_find(settings_string(settings, SETTING_CLIENT_ENCODING));
    session->encoding =
        encoding && encoding->charset && session->options.sink.parameter ? encoding : NULL;
    session->info.is_postgres_18 = settings_int(settings, SETTING_POSTGRES_VERSION) == 1;
    session->reports.stale = true;
    session_apply_role(session);
    session->info.generation++;
    session->search_path_stale = true;
}

static Status check_encoding(Session *session, Str name)
{
    const Encoding *encoding = encoding_find(name);

    if (encoding == NULL)
        return error_raise(&session->ctx, E_INVALID_PARAMETER_VALUE,
                           "invalid value for parameter \"client_encoding\": \"%.*s\"",
                           (int)name.len, name.ptr);
    if (encoding->charset && session->options.sink.parameter == NULL)
        return error_raise(&session->ctx, E_FEATURE_NOT_SUPPORTED,
                           "client encoding \"%s\" is not supported for in-process clients",
                           encoding->name);
    return OK;
}

Status session_check_setting(Session *session, SettingId id, Str value)
{
    TypeIoContext io = session->io;

    switch (id) {
    case SETTING_DATESTYLE:
        if (!date_style_parse(value, &io))
            return error_raise(&session->ctx, E_INVALID_PARAMETER_VALUE,
                               "invalid value for parameter \"DateStyle\": \"%.*s\"",
                               (int)value.len, value.ptr);
        return OK;
    case SETTING_DEFAULT_TEXT_SEARCH_CONFIG:
        if (type_input(&session->ctx, session->scope, sql_type(OID_REGCONFIG), value, &io,
                       &(Datum){0}) == OK)
            return OK;
        error_clear(&session->ctx);
        return error_raise(&session->ctx, E_INVALID_PARAMETER_VALUE,
                           "invalid value for parameter \"default_text_search_config\": \"%.*s\"",
                           (int)value.len, value.ptr);
    case SETTING_TIMEZONE:
        if (timezone_find(value))
            return OK;
        return error_raise(&session->ctx, E_INVALID_PARAMETER_VALUE,
                           "invalid value for parameter \"TimeZone\": \"%.*s\"", (int)value.len,
                           value.ptr);
    case SETTING_CLIENT_ENCODING: return check_encoding(session, value);

    case SETTING_ROLE:
    case SETTING_SESSION_AUTHORIZATION: return session_check_role(session, id, value);
    default: return OK;
    }
}

/* Inside a transaction: remember what to go back to, also at the innermost savepoint. */
static void remember(Session *session, bool local)
{
    bool in_transaction = session->block != BLOCK_NONE || session->txn;
    Savepoint *savepoint = session->savepoints;

    if (!in_transaction)
        return;
    if (savepoint && savepoint->settings == NULL) {
        savepoint->settings = settings_copy(session->settings);
        if (session->settings_after)
            savepoint->settings_after = settings_copy(session->settings_after);
    }
    if (session->settings_before == NULL)
        session->settings_before = settings_copy(session->settings);
    if (local && session->settings_after == NULL)
        session->settings_after = settings_copy(session->settings);
}

/* The values at the time of the savepoint, out of it or of the inner ones, which are emptied: the
   first change behind it may have been made within an inner one. NULL: nothing has changed. */
static void take_settings(Session *session, const Savepoint *savepoint, Settings **settings,
                          Settings **after)
{
    *settings = *after = NULL;
    for (Savepoint *at = session->savepoints; at != savepoint->outer; at = at->outer) {
        if (at->settings == NULL)
            continue;
        settings_free(*settings);
        settings_free(*after);
        *settings = at->settings;
        *after = at->settings_after;
        at->settings = at->settings_after = NULL;
    }
}

void session_keep_custom_names(const Settings *from, Settings *to)
{
    Str name, value;

    for (uint32_t i = 0; settings_custom_at(from, i, &name, &value); i++) {
        if (settings_custom(to, name).ptr == NULL)
            settings_set_custom(to, name, STR(""));
    }
}

void session_settings_rollback(Session *session, Savepoint *savepoint)
{
    Settings *settings, *after;

    take_settings(session, savepoint, &settings, &after);
    if (settings == NULL)
        return;
    session_keep_custom_names(session->settings, settings);
    settings_free(session->settings);
    settings_free(session->settings_after);
    session->settings = settings;
    session->settings_after = after;
    session_apply_settings(session);
}

void session_settings_release(Session *session, Savepoint *savepoint)
{
    Savepoint *outer = savepoint->outer;
    Settings *settings, *after;

    take_settings(session, savepoint, &settings, &after);
    if (outer && outer->settings == NULL) {
        outer->settings = settings;
        outer->settings_after = after;
        return;
    }
    settings_free(settings);
    settings_free(after);
}

/* Two or more simple names with dots between them. */
static bool is_custom_name(Str name)
{
    bool start = true, dot = false;

    for (size_t i = 0; i < name.len; i++) {
        char c = name.ptr[i];
        bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || (c & 0x80);
        bool more = (c >= '0' && c <= '9') || c == '$';
        if (c == '.' && !start) {
            start = dot = true;
            continue;
        }
        if (!letter && (start || !more))
            return false;
        start = false;
    }
    return dot && !start;
}

/* Names that begin with dbaspot are ours: one that is unknown is a mistake. */
static Status set_custom(Session *session, Str name, Str value, bool local)
{
    Status st = OK;
    bool ours = name.len > 8 && str_equal_nocase((Str){name.ptr, 8}, STR("dbaspot."));

    if (ours || name.len == 0 || memchr(name.ptr, '.', name.len) == NULL)
        FAIL(&session->ctx, E_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%.*s\"",
             (int)name.len, name.ptr);
    if (!is_custom_name(name)) {
        st = error_raise(&session->ctx, E_INVALID_NAME,
                         "invalid configuration parameter name \"%.*s\"", (int)name.len, name.ptr);
        error_detail(&session->ctx, "Custom parameter names must be two or more simple identifiers "
                                    "separated by dots.");
        goto done;
    }
    remember(session, local);
    settings_set_custom(session->settings, name, value);
    if (str_equal_nocase(name, STR(PREPARED_GRAPH)) ||
        str_equal_nocase(name, STR(PREPARED_CYPHER)) || hints_are_in_setting(name))
        session->search_path_stale = true;
    session->info.generation++;
    if (!local && session->settings_after)
        settings_set_custom(session->settings_after, name, value);
done:
    return st;
}

const Settings *session_initial_settings(const Session *session)
{
    return session->settings_initial ? session->settings_initial : session->node->settings;
}

/* The canonical spelling: SHOW DateStyle after SET DateStyle = 'iso' prints "ISO, MDY". */
static Str canonical(Session *session, SettingId id, Str value)
{
    TypeIoContext io = session->io;

    if (id == SETTING_CLIENT_ENCODING)
        return str_from(encoding_find(value)->name);
    if (id == SETTING_TIMEZONE)
        return str_from(timezone_name(timezone_find(value)));
    if (id != SETTING_DATESTYLE)
        return value;
    date_style_parse(value, &io);
    return str_from(scope_printf(session->request.scope, "%s, %s", style_names[io.date_style],
                                 order_names[io.date_order]));
}

static Status set_transaction_setting(Session *session, SettingId id)
{
    static const Isolation by_choice[] = {ISOLATION_SERIALIZABLE, ISOLATION_REPEATABLE_READ,
                                          ISOLATION_READ_COMMITTED, ISOLATION_READ_COMMITTED};
    Status st = OK;
    Isolation isolation = session->isolation;
    bool uncommitted = session->read_uncommitted;
    bool read_only = session->read_only, deferrable = session->deferrable;
    bool idle = session->txn == NULL;

    if (id == SETTING_TRANSACTION_ISOLATION ||
        (idle && id == SETTING_DEFAULT_TRANSACTION_ISOLATION)) {
        isolation = by_choice[settings_int(session->settings, id)];
        uncommitted = settings_int(session->settings, id) == CHOICE_READ_UNCOMMITTED;
    } else if (id == SETTING_TRANSACTION_READ_ONLY ||
               (idle && id == SETTING_DEFAULT_TRANSACTION_READ_ONLY)) {
        read_only = settings_bool(session->settings, id);
    } else if (id == SETTING_TRANSACTION_DEFERRABLE ||
               (idle && id == SETTING_DEFAULT_TRANSACTION_DEFERRABLE)) {
        deferrable = settings_bool(session->settings, id);
    } else {
        return OK;
    }
    if (!idle && session->savepoints && read_only && !session->read_only)
        txn_suspend_writes(session->txn, true);
    else if (!idle)
        TRY(txn_set(&session->ctx, session->txn, isolation, read_only, deferrable));
    session->isolation = isolation;
    session->read_uncommitted = uncommitted;
    session->read_only = read_only;
    session->deferrable = deferrable;
done:
    return st;
}

Status session_set(Session *session, Str name, Str value, bool local)
{
    Status st = OK;
    SettingId id = setting_find(name);

    if (id != SETTINGS_COUNT && setting_info(id)->context != SETTING_CONTEXT_SESSION)
        FAIL(&session->ctx, E_CANT_CHANGE_RUNTIME_PARAM, "parameter \"%s\" cannot be changed%s",
             setting_info(id)->name,
             setting_info(id)->context == SETTING_CONTEXT_NODE ? " without restarting the server"
             : setting_info(id)->context == SETTING_CONTEXT_RELOAD ? " now"
                                                                   : "");
    if (local && session->block == BLOCK_NONE && session->txn == NULL) {
        session_notice(session, NOTICE_WARNING, "25P01",
                       "SET LOCAL can only be used in transaction blocks");
        goto done;
    }
    if (id == SETTINGS_COUNT)
        return set_custom(session, name, value, local);
    if (setting_info(id)->privileged && !acl_is_superuser(session->catalog, session->role))
        FAIL(&session->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to set parameter \"%s\"",
             setting_info(id)->name);
    TRY(session_check_setting(session, id, value));
    if (id == SETTING_READ_TIMESTAMP)
        TRY(session_past_value(session, value, &value));
    remember(session, local);
    value = canonical(session, id, value);
    TRY(settings_set(&session->ctx, session->settings, id, value));
    if (!local && session->settings_after)
        TRY(settings_set(&session->ctx, session->settings_after, id, value));
    if (id == SETTING_SESSION_AUTHORIZATION)
        TRY(settings_set(&session->ctx, session->settings, SETTING_ROLE, STR("none")));
    if (id == SETTING_SESSION_AUTHORIZATION && !local && session->settings_after)
        TRY(settings_set(&session->ctx, session->settings_after, SETTING_ROLE, STR("none")));
    TRY(set_transaction_setting(session, id));
    if (id == SETTING_READ_TIMESTAMP && session->txn)
        TRY(session_past_begin(session));
    session_apply_settings(session);
done:
    return st;
}

static void reset_all(Settings *settings, const Settings *initial)
{
    Str name, value;

    for (SettingId id = 0; id < SETTINGS_COUNT; id++) {
        if (setting_info(id)->context == SETTING_CONTEXT_SESSION && id != SETTING_ROLE &&
            id != SETTING_SESSION_AUTHORIZATION)
            settings_reset(settings, initial, id);
    }
    for (uint32_t i = 0; settings_custom_at(settings, i, &name, &value); i++) {
        value = settings_custom(initial, name);
        settings_set_custom(settings, name, value.ptr ? value : STR(""));
    }
}

void session_reset_settings(Session *session)
{
    remember(session, false);
    reset_all(session->settings, session_initial_settings(session));
    if (session->settings_after)
        reset_all(session->settings_after, session_initial_settings(session));
    session_apply_settings(session);
}

static const char *isolation_name(Isolation isolation)
{
    return isolation == ISOLATION_READ_COMMITTED    ? "read committed"
           : isolation == ISOLATION_REPEATABLE_READ ? "repeatable read"
                                                    : "serializable";
}

const char *session_setting(Session *session, Scope *scope, Str name)
{
    SettingId id = setting_find(name);

    if (id != SETTINGS_COUNT)
        return session_setting_value(session, scope, id);
    Str custom = settings_custom(session->settings, name);
    return custom.ptr ? str_to_c(scope, custom) : NULL;
}

static const char *listen_host(const Session *session, Scope *scope)
{
    const char *address = str_to_c(scope, settings_string(session->settings, SETTING_LISTEN));
    const char *colon = strrchr(address, ':');

    return colon ? scope_strndup(scope, address, (size_t)(colon - address)) : address;
}

static DatabaseLocale own_locale(const Session *session)
{
    return database_locale(
        catalog_by_oid(session->catalog, catalog_database_oid(session->catalog)));
}

const char *session_setting_value(Session *session, Scope *scope, SettingId id)
{
    if (session->info.is_postgres_18 && id == SETTING_SERVER_VERSION)
        return POSTGRES_18_VERSION;
    if (session->info.is_postgres_18 && id == SETTING_SERVER_VERSION_NUM)
        return POSTGRES_18_VERSION_NUM;
    switch (id) {
    case SETTING_TRANSACTION_ISOLATION:
        return session->isolation == ISOLATION_READ_COMMITTED && session->read_uncommitted
                   ? "read uncommitted"
                   : isolation_name(session->isolation);
    case SETTING_TRANSACTION_READ_ONLY: /* a cluster node forwards writes; a standby cannot */
        return session->read_only ||
                       (node_is_replica(session->node) && !session->node->control.cluster.arg)
                   ? "on"
                   : "off";
    case SETTING_IN_HOT_STANDBY: return session_in_recovery(session) ? "on" : "off";
    case SETTING_TRANSACTION_DEFERRABLE: return session->deferrable ? "on" : "off";
    case SETTING_PORT: return scope_printf(scope, "%d", session->options.server_port);
    case SETTING_LISTEN_ADDRESSES: return listen_host(session, scope);
    case SETTING_UNIX_SOCKET_DIRECTORIES:
        return session_setting_value(session, scope, SETTING_SOCKET);
    case SETTING_SSL:
        return settings_string(session->settings, SETTING_SSL_CERT_FILE).len ? "on" : "off";
    case SETTING_ARCHIVE_MODE:
        return settings_string(session->settings, SETTING_ARCHIVE).len ? "on" : "off";
    case SETTING_LC_COLLATE: return str_to_c(scope, own_locale(session).collate);
    case SETTING_LC_CTYPE: return str_to_c(scope, own_locale(session).ctype);
    case SETTING_TCP_KEEPALIVES_IDLE:
    case SETTING_TCP_KEEPALIVES_INTERVAL: /* PostgreSQL shows these without a unit */
        return str_to_c(scope, settings_plain(session->settings, scope, id));
    case SETTING_IS_SUPERUSER:
        return acl_is_superuser(session->catalog, session->role) ? "on" : "off";
    default: return str_to_c(scope, settings_show(session->settings, scope, id));
    }
}

static const char *level_name(AstIsolation level)
{
    static const char *const names[] = {"", "read uncommitted", "read committed", "repeatable read",
                                        "serializable"};
    return names[level];
}

/* SET TRANSACTION …, SET SESSION CHARACTERISTICS AS TRANSACTION …. */
Status session_set_modes(Session *session, const AstSet *ast)
{
    Status st = OK;
    bool defaults = ast->kind == AST_SET_SESSION_CHARACTERISTICS;
    const AstTransactionModes *modes = &ast->modes;

    if (!defaults && session->block == BLOCK_NONE) {
        session_notice(session, NOTICE_WARNING, "25P01",
                       "SET TRANSACTION can only be used in transaction blocks");
        goto done;
    }
    if (modes->isolation != AST_ISOLATION_NONE)
        TRY(session_set(
            session, defaults ? STR("default_transaction_isolation") : STR("transaction_isolation"),
            str_from(level_name(modes->isolation)), !defaults));
    if (modes->read_only != AST_UNSAID)
        TRY(session_set(
            session, defaults ? STR("default_transaction_read_only") : STR("transaction_read_only"),
            modes->read_only == AST_ON ? STR("on") : STR("off"), !defaults));
    if (modes->deferrable != AST_UNSAID && defaults)
        TRY(session_set(session, STR("default_transaction_deferrable"),
                        modes->deferrable == AST_ON ? STR("on") : STR("off"), false));
    if (modes->deferrable != AST_UNSAID && !defaults)
        session->deferrable = modes->deferrable == AST_ON;
done:
    return st;
}

void session_keep_parameters(Session *session)
{
    settings_free(session->settings_initial);
    session->settings_initial = settings_copy(session->settings);
    session_rest(session);
}

Status session_parameter(Ctx *ctx, Session *session, Str name, Str value)
{
    Status st = session_set(session, name, value, false);

    error_adopt(ctx, &session->ctx);
    return st;
}
