// SPDX-License-Identifier: Apache-2.0
//
// An object store: a directory or an S3 prefix. Objects are named "name" or "folder/name"; each
// appears whole or not at all, and is durable once its write has returned. One thread per Store.
#ifndef DBASPOT_OS_STORE_STORE_H
#define DBASPOT_OS_STORE_STORE_H

#include "base/array.h"
#include "base/str.h"

/* Ends the name of a file that an interrupted write left in a directory. */
#define STORE_DRAFT_SUFFIX    ".tmp"
#define STORE_SMALL_BYTES_MAX ((size_t)60 << 20)

typedef struct Store Store;
typedef ARRAY(const char *) StoreNames;

typedef struct StoreObject {
    const char *key;
    uint64_t bytes;
    const char *etag; /* without quotes; NULL: unknown */
} StoreObject;
typedef ARRAY(StoreObject) StoreObjects;

/* Tells one version of an object from another with other contents. Empty: there is no object. */
typedef struct StoreTag {
    char text[128];
} StoreTag;

/* What a bucket with versioning keeps beside its objects. */
typedef struct StoreVersions {
    uint64_t count, bytes;
    uint64_t deleted_count; /* of those, the versions of objects that have been deleted */
    int64_t oldest_s;       /* when the first was written, since 1970; 0: there is none */
    bool is_unknown;        /* the store does not allow listing them */
} StoreVersions;

typedef struct StorePatch {
    size_t offset;
    Str bytes;
    Str preceding; /* what the object must have just before `offset` */
} StorePatch;

typedef struct StoreOps {
    /* Appends up to `bytes` from `offset`; fewer at the object's end. E_UNDEFINED_FILE: none. */
    Status (*get)(Ctx *ctx, Store *store, const char *name, uint64_t offset, size_t bytes,
                  StrBuf *out);
    /* The next bytes of the one object being written; with `last` it replaces any of that name. */
    Status (*put)(Ctx *ctx, Store *store, const char *name, Str bytes, bool last);
    /* Discards the object being written, if any. Required after a failed put. */
    void (*discard)(Store *store);
    /* Appends the names in a folder, without the folder, in byte order. */
    Status (*list)(Ctx *ctx, Scope *scope, Store *store, const char *folder, StoreNames *out);
    /* A missing object is no error. Its versions go too, as far as the store allows. */
    Status (*erase)(Ctx *ctx, Store *store, const char *name);
    /* Takes or renews the store's lock, held until its scope closes. Call it at least once a
       minute. E_OBJECT_IN_USE: another process has it. A directory's lock is always exclusive. */
    Status (*lock)(Ctx *ctx, Store *store, bool exclusive);
    /* Appends a whole object of at most STORE_SMALL_BYTES_MAX. A missing one is no error. */
    Status (*get_tagged)(Ctx *ctx, Store *store, const char *name, StrBuf *out, StoreTag *tag);
    /* Writes a small object if it still has *tag, which then becomes that of the new version. It is
       tried once. After an error it may have been written, or may still be. */
    Status (*put_if)(Ctx *ctx, Store *store, const char *name, Str bytes, StoreTag *tag,
                     bool *is_written);
    /* Appends everything below a folder, or with "" everything. Keys include the folder. */
    Status (*list_tree)(Ctx *ctx, Scope *scope, Store *store, const char *folder,
                        StoreObjects *out);
    /* With `deletes`, deletes the old versions of an object, or of all below a `prefix` that ends
       with a slash, as far as the store allows. Adds those that remain to *out. */
    Status (*sweep_versions)(Ctx *ctx, Store *store, const char *prefix, bool deletes,
                             StoreVersions *out);
    /* Overwrites a part of an existing object, which has never been patched there, if the preceding
       bytes are as expected. The object's tag changes. get_tagged may return a part of the latest
       patch, and a crash may leave anything in its place. NULL: the store cannot do that. */
    Status (*patch_if)(Ctx *ctx, Store *store, const char *name, StorePatch patch,
                       bool *is_written);
} StoreOps;

/* Of the requests that were answered. */
typedef struct StoreCounts {
    _Atomic uint64_t requests, sent_bytes, received_bytes;
    _Atomic uint64_t throttled; /* conditional writes that were refused as too frequent */
    _Atomic uint64_t versioned; /* replies that named a version of an object */
} StoreCounts;

struct Store {
    const StoreOps *ops;
    const char *location;
    StoreCounts *counts; /* may be set after opening, and shared by several */
    /* NULL, or an object that is known to exist. A directory without it has been moved or
       unmounted, so that requests fail with E_IO. */
    const char *landmark;
    /* Set around a put that somebody waits for. A slow attempt is then given up early and repeated,
       so it may still arrive later: the name must never get other bytes. */
    bool is_urgent;
};

/* Checks the location but does not touch it. The store lives as long as `scope`. */
Status store_open(Ctx *ctx, Scope *scope, const char *location, Store **out);

// --- for the implementations --------------------------------------------------------------------

Store *directory_store_new(Scope *scope);
/* `path` is "bucket" or "bucket/prefix". */
Status s3_store_open(Ctx *ctx, Scope *scope, const char *path, Store **out);
/* Appends the bucket's objects whose keys start with `prefix`. */
Status s3_store_list(Ctx *ctx, Scope *scope, Store *store, Str prefix, bool recursive,
                     StoreObjects *out);
/* As `get`, but E_IO if the object is no longer the one that was listed. */
Status s3_store_get(Ctx *ctx, Store *store, const StoreObject *object, uint64_t offset,
                    size_t bytes, StrBuf *out);
void store_count(const Store *store, size_t sent_bytes, size_t received_bytes);
Status store_fail_missing(Ctx *ctx, const Store *store, const char *name);
Status store_fail_locked(Ctx *ctx, const Store *store);

#endif
