// SPDX-License-Identifier: Apache-2.0
//
// The state of a BucketFiles, shared by files.c, table.c and upload.c. `mutex` guards names and
// inodes; it is taken before a handle's lock and before the cache's mutex.
#ifndef DBASPOT_BUCKET_FILES_FILES_INT_H
#define DBASPOT_BUCKET_FILES_FILES_INT_H

#include "base/map.h"
#include "bucket/files/files.h"
#include "os/thread.h"

#define UPLOADERS_COUNT 4u
#define NAME_SIZE       192u

typedef struct Inode Inode;
typedef int (*ObjectRead)(RemoteObject *object, void *out, size_t bytes, uint64_t offset,
                          size_t *done);

typedef struct Name {
    struct Name *next; /* of its inode */
    Inode *inode;
    char path[]; /* relative to the directory */
} Name;

typedef struct Handle {
    File file; /* first */
    struct Handle *next;
    Inode *inode;
    uint32_t flags;
    ObjectRead read_object;         /* what suits its kind of file */
    _Atomic(RemoteObject *) object; /* the inode's, once `below` is gone */
    RwLock lock;                    /* guards `below` */
    File *below;
} Handle;

/* A table file. It is local, remote, or for a while both. */
struct Inode {
    Name *names;
    Handle *handles;
    uint32_t users; /* its handles, and those who upload it or wait for that */
    uint32_t writers_count;
    uint64_t bytes; /* as of its last writer */
    bool is_local;
    bool is_listed; /* in the table on disk, with all its names */
    RemoteObject *object;
    Inode *next_queued;
    bool is_queued; /* or being uploaded */
    uint32_t failures_count;
};

struct BucketFiles {
    Files files; /* first */
    RemoteFiles remote;
    BucketFilesOptions options;
    Scope *scope;
    Mutex mutex;
    StrMap *names;
    _Atomic uint64_t changes_count;

    /* The table on disk. `syncing` guards the file, and is taken before `mutex`. */
    Mutex syncing;
    File *table;
    uint64_t table_bytes, rewrite_bytes;
    StrBuf unsynced; /* records; under `mutex` */

    Condition queued, uploaded;
    Inode *first_queued, *last_queued;
    uint64_t queued_bytes;
    uint32_t removed_count;  /* of the queued inodes, those that have no name any more */
    _Atomic int64_t sent_ns; /* when an upload last got on by a block */
    bool is_uploading, drops_copies;
    char *failure; /* of the last upload; NULL: it has succeeded */
    _Atomic bool is_stopping;
    Thread uploaders[UPLOADERS_COUNT];
};

/* files.c. False: the path is outside the directory. */
bool name_of_path(const BucketFiles *self, const char *path, char out[NAME_SIZE]);
/* To be freed by the caller. */
char *path_of_name(const BucketFiles *self, const char *name);
/* Closes the local copy in all handles, and removes it. */
void inode_drop_copy_locked(BucketFiles *self, Inode *inode);

/* table.c */
Status table_read(Ctx *ctx, BucketFiles *self);
Inode *inode_find_locked(const BucketFiles *self, const char *name);
/* It has no name yet. With an object, whose reference passes, it is only remote. */
Inode *inode_new(RemoteObject *object, uint64_t bytes);
/* Frees it if it has neither names nor users. */
void inode_settle_locked(Inode *inode);
/* Replaces what has that name. `inode` NULL: removes the name. */
void name_bind_locked(BucketFiles *self, const char *path, Inode *inode);
/* From now on the table has its names. REQUIRES: it has an object. */
void inode_list_locked(BucketFiles *self, Inode *inode);

/* upload.c: a file is complete, and is uploaded at once if it is large and no row file. */
void upload_note_finished_locked(BucketFiles *self, Inode *inode);
/* Before a file is created. Returns an errno value. */
int upload_await_room(BucketFiles *self);
/* New files wait while more than this is to be uploaded. */
uint64_t upload_waiting_bytes_max(const BucketFiles *self);

#endif
