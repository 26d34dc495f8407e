// SPDX-License-Identifier: Apache-2.0
//
// See outbox.h. Small transactions are queued without waiting: the WAL's ring, which holds them
// until they are confirmed, bounds their total size. Large ones are queued one at a time, and wait
// while the queue is full.
#include "base/memory.h"
#include "storage/storage_core.h"
#include "storage/write/load.h"
#include "storage/write/writeset_int.h"

/* Small commits wait behind so much of a large one. */
#define QUEUE_BYTES_MAX ((size_t)512 << 10)
#define HELD_BYTES_MAX  ((size_t)8 << 10)

typedef struct OutboxChunk {
    struct OutboxChunk *next;
    StrBuf records;
} OutboxChunk;

struct Outbox {
    OutboxConsumer consumer;
    _Atomic Timestamp confirmed_ts;
    _Atomic bool closed;
    Mutex mutex; /* guards the rest */
    Condition changed;
    bool has_large; /* from STREAM_BEGIN to STREAM_END or STREAM_ABORT */
    Wal *wal;
    OutboxChunk *first, *last;
    size_t queued_bytes;
    Timestamp held_ts; /* of the first queued commit, if all are held back; else 0 */
    DurableWaiter *waiters;
};

Outbox *outbox_new(const OutboxConsumer *consumer)
{
    Outbox *outbox = mem_alloc_zero(sizeof *outbox);

    outbox->consumer = *consumer;
    mutex_init(&outbox->mutex);
    condition_init(&outbox->changed);
    return outbox;
}

void outbox_free(Outbox *outbox)
{
    StrBuf rest = {0};

    if (!outbox)
        return;
    ASSERT(outbox->waiters == NULL);
    outbox->held_ts = 0;
    while (outbox_take(outbox, false, &rest))
        strbuf_free(&rest);
    condition_free(&outbox->changed);
    mutex_free(&outbox->mutex);
    mem_free(outbox);
}

void outbox_attach(Outbox *outbox, Wal *wal)
{
    mutex_lock(&outbox->mutex);
    outbox->wal = wal;
    atomic_store(&outbox->confirmed_ts, wal_installed_ts(wal));
    wal_set_limit(wal, wal_installed_ts(wal));
    mutex_unlock(&outbox->mutex);
}

// --- the consumer -------------------------------------------------------------------------------

bool outbox_is_empty(Outbox *outbox)
{
    mutex_lock(&outbox->mutex);
    bool is_empty = outbox->first == NULL;
    mutex_unlock(&outbox->mutex);
    return is_empty;
}

static void release_locked(Outbox *outbox, Timestamp ts)
{
    if (outbox->held_ts == 0 || outbox->held_ts > ts)
        return;
    outbox->held_ts = 0;
    outbox->consumer.ready(outbox->consumer.arg);
}

void outbox_release(Outbox *outbox)
{
    mutex_lock(&outbox->mutex);
    release_locked(outbox, TIMESTAMP_MAX);
    mutex_unlock(&outbox->mutex);
}

bool outbox_take(Outbox *outbox, bool only_full, StrBuf *out)
{
    mutex_lock(&outbox->mutex);
    OutboxChunk *chunk = outbox->first;
    if (chunk && (outbox->held_ts || (only_full && !chunk->next)))
        chunk = NULL;
    if (chunk) {
        outbox->first = chunk->next;
        outbox->queued_bytes -= chunk->records.len;
        condition_broadcast(&outbox->changed);
    }
    mutex_unlock(&outbox->mutex);
    if (!chunk)
        return false;
    strbuf_free(out);
    *out = chunk->records;
    mem_free(chunk);
    return true;
}

static void wake_through(Outbox *outbox, Timestamp ts, Status status)
{
    DurableWaiter *woken = NULL;

    mutex_lock(&outbox->mutex);
    for (DurableWaiter **at = &outbox->waiters; *at;) {
        DurableWaiter *waiter = *at;

        if (waiter->ts > ts) {
            at = &waiter->next;
            continue;
        }
        *at = waiter->next;
        waiter->next = woken;
        woken = waiter;
    }
    condition_broadcast(&outbox->changed);
    mutex_unlock(&outbox->mutex);
    for (DurableWaiter *next; woken; woken = next) {
        next = woken->next;
        woken->wake(woken, status);
    }
}

