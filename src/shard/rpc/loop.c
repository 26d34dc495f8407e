// SPDX-License-Identifier: Apache-2.0
//
// The calling thread's event loop is kept in thread-local state, so the code that makes a call
// need not know where it runs. See loop.h.
#include "shard/rpc/loop.h"

#include "shard/rpc/call.h"

static _Thread_local bool is_event_loop;
static _Thread_local ShardLoop *own_loop;

bool shard_on_event_loop(void)
{
    return is_event_loop;
}

ShardLoop *shard_own_loop(void)
{
    return own_loop;
}

void shard_enter_loop(ShardService *service, ShardLoopHost host, uint32_t index)
{
    ShardLoop *loop = mem_alloc_zero(sizeof *loop);

    ASSERT(!is_event_loop);
    is_event_loop = true;
    loop->service = service;
    loop->host = host;
    mutex_lock(&service->mutex);
    loop->next = service->loops;
    service->loops = own_loop = loop;
    mutex_unlock(&service->mutex);
    inlets_add_loop(service->inlets, loop, index);
}

void shard_leave_loop(void)
{
    if (!own_loop)
        return;
    lines_flush(own_loop);
    lines_remove_loop(own_loop->service->lines, own_loop);
    inlets_remove_loop(own_loop->service->inlets, own_loop);
    own_loop = NULL;
}

void shard_loop_request_review(ShardLoop *loop)
{
    loop->needs_review = true;
    loop->host.wake(loop->host.arg);
}

static void serve_resumed(void)
{
    if (own_loop->resumed)
        inlets_resume_on_loop(own_loop->service->inlets, own_loop);
}

void shard_read_socket(LoopSocket *socket)
{
    socket->on_input(socket->arg);
    serve_resumed();
}

void shard_resume_loop(void)
{
    if (!own_loop)
        return;
    if (atomic_exchange(&own_loop->needs_review, false)) {
        lines_review_on_loop(own_loop->service->lines, own_loop);
        inlets_review_on_loop(own_loop->service->inlets, own_loop);
    }
    serve_resumed();
}

void shard_flush_loop(void)
{
    if (!own_loop)
        return;
    serve_resumed();
    lines_flush(own_loop);
}

bool loop_socket_open(LoopSocket *socket, int fd)
{
    ASSERT(!socket->watch);
    socket->watch = own_loop->host.open_watch(own_loop->host.arg, fd, socket);
    return socket->watch != NULL;
}

void loop_socket_switch(const LoopSocket *socket, bool is_on)
{
    own_loop->host.switch_watch(socket->watch, is_on);
}

void loop_socket_close(LoopSocket *socket)
{
    if (socket->watch)
        own_loop->host.close_watch(socket->watch);
    socket->watch = NULL;
}

void shard_loops_free(ShardService *service)
{
    for (ShardLoop *next; service->loops; service->loops = next) {
        next = service->loops->next;
        strbuf_free(&service->loops->reply);
        mem_free(service->loops);
    }
}
