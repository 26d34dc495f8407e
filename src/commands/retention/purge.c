// SPDX-License-Identifier: Apache-2.0
//
// DROP COLUMN only adds a row schema, so older rows keep the column's values until the table is
// rewritten. ADD COLUMN keeps the value of the older rows in the catalog until then. See purge.h.
#include "commands/retention/purge.h"

#include "catalog/acl.h"
#include "catalog/partition/partition.h"
#include "catalog/row_stamp.h"
#include "catalog/sync/versions.h"
#include "commands/acl/privilege.h"
#include "commands/ddl_int.h"
#include "commands/stream/stream_ddl.h"
#include "commands/table/rewrite.h"

static bool keeps_dropped_columns(const Catalog *catalog, Scope *scope, const Table *table)
{
    const Relation *relation = &table->relation;
    bool found = false;

    /* Ids only grow, so each is looked up about once. */
    for (uint32_t i = 0, highest = 0; !found && i < relation->schemas_count; i++) {
        const RowSchema *schema = relation->schemas[i];
        for (uint32_t k = 0; k < schema->columns_count; k++) {
            uint32_t id = schema->columns[k].column_id;
            if (id == ROW_STAMP_COLUMN_ID)
                continue;
            found |= id >= highest && ddl_column_by_id(table, id) == UINT32_MAX;
            highest = MAX(highest, id);
        }
    }
    return found && !catalog_partition_key(catalog, scope, table->object.oid) &&
           !catalog_is_temp(catalog, &table->object);
}

/* A value that the column's default spells out is in the table's definition anyway. */
static bool keeps_added_values(const Catalog *catalog, Scope *scope, const Table *table)
{
    StrBuf text = {0};
    bool found = false;

    for (uint32_t i = 0; !found && i < table->columns_count; i++) {
        const Column *column = &table->columns[i];

        if (column->missing.is_null)
            continue;
        strbuf_clear(&text);
        type_output_datum(&text, &column->missing, NULL);
        found = strstr(str_to_c(scope, column->default_sql), strbuf_c(&text)) == NULL;
    }
    strbuf_free(&text);
    return found && !catalog_is_temp(catalog, &table->object);
}

static bool needs_rewrite(const Catalog *catalog, Scope *scope, const Table *table)
{
    return keeps_dropped_columns(catalog, scope, table) ||
           keeps_added_values(catalog, scope, table);
}

bool table_needs_purge(const Catalog *catalog, Scope *scope, const Table *table)
{
    return table_keeps_versions(&table->object) || needs_rewrite(catalog, scope, table);
}

static Status purge(Ddl *d, Oid oid)
{
    Status st = OK;
    const Table *table = (const Table *)catalog_by_oid(d->catalog, oid);
    ClassObjects partitions = catalog_partitions(d->catalog, d->scope, oid);
    TableDraft draft;

    for (uint32_t i = 0; i < partitions.count; i++)
        TRY(purge(d, ((const Partition *)partitions.data[i])->table));
    /* The sites of a multi-writer table may identify a row by its hidden id. */
    if (!table || !ddl_permit_maintenance(d, &table->object) ||
        table_is_versioned(&table->object) || !table_needs_purge(d->catalog, d->scope, table))
        return OK;
    TRY(ddl_lock(d, oid, TABLE_ACCESS_EXCLUSIVE));
    table = (const Table *)catalog_by_oid(d->catalog, oid);
    if (table && table_keeps_versions(&table->object))
        TRY(ddl_drop_kept_versions(d, *table));
    table = (const Table *)catalog_by_oid(d->catalog, oid);
    if (!table || table_is_versioned(&table->object) || !needs_rewrite(d->catalog, d->scope, table))
        return OK;
    ddl_draft_from(d, table, &draft);
    ddl_draft_new_relation(d, &draft);
    TRY(ddl_rewrite(d, table, &draft, NULL));
done:
    return st;
}

typedef struct TableWalk {
    Scope *scope;
    OidList oids;
} TableWalk;

static bool add_table(void *arg, const Object *object)
{
    TableWalk *walk = arg;

    array_push(walk->scope, &walk->oids, object->oid);
    return true;
}

Status ddl_vacuum_full(Ddl *d, const AstVacuum *ast)
{
    Status st = OK;
    TableWalk walk = {.scope = d->scope};

    for (uint32_t i = 0; i < ast->tables.count; i++) {
        const Object *object =
            ddl_find(d, &((const AstVacuumTable *)ast->tables.items[i])->table->name);
        if (object && object->kind == OBJECT_TABLE)
            add_table(&walk, object);
    }
    if (ast->tables.count == 0)
        catalog_each(d->catalog, OBJECT_TABLE, add_table, &walk);
    for (uint32_t i = 0; i < walk.oids.count; i++)
        TRY(purge(d, walk.oids.data[i]));
done:
    return st;
}
