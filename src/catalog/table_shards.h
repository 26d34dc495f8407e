// SPDX-License-Identifier: Apache-2.0
//
// A table's shard key, for DDL, the optimiser and the executor.
// Any thread.
#ifndef DBASPOT_CATALOG_TABLE_SHARDS_H
#define DBASPOT_CATALOG_TABLE_SHARDS_H

#include "catalog/catalog.h"
#include "storage/sharded/shard_key.h"

#define TABLE_SHARD_COLUMNS_MAX 32u
#define TABLE_REPLICAS_DEFAULT  3u

typedef struct ShardColumns {
    uint32_t count;                       /* 0: rows are spread at random */
    uint32_t at[TABLE_SHARD_COLUMNS_MAX]; /* positions in the table; the rest are zeros */
} ShardColumns;

/* Those of shard_key, or else of the primary key if it is in the table's key. */
ShardColumns table_shard_columns(const Table *table);
/* For keys that consist of just those columns. */
void table_shard_key(const Table *table, const ShardColumns *columns, ShardKey *out);
/* The part of the definition that reading and storing rows needs, for catalog_decode. */
void table_encode_storage(StrBuf *out, const Table *table);
/* Whether using the table can reach a shard; when it `is_written`, also through its foreign keys.
 */
bool table_reaches_shards(const Catalog *catalog, Oid oid, bool is_written);

/* Whether the two ask for the same shards, so that equal shard keys end up in the same set. */
bool table_shards_match(const Table *a, const Table *b);
/* Whether each entry is in the shard with the same number as its row's. */
bool table_index_is_local(const Table *table, const Index *index);

/* Of an index, or with NULL of the rows. */
void table_shard_spec(const Table *table, const Index *index, ShardSpec *out);
Status table_place_shards(Ctx *ctx, Txn *txn, const Table *table, const Index *index,
                          RelationId relation);
/* Makes the sizes of sharded relations current. It waits for the network. */
Status table_measure_shards(Ctx *ctx, const Catalog *catalog);
/* Whether an unsharded table can be sharded without new keys for its rows. */
bool table_keys_suit_shards(const Table *table);
/* That of its rows, then those of its indexes that have one; returns their number. */
uint32_t table_relations(Scope *scope, const Table *table, RelationId **out);
/* The table that has the relation; NULL: none. It looks at all tables. */
const Table *table_of_relation(const Catalog *catalog, Scope *scope, RelationId relation);
/* database.schema.table, for messages about several databases. */
const char *table_full_name(const Catalog *catalog, Scope *scope, const Table *table);
/* Gives it other relations with the same contents, in that order. */
Status table_put_relocated(Ctx *ctx, Catalog *catalog, const Table *table,
                           const RelationId *relations);

/* Changing such a column takes a row lock that excludes foreign key checks. */
bool table_column_is_in_unique_key(const Table *table, uint32_t column_id);

/* The values of dbaspot.placement. */
typedef enum DatabasePlacement { PLACEMENT_NONE, PLACEMENT_AUTO, PLACEMENT_HOME } DatabasePlacement;

DatabasePlacement database_placement(const Catalog *catalog, Oid database);
/* That of its database, unless the table's options or kind decide. */
DatabasePlacement table_placement(const Catalog *catalog, const Table *table);

#endif
