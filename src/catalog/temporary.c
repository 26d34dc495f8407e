// SPDX-License-Identifier: Apache-2.0
//
// The notes about temporary relations: written and removed with the objects, in their transaction,
// so that they tell the truth after any crash. See temporary.h.
#include "catalog/temporary.h"

#include "catalog/manager_int.h"
#include "catalog/property/property.h"

/* Each change of a temporary object writes this row: a transaction that writes nothing has no
   commit for the change to be part of. */
#define TOUCHED 0u

bool catalog_is_temp(const Catalog *catalog, const Object *object)
{
    if (object->kind == OBJECT_ROUTINE && property_is_true(object, PROPERTY_TEMPORARY))
        return true;
    return object->schema != 0 && object->schema == catalog_temp_schema(catalog);
}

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
