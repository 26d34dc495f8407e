// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot workload tpch`, `hits`, `joins` and `retail`, which only make data: read the command
// line, make the sinks that it asks for and fill them table by table.
#include "cli/workload/csv_files.h"
#include "cli/workload/flags.h"
#include "cli/workload/hits.h"
#include "cli/workload/pg_loader.h"
#include "cli/workload/related.h"
#include "cli/workload/tpch.h"
#include "cli/workload/tpch_schema.h"
#include "cli/workload/workload_int.h"
#include "os/sysinfo.h"

#include <stdio.h>

static const char TPCH_HELP[] =
    "Makes the data of a TPC-H database, after the public specification.\n"
    "\n"
    "Usage: dbaspot workload tpch [--scale N] --out DIR | --load URL [OPTION]...\n"
    "\n"
    "  --scale N       size: 1 is 1 GB and 8.7 million rows; 0.001 to 100000 (default 1)\n"
    "  --sharded N     on a dbaspot cluster: shard the large tables, with N replicas\n";

static const char HITS_HELP[] =
    "Makes what a web counter saw: one table of 100 columns, as skewed as the web.\n"
    "\n"
    "Usage: dbaspot workload hits [--rows N] --out DIR | --load URL [OPTION]...\n"
    "\n"
    "  --rows N        size (default 10000000, which are 8 GB)\n";

static const char JOINS_HELP[] =
    "Makes a database of films: 22 tables, skewed and correlated, hard on the order of joins.\n"
    "\n"
    "Usage: dbaspot workload joins [--scale N] --out DIR | --load URL [OPTION]...\n"
    "\n"
    "  --scale N       size: 1 is 6 million rows; 0.001 to 100 (default 1)\n";

static const char RETAIL_HELP[] =
    "Makes the database of a retailer: sales in three ways, returns, stock, and all they refer "
    "to.\n"
    "\n"
    "Usage: dbaspot workload retail [--scale N] --out DIR | --load URL [OPTION]...\n"
    "\n"
    "  --scale N       size: 1 is 4 million rows; 0.001 to 100 (default 1)\n";

static const char HELP[] =
    "  --out DIR       write DIR/TABLE.csv (RFC 4180, with a header line)\n"
    "  --load URL      make the tables with their keys on a server that speaks PostgreSQL's\n"
    "                  protocol (postgresql://user@host:port/database) and fill them by COPY\n"
    "  --replace       with --load: drop tables of these names first\n"
    "  --batch ROWS    with --load: a COPY of its own for about every ROWS rows\n"
    "  --threads N     make N pieces at once, with --load over N connections\n"
    "                  (default: --out one for each core, --load 1)\n"
    "  --seed N        other rows of the same kind\n"
    "  --schema        only print the statements: tables, foreign keys, statistics\n"
    "  --quiet         no progress\n"
    "  --help          this text\n"
    "\n"
    "The same size and seed give the same rows, however they are made.\n";

typedef struct Options {
    double scale; /* of tpch */
    int64_t rows; /* of hits */
    const char *directory;
    const char *url;
    bool replace;
    int64_t batch_rows;
    int64_t threads; /* 0: by what is made */
    int64_t seed;
    int64_t replicas;
    bool schema;
    bool can_shard;
    bool is_quiet;
    bool help;
} Options;

/* `size` is the workload's own flag; the others keep what they have if they are not given. */
static Status parse(Ctx *ctx, Scope *scope, char **argv, Flag size, Options *out)
{
    Status st = OK;
    const Flag flags[] = {
        size,
        {"--out", .text = &out->directory},
        {"--load", .text = &out->url},
        {"--batch", .number = &out->batch_rows, .low = 1, .high = INT64_MAX},
        {"--threads", .number = &out->threads, .low = 1, .high = FILL_WORKERS_MAX},
        {"--seed", .number = &out->seed, .low = 0, .high = INT64_MAX},
        {"--sharded", .number = &out->replicas, .low = 1, .high = 9},
        {"--replace", .is_given = &out->replace},
        {"--schema", .is_given = &out->schema},
        {"--quiet", .is_given = &out->is_quiet},
        {"--help", .is_given = &out->help},
        {"-h", .is_given = &out->help},
    };

    TRY(flags_parse(ctx, scope, flags, ARRAY_COUNT(flags), argv));
    if (!out->help && !out->schema && !out->directory == !out->url)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "either --out DIR or --load URL must be given");
    if (out->replicas && !out->can_shard)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "this workload has no --sharded");
    if (!out->url && (out->replace || out->batch_rows))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "--replace and --batch go with --load");
done:
    return st;
}

static Status fill_all(Ctx *ctx, const Fill *fill, const FillData *data)
{
    Status st = OK;

    for (int i = 0; i < data->tables_count; i++)
        TRY(fill_table(ctx, fill, &data->tables[i]));
done:
    return st;
}

static Status write_files(Ctx *ctx, Scope *scope, const Options *options, const FillData *data)
{
    FillSink *sinks[FILL_WORKERS_MAX];
    int64_t cores = MIN(sysinfo_cores(), FILL_WORKERS_MAX);
    int threads = (int)(options->threads ? options->threads : cores);
    Fill fill = {CSV_EOL_CRLF, sinks, threads, options->is_quiet};
    Status st = OK;

    TRY(csv_files_open(ctx, scope, options->directory, threads, sinks));
    TRY(fill_all(ctx, &fill, data));
done:
    return st;
}

