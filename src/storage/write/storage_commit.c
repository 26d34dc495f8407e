// SPDX-License-Identifier: Apache-2.0
//
// The commit: one short critical section takes commit_ts, the place in the log and the generation;
// the record is copied and the versions are installed outside it, side by side with other commits;
// publishing moves installed_ts over all that are done, in order. Large transactions put their
// writes into the log in pieces before the section. Commits are slowed when flushing falls behind.
#include "storage/storage_core.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/steady_clock.h"
#include "storage/journal/journal.h"
#include "storage/sharded/shard_storage.h"
#include "storage/write/commit_order.h"
#include "storage/write/load.h"
#include "storage/write/pressure.h"
#include "storage/write/writeset_int.h"

#define CANCEL_POLL_NS       INT64_C(50000000)
#define OWN_GENERATION_BYTES ((size_t)8 << 20)

enum { DELAY_MAX_US = 4000, DELAY_UNIT_BYTES = 16384 };

/* --- back-pressure --------------------------------------------------------------------------- */

/* Waits while nothing more may be taken in. REQUIRES nothing. */
static Status await_flush(Ctx *ctx, Storage *storage)
{
    Status st = OK;

    mutex_lock(&storage->structure_mutex);
    while (atomic_load(&storage->unflushed_bytes) >= storage->unflushed_bytes_max) {
        if (storage->flush_status != OK)
            FAIL(ctx, storage->flush_status, "commits wait for a flush that fails: %s",
                 storage->flush_message);
        if (storage->stopping)
            FAIL(ctx, E_ADMIN_SHUTDOWN, "the database is being closed");
        condition_wait(&storage->changed, &storage->structure_mutex);
    }
done:
    mutex_unlock(&storage->structure_mutex);
    return st;
}

/* From half of what is allowed on, commits are delayed in proportion to their size and to how
   little is left: a slope, not a wall. */
static Status throttle(Ctx *ctx, Storage *storage, size_t bytes)
{
    size_t max = storage->unflushed_bytes_max;
    size_t waiting = atomic_load_explicit(&storage->unflushed_bytes, memory_order_relaxed);
    uint32_t debt = atomic_load_explicit(&storage->debt_permille, memory_order_relaxed);

    if (LIKELY(waiting < max / 2 && debt < 500))
        return OK;
    if (waiting >= max)
        return await_flush(ctx, storage);
    double fullness = MAX((double)waiting / (double)max, (double)debt / 1000) * 2 - 1;
    double units = 1 + (double)bytes / DELAY_UNIT_BYTES;
    int64_t delay_us = (int64_t)(fullness * fullness * 100 * units);
    int64_t deadline = clock_mono_ns() + MIN(delay_us, (int64_t)DELAY_MAX_US) * 1000;
    mutex_lock(&storage->structure_mutex);
    while (!storage->stopping &&
           condition_wait_until(&storage->changed, &storage->structure_mutex, deadline)) {
    }
    mutex_unlock(&storage->structure_mutex);
    return OK;
}

Status storage_yield_to_flush(Ctx *ctx, const StorageView *view)
{
    Status st = OK;
    Storage *storage = view->storage;

    mutex_lock(&storage->structure_mutex);
    while (st == OK && storage->flush_status == OK && !storage->stopping &&
           atomic_load(&storage->unflushed_bytes) > storage->unflushed_bytes_max / 4) {
        condition_wait_until(&storage->changed, &storage->structure_mutex,
                             clock_mono_ns() + CANCEL_POLL_NS);
        st = ctx_check_cancel(ctx);
    }
    mutex_unlock(&storage->structure_mutex);
    return st;
}

typedef struct CommitHook {
    StorageCommitHook fn;
    void *arg;
} CommitHook;

/* A commit on its way through the critical section. */
typedef struct Commit {
    uint64_t payload_bytes; /* of its record; pieces apart */
    size_t set_bytes, set_weight;
    Timestamp ts;             /* preset when a replica applies */
    uint64_t positions_count; /* that a change stream needs before it */
    uint64_t txn_id;
    Shipment shipment;
    bool skipped; /* its hook refused it, after it had taken a timestamp */
    WalPlace place;
    Scope *scope;
    WriteEncoder *encoder;       /* of what is not in the log yet */
    OpenBatch batch;             /* of its pieces */
    DeltaGeneration *generation; /* a reference */
} Commit;

