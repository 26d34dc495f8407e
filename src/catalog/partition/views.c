// SPDX-License-Identifier: Apache-2.0
//
// Shows partition hierarchies in the system views, including the parents of indexes and
// constraints, which are derived. See views.h.
#include "catalog/partition/views.h"

#include "catalog/constraint/not_null.h"
#include "catalog/partition/inheritance.h"
#include "catalog/partition/key_class.h"
#include "catalog/view_keys.h"
#include "func/index/opclass.h"

const Object *view_partition_parent(RowWriter *w, const Object *relation)
{
    const Catalog *catalog = writer_catalog(w);
    const Index *index = (const Index *)relation;

    if (relation->kind != OBJECT_INDEX)
        return (const Object *)catalog_partition_parent(catalog, writer_scope(w), relation->oid);
    const Table *parent = catalog_partition_parent(catalog, writer_scope(w), index->table);
    return parent ? (const Object *)partition_matching_index(
                        (const Table *)catalog_by_oid(catalog, index->table), index, parent)
                  : NULL;
}

void view_partition_class(RowWriter *writer, const Object *relation)
{
    const Catalog *catalog = writer_catalog(writer);
    bool is_index = relation->kind == OBJECT_INDEX;
    Oid table = is_index ? ((const Index *)relation)->table : relation->oid;

    if (catalog_partition_key(catalog, writer_scope(writer), table)) {
        writer_c(writer_override(writer, "relkind"), is_index ? "I" : "p");
        writer_bool(writer_override(writer, "relhassubclass"),
                    catalog_parts(catalog, writer_scope(writer), OBJECT_PARTITION, table).count >
                        0);
        if (!is_index)
            writer_int(writer_override(writer, "relam"), 0);
    }
    if (!is_index && inheritance_has_children(catalog, writer_scope(writer), table))
        writer_bool(writer_override(writer, "relhassubclass"), true);
    if (view_partition_parent(writer, relation) == NULL)
        return;
    writer_bool(writer_override(writer, "relispartition"), true);
    if (!is_index)
        writer_c(writer_override(writer, "relpartbound"), PARTITION_BOUND_NODE);
}

static Tables parents_of(RowWriter *writer, Oid table)
{
    return inheritance_parents(writer_catalog(writer), writer_scope(writer), table);
}

void view_partition_attribute(RowWriter *writer, Oid relation, Str name)
{
    Tables parents = parents_of(writer, relation);
    uint32_t count = inheritance_column_count(&parents, name);

    if (count) {
        const Table *table = (const Table *)catalog_by_oid(writer_catalog(writer), relation);
        const Column *column = table_column_named(table, name);
        writer_bool(writer_override(writer, "attislocal"), !column || !column->only_inherited);
        writer_int(writer_override(writer, "attinhcount"), count);
    } else if (catalog_partition(writer_catalog(writer), writer_scope(writer), relation)) {
        writer_bool(writer_override(writer, "attislocal"), false);
        writer_int(writer_override(writer, "attinhcount"), 1);
    }
}

static void write_inherited_constraint(RowWriter *writer, uint32_t count, bool only_inherited)
{
    if (count == 0)
        return;
    writer_bool(writer_override(writer, "conislocal"), !only_inherited);
    writer_int(writer_override(writer, "coninhcount"), count);
}

void view_partition_constraint(RowWriter *writer, const Table *table, Str name, bool is_check)
{
    Oid parent =
        partition_inherited_constraint(writer_catalog(writer), writer_scope(writer), table, name);

    const CheckConstraint *check = is_check ? table_check_named(table, name) : NULL;

    if (check && check->no_inherit) {
        writer_bool(writer_override(writer, "connoinherit"), true);
    } else if (check) {
        Tables parents = parents_of(writer, table->object.oid);
        write_inherited_constraint(writer, inheritance_check_count(&parents, name),
                                   check->only_inherited);
    }
    if (parent == 0)
        return;
    writer_int(writer_override(writer, "conparentid"), is_check ? 0 : parent);
    write_inherited_constraint(writer, 1, true);
}

