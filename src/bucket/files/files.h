// SPDX-License-Identifier: Apache-2.0
//
// A data directory as a file system whose table files may lie in an object store. Such a file is
// written locally, uploaded once it is finished, and then read through the cache. It keeps its
// names throughout, and its open handles go on working. All other files are plain local ones. Any
// thread.
#ifndef DBASPOT_BUCKET_FILES_FILES_H
#define DBASPOT_BUCKET_FILES_FILES_H

#include "bucket/files/cache.h"
#include "storage/remote_files.h"

/* Below the data directory. */
#define BUCKET_DIR        "bucket"
#define BUCKET_TABLE_PATH BUCKET_DIR "/files"

typedef struct BucketFiles BucketFiles;

typedef struct BucketFilesOptions {
    const char *dir; /* as storage is given it */
    Stores *stores;
    BlockCache *cache;
    uint64_t table_bytes; /* the size of the table at a clean stop; 0: a crash may have cut it */
    bool notes_copies;    /* not for a set, whose backups are part of its home group's */
    bool read_only;
} BucketFilesOptions;

/* Reads the table of remote files, if there is one. Close it after an error too. */
Status bucket_files_open(Ctx *ctx, const BucketFilesOptions *options, BucketFiles **out);
/* REQUIRES: every file is closed, and the cache is halted. NULL allowed. */
void bucket_files_close(BucketFiles *self);
/* Starts to fetch what opening the database reads, and returns what storage is to use. */
const RemoteFiles *bucket_files_prepare(BucketFiles *self);

/* Whether a file with this path, relative to the directory, can be remote. */
bool bucket_files_is_table(const char *path);
/* Of such a file: whether it is a row file or the draft of one. It is uploaded only on request,
   and read by small ranges. */
bool bucket_files_is_row_file(const char *path);
/* Gives an object that relative path. */
Status bucket_files_adopt(Ctx *ctx, BucketFiles *self, const char *path,
                          const FileObject *described);
/* Makes the table of remote files durable. */
Status bucket_files_sync(Ctx *ctx, BucketFiles *self);
/* Appends the relative paths of the files that have no local copy, apart from row files. */
void bucket_files_list_remote(BucketFiles *self, Scope *scope, StoreNames *out);

/* upload.c. REQUIRES: the cache has an epoch. */
Status uploads_start(Ctx *ctx, BucketFiles *self);
/* Gives up those that are under way. */
void uploads_stop(BucketFiles *self);
/* Removes the local copies of uploaded files, and from now on after each upload (OBJ-4). */
Status uploads_drop_copies(Ctx *ctx, BucketFiles *self);
/* Queues a finished file, by its whole path. */
void upload_request(BucketFiles *self, const char *path);
/* Waits for its object, which has a reference until `scope` closes. */
Status upload_await(Ctx *ctx, Scope *scope, BucketFiles *self, const char *path,
                    RemoteObject **out);
/* Waits until no file that has been removed is still being uploaded. */
Status uploads_await_removed(Ctx *ctx, BucketFiles *self);
/* As upload_await, and appends the object's description. */
Status upload_describe(Ctx *ctx, BucketFiles *self, const char *path, StrBuf *out);
/* The size of the table of remote files on disk; 0: there is none, or it cannot be told. */
uint64_t bucket_files_table_bytes(const char *dir);

typedef struct BucketFilesStats {
    uint64_t files_count, remote_bytes, local_bytes;
} BucketFilesStats;
/* Without row files, which count towards neither quotas nor rebases. */
BucketFilesStats bucket_files_stats(BucketFiles *self);
/* Rises when a table file appears or goes. */
uint64_t bucket_files_changes(const BucketFiles *self);

#endif
