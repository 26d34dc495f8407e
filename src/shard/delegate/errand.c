// SPDX-License-Identifier: Apache-2.0
//
// An event loop cannot wait for the leader's clock, but its server can fetch it between two
// attempts of a statement, let some time pass there, or await the replies to its calls. The request
// and the answer pass through the loop's thread-local state.
#include "shard/delegate/exact_time.h"

static _Thread_local struct {
    NodeId node;
    char request[sizeof(NodeId) + sizeof(SnapshotHold)];
    Str answer;
    int64_t pause_ns;
    const void *parked;
    int64_t parked_until_ns;
} errand;

void errand_leave(NodeId leader, NodeId self, SnapshotHold hold)
{
    StrBuf request = {0};

    bytes_put_u32(&request, self);
    snapshot_hold_encode(&request, hold);
    ASSERT(request.len == sizeof errand.request);
    memcpy(errand.request, request.ptr, request.len);
    errand.node = leader;
    strbuf_free(&request);
}

Str shard_take_errand(NodeId *node)
{
    *node = errand.node;
    errand.node = 0;
    return str_make(errand.request, *node ? sizeof errand.request : 0);
}

void errand_pause(int64_t ns)
{
    errand.pause_ns = ns;
}

int64_t shard_take_pause(void)
{
    int64_t ns = errand.pause_ns;

    errand.pause_ns = 0;
    return ns;
}

void errand_park(const void *wake_arg, int64_t until_ns)
{
    errand.parked = wake_arg;
    errand.parked_until_ns = until_ns;
}

int64_t shard_take_parked(const void *wake_arg)
{
    bool is_own = errand.parked == wake_arg;

    errand.parked = NULL;
    return is_own ? errand.parked_until_ns : 0;
}

void shard_serve_errand(ShardService *service, Str request, StrBuf *answer)
{
    Served call = {.service = service,
                   .coordinator = shard_borrow_coordinator(service),
                   .body.rest = request,
                   .reply = answer};
    Ctx ctx;

    if (!call.coordinator)
        return;
    ctx_init(&ctx);
    strbuf_append_str(answer, request);
    bytes_put_u64(answer, coordinator_term(call.coordinator));
    if (holds_serve_clock(&ctx, &call) != OK)
        strbuf_clear(answer);
    ctx_free(&ctx);
    shard_return_coordinator(service);
}

void shard_lend_answer(Str answer)
{
    errand.answer = answer;
}

Timestamp errand_clock(uint64_t hold_number, uint64_t term)
{
    ByteReader answer = {.rest = errand.answer};

    bytes_take_u32(&answer);
    bool is_own = snapshot_hold_decode(&answer).number == hold_number;
    is_own &= bytes_take_u64(&answer) == term;
    Timestamp ts = bytes_take_u64(&answer);
    return is_own && !answer.bad ? ts : 0;
}
