// SPDX-License-Identifier: Apache-2.0
//
// TRUNCATE and column changes of published tables.
// See stream_ddl.h.
#include "catalog/property/property.h"
#include "catalog/stream/change_entry.h"
#include "catalog/stream/origin.h"
#include "commands/acl/privilege.h"
#include "commands/class/class_ddl.h"
#include "commands/stream/stream_ddl.h"
#include "txn/journal/journal.h"

Status ddl_publish_truncate(Ddl *d, const Table *table, const AstTruncate *ast)
{
    PublishedIn list = table_memberships(d->catalog, d->scope, table);
    char options = (char)(ast->cascade * TRUNCATE_CASCADES |
                          ast->restart_identity * TRUNCATE_RESTARTS_IDENTITY);
    StrBuf entry = {0};

    if (list.count == 0)
        return OK;
    change_entry_encode(
        &entry, &(ChangeEntry){table->object.database,
                               CHANGE_TRUNCATE,
                               1,
                               shape_encode(d->catalog, d->scope, table, &list),
                               {&options, 1},
                               origin_of_change(d->txn, d->catalog, d->scope, table->object.oid)});
    Status st = txn_journal_append(d->ctx, d->txn, &(KeyPlace){0}, 1, strbuf_str(&entry));
    strbuf_free(&entry);
    return st;
}

Status ddl_rename_in_publications(Ddl *d, Oid table, Str from, Str to)
{
    Status st = OK;
    ClassObjects members = catalog_parts(d->catalog, d->scope, OBJECT_PUBLICATION_MEMBER, table);

    for (uint32_t i = 0; i < members.count; i++) {
        PublicationMember member = *(const PublicationMember *)members.data[i];
        TRY(ddl_rename_in_expr(d, member.filter_sql, from, to, &member.filter_sql));
        ddl_permit(d, member.head.object.oid);
        TRY(catalog_put(d->ctx, d->catalog, &member.head.object));
    }
done:
    return st;
}

static Status check_column(Ddl *d, const Table *before, const Column *old, const Column *column)
{
    Status st = OK;

    if (old->not_null && !column->not_null && table_replica_identity(before) == 'i' &&
        table_identity_has(before, old))
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION,
             "column \"%s\" is in index used as replica identity", old->name.ptr);
    if (type_equal(old->type, column->type))
        return OK;
    ClassObjects members =
        catalog_parts(d->catalog, d->scope, OBJECT_PUBLICATION_MEMBER, before->object.oid);
    for (uint32_t i = 0; i < members.count; i++) {
        for (uint32_t k = 0; k < members.data[i]->depends_count; k++) {
            if (members.data[i]->depends[k].attnum == old->id + 1)
                FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
                     "cannot alter type of a column used by a publication's filter or column list");
        }
    }
done:
    return st;
}

Status ddl_guard_published(Ddl *d, const Object *before, const Object *after)
{
    Status st = OK;
    const Table *old = (const Table *)before, *table = (const Table *)after;

    if (!before || after->kind != OBJECT_TABLE)
        return OK;
    if (property_is_true(after, PROPERTY_UNLOGGED) &&
        catalog_parts(d->catalog, d->scope, OBJECT_PUBLICATION_MEMBER, after->oid).count)
        FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
             "cannot change table \"%s\" to unlogged because it is part of a publication",
             after->name.ptr);
    for (uint32_t i = 0; old->columns_count == table->columns_count && i < old->columns_count; i++)
        TRY(check_column(d, old, &old->columns[i], &table->columns[i]));
done:
    return st;
}