struct StagedCommit {
    Storage *storage;
    WriteSet *set;
    Commit commit;
};

/* --- generations --------------------------------------------------------------------------- */

/* The log is needed from here on, if what was committed so far is flushed up to `position`; `own`
   is the batch of the last commit in it, NULL: not open any more. */
static LogPosition replay_from_locked(const Storage *storage, LogPosition position,
                                      const OpenBatch *own)
{
    for (const OpenBatch *batch = storage->batches; batch; batch = batch->next)
        position = batch == own ? position : MIN(position, batch->position);
    return position;
}

/* Puts `top` in the place of layers[0] and makes that the view. Readers must find a generation
   before a commit can be in it (STORAGE-3). False: no room, nothing happened. */
static bool replace_top_locked(Storage *storage, const Layer *top, uint32_t count)
{
    ViewState *dead = NULL;
    Layer *layers = storage->layers;
    bool replaced = false;

    mutex_lock(&storage->structure_mutex);
    Layer before = layers[0];
    if (storage->layers_count - 1 + count > LAYERS_MAX)
        goto done;
    memmove(layers + count, layers + 1, (storage->layers_count - 1) * sizeof *layers);
    memcpy(layers, top, count * sizeof *layers);
    storage->layers_count += count - 1;
    replaced = storage_publish_locked(storage, &dead);
    if (!replaced) {
        storage->layers_count -= count - 1;
        memmove(layers + 1, layers + count, (storage->layers_count - 1) * sizeof *layers);
        layers[0] = before;
        goto done;
    }
    storage->writing = storage->writing && storage->active == layers[0].generation;
    storage->active = layers[0].generation;
    for (uint32_t i = 0; i < count; i++)
        atomic_fetch_add(&storage->unflushed_bytes, top[i].frozen_bytes);
    storage->nudged = true; /* a flusher that is not waiting yet misses the broadcast */
    condition_broadcast(&storage->changed);
done:
    mutex_unlock(&storage->structure_mutex);
    storage_view_free(dead);
    return replaced;
}

static Layer frozen_layer_locked(const Storage *storage, LogPosition end)
{
    return (Layer){.generation = storage->active,
                   .last_ts = storage->last_ts,
                   .replay_from = replay_from_locked(storage, end, NULL),
                   .frozen_bytes = storage_weight(generation_bytes(storage->active),
                                                  generation_heap_bytes(storage->active)),
                   .frozen = true};
}

void storage_freeze_locked(Storage *storage)
{
    Layer top[2] = {{.generation = NULL}, frozen_layer_locked(storage, wal_end(storage->wal))};

    if (!storage->active_used)
        return;
    top[0].generation = generation_new();
    if (replace_top_locked(storage, top, ARRAY_COUNT(top)))
        storage->active_used = false;
    else
        generation_unref(top[0].generation);
}

/* A large commit gets a generation of its own, below a new active one: installing it there takes
   the write set's trees over as they are, so the commits behind it hardly wait. NULL: it goes into
   the active one. */
static DeltaGeneration *add_own_locked(Storage *storage, const Commit *commit)
{
    Layer top[3] = {0};
    uint32_t count = 0;
    Layer own = {.generation = generation_new(),
                 .last_ts = commit->ts,
                 .replay_from = replay_from_locked(storage, wal_end(storage->wal), &commit->batch),
                 .frozen_bytes = commit->set_weight,
                 .frozen = true};

    if (storage->active_used) {
        top[count++].generation = generation_new();
        top[count++] = own;
        top[count++] = frozen_layer_locked(storage, commit->place.position);
    } else {
        top[count++].generation = storage->active;
        top[count++] = own;
    }
    if (replace_top_locked(storage, top, count)) {
        storage->active_used = false;
        return generation_ref(own.generation);
    }
    if (storage->active_used)
        generation_unref(top[0].generation);
    generation_unref(own.generation);
    return NULL;
}

/* --- the record ---------------------------------------------------------------------------- */

