// SPDX-License-Identifier: Apache-2.0
//
// ANALYZE: one pass over the table, or over the beginnings of many pieces of a very large one;
// every row is counted and sketched, and up to 30,000 of them are kept, in their order: each with
// the same chance, which is halved, with the sample, whenever that gets full. Statistics go into
// the table's catalog object. One thread.
#include "commands/analyze/column_sample.h"
#include "commands/ddl_int.h"

#include "base/hash.h"
#include "catalog/extended/statistics_object.h"
#include "catalog/table_layout.h"
#include "txn/remote.h"
#include "types/compare.h"

#include <math.h>
#include <stdlib.h>

/* Tables up to this many rows are read whole. */
#define FULL_SCAN_ROWS  10000000
#define PIECES_MAX      256
/* The sample: fewer rows of very wide tables, and under a small memory limit. */
#define SAMPLE_ROWS_MAX 30000
#define SAMPLE_ROWS_MIN 1000
#define SAMPLE_VALUES   3000000
/* It may take this part of the pool, if its strings have about so many bytes. */
#define POOL_SHARE      4
#define STRING_BYTES    64
/* What the statistics keep of it. */
#define KEPT_ROWS_MAX   500
#define KEPT_BYTES_MAX  65536
/* What is aimed at, if the number of rows is right. */
#define SAMPLE_FILLED   0.95

typedef struct Sampler {
    Ddl *d;
    const Table *table;
    const Snapshot *snapshot;
    Scope *scope;
    ColumnSample *columns;
    uint32_t *positions; /* of all columns */
    uint64_t *hashes;
    uint32_t kept_max;
    uint32_t kept;
    uint64_t scanned;
    uint64_t next; /* the next row to keep */
    double share;  /* of the rows that are kept */
    uint64_t random;
} Sampler;

/* In (0, 1); the same for the same table, so that ANALYZE can be repeated. */
static double next_random(Sampler *sampler)
{
    sampler->random += 0x9e3779b97f4a7c15ULL;
    return ((double)(hash_u64(sampler->random) >> 11) + 0.5) / 9007199254740992.0;
}

static void skip_rows(Sampler *sampler)
{
    double skip =
        sampler->share < 1 ? floor(log(next_random(sampler)) / log1p(-sampler->share)) : 0;

    sampler->next += skip < 1e18 ? (uint64_t)skip + 1 : UINT64_MAX / 2;
}

/* Drops about half of the sample. */
static void thin_out(Sampler *sampler)
{
    uint32_t kept = 0;

    for (uint32_t place = 0; place < sampler->kept; place++) {
        if (next_random(sampler) < 0.5)
            continue;
        for (uint32_t i = 0; i < sampler->table->columns_count; i++)
            sampler->columns[i].values[kept] = sampler->columns[i].values[place];
        kept++;
    }
    sampler->kept = kept;
    sampler->share /= 2;
}

/* Column by column: their values lie far from each other. */
static void keep_rows(Sampler *sampler, const Batch *batch, const uint32_t *rows, uint32_t count)
{
    for (uint32_t i = 0; i < batch->columns_count; i++) {
        for (uint32_t k = 0; k < count; k++)
            column_sample_keep(&sampler->columns[i], sampler->scope, &batch->columns[i], rows[k],
                               sampler->kept + k);
    }
    sampler->kept += count;
}

static void sample_batch(Sampler *sampler, const Batch *batch)
{
    uint32_t rows[BATCH_ROWS_MAX], count = 0;

    while (sampler->next < sampler->scanned + batch->rows_count) {
        rows[count++] = (uint32_t)(sampler->next - sampler->scanned);
        if (sampler->kept + count == sampler->kept_max) {
            keep_rows(sampler, batch, rows, count);
            thin_out(sampler);
            count = 0;
        }
        skip_rows(sampler);
    }
    keep_rows(sampler, batch, rows, count);
    for (uint32_t i = 0; i < batch->columns_count; i++)
        column_sample_count(&sampler->columns[i], &batch->columns[i], batch->rows_count,
                            sampler->hashes);
    sampler->scanned += batch->rows_count;
}