static Status make_tables(Ctx *ctx, Scope *scope, PgLoader *loader, const FillData *data,
                          bool replace)
{
    Status st = OK;

    for (int i = data->tables_count - 1; replace && i >= 0; i--)
        TRY(pg_loader_execute(
            ctx, loader, scope_printf(scope, "DROP TABLE IF EXISTS %s", data->tables[i].name)));
    for (int i = 0; i < data->tables_count; i++)
        TRY(pg_loader_execute(ctx, loader, data->tables[i].create_sql));
done:
    if (st == E_DUPLICATE_TABLE)
        error_hint(ctx, "Load into an empty database, or give --replace.");
    return st;
}

/* Runs a statement that a server may lack (0A000): says so and goes on. */
static Status execute_if_supported(Ctx *ctx, PgLoader *loader, const char *sql, bool is_quiet)
{
    Status st = pg_loader_execute(ctx, loader, sql);

    if (st != E_FEATURE_NOT_SUPPORTED)
        return st;
    if (!is_quiet)
        fprintf(stderr, "notice: left out: %s (the server says: %s)\n", sql, ctx->error.message);
    error_clear(ctx);
    return OK;
}

static Status load_server(Ctx *ctx, Scope *scope, const Options *options, const FillData *data)
{
    FillSink *sinks[FILL_WORKERS_MAX];
    int threads = (int)(options->threads ? options->threads : 1);
    Fill fill = {CSV_EOL_LF, sinks, threads, options->is_quiet};
    PgLoader *first = NULL;
    Status st = OK;

    for (int i = 0; i < threads; i++) {
        PgLoader *loader;

        TRY(pg_loader_open(ctx, scope, options->url, &loader));
        sinks[i] = pg_loader_sink(loader, options->batch_rows);
        first = first ? first : loader;
    }
    TRY(make_tables(ctx, scope, first, data, options->replace));
    TRY(fill_all(ctx, &fill, data));
    for (const char *const *sql = data->finish_sql; *sql; sql++)
        TRY(execute_if_supported(ctx, first, *sql, options->is_quiet));
done:
    return st;
}

static int print_schema(const FillData *data)
{
    for (int i = 0; i < data->tables_count; i++)
        printf("%s;\n", data->tables[i].create_sql);
    for (const char *const *sql = data->finish_sql; *sql; sql++)
        printf("%s;\n", *sql);
    return 0;
}

static int make(Ctx *ctx, Scope *scope, const Options *options, const FillData *data)
{
    if (options->schema)
        return print_schema(data);
    Status st = options->url ? load_server(ctx, scope, options, data)
                             : write_files(ctx, scope, options, data);

    return st == OK ? 0 : workload_failed(ctx);
}

static int help(const char *first)
{
    fputs(first, stdout);
    fputs(HELP, stdout);
    return 0;
}

int tpch_main(Ctx *ctx, Scope *scope, char **argv)
{
    Tpch *tpch = scope_new(scope, Tpch);
    Options options = {.scale = 1, .seed = TPCH_SEED_DEFAULT, .can_shard = true};
    Flag size = {"--scale", .fraction = &options.scale};
    FillData data;
    Status st = parse(ctx, scope, argv, size, &options);

    if (st == OK && options.help)
        return help(TPCH_HELP);
    if (st == OK)
        st = tpch_init(ctx, options.scale, (uint64_t)options.seed, tpch);
    if (st != OK)
        return workload_wrong_usage(ctx);
    tpch_schema_data(scope, tpch, &data);
    for (TpchTable table = 0; table < TPCH_TABLES; table++)
        data.tables[table].create_sql =
            workload_shard(scope, data.tables[table].create_sql, tpch_schema_shard_key(table),
                           (int)options.replicas);
    return make(ctx, scope, &options, &data);
}

int hits_main(Ctx *ctx, Scope *scope, char **argv)
{
    Hits *hits = scope_new(scope, Hits);
    Options options = {.rows = HITS_ROWS_DEFAULT, .seed = HITS_SEED_DEFAULT};
    Flag size = {"--rows", .number = &options.rows, .low = 1, .high = HITS_ROWS_MAX};
    FillData data;
    Status st = parse(ctx, scope, argv, size, &options);

    if (st == OK && options.help)
        return help(HITS_HELP);
    if (st == OK)
        st = hits_init(ctx, options.rows, (uint64_t)options.seed, hits);
    if (st != OK)
        return workload_wrong_usage(ctx);
    hits_data(scope, hits, &data);
    return make(ctx, scope, &options, &data);
}

static int related_main(Ctx *ctx, Scope *scope, char **argv, RelatedWorkload workload,
                        const char *help_text)
{
    Related *related = scope_new(scope, Related);
    Options options = {.scale = 1, .seed = RELATED_SEED_DEFAULT};
    Flag size = {"--scale", .fraction = &options.scale};
    FillData data;
    Status st = parse(ctx, scope, argv, size, &options);

    if (st == OK && options.help)
        return help(help_text);
    if (st == OK)
        st = related_init(ctx, scope, workload, options.scale, (uint64_t)options.seed, related);
    if (st != OK)
        return workload_wrong_usage(ctx);
    related_data(scope, related, &data);
    return make(ctx, scope, &options, &data);
}

int joins_main(Ctx *ctx, Scope *scope, char **argv)
{
    return related_main(ctx, scope, argv, RELATED_JOINS, JOINS_HELP);
}

int retail_main(Ctx *ctx, Scope *scope, char **argv)
{
    return related_main(ctx, scope, argv, RELATED_RETAIL, RETAIL_HELP);
}
