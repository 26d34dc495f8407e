// SPDX-License-Identifier: Apache-2.0
//
// The system's file system behind file.h's table: POSIX calls, interrupted ones tried again (never
// a sync), every descriptor closed on exec. Locks are fcntl's open-file-description locks, so that
// a second open in the same process is refused too.
#include "base/memory.h"
#include "os/file.h"
#include "os/file_wait.h"
#include "os/parked.h"
#include <poll.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define COPY_BYTES_MAX ((size_t)256 << 10)

/* How long a call waits for a pipe before its caller checks for cancellation. */
#define PIPE_WAIT_MS 50

typedef struct OsFile {
    File file;
    int fd;                    /* -1: it is parked */
    Parked *parked;            /* NULL: it stays open */
    _Atomic bool lacks_nowait; /* its file system cannot tell whether a read would wait */
} OsFile;

static int fd_of(const File *file)
{
    return ((const OsFile *)file)->fd;
}

/* It is opened at once, so that an error shows where it is expected. */
static int open_parked(Files *files, const char *path, File **out)
{
    OsFile *file = mem_alloc(sizeof *file);
    int fd;

    *file =
        (OsFile){.file = {files, mem_strdup(path)}, .fd = -1, .parked = mem_alloc(sizeof(Parked))};
    *file->parked = (Parked){.path = file->file.path, .fd = -1};
    int error = parked_begin(file->parked, &fd);
    if (error) {
        mem_free(file->parked);
        mem_free(file->file.path);
        mem_free(file);
        return error;
    }
    parked_end(file->parked);
    *out = &file->file;
    return 0;
}

static int open_external(const char *path, bool writes)
{
    int mode = (writes ? O_WRONLY | O_TRUNC : O_RDONLY) | O_CLOEXEC | O_NONBLOCK;
    int fd = open(path, mode);
    struct stat info;

    if (fd < 0 && errno == ENOENT && writes) {
        fd = open(path, mode | O_CREAT, 0644);
        if (fd >= 0)
            (void)fchmod(fd, 0644); /* whatever the umask; some file systems have no modes */
    } else if (fd < 0 && errno == ENXIO && stat(path, &info) == 0 && S_ISFIFO(info.st_mode)) {
        poll(NULL, 0, PIPE_WAIT_MS); /* no reader yet */
        errno = EAGAIN;
    }
    return fd;
}

/* False, with errno EAGAIN, if it is not ready soon. */
static bool await_pipe(int fd, short event)
{
    bool ready = poll(&(struct pollfd){.fd = fd, .events = event}, 1, PIPE_WAIT_MS) > 0;

    errno = EAGAIN;
    return ready;
}

static int os_open(Files *files, const char *path, uint32_t flags, File **out)
{
    if (flags & FILE_PARKED)
        return open_parked(files, path, out);
    int mode = (flags & FILE_WRITE ? O_RDWR : O_RDONLY) | O_CLOEXEC;
    int fd;

    if (flags & FILE_CREATE)
        mode |= O_CREAT;
    if (flags & FILE_EXCLUSIVE)
        mode |= O_EXCL;
    do
        fd = flags & FILE_EXTERNAL ? open_external(path, flags & FILE_WRITE)
                                   : open(path, mode, 0600);
    while (fd < 0 && errno == EINTR);
    if (fd < 0)
        return errno;
    OsFile *file = mem_alloc(sizeof *file);
    *file = (OsFile){.file = {files, mem_strdup(path)}, .fd = fd};
    *out = &file->file;
    return 0;
}

static void os_close(File *file)
{
    Parked *parked = ((OsFile *)file)->parked;

    if (parked)
        parked_close(parked);
    else
        close(fd_of(file));
    mem_free(parked);
    mem_free(file->path);
    mem_free(file);
}

/* As pread. An event loop takes only what the page cache has, and gets EINPROGRESS for the rest. */
static ssize_t read_at(OsFile *file, int fd, void *out, size_t bytes, off_t offset)
{
    if (file_wait.is_committed && !*file_wait.is_committed &&
        !atomic_load_explicit(&file->lacks_nowait, memory_order_relaxed)) {
        ssize_t got = preadv2(fd, &(struct iovec){out, bytes}, 1, offset, RWF_NOWAIT);

        if (got > 0)
            return got;
        if (got < 0 && errno == EAGAIN) {
            errno = file_wait_check();
            return -1;
        }
        if (got < 0 && (errno == EOPNOTSUPP || errno == ENOSYS))
            file->lacks_nowait = true;
    }
    return pread(fd, out, bytes, offset);
}

static int read_into(File *file, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    Parked *parked = ((OsFile *)file)->parked;
    int fd = fd_of(file);
    int error = parked ? parked_begin(parked, &fd) : 0;
    ssize_t got;

    *done = 0;
    if (error)
        return error;
    do
        got = read_at((OsFile *)file, fd, out, bytes, (off_t)offset);
    while (got < 0 && errno == EINTR);
    if (got < 0 && errno == ESPIPE && await_pipe(fd, POLLIN))
        got = read(fd, out, bytes);
    if (got < 0)
        error = errno;
    else
        *done = (size_t)got;
    if (parked)
        parked_end(parked);
    return error;
}

/* The kernel does not page in memory of os/cipher_paged.h, so such a transfer goes through a copy.
 */
static int os_read(File *file, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    int error = read_into(file, out, bytes, offset, done);

    if (LIKELY(error != EFAULT))
        return error;
    char *copy = mem_alloc(MIN(bytes, COPY_BYTES_MAX));
    error = read_into(file, copy, MIN(bytes, COPY_BYTES_MAX), offset, done);
    memcpy(out, copy, *done);
    mem_free(copy);
    return error;
}

