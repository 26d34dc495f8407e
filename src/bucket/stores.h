// SPDX-License-Identifier: Apache-2.0
//
// An object store for many threads: a pool of clients, each with its connection. All requests of
// this layer go through it, and are counted here. Any thread.
#ifndef DBASPOT_BUCKET_STORES_H
#define DBASPOT_BUCKET_STORES_H

#include "os/file_ops.h"
#include "os/store/store.h"

typedef struct Stores Stores;

/* Checks the location but does not touch it. They live as long as `scope`. */
Status stores_open(Ctx *ctx, Scope *scope, const char *url, Stores **out);
/* A directory's path is absolute. */
/* From now on that object must exist; see Store. `key` is not copied. */
void stores_set_landmark(Stores *stores, const char *key);
const char *stores_url(const Stores *stores);
const StoreCounts *stores_counts(const Stores *stores);
/* A client for this thread, until `scope` closes. */
Status stores_borrow(Ctx *ctx, Scope *scope, Stores *stores, Store **out);

/* Each of these borrows a client for one operation of StoreOps. The first two move whole objects.
 */
Status stores_get(Ctx *ctx, Stores *stores, const char *key, StrBuf *out);
Status stores_put(Ctx *ctx, Stores *stores, const char *key, Str bytes);
/* The same with Store.is_urgent. */
Status stores_put_urgently(Ctx *ctx, Stores *stores, const char *key, Str bytes);
Status stores_get_tagged(Ctx *ctx, Stores *stores, const char *key, StrBuf *out, StoreTag *tag);
Status stores_put_if(Ctx *ctx, Stores *stores, const char *key, Str bytes, StoreTag *tag,
                     bool *is_written);
bool stores_can_patch(const Stores *stores);
Status stores_patch_if(Ctx *ctx, Stores *stores, const char *key, StorePatch patch,
                       bool *is_written);
Status stores_erase(Ctx *ctx, Stores *stores, const char *key);
Status stores_list(Ctx *ctx, Scope *scope, Stores *stores, const char *folder, StoreObjects *out);
Status stores_sweep_versions(Ctx *ctx, Stores *stores, const char *prefix, bool deletes,
                             StoreVersions *out);

/* The file of an object, if the store is a directory on a local disk and has it; else NULL. */
File *stores_open_local(Stores *stores, const char *key);
/* Counts a read of such a file as a request. */
void stores_count_read(Stores *stores, size_t bytes);

/* One thread at a time has the turn. The wait can be cancelled. */
Status stores_begin_turn(Ctx *ctx, Stores *stores);
void stores_end_turn(Stores *stores);

/* Calls `each` for 0 to count - 1 on several threads, so that round trips overlap. It stops at the
   first error. */
typedef Status (*StoresEach)(Ctx *ctx, void *arg, uint32_t index);
Status stores_each(Ctx *ctx, uint32_t count, StoresEach each, void *arg);

#endif
