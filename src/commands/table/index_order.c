// SPDX-License-Identifier: Apache-2.0
//
// A B-tree index follows the collation of its columns. A clustering key does not, because rows
// cannot be found again if a new version of ICU makes other keys. See index_order.h.
#include "commands/table/index_order.h"

#include "catalog/types/collation.h"
#include "func/index/opclass.h"
#include "types/collation/key_collation.h"

static Oid collation_of(Ddl *d, const Table *table, const IndexColumn *column)
{
    Expr *bound;

    if (column->collation)
        return column->collation;
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id == column->column)
            return table->columns[i].collation;
    }
    if (ddl_bind_stored(d, table, column->expr_sql, sql_type(OID_INVALID), &bound) == OK)
        return bound->collation;
    error_clear(d->ctx); /* Building the index reports it. */
    return OID_COLLATION_C;
}

static const KeyCollation *order_of(Ddl *d, const Table *table, const Index *index,
                                    const IndexColumn *column)
{
    if (!key_type_takes_collation(column->key.type.oid) || index->clustered || index->exclusion ||
        index->method != METHOD_BTREE)
        return NULL;
    /* The families other than the default's are those of patterns, which compare bytes. */
    const OpClass *declared = opclass_of(METHOD_BTREE, column->opclass, column->key.type.oid);
    const OpClass *usual = opclass_of(METHOD_BTREE, OID_INVALID, column->key.type.oid);
    if (declared && usual && declared->family != usual->family)
        return NULL;
    Str locale = catalog_collation_locale(d->catalog, collation_of(d, table, column));
    return locale.len ? key_collation_get(locale, (Str){0}) : NULL;
}

bool ddl_settle_index_order(Ddl *d, const Table *table, Index *index)
{
    IndexColumn *columns = scope_new_array(d->scope, IndexColumn, index->columns_count + 1);
    bool changes = false;

    for (uint32_t i = 0; i < index->columns_count; i++) {
        columns[i] = index->columns[i];
        columns[i].key.collation = order_of(d, table, index, &columns[i]);
        changes |= columns[i].key.collation != key_column_collation(&index->columns[i].key);
    }
    index->columns = columns;
    return changes;
}
