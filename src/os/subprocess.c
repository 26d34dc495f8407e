// SPDX-License-Identifier: Apache-2.0
//
// The command runs in a process group of its own, with default signals, no input, our standard
// error and none of our other descriptors. See subprocess.h.
#include "os/subprocess.h"

#include "os/clock.h"
#include "os/host.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define OUTPUT_BYTES_MAX ((size_t)64 << 10)
#define SELF_PATH        "/proc/self/exe"
#define POLL_NS          INT64_C(10000000)

#if __GLIBC_PREREQ(2, 34)
static int close_others(posix_spawn_file_actions_t *actions)
{
    return posix_spawn_file_actions_addclosefrom_np(actions, STDERR_FILENO + 1);
}
#else
/* A descriptor that another thread opens meanwhile is missed, but ours all have O_CLOEXEC. */
static int close_others(posix_spawn_file_actions_t *actions)
{
    DIR *descriptors = opendir("/proc/self/fd");

    if (descriptors == NULL)
        return errno;
    for (const struct dirent *entry; (entry = readdir(descriptors));) {
        int fd = (int)strtol(entry->d_name, NULL, 10);
        if (fd > STDERR_FILENO)
            (void)posix_spawn_file_actions_addclose(actions, fd);
    }
    return closedir(descriptors) == 0 ? 0 : errno;
}
#endif

/* Returns an errno value. */
static int start(const char *program, const char *const *arguments, int output_fd, pid_t *out)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none, all;

    sigemptyset(&none);
    sigfillset(&all);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setsigdefault(&attributes, &all);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF |
                                              POSIX_SPAWN_SETPGROUP);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, output_fd, STDOUT_FILENO);
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    int error = close_others(&actions);
    if (error == 0)
        error = posix_spawn(out, program, &actions, &attributes, (char **)arguments, environ);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return error;
}

/* Reads what is there, without waiting. */
static void read_output(int fd, char *text, size_t *length)
{
    ssize_t count = 1;

    while (count > 0 && *length < OUTPUT_BYTES_MAX && host_wait_readable(fd, 0)) {
        count = read(fd, text + *length, OUTPUT_BYTES_MAX - *length);
        *length += (size_t)MAX(count, 0);
    }
}

Status subprocess_run(Ctx *ctx, Scope *scope, const char *name, const char *command,
                      int timeout_seconds, Str *out)
{
    Status st = OK;
    int64_t deadline_ns = clock_mono_ns() + timeout_seconds * INT64_C(1000000000);
    char *text = scope_alloc(scope, OUTPUT_BYTES_MAX + 1);
    size_t length = 0;
    int ends[2], status = 0;
    pid_t child = 0;

    if (pipe2(ends, O_CLOEXEC) != 0)
        return error_raise(ctx, E_IO, "could not run %s: %s", name, strerror(errno));
    int error = start("/bin/sh", (const char *[]){"sh", "-c", command, NULL}, ends[1], &child);
    (void)close(ends[1]);
    bool is_running = error == 0;
    if (error)
        FAIL(ctx, E_IO, "could not run %s: %s", name, strerror(error));
    /* The exit ends this, not the end of the output: a daemon that it starts may keep the pipe. If
       the embedding program reaps its children, waitpid fails and the output alone decides. */
    while (is_running) {
        TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
        is_running = waitpid(child, &status, WNOHANG) == 0;
        read_output(ends[0], text, &length);
        if (length == OUTPUT_BYTES_MAX)
            FAIL(ctx, E_IO, "%s wrote too much", name);
        if (is_running && clock_mono_ns() > deadline_ns)
            FAIL(ctx, E_IO, "%s did not end within %d s", name, timeout_seconds);
    }
    if (status != 0)
        FAIL(ctx, E_IO, "%s failed with %s %d", name, WIFEXITED(status) ? "exit status" : "signal",
             WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
    *out = str_make(text, length);
done:
    if (is_running) {
        (void)kill(-child, SIGKILL);
        (void)waitpid(child, NULL, 0);
    }
    (void)close(ends[0]);
    return st;
}

Status subprocess_start_self(Ctx *ctx, const char *const *arguments, int *pid)
{
    char path[PATH_MAX] = "";

    /* By its own name, so that process lists show it, unless an upgrade has replaced the file. */
    bool has_name = readlink(SELF_PATH, path, sizeof path - 1) > 0 && access(path, X_OK) == 0;
    int error = start(has_name ? path : SELF_PATH, arguments, STDERR_FILENO, pid);

    return error ? error_raise(ctx, E_IO, "could not start %s: %s", arguments[0], strerror(error))
                 : OK;
}

bool subprocess_has_ended(int pid, bool was_stopped, bool *has_failed)
{
    int status = 0;
    bool has_ended = waitpid(pid, &status, WNOHANG) != 0;

    *has_failed =
        status != 0 && !(was_stopped && WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM);
    return has_ended;
}

void subprocess_stop(int pid)
{
    (void)kill(pid, SIGTERM);
}
