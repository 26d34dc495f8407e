// SPDX-License-Identifier: Apache-2.0
//
// Row files: disposable copies of column files, from which one read gives a whole row. No manifest
// names them, and a reader that gets no answer here reads the column file. Any thread.
#ifndef DBASPOT_STORAGE_ROWFILE_ROW_FILE_H
#define DBASPOT_STORAGE_ROWFILE_ROW_FILE_H

#include "base/map.h"
#include "storage/ros/rows.h"

/* More rows of one row group come faster from its columns. */
#define ROW_FILE_ROWS_MAX 128u
/* Finding so many keys takes about as long as decoding those of a row group. */
#define ROW_FILE_KEYS_MAX 256u

static inline bool row_file_exists(const RosFile *file)
{
    return atomic_load_explicit(&file->row_file.state, memory_order_acquire) == ROW_FILE_STORED;
}

/* --- read.c ----------------------------------------------------------------------------------- */

typedef struct RowFound {
    bool is_answered; /* else the rest is not set */
    bool is_exact;
    uint32_t row; /* the first of the group whose key is not below the wanted one */
    Str bytes;    /* of an exact row, as table_file_rows gives them */
} RowFound;

/* With a scope, it also reads the row into it. */
Status row_file_find(Ctx *ctx, Scope *scope, RosFile *file, uint32_t group, Str key, RowFound *out);
/* The file's first rows whose keys are not below the range's two ends. It answers only for a range
   within one row group whose keys are not at hand, mostly by one read. */
Status row_file_find_range(Ctx *ctx, RosFile *file, const KeyRange *range, uint32_t rows[2],
                           bool *is_answered);
/* As table_file_rows. */
Status row_file_read(Ctx *ctx, Scope *scope, const FileRows *from, Str *keys, Str *rows,
                     bool *is_answered);

/* --- overlap.c -------------------------------------------------------------------------------- */

typedef struct RowSearch {
    RosFile *file; /* NULL: it is skipped */
    uint32_t group;
    Str key;
    RowFound found;
} RowSearch;

/* Whether this thread gains by row_files_find_together: the file's storage has an object store,
   and the thread may wait for it. */
bool row_file_can_overlap(const RosFile *file);
/* As row_file_find for each, but the requests to the store are in flight together. */
Status row_files_find_together(Ctx *ctx, Scope *scope, RowSearch *searches, uint32_t count);

/* --- keeper.c --------------------------------------------------------------------------------- */

typedef struct RowFileKeeper RowFileKeeper;
struct Storage;

RowFileKeeper *row_file_keeper_new(struct Storage *storage);
/* Once the storage is open and may write. */
void row_file_keeper_start(RowFileKeeper *self);
/* It may be called again. */
void row_file_keeper_stop(RowFileKeeper *self);
void row_file_keeper_free(RowFileKeeper *self);
/* It has a reference on a file that a newer one has replaced. */
bool row_file_keeper_holds_obsolete(RowFileKeeper *self);

/* A lookup has decoded a page of the file because the cache is full. Enough of these make the
   keeper build a row file. */
void row_file_note_page_read(RosFile *file);
/* What a build calls after every few hundred rows; `call` may be NULL. */
typedef struct RowFilePause {
    void (*call)(void *arg);
    void *arg;
} RowFilePause;
/* For a new file that nobody reads yet. Without room, or after an error, it gets no row file. */
void row_file_build_now(RosFile *file, RowFilePause pause);
/* While the storage opens: true if the name is that of a row file of one of `named`, which maps
   paths to column files. */
bool row_file_adopt(Scope *scope, RosStore *store, const char *name, const StrMap *named);
/* Removes the row files, finished or not, whose column files are gone. */
Status row_files_remove_orphans(Ctx *ctx, const RosStore *store);
/* With an object store, removes all row files. Lookups then have them built again. */
Status row_files_discard_remote(Ctx *ctx, struct Storage *storage);
/* With the column file's last reference. */
void row_file_close(RosFile *file);

#endif
