// SPDX-License-Identifier: Apache-2.0
//
// The rows of a partition or child table are also those of its ancestors, so publications and row
// security exclude each other in the lineage of every table. See iceberg_ddl.h.
#include "commands/iceberg/iceberg_ddl.h"

#include "catalog/acl.h"
#include "catalog/iceberg/option.h"
#include "catalog/table_layout.h"
#include "txn/remote.h"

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

static Status store_bool(Ddl *d, const AstOption *option, Str *value)
{
    bool is_on = false;
    Status st = ast_option_bool(d->ctx, option, &is_on);

    *value = is_on ? STR("true") : STR("false");
    return st;
}

Status iceberg_stored_value(Ddl *d, const AstOption *option, Str *value)
{
    if (str_is(option->name, ICEBERG_OPTION))
        return store_group(d, option, value);
    if (str_is(option->name, ICEBERG_SHARES_OPTION) || str_is(option->name, ICEBERG_CLAMPS_OPTION))
        return store_bool(d, option, value);
    return str_is(option->name, ICEBERG_RETENTION_OPTION) ? check_seconds(d, *value) : OK;
}

// --- row security and shards --------------------------------------------------------------------

/* The tables through which some rows can be read that are published, and under row security. */
typedef struct Path {
    uint32_t group;
    const Table *published, *protected;
} Path;

static const Table *table_by_oid(const Ddl *d, Oid oid)
{
    const Object *object = catalog_by_oid(d->catalog, oid);

    return object && object->kind == OBJECT_TABLE ? (const Table *)object : NULL;
}

/* Adds the table's lineage, except for the stored form of a table that is being changed. */
static Path extended(Ddl *d, Path path, const Table *table, const Table *changed)
{
    Tables lineage = iceberg_lineage(d->catalog, d->scope, table);

    for (uint32_t i = 0; i < lineage.count; i++) {
        const Table *each =
            lineage.data[i]->object.oid == changed->object.oid ? changed : lineage.data[i];
        if (iceberg_is_published(each, path.group))
            path.published = each;
        if (iceberg_is_protected(d->catalog, d->scope, each))
            path.protected = each;
    }
    return path;
}

/* A large table is sharded in the background, after its options have changed. */
static bool is_sharded(const Ddl *d, const Table *table)
{
    return relation_is_sharded(table->relation_id) ||
           (table_layout(table->options).is_sharded && txn_can_shard(d->txn));
}

/* Checks the table and its descendants, to each of which `above` applies too. */
static Status check_tree(Ddl *d, Path above, const Table *table)
{
    Tables family = inheritance_family(d->catalog, d->scope, table);

    for (uint32_t i = 0; i < family.count; i++) {
        Path path = extended(d, above, family.data[i], table);
        if (path.published && is_sharded(d, family.data[i]))
            return error_raise(
                d->ctx, E_WRONG_OBJECT_TYPE,
                "table \"%s\" cannot be published to Iceberg while table \"%s\" is sharded",
                path.published->object.name.ptr, family.data[i]->object.name.ptr);
        if (path.published && path.protected) {
            error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                        "table \"%s\" cannot be published to Iceberg while table \"%s\" has row "
                        "security or policies",
                        path.published->object.name.ptr, path.protected->object.name.ptr);
            error_detail(d->ctx, "Iceberg readers get the files, to which no policy applies.");
            return E_NOT_IN_PREREQUISITE_STATE;
        }
        ClassObjects partitions =
            catalog_all_partitions(d->catalog, d->scope, family.data[i]->object.oid);
        for (uint32_t k = 0; k < partitions.count; k++) {
            const Table *partition =
                table_by_oid(d, ((const Partition *)partitions.data[k])->table);
            if (partition)
                array_push(d->scope, &family, partition);
        }
    }
    return OK;
}

static Status check_link(Ddl *d, Path path, const ClassObject *link, Oid child)
{
    const Table *parent = table_by_oid(d, link->parent), *table = table_by_oid(d, child);

    return parent && table ? check_tree(d, extended(d, path, parent, table), table) : OK;
}

// --- tables -------------------------------------------------------------------------------------

static bool changes_options(const Table *before, const Table *after)
{
    return iceberg_retention_seconds(before) != iceberg_retention_seconds(after) ||
           iceberg_shares_files(before) != iceberg_shares_files(after) ||
           iceberg_clamps_infinity(before) != iceberg_clamps_infinity(after);
}

static Status check_table(Ddl *d, Path path, const Table *before, const Table *after)
{
    Status st = OK;
    bool was_published = before && iceberg_is_published(before, path.group);
    bool is_published = iceberg_is_published(after, path.group);
    bool changes =
        was_published != is_published || (is_published && changes_options(before, after));

    if (changes && !is_superuser(d))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE,
             "must be superuser to change the Iceberg publication of table \"%s\"",
             after->object.name.ptr);
    if (is_published && (catalog_is_temp(d->catalog, &after->object) ||
                         table_layout(after->options).is_incremental))
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE,
             "temporary tables and incremental views cannot be published to Iceberg");
    if (changes || iceberg_is_protected(d->catalog, d->scope, after) ||
        (before && !is_sharded(d, before) && is_sharded(d, after)))
        TRY(check_tree(d, path, after));
done:
    return st;
}

Status ddl_guard_iceberg(Ddl *d, const Object *before, const Object *after)
{
    Path path = {.group = iceberg_target(d->catalog).group};
    const ClassObject *part = (const ClassObject *)after;

    if (path.group == 0)
        return OK;
    switch (after->kind) {
    case OBJECT_TABLE: return check_table(d, path, (const Table *)before, (const Table *)after);
    case OBJECT_PARTITION: return check_link(d, path, part, ((const Partition *)after)->table);
    case OBJECT_CHILD_TABLE: return check_link(d, path, part, ((const ChildTable *)after)->table);
    case OBJECT_ROW_POLICY:
        path.protected = table_by_oid(d, part->parent);
        return path.protected ? check_tree(d, path, path.protected) : OK;
    default: return OK;
    }
}
