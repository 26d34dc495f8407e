// SPDX-License-Identifier: Apache-2.0
//
// What ANALYZE knows of a table: plain data inside the table's catalog object. The optimiser reads
// it; absent (NULL) means never analysed. Immutable; any thread.
#ifndef DBASPOT_CATALOG_STATISTICS_H
#define DBASPOT_CATALOG_STATISTICS_H

#include "base/hash.h"
#include "catalog/catalog.h"
#include "types/vector.h"

typedef struct ColumnStatistics {
    uint32_t column_id;
    double null_fraction;
    double distinct;    /* number of distinct values, not NULL */
    double width;       /* average bytes of a value */
    double correlation; /* of value order and key order, -1 .. 1 */
    uint32_t common_count;
    Datum *common; /* most common values, most frequent first */
    double *common_fraction;
    uint32_t bounds_count;
    Datum *bounds; /* equi-depth histogram of the other values: bounds_count - 1 buckets */
    /* The column in the table's sampled rows; values NULL: too long to keep. */
    Vector sample;
} ColumnStatistics;

typedef struct TableStatistics {
    double rows;
    uint64_t since; /* the table's version, had it not been analysed; 0: its own */
    /* A few rows of the whole table, on which conditions can be tried; all rows of a small one. */
    uint32_t sample_rows;
    uint32_t columns_count;
    ColumnStatistics *columns;
} TableStatistics;

/* Publishes a table (catalog_put) of which nothing changes but what is known of it. */
Status catalog_put_statistics(Ctx *ctx, Catalog *catalog, const Table *table,
                              const TableStatistics *statistics);

/* The number of distinct values of several columns together is kept like that of one column, under
   an id that no column has. Start with 0 and add the columns in any order. */
static inline uint32_t statistics_group_id(uint32_t group, uint32_t column_id)
{
    return (group + (uint32_t)hash_u64(column_id + 1)) | UINT32_C(1) << 31;
}

/* NULL if the column has none. */
static inline const ColumnStatistics *statistics_column(const TableStatistics *statistics,
                                                        uint32_t column_id)
{
    for (uint32_t i = 0; statistics && i < statistics->columns_count; i++) {
        if (statistics->columns[i].column_id == column_id)
            return &statistics->columns[i];
    }
    return NULL;
}

#endif
