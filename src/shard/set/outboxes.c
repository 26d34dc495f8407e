// SPDX-License-Identifier: Apache-2.0
//
// A pull names its chunk and leaves no state behind, so any connection can carry it. See
// outboxes.h.
#include "shard/set/outboxes.h"

#include "shard/rpc/call.h"

typedef struct Offer {
    struct Offer *next;
    uint64_t id;
    FragmentOutbox *outbox;
    uint32_t readers;
} Offer;

struct Outboxes {
    Mutex mutex; /* guards the rest, and the offers */
    Condition released;
    Offer *offers;
    uint64_t last_id;
};

Outboxes *outboxes_new(void)
{
    Outboxes *outboxes = mem_alloc_zero(sizeof *outboxes);

    mutex_init(&outboxes->mutex);
    condition_init(&outboxes->released);
    outboxes->last_id = shard_wall_ts(); /* above those of the node's last run */
    return outboxes;
}

void outboxes_free(Outboxes *outboxes)
{
    ASSERT(!outboxes->offers);
    condition_free(&outboxes->released);
    mutex_free(&outboxes->mutex);
    mem_free(outboxes);
}

uint64_t outboxes_add(Outboxes *outboxes, FragmentOutbox *outbox)
{
    Offer *offer = mem_alloc(sizeof *offer);

    mutex_lock(&outboxes->mutex);
    uint64_t id = ++outboxes->last_id;
    *offer = (Offer){.next = outboxes->offers, .id = id, .outbox = outbox};
    outboxes->offers = offer;
    mutex_unlock(&outboxes->mutex);
    return id;
}

static Offer **find_locked(Outboxes *outboxes, uint64_t id)
{
    Offer **at = &outboxes->offers;

    while (*at && (*at)->id != id)
        at = &(*at)->next;
    return at;
}

void outboxes_remove(Outboxes *outboxes, uint64_t id)
{
    mutex_lock(&outboxes->mutex);
    Offer **at = find_locked(outboxes, id), *offer = *at;
    ASSERT(offer != NULL);
    *at = offer->next;
    while (offer->readers)
        condition_wait(&outboxes->released, &outboxes->mutex);
    mutex_unlock(&outboxes->mutex);
    mem_free(offer);
}

static Status read_chunk(Ctx *ctx, Outboxes *outboxes, const ChunkAddress *chunk, StrBuf *out)
{
    mutex_lock(&outboxes->mutex);
    Offer *offer = *find_locked(outboxes, chunk->outbox);
    if (offer)
        offer->readers++;
    mutex_unlock(&outboxes->mutex);
    if (!offer)
        return storage_leader_changed(ctx);
    Status st = fragment_outbox_read(ctx, offer->outbox, chunk->list, chunk->index, out);
    mutex_lock(&outboxes->mutex);
    if (--offer->readers == 0)
        condition_broadcast(&outboxes->released);
    mutex_unlock(&outboxes->mutex);
    return st;
}

Status outboxes_serve_pull(Ctx *ctx, Served *call)
{
    ChunkAddress chunk = {.outbox = bytes_take_u64(&call->body)};

    chunk.list = bytes_take_u32(&call->body);
    chunk.index = bytes_take_u32(&call->body);
    Status st = call_check(ctx, &call->body);
    return st == OK ? read_chunk(ctx, call->service->outboxes, &chunk, call->reply) : st;
}

Status outboxes_pull(Ctx *ctx, ShardService *service, const ChunkAddress *chunk,
                     const _Atomic bool *is_wanted, StrBuf *out)
{
    if (chunk->node == shard_own_id(service))
        return read_chunk(ctx, service->outboxes, chunk, out);
    Call call = {.service = service, .active = is_wanted};
    StrBuf *request = call_begin(&call, CALL_PULL);
    CallResult result = CALL_LOST;

    bytes_put_u64(request, chunk->outbox);
    bytes_put_u32(request, chunk->list);
    bytes_put_u32(request, chunk->index);
    /* An idle connection may be to an earlier run of that node. */
    for (int attempt = 0; attempt < 2 && result == CALL_LOST; attempt++) {
        call_send(&call, chunk->node);
        result = call_receive(ctx, &call);
    }
    if (result == CALL_OK)
        strbuf_append_str(out, call.reply.rest);
    call_close(&call);
    return result >= CALL_REFUSED ? storage_leader_changed(ctx) : ctx->error.status;
}
