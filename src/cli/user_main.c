// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot user`: adds, lists and drops roles that may log in, and sets their passwords, in a data
// directory that nobody has open, or on a running server. A password leaves this process only as
// the verifier that is stored. One thread.
#include "catalog/password.h"
#include "cli/cli.h"
#include "dbaspot.h"
#include "sql/ident.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <termios.h>
#include <unistd.h>

#define PASSWORD_BYTES_MAX 1024

/* What an encrypted or audited directory needs in order to open. */
static const struct {
    const char *flag, *variable, *name;
} open_settings[] = {
    {"--encryption-key", "DBASPOT_ENCRYPTION_KEY", "encryption_key"},
    {"--encryption-key-file", "DBASPOT_ENCRYPTION_KEY_FILE", "encryption_key_file"},
    {"--audit-dir", "DBASPOT_AUDIT_DIR", "audit_dir"},
    {"--audit-key", "DBASPOT_AUDIT_KEY", "audit_key"},
};

typedef struct UserCommand {
    const char *action;
    const char *name;
    const char *dir;
    const char *url;
    const char *password_file;
    const char *config;
    const char *settings[ARRAY_COUNT(open_settings)];
    bool superuser, create_db, create_role, no_password;
} UserCommand;

/* Where statements go: one of the two. */
typedef struct Target {
    dbaspot_db *db;
    dbaspot_conn *conn;
    PGconn *server;
} Target;

static void usage(FILE *out)
{
    fputs(
        "Usage: dbaspot user add NAME [--superuser] [--createdb] [--createrole] [--no-password]\n"
        "       dbaspot user password NAME\n"
        "       dbaspot user drop NAME\n"
        "       dbaspot user list\n\n"
        "  --data DIR             a data directory that no server has open\n"
        "  --url URL              a running server: postgresql://postgres@127.0.0.1:5432/postgres\n"
        "  --password-file FILE   take the password from FILE's first line\n"
        "  --config FILE          the server's config file, for the settings below\n"
        "  --encryption-key URIS, --encryption-key-file FILE\n"
        "                         the key of an encrypted data directory\n"
        "  --audit-dir DIR, --audit-key URIS\n"
        "                         the audit log of an audited data directory, and its key\n\n"
        "The password is asked for on the terminal, or is standard input's first line.\n",
        out);
}

// --- command line -------------------------------------------------------------------------------

static bool *switch_of(UserCommand *command, const char *arg)
{
    return strcmp(arg, "--superuser") == 0     ? &command->superuser
           : strcmp(arg, "--createdb") == 0    ? &command->create_db
           : strcmp(arg, "--createrole") == 0  ? &command->create_role
           : strcmp(arg, "--no-password") == 0 ? &command->no_password
                                               : NULL;
}

static const char **value_of(UserCommand *command, Str flag)
{
    for (size_t i = 0; i < ARRAY_COUNT(open_settings); i++) {
        if (str_is(flag, open_settings[i].flag))
            return &command->settings[i];
    }
    return str_is(flag, "--data")            ? &command->dir
           : str_is(flag, "--config")        ? &command->config
           : str_is(flag, "--url")           ? &command->url
           : str_is(flag, "--password-file") ? &command->password_file
                                             : NULL;
}

static bool read_args(int argc, char **argv, UserCommand *out)
{
    for (int i = 1; i < argc; i++) {
        const char *equals = strchr(argv[i], '=');
        Str flag = {argv[i], equals ? (size_t)(equals - argv[i]) : strlen(argv[i])};
        bool *on = switch_of(out, argv[i]);
        const char **value = value_of(out, flag);
        if (on)
            *on = true;
        else if (value && equals)
            *value = equals + 1;
        else if (value && i + 1 < argc)
            *value = argv[++i];
        else if (argv[i][0] == '-' || (out->action && out->name))
            return false;
        else if (out->action)
            out->name = argv[i];
        else
            out->action = argv[i];
    }
    if (out->action == NULL || (out->dir == NULL) == (out->url == NULL))
        return false;
    if (strcmp(out->action, "list") == 0)
        return out->name == NULL;
    return out->name != NULL &&
           (strcmp(out->action, "add") == 0 || strcmp(out->action, "password") == 0 ||
            strcmp(out->action, "drop") == 0);
}

