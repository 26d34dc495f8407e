// SPDX-License-Identifier: Apache-2.0
//
// The subcommands that work as SQL clients of a running server, and the frame that they share.
// One thread.
#ifndef DBASPOT_CLI_ADMIN_ADMIN_H
#define DBASPOT_CLI_ADMIN_ADMIN_H

#include "cli/workload/flags.h"
#include "cli/workload/pg_client.h"

#define ADMIN_DEFAULT_URL "postgresql://postgres@127.0.0.1:5432/postgres"
#define ADMIN_URL_HELP    "[$DBASPOT_URL, or " ADMIN_DEFAULT_URL "]\n"

typedef struct Admin {
    Ctx *ctx;
    Scope *scope;
    char **argv;          /* as given, after the subcommand's name */
    const char *words[2]; /* the arguments that are not flags; NULL if there are fewer */
    const char *url;
    int exit_code; /* 0: 1 after an error, else 0 */
} Admin;

int debug_main(int argc, char **argv);
int import_main(int argc, char **argv);
int migrate_main(int argc, char **argv);
int model_main(int argc, char **argv);
int security_main(int argc, char **argv);
int top_main(int argc, char **argv);
/* Replaces the process with dbaspot-NAME from PATH, where NAME is argv[0]. Returns 0 if there is
 * none, and an exit code if it cannot be run. */
int plugin_exec(char **argv);

/* Handles --help, runs the command, reports its error and returns the exit code. */
int admin_run(char **argv, const char *usage, Status (*command)(Admin *admin));
Status admin_parse(Admin *admin, const Flag *flags, size_t flags_count, size_t words_max);
/* An error with the exit code for wrong usage. */
Status admin_misuse(Admin *admin, const char *message);
/* As a JSON string; NULL is null. */
const char *admin_json(Admin *admin, const char *text);
/* Replaces control characters, which must not reach a terminal from other users' text. */
const char *admin_printable(Scope *scope, const char *text);

#endif
