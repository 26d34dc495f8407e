// SPDX-License-Identifier: Apache-2.0
//
// A B-tree index follows the collation of its columns. A clustering key does not, because rows
// cannot be found again if a new version of ICU makes other keys. See index_order.h.
#include "commands/table/index_order.h"

#include "catalog/table_layout.h"
#include "catalog/types/collation.h"
#include "catalog/types/row_type.h"
#include "func/index/opclass.h"
#include "types/collation/key_collation.h"
#include "types/ops.h"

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

static bool is_nondeterministic(Ddl *d, const Column *columns, uint32_t count, uint32_t id)
{
    for (uint32_t i = 0; i < count; i++) {
        if (columns[i].id == id)
            return catalog_is_nondeterministic(d->catalog, columns[i].collation);
    }
    return false;
}

bool ddl_key_can_cluster(Ddl *d, const TableDraft *draft, const IndexSpec *key)
{
    for (uint32_t i = 0; i < key->columns_count; i++) {
        if (is_nondeterministic(d, draft->columns.data, draft->columns.count,
                                key->columns[i].column))
            return false;
    }
    return key->unique;
}

static bool is_plain_text(const Column *column)
{
    return column->type.oid == OID_TEXT || column->type.oid == OID_VARCHAR;
}

/* Texts are compared under the referenced column's collation. Other types need the same one. */
static Status check_foreign_key(Ddl *d, const Table *table, const ForeignKey *key,
                                const Table *other)
{
    for (uint32_t i = 0; other && i < key->columns_count; i++) {
        uint32_t at = ddl_column_by_id(table, key->columns[i]);
        uint32_t other_at = ddl_column_by_id(other, key->referenced_columns[i]);
        if (at == UINT32_MAX || other_at == UINT32_MAX ||
            (is_plain_text(&table->columns[at]) && is_plain_text(&other->columns[other_at])))
            continue;
        Oid own = table->columns[at].collation, theirs = other->columns[other_at].collation;
        if (own != theirs && (catalog_is_nondeterministic(d->catalog, own) ||
                              catalog_is_nondeterministic(d->catalog, theirs)))
            return error_raise(d->ctx, E_COLLATION_MISMATCH,
                               "the columns of foreign key \"%.*s\" need the same collation, "
                               "because one of them is nondeterministic",
                               STR_ARGS(key->name));
    }
    return OK;
}

/* A key compares the fields of a row by their bytes. */
static Status refuse_field(Ddl *d)
{
    return ddl_unsupported(d, -1, "a nondeterministic collation in a field of a key is", NULL);
}

static bool has_nondeterministic(Ddl *d, const Column *columns, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (catalog_is_nondeterministic(d->catalog, columns[i].collation))
            return true;
    }
    return false;
}

static bool decides_equality(const Index *index)
{
    return index->unique || index->constraint || index->exclusion;
}

static Status check_fields(Ddl *d, Oid type)
{
    Status st = OK;
    Oid element = type_info(type)->element ? type_info(type)->element : type;
    RowType row = type_is_composite(element) ? catalog_row_type(d->catalog, element) : (RowType){0};

    if (has_nondeterministic(d, row.columns, row.count))
        return refuse_field(d);
    for (uint32_t i = 0; i < row.count; i++)
        TRY(check_fields(d, row.columns[i].type.oid));
done:
    return st;
}

static Status check_table(Ddl *d, const Table *table)
{
    Status st = OK;
    Str ids = table_layout(table->options).shard_key;
    uint32_t id;

    while (table_layout_next_id(&ids, &id)) {
        if (is_nondeterministic(d, table->columns, table->columns_count, id))
            return ddl_unsupported(d, -1, "a nondeterministic collation in a shard key is", NULL);
        uint32_t at = ddl_column_by_id(table, id);

        if (at != UINT32_MAX)
            TRY(check_fields(d, table->columns[at].type.oid));
    }
    for (uint32_t i = 0; i < table->key_columns_count; i++) {
        if (catalog_is_nondeterministic(d->catalog,
                                        table->columns[table->key_column_at[i]].collation))
            return ddl_unsupported(
                d, -1, "changing a column of the primary key to a nondeterministic collation is",
                "Drop the primary key, change the column, and add the key again.");
    }
    for (uint32_t i = 0; i < table->foreign_keys_count; i++) {
        const ForeignKey *key = &table->foreign_keys[i];
        TRY(check_foreign_key(d, table, key,
                              key->references == table->object.oid
                                  ? table
                                  : (const Table *)catalog_by_oid(d->catalog, key->references)));
    }
    for (uint32_t i = 0; i < table->referrers_count; i++) {
        const Table *referrer = (const Table *)catalog_by_oid(d->catalog, table->referrers[i]);
        if (referrer == NULL || referrer->object.oid == table->object.oid)
            continue;
        for (uint32_t k = 0; k < referrer->foreign_keys_count; k++) {
            if (referrer->foreign_keys[k].references == table->object.oid)
                TRY(check_foreign_key(d, referrer, &referrer->foreign_keys[k], table));
        }
    }
done:
    return st;
}

static Status check_index(Ddl *d, const Index *index)
{
    const Table *table = (const Table *)catalog_by_oid(d->catalog, index->table);
    bool decides = decides_equality(index);

    for (uint32_t i = 0; decides && i < index->columns_count; i++) {
        Oid type = index->columns[i].key.type.oid;
        Status st = check_fields(d, type);

        if (st != OK)
            return st;
        if (type == OID_RECORD && table &&
            has_nondeterministic(d, table->columns, table->columns_count))
            return refuse_field(d);
    }
    for (uint32_t i = 0; table && !index->clustered && i < index->columns_count; i++) {
        const IndexColumn *column = &index->columns[i];
        bool of_patterns = index->method == METHOD_BTREE && column->opclass;
        if ((decides || of_patterns) && type_is_collatable(column->key.type.oid) &&
            catalog_is_nondeterministic(d->catalog, collation_of(d, table, column)) &&
            order_of(d, table, index, column) == NULL)
            return ddl_unsupported(d, -1, "a nondeterministic collation in this kind of key is",
                                   NULL);
    }
    return OK;
}

typedef struct KeySearch {
    const Catalog *catalog;
    Oid type;
    bool found;
} KeySearch;

static bool find_key_of_type(void *arg, const Object *object)
{
    const Index *index = (const Index *)object;
    KeySearch *search = arg;

    for (uint32_t i = 0; decides_equality(index) && i < index->columns_count; i++)
        search->found |=
            catalog_type_contains(search->catalog, index->columns[i].key.type.oid, search->type);
    return !search->found;
}

/* Whether a row type that some key holds is getting such a field. */
static bool spoils_key(Ddl *d, const Object *object)
{
    const UserType *type = (const UserType *)object;
    const Table *table = (const Table *)object;
    KeySearch search = {d->catalog, catalog_object_type(object), false};

    if ((object->kind == OBJECT_TYPE &&
         has_nondeterministic(d, type->columns, type->columns_count)) ||
        (object->kind == OBJECT_TABLE &&
         has_nondeterministic(d, table->columns, table->columns_count)))
        catalog_each(d->catalog, OBJECT_INDEX, find_key_of_type, &search);
    return search.found;
}

Status ddl_check_nondeterministic(Ddl *d, const Object *object)
{
    if (spoils_key(d, object))
        return refuse_field(d);
    if (object->kind == OBJECT_TABLE)
        return check_table(d, (const Table *)object);
    return object->kind == OBJECT_INDEX ? check_index(d, (const Index *)object) : OK;
}
