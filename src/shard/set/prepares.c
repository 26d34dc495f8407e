// SPDX-License-Identifier: Apache-2.0
//
// Prepared transactions of a set. One is logged as rows of RELATION_SHARD_PREPARES, each in its own
// commit so that a large one does not hold up the log. Its writes and the deletion of these rows
// are one commit (SHARD-4). The resolver thread finishes those that their coordinator has left.
#include "exec/pool.h"
#include "node/piece.h"
#include "shard/set/promises.h"
#include "shard/set/replicas.h"
#include "storage/write/load_image.h"

#define FORMAT               1u
#define ROW_BYTES            ((size_t)200 << 10)
/* Other commits queue behind at most so many rows. */
#define UNCONFIRMED_ROWS_MAX 4u
#define RESOLVE_NS           (100 * SHARD_MS_NS)
#define PROMISE_GRACE_NS     (25 * SHARD_MS_NS)
#define COLLECT_ROUNDS       10u

typedef struct RowKey {
    TxnName name;
    uint64_t number; /* big-endian */
} RowKey;

void prepare_free(Prepare *prepare)
{
    if (prepare->txn)
        txn_abort(prepare->txn);
    if (prepare->promised_in)
        prepare->promised_in->transactions--;
    mem_free(prepare);
}

Prepare *prepare_new(TxnName name, Txn *txn)
{
    Prepare *prepare = mem_alloc(sizeof *prepare);

    *prepare = (Prepare){.entry.name = name, .txn = txn};
    return prepare;
}

static Str row_key(const Prepare *prepare, uint32_t number, RowKey *key)
{
    *key = (RowKey){prepare->entry.name, __builtin_bswap64(number)};
    return str_make((const char *)key, sizeof *key);
}

static Status delete_rows(Ctx *ctx, const Prepare *prepare, WriteSet *set)
{
    Status st = OK;
    RowKey key;

    for (uint32_t i = 0; st == OK && i < prepare->rows_count; i++)
        st = writeset_delete(ctx, set, RELATION_SHARD_PREPARES, row_key(prepare, i, &key),
                             TIMESTAMP_MAX);
    return st;
}

// --- preparing ----------------------------------------------------------------------------------

static Status await_rows(Ctx *ctx, Participant *self, Timestamp ts)
{
    if (storage_wait_durable(ctx, self->node->storage, ts) == OK)
        return OK;
    error_clear(ctx);
    return storage_leader_changed(ctx);
}

/* Logs a transaction's image while it is being made, so that it is never whole in memory. */
typedef struct ImageLog {
    Participant *participant;
    Prepare *prepare;
    WriteSet *set;
    StrBuf unlogged, row;
    Timestamp ts; /* of the last row */
} ImageLog;

/* A row is the format, whether it is the last one, and a part of the transaction's image. */
static Status log_row(Ctx *ctx, ImageLog *log, Str part, bool is_last)
{
    Status st = OK;
    Prepare *prepare = log->prepare;
    RowKey key;

    strbuf_clear(&log->row);
    bytes_put_u8(&log->row, FORMAT);
    bytes_put_u8(&log->row, is_last);
    strbuf_append_str(&log->row, part);
    TRY(writeset_put(ctx, log->set, RELATION_SHARD_PREPARES,
                     row_key(prepare, prepare->rows_count++, &key), strbuf_str(&log->row),
                     TIMESTAMP_MAX));
    TRY(participant_write(ctx, log->participant, log->set, NULL, &log->ts));
    if (prepare->rows_count % UNCONFIRMED_ROWS_MAX == 0)
        TRY(await_rows(ctx, log->participant, log->ts));
done:
    return st;
}

/* Leaves up to one row's worth, which may turn out to be the last. */
static Status log_full_rows(Ctx *ctx, void *arg)
{
    Status st = OK;
    ImageLog *log = arg;
    ByteReader reader = {.rest = strbuf_str(&log->unlogged)};

    while (st == OK && reader.rest.len > ROW_BYTES)
        st = log_row(ctx, log, bytes_take(&reader, ROW_BYTES), false);
    memmove(log->unlogged.ptr, reader.rest.ptr, reader.rest.len);
    log->unlogged.len = reader.rest.len;
    return st;
}

