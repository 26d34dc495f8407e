// SPDX-License-Identifier: Apache-2.0
//
// A stream is named by its slot in the trunk's table, which the opening end chooses and uses again,
// and by a serial number, by which late frames of an earlier stream are dropped. Only the opening
// end closes a trunk that works, so it always learns what became of its streams. See trunk.h.
#include "server/route/trunk.h"

#include "base/memory.h"
#include "os/clock.h"
#include "server/route/route_int.h"

#define WINDOW_BYTES      ((size_t)1 << 20)
#define BUFFER_BYTES_KEPT ((size_t)32 << 10)
#define SLOTS_MAX         (1u << 20)
#define RECONNECT_NS      (20 * ROUTE_MS_NS)

/* The payload of a FRAME_SESSION is one of these, a slot, a serial number, and the rest. */
typedef enum StreamOp {
    STREAM_OPEN = 1,
    STREAM_DATA = 2,
    STREAM_WINDOW = 3, /* so many more bytes may be sent */
    STREAM_CLOSE = 4,
    STREAM_REFUSE = 5,
    STREAM_STOPPING = 6, /* about the trunk: its other end should close it soon */
    STREAM_ASK = 7,      /* answered by one STREAM_DATA */
} StreamOp;

struct Trunk {
    Trunk *next;
    Loop *loop;
    Link *link; /* NULL: it has failed or is closed */
    NodeId node;
    bool is_incoming, is_welcome;
    bool is_retired; /* it takes no new streams; an incoming one holds the loop */
    int64_t retry_ns;
    Stream **slots;
    uint32_t slots_count, streams_count, free_from, serial;
};

// --- streams ------------------------------------------------------------------------------------

static void put_frame(Trunk *trunk, StreamOp op, const Stream *stream, Str rest)
{
    if (!trunk->link)
        return;
    StrBuf *out = &trunk->link->output;
    size_t start = frame_open(out, FRAME_SESSION);
    bytes_put_u8(out, (uint8_t)op);
    bytes_put_u32(out, stream->slot);
    bytes_put_u32(out, stream->serial);
    strbuf_append_str(out, rest);
    frame_close(out, start);
    trunk->loop->cluster->needs_flush = true;
}

static Stream *add_stream(Trunk *trunk, uint32_t slot, uint32_t serial)
{
    Stream *stream = mem_alloc(sizeof *stream);

    if (slot >= trunk->slots_count) {
        trunk->slots = mem_realloc(trunk->slots, 2 * (slot + (size_t)1) * sizeof(Stream *));
        while (trunk->slots_count < 2 * (slot + 1))
            trunk->slots[trunk->slots_count++] = NULL;
    }
    *stream = (Stream){.node = trunk->node,
                       .trunk = trunk,
                       .slot = slot,
                       .serial = serial,
                       .window = WINDOW_BYTES};
    trunk->slots[slot] = stream;
    trunk->streams_count++;
    return stream;
}

static void remove_stream(Stream *stream)
{
    Trunk *trunk = stream->trunk;
    LoopCluster *loop = trunk->loop->cluster;

    stream->is_closed = true;
    trunk->slots[stream->slot] = NULL;
    trunk->streams_count--;
    trunk->free_from = MIN(trunk->free_from, stream->slot);
    stream->next_closed = loop->closed_streams;
    loop->closed_streams = stream;
    loop->needs_flush = true;
}

void stream_close(Stream *stream)
{
    if (!stream || stream->is_closed)
        return;
    if (!stream->is_question)
        put_frame(stream->trunk, STREAM_CLOSE, stream, STR(""));
    remove_stream(stream);
}

static void recycle(StrBuf *buffer)
{
    strbuf_clear(buffer);
    if (buffer->cap > BUFFER_BYTES_KEPT)
        strbuf_free(buffer);
}

size_t stream_unsent_bytes(const Stream *stream)
{
    return stream->output.len - stream->output_at;
}

