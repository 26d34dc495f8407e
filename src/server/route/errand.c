// SPDX-License-Identifier: Apache-2.0
//
// A short call to another node, made by the event loop for a statement that would otherwise go to
// the pool to make it. The statement waits, and starts again with the answer. If none comes, it
// starts again without, and then goes to the pool. A statement can also ask for a mere pause, which
// is usually far shorter than a millisecond, or to wait for the replies to calls that it has
// posted.
#include "os/clock.h"
#include "server/route/route_int.h"

#define ERRAND_NS (2000 * ROUTE_MS_NS)

void errand_end(Conn *conn)
{
    Errand *errand = &conn->route->errand;

    stream_close(errand->stream);
    if (errand->paused_link)
        *errand->paused_link = errand->next_paused;
    if (errand->next_paused)
        errand->next_paused->route->errand.paused_link = errand->paused_link;
    *errand = (Errand){0};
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

static Conn *first_due(const LoopCluster *own)
{
    Conn *first = own->paused;

    for (Conn *conn = first; conn; conn = conn->route->errand.next_paused) {
        if (conn->route->errand.until_ns < first->route->errand.until_ns)
            first = conn;
    }
    return first;
}

/* Pauses that begin meanwhile end after `now_ns`, so they cannot keep the loop here. */
static void on_alarm(uv_poll_t *poll, int status UNUSED, int events UNUSED)
{
    Loop *loop = poll->data;
    LoopCluster *own = loop->cluster;
    int64_t now_ns = clock_mono_ns();
    Conn *conn;

    loop_note_event(loop);
    while ((conn = first_due(own)) != NULL && conn->route->errand.until_ns <= now_ns)
        errand_resume(conn, (Str){0});
    own->alarm_ns = conn ? conn->route->errand.until_ns : 0;
    alarm_set(&own->alarm, own->alarm_ns);
}

static bool open_alarm(Loop *loop)
{
    LoopCluster *own = loop->cluster;

    if (!alarm_open(&own->alarm))
        return false;
    if (uv_poll_init(&loop->uv, &own->alarm_poll, own->alarm.fd) != 0) {
        alarm_close(&own->alarm);
        return false;
    }
    own->alarm_poll.data = loop;
    uv_poll_start(&own->alarm_poll, UV_READABLE, on_alarm);
    own->has_alarm = true;
    return true;
}

void errands_close(Loop *loop)
{
    LoopCluster *own = loop->cluster;

    if (!own->has_alarm)
        return;
    uv_close((uv_handle_t *)&own->alarm_poll, NULL);
    alarm_close(&own->alarm);
    own->has_alarm = false;
}

static bool begin_pause(Conn *conn, int64_t ns)
{
    LoopCluster *own = conn->loop->cluster;
    int64_t until_ns = clock_mono_ns() + ns;

    if (!own->has_alarm && !open_alarm(conn->loop))
        return false;
    conn->route->errand =
        (Errand){.until_ns = until_ns, .next_paused = own->paused, .paused_link = &own->paused};
    if (own->paused)
        own->paused->route->errand.paused_link = &conn->route->errand.next_paused;
    own->paused = conn;
    if (!own->alarm_ns || until_ns < own->alarm_ns) {
        own->alarm_ns = until_ns;
        alarm_set(&own->alarm, until_ns);
    }
    return true;
}

bool route_runs_errand(Conn *conn, SessionStep step)
{
    static const StreamEvents events = {.received = on_answered, .failed = on_failed};
    NodeId node;
    Str request = shard_take_errand(&node);
    int64_t pause_ns = shard_take_pause();
    int64_t parked_until_ns = shard_take_parked(conn);
    Errand *errand = &conn->route->errand;

    errand_end(conn);
    if (parked_until_ns && step == STEP_POOL) {
        errand->until_ns = parked_until_ns;
        return true;
    }
    if (pause_ns && step == STEP_POOL)
        return begin_pause(conn, pause_ns);
    if (request.len && step == STEP_POOL)
        errand->stream = stream_ask(conn->loop, node, request, &events, conn);
    errand->until_ns = errand->stream ? clock_mono_ns() + ERRAND_NS : 0;
    return errand->stream != NULL;
}
