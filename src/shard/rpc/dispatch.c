// SPDX-License-Identifier: Apache-2.0
//
// Serves one call, as calls.def says.
// See call.h.
#include "shard/set/participant.h"
#include "shard/set/replicas.h"

typedef enum CallTarget {
    TO_SET,    /* its leader, unless the header allows any replica */
    TO_LEADER, /* of the home group */
    TO_NODE,   /* with an open database */
    TO_PROCESS,
} CallTarget;

/* A longer request would keep an event loop from its clients. */
#define LOOP_REQUEST_BYTES_MAX ((size_t)16 << 10)

static const struct {
    Status (*serve)(Ctx *ctx, Served *call);
    CallTarget target;
} handlers[] = {
#define CALL_DEF(name, number, handler, target, lane) [name] = {handler, target},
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

/* SHARD-14. These calls can stop where they would wait, and be resumed by a thread. */
static bool suits_loop(const Served *call, CallKind kind)
{
    return call->body.rest.len <= LOOP_REQUEST_BYTES_MAX && !call->branch->fragment &&
           (kind == CALL_ROWS || kind == CALL_GET || kind == CALL_PROMISE || kind == CALL_DECIDE);
}

static Status dispatch(Ctx *ctx, Served *call)
{
    Status st = OK;
    uint8_t version = bytes_take_u8(&call->body), kind = bytes_take_u8(&call->body);

    if (version != CALL_VERSION || kind >= ARRAY_COUNT(handlers) || !handlers[kind].serve)
        FAIL(ctx, E_PROTOCOL_VIOLATION, "another node does not know call %u of version %u", kind,
             version);
    if (branch_is_on_foreign_loop(call->branch) && !suits_loop(call, kind))
        return STATUS_TO_POOL;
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
    /* These say when they wait. */
    if (kind != CALL_ROWS && kind != CALL_GET && kind != CALL_SCAN && kind != CALL_FILTER)
        shard_note_wait();
    TRY(branch_enter(ctx, call));
    if (kind != CALL_AWAIT_TRY || call->header.ops.len)
        fragment_try_end(call->branch);
    if (call->header.flags & HEADER_DELEGATED)
        st = participant_admit_delegate(ctx, call->participant, call->header.home_term);
    if (st != OK && branch_is_on_foreign_loop(call->branch))
        st = STATUS_TO_POOL;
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
    if (st != STATUS_TO_POOL || branch->is_local)
        branch->applied_bytes = 0;
    if (st != OK && (st != STATUS_TO_POOL || branch->is_local)) {
        reply->len = REPLY_HEADER_BYTES;
        reply->ptr[REPLY_RESULT_AT] = st == E_LEADER_CHANGED ? CALL_REFUSED : CALL_FAILED;
        call_error_encode(reply, &ctx.error);
    }
    reply->ptr[REPLY_IS_OPEN_AT] = (char)(branch->participant != NULL);
    scope_reset(call.scope);
    ctx_free(&ctx);
    return st;
}
