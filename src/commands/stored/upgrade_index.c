// SPDX-License-Identifier: Apache-2.0
//
// Release 0.1.0 read an index's literals under each writer's TimeZone and DateStyle, so its entries
// may follow different readings. The index is rebuilt under one. So is an index that is not ordered
// by its collation, or by another version of it, one that calls a corrected function, and a
// geometric one without cells.
#include "catalog/types/index_method.h"
#include "commands/stored/stored.h"
#include "commands/table/index_order.h"
#include "sql/optimise/index_edition.h"
#include "storage/format.h"

static Status calls_corrected_function(Ddl *d, const Index *index, bool *out)
{
    Status st = OK;
    const Table *table = (const Table *)catalog_by_oid(d->catalog, index->table);
    Expr *bound;

    *out = false;
    for (uint32_t i = 0; i <= index->columns_count; i++) {
        Str sql = i < index->columns_count ? index->columns[i].expr_sql : index->predicate_sql;

        if (sql.len == 0)
            continue;
        TRY(ddl_bind_stored(d, table, sql, sql_type(OID_INVALID), &bound));
        *out |= index_edition_affects(bound);
    }
done:
    return st;
}

/* *out is NULL if the definition is resolved and the order is right already. */
static Status resolve(Ddl *d, const Object *index, Index **out)
{
    Status st = OK;
    StoredExprs exprs = ddl_stored_exprs(d, d->scope, index);
    bool is_outdated = false;

    *out = NULL;
    for (uint32_t i = 0; i < exprs.count; i++) {
        const StoredExpr *expr = &exprs.data[i];
        Str before = *expr->sql;
        TRY(stored_resolve_expr(d->ctx, d->scope, d->bind, expr->table, expr->target, expr->sql));
        if (!str_equal(before, *expr->sql))
            *out = (Index *)exprs.copy;
    }
    Index *settled = scope_new(d->scope, Index);
    *settled = *out ? **out : *(const Index *)index;
    if (ddl_settle_index_order(d, (const Table *)catalog_by_oid(d->catalog, settled->table),
                               settled))
        *out = settled;
    if (!index_edition_is_current(settled))
        TRY(calls_corrected_function(d, settled, &is_outdated));
    index_edition_set_current(d->scope, settled);
    if (storage_has_current_format(catalog_storage(d->catalog)))
        is_outdated |= index_add_cells(d->scope, settled);
    if (is_outdated)
        *out = settled;
done:
    return st;
}

Status ddl_upgrade_index(Ddl *d, const AstName *name)
{
    Status st = OK;
    OpenSpec spec = {.kind = OBJECT_INDEX, .lock = TABLE_ACCESS_SHARE};
    const Object *object;
    Index *index;

    TRY(ddl_open(d, name, spec, &object));
    TRY(resolve(d, object, &index));
    if (index == NULL)
        return OK;
    TRY(ddl_lock(d, index->table, TABLE_ACCESS_EXCLUSIVE));
    TRY(ddl_open(d, name, spec, &object));
    TRY(resolve(d, object, &index));
    if (index == NULL)
        return OK;
    TRY(txn_drop_relation(d->ctx, d->txn, index->relation_id));
    index->relation_id = ddl_new_relation(d);
    TRY(catalog_put(d->ctx, d->catalog, &index->object));
    TRY(ddl_build_index(d, (const Table *)catalog_by_oid(d->catalog, index->table), index));
done:
    return st;
}