static Status log_rows(Ctx *ctx, Participant *self, Prepare *prepare, Timestamp *ts)
{
    Status st = OK;
    ImageLog log = {.participant = self, .prepare = prepare, .set = writeset_new()};
    LoadTarget target = {piece_describe_own, unlocked_is_settled, self,
                         pool_task_runner(self->node->pool, self->node->threads)};

    if (!watch_is_active(self)) /* a load would make the move start again */
        TRY(txn_branch_load(ctx, prepare->txn, target));
    TRY(txn_branch_encode(ctx, prepare->txn, &(ImageSink){&log.unlogged, log_full_rows, &log}));
    TRY(log_full_rows(ctx, &log));
    TRY(log_row(ctx, &log, strbuf_str(&log.unlogged), true));
    TRY(delete_rows(ctx, prepare, txn_branch_writes(prepare->txn)));
    *ts = log.ts;
done:
    writeset_free(log.set);
    strbuf_free(&log.unlogged);
    strbuf_free(&log.row);
    return st;
}

Status prepares_add(Ctx *ctx, Participant *self, TxnName name, Txn *txn, Timestamp *bound_ts)
{
    Prepare *prepare = prepare_new(name, txn);
    Timestamp ts = 0;

    shard_failpoint(self->service, "prepare-received", &self->is_serving);
    Status st = log_rows(ctx, self, prepare, &ts);
    if (st == OK)
        stage_begin(self, txn_branch_writes(txn));
    if (st == OK)
        st = await_rows(ctx, self, ts);
    /* It gets no timestamp before the reply, so until now it has blocked nobody. */
    mutex_lock(&self->mutex);
    prepare->since_ns = clock_mono_ns();
    order_add(&self->order, &prepare->entry, false);
    *bound_ts = prepare->entry.ts;
    if (st == OK && !commit_log_admits_locked(self, txn_branch_writes(txn)))
        st = storage_leader_changed(ctx);
    if (st != OK)
        order_learn(&self->order, name, OUTCOME_ABORTED, 0);
    mutex_unlock(&self->mutex);
    shard_failpoint(self->service, "prepare-logged", &self->is_serving);
    return st;
}

typedef struct Restoring {
    Participant *participant;
    char *image; /* from the pool, so a large one lies in a temporary file */
    size_t image_bytes, image_cap;
    MemoryHome home;
} Restoring;

static void free_image(const Restoring *self)
{
    if (self->image)
        memory_pool_free(self->image, self->image_cap, self->home);
}

static Status append_to_image(Ctx *ctx, Restoring *self, Str part)
{
    if (!self->image || part.len > self->image_cap - self->image_bytes) {
        size_t cap = MAX(2 * (self->image_bytes + part.len), ROW_BYTES);
        MemoryHome home;
        char *grown = memory_pool_alloc(storage_pool(self->participant->node->storage),
                                        alignof(max_align_t), cap, self->image_cap, NULL, &home);

        if (!grown)
            return memory_pool_raise(ctx, memory_pool_refusal());
        if (self->image)
            memcpy(grown, self->image, self->image_bytes);
        free_image(self);
        self->image = grown;
        self->image_cap = cap;
        self->home = home;
    }
    memcpy(self->image + self->image_bytes, part.ptr, part.len);
    self->image_bytes += part.len;
    return OK;
}

static Status restore_row(Ctx *ctx, void *arg, Str key, Str row)
{
    Status st = OK;
    Restoring *restoring = arg;
    CommitOrder *order = &restoring->participant->order;
    TxnName name = txn_name_decode(&(ByteReader){.rest = key});
    Prepare *prepare = (Prepare *)order_find(order, name);
    ByteReader reader = {.rest = row};
    Txn *txn;

    if (bytes_take_u8(&reader) != FORMAT)
        FAIL(ctx, E_DATA_CORRUPTED, "a prepared transaction of a shard has an unknown format");
    if (!prepare) {
        prepare = prepare_new(name, NULL);
        order_add(order, &prepare->entry, true);
        prepare->entry.outcome = OUTCOME_ABORTED; /* unless its last row follows */
        restoring->image_bytes = 0;
    }
    bool is_last = bytes_take_u8(&reader);
    prepare->rows_count++;
    TRY(append_to_image(ctx, restoring, reader.rest));
    if (!is_last)
        goto done;
    TRY(txn_branch_decode(ctx, restoring->participant->node->txns,
                          str_make(restoring->image, restoring->image_bytes), &txn));
    prepare->txn = txn;
    prepare->entry.outcome = OUTCOME_OPEN;
    TRY(delete_rows(ctx, prepare, txn_branch_writes(txn)));
done:
    return st;
}

Status prepares_restore(Ctx *ctx, Participant *self)
{
    Restoring restoring = {.participant = self};
    Status st =
        rows_each(ctx, self->node->storage, &(KeyPlace){.relation = RELATION_SHARD_PREPARES},
                  restore_row, &restoring);

    free_image(&restoring);
    return st;
}