// --- passwords ----------------------------------------------------------------------------------

static Status read_line(Ctx *ctx, FILE *from, char out[PASSWORD_BYTES_MAX])
{
    if (fgets(out, PASSWORD_BYTES_MAX, from) == NULL)
        return error_raise(ctx, E_INVALID_PASSWORD, "no password was given");
    out[strcspn(out, "\r\n")] = '\0';
    return OK;
}

static Status ask(Ctx *ctx, const char *prompt, char out[PASSWORD_BYTES_MAX])
{
    struct termios shown, hidden;
    bool terminal = tcgetattr(STDIN_FILENO, &shown) == 0;

    if (!terminal)
        return read_line(ctx, stdin, out);
    hidden = shown;
    hidden.c_lflag &= ~(tcflag_t)ECHO;
    fputs(prompt, stderr);
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
    Status st = read_line(ctx, stdin, out);
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &shown);
    fputc('\n', stderr);
    return st;
}

static Status get_password(Ctx *ctx, const UserCommand *command, char out[PASSWORD_BYTES_MAX])
{
    Status st = OK;
    char again[PASSWORD_BYTES_MAX];

    if (command->password_file) {
        FILE *file = fopen(command->password_file, "r");
        if (file == NULL)
            FAIL(ctx, E_UNDEFINED_FILE, "could not open \"%s\"", command->password_file);
        st = read_line(ctx, file, out);
        fclose(file);
        goto done;
    }
    TRY(ask(ctx, "Password: ", out));
    if (isatty(STDIN_FILENO)) {
        TRY(ask(ctx, "Again: ", again));
        if (strcmp(out, again) != 0)
            FAIL(ctx, E_INVALID_PASSWORD, "the passwords are not the same");
    }
done:
    return st;
}

static Status append_password(Ctx *ctx, Scope *scope, const UserCommand *command, StrBuf *sql)
{
    Status st = OK;
    char password[PASSWORD_BYTES_MAX];
    Str verifier;

    TRY(get_password(ctx, command, password));
    if (password[0] == '\0')
        FAIL(ctx, E_INVALID_PASSWORD, "the password is empty");
    TRY(password_make(ctx, scope, str_from(password), &verifier));
    strbuf_printf(sql, " PASSWORD '%.*s'", (int)verifier.len, verifier.ptr);
done:
    return st;
}

// --- statements ---------------------------------------------------------------------------------

/* Fills in the settings that no flag gave, as a server with this config file has them. */
static Status read_config(Ctx *ctx, Scope *scope, UserCommand *command)
{
    char *arguments[] = {scope_strdup(scope, "user"),
                         scope_printf(scope, "--config=%s", command->config), NULL};
    Settings *settings = settings_new();
    Status st = cli_settings(ctx, settings, NULL, &(int){2}, arguments);

    for (size_t i = 0; i < ARRAY_COUNT(open_settings); i++) {
        SettingId id = setting_find(str_from(open_settings[i].name));

        if (!command->settings[i])
            command->settings[i] = str_to_c(scope, settings_string(settings, id));
    }
    settings_free(settings);
    return st;
}

static Status connect_target(Ctx *ctx, const UserCommand *command, Target *out)
{
    if (command->url) {
        out->server = PQconnectdb(command->url);
        if (PQstatus(out->server) == CONNECTION_OK)
            return OK;
        Str message = str_trim(str_from(PQerrorMessage(out->server)));
        return error_raise(ctx, E_CONNECTION_FAILURE, "%.*s", (int)message.len, message.ptr);
    }
    dbaspot_setting settings[ARRAY_COUNT(open_settings)];
    for (size_t i = 0; i < ARRAY_COUNT(open_settings); i++) {
        const char *value =
            command->settings[i] ? command->settings[i] : getenv(open_settings[i].variable);
        settings[i] = (dbaspot_setting){open_settings[i].name, value ? value : ""};
    }
    if (dbaspot_open_with(command->dir, settings, ARRAY_COUNT(settings), &out->db) == 0 &&
        dbaspot_connect(out->db, &out->conn) == 0)
        return OK;
    error_raise(ctx, E_CONNECTION_FAILURE, "%s", dbaspot_open_error());
    if (out->db == NULL)
        error_hint(ctx, "If a server has the directory open, give --url instead of --data.");
    return E_CONNECTION_FAILURE;
}

