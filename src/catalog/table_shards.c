// SPDX-License-Identifier: Apache-2.0
//
// The shard key is stored in the table's options, by column ids.
// See table_shards.h.
#include "catalog/table_shards.h"

#include "base/settings.h"
#include "catalog/codec.h"
#include "catalog/fill_time.h"
#include "catalog/manager_int.h"
#include "catalog/property/property.h"
#include "catalog/table_layout.h"
#include "catalog/types/index_method.h"
#include "txn/remote.h"
#include "txn/remote_monitor.h"

ShardColumns table_shard_columns(const Table *table)
{
    Str ids = table_layout(table->options).shard_key;
    ShardColumns columns = {0};
    uint32_t id;

    for (uint32_t i = table_order_count(table); ids.len == 0 && i < table->key_columns_count; i++)
        columns.at[columns.count++] = table->key_column_at[i];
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

Status table_measure_shards(Ctx *ctx, const Catalog *catalog)
{
    return txn_manager_measure_shards(ctx, catalog_manager(catalog)->txns);
}

static ShardPolicy policy_of(const TableLayout *layout)
{
    ShardPolicy policy = {.replicas = layout->replicas ? layout->replicas : TABLE_REPLICAS_DEFAULT};

    if (layout->regions.len)
        memcpy(policy.regions, layout->regions.ptr, layout->regions.len);
    return policy;
}

bool table_shards_match(const Table *a, const Table *b)
{
    if (str_equal(a->options, b->options))
        return true;
    TableLayout x = table_layout(a->options), y = table_layout(b->options);
    ShardPolicy first = policy_of(&x), second = policy_of(&y);

    return x.shards == y.shards && shard_policy_equal(&first, &second);
}

bool table_index_is_local(const Table *table, const Index *index)
{
    ShardColumns columns = table_shard_columns(table);
    uint32_t found = 0;

    for (uint32_t i = 0; i < columns.count; i++) {
        for (uint32_t k = 0; k < index->columns_count && found == i; k++)
            found += index->columns[k].column == table->columns[columns.at[i]].id;
    }
    return !index->unique || (found && found == columns.count);
}

// --- the keys of its relations ------------------------------------------------------------------

static const KeyColumn row_id_column = {.type = {OID_INT8, -1}};

static uint32_t column_at(const Table *table, uint32_t id)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id == id)
            return i;
    }
    return UINT32_MAX;
}

/* A key's columns so far, and their positions in the table. */
typedef struct KeyDraft {
    ShardKey *key;
    uint32_t count;
    uint32_t at[SHARD_KEY_COLUMNS_MAX];
} KeyDraft;

static void add_column(KeyDraft *draft, KeyColumn column, uint32_t at)
{
    draft->key->columns[draft->count] = column;
    draft->at[draft->count++] = at;
}

/* True if the key so far has the whole shard key, which is then what is hashed. */
static bool hash_shard_key(const KeyDraft *draft, const Table *table)
{
    ShardColumns wanted = table_shard_columns(table);
    uint32_t used = 0;

    for (uint32_t i = 0; i < wanted.count; i++) {
        uint32_t found = 0;
        while (found < draft->count && draft->at[found] != wanted.at[i])
            found++;
        if (found == draft->count)
            return false;
        draft->key->hashed[i] = (uint8_t)found;
        used = MAX(used, found + 1);
    }
    draft->key->columns_count = used;
    draft->key->hashed_count = wanted.count;
    return used > 0;
}

/* Index entries lie with their rows, but for those of a unique index without the shard key. */
static void describe_key(const Table *table, const Index *index, ShardKey *key)
{
    KeyDraft draft = {.key = key};

    if (index && index_is_inverted(index)) /* the term */
        add_column(&draft, (KeyColumn){.type = sql_type(OID_BYTEA)}, UINT32_MAX);
    for (uint32_t i = 0; index && !index_is_inverted(index) && i < index->columns_count; i++)
        add_column(&draft, index->columns[i].key, column_at(table, index->columns[i].column));
    if (hash_shard_key(&draft, table))
        return;
    if (index && index->unique) {
        for (key->columns_count = draft.count; key->hashed_count < draft.count; key->hashed_count++)
            key->hashed[key->hashed_count] = (uint8_t)key->hashed_count;
        return;
    }
    for (uint32_t i = 0; i < table->key_columns_count; i++)
        add_column(&draft, table->key_columns[i], table->key_column_at[i]);
    if (!hash_shard_key(&draft, table)) {
        add_column(&draft, row_id_column, UINT32_MAX);
        key->columns_count = draft.count;
    }
}

