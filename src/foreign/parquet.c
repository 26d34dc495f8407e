// SPDX-License-Identifier: Apache-2.0
//
// read_parquet, as far as options and columns go. The executor scans the ParquetSet itself, by row
// group and without converting through text.
#include "foreign/foreign.h"
#include "storage/parquet/set.h"

static Status describe(Ctx *ctx, Scope *scope, ForeignSource *source)
{
    Status st = OK;
    int64_t by_name = false, hive = true, truncates = false;
    ParquetSet *set;

    TRY(foreign_option_number(ctx, scope, source, "union_by_name", OID_BOOL, &by_name));
    TRY(foreign_option_number(ctx, scope, source, "hive_partitioning", OID_BOOL, &hive));
    TRY(foreign_option_number(ctx, scope, source, "truncate_nanoseconds", OID_BOOL, &truncates));
    ParquetSetOptions options = {source->locations.data, source->locations.count, by_name, hive,
                                 truncates};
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
    .reads_files = true,
    .describe = describe,
};
