// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot server`: settings, then the server until it is stopped. The same command line is read
// again, with the files that it names, when the server is asked to reload.
// One thread, from start to end.
#include "cli/cli.h"
#include "http/http.h"
#include "server/server.h"
#include "session/system/stored_settings.h"
#include "storage/export/role.h"

#include <signal.h>
#include <stdio.h>

typedef struct Command {
    int argc;
    char **argv;
    bool ends_archive;
} Command;

static const char *const aliases[] = {"data", "data_directory", "force", "object_store_force",
                                      NULL};

static void log_line(void *arg, Str line)
{
    (void)arg;
    fwrite(line.ptr, 1, line.len, stderr);
    fflush(stderr);
}

static void usage(void)
{
    printf("Usage: dbaspot server --data DIR [--listen ADDR:PORT] [--socket DIR] [--SETTING=VALUE "
           "...]\n\n"
           "Serves DIR (made when it is missing) to PostgreSQL clients until SIGTERM or SIGINT.\n"
           "Settings may also stand in a file (--config FILE, lines of name = value) or in the\n"
           "environment (DBASPOT_NAME). Sizes take kB, MB, GB, KiB, MiB, GiB. SIGHUP reads them\n"
           "again. Until a superuser has a password (\"dbaspot user\"), the account that runs the\n"
           "server needs none on this machine. All other clients need one; see --auth.\n\n"
           "  --data DIR                               The data directory.\n"
           "  --force                                  The same as --object-store-force.\n"
           "  --config FILE                            Read settings from FILE.\n");
    cli_print_settings();
}

/* Without the setting, the archive is the one that the directory remembers. */
static Status find_archive(Ctx *ctx, Scope *scope, Command *command, Settings *settings)
{
    Status st = OK;
    Str given = settings_string(settings, SETTING_ARCHIVE);
    DirectoryRole role;

    if (str_is(given, "off")) {
        command->ends_archive = true;
        return settings_set(ctx, settings, SETTING_ARCHIVE, STR(""));
    }
    TRY(role_read(ctx, scope, settings_string(settings, SETTING_DATA_DIRECTORY).ptr, &role));
    if (given.len == 0 && role.archive.len)
        TRY(settings_set(ctx, settings, SETTING_ARCHIVE, role.archive));
done:
    return st;
}

/* Reading the arguments moves their pointers. */
static char **copy_arguments(Scope *scope, const Command *command, int *argc)
{
    char **argv = scope_new_array(scope, char *, (size_t)command->argc + 1);

    *argc = command->argc;
    for (int i = 0; i < command->argc; i++)
        argv[i] = command->argv[i];
    return argv;
}

/* The values of ALTER SYSTEM override the config file, but not the environment and the flags. */
static Status read_settings(Ctx *ctx, Command *command, Settings *settings)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "command line");
    int argc;
    char **argv = copy_arguments(scope, command, &argc);

    TRY(cli_settings(ctx, settings, aliases, &argc, argv));
    if (argc > 1)
        FAIL(ctx, E_CONFIG_FILE, "unexpected argument \"%s\"", argv[1]);
    if (settings_string(settings, SETTING_DATA_DIRECTORY).len == 0)
        FAIL(ctx, E_CONFIG_FILE, "where is the data? Give --data DIR");
    TRY(stored_settings_load(ctx, settings));
    argv = copy_arguments(scope, command, &argc);
    TRY(cli_override_settings(ctx, settings, aliases, &argc, argv));
    TRY(find_archive(ctx, scope, command, settings));
done:
    scope_close(scope);
    return st;
}

static Status reload(void *arg, Ctx *ctx, Settings **out)
{
    Settings *settings = settings_new();
    Status st = read_settings(ctx, arg, settings);

    if (st == OK)
        *out = settings;
    else
        settings_free(settings);
    return st;
}

int server_main(int argc, char **argv)
{
    Status st = OK;
    Settings *settings = settings_new();
    Command command = {.argc = argc, .argv = argv};
    int code = 0;
    Ctx ctx;

    ctx_init(&ctx);
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0) {
            usage();
            goto done;
        }
    }
    TRY(read_settings(&ctx, &command, settings));
    signal(SIGPIPE, SIG_IGN); /* a client that has gone is an error of a write */
    TRY(server_run(&ctx, &(ServerOptions){.settings = settings,
                                          .log = log_line,
                                          .reload = reload,
                                          .arg = &command,
                                          .ends_archive = command.ends_archive,
                                          .front_end = &http_front_end}));
done:
    if (st != OK)
        code = cli_fail(&ctx);
    ctx_free(&ctx);
    settings_free(settings);
    return code;
}
