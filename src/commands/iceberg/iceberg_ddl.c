// SPDX-License-Identifier: Apache-2.0
//
// A partition's rows are also those of its ancestors, so publications and row security exclude each
// other along every path of a partition tree. See iceberg_ddl.h.
#include "commands/iceberg/iceberg_ddl.h"

#include "catalog/acl.h"
#include "catalog/iceberg/option.h"
#include "catalog/partition/partition.h"
#include "catalog/table_layout.h"
#include "storage/parquet/portable.h"

#define SECONDS_DIGITS_MAX 9

static bool is_superuser(const Ddl *d)
{
    return acl_is_superuser(d->catalog, d->bind->role);
}

static Status store_group(Ddl *d, const AstOption *option, Str *value)
{
    Status st = OK;
    IcebergTarget target = iceberg_target(d->catalog);
    bool publishes = true;

    if (str_equal_nocase(*value, STR("auto"))) {
        publishes = target.group && is_superuser(d);
        if (!publishes)
            ddl_notice(d, "01000", "the table is not published to Iceberg: %s",
                       target.group ? "only a superuser can publish it" : target.refusal);
    } else {
        TRY(ast_option_bool(d->ctx, option, &publishes));
    }
    if (publishes && !target.group)
        FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE, "cannot publish a table to Iceberg: %s",
             target.refusal);
    *value = str_from(scope_printf(d->scope, "%u", publishes ? target.group : 0));
done:
    return st;
}

static Status check_seconds(Ddl *d, Str value)
{
    Str rest = value;
    uint32_t seconds;

    if (value.len <= SECONDS_DIGITS_MAX && table_layout_next_id(&rest, &seconds) && rest.len == 0)
        return OK;
    return error_raise(d->ctx, E_INVALID_PARAMETER_VALUE,
                       "parameter \"" ICEBERG_RETENTION_OPTION
                       "\" must be an integer from 0 to 999999999");
}

Status iceberg_stored_value(Ddl *d, const AstOption *option, Str *value)
{
    if (str_is(option->name, ICEBERG_OPTION))
        return store_group(d, option, value);
    return str_is(option->name, ICEBERG_RETENTION_OPTION) ? check_seconds(d, *value) : OK;
}

// --- row security -------------------------------------------------------------------------------

/* The tables on a path of a partition tree that are published, and under row security. */
typedef struct Path {
    uint32_t group;
    const Table *published, *protected;
} Path;

static void extend(Ddl *d, Path *path, const Table *table)
{
    if (iceberg_is_published(table, path->group))
        path->published = table;
    if (iceberg_is_protected(d->catalog, d->scope, table))
        path->protected = table;
}

static Status check_downwards(Ddl *d, Path path, const Table *table)
{
    Status st = OK;
    ClassObjects partitions = catalog_all_partitions(d->catalog, d->scope, table->object.oid);

    extend(d, &path, table);
    if (path.published && path.protected) {
        error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                    "table \"%s\" cannot be published to Iceberg while table \"%s\" has row "
                    "security or policies",
                    path.published->object.name.ptr, path.protected->object.name.ptr);
        error_detail(d->ctx, "Iceberg readers get the files, to which no policy applies.");
        return E_NOT_IN_PREREQUISITE_STATE;
    }
    for (uint32_t i = 0; i < partitions.count; i++) {
        const Object *child =
            catalog_by_oid(d->catalog, ((const Partition *)partitions.data[i])->table);
        if (child && child->kind == OBJECT_TABLE)
            TRY(check_downwards(d, path, (const Table *)child));
    }
done:
    return st;
}

/* `table` as a partition of `parent`, which may be NULL. */
static Status check_paths(Ddl *d, Path path, const Table *parent, const Table *table)
{
    for (; parent; parent = catalog_partition_parent(d->catalog, d->scope, parent->object.oid))
        extend(d, &path, parent);
    return check_downwards(d, path, table);
}

static Status check_tree(Ddl *d, Path path, const Table *table)
{
    return check_paths(d, path, catalog_partition_parent(d->catalog, d->scope, table->object.oid),
                       table);
}

// --- tables -------------------------------------------------------------------------------------

static bool was_omitted(const Table *before, uint32_t id)
{
    for (uint32_t i = 0; before && i < before->columns_count; i++) {
        if (before->columns[i].id == id)
            return parquet_portable_type(before->columns[i].type).oid == OID_INVALID;
    }
    return false;
}

/* `before` is NULL if the table was not published. */
static void warn_of_columns(Ddl *d, const Table *before, const Table *after)
{
    for (uint32_t i = 0; i < after->columns_count; i++) {
        const Column *column = &after->columns[i];
        if (parquet_portable_type(column->type).oid == OID_INVALID &&
            !was_omitted(before, column->id))
            ddl_notice(d, "01000",
                       "column \"%s\" is not published, because Iceberg readers cannot read its "
                       "type",
                       column->name.ptr);
    }
}

static Status check_table(Ddl *d, Path path, const Table *before, const Table *after)
{
    Status st = OK;
    bool was_published = before && iceberg_is_published(before, path.group);
    bool is_published = iceberg_is_published(after, path.group);
    bool changes =
        was_published != is_published ||
        (is_published && iceberg_retention_seconds(before) != iceberg_retention_seconds(after));

    if (changes && !is_superuser(d))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE,
             "must be superuser to change the Iceberg publication of table \"%s\"",
             after->object.name.ptr);
    if (is_published &&
        (catalog_is_temp(d->catalog, &after->object) ||
         table_layout(after->options).is_incremental || relation_is_sharded(after->relation_id)))
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE,
             "temporary tables, sharded tables and incremental views cannot be published to "
             "Iceberg");
    if (changes || iceberg_is_protected(d->catalog, d->scope, after))
        TRY(check_tree(d, path, after));
    if (is_published)
        warn_of_columns(d, was_published ? before : NULL, after);
done:
    return st;
}

static const Table *table_by_oid(const Ddl *d, Oid oid)
{
    const Object *object = catalog_by_oid(d->catalog, oid);

    return object && object->kind == OBJECT_TABLE ? (const Table *)object : NULL;
}

Status ddl_guard_iceberg(Ddl *d, const Object *before, const Object *after)
{
    Path path = {.group = iceberg_target(d->catalog).group};

    if (path.group == 0)
        return OK;
    if (after->kind == OBJECT_TABLE)
        return check_table(d, path, (const Table *)before, (const Table *)after);
    if (after->kind != OBJECT_ROW_POLICY && after->kind != OBJECT_PARTITION)
        return OK;
    const Table *owner = table_by_oid(d, ((const ClassObject *)after)->parent);
    if (after->kind == OBJECT_ROW_POLICY) {
        path.protected = owner;
        return owner ? check_tree(d, path, owner) : OK;
    }
    const Table *partition = table_by_oid(d, ((const Partition *)after)->table);
    return partition ? check_paths(d, path, owner, partition) : OK;
}
