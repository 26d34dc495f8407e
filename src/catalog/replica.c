// SPDX-License-Identifier: Apache-2.0
//
// Builds the next catalog version from the rows of a replicated commit, before the commit enters
// its critical section. See replica.h.
#include "catalog/replica.h"

#include "catalog/version_int.h"
#include "storage/replica/replica.h"

typedef struct PendingVersion {
    CatalogManager *manager;
    CatalogVersion *version; /* NULL: published */
} PendingVersion;

static Status apply_rows(Ctx *ctx, CatalogVersion *version, const WriteSet *set,
                         Timestamp commit_ts)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "catalog rows");
    WriteIter *iter = writeset_iter_new(scope, set);
    WriteItem item;

    static_assert(RELATION_CATALOG == 1, "its rows come first");
    while (writeset_iter_next(iter, &item) && item.relation == RELATION_CATALOG) {
        ByteReader key = {.rest = item.key};
        Entry *entry;

        version_remove(version, __builtin_bswap32(bytes_take_u32(&key)));
        if (item.tombstone)
            continue;
        TRY(entry_decode(ctx, item.row, commit_ts, &entry));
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
    TRY(apply_rows(ctx, pending.version, set, commit_ts));
    TRY(storage_apply(ctx, manager->storage, set, commit_ts, publish, &pending));
done:
    if (pending.version)
        version_unref(pending.version);
    return st;
}