static Status scan_range(Sampler *sampler, KeyRange range, uint64_t rows_max)
{
    Status st = OK;
    Ctx *ctx = sampler->d->ctx;
    Scope *scope = scope_open(sampler->scope, "analyze");
    ScanSpec spec = {.relation = &sampler->table->relation,
                     .columns = sampler->positions,
                     .columns_count = sampler->table->columns_count,
                     .range = range};
    uint64_t end = sampler->scanned + rows_max;
    TableScan *scan;
    Batch batch;

    TRY(table_scan_open(ctx, scope, sampler->snapshot, &spec, &scan));
    do {
        TRY(ctx_check_cancel(ctx));
        TRY(table_scan_next(ctx, scan, &batch));
        if (batch.rows_count)
            sample_batch(sampler, &batch);
    } while (batch.rows_count && sampler->scanned < end);
done:
    scope_close(scope);
    return st;
}

/* The beginnings of many pieces. */
static Status scan_pieces(Sampler *sampler)
{
    Status st = OK;
    KeyRange *pieces;
    uint32_t count;

    TRY(table_split(sampler->d->ctx, sampler->scope, sampler->snapshot, &sampler->table->relation,
                    (KeyRange){0}, PIECES_MAX, &pieces, &count));
    for (uint32_t i = 0; i < count; i++)
        TRY(scan_range(sampler, pieces[i], FULL_SCAN_ROWS / count));
done:
    return st;
}

static uint32_t sample_rows_max(const Ddl *d, const Table *table)
{
    size_t rows = MIN(SAMPLE_ROWS_MAX, SAMPLE_VALUES / MAX(table->columns_count, 1));
    size_t room = storage_pool(d->env->storage)->bytes_max / POOL_SHARE;
    size_t row_bytes = 1;

    for (uint32_t i = 0; i < table->columns_count; i++)
        row_bytes +=
            sizeof(Datum) + (type_phys(table->columns[i].type) == PHYS_STRING ? STRING_BYTES : 0);
    return (uint32_t)MAX(SAMPLE_ROWS_MIN, MIN(rows, room / row_bytes));
}

/* `rows`: about so many will be scanned. */
static void sampler_init(Sampler *sampler, Ddl *d, const Table *table, double rows)
{
    uint32_t count = table->columns_count;

    *sampler = (Sampler){.d = d,
                         .table = table,
                         .snapshot = ddl_fresh_snapshot(d),
                         .scope = scope_open(d->scope, "sample"),
                         .random = table->object.oid};
    sampler->kept_max = sample_rows_max(d, table);
    sampler->columns = scope_new_array(sampler->scope, ColumnSample, count + 1);
    sampler->positions = scope_new_array(sampler->scope, uint32_t, count + 1);
    sampler->hashes = scope_new_array(sampler->scope, uint64_t, BATCH_ROWS_MAX);
    sampler->share = rows < sampler->kept_max ? 1 : SAMPLE_FILLED * sampler->kept_max / rows;
    if (sampler->share < 1)
        skip_rows(sampler);
    for (uint32_t i = 0; i < count; i++) {
        sampler->positions[i] = i;
        column_sample_init(&sampler->columns[i], sampler->scope, table->columns[i].type,
                           sampler->kept_max);
    }
}

static bool is_unique(const Table *table, uint32_t column_id)
{
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];
        if (index->unique && index->columns_count == 1 && index->predicate_sql.len == 0 &&
            index->columns[0].column == column_id)
            return true;
    }
    return false;
}

/* How many rows stay in the statistics: all of a small table. */
static uint32_t rows_to_keep(const Sampler *sampler)
{
    double bytes = 0;

    for (uint32_t i = 0; i < sampler->table->columns_count; i++)
        bytes += sampler->columns[i].bytes_seen / (double)MAX(sampler->scanned, 1) +
                 phys_size[type_phys(sampler->columns[i].type)];
    return (uint32_t)MIN(MIN(sampler->kept, KEPT_ROWS_MAX), KEPT_BYTES_MAX / MAX(bytes, 1));
}

static int compare_hashes(const void *a, const void *b)
{
    uint64_t first = *(const uint64_t *)a, second = *(const uint64_t *)b;

    return (first > second) - (first < second);
}

/* By Haas and Stokes' estimator Duj1. `hashes` is room for the sample. */
static double count_distinct(const Sampler *sampler, const ColumnGroup *group, double rows,
                             uint64_t *hashes)
{
    uint32_t kept = sampler->kept;
    double distinct = 0, single = 0;

    memset(hashes, 0, kept * sizeof *hashes);
    for (uint32_t i = 0; i < group->count; i++) {
        const Datum *values =
            sampler->columns[ddl_column_by_id(sampler->table, group->columns[i])].values;
        for (uint32_t k = 0; k < kept; k++)
            hashes[k] =
                hash_u64(hashes[k] + i + 1) ^ (values[k].is_null ? 0 : datum_hash(&values[k]));
    }
    qsort(hashes, kept, sizeof *hashes, compare_hashes);
    for (uint32_t k = 0; k < kept; k++) {
        bool starts = k == 0 || hashes[k] != hashes[k - 1];
        distinct += starts;
        single += starts && (k + 1 == kept || hashes[k] != hashes[k + 1]);
    }
    return rint(MIN(MAX(kept * distinct / (kept - single + single * kept / rows), distinct), rows));
}

