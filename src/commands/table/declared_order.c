// SPDX-License-Identifier: Apache-2.0
//
// The option is checked whenever a draft is sealed, so no later change of a column can break it.
// See declared_order.h.
#include "commands/table/declared_order.h"

#include "catalog/table_layout.h"
#include "catalog/types/collation.h"
#include "storage/format.h"

static Status check_column(Ddl *d, const TableDraft *draft, uint32_t id)
{
    const Column *column = NULL;

    for (uint32_t i = 0; i < draft->columns.count; i++) {
        if (draft->columns.data[i].id == id)
            column = &draft->columns.data[i];
    }
    ASSERT(column != NULL);
    if (!column->not_null)
        return error_raise(d->ctx, E_INVALID_TABLE_DEFINITION,
                           "column \"%.*s\" named in order_by must be NOT NULL",
                           STR_ARGS(column->name));
    if (catalog_is_nondeterministic(d->catalog, column->collation))
        return ddl_unsupported(d, -1, "a nondeterministic collation in order_by is", NULL);
    return ddl_check_key_type(d, column->type);
}

/* A node of release 0.2.0 would take the whole key for the primary key. */
static Status check_finalized(Ddl *d, const TableDraft *draft)
{
    const Table *before = (const Table *)catalog_by_oid(d->catalog, draft->table.object.oid);

    if (storage_has_current_format(catalog_storage(d->catalog)) ||
        (before && table_layout(before->options).order_by.len))
        return OK;
    error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE, "order_by cannot be set during an upgrade");
    error_hint(d->ctx, "Finalize the upgrade.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

Status declared_order_key(Ddl *d, const TableDraft *draft, const uint32_t **ids, uint32_t *count)
{
    Status st = OK;
    ARRAY(uint32_t) key = {0};
    uint32_t id;

    *ids = draft->key_ids;
    *count = draft->key_count;
    for (Str rest = table_layout(draft->table.options).order_by;
         table_layout_next_id(&rest, &id);) {
        TRY(check_column(d, draft, id));
        array_push(d->scope, &key, id);
    }
    if (key.count)
        TRY(check_finalized(d, draft));
    if (key.count == 0 || draft->key_count == 0)
        return OK;
    if (key.count + draft->key_count > KEY_COLUMNS_MAX)
        FAIL(d->ctx, E_TOO_MANY_COLUMNS,
             "order_by and the primary key cannot have more than %d columns together",
             KEY_COLUMNS_MAX);
    for (uint32_t i = 0; i < draft->key_count; i++)
        array_push(d->scope, &key, draft->key_ids[i]);
    *ids = key.data;
    *count = key.count;
done:
    return st;
}

void declared_order_notify(Ddl *d, const Table *table)
{
    if (table->key_columns_count || table_layout(table->options).order_by.len == 0)
        return;
    ddl_notice(d, "00000", "order_by has no effect until table \"%.*s\" has a primary key%s",
               STR_ARGS(table->object.name),
               relation_is_sharded(table->relation_id)
                   ? " that is not deferrable, and its shard key is in that key or in order_by"
                   : " that is not deferrable");
}
