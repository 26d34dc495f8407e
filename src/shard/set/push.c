// SPDX-License-Identifier: Apache-2.0
//
// Asks the home leader and the anchors, all at once, about the prepared transactions that block a
// set. An anchor that does not answer is asked through the home leader, which every set's leader
// can reach.
#include "os/clock.h"
#include "shard/coord/coordinator.h"
#include "shard/set/participant.h"

#define PUSH_NS    (2000 * SHARD_MS_NS)
#define RELAYED_NS (5000 * SHARD_MS_NS)
#define NAMES_MAX  256u

typedef struct Push {
    struct Push *next;
    Participant *participant;
    SetId anchor; /* 0: the home group */
    Timestamp ts, seen_ts;
    uint32_t count;
    TxnName names[NAMES_MAX];
    Call call;
    bool is_direct; /* the call goes to the anchor's leader */
    bool is_answered;
} Push;

static void send_names(Push *push, NodeId to)
{
    bytes_put_u64(&push->call.request, push->ts);
    if (!push->anchor)
        bytes_put_u64(&push->call.request, push->seen_ts);
    strbuf_append(&push->call.request, push->names, push->count * sizeof *push->names);
    push->call.deadline_ns = clock_mono_ns() + PUSH_NS;
    call_send(&push->call, to);
}

static void send_to_home(Push *push)
{
    StrBuf *request = call_begin(&push->call, push->anchor ? CALL_RELAY_PUSH : CALL_PUSH);

    if (push->anchor)
        bytes_put_u32(request, push->anchor);
    send_names(push, shard_home_view(push->participant->service).leader);
}

static void send_push(Push *push)
{
    const Participant *self = push->participant;
    NodeId leader = push->anchor ? self->service->set_leaders[push->anchor] : 0;

    push->is_direct =
        leader && (leader != self->silent_node || clock_mono_ns() > self->silent_until_ns);
    if (!push->is_direct) {
        send_to_home(push);
        return;
    }
    set_header_encode(call_begin(&push->call, CALL_PUSH_ANCHOR),
                      &(SetHeader){.set = push->anchor,
                                   .incarnation = self->service->incarnations[push->anchor]});
    send_names(push, leader);
}

static void receive_answers(Push *push)
{
    Participant *self = push->participant;
    Ctx ctx;

    ctx_init(&ctx);
    push->is_answered = call_receive(&ctx, &push->call) == CALL_OK;
    if (!push->is_answered && push->is_direct) {
        self->silent_node = push->call.node;
        self->silent_until_ns = clock_mono_ns() + RELAYED_NS;
        send_to_home(push);
        push->is_answered = call_receive(&ctx, &push->call) == CALL_OK;
    }
    ctx_free(&ctx);
}

static void take_answers_locked(Push *push)
{
    Participant *self = push->participant;
    ByteReader *reply = &push->call.reply;
    uint64_t term = push->anchor ? 0 : bytes_take_u64(reply);
    Timestamp clock_ts = push->anchor ? 0 : bytes_take_u64(reply);

    if (term >
        self->synced_term) { /* above all reads that earlier leaders of the set have served */
        self->synced_ts = clock_ts;
        self->order.read_ts = MAX(self->order.read_ts, clock_ts);
        self->synced_term = term;
    }
    for (uint32_t i = 0; i < push->count; i++) {
        Outcome outcome = (Outcome)bytes_take_u8(reply);
        Timestamp ts = bytes_take_u64(reply);
        if (!reply->bad && outcome <= OUTCOME_HELD)
            order_learn(&self->order, push->names[i], outcome, ts);
    }
    turns_wake_locked(self);
}

/* The list's push to the anchor, which is added if there is none. */
static Push *find_push(Participant *self, Push **list, SetId anchor, Timestamp ts)
{
    while (*list && (*list)->anchor != anchor)
        list = &(*list)->next;
    if (!*list) {
        ASSERT(anchor != self->set);
        *list = mem_alloc(sizeof **list);
        **list = (Push){.participant = self,
                        .anchor = anchor,
                        .ts = ts,
                        .seen_ts = MAX(self->order.last_ts, self->order.read_ts),
                        .call = {.service = self->service, .active = &self->is_serving}};
    }
    return *list;
}

static void add_name(Push *push, OrderEntry *entry)
{
    if (push->count == NAMES_MAX)
        return;
    entry->is_resumed = false;
    push->names[push->count++] = entry->name;
}

/* Frees the list. True if all have answered. */
static bool ask_locked(Participant *self, Push *list)
{
    bool are_answered = true;

    ASSERT(!self->is_pushing);
    self->is_pushing = true;
    mutex_unlock(&self->mutex);
    for (Push *push = list; push; push = push->next)
        send_push(push);
    for (Push *push = list; push; push = push->next)
        receive_answers(push);
    mutex_lock(&self->mutex);
    self->is_pushing = false;
    for (Push *push = list, *next; push; push = next) {
        next = push->next;
        if (push->is_answered)
            take_answers_locked(push);
        are_answered &= push->is_answered;
        call_close(&push->call);
        mem_free(push);
    }
    return are_answered;
}

bool push_locked(Participant *self, Timestamp ts)
{
    Push *list = NULL;

    for (OrderEntry *entry = NULL; (entry = order_blocker(&self->order, entry, ts)) != NULL;) {
        if (entry->outcome == OUTCOME_OPEN)
            add_name(find_push(self, &list, txn_name_anchor(entry->name), ts), entry);
    }
    if (!list) /* for the home leader's term and clock */
        find_push(self, &list, 0, ts);
    return ask_locked(self, list);
}

void push_held_locked(Participant *self)
{
    Push *push = NULL;
    uint32_t seen = 0;

    for (OrderEntry *entry = self->order.entries; entry && !(push && push->count == NAMES_MAX);
         entry = entry->next) {
        if (entry->outcome == OUTCOME_HELD && seen++ >= self->held_asked)
            add_name(find_push(self, &push, 0, 0), entry);
    }
    self->held_asked = push && push->count == NAMES_MAX ? seen : 0;
    if (push)
        ask_locked(self, push);
}
