// SPDX-License-Identifier: Apache-2.0
//
// CLUSTER rewrites a table without a primary key in the order of an index. Other tables are always
// stored in the order of their primary key, or of the option order_by. One thread.
#include "catalog/acl.h"
#include "catalog/incremental/incremental.h"
#include "catalog/property/property.h"
#include "catalog/sync/versions.h"
#include "catalog/types/index_method.h"
#include "commands/acl/privilege.h"
#include "commands/options.h"
#include "commands/partition/partition_ddl.h"
#include "commands/table/alter_int.h"
#include "commands/table/online.h"
#include "commands/table/rewrite.h"
#include "sql/parse/parse.h"

typedef struct Clustering {
    Ddl *d;
    const Table *table;
    const Index *index;
} Clustering;

static Status sort_key(const Clustering *job, const IndexColumn *column, AstNode **out)
{
    Ddl *d = job->d;
    AstSortKey *key = ast_new(d->scope, AST_SORT_KEY, AstSortKey, -1);
    uint32_t at = ddl_column_by_id(job->table, column->column);

    key->order = column->key.descending ? AST_SORT_DESC : AST_SORT_ASC;
    key->nulls = column->key.nulls_first ? AST_NULLS_FIRST : AST_NULLS_LAST;
    *out = &key->node;
    if (at != UINT32_MAX) {
        key->expr = ddl_ast_column(d, job->table->columns[at].name);
        return OK;
    }
    /* A bare constant would be a column's number. */
    const char *sql = scope_printf(d->scope, "COALESCE(%.*s)", STR_ARGS(column->expr_sql));
    return sql_parse_expr(d->ctx, d->scope, str_from(sql), &key->expr);
}

static Status rewrite_sorted(void *arg)
{
    Status st = OK;
    const Clustering *job = arg;
    Ddl *d = job->d;
    uint32_t count = job->index->columns_count;
    TableDraft draft;

    ddl_draft_from(d, job->table, &draft);
    ddl_draft_new_relation(d, &draft);
    draft.order = (AstList){scope_new_array(d->scope, AstNode *, count), count};
    for (uint32_t i = 0; i < count; i++)
        TRY(sort_key(job, &job->index->columns[i], &draft.order.items[i]));
    TRY(ddl_rewrite(d, job->table, &draft, NULL));
done:
    return st;
}

static Status cluster(Ddl *d, const Table *table, const Index *index);

/* As in PostgreSQL, partitions that the role may not maintain are skipped. */
static Status cluster_partitions(Ddl *d, const Table *table, const Index *index)
{
    Status st = OK;
    ClassObjects all = catalog_partitions(d->catalog, d->scope, table->object.oid);

    for (uint32_t i = 0; i < all.count; i++) {
        Oid oid = ((const Partition *)all.data[i])->table;
        if (!ddl_permit_maintenance(d, catalog_by_oid(d->catalog, oid)))
            continue;
        TRY(ddl_lock(d, oid, TABLE_ACCESS_EXCLUSIVE));
        const Table *part = alter_table_now(d, oid);
        const Index *own = partition_matching_index(table, index, part);
        if (own)
            TRY(cluster(d, part, own));
    }
done:
    return st;
}

/* REQUIRES: the table is locked exclusively. */
static Status cluster(Ddl *d, const Table *table, const Index *index)
{
    Status st = OK;
    Oid oid = table->object.oid;

    if (index_is_inverted(index) && index->method != METHOD_GIST)
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
             "cannot cluster on index \"%s\" because access method does not support clustering",
             index->object.name.ptr);
    if (catalog_partition_key(d->catalog, d->scope, oid))
        return cluster_partitions(d, table, index);
    TRY(ddl_check_no_pending_events(d, oid, "CLUSTER"));
    TRY(alter_mark_index(
        d, oid, &(AstAlterCommand){.kind = AST_ALTER_CLUSTER_ON, .name = index->object.name}));
    /* Incremental views and the sites of a multi-writer table find rows by their hidden ids. */
    bool keeps_order = table->key_columns_count || incremental_state_relation(&table->object) ||
                       table_is_versioned(&table->object);
    if (keeps_order && !index->clustered)
        ddl_notice(d, "00000", "the rows of \"%s\" stay in the order of their key",
                   table->object.name.ptr);
    if (!keeps_order && !index_is_inverted(index)) /* GiST defines no order */
        TRY(ddl_run_as_owner(d, &table->object, rewrite_sorted,
                             &(Clustering){d, alter_table_now(d, oid), index}));
done:
    return st;
}

/* The index of that name, or without one the index that the table was clustered on; may be NULL. */
static const Index *find_index(const Table *table, Str name)
{
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Object *index = &table->indexes[i]->object;
        if (name.ptr ? str_equal(index->name, name) : property_is_true(index, PROPERTY_CLUSTER_ON))
            return table->indexes[i];
    }
    return NULL;
}

typedef struct MarkedTables {
    Ddl *d;
    OidList oids;
} MarkedTables;

static bool add_if_marked(void *arg, const Object *table)
{
    MarkedTables *all = arg;

    if (ddl_permit_maintenance(all->d, table) && find_index((const Table *)table, (Str){0}))
        array_push(all->d->scope, &all->oids, table->oid);
    return true;
}

static Status cluster_all(Ddl *d)
{
    Status st = OK;
    MarkedTables all = {.d = d};

    catalog_each(d->catalog, OBJECT_TABLE, add_if_marked, &all);
    for (uint32_t i = 0; i < all.oids.count; i++) {
        TRY(ddl_lock(d, all.oids.data[i], TABLE_ACCESS_EXCLUSIVE));
        const Table *table = (const Table *)catalog_by_oid(d->catalog, all.oids.data[i]);
        const Index *index = table ? find_index(table, (Str){0}) : NULL;
        if (index)
            TRY(cluster(d, table, index));
    }
done:
    return st;
}

Status ddl_cluster_table(Ddl *d, const AstCluster *ast)
{
    Status st = OK;
    const Object *object;

    TRY(options_check(d->ctx, d->scope, &ast->options, OPTION_CLUSTER));
    if (ast->table == NULL)
        return cluster_all(d);
    TRY(ddl_open(
        d, &ast->table->name,
        (OpenSpec){.kind = OBJECT_TABLE, .lock = TABLE_ACCESS_EXCLUSIVE, .maintains = true},
        &object));
    const Index *index = find_index((const Table *)object, ast->index);
    if (index == NULL && ast->index.ptr)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "index \"%.*s\" for table \"%s\" does not exist",
             STR_ARGS(ast->index), object->name.ptr);
    if (index == NULL)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "there is no previously clustered index for table \"%s\"",
             object->name.ptr);
    TRY(cluster(d, (const Table *)object, index));
done:
    return st;
}