void stream_flush(Stream *stream)
{
    size_t bytes = stream->is_closed ? 0 : MIN(stream_unsent_bytes(stream), stream->window);

    if (bytes == 0)
        return;
    put_frame(stream->trunk, STREAM_DATA, stream,
              str_make(stream->output.ptr + stream->output_at, bytes));
    stream->window -= bytes;
    stream->output_at += bytes;
    size_t rest = stream_unsent_bytes(stream);
    if (rest > stream->output_at)
        return;
    memmove(stream->output.ptr, stream->output.ptr + stream->output_at, rest);
    stream->output.len = rest;
    stream->output_at = 0;
    if (rest == 0)
        recycle(&stream->output);
}

static void acknowledge(Stream *stream)
{
    uint32_t bytes = (uint32_t)stream->unacknowledged;

    if (stream->is_closed || stream->is_paused || bytes < WINDOW_BYTES / 4)
        return;
    put_frame(stream->trunk, STREAM_WINDOW, stream, str_make((const char *)&bytes, sizeof bytes));
    stream->unacknowledged = 0;
}

void stream_set_reading(Stream *stream, bool reading)
{
    stream->is_paused = !reading;
    acknowledge(stream);
}

void stream_retire_trunk(Stream *stream)
{
    stream->trunk->is_retired = true;
}

bool stream_is_retired(const Stream *stream)
{
    return stream->trunk->is_retired;
}

// --- receiving ----------------------------------------------------------------------------------

/* Bytes are copied only if the owner leaves some of them. */
static void deliver_to(Stream *stream, Str bytes, void (*take)(Stream *stream))
{
    StrBuf *buffer = &stream->buffer;

    stream->unacknowledged += bytes.len;
    if (buffer->len)
        strbuf_append_str(buffer, bytes);
    stream->input = buffer->len ? strbuf_str(buffer) : bytes;
    take(stream);
    if (stream->input.len == 0) {
        recycle(buffer);
    } else if (buffer->len == 0) {
        strbuf_append_str(buffer, stream->input);
    } else if (stream->input.len < buffer->len) {
        memmove(buffer->ptr, stream->input.ptr, stream->input.len);
        buffer->len = stream->input.len;
    }
    acknowledge(stream);
}

static void deliver(Stream *stream, Str bytes)
{
    deliver_to(stream, bytes, stream->events->received);
}

void stream_deliver_again(Stream *stream, void (*take)(Stream *stream))
{
    deliver_to(stream, STR(""), take);
}

static void widen(Stream *stream, uint32_t bytes)
{
    bool has_waited = stream_unsent_bytes(stream) > 0;

    stream->window = MIN(stream->window + bytes, WINDOW_BYTES);
    stream_flush(stream);
    if (has_waited && stream_unsent_bytes(stream) == 0)
        stream->events->drained(stream);
}

static void fail_stream(Stream *stream, bool was_refused)
{
    remove_stream(stream);
    stream->events->failed(stream, was_refused);
}

static void answer(Trunk *trunk, const Stream *named, Str request)
{
    StrBuf text = {0};

    shard_serve_errand(trunk->loop->server->cluster->shards, request, &text);
    put_frame(trunk, STREAM_DATA, named, strbuf_str(&text));
    strbuf_free(&text);
}

