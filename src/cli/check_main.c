// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot check`: reads all of a data directory that nobody has open, and says what is wrong in it
// and where. Nothing in it is changed. One thread.
#include "base/memory.h"
#include "cli/cli.h"
#include "node/check.h"
#include "os/kms/kms.h"
#include "shard/balance/set_table.h"

#include <stdio.h>

static void usage(FILE *out)
{
    fputs("Usage: dbaspot check DIR [--encryption-key URIS] [--encryption-key-file FILE]\n\n"
          "Reads all of a data directory that no server has open, and changes nothing: the "
          "checksums\n"
          "of the log and of every file, the order of keys, every row of every table, and whether\n"
          "each index agrees with its table. Each problem is a line, with file and place.\n"
          "Copies with equal contents have the same logical checksum, however they are stored.\n\n"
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

/* The node's replicas of the sets. */
static int check_sets(const char *home, const Settings *settings)
{
    StorageReport report = {.problem = print_problem};
    int code = 0;
    Ctx ctx;

    ctx_init(&ctx);
    for (SetId id = 1; id < SETS_MAX; id++, error_clear(&ctx)) {
        char *dir = mem_printf("%s/" NODE_SETS_DIR "/%u", home, id);
        CheckCounts counts = {0};
        bool exists = false;
        if (node_is_cluster_member(&ctx, dir, &exists) == OK && exists &&
            node_check(&ctx, &(NodeOptions){.dir = dir, .settings = settings}, &report, &counts) !=
                OK)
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
    StorageReport report = {.problem = print_problem};
    NodeOptions options = {.dir = dir, .settings = settings};
    CheckCounts counts;
    int code;
    Ctx ctx;

    ctx_init(&ctx);
    kms_cache_hold(); /* the sets mostly share the wrapping key */
    if (node_check(&ctx, &options, &report, &counts) == OK) {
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
        code = check_dir(argv[1], settings);
    else
        usage(stderr);
    ctx_free(&ctx);
done:
    settings_free(settings);
    return code;
}
