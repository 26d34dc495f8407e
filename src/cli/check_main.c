// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot check`: reads all of a data directory that nobody has open, or has a running server
// check its database, and says what is wrong and where. Nothing in the directory is changed. One
// thread.
#include "base/memory.h"
#include "cli/admin/admin.h"
#include "cli/cli.h"
#include "cluster/log/raft_log.h"
#include "node/check.h"
#include "os/kms/kms.h"
#include "shard/balance/set_table.h"

#include <stdio.h>

static void usage(FILE *out)
{
    fputs(
        "Usage: dbaspot check DIR [--encryption-key URIS] [--encryption-key-file FILE]\n"
        "       dbaspot check URL\n\n"
        "Reads all of a data directory that no server has open, and changes nothing: the "
        "checksums\n"
        "of the log and of every file, the order of keys, every row of every table, and whether\n"
        "each index agrees with its table. Each problem is a line, with file and place.\n"
        "Copies with equal contents have the same logical checksum, however they are stored.\n\n"
        "With a URL, the running server verifies the table files on all nodes of its cluster, and\n"
        "then the indexes of all databases. The role must be a superuser.\n\n"
        "Exit status: 0: all is well. 1: there are problems, or the check could not be done.\n"
        "2: wrong usage.\n",
        out);
}

static void print_problem(void *arg UNUSED, const Error *error)
{
    printf("%s\n", error->message);
    if (error->detail)
        printf("  %s\n", error->detail);
    if (error->hint)
        printf("  %s\n", error->hint);
}

/* Returns the number of problems. */
static uint64_t check_raft_files(const char *dir, const Settings *settings)
{
    Scope *scope = scope_open(NULL, "raft files");
    RaftLogOptions options = {.files = files_os(),
                              .dir = dir,
                              .keys = kms_provider_from_settings(scope, settings),
                              .read_only = true};
    NodeState *state = scope_new(scope, NodeState);
    RaftLog *log = NULL;
    bool is_member = false;
    Ctx ctx = {0};

    Status st = node_is_cluster_member(&ctx, dir, &is_member);
    if (st == OK && is_member)
        st = raftlog_open(&ctx, &options, state, &log);
    if (st != OK)
        print_problem(NULL, &ctx.error);
    raftlog_close(log);
    ctx_free(&ctx);
    scope_close(scope);
    return st != OK;
}

static Status check_database(Ctx *ctx, const char *dir, const Settings *settings, CheckCounts *out)
{
    StorageReport report = {.problem = print_problem};
    Status st = node_check(ctx, &(NodeOptions){.dir = dir, .settings = settings}, &report, out);

    if (st == OK)
        out->problems += check_raft_files(dir, settings);
    return st;
}

/* A state file that cannot be read is left to check_raft_files. */
static bool awaits_first_snapshot(const char *dir)
{
    Scope *scope = scope_open(NULL, "raft state");
    NodeState *state = scope_new(scope, NodeState);
    Ctx ctx = {0};
    bool awaits =
        state_file_read(&ctx, scope, files_os(), dir, state) == OK && state->base.index == 0;

    ctx_free(&ctx);
    scope_close(scope);
    return awaits;
}

/* The node's replicas of the sets. */
static int check_sets(const char *home, const Settings *settings)
{
    int code = 0;
    Ctx ctx;

    ctx_init(&ctx);
    for (SetId id = 1; id < SETS_MAX; id++, error_clear(&ctx)) {
        char *dir = mem_printf("%s/" NODE_SETS_DIR "/%u", home, id);
        CheckCounts counts = {0};
        bool exists = false;
        if (node_is_cluster_member(&ctx, dir, &exists) == OK && exists &&
            awaits_first_snapshot(dir))
            printf("set %u: this replica has not received its data yet\n", id);
        else if (exists && check_database(&ctx, dir, settings, &counts) != OK)
            code |= cli_fail(&ctx);
        else if (exists)
            printf("set %u: logical checksum %016llx, %llu shards with %llu rows: %llu problems\n",
                   id, (unsigned long long)counts.checksum, (unsigned long long)counts.shards,
                   (unsigned long long)counts.rows, (unsigned long long)counts.problems);
        code |= counts.problems > 0;
        mem_free(dir);
    }
    return code;
}

static int check_dir(const char *dir, const Settings *settings)
{
    CheckCounts counts;
    int code;
    Ctx ctx;

    ctx_init(&ctx);
    kms_cache_hold(); /* the sets mostly share the wrapping key */
    if (check_database(&ctx, dir, settings, &counts) == OK) {
        if (counts.problems == 0)
            printf("logical checksum: %016llx\n", (unsigned long long)counts.checksum);
        printf("%llu tables with %llu rows, %llu indexes: %llu problems\n",
               (unsigned long long)counts.tables, (unsigned long long)counts.rows,
               (unsigned long long)counts.indexes, (unsigned long long)counts.problems);
        code = check_sets(dir, settings) || counts.problems > 0;
    } else {
        code = cli_fail(&ctx);
    }
    kms_cache_release();
    ctx_free(&ctx);
    return code;
}

static void print_findings(Scope *scope, const PgClient *client)
{
    int count = pg_client_rows_count(client);

    for (int row = 0; row < count; row++) {
        const char *detail = pg_client_value(client, row, 1);

        puts(admin_printable(scope, pg_client_value(client, row, 0)));
        if (detail[0])
            printf("  %s\n", admin_printable(scope, detail));
    }
    printf("%d problems\n", count);
}

static int check_server(const char *url)
{
    Scope *scope = scope_open(NULL, "check");
    PgClient *client;
    Ctx ctx = {0};
    int code;

    if (pg_client_open(&ctx, scope, url, &client) == OK &&
        pg_client_execute(&ctx, client, "SET statement_timeout = 0") == OK &&
        pg_client_execute(
            &ctx, client,
            "SELECT concat_ws(': ', 'node ' || node, 'set ' || set_id, message), detail "
            "FROM pg_catalog.dbaspot_check()") == OK) {
        print_findings(scope, client);
        code = pg_client_rows_count(client) > 0;
    } else {
        code = cli_fail(&ctx);
    }
    ctx_free(&ctx);
    scope_close(scope);
    return code;
}

static bool is_url(const char *text)
{
    return strncmp(text, "postgres://", 11) == 0 || strncmp(text, "postgresql://", 13) == 0;
}

int check_main(int argc, char **argv)
{
    Settings *settings = settings_new();
    int code = 2;
    Ctx ctx;

    if (argc == 2 && strcmp(argv[1], "--help") == 0) {
        usage(stdout);
        code = 0;
        goto done;
    }
    ctx_init(&ctx);
    if (cli_settings(&ctx, settings, NULL, &argc, argv) != OK)
        (void)cli_fail(&ctx);
    else if (argc == 2 && argv[1][0] != '-')
        code = is_url(argv[1]) ? check_server(argv[1]) : check_dir(argv[1], settings);
    else
        usage(stderr);
    ctx_free(&ctx);
done:
    settings_free(settings);
    return code;
}