/* False: the frame makes no sense. */
static bool take_frame(Trunk *trunk, ByteReader *payload)
{
    StreamOp op = (StreamOp)bytes_take_u8(payload);
    Stream named = {.slot = bytes_take_u32(payload)};
    Stream *stream = named.slot < trunk->slots_count ? trunk->slots[named.slot] : NULL;

    named.serial = bytes_take_u32(payload);
    if (payload->bad || named.slot >= SLOTS_MAX ||
        (op == STREAM_OPEN && (stream || !trunk->is_incoming)))
        return false;
    if (op == STREAM_STOPPING && !trunk->is_incoming) {
        trunk->is_retired = trunk->loop->cluster->needs_flush = true;
    } else if (op == STREAM_ASK) {
        answer(trunk, &named, payload->rest);
    } else if (op == STREAM_OPEN && trunk->is_retired) {
        put_frame(trunk, STREAM_REFUSE, &named, STR(""));
    } else if (op == STREAM_OPEN) {
        twin_accept(trunk->loop, add_stream(trunk, named.slot, named.serial));
    } else if (!stream || stream->serial != named.serial) {
        return true;
    } else if (op == STREAM_DATA) {
        deliver(stream, payload->rest);
    } else if (op == STREAM_WINDOW) {
        widen(stream, bytes_take_u32(payload));
    } else {
        fail_stream(stream, op == STREAM_REFUSE);
    }
    return true;
}

static Status on_received(Ctx *ctx, Link *link)
{
    Status st = OK;
    Trunk *trunk = link->owner;
    bool found = true;
    Frame frame;

    loop_note_event(trunk->loop);
    if (!trunk->is_welcome) {
        TRY(link_take_frame(ctx, link, &frame, &found));
        if (!found)
            goto done;
        if (frame.kind != FRAME_WELCOME)
            FAIL(ctx, E_CONNECTION_FAILURE, "the node has refused to take sessions");
        trunk->is_welcome = true;
        loop_cluster_retry(trunk->loop);
    }
    while (found) { /* not by link_take_frame, which would stop the timer of stop_trunk */
        TRY(frame_take(ctx, &link->input, &frame, &found));
        if (found && frame.kind == FRAME_SESSION && !take_frame(trunk, &frame.payload))
            FAIL(ctx, E_PROTOCOL_VIOLATION, "malformed frame of a relayed session");
    }
done:
    return st;
}

static void cut(Trunk *trunk)
{
    Loop *loop = trunk->loop;

    link_close(trunk->link);
    trunk->link = NULL;
    trunk->is_welcome = false;
    trunk->retry_ns = clock_mono_ns() + RECONNECT_NS;
    loop->cluster->needs_flush = true;
    for (uint32_t i = 0; i < trunk->slots_count; i++) {
        if (trunk->slots[i])
            fail_stream(trunk->slots[i], false);
    }
    loop->holds -= trunk->is_incoming && trunk->is_retired;
    loop_stop_if_empty(loop);
}

static void on_failed(Link *link, const Error *error UNUSED)
{
    Trunk *trunk = link->owner;

    cut(trunk);
    loop_cluster_retry(trunk->loop);
}

static const LinkEvents link_events = {.received = on_received, .failed = on_failed};

// --- trunks -------------------------------------------------------------------------------------

static Trunk *add_trunk(Loop *loop, NodeId node)
{
    Trunk *trunk = mem_alloc(sizeof *trunk);

    *trunk = (Trunk){.next = loop->cluster->trunks, .loop = loop, .node = node};
    loop->cluster->trunks = trunk;
    return trunk;
}

static Stream *add_outgoing(Loop *loop, NodeId node, const StreamEvents *events, void *owner,
                            int64_t *retry_ns)
{
    Trunk *trunk = loop->cluster->trunks;

    while (trunk && (trunk->node != node || trunk->is_incoming || trunk->is_retired))
        trunk = trunk->next;
    trunk = trunk ? trunk : add_trunk(loop, node);
    if (!trunk->link && clock_mono_ns() >= trunk->retry_ns)
        trunk->link = cluster_connect(loop->server->cluster->cluster, &loop->uv, node, LINK_SESSION,
                                      &link_events, trunk);
    *retry_ns = trunk->link ? 0 : trunk->retry_ns;
    if (!trunk->is_welcome)
        return NULL;
    while (trunk->free_from < trunk->slots_count && trunk->slots[trunk->free_from])
        trunk->free_from++;
    Stream *stream = add_stream(trunk, trunk->free_from, ++trunk->serial);
    stream->events = events;
    stream->owner = owner;
    return stream;
}

