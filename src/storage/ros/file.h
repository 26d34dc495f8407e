// SPDX-License-Identifier: Apache-2.0
//
// A file of tier 5: rows of one relation, each key once, sorted by key, as Parquet. Its first
// column is the key, the others are those of one row schema, with their ids as field ids. It is
// opened when it is first read, its column chunks go through the columnar cache. Immutable; counted
// references; the last one closes it, and removes it if it is obsolete. Any thread.
#ifndef DBASPOT_STORAGE_ROS_FILE_H
#define DBASPOT_STORAGE_ROS_FILE_H

#include "os/file.h"
#include "os/thread.h"
#include "storage/cache/cache.h"
#include "storage/parquet/parquet.h"
#include "storage/relation.h"

typedef struct RosCounters {
    _Atomic uint64_t row_file_bytes;
    _Atomic uint64_t row_file_reads, row_file_read_bytes;
    _Atomic uint64_t page_reads;  /* of a column's single pages, for few rows */
    _Atomic uint64_t store_skips; /* lookups that a filter has kept from tier 3 */
    _Atomic uint64_t diffs_applied;
} RosCounters;

/* Where the files lie, and what they share. */
typedef struct RosStore {
    Files *files;
    char *dir;
    ColumnCache *cache;
    uint64_t group_bytes_max; /* a row group ends once its values take more memory */
    _Atomic uint64_t next_id;
    _Atomic uint64_t gathers_count; /* of news */
    struct RowFileKeeper *keeper;   /* NULL: its files get no row files */
    RosCounters counters;
} RosStore;

/* A row group. */
typedef struct RosGroup {
    uint32_t first_row; /* of the file */
    uint32_t rows_count;
    Str first_key;
    uint64_t head; /* its first eight bytes as a number; set by ros_file_new */
} RosGroup;

/* Numbers without a gap as a row group's keys, kept when their chunk is not. */
typedef struct DenseKeys {
    _Atomic bool is_claimed; /* by the thread that sets the rest */
    _Atomic bool known;      /* and so they are; what follows is set before and stays */
    KeySpread spread;
} DenseKeys;

/* What the tiers above have for a row group, as table_gather.c gathers it. */
typedef struct GroupNews {
    CacheSlot slots[2];
    _Atomic uint32_t latest; /* of the slots */
    _Atomic uint32_t met;    /* versions that scans have merged since */
    _Atomic uint32_t enough; /* of them to gather anew */
    _Atomic bool busy;       /* somebody does; he owns `ts` */
    Timestamp ts;            /* of the latest */
} GroupNews;

/* The filter of a row group's keys in tier 3 (table/stored_keys.h). */
typedef struct StoredKeys {
    CacheSlot slot;
    _Atomic uint32_t lookups; /* that no filter has served since the last was made */
    _Atomic uint32_t price;   /* of making that one, in lookups */
    _Atomic bool is_busy;
} StoredKeys;

typedef enum RowFileState {
    ROW_FILE_ABSENT,
    ROW_FILE_WANTED,
    ROW_FILE_BUSY, /* it is being built or removed */
    ROW_FILE_STORED,
    ROW_FILE_DAMAGED,
    ROW_FILE_IMPOSSIBLE, /* a key is too long */
} RowFileState;

/* A file's row file (rowfile/row_file.h). */
typedef struct RowFile {
    _Atomic(RowFileState) state;
    _Atomic bool was_read;       /* since `read_ns` */
    _Atomic bool is_remote;      /* it is in the object store, or on its way there */
    int64_t read_ns;             /* the keeper's */
    _Atomic int64_t retry_ns;    /* after a failed build */
    _Atomic uint64_t page_reads; /* that it would have saved */
    _Atomic uint64_t bytes;
    CacheSlot footer;
    CacheSlot *directories; /* by group */
} RowFile;

typedef struct RosFile {
    _Atomic uint32_t references;
    _Atomic bool obsolete; /* no manifest names it */
    RosStore *store;
    Scope *scope; /* of everything below */
    RelationId relation;
    uint64_t id;
    uint32_t rows_count;
    uint64_t bytes;
    ParquetTail tail; /* no bytes: not known */
    Str borrowed; /* describes its object, if its load has it from another storage; else empty */
    RowSchema schema;
    uint32_t groups_count;
    const RosGroup *groups;
    Str last_key;
    CacheSlot *slots;             /* by group, then by column, the key first */
    _Atomic bool *is_bloom_sound; /* by slot: its checksum has been tested */
    GroupNews *news;              /* two for each group: for readers of bytes, and of columns */
    DenseKeys *dense;             /* by group */
    StoredKeys *stored_keys;      /* by group */
    CacheSlot *summaries;         /* by group (entries.h) */
    Mutex opening;
    _Atomic(ParquetFile *) parquet; /* NULL: not opened yet */
    File *file;
    _Atomic uint64_t blooms_asked;  /* for a row group each */
    _Atomic uint64_t blooms_denied; /* that the value is there */
    Mutex ann_mutex;
    struct AnnFile *ann_files; /* its vector indexes (ann/ann_int.h) */
    RowFile row_file;
} RosFile;

