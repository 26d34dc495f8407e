// SPDX-License-Identifier: Apache-2.0
//
// Parses a command line, opens the repository and runs the command. The first signal cancels it so
// that it can clean up; a second one ends the process. See command.h.
#include "cli/backup/command.h"

#include "cli/cli.h"
#include "cli/workload/flags.h"
#include "cluster/members.h"
#include "os/clock.h"
#include "os/host.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#define BAR_FULL  "########################"
#define BAR_EMPTY "........................"
#define DRAW_NS   INT64_C(125000000)

static _Atomic bool interrupted;

static void interrupt(int number)
{
    interrupted = true;
    signal(number, SIG_DFL);
}

SizeText size_text(uint64_t bytes)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    double value = (double)bytes;
    size_t unit = 0;
    SizeText out;

    for (; value >= 1024 && unit + 1 < ARRAY_COUNT(units); unit++)
        value /= 1024;
    snprintf(out.text, sizeof out.text, "%.*f %s", unit > 0, value, units[unit]);
    return out;
}

static bool draw_bar(void *arg, uint64_t done_bytes, uint64_t total_bytes)
{
    BackupCommand *command = arg;
    int64_t now_ns = clock_mono_ns();

    if (now_ns - command->drawn_ns < DRAW_NS || done_bytes == 0)
        return true;
    double share = (double)done_bytes / (double)total_bytes;
    double seconds = (double)(now_ns - command->started_ns + 1) / 1e9;
    int filled = (int)(share * (sizeof BAR_FULL - 1));
    command->drawn_ns = now_ns;
    command->has_bar = isatty(STDERR_FILENO);
    fprintf(stderr, "[%.*s%s] %3.0f %%  %s  %s/s  %.0f s left%s", filled, BAR_FULL,
            &BAR_EMPTY[filled], share * 100, size_text(done_bytes).text,
            size_text((uint64_t)((double)done_bytes / seconds)).text, seconds / share - seconds,
            command->has_bar ? "\033[K\r" : "\n");
    return true;
}

void backup_command_clear_bar(BackupCommand *command)
{
    if (command->has_bar)
        fputs("\033[K", stderr);
    command->has_bar = false;
}

/* Takes the argument that is neither an option nor an option's value out of the list. */
static Status take_operand(Ctx *ctx, const Flag *flags, size_t count, char **arguments,
                           const char **out)
{
    char **kept = arguments;
    bool is_value = false;

    for (; *arguments; arguments++) {
        bool is_operand = !is_value && **arguments != '-';

        if (is_operand && *out) /* not repeated: it may be a URL with a password */
            return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "too many arguments");
        if (is_operand)
            *out = *arguments;
        else
            *kept++ = *arguments;
        is_value = !is_value && !is_operand && !strchr(*arguments, '=');
        for (size_t i = 0; i < count; i++)
            is_value = is_value && !(flags[i].is_given && strcmp(flags[i].name, *arguments) == 0);
    }
    *kept = NULL;
    return OK;
}

