// SPDX-License-Identifier: Apache-2.0
//
// A table's entry lists the last definition of each earlier relation, oldest first. Each commit
// that changes the table passes on those that some snapshot may still need. See former_table.h.
#include "catalog/former_table.h"

#include "catalog/fill_time.h"
#include "catalog/row_stamp.h"
#include "catalog/version_int.h"
#include "storage/storage.h"

typedef struct Definition {
    const Table *table;
    Timestamp relation_ts; /* as in Entry */
} Definition;

typedef ARRAY(Definition) Definitions;

static const Table *table_of(const Entry *entry)
{
    return entry && entry->object->kind == OBJECT_TABLE ? (const Table *)entry->object : NULL;
}

/* A reference to the entry itself would keep its own list alive, and so all history. */
static Entry *copy_without_history(const Entry *entry)
{
    StrBuf bytes = {0};
    Entry *copy = NULL;
    Ctx ctx;

    ctx_init(&ctx);
    catalog_encode(&bytes, entry->object);
    Status st = entry_decode(&ctx, strbuf_str(&bytes), entry->object->version, &copy);

    ASSERT(st == OK);
    copy->relation_ts = entry->relation_ts;
    ctx_free(&ctx);
    strbuf_free(&bytes);
    return copy;
}

static void add_former(Entry *entry, Entry *former)
{
    array_push(entry->scope, &entry->former, former);
    scope_defer(entry->scope, entry_unref, former);
}

void entry_inherit_history(Storage *storage, const Entry *old, Entry *next, Timestamp commit_ts)
{
    const Table *from = table_of(old), *to = table_of(next);

    if (to == NULL)
        return;
    bool is_rewritten = !from || from->relation_id != to->relation_id;

    next->relation_ts = is_rewritten ? commit_ts : old->relation_ts;
    if (!from || (is_rewritten && table_former_relation(&to->object) != from->relation_id))
        return;
    for (uint32_t i = 0; i < old->former.count; i++) {
        const Entry *successor = i + 1 < old->former.count ? old->former.data[i + 1] : old;

        if (storage_keeps(storage, table_fill_time(successor->object) - 1))
            add_former(next, entry_ref(old->former.data[i]));
    }
    if (is_rewritten)
        add_former(next, copy_without_history(old));
}

const Table *catalog_committed_table(const Catalog *catalog, Oid oid)
{
    return table_of(catalog_committed_entry(catalog, oid));
}

uint32_t table_column_position(const Table *table, uint32_t id)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id == id)
            return i;
    }
    return UINT32_MAX;
}

/* One definition for each relation, oldest first. The last is `table`. */
static Definitions list_definitions(const Catalog *catalog, Scope *scope, const Table *table)
{
    const Entry *committed = catalog_committed_entry(catalog, table->object.oid);
    Definitions all = {0};

    for (uint32_t i = 0; committed && i <= committed->former.count; i++) {
        const Entry *entry = i < committed->former.count ? committed->former.data[i] : committed;

        if (table_of(entry)->relation_id != table->relation_id)
            array_push(scope, &all, (Definition){table_of(entry), entry->relation_ts});
    }
    array_push(scope, &all, (Definition){table, 0});
    return all;
}

/* The value that the column had in existing rows when it was added. Later rewrites store it. */
static Datum added_value(const Definitions *all, uint32_t first, const Column *column)
{
    for (uint32_t i = first;; i++) {
        uint32_t at = table_column_position(all->data[i].table, column->id);

        if (at != UINT32_MAX) {
            Datum value = all->data[i].table->columns[at].missing;

            value.type = column->type;
            return value;
        }
    }
}

/* Makes the changes of columns that need no rewrite: new types with the same bytes, and additions.
   Collations stay, because they describe the order of the stored keys. */
static void adopt_columns(Scope *scope, const Definitions *all, uint32_t first, Table *former)
{
    const Table *table = all->data[all->count - 1].table;
    Column *columns = scope_new_array(scope, Column, former->columns_count + table->columns_count);
    KeyColumn *keys = scope_new_array(scope, KeyColumn, former->key_columns_count + 1);

    for (uint32_t i = 0; i < former->columns_count; i++)
        columns[i] = former->columns[i];
    former->columns = columns;
    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];
        uint32_t at = table_column_position(former, column->id);

        if (column->is_virtual)
            continue;
        if (at == UINT32_MAX) {
            at = former->columns_count++;
            columns[at] = *column;
            columns[at].name = STR(""); /* the former index expressions may use its name */
            columns[at].not_null = false;
            columns[at].missing = added_value(all, first, column);
        } else if (!type_equal(columns[at].type, column->type)) {
            columns[at].type = columns[at].missing.type = column->type;
            former->object.version = table->object.version; /* its indexes have the old type */
            former->statistics = NULL;
        }
    }
    for (uint32_t i = 0; i < former->key_columns_count; i++) {
        keys[i] = former->key_columns[i];
        keys[i].type = columns[former->key_column_at[i]].type;
    }
    former->key_columns = keys;
    table_add_row_schema(scope, former);
}

Table *catalog_former_table(const Catalog *catalog, Scope *scope, const Table *table, Timestamp ts)
{
    Definitions all = list_definitions(catalog, scope, table);
    uint32_t at = all.count - 1;

    for (; table_fill_time(&all.data[at].table->object) > ts; at--) {
        if (at == 0 || table_former_relation(&all.data[at].table->object) !=
                           all.data[at - 1].table->relation_id)
            return NULL;
    }
    /* After a later CREATE or TRUNCATE, every relation is empty for the snapshot. The present one
       is the only one whose shards it can find. */
    if (all.data[at].relation_ts > ts && table_fill_time(&all.data[at].table->object) == 0)
        at = all.count - 1;
    Table *former = scope_new(scope, Table);

    *former = *all.data[at].table;
    former->object.name = table->object.name;
    table_clear_fill_time(scope, &former->object);
    adopt_columns(scope, &all, at, former);
    return former;
}
