// SPDX-License-Identifier: Apache-2.0
//
// The objects that this process can read, and a cache of their blocks on the local disk. The cache
// survives restarts, and a scan does not displace blocks that are read again and again. Any thread.
#ifndef DBASPOT_BUCKET_FILES_CACHE_H
#define DBASPOT_BUCKET_FILES_CACHE_H

#include "bucket/format/image.h"
#include "bucket/stores.h"

typedef struct BlockCache BlockCache;
/* The disk space that the caches of one process share. */
typedef struct CacheRoom CacheRoom;

/* It lives as long as `scope`. */
CacheRoom *cache_room_new(Scope *scope, uint64_t bytes_max);
uint32_t cache_room_count_caches(CacheRoom *room);

/* Counted references. While it has one, every checkpoint keeps it from being collected (OBJ-6). */
typedef struct RemoteObject {
    BlockCache *cache;
    _Atomic uint32_t references;
    ObjectId id;
    uint64_t bytes;
    uint32_t blocks_count;
    uint32_t *checksums;
    bool is_disposable; /* it was adopted as a row file, so its loss loses no data (OBJ-14) */
    /* Guarded by the room's mutex. */
    struct Block **blocks; /* NULL before the first */
    uint32_t next_miss, ahead;
    struct Ranges *ranges; /* NULL before the first small read */
} RemoteObject;

typedef struct BlockCacheOptions {
    Stores *stores;
    const char *dir; /* NULL: blocks are kept in memory, and the disk is left alone */
    CacheRoom *room;
    void (*on_miss)(
        void); /* on the reader's thread, for each request that it has caused; may be NULL */
} BlockCacheOptions;

BlockCache *cache_new(const BlockCacheOptions *options);
/* Takes over the blocks on disk whose objects are known by now, and removes the others. */
Status cache_scan(Ctx *ctx, BlockCache *cache);
/* Looks at the disk, and shrinks the room until it takes no more than it leaves free. */
void cache_fit_disk(BlockCache *cache);
/* The room's size as of then. */
uint64_t cache_limit(const BlockCache *cache);
/* Ends all downloads and waits, for good. From now on blocks stay on disk when their objects go. */
void cache_halt(BlockCache *cache);
/* REQUIRES: it is halted, and no object is left. NULL allowed. */
void cache_free(BlockCache *cache);

/* New objects belong to this group and epoch. */
void cache_set_epoch(BlockCache *cache, uint32_t group, uint32_t epoch);
ObjectId cache_next_id(BlockCache *cache);
/* A reference to an object with a new name, which the caller uploads. */
RemoteObject *object_new(BlockCache *cache, uint64_t bytes);
/* A reference to one that is in the store. NULL if the same id is known with other contents. */
RemoteObject *object_adopt(BlockCache *cache, const FileObject *described);
RemoteObject *object_ref(RemoteObject *object);
/* A ScopeCleanup. NULL allowed. */
void object_unref(void *arg);
FileObject object_describe(const RemoteObject *object);
/* Takes a reference to each object of another group, until `scope` closes. */
void cache_keep_foreign_objects(BlockCache *cache, Scope *scope);
/* Appends all objects that have references. No other one before *settled will ever be named. */
void cache_list_objects(BlockCache *cache, Scope *scope, ObjectIds *out, ObjectId *settled);
/* Appends those that are not disposable. */
void cache_list_required_objects(BlockCache *cache, Scope *scope, ObjectIds *out);

/* As the `read` of FilesOps; it waits as os/file_wait.h describes. */
int object_read(RemoteObject *object, void *out, size_t bytes, uint64_t offset, size_t *done);
/* The same, but a miss requests only these bytes. The caller verifies them, since the object's
   checksums cover whole blocks. ENOENT if the store lacks the object, EBADMSG if that is cut. */
int object_read_range(RemoteObject *object, void *out, size_t bytes, uint64_t offset, size_t *done);
/* For a file of RocksDB, which verifies what it reads: as object_read, but a lookup that misses a
   full cache requests only its bytes. */
int object_read_row_store(RemoteObject *object, void *out, size_t bytes, uint64_t offset,
                          size_t *done);
/* Drops its cached blocks that are damaged, and compares the others with the store. If they differ
   there, it is uploaded again. E_DATA_CORRUPTED if neither has a sound copy. `path` names it. */
Status object_mend(Ctx *ctx, RemoteObject *object, const char *path);
/* Starts to fetch a block. */
void object_prefetch(RemoteObject *object, uint32_t index);
/* The bytes of it that are not on disk. */
uint64_t object_missing_bytes(RemoteObject *object);
/* For its uploader: sets the block's checksum, and caches it. */
void object_fill(RemoteObject *object, uint32_t index, Str bytes);

typedef struct CacheStats {
    uint64_t bytes, hits, misses;
} CacheStats;
/* Of the whole room. */
CacheStats cache_stats(BlockCache *cache);

#endif
