// SPDX-License-Identifier: Apache-2.0
//
// Field ids are the column ids of the published table. Other tables' columns are matched by name.
// DDL keeps row security away from published tables; it is checked here again (ICEBERG-5).
#include "features/iceberg/source.h"

#include "base/hash.h"
#include "catalog/fill_time.h"
#include "catalog/iceberg/option.h"
#include "catalog/types/row_type.h"
#include "features/iceberg/format/metadata.h"

static void add_leaf(Scope *scope, Source *self, const Table *table)
{
    uint32_t *positions = scope_new_array(scope, uint32_t, self->schema.fields.count + 1);

    for (uint32_t i = 0; i < self->schema.fields.count; i++) {
        while (positions[i] < table->columns_count &&
               !str_equal(table->columns[positions[i]].name, self->schema.fields.data[i].name))
            positions[i]++;
        ASSERT(positions[i] < table->columns_count);
    }
    array_push(scope, &self->leaves, (SourceLeaf){table, positions});
}

static void add_leaves(const Catalog *catalog, Scope *scope, Source *self, const Object *object)
{
    const Table *table = (const Table *)object;

    if (object->kind != OBJECT_TABLE || relation_is_sharded(table->relation_id)) {
        self->refusal = "the rows of a foreign or sharded table are not in this server's files";
        return;
    }
    Tables lineage = iceberg_lineage(catalog, scope, table);
    for (uint32_t i = 0; i < lineage.count; i++) {
        if (iceberg_is_protected(catalog, scope, lineage.data[i]))
            self->refusal = "some of its rows are under row security or policies";
    }
    if (!catalog_partition_key(catalog, scope, object->oid)) {
        add_leaf(scope, self, table);
        return;
    }
    ClassObjects partitions = catalog_partitions(catalog, scope, object->oid);
    for (uint32_t i = 0; i < partitions.count; i++)
        add_leaves(catalog, scope, self,
                   catalog_by_oid(catalog, ((const Partition *)partitions.data[i])->table));
}

/* Values of the reg* types stay numbers, since the names of other objects change unnoticed. */
static bool print_label(void *catalog, Oid type, int64_t value, StrBuf *out)
{
    const Object *object = type_is_user(type) ? catalog_by_oid(catalog, type) : NULL;
    const UserType *labelled =
        object && object->kind == OBJECT_TYPE ? (const UserType *)object : NULL;

    for (uint32_t i = 0; labelled && i < labelled->labels_count; i++) {
        if (labelled->labels[i].value == value) {
            strbuf_append_str(out, labelled->labels[i].name);
            return true;
        }
    }
    return false;
}

/* An enum's labels are given as attributes too. No type contains itself. */
static uint64_t hash_type(const Source *self, Oid type)
{
    uint64_t hash = 0;
    RowField field;

    if (!type_is_user(type))
        return 0;
    if (type_info(type)->element)
        return hash_type(self, type_info(type)->element);
    for (uint32_t at = 0; self->io.row_field(self->io.reg_arg, type, at, &field); at++) {
        hash = hash_combine(hash, hash_str(field.name));
        if (field.type.oid != type)
            hash = hash_combine(hash, hash_type(self, field.type.oid));
    }
    return hash;
}

Source source_describe(const Catalog *catalog, Scope *scope, const Table *table)
{
    Source self = {.table = table,
                   .shares_files = iceberg_shares_files(table),
                   .clamps_infinity = iceberg_clamps_infinity(table),
                   .io = {.reg_output = print_label,
                          .row_field = catalog_row_field,
                          .reg_arg = (void *)catalog}};

    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];
        Str type = str_from(metadata_type_name(scope, column->type));
        array_push(scope, &self.schema.fields, (PublishedField){column->id, column->name, type});
        self.types_hash += hash_type(&self, column->type.oid);
    }
    if (self.schema.fields.count == 0)
        self.refusal = "it has no columns";
    Tables family = inheritance_family(catalog, scope, table);
    for (uint32_t i = 0; i < family.count; i++)
        add_leaves(catalog, scope, &self, &family.data[i]->object);
    return self;
}

uint64_t source_stamp(const Source *source, const Storage *storage, Timestamp *changed_ts)
{
    uint64_t stamp =
        hash_combine(source->types_hash, hash_u64(object_changed_at(&source->table->object) + 1));

    *changed_ts = 0;
    for (uint32_t i = 0; i < source->leaves.count; i++) {
        const Table *table = source->leaves.data[i].table;
        Timestamp ts = storage_relation_changed(storage, table->relation_id);
        stamp = hash_combine(stamp, hash_u64(table->relation_id));
        stamp = hash_combine(stamp, hash_u64(object_changed_at(&table->object)));
        stamp = hash_combine(stamp, hash_u64(ts));
        *changed_ts = MAX(*changed_ts, ts);
    }
    return stamp;
}