static void write_record(Wal *wal, const WalPlace *place, const WalRecord *record,
                         WriteEncoder *encoder)
{
    WalWriter writer;
    size_t room;
    char *span;

    wal_write_begin(wal, place, record, &writer);
    while ((span = wal_write_span(&writer, &room)) != NULL && room > 0) {
        size_t count = writeset_encode(encoder, span, room);

        ASSERT(count > 0);
        wal_write_advance(&writer, count);
    }
    wal_write_end(&writer);
}

static void open_batch(Storage *storage, OpenBatch *batch, LogPosition position)
{
    batch->position = position;
    batch->next = storage->batches;
    storage->batches = batch;
}

static void close_batch_locked(Storage *storage, OpenBatch *batch)
{
    OpenBatch **at = &storage->batches;

    if (batch->position == 0)
        return;
    while (*at != batch)
        at = &(*at)->next;
    *at = batch->next;
}

/* All but the last piece of a large transaction's writes; *rest is what is left for its commit. */
static Status write_pieces(Ctx *ctx, Storage *storage, WriteEncoder *encoder, uint64_t txn_id,
                           OpenBatch *batch, uint64_t *rest)
{
    Status st = OK;
    Wal *wal = storage->wal;
    size_t piece = wal_payload_max(wal);
    WalPlace place;

    while (*rest > piece) {
        WalRecord record = {.kind = WAL_DATA, .txn_id = txn_id, .batch = batch->position};

        if (batch->position == 0) {
            /* A freeze must see the batch: its log is needed until the commit is flushed. */
            mutex_lock(&storage->commit_mutex);
            st = wal_reserve(ctx, wal, piece, 0, &place);
            if (st == OK)
                open_batch(storage, batch, place.position);
            mutex_unlock(&storage->commit_mutex);
            TRY(st);
            record.batch = place.position;
        } else {
            TRY(wal_reserve(ctx, wal, piece, 0, &place));
        }
        write_record(wal, &place, &record, encoder);
        wal_publish(wal, &place);
        *rest -= piece;
    }
done:
    return st;
}

/* --- the commit ---------------------------------------------------------------------------- */

/* At least `room` timestamps are left out before it. */
static Timestamp next_ts_locked(const Storage *storage, uint64_t room)
{
    Timestamp now = (Timestamp)clock_steady_us() << TIMESTAMP_COUNTER_BITS;

    Timestamp floor_ts = MAX(storage->last_ts, storage->clock_ts);
    Timestamp ts = MAX(now, floor_ts + 1 + room);
    CommitClock stamp = storage->commit_clock;

    return timestamp_unreserved(stamp ? stamp(storage->commit_clock_arg, ts) : ts);
}

Timestamp storage_previous_commit_locked(const Storage *storage)
{
    return storage->last_ts;
}

/* It looks now and then at what is being written, but not while nothing is. */
static void wake_flusher(Storage *storage)
{
    mutex_lock(&storage->structure_mutex);
    storage->writing = storage->nudged = true;
    condition_broadcast(&storage->changed);
    mutex_unlock(&storage->structure_mutex);
}

/* REQUIRES(commit_mutex). After an error nothing has happened. */
static Status enter_locked(Ctx *ctx, Storage *storage, StorageCommitHook hook, void *hook_arg,
                           Commit *out)
{
    Status st = OK;

    if (out->ts == 0)
        out->ts = next_ts_locked(storage, out->positions_count);
    TRY(wal_reserve(ctx, storage->wal, out->payload_bytes, out->ts, &out->place));
    out->generation = NULL;
    st = hook ? hook(ctx, hook_arg, out->ts) : OK;
    if (st != OK) {
        storage->last_ts = out->ts;
        wal_skip(storage->wal, &out->place);
        out->skipped = true;
        goto done;
    }
    if (out->shipment.outbox)
        shipment_commit_locked(&out->shipment, out->ts);
    if (out->set_bytes >= MIN(OWN_GENERATION_BYTES, storage->generation_bytes_max))
        out->generation = add_own_locked(storage, out);
    storage->last_ts = out->ts;
    if (!out->generation) {
        out->generation = generation_ref(storage->active);
        if (!storage->active_used)
            wake_flusher(storage);
        storage->active_used = true;
    }
    if (generation_bytes(storage->active) >= storage->generation_bytes_max)
        storage_freeze_locked(storage);
done:
    return st;
}

