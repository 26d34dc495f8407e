// SPDX-License-Identifier: Apache-2.0
//
// What a table's options say of how its rows are kept: WITH (tier = …, compression = …,
// row_group_rows = …, bloom = …). Other options are kept and mean nothing. The columns that `bloom`
// names are stored by their ids, with blanks between them. Any thread.
#ifndef DBASPOT_CATALOG_TABLE_LAYOUT_H
#define DBASPOT_CATALOG_TABLE_LAYOUT_H

#include "catalog/object.h"
#include "storage/storage.h"

typedef enum TableTier {
    TABLE_TIER_AUTO,   /* columns once it has a row group's worth of rows */
    TABLE_TIER_ROWS,   /* always rows */
    TABLE_TIER_COLUMNS /* VACUUM makes columns of it, however small it is */
} TableTier;

typedef struct TableLayout {
    TableTier tier;
    Compression compression;
    bool names_compression; /* otherwise it is the default */
    uint32_t group_rows;    /* 0: as the node has it */
    Str bloom;              /* ids of the columns that have Bloom filters; in the options' memory */
    Str order_by;           /* column ids, as `bloom` */
    bool is_sharded;        /* one of the next four is given */
    Str shard_key;          /* column ids, as `bloom` */
    uint32_t shards, replicas; /* 0: the default */
    Str regions;               /* with blanks between them */
    bool is_reference;         /* it is never sharded */
    bool is_incremental;       /* of a materialized view */
    Str multi_writer, conflict_function;
    Str counter_columns;             /* names, with blanks between them */
    Str expire_column, expire_after; /* a column id, as `bloom`; an interval */
} TableLayout;

/* Takes one option in; E_INVALID_PARAMETER_VALUE if the value makes no sense. */
Status table_layout_set(Ctx *ctx, TableLayout *layout, Str name, Str value);
/* Of a table's stored options ("fillfactor=70,tier=rows"). */
TableLayout table_layout(Str options);
/* What storage needs to lay the table's rows out in columns; `scope` has what the table has not. */
StorageTable table_in_columns(Scope *scope, const Table *table);
/* Whether the index has entries that may lie in files: not those of an exclusion or deferrable
   constraint, or of a vector index. */
bool index_has_files(const Index *index);
/* As table_in_columns, for such an index of the table. */
StorageTable index_in_columns(Scope *scope, const Storage *storage, const Table *table,
                              const Index *index);
/* The next id of `bloom`; false at its end. */
bool table_layout_next_id(Str *ids, uint32_t *out);
bool table_layout_has_id(Str ids, uint32_t id);
/* Whether the option's stored value is a list of column ids. */
bool table_layout_lists_columns(Str name);
/* How many columns of the table's key come from order_by. The rest are the primary key. */
uint32_t table_order_count(const Table *table);
/* Whether the table's key is its primary key, whose index then has no relation of its own. */
bool table_is_clustered(const Table *table);

#endif
