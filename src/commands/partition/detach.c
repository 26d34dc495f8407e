// SPDX-License-Identifier: Apache-2.0
//
// DETACH PARTITION. The concurrent form has two transactions, as in PostgreSQL. The first marks the
// partition as pending, which hides it from later snapshots. The second waits for the transactions
// that may still use it through its parent, and removes the link. FINALIZE is the second alone.
#include "catalog/property/property.h"
#include "commands/acl/privilege.h"
#include "commands/incremental/incremental_ddl.h"
#include "commands/partition/partition_ddl.h"
#include "commands/table/foreign_key.h"
#include "commands/table/online.h"

static const Table *table_of(const Ddl *d, Oid oid)
{
    return (const Table *)catalog_by_oid(d->catalog, oid);
}

static Status check_own_referrers(Ddl *d, const Table *table, Oid detached)
{
    Status st = OK;

    for (uint32_t i = 0; i < table->referrers_count; i++) {
        TRY(ddl_lock(d, table->referrers[i], TABLE_SHARE_ROW_EXCLUSIVE));
        ddl_permit(d, table->referrers[i]);
        const Table *referrer = table_of(d, table->referrers[i]);
        for (uint32_t k = 0; referrer && k < referrer->foreign_keys_count; k++) {
            if (referrer->foreign_keys[k].references == table->object.oid)
                TRY(ddl_check_detached_references(d, referrer, &referrer->foreign_keys[k],
                                                  table_of(d, detached)));
        }
    }
done:
    return st;
}

/* No row may still reference a partition that has left the table. Other rows may lack their match,
   under a key that is deferred or not valid. */
static Status check_referrers(Ddl *d, Oid parent, Oid detached)
{
    Status st = OK;

    for (const Table *above = table_of(d, parent); above;
         above = catalog_partition_parent(d->catalog, d->scope, above->object.oid))
        TRY(check_own_referrers(d, above, detached));
done:
    return st;
}

static Status open_partition(Ddl *d, Oid parent, const AstPartitionBound *ast, TableLock lock,
                             const Partition **out)
{
    Status st = OK;
    const Object *table;

    if (!catalog_partition_key(d->catalog, d->scope, parent))
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "table \"%s\" is not partitioned",
             table_of(d, parent)->object.name.ptr);
    TRY(ddl_open(d, &ast->table->name, (OpenSpec){.kind = OBJECT_TABLE, .lock = lock}, &table));
    *out = catalog_partition(d->catalog, d->scope, table->oid);
    if (*out == NULL || (*out)->head.parent != parent)
        FAIL(d->ctx, E_UNDEFINED_TABLE, "relation \"%s\" is not a partition of relation \"%s\"",
             table->name.ptr, table_of(d, parent)->object.name.ptr);
done:
    return st;
}

static Status unlink_partition(Ddl *d, const Partition *partition)
{
    Status st = OK;
    DropSet *set = ddl_drop_new(d, false);
    Oid parent = partition->head.parent, table = partition->table;
    ClassObjects triggers = catalog_parts(d->catalog, d->scope, OBJECT_TRIGGER, table);

    TRY(ddl_remove(d, &partition->head.object));
    for (uint32_t i = 0; i < triggers.count; i++) {
        if (((const Trigger *)triggers.data[i])->inherited_from)
            ddl_drop_add(set, &triggers.data[i]->object);
    }
    TRY(ddl_drop_run(set));
    TRY(incremental_ddl_relink(d, parent, table));
done:
    return st;
}

static Status check_none_pending(Ddl *d, Oid parent)
{
    ClassObjects all = catalog_parts(d->catalog, d->scope, OBJECT_PARTITION, parent);
    const Object *table = &table_of(d, parent)->object;

    for (uint32_t i = 0; i < all.count; i++) {
        const Partition *partition = (const Partition *)all.data[i];
        if (!partition_is_pending(partition))
            continue;
        Status st =
            error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                        "partition \"%s\" already pending detach in partitioned table \"%s.%s\"",
                        table_of(d, partition->table)->object.name.ptr,
                        catalog_by_oid(d->catalog, table->schema)->name.ptr, table->name.ptr);
        error_hint(d->ctx, "Use ALTER TABLE ... DETACH PARTITION ... FINALIZE to complete the "
                           "pending detach operation.");
        return st;
    }
    return OK;
}

static Status mark_pending(Ddl *d, Oid parent, const AstPartitionBound *ast)
{
    Status st = OK;
    const Partition *partition;

    TRY(open_partition(d, parent, ast, TABLE_SHARE_UPDATE_EXCLUSIVE, &partition));
    TRY(check_none_pending(d, parent));
    Partition marked = *partition;
    property_set(d->scope, &marked.head.object, "", (Property){PROPERTY_DETACH_PENDING, "true"});
    TRY(ddl_class_put(d, &marked.head));
    TRY(check_referrers(d, parent, marked.table));
    d->env->goes_on = true;
done:
    return st;
}

static Status finalize(Ddl *d, Oid parent, const AstPartitionBound *ast)
{
    Status st = OK;
    const Partition *partition;

    TRY(open_partition(d, parent, ast, TABLE_ACCESS_EXCLUSIVE, &partition));
    if (!partition_is_pending(partition))
        FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE, "cannot complete detaching partition \"%s\"",
             table_of(d, partition->table)->object.name.ptr);
    TRY(unlink_partition(d, partition));
done:
    return st;
}

/* A default partition would take over the rows of the pending one, which old snapshots still route
   to that. */
static bool is_concurrent(Ddl *d, Oid parent, const AstPartitionBound *ast)
{
    ClassObjects all = catalog_partitions(d->catalog, d->scope, parent);

    return ast->concurrently && d->env->may_commit &&
           !catalog_is_temp(d->catalog, catalog_by_oid(d->catalog, parent)) &&
           (all.count == 0 || !((const Partition *)array_last(&all))->is_default);
}

Status ddl_detach_partition(Ddl *d, Oid parent, const AstPartitionBound *ast)
{
    Status st = OK;
    const Partition *partition;

    if (ast->finalizes || d->env->has_committed)
        return finalize(d, parent, ast);
    if (is_concurrent(d, parent, ast))
        return mark_pending(d, parent, ast);
    TRY(ddl_lock(d, parent, TABLE_ACCESS_EXCLUSIVE));
    TRY(open_partition(d, parent, ast, TABLE_ACCESS_EXCLUSIVE, &partition));
    Oid detached = partition->table;

    TRY(unlink_partition(d, partition));
    TRY(check_referrers(d, parent, detached));
done:
    return st;
}

Status ddl_check_not_pending(Ddl *d, const Object *table)
{
    const Partition *partition = catalog_partition(d->catalog, d->scope, table->oid);

    if (partition == NULL || !partition_is_pending(partition))
        return OK;
    Status st =
        error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                    "cannot alter partition \"%s\" with an incomplete detach", table->name.ptr);
    error_hint(d->ctx, "Use ALTER TABLE ... DETACH PARTITION ... FINALIZE to complete the pending "
                       "detach operation.");
    return st;
}