void outbox_confirm(Outbox *outbox, Timestamp commit_ts)
{
    ASSERT(!atomic_load(&outbox->closed));
    if (commit_ts <= outbox_confirmed_ts(outbox) || outbox_confirmed_ts(outbox) == 0)
        return; /* an entry without commits, perhaps before outbox_attach */
    wal_await_installed(outbox->wal, commit_ts); /* WAL-3 */
    atomic_store(&outbox->confirmed_ts, commit_ts);
    wake_through(outbox, commit_ts, OK);
    wal_set_limit(outbox->wal, commit_ts); /* REPLICA-1 */
}

void outbox_close(Outbox *outbox)
{
    mutex_lock(&outbox->mutex);
    Wal *wal = outbox->wal;
    atomic_store(&outbox->closed, true);
    mutex_unlock(&outbox->mutex);
    if (wal)
        wal_finalize_limit(wal);
    wake_through(outbox, TIMESTAMP_MAX, E_OUTCOME_UNKNOWN);
}

// --- waiting for confirmation -------------------------------------------------------------------

Status outbox_outcome_unknown(Ctx *ctx)
{
    error_raise(ctx, E_OUTCOME_UNKNOWN,
                "the leader lost its quorum or was replaced; the transaction's outcome is unknown");
    error_hint(ctx, "Check whether the transaction committed before you run it again.");
    return E_OUTCOME_UNKNOWN;
}

Timestamp outbox_confirmed_ts(const Outbox *outbox)
{
    return atomic_load(&outbox->confirmed_ts);
}

bool outbox_on_confirmed(Outbox *outbox, DurableWaiter *waiter)
{
    mutex_lock(&outbox->mutex);
    release_locked(outbox, waiter->ts);
    bool confirmed = outbox_confirmed_ts(outbox) >= waiter->ts;
    bool closed = atomic_load(&outbox->closed);
    if (!confirmed && !closed) {
        waiter->next = outbox->waiters;
        outbox->waiters = waiter;
    }
    mutex_unlock(&outbox->mutex);
    if (!confirmed && closed)
        waiter->wake(waiter, E_OUTCOME_UNKNOWN);
    return confirmed;
}

typedef struct BlockedWaiter {
    DurableWaiter waiter; /* first */
    Event woken;
} BlockedWaiter;

static void unblock(DurableWaiter *waiter, Status status UNUSED)
{
    event_set(&((BlockedWaiter *)waiter)->woken);
}

Status outbox_wait_confirmed(Ctx *ctx, Outbox *outbox, Timestamp ts)
{
    BlockedWaiter blocked = {.waiter = {.ts = ts, .wake = unblock}};

    event_init(&blocked.woken);
    if (!outbox_on_confirmed(outbox, &blocked.waiter))
        event_wait(&blocked.woken);
    return outbox_confirmed_ts(outbox) >= ts ? OK : outbox_outcome_unknown(ctx);
}

// --- the producers ------------------------------------------------------------------------------

static void enqueue(Outbox *outbox, const StreamRecord *record, bool is_lazy)
{
    size_t bytes = STREAM_HEADER_BYTES + record->payload.len;

    ASSERT(bytes <= OUTBOX_CHUNK_BYTES_MAX);
    mutex_lock(&outbox->mutex);
    bool was_empty = outbox->first == NULL;
    if (was_empty || outbox->last->records.len + bytes > OUTBOX_CHUNK_BYTES_MAX) {
        OutboxChunk *chunk = mem_alloc_zero(sizeof *chunk);

        *(was_empty ? &outbox->first : &outbox->last->next) = chunk;
        outbox->last = chunk;
    }
    stream_record_encode(&outbox->last->records, record);
    outbox->queued_bytes += bytes;
    bool was_idle = was_empty || outbox->held_ts;
    bool holds = was_idle && is_lazy && outbox->queued_bytes <= HELD_BYTES_MAX;
    outbox->held_ts = !holds ? 0 : was_empty ? record->commit_ts : outbox->held_ts;
    mutex_unlock(&outbox->mutex);
    if (was_idle && !holds)
        outbox->consumer.ready(outbox->consumer.arg);
}

static Status check_open(Ctx *ctx, const Outbox *outbox)
{
    return atomic_load(&outbox->closed) ? storage_leader_changed(ctx) : OK;
}