static bool follows_database(const TableLayout *layout)
{
    return !layout->shard_key.len && !layout->shards && !layout->is_reference &&
           !layout->is_incremental;
}

DatabasePlacement database_placement(const Catalog *catalog, Oid database)
{
    const Object *object = catalog_by_oid(catalog, database);
    const SettingInfo *info = setting_info(SETTING_PLACEMENT);
    Property setting;

    for (Str rest = object ? object->properties : STR("");
         property_next(&rest, PROPERTY_OWN_SETTING, &setting);) {
        if (strcmp(setting.name, info->name) == 0)
            return (DatabasePlacement)MAX(
                setting_find_choice(info, str_trim(str_from(setting.value))), 0);
    }
    return PLACEMENT_NONE;
}

DatabasePlacement table_placement(const Catalog *catalog, const Table *table)
{
    DatabasePlacement placement = database_placement(catalog, table->object.database);

    if (placement == PLACEMENT_NONE || catalog_is_temp(catalog, &table->object))
        return PLACEMENT_NONE;
    TableLayout layout = table_layout(table->options);
    return follows_database(&layout) && (placement == PLACEMENT_AUTO || !layout.is_sharded)
               ? placement
               : PLACEMENT_NONE;
}

void table_shard_spec(const Table *table, const Index *index, ShardSpec *out)
{
    TableLayout layout = table_layout(table->options);

    *out = (ShardSpec){.shards = layout.shards,
                       .policy = policy_of(&layout),
                       .database = follows_database(&layout) ? table->object.database : 0};
    describe_key(table, index, &out->key);
}

bool table_keys_suit_shards(const Table *table)
{
    ShardKey key = {0};

    describe_key(table, NULL, &key);
    return key.hashed_count == table_shard_columns(table).count;
}

Status table_place_shards(Ctx *ctx, Txn *txn, const Table *table, const Index *index,
                          RelationId relation)
{
    StrBuf definition = {0};
    ShardSpec spec;

    table_shard_spec(table, index, &spec);
    if (!index)
        table_encode_storage(&definition, table);
    Status st = txn_shard_command(
        ctx, txn, &(ShardCommand){SHARD_PLACE, relation, &spec, strbuf_str(&definition)});
    strbuf_free(&definition);
    return st;
}

uint32_t table_relations(Scope *scope, const Table *table, RelationId **out)
{
    uint32_t count = 0;

    *out = scope_new_array(scope, RelationId, table->indexes_count + 1);
    (*out)[count++] = table->relation_id;
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (!table->indexes[i]->clustered)
            (*out)[count++] = table->indexes[i]->relation_id;
    }
    return count;
}

typedef struct OwnerSearch {
    Scope *scope;
    RelationId relation;
    const Table *found;
} OwnerSearch;

static bool lacks_relation(void *arg, const Object *object)
{
    OwnerSearch *search = arg;
    RelationId *ids;

    for (uint32_t i = table_relations(search->scope, (const Table *)object, &ids); i-- > 0;) {
        if (ids[i] == search->relation)
            search->found = (const Table *)object;
    }
    return !search->found;
}

const Table *table_of_relation(const Catalog *catalog, Scope *scope, RelationId relation)
{
    OwnerSearch search = {scope, relation, NULL};

    catalog_each(catalog, OBJECT_TABLE, lacks_relation, &search);
    return search.found;
}

const char *table_full_name(const Catalog *catalog, Scope *scope, const Table *table)
{
    return scope_printf(
        scope, "%s.%s.%s", catalog_by_oid(catalog, table->object.database)->name.ptr,
        catalog_by_oid(catalog, table->object.schema)->name.ptr, table->object.name.ptr);
}

Status table_put_relocated(Ctx *ctx, Catalog *catalog, const Table *table,
                           const RelationId *relations)
{
    Scope *scope = scope_open(NULL, "relocated table");
    Table moved = *table;

    moved.relation_id = moved.relation.id = relations[0];
    table_note_rewrite(catalog, scope, table, &moved, true);
    Status st = catalog_put(ctx, catalog, &moved.object);
    scope_close(scope);
    for (uint32_t i = 0, at = 1; st == OK && i < table->indexes_count; i++) {
        Index index = *table->indexes[i];
        index.relation_id = relations[index.clustered ? 0 : at++];
        st = catalog_put(ctx, catalog, &index.object);
    }
    return st;
}

bool table_column_is_in_unique_key(const Table *table, uint32_t column_id)
{
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];
        for (uint32_t k = 0; index->unique && k < index->columns_count; k++) {
            if (index->columns[k].column == column_id)
                return true;
        }
    }
    return false;
}
