// SPDX-License-Identifier: Apache-2.0
//
// Slots come in chunks that are never freed before the registry is, so a collector can walk them
// while others are taken. See snapshot.h.
#include "txn/snapshot.h"

#include "base/memory.h"
#include "os/thread.h"
#include "storage/write/recycle.h"

#define CHUNK_SLOTS 64
#define CACHE_LINE  64
#define RECENT_ENDS 32768

struct SnapshotSlot {
    alignas(CACHE_LINE) _Atomic Timestamp read_ts; /* TIMESTAMP_MAX: reads nothing */
    SnapshotSlot *next_free;                       /* guarded by the registry's mutex */
    _Atomic uint64_t listed_id;                    /* 0: free, or not listed */
    _Atomic Timestamp commit_ts;                   /* TIMESTAMP_MAX until it commits */
    WriteSet *spare;                               /* empty, for the next owner; may be NULL */
};

/* Transactions end in another order than they commit. */
typedef struct RecentEnd {
    uint64_t id;
    Timestamp commit_ts; /* 0: it has left no writes */
    Timestamp newest_ts; /* of this one and all that ended before it */
    WriterStatus status;
} RecentEnd;

typedef struct SlotChunk {
    struct SlotChunk *next;
    SnapshotSlot slots[CHUNK_SLOTS];
} SlotChunk;

struct SnapshotRegistry {
    Mutex mutex;
    SnapshotSlot *free_slots;
    uint32_t taken_count;
    _Atomic(SlotChunk *) chunks;
    _Atomic Timestamp gc_ts;
    /* The mutex guards the rest. */
    uint64_t first_id, next_id;
    RecentEnd *recent; /* a ring; NULL until the first entry */
    uint64_t ended_count;
    Timestamp newest_ts, forgotten_ts; /* of the commits that have entered and left the ring */
};

SnapshotRegistry *snapshot_registry_new(void)
{
    SnapshotRegistry *registry = mem_alloc_zero(sizeof *registry);
    mutex_init(&registry->mutex);
    return registry;
}

void snapshot_registry_free(SnapshotRegistry *registry)
{
    if (registry == NULL)
        return;
    ASSERT(registry->taken_count == 0);
    for (SlotChunk *chunk = atomic_load(&registry->chunks), *next; chunk; chunk = next) {
        next = chunk->next;
        for (uint32_t i = 0; i < CHUNK_SLOTS; i++)
            writeset_free(chunk->slots[i].spare);
        mem_free(chunk);
    }
    mutex_free(&registry->mutex);
    mem_free(registry->recent);
    mem_free(registry);
}

static void add_chunk_locked(SnapshotRegistry *registry)
{
    SlotChunk *chunk = mem_try_alloc_aligned(CACHE_LINE, sizeof *chunk);

    ASSERT(chunk != NULL && "out of memory");
    for (uint32_t i = 0; i < CHUNK_SLOTS; i++) {
        atomic_init(&chunk->slots[i].read_ts, TIMESTAMP_MAX);
        atomic_init(&chunk->slots[i].listed_id, 0);
        atomic_init(&chunk->slots[i].commit_ts, TIMESTAMP_MAX);
        chunk->slots[i].spare = NULL;
        chunk->slots[i].next_free = registry->free_slots;
        registry->free_slots = &chunk->slots[i];
    }
    chunk->next = atomic_load(&registry->chunks);
    atomic_store(&registry->chunks, chunk);
}

SnapshotSlot *snapshot_slot_take(SnapshotRegistry *registry, bool is_listed, uint64_t *id)
{
    mutex_lock(&registry->mutex);
    if (registry->free_slots == NULL)
        add_chunk_locked(registry);
    SnapshotSlot *slot = registry->free_slots;
    registry->free_slots = slot->next_free;
    registry->taken_count++;
    *id = registry->next_id++;
    snapshot_list_as(slot, is_listed ? *id : 0); /* TXN-11 */
    mutex_unlock(&registry->mutex);
    return slot;
}

