// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot cluster`: shows and administers a cluster through any of its nodes, as a SQL client.
// A command calls its dbaspot_cluster_ function and repeats it until dbaspot.nodes shows the
// result, so it survives a change of leader. `recover` works on a stopped node. One thread.
#include "cli/admin/cluster_command.h"
#include "cli/cli.h"
#include "cli/workload/pg_client.h"
#include "cluster/cluster.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/thread.h"
#include "shard/backup/cluster_backup.h"

#include <stdio.h>
#include <stdlib.h>

#define DEFAULT_URL  "postgresql://postgres@127.0.0.1:5432/postgres"
#define POLL_NS      INT64_C(50000000)
#define REPEAT_POLLS 100
#define POLLS_MAX    1200

typedef enum IdUse { ID_NONE, ID_OPTIONAL, ID_REQUIRED } IdUse;

typedef struct Action {
    const char *name;
    IdUse id;
    /* Either a command of its own, */
    Status (*run)(Ctx *ctx, Scope *scope, PgClient *client, const ClusterArguments *arguments);
    /* or perhaps a function to call, and then the status. */
    const char *function;
    /* An aggregate over dbaspot.nodes; $1 is the node, $2 the leader before the command. */
    const char *is_done;
    bool stops_node, is_offline;
} Action;

static const Action actions[] = {
    {"status", .id = ID_NONE},
    {"can-stop", ID_OPTIONAL, .run = cluster_check_stop},
    {"repair", ID_OPTIONAL, .run = cluster_run_repair},
    {"recover", ID_NONE, .is_offline = true},
    {"drain", ID_REQUIRED, .function = "drain",
     .is_done = "bool_or(id = $1 AND draining) AND bool_or(id <> $1 AND role = 'leader')"},
    {"resume", ID_REQUIRED, .function = "resume", .is_done = "bool_or(id = $1 AND NOT draining)"},
    {"remove", ID_REQUIRED, .function = "remove", .is_done = "bool_and(id <> $1)",
     .stops_node = true},
    {"finalize", ID_NONE, .function = "finalize",
     .is_done = "bool_and(protocol = newest_protocol)"},
    {"transfer-leader", ID_OPTIONAL, .function = "transfer_leader",
     .is_done = "bool_or(role = 'leader' AND (id = $1 OR $1 = 0 AND id <> $2))"},
};

static void usage(FILE *out)
{
    fputs("Usage: dbaspot cluster status|finalize [URL]\n"
          "       dbaspot cluster can-stop [URL] [NODE] [--wait SECONDS]\n"
          "       dbaspot cluster transfer-leader [URL] [NODE]\n"
          "       dbaspot cluster drain|resume|remove [URL] NODE\n"
          "       dbaspot cluster repair [URL] [SET] [--from replica|store|backup|nothing]\n"
          "                              [--backup DEST] [--force]\n"
          "       dbaspot cluster recover --data DIR [--force] [--stale-sets SET,...]\n"
          "                               [--encryption-key URIS] [--encryption-key-file FILE]\n\n"
          "  status           list the nodes, the sets and what is wrong; works without a quorum\n"
          "  can-stop         exit with 0 if stopping NODE, or the node at URL, leaves every\n"
          "                   quorum intact; --wait polls until it does\n"
          "  transfer-leader  make NODE, or any other voter, the leader\n"
          "  drain            move leadership off NODE, and its vote if a spare node exists\n"
          "  resume           undo drain, as restarting the node does\n"
          "  remove           take NODE out of the cluster for good\n"
          "  finalize         end a rolling upgrade; afterwards no node can go back\n"
          "  repair           show the data at stake in sets that have lost their quorum; with\n"
          "                   --force, found them anew from a surviving replica, the object\n"
          "                   store, the log archive or the backups in DEST, or empty\n"
          "  recover          after the permanent loss of a majority: show how far a stopped\n"
          "                   node's log reaches; with --force, make it a single server; with\n"
          "                   --stale-sets, even if it lacks those sets or has old copies\n\n"
          "  URL, --url URL   any node [" DEFAULT_URL "]\n"
          "  NODE, SET        an id that status shows\n"
          "  --json           print the result as JSON\n\n"
          "All commands but status and can-stop need a superuser, and wait for their effect.\n",
          out);
}

