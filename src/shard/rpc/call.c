// SPDX-License-Identifier: Apache-2.0
//
// The calling side.
// See call.h.
#include "shard/rpc/call.h"

#include "shard/set/participant.h"

/* Most requests fit, so their buffer is allocated once. */
#define REQUEST_BYTES_USUAL 200u

static const Lane lanes[] = {
#define CALL_DEF(name, number, handler, target, lane) [name] = (lane),
#include "shard/rpc/calls.def"
#undef CALL_DEF
};

static void lose_channel(Call *call)
{
    channel_close(call->channel);
    call->channel = NULL;
}

static bool is_worth_waiting(void *arg)
{
    const Call *call = arg;

    return !call->service->stopping && (!call->active || *call->active) &&
           !(call->cancel && *call->cancel) &&
           (!call->deadline_ns || clock_mono_ns() < call->deadline_ns) &&
           cluster_is_reachable(*call->service->home, call->node);
}

static bool is_worth_receiving(void *arg)
{
    const Call *call = arg;

    if (call->on_silence)
        call->on_silence(call->on_silence_arg);
    return is_worth_waiting(arg);
}

static bool is_local(const Call *call)
{
    return call->node == shard_own_id(call->service);
}

uint64_t shard_leader_calls_count(const ShardService *service)
{
    return atomic_load_explicit(&service->leader_calls_count, memory_order_relaxed);
}

uint64_t shard_row_calls_count(const ShardService *service)
{
    return atomic_load_explicit(&service->row_calls_count, memory_order_relaxed);
}

StrBuf *call_begin(Call *call, CallKind kind)
{
    call->lane = lanes[kind];
    strbuf_clear(&call->request);
    strbuf_reserve(&call->request, REQUEST_BYTES_USUAL);
    bytes_put_u8(&call->request, CALL_VERSION);
    bytes_put_u8(&call->request, (uint8_t)kind);
    return &call->request;
}

void call_send(Call *call, NodeId to)
{
    ASSERT(call->is_open ? to == call->node : !call->channel);
    call->node = to;
    if (is_local(call))
        return;
    if (call->lane == LANE_ROWS)
        atomic_fetch_add_explicit(&call->service->row_calls_count, 1, memory_order_relaxed);
    if (!call->is_open)
        call->channel = channel_open(call->service->lines, to, call->lane,
                                     call->lane == LANE_ROWS ? call->loop : NULL,
                                     (Patience){is_worth_waiting, call});
    if (call->channel && !channel_send(call->channel, strbuf_str(&call->request),
                                       (Patience){is_worth_waiting, call}))
        lose_channel(call);
}

bool call_post(Call *call, NodeId to, TxnWaker waker)
{
    ShardLoop *loop = shard_own_loop();

    ASSERT(call->lane == LANE_ROWS && (call->is_open ? to == call->node : !call->channel));
    if (!loop || !to || !cluster_is_reachable(*call->service->home, to))
        return false;
    call->loop = loop;
    if (!call->is_open)
        call->channel = channel_try_open(call->service->lines, to, loop);
    if (!call->channel || channel_loop(call->channel) != loop)
        return false;
    call->node = to;
    atomic_fetch_add_explicit(&call->service->row_calls_count, 1, memory_order_relaxed);
    channel_post(call->channel, strbuf_str(&call->request), waker);
    return true;
}

bool call_has_reply(Call *call, bool *is_ok)
{
    Str reply;
    bool has_reply = channel_peek(call->channel, &reply);

    *is_ok = reply.len >= REPLY_HEADER_BYTES && reply.ptr[REPLY_RESULT_AT] == CALL_OK;
    return has_reply;
}

CallResult call_receive(Ctx *ctx, Call *call)
{
    Status st = OK;
    Str reply = {0};

    if (call->channel) {
        if (channel_receive(call->channel, &call->buffer, (Patience){is_worth_receiving, call}))
            reply = strbuf_str(&call->buffer);
    } else if (is_local(call)) {
        call->local = call->local ? call->local : branch_new();
        call->local->is_local = true;
        if (call->local->turn == TURN_NOT_AWAITED)
            call->local->waker = call->waker;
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
    if (call->channel && !call->is_open) {
        channel_release(call->channel);
        call->channel = NULL;
    }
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