WriteSet *snapshot_slot_take_writes(SnapshotSlot *slot)
{
    WriteSet *set = slot->spare;

    slot->spare = NULL;
    return set ? set : writeset_new();
}

void snapshot_slot_give_writes(SnapshotSlot *slot, WriteSet *set)
{
    if (set && !slot->spare && writeset_recycle(set))
        slot->spare = set;
    else
        writeset_free(set);
}

static void remember_end_locked(SnapshotRegistry *registry, uint64_t id, Timestamp commit_ts,
                                WriterStatus end)
{
    if (registry->recent == NULL)
        registry->recent = mem_alloc(RECENT_ENDS * sizeof *registry->recent);
    RecentEnd *entry = &registry->recent[registry->ended_count % RECENT_ENDS];

    if (registry->ended_count++ >= RECENT_ENDS)
        registry->forgotten_ts = MAX(registry->forgotten_ts, entry->newest_ts);
    registry->newest_ts = MAX(registry->newest_ts, commit_ts);
    *entry = (RecentEnd){id, commit_ts, registry->newest_ts, end};
}

void snapshot_slot_give(SnapshotRegistry *registry, SnapshotSlot *slot, WriterStatus end)
{
    uint64_t id = atomic_load(&slot->listed_id);
    Timestamp commit_ts = atomic_load(&slot->commit_ts);

    snapshot_withdraw(slot);
    mutex_lock(&registry->mutex);
    if (id && (commit_ts != TIMESTAMP_MAX || end != WRITER_UNKNOWN))
        remember_end_locked(registry, id, commit_ts == TIMESTAMP_MAX ? 0 : commit_ts, end);
    snapshot_list_as(slot, 0);
    snapshot_note_commit(slot, TIMESTAMP_MAX);
    slot->next_free = registry->free_slots;
    registry->free_slots = slot;
    registry->taken_count--;
    mutex_unlock(&registry->mutex);
}

void snapshot_start_ids(SnapshotRegistry *registry, uint64_t first_id, Timestamp installed_ts)
{
    mutex_lock(&registry->mutex);
    registry->next_id = MAX(registry->next_id, first_id);
    registry->first_id = registry->next_id;
    registry->forgotten_ts = MAX(registry->forgotten_ts, installed_ts);
    mutex_unlock(&registry->mutex);
}

bool snapshot_has_drawn(SnapshotRegistry *registry, uint64_t id)
{
    mutex_lock(&registry->mutex);
    bool is_drawn = id >= registry->first_id && id < registry->next_id;
    mutex_unlock(&registry->mutex);
    return is_drawn;
}

void snapshot_list_as(SnapshotSlot *slot, uint64_t id)
{
    atomic_store_explicit(&slot->listed_id, id, memory_order_release);
}

void snapshot_note_commit(SnapshotSlot *slot, Timestamp commit_ts)
{
    atomic_store_explicit(&slot->commit_ts, commit_ts, memory_order_release);
}

bool snapshot_list_unseen(SnapshotRegistry *registry, Scope *scope, Timestamp read_ts,
                          UnseenWriters *out)
{
    mutex_lock(&registry->mutex);
    bool is_known = registry->forgotten_ts <= read_ts;
    uint64_t kept = is_known ? MIN(registry->ended_count, RECENT_ENDS) : 0;

    *out = (UnseenWriters){.next_id = registry->next_id};
    for (SlotChunk *chunk = atomic_load(&registry->chunks); chunk; chunk = chunk->next) {
        for (uint32_t i = 0; i < CHUNK_SLOTS; i++) {
            uint64_t id = atomic_load(&chunk->slots[i].listed_id);
            if (id && atomic_load(&chunk->slots[i].commit_ts) > read_ts)
                array_push(scope, &out->ids, id);
        }
    }
    for (uint64_t back = 1; back <= kept; back++) {
        const RecentEnd *entry = &registry->recent[(registry->ended_count - back) % RECENT_ENDS];
        if (entry->newest_ts <= read_ts)
            break;
        if (entry->commit_ts > read_ts)
            array_push(scope, &out->ids, entry->id);
    }
    mutex_unlock(&registry->mutex);
    return is_known;
}

