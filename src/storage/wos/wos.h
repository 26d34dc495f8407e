// SPDX-License-Identifier: Apache-2.0
//
// Tier 3, the write-optimised store: row versions in RocksDB, sorted by relation, key and time,
// newest first. Rows arrive only as sorted files that are ingested; `meta` is written in synced
// batches. No RocksDB snapshot is needed: what arrives later is newer than any open read_ts, what
// goes is superseded at or below the horizon. The adapter (rocks.c) is the only file that includes
// RocksDB's headers. Thread-safe; a cursor and a loader belong to one thread at a time.
#ifndef DBASPOT_STORAGE_WOS_WOS_H
#define DBASPOT_STORAGE_WOS_WOS_H

#include "os/file_ops.h"
#include "storage/relation.h"

typedef struct Wos Wos;

typedef struct WosOptions {
    Files *files;
    const char *dir; /* created if missing */
    size_t cache_bytes;
    size_t load_bytes; /* the usual size of what a loader ingests; 0: unknown */
    bool read_only;    /* nothing may be written, the files stay as they are */
    /* Versions superseded at or below this may be dropped by compactions; NULL: nothing goes. */
    Timestamp (*horizon)(void *arg);
    void *horizon_arg;
    /* True if the relation was dropped for good: compactions drop its rows. May be NULL. */
    bool (*dropped)(void *arg, RelationId relation);
    void *dropped_arg;
    /* What tier 5 has instead; may be NULL. A compaction opens it after it has asked for the
       horizon (so that what was moved in between is known), and closes it at its end. `moved`:
       versions at or below the answer may be dropped; *in_files: deletions may not, as they hide
       rows there. */
    void *(*moved_open)(void *arg);
    Timestamp (*moved)(void *state, RelationId relation, Str key, bool *in_files);
    void (*moved_close)(void *state);
    void *moved_arg;
    /* A reader calls it now and then while wos_has_seeks_to_review. It must not wait. May be NULL.
     */
    void (*review_due)(void *arg);
    void *review_arg;
} WosOptions;

Status wos_open(Ctx *ctx, const WosOptions *options, Wos **out);
/* Every cursor must be closed. NULL allowed. */
void wos_close(Wos *wos);
/* Stops compactions, for good: what wos_close would wait for. */
void wos_halt(Wos *wos);
void wos_set_cache_bytes(Wos *wos, size_t bytes);
/* Creates `dir` as a consistent copy of the store; table files are hard links. */
Status wos_checkpoint(Ctx *ctx, Wos *wos, const char *dir);

/* False: it was opened from journals without receipts (receipt.h), which may have lost their ends.
 */
bool wos_is_proved_complete(const Wos *wos);
/* Calls `each` for the table files in use, with names that lack the directory. */
Status wos_each_file(Ctx *ctx, Wos *wos, void (*each)(void *arg, const char *name, uint64_t bytes),
                     void *arg);
/* Reads a table file of any store, and tests the checksums of its blocks. */
Status wos_verify_file(Ctx *ctx, Files *files, const char *path);

/* One version of a key. A tombstone has no row. */
typedef struct WosVersion {
    Timestamp commit_ts;
    Str row; /* in the caller's scope */
    bool tombstone;
    bool is_diff; /* `row` is what wos_loader_put_diff was given */
} WosVersion;

/* The newest version at or below `ts`; *found false if there is none. */
Status wos_get(Ctx *ctx, Scope *scope, Wos *wos, RelationId relation, Str key, Timestamp ts,
               WosVersion *version, bool *found);
/* The newest commit_ts of a key, 0 if none; *live: that version is a row. */
Status wos_newest(Ctx *ctx, Wos *wos, RelationId relation, Str key, Timestamp *newest, bool *live);

/* A cursor over one relation's keys at one timestamp: the newest version at or below `ts` of each
   key, if it is newer than `floor`, ascending or descending. The fields are the current entry;
   their bytes live until the next call. */
typedef struct WosCursorSpec {
    RelationId relation;
    Timestamp ts;
    Timestamp floor;
    bool descending;
    bool tombstones; /* they are given too */
    bool keys_only;  /* of a row, only its length as stored is given */
    /* Ascending, it ends before this key; descending, after it. The bytes must outlive it. */
    bool has_end;
    Str end;
} WosCursorSpec;

typedef struct WosCursor {
    bool valid;
    bool tombstone;
    bool is_diff; /* as in WosVersion */
    Str key;
    Str row;
    Timestamp commit_ts;
    struct WosCursorState *state;
} WosCursor;

Status wos_cursor_open(Ctx *ctx, Wos *wos, const WosCursorSpec *spec, WosCursor *out);
void wos_cursor_close(WosCursor *cursor);
/* Ascending: to the first key >= `key`. Descending: to the last key < `key`; has_key false: to the
   last key of all. */
Status wos_cursor_seek(Ctx *ctx, WosCursor *cursor, Str key, bool has_key);
Status wos_cursor_next(Ctx *ctx, WosCursor *cursor);

/* Keys that cut [low, high) of a relation into up to `parts_max` parts of similar size: fewer than
   parts_max bounds into bounds[], in `scope`. */
