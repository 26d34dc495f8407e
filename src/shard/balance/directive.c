// SPDX-License-Identifier: Apache-2.0
//
// Sending, forwarding and following a directive.
// See directive.h.
#include "shard/balance/directive.h"

#include "gpu/gpu.h"
#include "shard/delegate/delegate.h"
#include "shard/set/replicas.h"

#define ANSWER_NS   (2000 * SHARD_MS_NS)
/* A replica that is further behind no longer holds back the node's eventual reads. */
#define SAFE_LAG_TS ((Timestamp)5000000 << TIMESTAMP_COUNTER_BITS)

void directive_encode(StrBuf *out, const Directive *directive, bool is_brief)
{
    bytes_put_u64(out, directive->horizon);
    bytes_put_u64(out, directive->tick_ts);
    bytes_put_u64(out, directive->reach_ts);
    node_set_encode(out, &directive->unreachable);
    loads_encode(out, &directive->loads);
    bytes_put_str(out, directive->sizes);
    if (is_brief) {
        bytes_put_u64(out, directive->table.version);
        bytes_put_u32(out, directive->table.last);
    } else {
        set_table_encode(out, &directive->table);
    }
    strbuf_append(out, directive->leaders + 1, directive->table.last * sizeof(NodeId));
    strbuf_append(out, directive->durable_ts + 1, directive->table.last * sizeof(Timestamp));
}

void directive_decode(ByteReader *reader, bool is_brief, Directive *out)
{
    out->horizon = bytes_take_u64(reader);
    out->tick_ts = bytes_take_u64(reader);
    out->reach_ts = bytes_take_u64(reader);
    node_set_decode(reader, &out->unreachable);
    loads_decode(reader, &out->loads);
    out->sizes = bytes_take_str(reader);
    if (is_brief) {
        out->table.version = bytes_take_u64(reader);
        out->table.last = bytes_take_u32(reader);
        reader->bad |= out->table.last >= SETS_MAX;
    } else {
        set_table_decode(reader, &out->table);
    }
    for (SetId id = 1; !reader->bad && id <= out->table.last; id++)
        out->leaders[id] = bytes_take_u32(reader);
    for (SetId id = 1; !reader->bad && id <= out->table.last; id++)
        out->durable_ts[id] = bytes_take_u64(reader);
}

// --- sending ------------------------------------------------------------------------------------

typedef struct Sending {
    Call pattern; /* of each call, but for its deadline */
    int64_t patience_ns;
    const Directive *directive;
    const NodeSet *nodes;
    const NodeSet *further; /* each of the nodes forwards to its entry; NULL: none does */
} Sending;

/* Returns the nodes that need the set table first. Only those in `chosen` are called. */
static NodeSet call_nodes(const Sending *sending, const NodeSet *chosen, bool is_brief,
                          StrBuf *answers)
{
    const NodeSet *nodes = sending->nodes;
    Call calls[MEMBERS_MAX], *end = calls;
    NodeSet lacking = {0};
    StrBuf encoded = {0};
    Ctx ctx;

    if (chosen->count == 0)
        return lacking;
    ctx_init(&ctx);
    directive_encode(&encoded, sending->directive, is_brief);
    int64_t deadline_ns = clock_mono_ns() + sending->patience_ns;
    for (uint32_t i = 0; i < nodes->count; i++) {
        if (!node_set_has(chosen, nodes->ids[i]))
            continue;
        Call *call = end++;
        *call = sending->pattern;
        call->deadline_ns = deadline_ns;
        StrBuf *request = call_begin(call, is_brief ? CALL_DIRECT_BRIEFLY : CALL_DIRECT);
        node_set_encode(request, sending->further ? &sending->further[i] : &(NodeSet){0});
        strbuf_append_str(request, strbuf_str(&encoded));
        call_send(call, nodes->ids[i]);
    }
    for (Call *call = calls; call < end; call++) {
        bool is_answered = call_receive(&ctx, call) == CALL_OK;

        if (is_answered && call->reply.rest.len == 0)
            lacking.ids[lacking.count++] = call->node;
        else if (is_answered)
            strbuf_append_str(answers, call->reply.rest);
        call_close(call);
    }
    strbuf_free(&encoded);
    ctx_free(&ctx);
    return lacking;
}

static void send_directive(const Sending *sending, StrBuf *answers)
{
    NodeSet lacking = *sending->nodes;

    if (cluster_protocol(*sending->pattern.service->home) >= PROTOCOL_DIRECTORY_FORMAT_6)
        lacking = call_nodes(sending, sending->nodes, true, answers);
    call_nodes(sending, &lacking, false, answers);
}

static bool share_region(MemberTable *members, NodeId a, NodeId b)
{
    const Member *first = members_find(members, a), *second = members_find(members, b);

    return first && second && strcmp(first->profile.region, second->profile.region) == 0;
}

/* The position in `called` of the node that should forward to `id`; called->count: none. */
static uint32_t find_forwarder(MemberTable *members, const NodeSet *called, NodeId self, NodeId id,
                               bool is_unreachable)
{
    uint32_t found = called->count;

    if (!is_unreachable && share_region(members, self, id))
        return found;
    for (uint32_t i = 0; i < called->count; i++) {
        if (called->ids[i] != self && share_region(members, called->ids[i], id))
            return i;
        found = is_unreachable && called->ids[i] != self ? i : found;
    }
    return found;
}