/* What a file is made from; all of it is copied. */
typedef struct RosFileSpec {
    RelationId relation;
    uint64_t id;
    uint64_t bytes;
    ParquetTail tail;
    const RowSchema *schema;
    const RosGroup *groups;
    uint32_t groups_count;
    Str last_key;
} RosFileSpec;

/* One reference, the caller's. */
RosFile *ros_file_new(RosStore *store, const RosFileSpec *spec);
RosFile *ros_file_ref(RosFile *file);
/* NULL allowed. */
void ros_file_unref(RosFile *file);
char *ros_file_path(Scope *scope, const RosStore *store, RelationId relation, uint64_t id);

/* Columns of a file by number: the key, then those of its schema. */
#define ROS_KEY_COLUMN 0u

/* The file's column with this id; UINT32_MAX: it has none. */
uint32_t ros_file_column(const RosFile *file, uint32_t column_id);
/* A column chunk, pinned until column_cache_unpin. If the cache does not admit it, it is loaded for
   the caller alone. */
Status ros_file_pin(Ctx *ctx, RosFile *file, uint32_t group, uint32_t column, const Chunk **out);

/* A read of some or all rows of a column chunk. */
typedef struct ChunkUse {
    uint32_t group, column;
    uint32_t weight; /* its share of the chunk's pages, of CACHE_WEIGHT_WHOLE; 0 admits nothing */
    bool is_lookup;  /* a row file would have served it */
} ChunkUse;

/* The chunk, pinned, if the cache has it or admits it now; else NULL. */
Status ros_file_use(Ctx *ctx, RosFile *file, ChunkUse use, const Chunk **out);
/* The chunk for the caller alone, who frees it with column_cache_unpin. */
Status ros_file_load_private(Ctx *ctx, RosFile *file, uint32_t group, uint32_t column,
                             const Chunk **out);
/* As column_cache_has. */
bool ros_file_is_cached(const RosFile *file, uint32_t group, uint32_t column);
/* The chunk, pinned, if it is in the cache, else NULL. */
const Chunk *ros_file_peek(const RosFile *file, uint32_t group, uint32_t column);
/* The file itself, opened; as long as `file`. */
Status ros_file_parquet(Ctx *ctx, RosFile *file, ParquetFile **out);
/* parquet_read, which notes damage as an incident. */
Status ros_file_read(Ctx *ctx, Scope *scope, RosFile *file, const ParquetRange *range, Vector *out);
/* After reading the file has failed: as verify_blame_file. */
Status ros_file_blame(Ctx *ctx, const RosFile *file);
/* Whether `opened` has the size and the footer that the manifest expects. */
Status ros_file_check_tail(Ctx *ctx, const RosFile *file, File *opened);
/* What the file says of a column's values in a row group. */
Status ros_file_stats(Ctx *ctx, RosFile *file, uint32_t group, uint32_t column,
                      const ParquetStats **out);

/* False: by the column's Bloom filter no row of the group has the value. */
Status ros_file_may_have(Ctx *ctx, RosFile *file, uint32_t group, uint32_t column,
                         const Datum *value, bool *may);

/* The length of the prefix that two keys have in common. */
static inline size_t ros_keys_shared(Str a, Str b)
{
    size_t count = 0;

    while (count < MIN(a.len, b.len) && a.ptr[count] == b.ptr[count])
        count++;
    return count;
}

/* Eight bytes of a key behind the first `shared` ones, as a number that sorts as they do; shorter
   keys end in zeros. */
static inline uint64_t ros_key_head(Str key, size_t shared)
{
    uint64_t head = 0;

    if (key.len >= shared + sizeof head) {
        memcpy(&head, key.ptr + shared, sizeof head);
        return __builtin_bswap64(head);
    }
    for (size_t i = shared; i < key.len; i++)
        head |= (uint64_t)(uint8_t)key.ptr[i] << (56 - 8 * (i - shared));
    return head;
}

/* The group that a row of the file is in. */
uint32_t ros_file_group(const RosFile *file, uint32_t row);
/* The last group that begins at or below the key; UINT32_MAX: none does. */
uint32_t ros_file_group_of_key(const RosFile *file, Str key);
/* True if the group's keys are known to have no gap, and `key` is one of them; *row: of the group.
 */
bool ros_file_dense_row(const RosFile *file, uint32_t group, Str key, uint32_t *row);
/* In a chunk of keys: the first of the rows [low, high) whose key is not below `key`, else `high`.
 *exact: it is that key. */
uint32_t ros_keys_find(const Chunk *keys, Str key, uint32_t low, uint32_t high, bool *exact);
/* A row nearer to the key than `row`, if keys are spread evenly; it is prefetched. ros_keys_find
 * takes ROS_INTERPOLATIONS such steps from row 0. */
#define ROS_INTERPOLATIONS 4u
uint32_t ros_keys_interpolate(const Chunk *keys, Str key, uint32_t row);

#endif
