// SPDX-License-Identifier: Apache-2.0
//
// The program: finds the subcommand and runs it.
// One thread, from start to end.
#include "cli/admin/admin.h"
#include "cli/cli.h"
#include "cli/stack_trace.h"
#include "cli/workload/workload.h"
#include "os/bundle.h"

#include <stdio.h>

/* jemalloc's word for its settings: what was freed goes back to the system, also when the thread
   that had it sleeps (a large load leaves gigabytes). The largest blocks wait like the others, so
   that the next hash table needs no fresh pages. */
extern const char *malloc_conf __attribute__((visibility("default")));
const char *malloc_conf =
    "background_thread:true,dirty_decay_ms:2000,muzzy_decay_ms:0,oversize_threshold:0";

static const Subcommand subcommands[] = {
    {"server", server_main, "serve a data directory to PostgreSQL clients"},
    {"shell", shell_main, "run SQL on a data directory or a server"},
    {"cluster", cluster_main, "show and administer a replicated cluster"},
    {"branch", branch_main, "create, list, reset and drop branches in an object store"},
    {"gateway", gateway_main, "start servers for branches when clients connect"},
    {"top", top_main, "watch the nodes and queries of a running server"},
    {"debug", debug_main, "collect logs, settings and views for a bug report"},
    {"migrate", migrate_main, "create, apply and revert schema migrations"},
    {"import", import_main, "copy a PostgreSQL database and verify the copy"},
    {"model", model_main, "add a text embedding model from a folder or the Hugging Face Hub"},
    {"check", check_main, "verify a data directory or a running database"},
    {"audit", audit_main, "verify, show and export the audit log"},
    {"encrypt", encrypt_main, "encrypt a data directory in place, or change its master key"},
    {"cert", cert_main, "make certificate authorities and certificates for TLS"},
    {"security", security_main, "report how a server's configuration meets compliance controls"},
    {"backup", backup_main, "back up a running server; list, verify and prune backups"},
    {"restore", restore_main, "restore a backup, to the last commit or to a point in time"},
    {"promote", promote_main, "make a standby a primary"},
    {"attach", attach_main, "let a restored, copied or moved database take its original's place"},
    {"user", user_main, "add, list and drop users of a data directory or a server"},
    {"workload", workload_main, "make the data of TPC-H, run the transactions of TPC-C"},
};

static void usage(FILE *out)
{
    fprintf(out, "dbaspot %s: an HTAP SQL database that speaks PostgreSQL\n\nUsage:\n",
            DBASPOT_VERSION);
    for (size_t i = 0; i < ARRAY_COUNT(subcommands); i++)
        fprintf(out, "  dbaspot %-9s %s\n", subcommands[i].name, subcommands[i].help);
    fprintf(out, "  dbaspot %-9s %s\n", "help",
            "tell about a command; --man prints the manual page");
    fprintf(
        out,
        "\n\"dbaspot COMMAND --help\" tells more. Any other NAME runs dbaspot-NAME from PATH.\n");
}

static const Subcommand *find(const char *name)
{
    for (size_t i = 0; i < ARRAY_COUNT(subcommands); i++)
        if (strcmp(name, subcommands[i].name) == 0)
            return &subcommands[i];
    return NULL;
}

/* help, help COMMAND, help --man */
static int help(int argc, char **argv)
{
    const Subcommand *found = argc > 2 ? find(argv[2]) : NULL;
    char *arguments[] = {argc > 2 ? argv[2] : NULL, "--help", NULL};

    if (found)
        return found->main(2, arguments);
    if (argc > 2 && strcmp(argv[2], "--man") == 0)
        manual_print(subcommands, ARRAY_COUNT(subcommands));
    else
        usage(stdout);
    return 0;
}

int main(int argc, char **argv)
{
    stack_trace_report_crashes();
    bundle_set_environment();
    if (argc >= 2) {
        const Subcommand *found = find(argv[1]);
        if (found)
            return found->main(argc - 1, argv + 1);
        if (strcmp(argv[1], "--version") == 0) {
            printf("dbaspot %s\n", DBASPOT_VERSION);
            return 0;
        }
        if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "help") == 0)
            return help(argc, argv);
        int code = plugin_exec(argv + 1);
        if (code)
            return code;
        fprintf(stderr, "dbaspot: there is no command \"%s\"\n\n", argv[1]);
    }
    usage(stderr);
    return 2;
}