/* Adds the groups of columns that the table's statistics objects name. */
static Status add_groups(Sampler *sampler, TableStatistics *statistics)
{
    Status st = OK;
    Ddl *d = sampler->d;
    ClassObjects objects =
        class_dependents(d->catalog, d->scope, OBJECT_STATISTICS, sampler->table->object.oid);
    ARRAY(ColumnStatistics) all = {0};

    if (objects.count == 0 || sampler->kept == 0)
        return OK;
    uint64_t *hashes = scope_new_array(sampler->scope, uint64_t, sampler->kept);
    for (uint32_t i = 0; i < statistics->columns_count; i++)
        array_push(d->scope, &all, statistics->columns[i]);
    for (uint32_t i = 0; i < objects.count; i++) {
        ColumnGroups groups =
            statistics_object_groups(sampler->scope, (const StatisticsObject *)objects.data[i]);
        for (uint32_t k = 0; k < groups.count; k++) {
            TRY(ctx_check_cancel(d->ctx));
            double distinct = count_distinct(sampler, &groups.data[k], statistics->rows, hashes);
            array_push(d->scope, &all,
                       (ColumnStatistics){.column_id = groups.data[k].id, .distinct = distinct});
        }
    }
    statistics->columns = all.data;
    statistics->columns_count = all.count;
done:
    return st;
}

static Status put_statistics(Sampler *sampler, double rows, bool complete)
{
    Ddl *d = sampler->d;
    TableStatistics *statistics = scope_new(d->scope, TableStatistics);
    const Table *table = sampler->table;
    SampleTotals totals = {.kept = sampler->kept,
                           .scanned = sampler->scanned,
                           .rows = rows,
                           .complete = complete,
                           .rows_to_keep = rows_to_keep(sampler)};

    statistics->rows = rows;
    statistics->sample_rows = totals.rows_to_keep;
    statistics->columns_count = table->columns_count;
    statistics->columns = scope_new_array(d->scope, ColumnStatistics, table->columns_count + 1);
    for (uint32_t i = 0; i < table->columns_count; i++) {
        ColumnStatistics *column = &statistics->columns[i];
        column->column_id = table->columns[i].id;
        totals.unique = is_unique(table, column->column_id);
        column_sample_finish(&sampler->columns[i], sampler->scope, &totals, column);
    }
    Status st = add_groups(sampler, statistics);
    if (st != OK)
        return st;
    if (table_layout(table->options)
            .regions.len) /* they hold values, and the catalog is everywhere */
        statistics->columns_count = statistics->sample_rows = 0;
    return catalog_put_statistics(d->ctx, d->catalog, table, statistics);
}

Status ddl_analyze_table(Ddl *d, const Table *table)
{
    Status st = OK;
    Oid oid = table->object.oid;
    uint64_t rows, bytes;
    Sampler sampler = {0};

    TRY(ddl_lock(d, oid, TABLE_SHARE_UPDATE_EXCLUSIVE));
    table = (const Table *)catalog_by_oid(d->catalog, oid);
    if (table == NULL)
        return OK; /* dropped meanwhile */
    if (relation_is_sharded(table->relation_id))
        TRY(txn_shard_command(d->ctx, d->txn, &(ShardCommand){.kind = SHARD_MEASURE}));
    storage_relation_size(d->env->storage, table->relation_id, &rows, &bytes);
    bool complete = rows <= FULL_SCAN_ROWS;
    sampler_init(&sampler, d, table, (double)MIN(rows, FULL_SCAN_ROWS));
    if (complete)
        TRY(scan_range(&sampler, (KeyRange){0}, UINT64_MAX / 2));
    else
        TRY(scan_pieces(&sampler));
    double total = complete ? (double)sampler.scanned : MAX((double)rows, (double)sampler.scanned);
    TRY(put_statistics(&sampler, total, complete));
done:
    scope_close(sampler.scope);
    return st;
}