// --- finishing ----------------------------------------------------------------------------------

/* Its locks stay until its rows are deleted, or a new leader could find two holders. */
static Status discard_locked(Ctx *ctx, Participant *self, Prepare *prepare)
{
    Timestamp ts;

    if (!prepare->promised_in && shard_on_event_loop())
        return shard_to_pool(ctx);
    order_remove(&self->order, &prepare->entry);
    if (prepare->promised_in) {
        prepare_free(prepare);
        turns_wake_locked(self);
        return OK;
    }
    WriteSet *set = writeset_new();
    if (prepare->txn && self->stage.writes == txn_branch_writes(prepare->txn))
        stage_clear_locked(self);
    mutex_unlock(&self->mutex);
    Status st = delete_rows(ctx, prepare, set);
    if (st == OK)
        st = participant_write(ctx, self, set, NULL, &ts);
    writeset_free(set);
    mutex_lock(&self->mutex);
    if (st == OK) {
        prepare_free(prepare);
    } else {
        order_add(&self->order, &prepare->entry, false);
        prepare->entry.outcome = OUTCOME_ABORTED;
    }
    turns_wake_locked(self);
    return st;
}

static bool is_decided(const OrderEntry *entry)
{
    return entry->outcome == OUTCOME_COMMITTED || entry->outcome == OUTCOME_ABORTED;
}

/* Promises that were made before a commit are usually decided just after it, so waiting for them
   costs less than a push. Until when; 0: a push or an installation is due. */
static int64_t grace_until_locked(const Participant *self, Timestamp ts)
{
    int64_t due_ns = INT64_MAX;

    for (const OrderEntry *entry = NULL; (entry = order_blocker(&self->order, entry, ts));) {
        const Prepare *prepare = (const Prepare *)entry;

        if (entry->outcome == OUTCOME_OPEN)
            due_ns = MIN(due_ns, prepare->promised_in ? prepare->since_ns + PROMISE_GRACE_NS : 0);
    }
    bool waits = due_ns != INT64_MAX && due_ns > clock_mono_ns() && !order_ready(&self->order) &&
                 self->is_serving;
    return waits ? due_ns : 0;
}

/* `branch` is the caller's, and is needed only on an event loop. */
static Status finish_locked(Ctx *ctx, Participant *self, Branch *branch, TxnName name)
{
    Status st = OK;
    int64_t deadline_ns = 0;
    OrderEntry *entry;

    while (st == OK && (entry = order_find(&self->order, name)) != NULL && is_decided(entry)) {
        int64_t until_ns = grace_until_locked(self, entry->ts);

        if (entry->outcome == OUTCOME_ABORTED) {
            st = discard_locked(ctx, self, (Prepare *)entry);
        } else if (!until_ns) {
            st = participant_advance_locked(ctx, self, entry->ts, &deadline_ns);
        } else if (shard_on_event_loop()) {
            turns_await_locked(self, branch, name);
            st = shard_to_pool(ctx);
        } else {
            condition_wait_until(&self->changed, &self->mutex, until_ns);
        }
    }
    return st;
}

Status prepares_serve_decide(Ctx *ctx, Served *call)
{
    Status st = OK;
    Participant *self = call->participant;
    TxnName name = txn_name_decode(&call->body);
    Timestamp ts = bytes_take_u64(&call->body);
    Timestamp after_ts = ts ? bytes_take_u64(&call->body) : TIMESTAMP_MAX;

    if (call->branch->turn != TURN_NOT_AWAITED) {
        mutex_lock(&self->mutex);
        turns_leave_locked(self, call->branch);
        mutex_unlock(&self->mutex);
    }
    TRY(call_check(ctx, &call->body));
    if (shard_failpoint_is_set(self->service, "decisions-lost"))
        return storage_leader_changed(ctx);
    if (shard_on_event_loop() && shard_failpoint_is_set(self->service, "decision-installed"))
        return shard_to_pool(ctx);
    mutex_lock(&self->mutex);
    order_learn(&self->order, name, ts ? OUTCOME_COMMITTED : OUTCOME_ABORTED, ts);
    while (call->body.rest.len && !call->body.bad) {
        TxnName other = txn_name_decode(&call->body);
        Outcome outcome = (Outcome)bytes_take_u8(&call->body);
        Timestamp other_ts = bytes_take_u64(&call->body);
        if (!call->body.bad && outcome <= OUTCOME_ABORTED)
            order_learn(&self->order, other, outcome, other_ts);
    }
    if (!call->body.bad)
        order_learn_rest(&self->order, txn_name_anchor(name), after_ts, ts);
    turns_wake_locked(self);
    st = finish_locked(ctx, self, call->branch, name);
    mutex_unlock(&self->mutex);
    if (st == OK && shard_on_event_loop())
        return cluster_leads_under_lease(cluster_view(self->group)) ? OK : shard_to_pool(ctx);
    shard_failpoint(self->service, "decision-installed", &self->is_serving);
    if (st == OK && !shard_confirm_leadership(self->service, self->group))
        st = storage_leader_changed(ctx);
done:
    return st;
}

