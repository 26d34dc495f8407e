// SPDX-License-Identifier: Apache-2.0
//
// The shard key is stored in the table's options, by column ids.
// See table_shards.h.
#include "catalog/table_shards.h"

#include "catalog/codec.h"
#include "catalog/table_layout.h"

ShardColumns table_shard_columns(const Table *table)
{
    Str ids = table_layout(table->options).shard_key;
    ShardColumns columns = {0};
    uint32_t id;

    for (; ids.len == 0 && columns.count < table->key_columns_count; columns.count++)
        columns.at[columns.count] = table->key_column_at[columns.count];
    while (columns.count < TABLE_SHARD_COLUMNS_MAX && table_layout_next_id(&ids, &id)) {
        for (uint32_t i = 0; i < table->columns_count; i++) {
            if (table->columns[i].id == id)
                columns.at[columns.count++] = i;
        }
    }
    return columns;
}

void table_shard_key(const Table *table, const ShardColumns *columns, ShardKey *out)
{
    out->columns_count = out->hashed_count = columns->count;
    for (uint32_t i = 0; i < columns->count; i++) {
        out->columns[i] = (KeyColumn){.type = table->columns[columns->at[i]].type};
        out->hashed[i] = (uint8_t)i;
    }
}

void table_encode_storage(StrBuf *out, const Table *table)
{
    Table bare = {
        .object = {.kind = OBJECT_TABLE, .oid = table->object.oid, .name = table->object.name},
        .relation_id = table->relation_id,
        .columns_count = table->columns_count,
        .columns = table->columns,
        .next_column_id = table->next_column_id,
        .relation = table->relation,
        .key_columns_count = table->key_columns_count,
        .key_columns = table->key_columns,
        .key_column_at = table->key_column_at,
        .options = table->options,
        .rows_estimate = -1};

    catalog_encode(out, &bare.object);
}

bool table_reaches_shards(const Catalog *catalog, Oid oid, bool is_written)
{
    const Object *object = catalog_by_oid(catalog, oid);

    if (!object || object->kind != OBJECT_TABLE)
        return false;
    const Table *table = (const Table *)object;
    bool reaches = relation_is_sharded(table->relation_id);
    for (uint32_t i = 0; is_written && !reaches && i < table->foreign_keys_count; i++)
        reaches = table_reaches_shards(catalog, table->foreign_keys[i].references, false);
    for (uint32_t i = 0; is_written && !reaches && i < table->referrers_count; i++)
        reaches = table_reaches_shards(catalog, table->referrers[i], false);
    return reaches;
}
