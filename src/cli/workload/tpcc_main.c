// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot workload tpcc`: its command line, and what it asks for in turn: load, run, check. A run
// ends with a check. Called once, by workload_main.
#include "cli/workload/flags.h"
#include "cli/workload/tpcc.h"
#include "cli/workload/workload_int.h"

#include <stdio.h>

static const char HELP[] =
    "Runs the transactions of TPC-C, after the public specification, against a server that speaks\n"
    "PostgreSQL's protocol.\n"
    "\n"
    "Usage:\n"
    "  dbaspot workload tpcc --load URL [--warehouses N] [--replace]\n"
    "  dbaspot workload tpcc --run URL [--terminals N] [--seconds N]\n"
    "  dbaspot workload tpcc --check URL\n"
    "\n"
    "  --load URL      make the tables (postgresql://user@host:port/database) and fill them\n"
    "  --warehouses N  how many: 600,000 rows and 90 MB each (default 1)\n"
    "  --shrink N      warehouses with an N-th of their items and customers (1 to 100)\n"
    "  --replace       drop tables of these names first\n"
    "  --sharded N     on a dbaspot cluster: shard by warehouse, with N replicas\n"
    "  --run URL       order, pay, deliver; tell how many and how fast; then check\n"
    "  --terminals N   connections at work, without keying and thinking (default 8)\n"
    "  --nodes URLS    where the terminals of warehouses 1, 2, ... connect; separated by spaces\n"
    "  --seconds N     for how long (default 10)\n"
    "  --seed N        other transactions of the same kind\n"
    "  --check URL     whether the twelve consistency conditions hold\n"
    "  --quiet         no progress, and only broken conditions\n"
    "  --help          this text\n";

typedef struct Options {
    const char *load, *run, *check, *nodes;
    int64_t warehouses, shrink, terminals, seconds, seed, replicas;
    bool replace, is_quiet, help;
} Options;

static Status parse(Ctx *ctx, Scope *scope, char **argv, Options *out)
{
    Status st = OK;
    const Flag flags[] = {
        {"--load", .text = &out->load},
        {"--run", .text = &out->run},
        {"--check", .text = &out->check},
        {"--warehouses", .number = &out->warehouses, .low = 1, .high = TPCC_WAREHOUSES_MAX},
        {"--shrink", .number = &out->shrink, .low = 1, .high = TPCC_SHRINK_MAX},
        {"--terminals", .number = &out->terminals, .low = 1, .high = TPCC_TERMINALS_MAX},
        {"--seconds", .number = &out->seconds, .low = 1, .high = INT32_MAX},
        {"--seed", .number = &out->seed, .low = 0, .high = INT64_MAX},
        {"--sharded", .number = &out->replicas, .low = 1, .high = 9},
        {"--nodes", .text = &out->nodes},
        {"--replace", .is_given = &out->replace},
        {"--quiet", .is_given = &out->is_quiet},
        {"--help", .is_given = &out->help},
        {"-h", .is_given = &out->help},
    };

    *out = (Options){.warehouses = 1, .shrink = 1, .terminals = 8, .seconds = 10, .seed = 1};
    TRY(flags_parse(ctx, scope, flags, ARRAY_COUNT(flags), argv));
    if (!out->help && !out->load && !out->run && !out->check)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "--load, --run or --check URL must be given");
done:
    return st;
}

static Status load(Ctx *ctx, Scope *scope, const Options *options)
{
    Status st = OK;
    PgClient *client;
    Tpcc tpcc = tpcc_sizes((int)options->warehouses, (int)options->shrink);

    tpcc.replicas = (int)options->replicas;
    TRY(pg_client_open(ctx, scope, options->load, &client));
    TRY(tpcc_load(ctx, client, &tpcc, options->replace, options->is_quiet));
done:
    return st;
}

static Status check(Ctx *ctx, Scope *scope, const char *url, bool is_quiet)
{
    Status st = OK;
    PgClient *client;

    TRY(pg_client_open(ctx, scope, url, &client));
    TRY(tpcc_check(ctx, client, is_quiet));
done:
    return st;
}

static Status run(Ctx *ctx, Scope *scope, const Options *options)
{
    Status st = OK;
    PgClient *client;
    Tpcc tpcc;
    TpccRun run = {.url = options->run,
                   .nodes = options->nodes,
                   .terminals = (int)options->terminals,
                   .seconds = (int)options->seconds,
                   .seed = (uint64_t)options->seed};

    TRY(pg_client_open(ctx, scope, options->run, &client));
    TRY(tpcc_measure(ctx, client, &tpcc));
    TRY(tpcc_run(ctx, &tpcc, &run));
    TRY(tpcc_check(ctx, client, true));
done:
    return st;
}

int tpcc_main(Ctx *ctx, Scope *scope, char **argv)
{
    Options options;
    Status st = parse(ctx, scope, argv, &options);

    if (st != OK)
        return workload_wrong_usage(ctx);
    if (options.help) {
        fputs(HELP, stdout);
        return 0;
    }
    if (options.load)
        st = load(ctx, scope, &options);
    if (st == OK && options.run)
        st = run(ctx, scope, &options);
    if (st == OK && options.check)
        st = check(ctx, scope, options.check, options.is_quiet);
    return st == OK ? 0 : workload_failed(ctx);
}
