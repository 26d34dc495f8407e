// SPDX-License-Identifier: Apache-2.0
//
// Finding a set's leader. A request on a channel without state is safe to repeat: whatever the
// first attempt began has ended with its channel. See coordinator.h.
#include "shard/coord/coordinator.h"
#include "shard/delegate/delegate.h"

#define RETRY_NS            (5 * SHARD_MS_NS)
#define SUSPENDING_ATTEMPTS 20u
#define FOUNDING_NS         (60000 * SHARD_MS_NS)

static void close_call(void *call)
{
    call_close(call);
}

SetCall *set_call_new(Scope *scope, Coordinator *coordinator, SetId set)
{
    SetCall *self = scope_new(scope, SetCall);

    *self = (SetCall){.call = {.service = coordinator->service, .active = &coordinator->is_active},
                      .coordinator = coordinator,
                      .set = set};
    scope_defer(scope, close_call, &self->call);
    return self;
}

StrBuf *set_call_begin(SetCall *self, CallKind kind, SetHeader header)
{
    StrBuf *request = call_begin(&self->call, kind);
    Timestamp founded_ts = self->coordinator->founded_ts[self->set];

    header.set = self->set;
    header.incarnation = self->call.service->incarnations[self->set];
    header.home_term = header.home_term ? header.home_term : coordinator_term(self->coordinator);
    self->flags = header.flags;
    if (self->coordinator->is_leading && header.read_ts)
        delegation_clock(self->coordinator, header.read_ts);
    header.read_ts = MAX(header.read_ts, founded_ts); /* it was empty until then */
    self->read_ts = header.read_ts;
    set_header_encode(request, &header);
    self->is_pending = true;
    return request;
}

bool set_call_is_local(const SetCall *self)
{
    if (self->call.is_open)
        return self->call.channel == NULL;
    return !(self->flags & HEADER_ANY_REPLICA) &&
           self->coordinator->leaders[self->set] == shard_own_id(self->call.service);
}

void set_call_send(SetCall *self)
{
    NodeId nearest = !(self->flags & HEADER_ANY_REPLICA) ? 0
                     : self->replica                     ? self->replica
                                                         : self->coordinator->nearest[self->set];

    self->was_open = self->call.is_open;
    if (self->was_open)
        call_send(&self->call, self->call.node);
    else if (shard_on_event_loop()) /* even if the leader has changed just now */
        call_send(&self->call, shard_own_id(self->call.service));
    else
        call_send(&self->call, nearest ? nearest : self->coordinator->leaders[self->set]);
}

/* The last known leader and each voter in turn. */
static NodeId candidate(const SetCall *self, uint32_t attempt)
{
    Coordinator *coordinator = self->coordinator;

    mutex_lock(&coordinator->mutex);
    NodeList nodes = coordinator->reports[self->set].voters;
    if (nodes.count == 0)
        nodes = coordinator->table.sets[self->set].members;
    mutex_unlock(&coordinator->mutex);
    uint32_t at = attempt % (nodes.count + 1);
    return at ? nodes.ids[at - 1] : coordinator->leaders[self->set];
}

/* A cluster on a new branch founds its sets from the object store, which takes a few seconds. */
static bool is_being_founded(const SetCall *self)
{
    Coordinator *coordinator = self->coordinator;

    mutex_lock(&coordinator->mutex);
    const SetInfo *set = &coordinator->table.sets[self->set];
    bool is_awaited = set_awaits_restore(set) && set->origin == ORIGIN_STORE;
    mutex_unlock(&coordinator->mutex);
    return is_awaited;
}

/* A replica that was reopened has lost its history, but another may keep the snapshot. */
static CallResult receive(Ctx *ctx, SetCall *self, uint32_t attempt)
{
    bool may_ask_another = ctx->error.status == OK && (self->flags & HEADER_ANY_REPLICA) &&
                           !self->was_open && attempt <= NODE_LIST_MAX;
    CallResult result = call_receive(ctx, &self->call);

    if (!may_ask_another || ctx->error.status != E_SERIALIZATION_FAILURE)
        return result;
    error_clear(ctx);
    return CALL_REFUSED;
}

Status set_call_finish(Ctx *ctx, SetCall *self)
{
    Status st = OK;
    Coordinator *coordinator = self->coordinator;
    int64_t first_ns = 0, deadline_ns = 0;

    self->is_pending = false;
    for (uint32_t attempt = 0; (self->result = receive(ctx, self, attempt)) >= CALL_REFUSED;
         attempt++) {
        if (shard_on_event_loop() && !self->was_open)
            return shard_to_pool(ctx);
        shard_note_wait();
        if (self->result == CALL_LOST && (self->flags & HEADER_DELEGATED) &&
            attempt >= SUSPENDING_ATTEMPTS)
            holder_suspend(coordinator->holder);
        /* The cluster's leader reaches every set, and gets the client's next attempt. */
        bool is_cut_off = (self->flags & HEADER_DELEGATED) &&
                          attempt > SUSPENDING_ATTEMPTS + NODE_LIST_MAX &&
                          coordinator_is_cut_off(coordinator, coordinator->leaders[self->set]);
        if (is_cut_off || self->was_open || ctx->error.status != OK ||
            !coordinator_rest(coordinator, attempt ? RETRY_NS : 0))
            return storage_leader_changed(ctx);
        TRY(ctx_check_cancel(ctx));
        int64_t now_ns = clock_mono_ns();
        if (attempt == 0)
            first_ns = now_ns;
        if (attempt == 0 || (now_ns - first_ns < FOUNDING_NS && is_being_founded(self)))
            deadline_ns = now_ns + coordinator->service->timeout_ns;
        if (now_ns > deadline_ns) {
            error_raise(ctx, E_CANNOT_CONNECT_NOW,
                        "the shards in set %u have no leader with a quorum", self->set);
            error_hint(ctx, "\"dbaspot cluster status\" shows what is wrong and what to do.");
            return E_CANNOT_CONNECT_NOW;
        }
        call_send(&self->call, candidate(self, attempt));
    }
    if (deadline_ns && !(self->flags & HEADER_ANY_REPLICA))
        coordinator->leaders[self->set] = self->call.node;
    st = self->result == CALL_OK ? OK : ctx->error.status;
done:
    return st;
}

Status set_call_run(Ctx *ctx, SetCall *self)
{
    set_call_send(self);
    return set_call_finish(ctx, self);
}
