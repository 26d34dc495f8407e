// SPDX-License-Identifier: Apache-2.0
//
// A set's new leader fences the commit logs that the set has listed, and installs the promises that
// they have recorded and the set's own log lacks (SHARD-27). Until then it refuses all calls. On
// the resolver's thread. See promises.h.
#include "shard/set/promises.h"

#include "shard/coord/coordinator.h"
#include "shard/health/notes.h"
#include "storage/replica/replica.h"

#include <stdlib.h>

#define ANSWER_NS   (2000 * SHARD_MS_NS)
#define RETRY_NS    (20 * SHARD_MS_NS)
/* Longer than an election. */
#define PATIENCE_NS (5000 * SHARD_MS_NS)

typedef enum Need {
    NEED_UNKNOWN, /* this node has not heard of the set's incarnation yet */
    NEED_NOTHING,
    NEED_ANSWER,
} Need;

typedef struct Recovery {
    Participant *participant;
    Scope *scope;
    Timestamp installed_ts;
    PromisedList promised;
    bool is_answered[SETS_MAX];
    SetId awaited; /* the log that has not answered */
} Recovery;

static int compare_promised(const void *a, const void *b)
{
    const PromisedWrites *first = a, *second = b;

    return (first->ts > second->ts) - (first->ts < second->ts);
}

void promised_list_sort(PromisedList *list)
{
    if (list->count > 1)
        qsort(list->data, list->count, sizeof *list->data, compare_promised);
}

Status promised_writes_decode(Ctx *ctx, const PromisedWrites *promised, WriteSet *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "promised writes");
    WriteDecoder *decoder = writeset_decoder_new(scope, out);

    TRY(writeset_decode(ctx, decoder, promised->image.ptr, promised->image.len));
    TRY(writeset_decode_end(ctx, decoder));
    TRY(promises_note_installed(ctx, out, promised->ts));
done:
    scope_close(scope);
    return st;
}

// --- asking -------------------------------------------------------------------------------------

/* A log is retired only when no set with shards lists it. A repair that goes back to a backup gives
   up the later commits, and one from a replica does not wait for a log that is lost and not
   being repaired. */
static Need need_of(const Participant *self, const SetTable *table, SetId id)
{
    const Listing *listing = &self->listings[id];
    const SetInfo *log = &table->sets[id], *own = &table->sets[self->set];
    uint32_t incarnation = cluster_incarnation(self->term);

    if (id <= table->last && log->incarnation >= listing->log_incarnation &&
        (log->phase == SET_RETIRED || !log->policy.is_log))
        return NEED_NOTHING;
    if (listing->own_incarnation == incarnation)
        return NEED_ANSWER;
    if (own->incarnation < incarnation)
        return NEED_UNKNOWN;
    bool continues_replica =
        own->origin == ORIGIN_REPLICA && listing->own_incarnation + 1 == incarnation;
    bool is_lost = self->service->is_down[id] && log->phase != SET_REPAIRING;
    return continues_replica && !is_lost ? NEED_ANSWER : NEED_NOTHING;
}

static Need find_need(const Participant *self, SetId log)
{
    Coordinator *coordinator = shard_borrow_node(self->service);

    if (!coordinator)
        return NEED_UNKNOWN;
    mutex_lock(&coordinator->mutex);
    Need need = need_of(self, &coordinator->table, log);
    mutex_unlock(&coordinator->mutex);
    shard_return_coordinator(self->service);
    return need;
}

static bool take_reply(Recovery *self, ByteReader *reply)
{
    uint32_t count_before = self->promised.count;

    while (reply->rest.len && !reply->bad) {
        PromisedWrites promised = {.ts = bytes_take_u64(reply)};

        promised.image = str_copy(self->scope, bytes_take_str(reply));
        array_push(self->scope, &self->promised, promised);
    }
    if (reply->bad)
        self->promised.count = count_before;
    return !reply->bad;
}