/* The commit's turn in the critical section. */
static Status enter(Ctx *ctx, Storage *storage, const WriteSet *set, const CommitHook *hook,
                    Commit *out)
{
    Status st = OK;
    OpenBatch *batch = &out->batch;
    bool loads = set->loads != NULL;

    if (loads)
        mutex_lock(&storage->manifest_mutex);
    if (loads && !storage_has_spare_view(storage)) {
        mutex_unlock(&storage->manifest_mutex);
        FAIL(ctx, E_OUT_OF_MEMORY, "too many snapshots are open");
    }
    mutex_lock(&storage->commit_mutex);
    st = enter_locked(ctx, storage, hook->fn, hook->arg, out);
    if (st == OK && loads)
        storage_publish_loads_locked(storage, set, out->ts);
    close_batch_locked(storage, batch);
    batch->position = st == OK ? batch->position : 0;
    mutex_unlock(&storage->commit_mutex);
    if (loads)
        mutex_unlock(&storage->manifest_mutex);
done:
    return st;
}

/* The slow part, which needs no timestamp. Always follow it by end_commit. */
static Status begin_commit(Ctx *ctx, Storage *storage, WriteSet *set, Commit *commit)
{
    Status st = OK;

    commit->scope = scope_open(NULL, "commit");
    TRY(storage_note_loads(ctx, set));
    commit->payload_bytes = writeset_encoded_bytes(set);
    commit->set_bytes = writeset_bytes(set);
    /* A commit record stands for the journal entries that its transaction has in sets. */
    if (writeset_has_relation(set, RELATION_JOURNAL) ||
        writeset_has_relation(set, RELATION_SHARD_OUTCOMES))
        commit->positions_count = writeset_mark(set) + JOURNAL_SPARE_POSITIONS;
    commit->set_weight = storage_weight(commit->set_bytes, writeset_heap_bytes(set));
    TRY(throttle(ctx, storage, commit->payload_bytes));
    if (commit->shipment.outbox)
        TRY(shipment_begin(ctx, commit->scope, &commit->shipment, set));
    if (storage->dir) {
        commit->encoder = writeset_encoder_new(commit->scope, set);
        TRY(write_pieces(ctx, storage, commit->encoder, commit->txn_id, &commit->batch,
                         &commit->payload_bytes));
    } else {
        commit->payload_bytes = 0;
    }
done:
    return st;
}

static Status install_commit(Ctx *ctx, Storage *storage, WriteSet *set, const CommitHook *hook,
                             Commit *commit)
{
    Status st = OK;

    TRY(enter(ctx, storage, set, hook, commit));
    WalRecord record = {.kind = WAL_COMMIT,
                        .txn_id = commit->txn_id,
                        .commit_ts = commit->ts,
                        .batch = commit->batch.position};
    commit->batch.position = 0; /* it is closed */
    write_record(storage->wal, &commit->place, &record, commit->encoder);
    change_times_note(&storage->change_times, set, commit->ts);
    storage_commit_drops(storage, set, commit->ts);
    generation_install(commit->generation, set, commit->ts);
    generation_unref(commit->generation);
    wal_publish(storage->wal, &commit->place);
    wal_await_installed(storage->wal, commit->ts);
    atomic_fetch_add_explicit(&storage->commits_count, 1, memory_order_relaxed);
done:
    return st;
}

static void end_commit(Storage *storage, Commit *commit, const Error *error)
{
    if (commit->shipment.outbox)
        shipment_end(&commit->shipment, error);
    if (commit->batch.position) {
        mutex_lock(&storage->commit_mutex);
        close_batch_locked(storage, &commit->batch);
        mutex_unlock(&storage->commit_mutex);
    }
    scope_close(commit->scope);
}

static Status run_commit(Ctx *ctx, Storage *storage, WriteSet *set, const CommitHook *hook,
                         Commit *commit)
{
    Status st = begin_commit(ctx, storage, set, commit);

    if (st == OK)
        st = install_commit(ctx, storage, set, hook, commit);
    end_commit(storage, commit, &ctx->error);
    return st;
}

/* Readers wait for the timestamp of a skipped commit to become durable, but only real commits are
 * replicated. An empty one takes the confirmed timestamp past it. */
