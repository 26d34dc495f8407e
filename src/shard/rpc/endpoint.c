// SPDX-License-Identifier: Apache-2.0
//
// The serving side: a thread for each incoming connection, and dispatch by calls.def. A connection
// is cut when its caller is down, or when it holds state for a coordinator that has been replaced.
#include "shard/set/participant.h"
#include "shard/set/replicas.h"

#define REPLY_HEADER_BYTES 2u

typedef struct Endpoint {
    struct Endpoint *next;
    ShardService *service;
    NodeId from;
    Channel *channel;
    Branch *branch;
    Thread thread;
    _Atomic bool has_ended;
} Endpoint;

typedef struct Endpoints {
    Mutex mutex;
    Endpoint *first;
} Endpoints;

typedef enum CallTarget {
    TO_SET,    /* its leader, unless the header allows any replica */
    TO_LEADER, /* of the home group */
    TO_NODE,   /* with an open database */
    TO_PROCESS,
} CallTarget;

static const struct {
    Status (*serve)(Ctx *ctx, Served *call);
    CallTarget target;
} handlers[] = {
#define CALL_DEF(name, number, handler, target) [name] = {handler, target},
#include "shard/rpc/calls.def"
#undef CALL_DEF
};

Status endpoint_serve_ping(Ctx *ctx UNUSED, Served *call UNUSED)
{
    return OK;
}

static Status serve_with_coordinator(Ctx *ctx, Served *call, CallKind kind)
{
    call->coordinator = handlers[kind].target == TO_LEADER ? shard_borrow_coordinator(call->service)
                                                           : shard_borrow_node(call->service);
    if (!call->coordinator)
        return storage_leader_changed(ctx);
    Status st = handlers[kind].serve(ctx, call);
    scope_reset(call->scope);
    shard_return_coordinator(call->service);
    return st;
}

static Status dispatch(Ctx *ctx, Served *call)
{
    Status st = OK;
    uint8_t version = bytes_take_u8(&call->body), kind = bytes_take_u8(&call->body);

    if (version != CALL_VERSION || kind >= ARRAY_COUNT(handlers) || !handlers[kind].serve)
        FAIL(ctx, E_PROTOCOL_VIOLATION, "another node does not know call %u of version %u", kind,
             version);
    if (handlers[kind].target == TO_PROCESS)
        return handlers[kind].serve(ctx, call);
    if (handlers[kind].target != TO_SET)
        return serve_with_coordinator(ctx, call, kind);
    set_header_decode(&call->body, &call->header);
    TRY(call_check(ctx, &call->body));
    if (!call->branch->participant && replicas_is_outdated(call->service->replicas, &call->header))
        return storage_leader_changed(ctx);
    call->participant = call->branch->participant && call->branch->participant->is_reader
                            ? call->branch->participant
                            : replicas_participant(call->service->replicas, &call->header);
    if (kind != CALL_ROWS && kind != CALL_GET && kind != CALL_SCAN) /* these say when they wait */
        shard_note_wait();
    TRY(branch_enter(ctx, call));
    if (call->header.flags & HEADER_DELEGATED)
        st = participant_admit_delegate(ctx, call->participant, call->header.home_term);
    if (st == OK && kind != CALL_ROWS)
        st = branch_apply_queued(ctx, call);
    if (st == OK)
        st = handlers[kind].serve(ctx, call);
    branch_leave(call, st == E_LEADER_CHANGED);
done:
    return st;
}

Status endpoint_serve(ShardService *service, Branch *branch, Str request, StrBuf *reply)
{
    Served call = {.service = service,
                   .branch = branch,
                   .scope = branch->scope,
                   .body.rest = request,
                   .reply = reply};
    Ctx ctx;

    ctx_init(&ctx);
    strbuf_clear(reply);
    strbuf_append(reply, "\0", REPLY_HEADER_BYTES);
    Status st = dispatch(&ctx, &call);
    if (st != OK) {
        reply->len = REPLY_HEADER_BYTES;
        reply->ptr[0] = st == E_LEADER_CHANGED ? CALL_REFUSED : CALL_FAILED;
        call_error_encode(reply, &ctx.error);
    }
    reply->ptr[1] = (char)(branch->participant != NULL);
    scope_reset(call.scope);
    ctx_free(&ctx);
    return st;
}

static bool is_wanted(void *arg)
{
    const Endpoint *endpoint = arg;
    const ShardService *service = endpoint->service;

    return !service->stopping && cluster_is_reachable(*service->home, endpoint->from) &&
           !(endpoint->branch->participant &&
             endpoint->branch->home_term < shard_home_view(service).term);
}

static void endpoint_main(void *arg)
{
    Endpoint *endpoint = arg;
    Patience patience = {is_wanted, endpoint};
    StrBuf buffer = {0}, reply = {0};
    Str request;

    endpoint->branch = branch_new();
    while (!endpoint->service->stopping &&
           channel_receive(endpoint->channel, &buffer, patience, &request)) {
        (void)endpoint_serve(endpoint->service, endpoint->branch, request, &reply);
        if (!channel_send(endpoint->channel, strbuf_str(&reply), patience))
            break;
        if (!endpoint->branch->participant && buffer.cap + reply.cap > CALL_BYTES_TARGET) {
            strbuf_free(&buffer);
            strbuf_free(&reply);
        }
    }
    channel_close(endpoint->channel);
    branch_free(endpoint->branch);
    strbuf_free(&buffer);
    strbuf_free(&reply);
    endpoint->has_ended = true;
}

static void reap(Endpoint **at, bool all)
{
    while (*at) {
        Endpoint *endpoint = *at;
        if (!all && !endpoint->has_ended) {
            at = &endpoint->next;
            continue;
        }
        *at = endpoint->next;
        thread_join(&endpoint->thread);
        mem_free(endpoint);
    }
}

void shard_accept(ShardService *service, LinkSocket socket, NodeId from)
{
    Endpoints *endpoints = service->endpoints;
    Endpoint *endpoint = mem_alloc(sizeof *endpoint);
    Ctx ctx;

    ctx_init(&ctx);
    mutex_lock(&endpoints->mutex);
    reap(&endpoints->first, false);
    *endpoint = (Endpoint){.next = endpoints->first,
                           .service = service,
                           .from = from,
                           .channel = channel_adopt(socket)};
    if (!service->stopping &&
        thread_start(&ctx, &endpoint->thread, "shard-calls", endpoint_main, endpoint) == OK) {
        endpoints->first = endpoint;
    } else {
        channel_close(endpoint->channel);
        mem_free(endpoint);
    }
    mutex_unlock(&endpoints->mutex);
    ctx_free(&ctx);
}

Endpoints *endpoints_new(void)
{
    Endpoints *endpoints = mem_alloc_zero(sizeof *endpoints);

    mutex_init(&endpoints->mutex);
    return endpoints;
}

void endpoints_stop(Endpoints *endpoints)
{
    mutex_lock(&endpoints->mutex);
    Endpoint *all = endpoints->first;
    endpoints->first = NULL;
    mutex_unlock(&endpoints->mutex);
    reap(&all, true);
}

void endpoints_free(Endpoints *endpoints)
{
    ASSERT(!endpoints->first);
    mutex_free(&endpoints->mutex);
    mem_free(endpoints);
}
