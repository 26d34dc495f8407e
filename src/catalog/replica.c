// SPDX-License-Identifier: Apache-2.0
//
// Builds the next catalog version from the rows of a commit that no session's handle knows: a
// replicated one (replica.h), or that of a prepared transaction (prepared.h).
#include "catalog/replica.h"

#include "catalog/prepared.h"
#include "catalog/version_int.h"
#include "storage/replica/replica.h"

typedef struct PendingVersion {
    CatalogManager *manager;
    CatalogVersion *version; /* NULL: published */
} PendingVersion;

static Status apply_rows(Ctx *ctx, Storage *storage, CatalogVersion *version, const WriteSet *set,
                         Timestamp commit_ts)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "catalog rows");
    WriteIter *iter = writeset_iter_new(scope, set);
    WriteItem item;

    static_assert(RELATION_CATALOG == 1, "its rows come first");
    while (writeset_iter_next(iter, &item) && item.relation == RELATION_CATALOG) {
        ByteReader key = {.rest = item.key};
        Oid oid = __builtin_bswap32(bytes_take_u32(&key));
        Entry *entry = NULL;

        if (!item.tombstone)
            TRY(entry_decode(ctx, item.row, commit_ts, &entry));
        entry_inherit_history(storage, version_find(version, oid), entry, commit_ts);
        version_remove(version, oid, entry);
        if (entry)
            version_add(version, entry);
    }
done:
    scope_close(scope);
    return st;
}

static Status publish(Ctx *ctx UNUSED, void *arg, Timestamp commit_ts)
{
    PendingVersion *pending = arg;

    set_current(pending->manager, pending->version, commit_ts); /* CAT-1 */
    pending->version = NULL;
    return OK;
}

Status catalog_apply(Ctx *ctx, CatalogManager *manager, WriteSet *set, Timestamp commit_ts)
{
    Status st = OK;
    PendingVersion pending = {.manager = manager};

    if (!writeset_has_relation(set, RELATION_CATALOG))
        return storage_apply(ctx, manager->storage, set, commit_ts, NULL, NULL);
    pending.version = version_copy(manager->current, manager->current->id + 1);
    TRY(apply_rows(ctx, manager->storage, pending.version, set, commit_ts));
    TRY(storage_apply(ctx, manager->storage, set, commit_ts, publish, &pending));
done:
    if (pending.version)
        version_unref(pending.version);
    return st;
}

typedef struct PreparedChange {
    Oid oid;
    Entry *entry; /* NULL: the object is dropped */
} PreparedChange;

typedef struct PreparedChanges {
    CatalogManager *manager;
    Scope *scope; /* holds this */
    ARRAY(PreparedChange) changes;
} PreparedChanges;

/* CAT-1: other commits may come first, so the version is built inside the critical section. */
static void publish_prepared(void *arg, Timestamp commit_ts)
{
    PreparedChanges *self = arg;
    CatalogManager *manager = self->manager;

    if (commit_ts) {
        CatalogVersion *version = version_copy(manager->current, manager->current->id + 1);

        for (uint32_t i = 0; i < self->changes.count; i++) {
            const PreparedChange *change = &self->changes.data[i];

            entry_inherit_history(manager->storage, version_find(version, change->oid),
                                  change->entry, commit_ts);
            version_remove(version, change->oid, change->entry);
        }
        for (uint32_t i = 0; i < self->changes.count; i++) {
            Entry *entry = self->changes.data[i].entry;

            if (entry == NULL)
                continue;
            ((Object *)entry->object)->version = commit_ts;
            version_add(version, entry_ref(entry));
        }
        txn_acknowledge_early(manager->txns, commit_ts);
        set_current(manager, version, commit_ts);
    }
    scope_close(self->scope);
}

Status catalog_publish_prepared(void *manager, Ctx *ctx, Txn *txn, const WriteSet *writes)
{
    Status st = OK;

    if (!writeset_has_relation(writes, RELATION_CATALOG))
        return OK;
    Scope *scope = scope_open(NULL, "prepared catalog rows");
    PreparedChanges *self = scope_new(scope, PreparedChanges);
    WriteIter *iter = writeset_iter_new(scope, writes);
    WriteItem item;

    *self = (PreparedChanges){.manager = manager, .scope = scope};
    while (writeset_iter_next(iter, &item) && item.relation == RELATION_CATALOG) {
        ByteReader key = {.rest = item.key};
        PreparedChange change = {.oid = __builtin_bswap32(bytes_take_u32(&key))};

        if (!item.tombstone) {
            TRY(entry_decode(ctx, item.row, UINT64_MAX, &change.entry));
            scope_defer(scope, entry_unref, change.entry);
        }
        array_push(scope, &self->changes, change);
    }
    txn_on_end(txn, publish_prepared, self);
    return OK;
done:
    scope_close(scope);
    return st;
}