static void commit_nothing(Storage *storage)
{
    WriteSet *set = writeset_new();
    Timestamp ts;
    Ctx ctx;

    ctx_init(&ctx);
    if (storage_commit(&ctx, storage, set, 0, NULL, NULL, &ts) != OK)
        error_clear(&ctx); /* the outbox is closing, which ends those waits */
    writeset_free(set);
}

Status storage_commit(Ctx *ctx, Storage *storage, WriteSet *set, uint64_t txn_id,
                      StorageCommitHook hook, void *hook_arg, Timestamp *commit_ts)
{
    if (storage_is_replica(storage))
        return error_raise(ctx, E_READ_ONLY_TRANSACTION, "cannot write on a read-only replica");
    Commit commit = {.txn_id = txn_id,
                     .shipment.outbox = atomic_load(&storage->replication.outbox)};
    Status st = run_commit(ctx, storage, set, &(CommitHook){hook, hook_arg}, &commit);

    if (st == OK)
        *commit_ts = commit.ts;
    if (commit.skipped && commit.shipment.outbox)
        commit_nothing(storage);
    return st;
}

Status storage_apply(Ctx *ctx, Storage *storage, WriteSet *set, Timestamp commit_ts,
                     StorageCommitHook hook, void *hook_arg)
{
    Commit commit = {.ts = commit_ts};

    ASSERT(storage_is_replica(storage) && commit_ts > storage_installed_ts(storage));
    Status st = run_commit(ctx, storage, set, &(CommitHook){hook, hook_arg}, &commit);
    ASSERT(!commit.skipped);
    return st;
}

Status storage_commit_at(Ctx *ctx, Storage *storage, WriteSet *set, Timestamp ts, bool is_lazy)
{
    Commit commit = {.ts = ts,
                     .shipment.is_lazy = is_lazy,
                     .shipment.outbox = atomic_load(&storage->replication.outbox)};

    ASSERT(!storage_is_replica(storage) && ts > storage_installed_ts(storage));
    return run_commit(ctx, storage, set, &(CommitHook){0}, &commit);
}

Status storage_stage(Ctx *ctx, Storage *storage, WriteSet *set, StagedCommit **out)
{
    StagedCommit *staged = mem_alloc(sizeof *staged);

    *staged =
        (StagedCommit){.storage = storage,
                       .set = set,
                       .commit.shipment = {.outbox = atomic_load(&storage->replication.outbox),
                                           .is_cancellable = true}};
    Status st = begin_commit(ctx, storage, set, &staged->commit);
    *out = st == OK ? staged : NULL;
    if (st != OK) {
        end_commit(storage, &staged->commit, &ctx->error);
        mem_free(staged);
    }
    return st;
}

Status storage_commit_staged(Ctx *ctx, StagedCommit *staged, Timestamp ts)
{
    Storage *storage = staged->storage;

    ASSERT(!storage_is_replica(storage) && ts > storage_installed_ts(storage));
    staged->commit.ts = ts;
    Status st = install_commit(ctx, storage, staged->set, &(CommitHook){0}, &staged->commit);
    end_commit(storage, &staged->commit, &ctx->error);
    mem_free(staged);
    return st;
}

void storage_unstage(StagedCommit *staged)
{
    end_commit(staged->storage, &staged->commit, &(Error){0});
    mem_free(staged);
}

Timestamp storage_set_commit_clock(Storage *storage, CommitClock clock, void *arg)
{
    mutex_lock(&storage->commit_mutex);
    storage->commit_clock_arg = arg;
    storage->commit_clock = clock;
    Timestamp ts = MAX(storage->last_ts, storage->clock_ts);
    mutex_unlock(&storage->commit_mutex);
    return ts;
}

Timestamp storage_raise_clock(Storage *storage, Timestamp ts)
{
    CommitClock asked = storage->commit_clock;

    if (asked) /* outside the mutex, so that commits go on while it waits */
        asked(storage->commit_clock_arg, ts);
    mutex_lock(&storage->commit_mutex);
    if (storage->commit_clock && !asked)
        storage->commit_clock(storage->commit_clock_arg, ts);
    Timestamp last_ts = storage->last_ts;
    storage->clock_ts = MAX(storage->clock_ts, ts);
    mutex_unlock(&storage->commit_mutex);
    wal_await_installed(storage->wal, last_ts);
    return last_ts;
}