Status wos_split(Ctx *ctx, Scope *scope, Wos *wos, RelationId relation, Str low, Str high,
                 bool has_high, uint32_t parts_max, Str *bounds, uint32_t *bounds_count);

/* --- filling it ---------------------------------------------------------------------------- */

/* Writes versions in the order relation, key, newest first into new files, then ingests them. */
typedef struct WosLoader WosLoader;
Status wos_loader_open(Ctx *ctx, Wos *wos, WosLoader **out);
/* Lets it write what only directory format 6 has. */
void wos_loader_pack_rows(WosLoader *loader);
/* Before the first version: it will get at most so much. Lookups in small files are made faster. */
void wos_loader_expect(WosLoader *loader, uint64_t versions, uint64_t bytes);
Status wos_loader_put(Ctx *ctx, WosLoader *loader, RelationId relation, Str key, Timestamp ts,
                      Str row, bool tombstone);
/* A version whose reader must make the row of `diff`. Only directory format 6 has these. */
Status wos_loader_put_diff(Ctx *ctx, WosLoader *loader, RelationId relation, Str key, Timestamp ts,
                           Str diff);
/* Finishes the files and makes them part of the store, durably, all or none. */
Status wos_loader_ingest(Ctx *ctx, WosLoader *loader);
/* Removes files that were not ingested. NULL allowed. */
void wos_loader_close(WosLoader *loader);

/* Every version of every relation, in the order above. The bytes live until the call returns.
   The row of a diff has a NULL `ptr`. */
typedef Status (*WosEach)(Ctx *ctx, void *arg, RelationId relation, Str key, Timestamp ts, Str row,
                          bool tombstone);
Status wos_walk(Ctx *ctx, Wos *wos, WosEach each, void *arg);

/* Calls `each` for the relations from `first` on that have versions. */
Status wos_each_relation(Ctx *ctx, Wos *wos, RelationId first, void (*each)(RelationId relation));

/* An estimate of what a compaction of the relation would free. */
typedef struct WosGarbage {
    RelationId relation;
    uint64_t bytes;
} WosGarbage;

/* Less garbage than this is not worth a compaction of its own. */
#define WOS_GARBAGE_BYTES_MIN ((uint64_t)1 << 20)

/* Deletes the rows of relations, given in ascending order, with at most one synced batch. Files
   that hold nothing else go at once. Sets `bytes` to what the remaining files keep of each. */
Status wos_delete_relations(Ctx *ctx, Wos *wos, WosGarbage *relations, uint32_t count);
/* The disk space of all versions of a key. It counts whole blocks, so for small rows it is right
   only on average. */
uint64_t wos_key_bytes(Wos *wos, RelationId relation, Str key);
/* Compacts the ranges of relations, given in ascending order, in which garbage is at least one part
   in `share` of the files to be rewritten. Sets `bytes` to 0 for those. */
void wos_reclaim(Wos *wos, WosGarbage *relations, uint32_t count, uint32_t share);
/* Rewrites everything, so that what may go does, tombstones too. */
void wos_compact(Wos *wos);
/* The same for one relation. */
void wos_compact_relation(Wos *wos, RelationId relation);
/* Makes one file of several small ones that lie next to each other. */
void wos_join_small_files(Wos *wos);
bool wos_has_seeks_to_review(const Wos *wos);
/* Starts a compaction in the background if reads would gain enough by it. One thread only. */
void wos_review_seeks(Wos *wos);

/* Compacts. *is_done: no version that was replaced at or below `ts` is left, nor a tombstone.
   REQUIRES: the horizon and the flushes have passed `ts`. */
Status wos_erase_rows(Ctx *ctx, Wos *wos, Timestamp ts, bool *is_done);
/* Drops old values of meta, and RocksDB's records of old files. *is_done false: it is in use. */
Status wos_erase_metadata(Ctx *ctx, Wos *wos, bool *is_done);

/* --- meta ---------------------------------------------------------------------------------- */

typedef struct WosMeta {
    Str key;
    Str value;
    bool remove;
} WosMeta;

/* One atomic batch, synced. */
Status wos_meta_write(Ctx *ctx, Wos *wos, const WosMeta *edits, uint32_t count);
Status wos_meta_get(Ctx *ctx, Scope *scope, Wos *wos, Str key, Str *value, bool *found);
/* All keys with this prefix, in order. */
Status wos_meta_list(Ctx *ctx, Scope *scope, Wos *wos, Str prefix, Str **keys, uint32_t *count);

/* From half as many files in level 0 on, writers are delayed. */
#define WOS_LEVEL0_FILES_MAX 64

/* Zeros where nothing can be found out; files_bytes is always known when the store was opened. */
typedef struct WosStats {
    uint64_t files_bytes; /* live files on disk */
    uint64_t entries;     /* versions and tombstones */
    uint64_t raw_bytes;   /* of keys and rows before their blocks are compressed */
    uint64_t level0_files;
    uint64_t compaction_bytes; /* estimated debt */
} WosStats;
void wos_stats(Wos *wos, WosStats *out);
/* Estimates. */
void wos_relation_size(Wos *wos, RelationId relation, uint64_t *rows, uint64_t *bytes);

#endif