static bool is_number(const char *text)
{
    return text[0] && strlen(text) < 10 && text[strspn(text, "0123456789")] == '\0';
}

static bool read_arguments(int argc, char **argv, ClusterArguments *out)
{
    const struct {
        const char *name, **value;
    } flags[] = {{"--url", &out->url},
                 {"--data", &out->dir},
                 {"--encryption-key", &out->key},
                 {"--encryption-key-file", &out->key_file},
                 {"--from", &out->from},
                 {"--backup", &out->backup},
                 {"--stale-sets", &out->stale_sets},
                 {"--wait", &out->wait}};

    out->action = argc > 1 ? argv[1] : "";
    for (int i = 2; i < argc; i++) {
        const char *arg = argv[i];
        Str flag = {arg, strcspn(arg, "=")};
        const char **value = NULL;
        const char **positional = is_number(arg) ? &out->id : &out->url;

        for (size_t k = 0; k < ARRAY_COUNT(flags); k++)
            value = str_is(flag, flags[k].name) ? flags[k].value : value;
        if (value && (arg[flag.len] || i + 1 < argc))
            *value = arg[flag.len] ? arg + flag.len + 1 : argv[++i];
        else if (strcmp(arg, "--json") == 0)
            out->json = true;
        else if (strcmp(arg, "--force") == 0)
            out->force = true;
        else if (arg[0] == '-' || *positional)
            return false;
        else
            *positional = arg;
    }
    return !out->wait || is_number(out->wait);
}

// --- commands -----------------------------------------------------------------------------------

/* The command would lose its own connection. */
static Status refuse_own_removal(Ctx *ctx, Scope *scope, PgClient *client, const char *node)
{
    Status st = OK;

    TRY(pg_client_execute(
        ctx, client,
        scope_printf(scope, "SELECT FROM dbaspot.nodes WHERE id = %s AND is_local", node)));
    if (pg_client_rows_count(client))
        FAIL(ctx, E_OBJECT_IN_USE,
             "node %s cannot be removed through its own address: give the URL of another node",
             node);
done:
    return st;
}

static Status run_action(Ctx *ctx, Scope *scope, PgClient *client, const Action *action,
                         const char *node)
{
    Status st = OK;
    const char *call = scope_printf(scope, "SELECT dbaspot_cluster_%s(%s)", action->function,
                                    action->id == ID_NONE ? "" : node);
    Event never;

    event_init(&never);
    if (action->stops_node)
        TRY(refuse_own_removal(ctx, scope, client, node));
    TRY(pg_client_prepare(
        ctx, client, "done",
        scope_printf(scope, "SELECT $1::int, $2::int, %s FROM dbaspot.nodes", action->is_done)));
    TRY(pg_client_execute(
        ctx, client,
        scope_printf(scope, "%s, (SELECT id FROM dbaspot.nodes WHERE is_local)", call)));
    const char *values[] = {node, scope_strdup(scope, pg_client_value(client, 0, 1))};
    for (int polls = 1; polls < POLLS_MAX; polls++) {
        event_wait_until(&never, clock_mono_ns() + POLL_NS);
        st = pg_client_run(ctx, client, "done", values, ARRAY_COUNT(values));
        if (st == OK && strcmp(pg_client_value(client, 0, 2), "t") == 0)
            goto done;
        if (st == OK && polls % REPEAT_POLLS == 0)
            st = pg_client_execute(ctx, client, call);
        if (st == E_CONNECTION_FAILURE)
            goto done;
        error_clear(ctx); /* the leader is changing */
    }
    FAIL(ctx, E_QUERY_CANCELED,
         "the command has not taken effect within a minute; see \"dbaspot cluster status\"");
done:
    return st;
}

