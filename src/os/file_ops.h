// SPDX-License-Identifier: Apache-2.0
//
// What a file system does, as a table of functions: the seam between os/file.h, which everybody
// else calls, and those who implement one or look like one to a library (C and C++ alike). Each
// function returns 0 or an errno value; transfers may be short. Any thread.
#ifndef DBASPOT_OS_FILE_OPS_H
#define DBASPOT_OS_FILE_OPS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct Files Files;
typedef struct File File;

enum FileFlags {
    FILE_READ = 0,
    FILE_WRITE = 1,     /* read and write */
    FILE_CREATE = 2,    /* if missing */
    FILE_EXCLUSIVE = 4, /* with FILE_CREATE: E_DUPLICATE_FILE if it exists */
    FILE_JOURNAL = 8,   /* with FILE_CREATE: written at its end alone, and synced in between */
    FILE_PARKED = 16,   /* only read, and neither renamed nor removed: one of very many */
    /* A user's file, which may be a pipe or device and is accessed in order. With FILE_WRITE it is
       truncated, or created with mode 0644. While a pipe is not ready, calls give EAGAIN. */
    FILE_EXTERNAL = 32
};

/* What tells a file from another, and from itself after a change. */
typedef struct FileStamp {
    uint64_t device, inode, bytes;
    int64_t modified_ns, changed_ns; /* since 1970 */
} FileStamp;

typedef struct FilesOps {
    int (*open)(Files *files, const char *path, uint32_t flags, File **out);
    void (*close)(File *file);
    int (*read)(File *file, void *out, size_t bytes, uint64_t offset, size_t *done);
    int (*write)(File *file, const void *bytes, size_t count, uint64_t offset, size_t *done);
    int (*size)(File *file, uint64_t *out);
    int (*stamp)(File *file, FileStamp *out); /* may be NULL: unknown */
    int (*truncate)(File *file, uint64_t bytes);
    int (*allocate)(File *file, uint64_t bytes);
    int (*sync)(File *file, bool data_only);
    /* From now on writes of whole blocks from aligned memory go past the page cache. May be NULL:
       there is no such way. */
    void (*write_directly)(File *file);
    int (*lock)(File *file);
    int (*rename)(Files *files, const char *from, const char *to);
    /* A second name for a file. */
    int (*link)(Files *files, const char *from, const char *to);
    int (*unlink)(Files *files, const char *path);
    int (*make_dir)(Files *files, const char *path);
    int (*remove_dir)(Files *files, const char *path);
    int (*sync_dir)(Files *files, const char *path);
    int (*list)(Files *files, const char *path, void (*each)(void *arg, const char *name),
                void *arg);
    int (*exists)(Files *files, const char *path, bool *out);
} FilesOps;

struct Files {
    const FilesOps *ops;
};

/* The common head of every implementation's file. */
struct File {
    Files *files;
    char *path; /* owned by the implementation */
};

#ifdef __cplusplus
extern "C" {
#endif

/* Why this thread's last call has returned EREMOTEIO. */
const char *files_remote_failure(void);

#ifdef __cplusplus
}
#endif

#endif
