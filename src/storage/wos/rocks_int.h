// SPDX-License-Identifier: Apache-2.0
//
// The open store, for the files that know RocksDB: rocks_open.c opens, closes and reopens it,
// rocks.c reads and writes. Whoever uses wos->db has entered, so that it is not reopened meanwhile.
#ifndef DBASPOT_STORAGE_WOS_ROCKS_INT_H
#define DBASPOT_STORAGE_WOS_ROCKS_INT_H

#include "os/thread.h"
#include "storage/wos/version_key.h"
#include "storage/wos/wos.h"

#include <rocksdb/c.h>

enum { ROCKS_FILE_BYTES = 64 << 20, ROCKS_ITERATORS_MAX = 64 };

enum { FAMILY_DEFAULT, FAMILY_ROWS, FAMILY_META, FAMILIES };
#define ROCKS_ROWS_FAMILY "rows"

typedef struct KeyIterator KeyIterator;

struct Wos {
    char *dir;
    WosOptions options;
    rocksdb_t *db;  /* NULL: it could not be reopened */
    bool is_proved; /* by receipts, when it was first opened */
    rocksdb_env_t *env;
    rocksdb_column_family_handle_t *families[FAMILIES];
    rocksdb_options_t *db_options;
    rocksdb_options_t *rows_options;
    rocksdb_options_t *writer_options;
    rocksdb_options_t *small_writer_options; /* the filter and the index are in one piece */
    rocksdb_options_t *meta_options;
    rocksdb_comparator_t *comparator;
    rocksdb_cache_t *cache;
    rocksdb_writeoptions_t *sync_options;
    _Atomic uint64_t files_made;
    _Atomic uint64_t filters_done; /* orders what compactions read before what wos_close frees */
    _Atomic Timestamp bare_ts;     /* no tombstone at or below it has a version below it */
    _Atomic uint64_t files_epoch;  /* counts the calls of rocks_drop_iterators */
    _Atomic uint64_t seek_units;   /* the sum of the SeekCosts since the last review */
    uint64_t wasted_bytes;         /* what level 0 has cost seeks, in bytes of a compaction */
    KeyIterator *_Atomic iterators[ROCKS_ITERATORS_MAX]; /* idle ones, for lookups */

    Mutex reopening;
    _Atomic uint64_t users; /* calls and cursors that use `db` */
    _Atomic bool shut;      /* nobody may enter but under the mutex */
    _Atomic bool halted;
    _Atomic bool is_full; /* why it was last opened for reading only */
};

/* The status and story of a text that RocksDB allocated, which is freed; OK when there is none.
   Damage and a full disk are noted as incidents. */
Status rocks_check(Ctx *ctx, const Wos *wos, char *error);
/* From here to rocks_leave the database stays as it is. */
Status rocks_enter(Ctx *ctx, Wos *wos);
/* The same for who has an answer without it. */
bool rocks_try_enter(Wos *wos);
void rocks_leave(Wos *wos);
/* After a write that failed: RocksDB refuses every other one from then on, until it is opened anew.
   True: it was, and the write is worth another attempt; the text is freed. REQUIRES: not entered.
 */
bool rocks_reopen(Wos *wos, char **error);

/* Call it with the Wos after the rows or their files have changed, and before `db` is closed. */
void rocks_drop_iterators(void *arg);

/* Figures of the rows; 0 if unknown. REQUIRES: entered. */
uint64_t rocks_property(Wos *wos, const char *name);
uint64_t rocks_level0_files(Wos *wos);

/* What a seek costs in each file of level 0. A key is mostly turned away by the file's filter. */
typedef enum SeekCost { SEEK_KEY = 1, SEEK_RANGE = 4 } SeekCost;
void rocks_note_seek(Wos *wos, SeekCost cost);

/* Puts what `arg` says into a batch. */
typedef void (*FillBatch)(const Wos *wos, rocksdb_writebatch_t *batch, const void *arg);
/* One atomic batch, synced. REQUIRES: not entered. */
Status rocks_write_batch(Ctx *ctx, Wos *wos, FillBatch fill, const void *arg);

/* The version keys in [low, high). */
typedef struct RocksRange {
    StrBuf low, high;
} RocksRange;

/* All keys of the relations from `first` through `last`. */
void rocks_range_init(RocksRange *range, RelationId first, RelationId last);
void rocks_range_free(RocksRange *range);
/* An estimate of its bytes in the files, including rows that a range deletion covers. */
uint64_t rocks_range_bytes(Wos *wos, const RocksRange *range);

typedef struct RowsFile {
    Str first, last; /* its keys */
    size_t bytes;
} RowsFile;

/* The files with rows, in the order of their first keys. The keys point into `live`. */
RowsFile *rocks_list_files(Scope *scope, const rocksdb_livefiles_t *live, uint32_t *count);

#endif
