// SPDX-License-Identifier: Apache-2.0
//
// Large objects. There may be millions, so they stay out of the catalog's versions: each is a row
// of RELATION_LARGE_OBJECTS (key: database, oid) and rows of RELATION_LARGE_PAGES (key: database,
// oid, page number). Missing pages and page ends read as zeros. A writer locks the object's row,
// which protects its pages. Calls that write may return STATUS_LOCK_WAIT or STATUS_RETRY. One
// thread.
#ifndef DBASPOT_CATALOG_LARGE_LARGE_OBJECT_H
#define DBASPOT_CATALOG_LARGE_LARGE_OBJECT_H

#include "catalog/class/class.h"
#include "txn/txn.h"

/* libpq and JDBC write multiples of this, so a stream writes each page once. */
#define LARGE_PAGE_BYTES       8192
#define LARGE_OBJECT_BYTES_MAX ((int64_t)INT32_MAX * 2048)

typedef struct LargeObject {
    ClassObject head;
    int64_t size;
    uint64_t writer; /* the transaction that last changed the content */
} LargeObject;

typedef struct LargeStore {
    Ctx *ctx;
    Scope *scope;
    Txn *txn;
    const Snapshot *snapshot;
    Oid database; /* large_each takes 0 for all */
} LargeStore;

/* Of RELATION_LARGE_OBJECTS: a key before those of the database, and the database of a key. */
Str large_first_key(Scope *scope, Oid database);
Oid large_key_database(Str key);

/* 42704 if there is no such object. */
Status large_find(const LargeStore *store, Oid oid, LargeObject **out);
Status large_create(const LargeStore *store, Oid oid, Oid owner, bool *exists);
/* Stores a changed owner, comment or privileges. */
Status large_put(const LargeStore *store, const LargeObject *object);
Status large_remove(const LargeStore *store, const LargeObject *object);
/* Into a database that the transaction has created. */
Status large_copy(const LargeStore *store, const LargeObject *object, Oid database);
/* Up to `length` bytes from `offset`, in the store's scope. */
Status large_read(const LargeStore *store, const LargeObject *object, int64_t offset,
                  int64_t length, Str *out);
Status large_write(const LargeStore *store, LargeObject *object, int64_t offset, Str data);
Status large_truncate(const LargeStore *store, LargeObject *object, int64_t size);

/* What a visitor receives lasts for the call. */
typedef Status (*LargeVisitor)(const LargeStore *store, const LargeObject *object, void *arg);
Status large_each(const LargeStore *store, LargeVisitor visit, void *arg);
typedef Status (*LargePageVisitor)(int64_t offset, Str data, void *arg);
Status large_each_page(const LargeStore *store, const LargeObject *object, LargePageVisitor visit,
                       void *arg);

/* views.c: empty if the object has no comment or does not exist. */
Status large_comment(Ctx *ctx, Scope *scope, const Catalog *catalog, Oid oid, Str *out);
Status large_exists(Ctx *ctx, Scope *scope, const Catalog *catalog, Oid oid, bool *out);

#endif
