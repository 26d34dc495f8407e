// SPDX-License-Identifier: Apache-2.0
//
// A call replaces all earlier waits of its node. delegate/wait_reports.c is the follower's side.
// See node_waits.h.
#include "shard/coord/node_waits.h"

/* A waiter posts its report again at least every LOCK_WAIT_NS_MAX. */
#define EXPIRY_NS (6 * LOCK_WAIT_NS_MAX)

typedef struct NodeWait {
    struct NodeWait *next;
    NodeId node;
    uint64_t number;
    int64_t confirmed_ns;
    RemoteWait wait;
} NodeWait;

struct NodeWaits {
    Coordinator *coordinator;
    Mutex mutex; /* taken before the coordinator's */
    NodeWait *waits;
};

/* One entry of a request. */
typedef struct Listed {
    uint64_t number;
    bool has_blockers; /* otherwise the rest is unset */
    RemoteWait wait;
} Listed;

static bool decode(ByteReader *reader, Listed *out)
{
    RemoteWait *wait = &out->wait;

    out->number = bytes_take_u64(reader);
    out->has_blockers = bytes_take_u8(reader);
    if (!out->has_blockers)
        return !reader->bad;
    *wait = (RemoteWait){.pid = (int32_t)bytes_take_u32(reader)};
    wait->set = bytes_take_u32(reader);
    wait->asked_ns = (int64_t)bytes_take_u64(reader);
    wait->blockers.blockers_count = bytes_take_u32(reader);
    reader->bad |= wait->blockers.blockers_count > BLOCKERS_MAX || !set_id_is_valid(wait->set);
    for (uint32_t i = 0; !reader->bad && i < wait->blockers.blockers_count; i++)
        wait->blockers.blockers[i] = (int32_t)bytes_take_u32(reader);
    return !reader->bad;
}

/* `node` 0: of all nodes. */
static void drop_unconfirmed_locked(NodeWaits *self, NodeId node, int64_t since_ns)
{
    for (NodeWait **link = &self->waits, *wait; (wait = *link);) {
        if ((node && wait->node != node) || wait->confirmed_ns >= since_ns) {
            link = &wait->next;
            continue;
        }
        *link = wait->next;
        deadlock_end_wait(self->coordinator, &wait->wait);
        mem_free(wait);
    }
}

/* Drops the node's waits that the request does not list, and returns the others by number. */
static U64Map *confirm_locked(NodeWaits *self, Scope *scope, NodeId node, ByteReader request)
{
    U64Map *known = u64map_new(scope);
    int64_t now_ns = clock_mono_ns();
    Listed listed;

    for (NodeWait *wait = self->waits; wait; wait = wait->next) {
        if (wait->node == node) {
            wait->confirmed_ns = 0;
            u64map_put(known, wait->number, wait);
        }
    }
    while (request.rest.len && decode(&request, &listed)) {
        NodeWait *wait = u64map_get(known, listed.number);
        if (wait)
            wait->confirmed_ns = now_ns;
    }
    drop_unconfirmed_locked(self, node, now_ns);
    return known;
}

static NodeWait *add_locked(NodeWaits *self, NodeId node, const Listed *listed)
{
    NodeWait *wait = mem_alloc(sizeof *wait);

    *wait = (NodeWait){.next = self->waits,
                       .node = node,
                       .number = listed->number,
                       .confirmed_ns = clock_mono_ns(),
                       .wait = {.pid = listed->wait.pid, .set = listed->wait.set}};
    self->waits = wait;
    return wait;
}

/* A victim leaves the graph at once, so that its cycles get no second victim. */
static void note_locked(NodeWaits *self, NodeWait *wait, const RemoteWait *news, StrBuf *reply)
{
    int64_t asked_ns = clock_mono_ns();
    Ctx ctx = {0};

    if (wait->wait.since_ns)
        asked_ns = MAX(MIN(news->asked_ns, asked_ns), wait->wait.asked_ns);
    if (deadlock_note_wait(&ctx, self->coordinator, &wait->wait, &news->blockers, asked_ns) != OK) {
        bytes_put_u64(reply, wait->number);
        bytes_put_str(reply, str_from(ctx.error.detail));
        deadlock_end_wait(self->coordinator, &wait->wait);
    }
    ctx_free(&ctx);
}

Status node_waits_serve(Ctx *ctx, Served *call)
{
    NodeWaits *self = call->coordinator->node_waits;
    NodeId node = bytes_take_u32(&call->body);
    StrBuf victims = {0};
    Listed listed;

    call->body.bad |= node == 0;
    if (call->body.bad)
        return call_check(ctx, &call->body);
    call->service->leader_calls_count++;
    mutex_lock(&self->mutex);
    U64Map *known = confirm_locked(self, call->scope, node, call->body);
    while (call->body.rest.len && decode(&call->body, &listed)) {
        NodeWait *wait = u64map_get(known, listed.number);

        if (listed.has_blockers)
            note_locked(self, wait ? wait : add_locked(self, node, &listed), &listed.wait,
                        &victims);
    }
    mutex_unlock(&self->mutex);
    bytes_put_u64(call->reply, (uint64_t)clock_mono_ns());
    strbuf_append_str(call->reply, strbuf_str(&victims));
    strbuf_free(&victims);
    return call_check(ctx, &call->body);
}

void node_waits_expire(NodeWaits *self)
{
    mutex_lock(&self->mutex);
    drop_unconfirmed_locked(self, 0, clock_mono_ns() - EXPIRY_NS);
    mutex_unlock(&self->mutex);
}

static void waits_free(void *arg)
{
    NodeWaits *self = arg;

    drop_unconfirmed_locked(self, 0, INT64_MAX);
    mutex_free(&self->mutex);
}

NodeWaits *node_waits_new(Coordinator *coordinator)
{
    NodeWaits *self = scope_new(coordinator->node->scope, NodeWaits);

    self->coordinator = coordinator;
    mutex_init(&self->mutex);
    scope_defer(coordinator->node->scope, waits_free, self);
    return self;
}
