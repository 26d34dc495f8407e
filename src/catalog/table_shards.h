// SPDX-License-Identifier: Apache-2.0
//
// A table's shard key, for DDL, the optimiser and the executor.
// Any thread.
#ifndef DBASPOT_CATALOG_TABLE_SHARDS_H
#define DBASPOT_CATALOG_TABLE_SHARDS_H

#include "catalog/catalog.h"
#include "storage/sharded/shard_key.h"

#define TABLE_SHARD_COLUMNS_MAX 32u

typedef struct ShardColumns {
    uint32_t count;                       /* 0: rows are spread at random */
    uint32_t at[TABLE_SHARD_COLUMNS_MAX]; /* positions in the table; the rest are zeros */
} ShardColumns;

/* Those of shard_key, or else of the clustering key. */
ShardColumns table_shard_columns(const Table *table);
/* For keys that consist of just those columns. */
void table_shard_key(const Table *table, const ShardColumns *columns, ShardKey *out);
/* The part of the definition that reading and storing rows needs, for catalog_decode. */
void table_encode_storage(StrBuf *out, const Table *table);
/* Whether using the table can reach a shard; when it `is_written`, also through its foreign keys.
 */
bool table_reaches_shards(const Catalog *catalog, Oid oid, bool is_written);

#endif