/* A later leader inherits the transaction as open, so the bound holds once this one is confirmed.
 */
Status prepares_serve_resume(Ctx *ctx, Served *call)
{
    Participant *self = call->participant;
    TxnName name = txn_name_decode(&call->body);

    mutex_lock(&self->mutex);
    OrderEntry *entry = order_find(&self->order, name);
    bytes_put_u64(call->reply, entry && !is_decided(entry) ? order_resume(&self->order, entry) : 0);
    mutex_unlock(&self->mutex);
    return shard_confirm_leadership(self->service, self->group) ? call_check(ctx, &call->body)
                                                                : storage_leader_changed(ctx);
}

/* An unfinished transaction in the commit stream would keep the log from being cut. */
static void unstage_held_locked(Participant *self)
{
    const OrderEntry *entry = self->order.entries;

    while (entry && (entry->outcome != OUTCOME_HELD ||
                     txn_branch_writes(((const Prepare *)entry)->txn) != self->stage.writes))
        entry = entry->next;
    if (entry)
        stage_clear_locked(self);
}

static Status resolve_locked(Ctx *ctx, Participant *self)
{
    Status st = OK;
    int64_t old_ns = clock_mono_ns() - RESOLVE_NS;
    Timestamp ts = 0;

    for (const OrderEntry *entry = self->order.entries; entry; entry = entry->next) {
        if (entry->outcome == OUTCOME_OPEN && ((const Prepare *)entry)->since_ns < old_ns)
            ts = MAX(ts, entry->ts);
    }
    if (ts && !self->is_pushing && !shard_failpoint_is_set(self->service, "decisions-lost"))
        push_locked(self, ts);
    for (const OrderEntry *entry = self->order.entries; entry;) {
        if (!is_decided(entry)) {
            entry = entry->next;
            continue;
        }
        TRY(finish_locked(ctx, self, NULL, entry->name));
        entry = self->order.entries;
    }
done:
    return st;
}

/* Shows the set's followers and its archive that they have everything up to the directive's tick.
 */
static Status tick_locked(Ctx *ctx, Participant *self)
{
    Timestamp tick_ts = replicas_tick_ts(self->service->replicas, self->set);
    CommitWindow window = {.floor_ts = tick_ts - 1, .limit_ts = TIMESTAMP_MAX};
    Timestamp ts;

    if (self->order.last_ts >= window.floor_ts + 1 ||
        shard_failpoint_is_set(self->service, "decisions-lost") ||
        cluster_view(self->group).role != CLUSTER_LEADING)
        return OK;
    mutex_unlock(&self->mutex);
    WriteSet *nothing = writeset_new();
    Status st = participant_write(ctx, self, nothing, &window, &ts);
    writeset_free(nothing);
    mutex_lock(&self->mutex);
    return st;
}

static Status collect_locked(Ctx *ctx, Participant *self, TxnName *collected)
{
    Status st = anchor_collect_locked(ctx, self, collected);

    mutex_unlock(&self->mutex);
    if (st == OK)
        st = promises_unlist_idle(ctx, self);
    mutex_lock(&self->mutex);
    return st;
}

void prepares_resolver_main(void *participant)
{
    Participant *self = participant;
    TxnName collected = {0};
    Ctx ctx;

    ctx_init(&ctx);
    if (self->is_recovering)
        promises_recover(self);
    mutex_lock(&self->mutex);
    for (uint64_t round = 1; self->is_serving; round++) {
        unstage_held_locked(self);
        if (round % COLLECT_ROUNDS == 0 && !self->is_pushing)
            push_held_locked(self);
        if (resolve_locked(&ctx, self) != OK ||
            (round % COLLECT_ROUNDS == 0 && collect_locked(&ctx, self, &collected) != OK) ||
            tick_locked(&ctx, self) != OK)
            error_clear(&ctx); /* the next round tries again */
        if (self->is_serving)
            condition_wait_until(&self->stopped, &self->mutex, clock_mono_ns() + RESOLVE_NS);
    }
    mutex_unlock(&self->mutex);
}
