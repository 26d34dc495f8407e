// SPDX-License-Identifier: Apache-2.0
//
// What storage knows of an object store: a file system in which finished files may be remote, and
// how a commit stream names such a file instead of carrying it. Any thread.
#ifndef DBASPOT_STORAGE_REMOTE_FILES_H
#define DBASPOT_STORAGE_REMOTE_FILES_H

#include "os/file.h"

/* The slot of the store's log. No limit drops it. */
#define REMOTE_SLOT     "object store"
/* It replaces ".parquet" in the name of a column file's row file. */
#define ROW_FILE_SUFFIX ".rows"

typedef struct RemoteFiles {
    Files *files;
    /* Makes `path` a name of the object that a STREAM_OBJECT describes. */
    Status (*adopt)(Ctx *ctx, Files *files, const char *path, Str description, uint64_t *bytes);
    /* Records beyond this disk that a backup began with the commits up to `ts`. May be NULL. */
    Status (*note_copy)(Ctx *ctx, Files *files, uint64_t ts);
    /* Makes the cached blocks of a remote file and its object agree with their checksums, as far as
       one of the two is sound. A local file passes. */
    Status (*mend)(Ctx *ctx, Files *files, const char *path);
    /* False on a follower, whose new files stay on its disk. */
    bool (*can_upload)(Files *files);
    /* Starts to upload a finished row file. Its local copy goes afterwards. */
    void (*upload)(Files *files, const char *path);
    /* Calls `each` for 0 to count - 1 on several threads, and stops at the first error. */
    Status (*overlap)(Ctx *ctx, uint32_t count, Status (*each)(Ctx *ctx, void *arg, uint32_t index),
                      void *arg);
    bool is_cold; /* most of tier 3 would have to be downloaded */
} RemoteFiles;

struct Storage;
/* NULL without an object store. */
const RemoteFiles *storage_remote_files(const struct Storage *storage);

#endif
