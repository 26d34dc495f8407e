// SPDX-License-Identifier: Apache-2.0
//
// A preloaded library that has Ctrl-C arrive at the worst moment: after the shell has seen that
// there is input, and before it reads. It does so once, at the first input.
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/syscall.h>
#include <termios.h>
#include <unistd.h>

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved */
__attribute__((visibility("default"))) int ppoll(struct pollfd *fds, nfds_t count,
                                                 const struct timespec *timeout,
                                                 const sigset_t *mask)
{
    static bool has_interrupted;
    struct timespec left = timeout ? *timeout : (struct timespec){0};
    long ready = syscall(SYS_ppoll, fds, count, timeout ? &left : NULL, mask, _NSIG / 8);

    if (ready > 0 && fds[0].fd == STDIN_FILENO && !has_interrupted) {
        has_interrupted = true;
        (void)tcflush(STDIN_FILENO, TCIFLUSH);
        (void)raise(SIGINT);
    }
    return (int)ready;
}
