// SPDX-License-Identifier: Apache-2.0
//
// No dependency on a cast is stored, so the expressions over tables are bound again.
// See cast_users.h.
#include "commands/routine/cast_users.h"

#include "catalog/partition/partition.h"
#include "catalog/types/row_type.h"
#include "commands/stored/stored.h"
#include "sql/stored/attribute.h"

typedef struct Search {
    Ddl *d;
    Oid cast;
    const Object *user;
    OidList dropped;
} Search;

static bool is_dropped(const Search *search, const Object *object)
{
    for (uint32_t i = 0; object && i < search->dropped.count; i++) {
        Oid oid = search->dropped.data[i];

        if (oid == object->oid ||
            (object->kind == OBJECT_INDEX && oid == ((const Index *)object)->table))
            return true;
    }
    return false;
}

static void inspect(Search *search, const Object *user, StoredDefinition definition)
{
    BindEnv env = *search->d->bind;

    env.role = user->owner;
    if (definition.table && definition.sql.len && !is_dropped(search, user) &&
        stored_uses_cast(search->d->scope, &env, &definition, search->cast))
        search->user = user;
}

static bool inspect_relation(void *arg, const Object *object)
{
    Search *search = arg;
    Ddl *d = search->d;
    StoredExprs list = ddl_stored_exprs(d, d->scope, object);
    const PartitionKey *key = catalog_partition_key(d->catalog, d->scope, object->oid);

    for (uint32_t i = 0; i < list.count; i++) {
        const StoredExpr *expr = &list.data[i];

        inspect(
            search, object,
            (StoredDefinition){.sql = *expr->sql, .table = expr->table, .target = expr->target});
    }
    for (uint32_t i = 0; key && i < key->columns_count; i++)
        inspect(search, object,
                (StoredDefinition){.sql = key->columns[i].sql, .table = (const Table *)object});
    return search->user == NULL;
}

Status ddl_check_cast_unused(Ddl *d, const UserCast *cast, OidList dropped)
{
    Search search = {.d = d, .cast = cast->head.object.oid, .dropped = dropped};

    /* With a type go the expressions that have values of it. */
    if (is_dropped(&search, catalog_type_object(d->catalog, cast->source)) ||
        is_dropped(&search, catalog_type_object(d->catalog, cast->target)))
        return OK;

    catalog_each(d->catalog, OBJECT_TABLE, inspect_relation, &search);
    if (search.user == NULL)
        catalog_each(d->catalog, OBJECT_INDEX, inspect_relation, &search);
    if (search.user == NULL)
        return OK;
    error_raise(d->ctx, E_DEPENDENT_OBJECTS,
                "cannot %s %s because it would change an expression of %s",
                dropped.count ? "drop" : "create", ddl_describe(d, &cast->head.object),
                ddl_describe(d, search.user));
    error_hint(d->ctx, "Drop the index, constraint or column first, and add it again afterwards.");
    return E_DEPENDENT_OBJECTS;
}