/* False: it cannot be changed, or was so before. */
static bool set_direct(const File *file, bool direct)
{
    int flags = fcntl(fd_of(file), F_GETFL);

    return flags >= 0 && ((flags & O_DIRECT) != 0) != direct &&
           fcntl(fd_of(file), F_SETFL, flags ^ O_DIRECT) == 0;
}

static void os_write_directly(File *file)
{
    set_direct(file, true);
}

/* Some file systems take the flag, and then no write. */
static int write_from(File *file, const void *bytes, size_t count, uint64_t offset, size_t *done)
{
    ssize_t put;

    do
        put = pwrite(fd_of(file), bytes, count, (off_t)offset);
    while (put < 0 && (errno == EINTR || (errno == EINVAL && set_direct(file, false))));
    if (put < 0 && errno == ESPIPE && await_pipe(fd_of(file), POLLOUT))
        put = write(fd_of(file), bytes, count);
    *done = put < 0 ? 0 : (size_t)put;
    return put < 0 ? errno : 0;
}

static int os_write(File *file, const void *bytes, size_t count, uint64_t offset, size_t *done)
{
    int error = write_from(file, bytes, count, offset, done);

    if (LIKELY(error != EFAULT))
        return error;
    count = MIN(count, COPY_BYTES_MAX);
    char *copy = memcpy(mem_alloc(count), bytes, count);
    error = write_from(file, copy, count, offset, done);
    mem_free(copy);
    return error;
}

static int os_size(File *file, uint64_t *out)
{
    struct stat info;

    if ((fd_of(file) < 0 ? stat(file->path, &info) : fstat(fd_of(file), &info)) != 0)
        return errno;
    *out = (uint64_t)info.st_size;
    return 0;
}

static int64_t nanoseconds(struct timespec at)
{
    return (int64_t)at.tv_sec * 1000000000 + at.tv_nsec;
}

static int os_stamp(File *file, FileStamp *out)
{
    struct stat info;

    if ((fd_of(file) < 0 ? stat(file->path, &info) : fstat(fd_of(file), &info)) != 0)
        return errno;
    *out = (FileStamp){.device = info.st_dev,
                       .inode = info.st_ino,
                       .bytes = (uint64_t)info.st_size,
                       .modified_ns = nanoseconds(info.st_mtim),
                       .changed_ns = nanoseconds(info.st_ctim)};
    return 0;
}

static int os_truncate(File *file, uint64_t bytes)
{
    return ftruncate(fd_of(file), (off_t)bytes) == 0 ? 0 : errno;
}

static int os_allocate(File *file, uint64_t bytes)
{
    return fallocate(fd_of(file), 0, 0, (off_t)bytes) == 0 ? 0 : errno;
}

static int os_sync(File *file, bool data_only)
{
    return (data_only ? fdatasync(fd_of(file)) : fsync(fd_of(file))) == 0 ? 0 : errno;
}

static int os_lock(File *file)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};

    return fcntl(fd_of(file), F_OFD_SETLK, &lock) == 0 ? 0 : errno;
}

static int os_rename(Files *files, const char *from, const char *to)
{
    (void)files;
    return rename(from, to) == 0 ? 0 : errno;
}

static int os_link(Files *files, const char *from, const char *to)
{
    (void)files;
    return link(from, to) == 0 ? 0 : errno;
}

static int os_unlink(Files *files, const char *path)
{
    (void)files;
    return unlink(path) == 0 ? 0 : errno;
}

static int os_make_dir(Files *files, const char *path)
{
    (void)files;
    return mkdir(path, 0700) == 0 ? 0 : errno;
}

static int os_remove_dir(Files *files, const char *path)
{
    (void)files;
    return rmdir(path) == 0 ? 0 : errno;
}

static int os_sync_dir(Files *files, const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    (void)files;
    if (fd < 0)
        return errno;
    int error = fsync(fd) == 0 ? 0 : errno;
    close(fd);
    return error;
}

static int os_list(Files *files, const char *path, void (*each)(void *arg, const char *name),
                   void *arg)
{
    /* ThreadSanitizer misses opendir's descriptor, and would take it for its number's last user. */
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct dirent *entry;

    (void)files;
    if (fd < 0)
        return errno;
    DIR *dir = fdopendir(fd);
    if (!dir) {
        int failure = errno;
        close(fd);
        return failure;
    }
    errno = 0;
    while ((entry = readdir(dir)) != NULL) {
        each(arg, entry->d_name);
        errno = 0;
    }
    int error = errno;
    closedir(dir);
    return error;
}

static int os_exists(Files *files, const char *path, bool *out)
{
    struct stat info;

    (void)files;
    *out = stat(path, &info) == 0;
    return *out || errno == ENOENT || errno == ENOTDIR ? 0 : errno;
}

Files *files_os(void)
{
    static const FilesOps ops = {
        .open = os_open,
        .close = os_close,
        .read = os_read,
        .write = os_write,
        .size = os_size,
        .stamp = os_stamp,
        .truncate = os_truncate,
        .allocate = os_allocate,
        .sync = os_sync,
        .write_directly = os_write_directly,
        .lock = os_lock,
        .rename = os_rename,
        .link = os_link,
        .unlink = os_unlink,
        .make_dir = os_make_dir,
        .remove_dir = os_remove_dir,
        .sync_dir = os_sync_dir,
        .list = os_list,
        .exists = os_exists,
    };
    static Files files = {&ops};

    return &files;
}

const char *files_absolute(Scope *scope, const char *path)
{
    char here[PATH_MAX];

    if (path[0] == '/' || getcwd(here, sizeof here) == NULL)
        return scope_strdup(scope, path);
    return scope_printf(scope, "%s/%s", here, path);
}