static WriterStatus find_status_locked(SnapshotRegistry *registry, uint64_t id,
                                       Timestamp durable_ts)
{
    if (id >= registry->next_id)
        return WRITER_IN_FUTURE;
    for (SlotChunk *chunk = atomic_load(&registry->chunks); chunk; chunk = chunk->next) {
        for (uint32_t i = 0; i < CHUNK_SLOTS; i++) {
            if (atomic_load(&chunk->slots[i].listed_id) == id)
                return WRITER_IN_PROGRESS;
        }
    }
    for (uint64_t back = 1; back <= MIN(registry->ended_count, RECENT_ENDS); back++) {
        const RecentEnd *entry = &registry->recent[(registry->ended_count - back) % RECENT_ENDS];
        if (entry->id == id)
            return entry->commit_ts > durable_ts ? WRITER_IN_PROGRESS : entry->status;
    }
    return WRITER_UNKNOWN;
}

WriterStatus snapshot_writer_status(SnapshotRegistry *registry, uint64_t id, Timestamp durable_ts)
{
    ASSERT(id != 0);
    mutex_lock(&registry->mutex);
    WriterStatus status = find_status_locked(registry, id, durable_ts);
    mutex_unlock(&registry->mutex);
    return status;
}

Timestamp snapshot_publish(SnapshotRegistry *registry, SnapshotSlot *slot, const Storage *storage,
                           bool durable)
{
    for (;;) { /* TXN-2 */
        Timestamp ts = durable ? storage_durable_ts(storage) : storage_installed_ts(storage);
        atomic_store(&slot->read_ts, ts);
        if (LIKELY(atomic_load(&registry->gc_ts) <= ts))
            return ts;
    }
}

bool snapshot_publish_past(SnapshotSlot *slot, Storage *storage, Timestamp ts)
{
    atomic_store(&slot->read_ts, ts);
    if (storage_keeps(storage, ts))
        return true;
    snapshot_withdraw(slot);
    return false;
}

bool snapshot_lower(SnapshotSlot *slot, Storage *storage, Timestamp ts)
{
    Timestamp before = atomic_exchange(&slot->read_ts, ts);
    bool is_kept = storage_keeps(storage, ts);

    if (!is_kept)
        atomic_store(&slot->read_ts, before);
    return is_kept;
}

void snapshot_advance(SnapshotSlot *slot, Timestamp ts)
{
    ASSERT(atomic_load(&slot->read_ts) <= ts);
    atomic_store(&slot->read_ts, ts);
}

bool snapshot_protects(const SnapshotSlot *slot, Timestamp ts)
{
    return atomic_load_explicit(&slot->read_ts, memory_order_relaxed) <= ts;
}

void snapshot_withdraw(SnapshotSlot *slot)
{
    /* Who still sees the old one keeps more than he must. */
    atomic_store_explicit(&slot->read_ts, TIMESTAMP_MAX, memory_order_release);
}

Timestamp snapshot_horizon(SnapshotRegistry *registry, Timestamp durable_ts)
{
    Timestamp oldest = atomic_load(&registry->gc_ts);

    while (oldest < durable_ts &&
           !atomic_compare_exchange_weak(&registry->gc_ts, &oldest, durable_ts)) {
    }
    oldest = atomic_load(&registry->gc_ts);
    for (SlotChunk *chunk = atomic_load(&registry->chunks); chunk; chunk = chunk->next) {
        for (uint32_t i = 0; i < CHUNK_SLOTS; i++) {
            Timestamp ts = atomic_load(&chunk->slots[i].read_ts);
            oldest = MIN(oldest, ts);
        }
    }
    return oldest;
}
