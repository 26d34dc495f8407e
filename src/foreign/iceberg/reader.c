// SPDX-License-Identifier: Apache-2.0
//
// iceberg_scan, as far as options and columns go. It fixes the snapshot when a statement is bound.
// The executor scans the table as a ParquetSet, with the help of scan.h.
#include "base/compress_stream.h"
#include "foreign/iceberg/table.h"
#include "types/datetime.h"

#define METADATA_BYTES_MAX ((size_t)512 << 20)

static Status choose_snapshot(Ctx *ctx, Scope *scope, const ForeignSource *source,
                              SnapshotChoice *out)
{
    Status st = OK;
    const char *time = foreign_option(source, "snapshot_from_timestamp");
    int64_t time_us;

    *out = (SnapshotChoice){.has_id = foreign_option(source, "snapshot_from_id") != NULL,
                            .has_time = time != NULL};
    if (out->has_id && out->has_time)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "snapshot_from_id and snapshot_from_timestamp exclude each other");
    TRY(foreign_option_number(ctx, scope, source, "snapshot_from_id", OID_INT8, &out->id));
    if (time == NULL)
        return OK;
    TRY(timestamptz_parse(ctx, str_from(time), -1, source->session ? source->session->io : NULL,
                          &time_us));
    out->time_ms = time_us / 1000 - (time_us % 1000 < 0) + EPOCH_DAYS_1970 * (US_PER_DAY / 1000);
done:
    return st;
}

static Status read_table(Ctx *ctx, Scope *scope, const ForeignSource *source, IcebergTable *table)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "Iceberg metadata");
    int64_t has_moved = false;
    SnapshotChoice choice;
    const char *root;
    GlobMatch file;
    Str text;

    TRY(foreign_option_number(ctx, scope, source, "allow_moved_paths", OID_BOOL, &has_moved));
    TRY(choose_snapshot(ctx, scope, source, &choice));
    TRY(iceberg_find_metadata(ctx, scratch, str_to_c(scratch, source->locations.data[0]),
                              foreign_option(source, "version"), &root, &file));
    table->moved_to = has_moved ? scope_strdup(scope, root) : NULL;
    TRY(iceberg_read_file(ctx, scratch, &file, 0, -1, &text));
    Decompressor *decompressor = decompressor_new(scratch, text);
    if (decompressor)
        st = decompressor_read_all(ctx, decompressor, text, METADATA_BYTES_MAX, &text);
    if (st == OK)
        st = iceberg_read_metadata(ctx, scope, text, choice, table);
    if (st != OK)
        error_where(ctx, "file \"%s\"", file.path);
done:
    scope_close(scratch);
    return st;
}

static Status describe(Ctx *ctx, Scope *scope, ForeignSource *source)
{
    Status st = OK;
    IcebergTable *table = scope_new(scope, IcebergTable);
    ParquetSet *set = source->format = scope_new(scope, ParquetSet);
    int64_t truncates = false;

    if (source->locations.count != 1)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "iceberg_scan reads one table");
    TRY(foreign_option_number(ctx, scope, source, "truncate_nanoseconds", OID_BOOL, &truncates));
    table->load = truncates ? PARQUET_TRUNCATE_NANOS : 0;
    TRY(read_table(ctx, scope, source, table));
    uint32_t count = table->columns.count;
    if (count > FOREIGN_COLUMNS_MAX)
        FAIL(ctx, E_TOO_MANY_COLUMNS, "the table has more than %d columns", FOREIGN_COLUMNS_MAX);
    *set = (ParquetSet){.options.truncate_nanoseconds = truncates,
                        .columns_count = count,
                        .rows_estimate = table->rows_estimate,
                        .summaries = scope_new_array(scope, ParquetSummary, count + 1),
                        .iceberg = table};
    memset(&source->columns, 0, sizeof source->columns);
    for (uint32_t i = 0; i < count; i++)
        array_push(scope, &source->columns,
                   (ForeignColumn){.name = table->columns.data[i].name,
                                   .type = table->columns.data[i].type});
done:
    return st;
}

const ForeignReader iceberg_reader = {
    .name = "iceberg_scan",
    .options = "snapshot_from_id, snapshot_from_timestamp, version, allow_moved_paths, "
               "truncate_nanoseconds",
    .path_options = "filename",
    .reads_files = true,
    .describe = describe,
};
