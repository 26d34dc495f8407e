// SPDX-License-Identifier: Apache-2.0
//
// The notes about temporary relations: written and removed with the objects, in their transaction,
// so that they tell the truth after any crash. Also the list of the sessions' catalogs, in which
// DROP ROLE looks for its uses. See temporary.h.
#include "catalog/temporary.h"

#include "catalog/manager_int.h"
#include "catalog/property/property.h"
#include "catalog/security/policy.h"
#include "catalog/version_int.h"

/* Each change of a temporary object writes this row: a transaction that writes nothing has no
   commit for the change to be part of. */
#define TOUCHED 0u

bool catalog_is_temp(const Catalog *catalog, const Object *object)
{
    if (object->kind == OBJECT_ROUTINE && property_is_true(object, PROPERTY_TEMPORARY))
        return true;
    return object->schema != 0 && object->schema == catalog_temp_schema(catalog);
}

// --- the sessions' catalogs ---------------------------------------------------------------------

static void close_temp(void *arg)
{
    TempCatalog *temp = arg;

    if (temp->current == NULL)
        return;
    if (temp->manager) {
        mutex_lock(&temp->manager->temps_mutex);
        *temp->link = temp->next;
        if (temp->next)
            temp->next->link = temp->link;
        mutex_unlock(&temp->manager->temps_mutex);
    }
    version_unref(temp->current);
    if (temp->shared)
        scope_close(temp->shared);
}

TempCatalog *catalog_temp_new(CatalogManager *manager, Scope *scope)
{
    TempCatalog *temp = scope_new(scope, TempCatalog);

    temp->manager = manager;
    temp->scope = scope;
    scope_defer(scope, close_temp, temp);
    return temp;
}

void temp_set_current(TempCatalog *temp, CatalogVersion *version)
{
    CatalogManager *manager = temp->manager;
    CatalogVersion *old = temp->current;

    mutex_lock(&manager->temps_mutex);
    temp->current = version;
    if (old == NULL) {
        temp->next = manager->temps;
        if (temp->next)
            temp->next->link = &temp->next;
        temp->link = &manager->temps;
        manager->temps = temp;
    }
    mutex_unlock(&manager->temps_mutex);
    if (old)
        version_unref(old);
}

void temp_close_list(CatalogManager *manager)
{
    for (TempCatalog *temp = manager->temps; temp; temp = temp->next)
        temp->manager = NULL;
    mutex_free(&manager->temps_mutex);
}

static bool uses_role(const Object *object, Oid role)
{
    for (uint32_t i = 0; i < object->acl_count; i++) {
        if (object->acl[i].grantee == role || object->acl[i].grantor == role)
            return true;
    }
    return (object->owner == role && object->kind != OBJECT_INDEX) ||
           policy_names_role(object, role);
}

/* Counts the uses, and disowns those in `database` unless that is 0. */
static uint32_t visit_uses(const Catalog *catalog, Oid role, Oid database)
{
    CatalogManager *manager = catalog_manager(catalog);
    Oid own = catalog_temp_schema(catalog);
    uint32_t count = 0;

    mutex_lock(&manager->temps_mutex);
    for (TempCatalog *temp = manager->temps; temp; temp = temp->next) {
        if (own && version_find(temp->current, own))
            continue; /* the session's own */
        VersionWalk walk = {.version = temp->current};
        for (const Entry *entry; (entry = version_next(&walk));) {
            const Object *object = entry->object;
            uint64_t pair = (uint64_t)role << 32 | object->oid;

            if (!uses_role(object, role) || (temp->disowned && u64map_get(temp->disowned, pair)))
                continue;
            if (catalog_by_oid(catalog, object->database) == NULL)
                continue; /* DROP DATABASE has ended the session */
            count++;
            if (object->database != database)
                continue;
            if (temp->shared == NULL) {
                temp->shared = scope_open(NULL, "disowned temporary objects");
                temp->disowned = u64map_new(temp->shared);
            }
            u64map_put(temp->disowned, pair, temp);
        }
    }
    mutex_unlock(&manager->temps_mutex);
    return count;
}

uint32_t temp_count_uses(const Catalog *catalog, Oid role)
{
    return visit_uses(catalog, role, 0);
}

void temp_disown(const Catalog *catalog, Oid database, Oid role)
{
    visit_uses(catalog, role, database);
}

// --- notes --------------------------------------------------------------------------------------

static Str note_key(RelationId relation, char bytes[4])
{
    for (int i = 0; i < 4; i++)
        bytes[i] = (char)(relation >> (24 - 8 * i));
    return (Str){bytes, 4};
}

/* The relation that belongs to the object alone, 0: none. */
static RelationId relation_of(const Object *object)
{
    if (object && object->kind == OBJECT_TABLE)
        return ((const Table *)object)->relation_id;
    if (object && object->kind == OBJECT_INDEX && !((const Index *)object)->clustered)
        return ((const Index *)object)->relation_id;
    return 0;
}

Status temp_note_relation(Ctx *ctx, Txn *txn, RelationId relation, bool noted)
{
    char bytes[4];
    Str key = note_key(relation, bytes);

    return noted ? txn_put_unlocked(ctx, txn, RELATION_TEMPORARY, key, STR(""))
                 : txn_delete_unlocked(ctx, txn, RELATION_TEMPORARY, key);
}

Status temp_note_relations(Ctx *ctx, Txn *txn, const Object *before, const Object *after)
{
    Status st = OK;
    RelationId old = relation_of(before);
    RelationId new = relation_of(after);

    TRY(temp_note_relation(ctx, txn, TOUCHED, true));
    if (old && old != new)
        TRY(temp_note_relation(ctx, txn, old, false));
    if (new &&old != new)
        TRY(temp_note_relation(ctx, txn, new, true));
done:
    return st;
}

static Status drop_one(Ctx *ctx, Txn *txn, Str key)
{
    RelationId relation = 0;

    for (size_t i = 0; i < key.len; i++)
        relation = relation << 8 | (unsigned char)key.ptr[i];
    Status st = relation == TOUCHED ? OK : txn_drop_relation(ctx, txn, relation);
    return st == OK ? txn_delete_unlocked(ctx, txn, RELATION_TEMPORARY, key) : st;
}

Status temp_drop_leftovers(Ctx *ctx, CatalogManager *manager)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "temporary relations");
    const Snapshot *snapshot;
    Timestamp durable_ts;
    Txn *txn = NULL;
    Str keys[64];
    Str values[64];
    uint32_t count;
    RawScan *scan;

    TRY(txn_begin(ctx, manager->txns, &(TxnOptions){0}, &txn));
    TRY(txn_statement_begin(ctx, txn, false, &snapshot));
    TRY(table_raw_scan_open(ctx, scope, snapshot, RELATION_TEMPORARY, (KeyRange){0}, false, &scan));
    do {
        TRY(table_raw_scan_next(ctx, scan, keys, values, ARRAY_COUNT(keys), &count));
        for (uint32_t i = 0; i < count; i++)
            TRY(drop_one(ctx, txn, keys[i]));
    } while (count);
    txn_statement_end(txn);
    scope_reset(scope);
    st = txn_commit(ctx, txn, &durable_ts);
    txn = NULL;
done:
    scope_close(scope);
    if (txn)
        txn_abort(txn);
    return st;
}
