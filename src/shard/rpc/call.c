// SPDX-License-Identifier: Apache-2.0
//
// The calling side, and the node's idle connections.
// See call.h.
#include "shard/rpc/call.h"

#include "shard/set/participant.h"

#define IDLE_MAX  256u
/* A TLS handshake costs as much as dozens of calls, and is made by the peer's Raft thread. In a
   burst, the other callers wait for their turn or for a connection that becomes idle. */
#define DIALS_MAX 4u
#define POLL_NS   (20 * SHARD_MS_NS)

typedef struct IdleChannel {
    NodeId node;
    Channel *channel;
} IdleChannel;

/* A caller without a connection. */
typedef struct Dialer {
    struct Dialer *next;
    NodeId node;
    bool is_connecting;
    Channel *given;
    Condition changed;
} Dialer;

typedef struct ChannelPool {
    Mutex mutex;
    Dialer *dialers; /* oldest first */
    uint32_t count;
    IdleChannel idle[IDLE_MAX];
} ChannelPool;

ChannelPool *channel_pool_new(void)
{
    ChannelPool *pool = mem_alloc_zero(sizeof *pool);

    mutex_init(&pool->mutex);
    return pool;
}

void channel_pool_free(ChannelPool *pool)
{
    for (uint32_t i = 0; i < pool->count; i++)
        channel_close(pool->idle[i].channel);
    mutex_free(&pool->mutex);
    mem_free(pool);
}

static Channel *take_idle(ChannelPool *pool, NodeId node)
{
    Channel *channel = NULL;

    mutex_lock(&pool->mutex);
    for (uint32_t i = pool->count; !channel && i-- > 0;) {
        if (pool->idle[i].node == node) {
            channel = pool->idle[i].channel;
            pool->idle[i] = pool->idle[--pool->count];
        }
    }
    mutex_unlock(&pool->mutex);
    return channel;
}

static Dialer *first_waiting_locked(const ChannelPool *pool, NodeId node)
{
    Dialer *dialer = pool->dialers;

    while (dialer && (dialer->node != node || dialer->is_connecting || dialer->given))
        dialer = dialer->next;
    return dialer;
}

static void start_dials_locked(const ChannelPool *pool, NodeId node)
{
    uint32_t count = 0;

    for (const Dialer *dialer = pool->dialers; dialer; dialer = dialer->next)
        count += dialer->node == node && dialer->is_connecting;
    for (Dialer *next; count < DIALS_MAX && (next = first_waiting_locked(pool, node)) != NULL;
         count++) {
        next->is_connecting = true;
        condition_signal(&next->changed);
    }
}

/* NULL: it has failed, or run out of patience. */
static Channel *obtain_channel(ShardService *service, NodeId node, Patience patience)
{
    ChannelPool *pool = service->channels;
    Dialer self = {.node = node, .given = take_idle(pool, node)}, **at = &pool->dialers;
    bool is_patient = !self.given && patience.holds(patience.arg);

    if (!is_patient)
        return self.given;
    condition_init(&self.changed);
    mutex_lock(&pool->mutex);
    while (*at)
        at = &(*at)->next;
    *at = &self;
    start_dials_locked(pool, node);
    while (is_patient && !self.given && !self.is_connecting) {
        condition_wait_until(&self.changed, &pool->mutex, clock_mono_ns() + POLL_NS);
        mutex_unlock(&pool->mutex);
        is_patient = patience.holds(patience.arg);
        mutex_lock(&pool->mutex);
    }
    Channel *channel = self.given;
    if (is_patient && self.is_connecting) {
        mutex_unlock(&pool->mutex);
        channel = channel_connect(*service->home, node, patience);
        mutex_lock(&pool->mutex);
    }
    for (at = &pool->dialers; *at != &self;)
        at = &(*at)->next;
    *at = self.next;
    start_dials_locked(pool, node);
    mutex_unlock(&pool->mutex);
    condition_free(&self.changed);
    return channel;
}

static void release_channel(Call *call)
{
    ChannelPool *pool = call->service->channels;

    mutex_lock(&pool->mutex);
    Dialer *waiting = first_waiting_locked(pool, call->node);
    bool fits = waiting || pool->count < IDLE_MAX;
    if (waiting) {
        waiting->given = call->channel;
        condition_signal(&waiting->changed);
    } else if (fits) {
        pool->idle[pool->count++] = (IdleChannel){call->node, call->channel};
    }
    mutex_unlock(&pool->mutex);
    if (!fits)
        channel_close(call->channel);
    call->channel = NULL;
}

/* The idle connections to that node have probably ended too. */
static void lose_channel(Call *call)
{
    while (call->channel) {
        channel_close(call->channel);
        call->channel = take_idle(call->service->channels, call->node);
    }
}

static bool is_worth_waiting(void *arg)
{
    const Call *call = arg;

    return !call->service->stopping && (!call->active || *call->active) &&
           (!call->deadline_ns || clock_mono_ns() < call->deadline_ns) &&
           cluster_is_reachable(*call->service->home, call->node);
}

static bool is_local(const Call *call)
{
    return call->node == shard_home_view(call->service).self;
}

StrBuf *call_begin(Call *call, CallKind kind)
{
    strbuf_clear(&call->request);
    bytes_put_u8(&call->request, CALL_VERSION);
    bytes_put_u8(&call->request, (uint8_t)kind);
    return &call->request;
}

void call_send(Call *call, NodeId to)
{
    ASSERT(call->is_open ? to == call->node : !call->channel || call->keeps_channel);
    if (call->channel && to != call->node)
        release_channel(call);
    call->node = to;
    if (is_local(call))
        return;
    if (!call->is_open && !call->channel)
        call->channel = obtain_channel(call->service, to, (Patience){is_worth_waiting, call});
    if (call->channel && !channel_send(call->channel, strbuf_str(&call->request),
                                       (Patience){is_worth_waiting, call}))
        lose_channel(call);
}

CallResult call_receive(Ctx *ctx, Call *call)
{
    Status st = OK;
    Str reply = {0};

    if (call->channel) {
        if (!channel_receive(call->channel, &call->buffer, (Patience){is_worth_waiting, call},
                             &reply))
            reply.len = 0;
    } else if (is_local(call)) {
        call->local = call->local ? call->local : branch_new();
        call->local->is_local = true;
        st = endpoint_serve(call->service, call->local, strbuf_str(&call->request), &call->buffer);
        reply = strbuf_str(&call->buffer);
    }
    call->reply = (ByteReader){.rest = reply};
    CallResult result = (CallResult)bytes_take_u8(&call->reply);
    call->is_open = bytes_take_u8(&call->reply);
    if (call->reply.bad) {
        lose_channel(call);
        return CALL_LOST;
    }
    if (call->channel && !call->is_open && !call->keeps_channel)
        release_channel(call);
    if (st == STATUS_TO_POOL) {
        (void)shard_to_pool(ctx);
        return CALL_FAILED;
    }
    return result == CALL_FAILED && call_error_decode(ctx, &call->reply) != OK
               ? CALL_FAILED
               : MIN(result, CALL_LOST);
}

void call_close(Call *call)
{
    channel_close(call->channel);
    branch_free(call->local);
    strbuf_free(&call->request);
    strbuf_free(&call->buffer);
    *call = (Call){.service = call->service, .active = call->active};
}
