// SPDX-License-Identifier: Apache-2.0
//
// The inside of a catalog handle, which catalog.c changes and lookup.c searches. Only
// those two include it. One thread a handle.
#ifndef DBASPOT_CATALOG_HANDLE_INT_H
#define DBASPOT_CATALOG_HANDLE_INT_H

#include "catalog/amend.h"
#include "catalog/version_int.h"

/* A change of this transaction; entry NULL: removed. */
typedef struct Change {
    Oid oid;
    Entry *entry;
} Change;

struct Catalog {
    CatalogGuard guard;
    CatalogAmender amender;
    void *guard_arg;
    CatalogManager *manager;
    Scope *scope;
    CatalogVersion *base;
    TempCatalog *temp;     /* the session's own objects; NULL: a handle without them */
    CatalogVersion *local; /* them, as this handle sees them; may be NULL */
    Oid database;
    const SessionInfo *session;
    Txn *txn;
    ARRAY(Change) changes; /* one per oid, in the order of their first changes */
    /* These three are NULL until the first change. The overlay indexes the entries of `changes`,
       and keeps alive every entry that it has ever had. */
    CatalogVersion *overlay;
    U64Map *change_at;       /* by oid, the position in `changes` plus one */
    U64Map *changed_parents; /* the oids of objects of which a part has been changed */
    uint64_t overlay_id;     /* 0: no changes */
    bool published;
};

/* NULL if the transaction has not changed the object. */
static inline Change *handle_find_change(const Catalog *catalog, Oid oid)
{
    uintptr_t at = catalog->changes.count ? (uintptr_t)u64map_get(catalog->change_at, oid) : 0;

    return at ? &catalog->changes.data[at - 1] : NULL;
}

/* Whether the object belongs to the handle's database and tenant. */
bool handle_sees(const Catalog *catalog, const Object *object);

#endif
