// SPDX-License-Identifier: Apache-2.0
//
// Gives the shard layer its turn on an event loop: to serve other nodes' short calls, and to
// receive the replies that this loop's sessions await. See shard/rpc/loop.h.
#include "base/memory.h"
#include "server/route/route_int.h"

typedef struct Watch {
    uv_poll_t poll; /* first */
    Loop *loop;
    LoopSocket *socket;
} Watch;

static void on_input(uv_poll_t *poll, int status, int events UNUSED)
{
    const Watch *watch = (Watch *)poll;
    Loop *loop = watch->loop;

    /* libuv stops at a socket's error, but the line ends only when a read reports it. */
    if (status < 0)
        uv_poll_start(poll, UV_READABLE, on_input);
    loop_note_event(loop);
    loop_gather_wakes(loop);
    shard_read_socket(watch->socket);
    loop_resume_woken(loop);
}

static void wake(void *arg)
{
    waker_set(&((Loop *)arg)->waker);
}

static void *open_watch(void *arg, int fd, LoopSocket *socket)
{
    Watch *watch = mem_alloc(sizeof *watch);

    *watch = (Watch){.loop = arg, .socket = socket};
    if (uv_poll_init(&watch->loop->uv, &watch->poll, fd) == 0)
        return watch;
    mem_free(watch);
    return NULL;
}

static void switch_watch(void *watch, bool is_on)
{
    if (is_on)
        uv_poll_start(watch, UV_READABLE, on_input);
    else
        uv_poll_stop(watch);
}

static void free_watch(uv_handle_t *watch)
{
    mem_free(watch);
}

static void close_watch(void *watch)
{
    uv_close(watch, free_watch);
}

void loop_calls_open(Loop *loop)
{
    ShardLoopHost host = {.arg = loop,
                          .wake = wake,
                          .open_watch = open_watch,
                          .switch_watch = switch_watch,
                          .close_watch = close_watch};

    if (loop->cluster->has_entered)
        return;
    loop->cluster->has_entered = true;
    shard_enter_loop(loop->server->cluster->shards, host, (uint32_t)(loop - loop->server->loops));
}

void loop_calls_resume(const Loop *loop)
{
    loop_gather_wakes(loop);
    shard_resume_loop();
}

void loop_calls_flush(void)
{
    shard_flush_loop();
}

void loop_calls_close(void)
{
    shard_leave_loop();
}