static Status run_online(Ctx *ctx, const ClusterArguments *arguments, const Action *action)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "cluster command");
    const char *url = arguments->url ? arguments->url : DEFAULT_URL;
    PgClient *client;

    /* --wait also covers a node that has just been started, and does not listen yet. */
    while (clock_mono_ns() < arguments->deadline_ns && pg_client_is_unavailable(url))
        TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
    TRY(pg_client_open(ctx, scope, url, &client));
    TRY(pg_client_execute(ctx, client, "SET dbaspot.consistency = eventual"));
    if (action->function)
        TRY(run_action(ctx, scope, client, action, arguments->id ? arguments->id : "0"));
    TRY(action->run ? action->run(ctx, scope, client, arguments)
                    : cluster_print_status(ctx, scope, client, arguments->json));
done:
    scope_close(scope);
    return st;
}

static void warn(void *arg UNUSED, const char *message)
{
    fprintf(stderr, "dbaspot: warning: %s\n", message);
}

static void print_recovery(const ClusterArguments *arguments, const RecoveredLogs *logs)
{
    const char *separator = "";

    printf(arguments->json ? "{\"term\": %llu, \"index\": %llu, \"sets\": ["
                           : "This node's log ends at term %llu, index %llu.\n",
           (unsigned long long)logs->ends[0].term, (unsigned long long)logs->ends[0].index);
    for (SetId id = 1; id < SETS_MAX; id++) {
        if (logs->ends[id].term == 0)
            continue;
        printf(arguments->json ? "%s{\"set\": %u, \"term\": %llu, \"index\": %llu}"
                               : "%sIts replica of set %u ends at term %llu, index %llu.\n",
               separator, id, (unsigned long long)logs->ends[id].term,
               (unsigned long long)logs->ends[id].index);
        separator = arguments->json ? ", " : "";
    }
    if (arguments->json)
        printf("], \"recovered\": %s}\n", arguments->force ? "true" : "false");
    else if (arguments->force)
        puts("The directory has left its cluster. Start it without --join to found a new one.");
    else
        puts("Nothing was changed. On the survivor with the highest term, then index, repeat\n"
             "with --force. Commits that only the lost nodes had will be gone.");
}

static Status run_recover(Ctx *ctx, const ClusterArguments *arguments)
{
    Status st = OK;
    Settings *settings = settings_new();
    ShardRestore shards = {.warn = warn};
    RecoveredLogs logs;

    TRY(settings_set(ctx, settings, SETTING_DATA_DIRECTORY, str_from(arguments->dir)));
    if (arguments->key)
        TRY(settings_set(ctx, settings, SETTING_ENCRYPTION_KEY, str_from(arguments->key)));
    if (arguments->key_file)
        TRY(settings_set(ctx, settings, SETTING_ENCRYPTION_KEY_FILE,
                         str_from(arguments->key_file)));
    TRY(shard_restore_parse_sets(ctx, arguments->stale_sets, &shards));
    TRY(shard_recover(ctx, settings, &shards, !arguments->force, &logs));
    print_recovery(arguments, &logs);
done:
    settings_free(settings);
    return st;
}

int cluster_main(int argc, char **argv)
{
    ClusterArguments arguments = {0};
    const Action *action = NULL;
    bool is_valid = read_arguments(argc, argv, &arguments);

    Ctx ctx;

    if (argc > 1 && strcmp(argv[argc - 1], "--help") == 0) {
        usage(stdout);
        return 0;
    }
    for (size_t i = 0; i < ARRAY_COUNT(actions); i++)
        action = strcmp(arguments.action, actions[i].name) == 0 ? &actions[i] : action;
    if (!is_valid || !action || action->id == (arguments.id ? ID_NONE : ID_REQUIRED) ||
        action->is_offline != (arguments.dir && arguments.dir[0])) {
        usage(stderr);
        return 2;
    }
    if (arguments.wait)
        arguments.deadline_ns = clock_mono_ns() + strtoll(arguments.wait, NULL, 10) * 1000000000;
    ctx_init(&ctx);
    Status st =
        action->is_offline ? run_recover(&ctx, &arguments) : run_online(&ctx, &arguments, action);
    int code = st == OK ? 0 : cli_fail(&ctx);
    ctx_free(&ctx);
    return code;
}
