// SPDX-License-Identifier: Apache-2.0
//
// The manual page dbaspot(1), printed by `dbaspot help --man`: made from the tables that the
// program itself works by, so that it cannot say anything else. Called by main, on its thread.
#include "cli/cli.h"
#include "cli/shell/command/help.h"

#include <stdio.h>

static void section(HelpWriter *writer, const char *title)
{
    strbuf_printf(&writer->text, ".SH %s\n", title);
}

static void add_settings(HelpWriter *writer)
{
    StrBuf name, text;

    strbuf_init(&name);
    strbuf_init(&text);
    for (int id = 0; id < SETTINGS_COUNT; id++) {
        const SettingInfo *info = setting_info((SettingId)id);
        if (info->context == SETTING_CONTEXT_INTERNAL || info->no_effect)
            continue;
        strbuf_clear(&name);
        strbuf_clear(&text);
        strbuf_printf(&name, "%s = %s", info->name, info->initial[0] ? info->initial : "''");
        strbuf_append_c(&text, info->help);
        if (info->choices)
            strbuf_printf(&text, " One of %s.", info->choices);
        help_item(writer, strbuf_c(&name), strbuf_c(&text));
    }
    strbuf_free(&name);
    strbuf_free(&text);
}

static void add_shell(HelpWriter *writer)
{
    section(writer, "SHELL");
    help_text(writer, "dbaspot shell [FLAGS] [DIR | :memory: | postgresql://USER@HOST:PORT/DB]");
    help_text(writer,
              "Opens a data directory in its own process, or connects to a server, and runs "
              "SQL typed, piped, or given by flags. Its flags:");
    help_flags(writer);
    help_commands(writer);
    help_title(writer, "Options of output (\\pset)");
    help_print_options(writer);
    help_title(writer, "Variables (\\set)");
    help_variables(writer);
}

static void add_rest(HelpWriter *writer)
{
    section(writer, "FILES");
    help_item(writer, "~/.dbaspotrc", "What the shell runs when it starts, unless -X is given.");
    help_item(writer, "~/.dbaspot_history", "The shell's history.");
    section(writer, "ENVIRONMENT");
    help_item(writer, "DBASPOT_NAME", "The setting NAME of a server, or of the engine in a shell.");
    help_item(writer, "PAGER, PSQL_PAGER", "The shell's pager; less if neither is set.");
    help_item(writer, "EDITOR, VISUAL, PSQL_EDITOR", "The editor of \\e.");
    help_item(writer, "NO_COLOR", "If set, messages have no colours.");
    help_item(writer, "PGPASSWORD, PGSSLMODE, ...", "What libpq reads, for a server.");
    section(writer, "EXIT STATUS");
    help_text(writer,
              "0: done. 1: it failed. 2: wrong usage; of the shell: no connection. 3, of the "
              "shell: a script ended at an error, as ON_ERROR_STOP asks.");
}

void manual_print(const Subcommand *subcommands, size_t count)
{
    HelpWriter writer = {.is_manual = true};

    strbuf_init(&writer.text);
    strbuf_append_c(&writer.text, ".TH DBASPOT 1 \"\" \"dbaspot " DBASPOT_VERSION "\"\n");
    section(&writer, "NAME");
    help_text(&writer, "dbaspot - an HTAP SQL database that speaks PostgreSQL");
    section(&writer, "SYNOPSIS");
    help_text(&writer, "dbaspot COMMAND [FLAGS] [ARGUMENTS]");
    section(&writer, "COMMANDS");
    for (size_t i = 0; i < count; i++)
        help_item(&writer, subcommands[i].name, subcommands[i].help);
    help_text(&writer, "\"dbaspot COMMAND --help\" tells the flags of each.");
    section(&writer, "SERVER");
    help_text(&writer, "dbaspot server --data DIR [--SETTING=VALUE ...]");
    help_text(&writer,
              "Every setting is a flag (with - for _ and .), a variable of the environment "
              "(DBASPOT_NAME), and a line of a file given by --config. With its default:");
    add_settings(&writer);
    add_shell(&writer);
    add_rest(&writer);
    fputs(strbuf_c(&writer.text), stdout);
    strbuf_free(&writer.text);
}
