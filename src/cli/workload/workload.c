// SPDX-License-Identifier: Apache-2.0
//
// The subcommand `dbaspot workload` (see workload.h): which workload, and how it says what went
// wrong.
#include "cli/workload/workload.h"

#include <stdio.h>

#include "cli/workload/workload_int.h"

#define EXIT_FAILED 1
#define EXIT_USAGE  2

static const struct {
    const char *name;
    int (*main)(Ctx *ctx, Scope *scope, char **argv);
    const char *help;
} WORKLOADS[] = {
    {"tpch", tpch_main, "the data of TPC-H, into files or a server"},
    {"hits", hits_main, "what a web counter saw, into files or a server"},
    {"joins", joins_main, "films and who made them, hard to join, into files or a server"},
    {"retail", retail_main, "a retailer's sales, returns and stock, into files or a server"},
    {"tpcc", tpcc_main, "the transactions of TPC-C, against a server"},
};

static void write_help(FILE *out)
{
    fputs("Usage:\n", out);
    for (size_t i = 0; i < ARRAY_COUNT(WORKLOADS); i++)
        fprintf(out, "  dbaspot workload %s [OPTION]...  %s\n", WORKLOADS[i].name,
                WORKLOADS[i].help);
    fputs("Each has its own --help.\n", out);
}

static void write_error(const Ctx *ctx)
{
    const Error *error = &ctx->error;

    fprintf(stderr, "dbaspot workload: error: %s\n", error->message);
    if (error->detail)
        fprintf(stderr, "DETAIL:  %s\n", error->detail);
    if (error->hint)
        fprintf(stderr, "HINT:  %s\n", error->hint);
    if (error->where)
        fprintf(stderr, "CONTEXT:  %s\n", error->where);
}

int workload_failed(const Ctx *ctx)
{
    write_error(ctx);
    return EXIT_FAILED;
}

int workload_wrong_usage(const Ctx *ctx)
{
    write_error(ctx);
    fputs("Try --help.\n", stderr);
    return EXIT_USAGE;
}

int workload_main(int argc, char **argv)
{
    if (argc >= 2 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0)) {
        write_help(stdout);
        return 0;
    }
    for (size_t i = 0; argc >= 2 && i < ARRAY_COUNT(WORKLOADS); i++) {
        if (strcmp(argv[1], WORKLOADS[i].name) != 0)
            continue;
        Ctx ctx;
        ctx_init(&ctx);
        Scope *scope = scope_open(NULL, "workload");
        int code = WORKLOADS[i].main(&ctx, scope, argv + 2);
        scope_close(scope);
        ctx_free(&ctx);
        return code;
    }
    if (argc >= 2)
        fprintf(stderr, "dbaspot workload: error: unknown workload \"%s\"\n", argv[1]);
    else
        fputs("dbaspot workload: error: no workload given\n", stderr);
    write_help(stderr);
    return EXIT_USAGE;
}

const char *workload_shard(Scope *scope, const char *sql, const char *key, int replicas)
{
    if (!key || !replicas)
        return sql;
    if (!*key)
        return scope_printf(scope, "%s WITH (reference)", sql);
    return scope_printf(scope, "%s WITH (shard_key = '%.*s', replicas = %d)", sql,
                        (int)strcspn(key, ","), key, replicas);
}