static Status run_on_server(Ctx *ctx, Target *target, const char *sql)
{
    PGresult *result = PQexec(target->server, sql);
    ExecStatusType status = PQresultStatus(result);
    Status st = OK;

    if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK)
        st = error_raise(ctx, E_CONNECTION_FAILURE, "%s",
                         PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY)
                             ? PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY)
                             : "the connection was lost");
    for (int i = 0; st == OK && i < PQntuples(result); i++)
        printf("%s\n", PQgetvalue(result, i, 0));
    PQclear(result);
    return st;
}

static Status run_in_directory(Ctx *ctx, Target *target, const char *sql)
{
    dbaspot_result *result;

    if (dbaspot_query(target->conn, sql, &result) != 0)
        return error_raise(ctx, E_INTERNAL, "%s", dbaspot_errmsg(target->conn));
    for (uint64_t i = 0; i < dbaspot_rows(result); i++)
        printf("%s\n", dbaspot_value(result, i, 0));
    dbaspot_result_free(result);
    return OK;
}

static Status make_sql(Ctx *ctx, Scope *scope, const UserCommand *command, StrBuf *sql)
{
    if (strcmp(command->action, "list") == 0) {
        strbuf_append_c(sql, "SELECT rolname || CASE WHEN rolsuper THEN ' superuser' ELSE '' END"
                             " || CASE WHEN rolcreatedb THEN ' createdb' ELSE '' END"
                             " || CASE WHEN rolcreaterole THEN ' createrole' ELSE '' END"
                             " || CASE WHEN rolpassword IS NULL THEN ' (no password)' ELSE '' END"
                             " FROM pg_catalog.pg_authid WHERE rolcanlogin ORDER BY rolname");
        return OK;
    }
    bool add = strcmp(command->action, "add") == 0;
    bool drop = strcmp(command->action, "drop") == 0;
    strbuf_append_c(sql, add ? "CREATE ROLE " : drop ? "DROP ROLE " : "ALTER ROLE ");
    sql_quote_identifier(sql, str_from(command->name));
    if (drop)
        return OK;
    if (add)
        strbuf_printf(sql, " LOGIN%s%s%s", command->superuser ? " SUPERUSER" : "",
                      command->create_db ? " CREATEDB" : "",
                      command->create_role ? " CREATEROLE" : "");
    return command->no_password ? OK : append_password(ctx, scope, command, sql);
}

int user_main(int argc, char **argv)
{
    Status st = OK;
    UserCommand command = {0};
    Target target = {0};
    int code = 0;
    Scope *scope = scope_open(NULL, "user");
    StrBuf sql;
    Ctx ctx;

    ctx_init(&ctx);
    strbuf_init(&sql);
    if (argc > 1 && strcmp(argv[1], "--help") == 0) {
        usage(stdout);
        goto done;
    }
    if (!read_args(argc, argv, &command)) {
        usage(stderr);
        code = 2;
        goto done;
    }
    if (command.config)
        TRY(read_config(&ctx, scope, &command));
    TRY(connect_target(&ctx, &command, &target));
    TRY(make_sql(&ctx, scope, &command, &sql));
    TRY(target.server ? run_on_server(&ctx, &target, strbuf_c(&sql))
                      : run_in_directory(&ctx, &target, strbuf_c(&sql)));
done:
    if (st != OK)
        code = cli_fail(&ctx);
    PQfinish(target.server);
    dbaspot_disconnect(target.conn);
    dbaspot_close(target.db);
    strbuf_free(&sql);
    ctx_free(&ctx);
    scope_close(scope);
    return code;
}