void directive_broadcast(Coordinator *self, const Directive *directive, StrBuf *answers)
{
    NodeId own = shard_own_id(self->service);
    NodeSet called = {0}, further[MEMBERS_MAX] = {0};
    Health health[MEMBERS_MAX];
    MemberTable members;

    cluster_members(*self->service->home, &members, health);
    for (uint32_t i = 0; i < 2 * members.count; i++) { /* the reachable ones first */
        NodeId id = members.members[i % members.count].id;
        bool is_unreachable = node_set_has(&directive->unreachable, id);
        if (is_unreachable != (i >= members.count))
            continue;
        uint32_t at = find_forwarder(&members, &called, own, id, is_unreachable);
        NodeSet *list = at < called.count ? &further[at] : &called;
        list->ids[list->count++] = id;
    }
    send_directive(&(Sending){coordinator_call(self, 0), ANSWER_NS, directive, &called, further},
                   answers);
}

// --- following ----------------------------------------------------------------------------------

static NodeId nearest_replica(Coordinator *self, MemberTable *members, const NodeList *replicas)
{
    NodeId own = shard_own_id(self->service);

    if (node_list_has(replicas, own))
        return own;
    for (uint32_t i = 0; i < replicas->count; i++) {
        NodeId id = replicas->ids[(i + own) % replicas->count];
        if (share_region(members, own, id) && cluster_is_reachable(*self->service->home, id))
            return id;
    }
    return 0;
}

static void learn_placement(Coordinator *self, const Directive *directive)
{
    ClusterView view = shard_home_view(self->service);
    Health health[MEMBERS_MAX];
    MemberTable members;

    cluster_members(*self->service->home, &members, health);
    coordinator_install_table(self, &directive->table);
    self->is_far_from_home = !share_region(&members, view.self, view.leader);
    for (SetId id = 1; id <= directive->table.last; id++) {
        if (directive->leaders[id])
            self->leaders[id] = directive->leaders[id];
        if (coordinator_is_cut_off(self, self->leaders[id]))
            holder_suspend(self->holder);
        self->is_led_nearby[id] = share_region(&members, view.self, self->leaders[id]);
        self->nearest[id] = nearest_replica(self, &members, &directive->table.sets[id].members);
    }
    status_decode_sizes(self, directive->sizes);
}

/* Returns the node's horizon. */
static Timestamp follow(Coordinator *self, const Directive *directive)
{
    Storage *storage = self->node->storage;
    int64_t deadline_ns = clock_mono_ns() + ANSWER_NS / 4;

    learn_placement(self, directive);
    while (storage_durable_ts(storage) < directive->reach_ts && clock_mono_ns() < deadline_ns &&
           coordinator_rest(self, SHARD_MS_NS)) {
    }
    Timestamp home_ts = storage_durable_ts(storage);
    Timestamp safe_ts = replicas_applied_ts(self->service->replicas);
    /* Replicas on other nodes have probably reached the last tick but one. */
    safe_ts = MIN(safe_ts, self->ticks_ts[0]);
    self->ticks_ts[0] = atomic_exchange(&self->ticks_ts[1], directive->tick_ts);
    safe_ts =
        MAX(MAX(safe_ts, home_ts - SAFE_LAG_TS), MAX(directive->horizon, directive->reach_ts));
    txn_manager_raise_safe_ts(self->node->txns, MAX(MIN(safe_ts, home_ts), self->attached_ts));
    Timestamp horizon = txn_manager_horizon(self->node->txns),
              read_ts = holder_horizon(self->holder);
    return MIN(horizon, read_ts);
}

static Status serve(Ctx *ctx, Served *call, bool is_brief)
{
    ShardService *service = call->service;
    Directive *directive = scope_new(call->scope, Directive);
    StrBuf answer = {0};
    NodeSet further;

    node_set_decode(&call->body, &further);
    directive_decode(&call->body, is_brief, directive);
    if (call->body.bad)
        return call_check(ctx, &call->body);
    if (is_brief && !replicas_recall_table(service->replicas, &directive->table))
        return OK;
    Coordinator *self = shard_borrow_node(service);
    bool follows = self && shard_home_view(service).role == CLUSTER_FOLLOWING;
    bytes_put_u64(&answer, follows ? follow(self, directive) : TIMESTAMP_MAX);
    if (self)
        shard_return_coordinator(service);
    shard_learn_incarnations(service, &directive->table);
    for (SetId id = 1; id <= directive->table.last; id++) {
        service->set_leaders[id] = directive->leaders[id];
        shard_raise(&service->set_durable_ts[id], directive->durable_ts[id]);
    }
    shard_raise(&service->horizon, directive->horizon);
    mutex_lock(&service->mutex);
    service->loads = directive->loads;
    bytes_put_u32(&answer,
                  load_measure(&service->meter, clock_mono_ns(),
                               clock_processor_ns() / service->cores, service->fragments_count));
    mutex_unlock(&service->mutex);
    bytes_put_u8(&answer, gpu_device_if_open() != NULL);
    bytes_put_u8(&answer, settings_int(service->settings, SETTING_NODE_ROLE) == 0);
    replicas_direct(service->replicas, directive, &answer);
    bytes_put_u32(call->reply, shard_own_id(service));
    bytes_put_str(call->reply, strbuf_str(&answer));
    strbuf_free(&answer);
    send_directive(&(Sending){{.service = service}, ANSWER_NS / 2, directive, &further, NULL},
                   call->reply);
    return OK;
}

Status directive_serve(Ctx *ctx, Served *call)
{
    return serve(ctx, call, false);
}

Status directive_serve_brief(Ctx *ctx, Served *call)
{
    return serve(ctx, call, true);
}
