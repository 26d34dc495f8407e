// SPDX-License-Identifier: Apache-2.0
//
// read_parquet, as far as options and columns go. The executor scans the ParquetSet itself, by row
// group and without converting through text.
#include "foreign/foreign.h"
#include "storage/parquet/set.h"

static Status describe(Ctx *ctx, Scope *scope, ForeignSource *source)
{
    Status st = OK;
    int64_t hive = true, truncates = false;
    ParquetSet *set;

    TRY(foreign_option_number(ctx, scope, source, "hive_partitioning", OID_BOOL, &hive));
    TRY(foreign_option_number(ctx, scope, source, "truncate_nanoseconds", OID_BOOL, &truncates));
    ParquetSetOptions options = {.patterns = source->locations.data,
                                 .patterns_count = source->locations.count,
                                 .open_file = source->upload,
                                 .union_by_name = source->unites_names,
                                 .hive_partitioning = hive,
                                 .truncate_nanoseconds = truncates};
    TRY(parquet_set_describe(ctx, scope, &options, &set));
    source->format = set;
    memset(&source->columns, 0, sizeof source->columns);
    for (uint32_t i = 0; i < set->columns_count; i++) {
        /* A column of an unsupported type can be named, and fails when it is read. */
        SqlType type = set->columns[i].type.oid ? set->columns[i].type : sql_type(OID_TEXT);
        array_push(scope, &source->columns,
                   (ForeignColumn){.name = set->columns[i].name, .type = type});
    }
done:
    return st;
}

const ForeignReader parquet_reader = {
    .name = "read_parquet",
    .options = "union_by_name, hive_partitioning, truncate_nanoseconds",
    .path_options = "filename",
    .reads_files = true,
    .describe = describe,
};