static Status parse(Ctx *ctx, const BackupCommandSpec *spec, char **arguments, BackupCommand *into)
{
    static const SettingInfo rate = {
        .name = "--max-rate", .unit = SETTING_UNIT_BYTES, .low = 1024, .high = INT64_MAX};
    Status st = OK;
    bool is_of_branches = strstr(spec->required, "--object-store") != NULL;
    Flag flags[] = {
        {"URL", .text = &into->url},
        {"NAME", .text = &into->branch},
        {"--from", .text = is_of_branches ? &into->parent : &into->location},
        {"--to", .text = &into->location},
        {"--object-store", .text = &into->object_store},
        {"--branch", .text = &into->branch},
        {"--data", .text = &into->dir},
        {"--at", .text = &into->at},
        {"--backup", .text = &into->backup_id},
        {"--timeline", .text = &into->timeline},
        {rate.name, .text = &into->rate},
        {"--encryption-key", .text = &into->key},
        {"--encryption-key-file", .text = &into->key_file},
        {"--memory-limit", .text = &into->memory_limit},
        {"--keep", .number = &into->keep, .low = 1, .high = UINT32_MAX},
        {"--full", .is_given = &into->full},
        {"--quiet", .is_given = &into->quiet},
        {"--progress", .is_given = &into->progress},
        {"--json", .is_given = &into->json},
        {"--dry-run", .is_given = &into->dry_run},
        {"--allow-partial", .is_given = &into->allows_partial},
        {"--stale-sets", .text = &into->stale_sets},
        {"--keep-shards", .is_given = &into->keeps_shards},
        {"--region", .text = &into->region},
        {"--attach", .is_given = &into->attaches},
        {"--force", .is_given = &into->is_forced},
        {"--roll-back-prepared", .is_given = &into->rolls_back_prepared},
        {"--nodes", .number = &into->nodes, .low = 1, .high = MEMBERS_MAX},
    };
    int64_t bytes_per_second = 0;
    size_t count = 0;

    for (size_t i = 0; i < ARRAY_COUNT(flags); i++) {
        const char *word = scope_printf(into->scope, "%s ", flags[i].name);

        if (strstr(spec->required, word) || strstr(spec->optional, word))
            flags[count++] = flags[i];
    }
    into->object_store = is_of_branches ? host_variable("DBASPOT_OBJECT_STORE") : NULL;
    const char *none = "";
    bool has_operand = !is_of_branches || flags[0].text == &into->branch;
    TRY(take_operand(ctx, flags, count, arguments, has_operand ? flags[0].text : &none));
    TRY(flags_parse(ctx, into->scope, flags, count, arguments));
    for (size_t i = 0; i < count; i++) {
        bool is_unset =
            (flags[i].text && !*flags[i].text) || (flags[i].number && !*flags[i].number);

        if (is_unset && strstr(spec->required, flags[i].name))
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "%s is required", flags[i].name);
    }
    if (into->rate)
        TRY(setting_parse_int(ctx, &rate, str_from(into->rate), &bytes_per_second));
    into->meter = (Meter){.bytes_per_second = (uint64_t)bytes_per_second, .arg = into};
    if (into->progress || (!into->quiet && isatty(STDERR_FILENO)))
        into->meter.report = draw_bar;
done:
    return st;
}

static void free_settings(void *settings)
{
    settings_free(settings);
}

Status backup_command_settings(Ctx *ctx, const BackupCommand *command, Settings **out)
{
    Status st = OK;

    *out = settings_new();
    scope_defer(command->scope, free_settings, *out);
    if (command->object_store)
        TRY(settings_set(ctx, *out, SETTING_OBJECT_STORE, str_from(command->object_store)));
    if (command->key)
        TRY(settings_set(ctx, *out, SETTING_ENCRYPTION_KEY, str_from(command->key)));
    if (command->key_file)
        TRY(settings_set(ctx, *out, SETTING_ENCRYPTION_KEY_FILE, str_from(command->key_file)));
done:
    return st;
}

int backup_command_main(const BackupCommandSpec *spec, char **arguments)
{
    Status st = OK;
    Ctx ctx = {.cancel = &interrupted};
    int failure = 2;

    for (char **argument = arguments; *argument; argument++) {
        if (strcmp(*argument, "--help") == 0)
            return fputs(spec->usage, stdout) < 0;
    }
    BackupCommand command = {.scope = scope_open(NULL, "command"),
                             .key = host_variable("DBASPOT_ENCRYPTION_KEY"),
                             .key_file = host_variable("DBASPOT_ENCRYPTION_KEY_FILE"),
                             .started_ns = clock_mono_ns()};
    TRY(parse(&ctx, spec, arguments, &command));
    failure = 1;
    if (command.location || command.object_store) {
        signal(SIGINT, interrupt);
        signal(SIGTERM, interrupt);
        signal(SIGPIPE, SIG_IGN);
    }
    if (command.location)
        TRY(repository_open(&ctx, command.scope, command.location, &command.repository));
    TRY(spec->run(&ctx, &command));
done:
    backup_command_clear_bar(&command);
    fflush(stdout);
    if (st == E_QUERY_CANCELED)
        fputs("dbaspot: interrupted\n", stderr);
    else if (st != OK)
        cli_fail(&ctx);
    if (failure == 2)
        fprintf(stderr, "\n%s", spec->usage);
    ctx_free(&ctx);
    scope_close(command.scope);
    return st == OK ? 0 : failure;
}
