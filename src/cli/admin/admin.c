// SPDX-License-Identifier: Apache-2.0
//
// Command lines in which words and flags may come in any order, and the search for plugins.
// See admin.h.
#include "cli/admin/admin.h"

#include "base/array.h"
#include "base/memory.h"
#include "cli/cli.h"
#include "types/json.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { EXIT_USAGE = 2, EXIT_NOT_EXECUTABLE = 126 };

int admin_run(char **argv, const char *usage, Status (*command)(Admin *admin))
{
    const char *url = getenv("DBASPOT_URL");
    Ctx ctx;

    for (char **arg = argv; *arg; arg++) {
        if (strcmp(*arg, "--help") == 0)
            return fputs(usage, stdout) < 0;
    }
    Admin admin = {.ctx = &ctx,
                   .scope = scope_open(NULL, "command"),
                   .argv = argv + 1,
                   .url = url && *url ? url : ADMIN_DEFAULT_URL};
    ctx_init(&ctx);
    setvbuf(stdout, NULL, _IOLBF, 0);
    int code = command(&admin) == OK ? 0 : cli_fail(&ctx);
    if (admin.exit_code == EXIT_USAGE)
        fprintf(stderr, "\n%s", usage);
    scope_close(admin.scope);
    ctx_free(&ctx);
    return admin.exit_code ? admin.exit_code : code;
}

Status admin_misuse(Admin *admin, const char *message)
{
    admin->exit_code = EXIT_USAGE;
    return error_raise(admin->ctx, E_INVALID_PARAMETER_VALUE, "%s", message);
}

Status admin_parse(Admin *admin, const Flag *flags, size_t flags_count, size_t words_max)
{
    ARRAY(char *) rest = {0};
    size_t words = 0;
    bool is_value = false;

    for (char **arg = admin->argv; *arg; arg++) {
        if (**arg != '-' && !is_value && words < words_max)
            admin->words[words++] = *arg;
        else
            array_push(admin->scope, &rest, *arg);
        is_value = false;
        for (size_t i = 0; i < flags_count; i++)
            is_value |= !flags[i].is_given && strcmp(*arg, flags[i].name) == 0;
    }
    array_push(admin->scope, &rest, NULL);
    Status st = flags_parse(admin->ctx, admin->scope, flags, flags_count, rest.data);
    admin->exit_code = st == OK ? 0 : EXIT_USAGE;
    return st;
}

const char *admin_json(Admin *admin, const char *text)
{
    StrBuf *json = scope_new(admin->scope, StrBuf);

    if (text == NULL)
        return "null";
    strbuf_init_in(json, admin->scope);
    json_append_string(json, str_from(text));
    return strbuf_c(json);
}

const char *admin_printable(Scope *scope, const char *text)
{
    char *copy = scope_alloc(scope, strlen(text) + 1), *to = copy;

    for (const uint8_t *at = (const uint8_t *)text; *at; at++) {
        bool is_c1 = at[0] == 0xC2 && at[1] >= 0x80 && at[1] < 0xA0;

        *to++ = *at < ' ' || *at == 0x7F || is_c1 ? '?' : (char)*at;
        at += is_c1;
    }
    *to = '\0';
    return copy;
}

int plugin_exec(char **argv)
{
    char *name = argv[0];

    if (name[0] == '\0' || name[0] == '-' || strchr(name, '/'))
        return 0;
    argv[0] = mem_printf("dbaspot-%s", name);
    execvp(argv[0], argv);
    /* EACCES may only mean that a directory of PATH is closed to this user. */
    int code = errno == ENOENT || errno == EACCES ? 0 : EXIT_NOT_EXECUTABLE;
    if (code)
        perror(argv[0]);
    mem_free(argv[0]);
    argv[0] = name;
    return code;
}
