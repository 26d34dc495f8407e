// SPDX-License-Identifier: Apache-2.0
//
// An event's key is fixed when it is added, so sending it twice does no harm. The leader keeps the
// newest events of each class. See events.h.
#include "shard/health/events.h"

#include "shard/coord/coordinator.h"

#define ROUND_NS          (200 * SHARD_MS_NS)
#define CALL_NS           (2000 * SHARD_MS_NS)
#define TRIM_ROUNDS       300u
#define WAITING_BYTES_MAX ((size_t)256 << 10)
#define KEPT_PER_CLASS    10000u

struct Events {
    ShardService *service;
    Thread thread;
    Event stopping;
    Mutex mutex;
    StrBuf waiting; /* (key, row)... */
};

void events_add(Events *self, ClusterEvent event, const char *format, ...)
{
    StrBuf key = {0}, row = {0};
    va_list args;

    va_start(args, format);
    char *message = mem_vprintf(format, args);
    va_end(args);
    event.message = str_from(message);
    cluster_event_encode(&event, &key, &row);
    mutex_lock(&self->mutex);
    if (self->waiting.len < WAITING_BYTES_MAX) {
        bytes_put_str(&self->waiting, strbuf_str(&key));
        bytes_put_str(&self->waiting, strbuf_str(&row));
    }
    mutex_unlock(&self->mutex);
    strbuf_free(&key);
    strbuf_free(&row);
    mem_free(message);
}

void shard_add_event(ShardService *service, ClusterEvent event)
{
    event.node = shard_own_id(service);
    events_add(service->events, event, "%.*s", (int)event.message.len, event.message.ptr);
}

Status events_serve(Ctx *ctx, Served *call)
{
    Status st = OK;
    WriteSet *set = writeset_new();

    while (call->body.rest.len) {
        Str key = bytes_take_str(&call->body), row = bytes_take_str(&call->body);

        TRY(call_check(ctx, &call->body));
        TRY(writeset_put(ctx, set, RELATION_EVENTS, key, row, TIMESTAMP_MAX));
    }
    return rows_commit(ctx, call->coordinator->node->storage, set);
done:
    writeset_free(set);
    return st;
}

static void send_waiting(Ctx *ctx, Events *self)
{
    Call call = {.service = self->service, .deadline_ns = clock_mono_ns() + CALL_NS};
    ClusterView view = shard_home_view(self->service);

    mutex_lock(&self->mutex);
    size_t bytes = view.leader && view.role != CLUSTER_HANDING_OVER ? self->waiting.len : 0;
    if (bytes)
        strbuf_append_str(call_begin(&call, CALL_EVENTS), strbuf_str(&self->waiting));
    mutex_unlock(&self->mutex);
    if (!bytes)
        return;
    call_send(&call, view.leader);
    if (call_receive(ctx, &call) == CALL_OK) {
        mutex_lock(&self->mutex);
        self->waiting.len -= bytes;
        memmove(self->waiting.ptr, self->waiting.ptr + bytes, self->waiting.len);
        mutex_unlock(&self->mutex);
    }
    call_close(&call);
}

typedef struct Trimming {
    uint64_t counts[EVENT_CLASSES];
    WriteSet *deletions;
} Trimming;

static Status count_event(Ctx *ctx UNUSED, void *arg, Str key, Str row UNUSED)
{
    ((Trimming *)arg)->counts[key.len && key.ptr[0]]++;
    return OK;
}

static Status delete_if_old(Ctx *ctx, void *arg, Str key, Str row UNUSED)
{
    Trimming *trimming = arg;
    uint64_t *count = &trimming->counts[key.len && key.ptr[0]];

    if (*count <= KEPT_PER_CLASS)
        return OK;
    --*count;
    return writeset_delete(ctx, trimming->deletions, RELATION_EVENTS, key, TIMESTAMP_MAX);
}

static Status trim(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    const KeyPlace all = {.relation = RELATION_EVENTS};
    Trimming trimming = {.deletions = writeset_new()};

    TRY(rows_each(ctx, storage, &all, count_event, &trimming));
    TRY(rows_each(ctx, storage, &all, delete_if_old, &trimming));
    if (!writeset_is_empty(trimming.deletions))
        return rows_commit(ctx, storage, trimming.deletions);
done:
    writeset_free(trimming.deletions);
    return st;
}

static void events_main(void *arg)
{
    Events *self = arg;
    Ctx ctx = {0};

    for (uint64_t round = 1; !event_is_set(&self->stopping); round++) {
        send_waiting(&ctx, self);
        error_clear(&ctx); /* the next round tries again */
        Coordinator *leader = round % TRIM_ROUNDS ? NULL : shard_borrow_coordinator(self->service);
        if (leader && trim(&ctx, leader->node->storage) != OK)
            error_clear(&ctx);
        if (leader)
            shard_return_coordinator(self->service);
        event_wait_until(&self->stopping, clock_mono_ns() + ROUND_NS);
    }
    ctx_free(&ctx);
}

Events *events_new(ShardService *service)
{
    Events *self = mem_alloc_zero(sizeof *self);

    self->service = service;
    event_init(&self->stopping);
    mutex_init(&self->mutex);
    return self;
}

Status events_start(Ctx *ctx, Events *self)
{
    return thread_start(ctx, &self->thread, "events", events_main, self);
}

void events_stop(Events *self)
{
    event_set(&self->stopping);
    thread_join(&self->thread);
}

void events_free(Events *self)
{
    strbuf_free(&self->waiting);
    mutex_free(&self->mutex);
    mem_free(self);
}
