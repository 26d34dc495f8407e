// SPDX-License-Identifier: Apache-2.0
//
// A short call to another node, made by the event loop for a statement that would otherwise go to
// the pool to make it. The statement waits, and starts again with the answer. If none comes, it
// starts again without, and then goes to the pool.
#include "os/clock.h"
#include "server/route/route_int.h"

#define ERRAND_NS (2000 * ROUTE_MS_NS)

void errand_end(Conn *conn)
{
    stream_close(conn->route->errand.stream);
    conn->route->errand = (Errand){0};
}

void errand_resume(Conn *conn, Str answer)
{
    errand_end(conn);
    shard_lend_answer(answer);
    conn_woken(conn);
    shard_lend_answer((Str){0});
}

static void on_answered(Stream *stream)
{
    Str answer = stream->input;

    stream->input.len = 0;
    errand_resume(stream->owner, answer);
}

static void on_failed(Stream *stream, bool was_refused UNUSED)
{
    errand_resume(stream->owner, (Str){0});
}

bool route_runs_errand(Conn *conn, SessionStep step)
{
    static const StreamEvents events = {.received = on_answered, .failed = on_failed};
    NodeId node;
    Str request = shard_take_errand(&node);
    Errand *errand = &conn->route->errand;

    errand_end(conn);
    if (request.len && step == STEP_POOL)
        errand->stream = stream_ask(conn->loop, node, request, &events, conn);
    errand->until_ns = errand->stream ? clock_mono_ns() + ERRAND_NS : 0;
    return errand->stream != NULL;
}