void view_partition_not_null(RowWriter *writer, const Table *table, const Column *column)
{
    const Table *parent =
        catalog_partition_parent(writer_catalog(writer), writer_scope(writer), table->object.oid);
    Tables parents = parents_of(writer, table->object.oid);
    bool is_own = not_null_is_marked_own(writer_scope(writer), table, column);

    write_inherited_constraint(writer, inheritance_not_null_count(&parents, column->name), !is_own);
    for (uint32_t i = 0; parent && i < parent->columns_count; i++) {
        const Column *own = &parent->columns[i];
        if (!str_equal(own->name, column->name) ||
            !(own->not_null || not_null_pending(parent, own)))
            continue;
        write_inherited_constraint(writer, 1, !is_own);
    }
}

static bool write_inherits(void *w, const Object *relation)
{
    const Object *parent = view_partition_parent(w, relation);
    ClassObjects links = inheritance_links(writer_catalog(w), writer_scope(w), relation->oid);

    for (uint32_t i = 0; i < links.count; i++) {
        writer_int(w, relation->oid);
        writer_int(w, links.data[i]->parent);
        writer_int(w, ((const ChildTable *)links.data[i])->position);
        writer_bool(w, false);
        writer_end(w);
    }
    if (parent == NULL)
        return true;
    writer_int(w, relation->oid);
    writer_int(w, parent->oid);
    const Partition *partition =
        catalog_partition(writer_catalog(w), writer_scope(w), relation->oid);
    writer_int(w, 1);
    writer_bool(w, partition && partition_is_pending(partition));
    writer_end(w);
    return true;
}

Status view_pg_inherits(Ctx *ctx, RowWriter *writer, const Catalog *catalog UNUSED)
{
    view_each(writer, OBJECT_TABLE, write_inherits, writer);
    view_each(writer, OBJECT_INDEX, write_inherits, writer);
    return ctx->error.status;
}

static bool write_key(void *w, const Object *object)
{
    const PartitionKey *key = (const PartitionKey *)object;
    ClassObjects all = catalog_partitions(writer_catalog(w), writer_scope(w), key->head.parent);
    const Partition *last = all.count ? (const Partition *)array_last(&all) : NULL;
    int64_t attnums[PARTITION_KEYS_MAX], classes[PARTITION_KEYS_MAX],
        collations[PARTITION_KEYS_MAX];
    const char *exprs = NULL;

    for (uint32_t i = 0; i < key->columns_count; i++) {
        const PartitionColumn *column = &key->columns[i];
        attnums[i] = column->attnum;
        const OpClass *opclass = partition_key_opclass(writer_scope(w), key, i);
        const Object *own = partition_key_user_class(writer_catalog(w), writer_scope(w), key, i);
        classes[i] = own ? own->oid : opclass ? opclass->oid : 0;
        collations[i] = view_type_collation(type_info(column->type.oid));
        if (column->attnum == 0)
            exprs = exprs ? scope_printf(writer_scope(w), "%s, %s", exprs, column->sql.ptr)
                          : column->sql.ptr;
    }
    writer_int(w, key->head.parent);
    writer_text(w, (Str){&(char){(char)key->strategy}, 1});
    writer_int(w, key->columns_count);
    writer_int(w, last && last->is_default ? last->table : 0);
    writer_oids(w, OID_INT2, attnums, key->columns_count);
    writer_oids(w, OID_OID, classes, key->columns_count);
    writer_oids(w, OID_OID, collations, key->columns_count);
    if (exprs)
        writer_c(w, exprs);
    else
        writer_null(w);
    writer_end(w);
    return true;
}

Status view_pg_partitioned_table(Ctx *ctx, RowWriter *writer, const Catalog *catalog UNUSED)
{
    view_each(writer, OBJECT_PARTITION_KEY, write_key, writer);
    return ctx->error.status;
}