static Status enqueue_piece(Ctx *ctx, void *arg, const StreamRecord *record)
{
    Status st = OK;
    Outbox *outbox = arg;

    mutex_lock(&outbox->mutex);
    while (outbox->queued_bytes > QUEUE_BYTES_MAX && !atomic_load(&outbox->closed))
        condition_wait(&outbox->changed, &outbox->mutex);
    mutex_unlock(&outbox->mutex);
    TRY(check_open(ctx, outbox));
    enqueue(outbox, record, false);
done:
    return st;
}

static Status ship_files(Ctx *ctx, Scope *scope, Outbox *outbox, const RosTable *table)
{
    Status st = OK;

    for (uint32_t i = 0; table && i < table->segments_count && st == OK; i++) {
        const RosFile *loaded = table->segments[i].file;
        File *file;

        if (!loaded)
            continue;
        TRY(ctx_check_cancel(ctx));
        if (loaded->borrowed.len) {
            st = stream_emit_object(ctx, loaded->borrowed, loaded->id, enqueue_piece, outbox);
            continue;
        }
        TRY(file_open(ctx, loaded->store->files,
                      ros_file_path(scope, loaded->store, loaded->relation, loaded->id), FILE_READ,
                      &file));
        st = stream_emit_file(ctx, file, loaded->id, enqueue_piece, outbox);
        file_close(file);
    }
done:
    return st;
}

static bool is_large(const WriteSet *set)
{
    return set->loads || writeset_encoded_bytes(set) > STREAM_PIECE_BYTES;
}

bool storage_commit_blocks(const Storage *storage, const WriteSet *set)
{
    return atomic_load(&storage->replication.outbox) && is_large(set);
}

/* Another thread may end the turn. */
static void set_large(Outbox *outbox, bool has_large)
{
    mutex_lock(&outbox->mutex);
    while (has_large && outbox->has_large)
        condition_wait(&outbox->changed, &outbox->mutex);
    outbox->has_large = has_large;
    condition_broadcast(&outbox->changed);
    mutex_unlock(&outbox->mutex);
}

Status shipment_begin(Ctx *ctx, Scope *scope, Shipment *shipment, const WriteSet *set)
{
    Status st = OK;
    Outbox *outbox = shipment->outbox;
    uint64_t rest = writeset_encoded_bytes(set);
    size_t piece_bytes = MIN(rest, STREAM_PIECE_BYTES);
    WriteEncoder *encoder = writeset_encoder_new(scope, set);
    char *piece = scope_alloc(scope, piece_bytes + 1);

    TRY(check_open(ctx, outbox));
    shipment->is_large = is_large(set);
    if (shipment->is_large) {
        set_large(outbox, true);
        TRY(enqueue_piece(ctx, outbox, &(StreamRecord){.kind = STREAM_BEGIN}));
    }
    for (const TableLoad *load = set->loads; load; load = load_next(load))
        TRY(ship_files(ctx, scope, outbox, load_table(load)));
    for (;;) {
        Str bytes = {piece, writeset_encode(encoder, piece, piece_bytes)};

        shipment->last = (StreamRecord){.kind = STREAM_ROWS, .payload = bytes};
        rest -= bytes.len;
        if (rest == 0)
            break;
        ASSERT(shipment->is_large && bytes.len > 0);
        TRY(enqueue_piece(ctx, outbox, &shipment->last));
        if (shipment->is_cancellable)
            TRY(ctx_check_cancel(ctx));
    }
done:
    return st;
}

void shipment_commit_locked(Shipment *shipment, Timestamp commit_ts)
{
    shipment->last.kind = shipment->is_large ? STREAM_END : STREAM_COMMIT;
    shipment->last.commit_ts = commit_ts;
    shipment->committed = true;
    enqueue(shipment->outbox, &shipment->last, shipment->is_lazy && !shipment->is_large);
}

void shipment_end(Shipment *shipment, const Error *error)
{
    Outbox *outbox = shipment->outbox;

    if (shipment->is_large && !shipment->committed)
        enqueue(outbox, &(StreamRecord){.kind = STREAM_ABORT}, false);
    if (shipment->is_large)
        set_large(outbox, false);
    if (!shipment->committed && (error->status == E_DISK_FULL || error->status == E_IO))
        outbox->consumer.failed(outbox->consumer.arg, error);
}
