// SPDX-License-Identifier: Apache-2.0
//
// Asks the home leader or an anchor about the prepared transactions that block a set. An anchor
// that does not answer is asked through the home leader, which every set's leader can reach.
#include "os/clock.h"
#include "shard/coord/coordinator.h"
#include "shard/set/participant.h"

#define PUSH_NS    (2000 * SHARD_MS_NS)
#define RELAYED_NS (5000 * SHARD_MS_NS)
#define NAMES_MAX  256u

typedef struct Push {
    Participant *participant;
    SetId anchor; /* 0: the home group */
    Timestamp ts, seen_ts;
    uint32_t count;
    TxnName names[NAMES_MAX];
    Call call;
} Push;

static bool send_names(Push *push, NodeId to)
{
    Ctx ctx;

    ctx_init(&ctx);
    bytes_put_u64(&push->call.request, push->ts);
    if (!push->anchor)
        bytes_put_u64(&push->call.request, push->seen_ts);
    strbuf_append(&push->call.request, push->names, push->count * sizeof *push->names);
    push->call.deadline_ns = clock_mono_ns() + PUSH_NS;
    call_send(&push->call, to);
    bool is_answered = call_receive(&ctx, &push->call) == CALL_OK;
    ctx_free(&ctx);
    return is_answered;
}

static bool ask_anchor(Push *push)
{
    Participant *self = push->participant;
    NodeId leader = self->service->set_leaders[push->anchor];

    if (leader && (leader != self->silent_node || clock_mono_ns() > self->silent_until_ns)) {
        set_header_encode(call_begin(&push->call, CALL_PUSH_ANCHOR),
                          &(SetHeader){.set = push->anchor,
                                       .incarnation = self->service->incarnations[push->anchor]});
        if (send_names(push, leader))
            return true;
        self->silent_node = leader;
        self->silent_until_ns = clock_mono_ns() + RELAYED_NS;
    }
    bytes_put_u32(call_begin(&push->call, CALL_RELAY_PUSH), push->anchor);
    return send_names(push, shard_home_view(self->service).leader);
}

static bool ask_home(Push *push)
{
    call_begin(&push->call, CALL_PUSH);
    return send_names(push, shard_home_view(push->participant->service).leader);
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
    condition_broadcast(&self->changed);
}

/* Of the open entry with the least bound, so that every anchor gets its turn. */
static SetId first_anchor(const CommitOrder *order, Timestamp ts)
{
    const OrderEntry *first = NULL;

    for (const OrderEntry *entry = NULL; (entry = order_blocker(order, entry, ts)) != NULL;) {
        if (entry->outcome == OUTCOME_OPEN && (!first || entry->ts < first->ts))
            first = entry;
    }
    return first ? txn_name_anchor(first->name) : 0;
}

static Push push_new(Participant *self, SetId anchor, Timestamp ts)
{
    return (Push){.participant = self,
                  .anchor = anchor,
                  .ts = ts,
                  .seen_ts = MAX(self->order.last_ts, self->order.read_ts),
                  .call = {.service = self->service, .active = &self->is_serving}};
}

static void add_name(Push *push, OrderEntry *entry)
{
    entry->is_resumed = false;
    push->names[push->count++] = entry->name;
}

static bool ask_locked(Push *push)
{
    Participant *self = push->participant;

    ASSERT(!self->is_pushing && push->anchor < self->set); /* SHARD-10 */
    self->is_pushing = true;
    mutex_unlock(&self->mutex);
    bool is_answered = push->anchor ? ask_anchor(push) : ask_home(push);
    mutex_lock(&self->mutex);
    self->is_pushing = false;
    if (is_answered)
        take_answers_locked(push);
    call_close(&push->call);
    return is_answered;
}

bool push_locked(Participant *self, Timestamp ts)
{
    Push push = push_new(self, first_anchor(&self->order, ts), ts);

    for (OrderEntry *entry = NULL;
         push.count < NAMES_MAX && (entry = order_blocker(&self->order, entry, ts)) != NULL;) {
        if (entry->outcome == OUTCOME_OPEN && txn_name_anchor(entry->name) == push.anchor)
            add_name(&push, entry);
    }
    return ask_locked(&push);
}

void push_held_locked(Participant *self)
{
    Push push = push_new(self, 0, 0);
    uint32_t seen = 0;

    for (OrderEntry *entry = self->order.entries; entry && push.count < NAMES_MAX;
         entry = entry->next) {
        if (entry->outcome == OUTCOME_HELD && seen++ >= self->held_asked)
            add_name(&push, entry);
    }
    self->held_asked = push.count == NAMES_MAX ? seen : 0;
    if (push.count)
        ask_locked(&push);
}