Stream *stream_open(Loop *loop, NodeId node, const StreamEvents *events, void *owner,
                    int64_t *retry_ns)
{
    Stream *stream = add_outgoing(loop, node, events, owner, retry_ns);

    if (stream)
        put_frame(stream->trunk, STREAM_OPEN, stream, STR(""));
    return stream;
}

Stream *stream_ask(Loop *loop, NodeId node, Str request, const StreamEvents *events, void *owner)
{
    int64_t retry_ns;
    Stream *stream = add_outgoing(loop, node, events, owner, &retry_ns);

    if (stream) {
        stream->is_question = true;
        put_frame(stream->trunk, STREAM_ASK, stream, request);
    }
    return stream;
}

static void stop_trunk(Trunk *trunk)
{
    trunk->is_retired = true;
    trunk->loop->holds++;
    put_frame(trunk, STREAM_STOPPING, &(Stream){0}, STR(""));
    link_expect_frame(trunk->link, RELEASE_NS / ROUTE_MS_NS);
}

void trunks_adopt(Loop *loop, LinkSocket socket, NodeId from)
{
    Trunk *trunk = add_trunk(loop, from);

    trunk->is_incoming = trunk->is_welcome = true;
    trunk->link = link_adopt(&loop->uv, cluster_link_config(loop->server->cluster->cluster), socket,
                             &link_events, trunk);
    if (loop->stopping)
        stop_trunk(trunk);
}

static void free_closed_streams(LoopCluster *loop)
{
    while (loop->closed_streams) {
        Stream *stream = loop->closed_streams;

        loop->closed_streams = stream->next_closed;
        strbuf_free(&stream->output);
        strbuf_free(&stream->buffer);
        mem_free(stream);
    }
}

static void free_trunk(Trunk **at)
{
    Trunk *trunk = *at;

    ASSERT(trunk->streams_count == 0);
    *at = trunk->next;
    if (trunk->is_incoming)
        spread_remove_trunk(trunk->loop->server, trunk->node);
    link_close(trunk->link);
    mem_free(trunk->slots);
    mem_free(trunk);
}

void trunks_flush(Loop *loop)
{
    LoopCluster *own = loop->cluster;

    if (!own->needs_flush)
        return;
    own->needs_flush = false;
    free_closed_streams(own);
    for (Trunk **at = &own->trunks; *at;) {
        Trunk *trunk = *at;

        if (trunk->link)
            link_flush(trunk->link);
        if (trunk->is_incoming ? !trunk->link : trunk->is_retired && trunk->streams_count == 0)
            free_trunk(at);
        else
            at = &trunk->next;
    }
}

bool trunks_have_streams(const Loop *loop)
{
    const Trunk *trunk = loop->cluster->trunks;

    while (trunk && trunk->streams_count == 0)
        trunk = trunk->next;
    return trunk != NULL;
}

void trunks_check_nodes(Loop *loop)
{
    for (Trunk *trunk = loop->cluster->trunks; trunk; trunk = trunk->next) {
        if (!trunk->is_welcome || cluster_is_live(loop->server->cluster->cluster, trunk->node))
            continue;
        if (trunk->is_incoming) /* the locks of its sessions must not stay */
            cut(trunk);
        else
            trunk->is_retired = loop->cluster->needs_flush = true;
    }
}

void trunks_stop(Loop *loop)
{
    for (Trunk *trunk = loop->cluster->trunks; trunk; trunk = trunk->next) {
        if (trunk->is_incoming && trunk->link)
            stop_trunk(trunk);
    }
}

void trunks_close(Loop *loop)
{
    free_closed_streams(loop->cluster);
    while (loop->cluster->trunks)
        free_trunk(&loop->cluster->trunks);
}