/* The home leader reaches every set's leader, and looks for it if it has changed. */
static bool ask(Recovery *self, SetId log, bool is_relayed)
{
    Participant *participant = self->participant;
    ShardService *service = participant->service;
    NodeId to = is_relayed ? shard_home_view(service).leader : service->set_leaders[log];
    Call call = {.service = service,
                 .active = &participant->is_serving,
                 .deadline_ns = clock_mono_ns() + ANSWER_NS};
    Ctx ctx = {0};

    if (!to)
        return false;
    StrBuf *request = call_begin(&call, is_relayed ? CALL_RELAY_RECOVER : CALL_RECOVER);
    if (is_relayed)
        bytes_put_u32(request, log);
    else
        set_header_encode(request,
                          &(SetHeader){.set = log, .incarnation = service->incarnations[log]});
    bytes_put_u32(request, participant->set);
    bytes_put_u64(request, participant->term);
    bytes_put_u32(request, participant->listings[log].own_incarnation);
    bytes_put_u64(request, self->installed_ts);
    call_send(&call, to);
    bool is_answered = call_receive(&ctx, &call) == CALL_OK && take_reply(self, &call.reply);
    call_close(&call);
    ctx_free(&ctx);
    return is_answered;
}

/* The home leader's own search would not end when the participant stops. */
static bool can_relay(const ShardService *service)
{
    ClusterView view = shard_home_view(service);

    return view.leader != view.self;
}

/* True if all logs have answered. */
static bool ask_all(Recovery *self)
{
    const Participant *participant = self->participant;

    self->awaited = 0;
    for (SetId log = 1; log < SETS_MAX; log++) {
        if (!participant->listings[log].exists || self->is_answered[log])
            continue;
        Need need = find_need(participant, log);

        self->is_answered[log] =
            need == NEED_NOTHING ||
            (need == NEED_ANSWER &&
             (ask(self, log, false) || (can_relay(participant->service) && ask(self, log, true))));
        if (!self->is_answered[log])
            self->awaited = log;
    }
    return self->awaited == 0;
}

// --- installing ---------------------------------------------------------------------------------

static Status install_all(Ctx *ctx, Recovery *self)
{
    Status st = OK;
    Participant *participant = self->participant;

    promised_list_sort(&self->promised);
    for (uint32_t i = 0; i < self->promised.count; i++) {
        const PromisedWrites *promised = &self->promised.data[i];

        if (promised->ts <= self->installed_ts) /* in an earlier attempt */
            continue;
        WriteSet *writes = writeset_new();
        st = promised_writes_decode(ctx, promised, writes);
        if (st == OK)
            st = participant_install(ctx, participant, writes, promised->ts);
        writeset_free(writes);
        TRY(st);
        self->installed_ts = promised->ts;
    }
    /* What an earlier incarnation has listed must not be fetched after newer commits. */
    for (SetId log = 1; log < SETS_MAX; log++) {
        if (participant->listings[log].own_incarnation != cluster_incarnation(participant->term))
            TRY(promises_drop_listing(ctx, participant, log));
    }
done:
    return st;
}

static void note_delay(const Recovery *self, const Ctx *ctx)
{
    const Participant *participant = self->participant;
    char *message =
        self->awaited
            ? mem_printf(
                  "the shards in set %u are unavailable until the commit log in set %u answers",
                  participant->set, self->awaited)
            : mem_printf(
                  "the shards in set %u are unavailable until their last commits are installed",
                  participant->set);

    notes_put(participant->service->notes,
              (Note){PROBLEM_SET_UNAVAILABLE, participant->set, message, ctx->error.message});
    mem_free(message);
}

void promises_recover(Participant *self)
{
    Recovery recovery = {.participant = self, .scope = scope_open(NULL, "recovery of promises")};
    int64_t since_ns = clock_mono_ns();
    bool knows_installed = false, is_done = false;
    Ctx ctx = {0};

    while (self->is_serving && !is_done) {
        knows_installed = knows_installed || promises_read_installed(&ctx, self->node->storage,
                                                                     &recovery.installed_ts) == OK;
        is_done = knows_installed && ask_all(&recovery) && install_all(&ctx, &recovery) == OK;
        if (!is_done && clock_mono_ns() - since_ns > PATIENCE_NS)
            note_delay(&recovery, &ctx);
        error_clear(&ctx);
        mutex_lock(&self->mutex);
        if (is_done) {
            txn_manager_begin_term(self->node->txns);
            self->is_recovering = false;
        } else if (self->is_serving) {
            condition_wait_until(&self->stopped, &self->mutex, clock_mono_ns() + RETRY_NS);
        }
        mutex_unlock(&self->mutex);
    }
    notes_clear(self->service->notes, PROBLEM_SET_UNAVAILABLE, self->set);
    scope_close(recovery.scope);
}
