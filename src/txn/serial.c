// SPDX-License-Identifier: Apache-2.0
//
// See serial.h. Commits stand in a list in their order. One may go when every open transaction, and
// every one that may still begin, has a snapshot at or behind it; or when the list takes too much
// memory: then who would have needed it cannot commit. The list's mutex is held for moments only:
// the long comparisons of serial_prepare go on beside others.
#include "txn/serial.h"

#include "base/memory.h"
#include "os/thread.h"
#include "txn/key_ranges.h"

/* Of the commits that are kept. */
#define RECENT_BYTES_MAX ((size_t)32 << 20)
/* More commits than this are not compared while others wait for the list. */
#define REFRESH_MAX      1000
/* Ranges that serial_check_early looks up. */
#define EARLY_PROBES_MAX 1024
/* How many commits pass between two looks at what may go. */
#define PRUNE_EVERY      64

typedef struct RecentCommit {
    struct RecentCommit *next, *before;
    Timestamp commit_ts;
    KeyRanges *writes;
} RecentCommit;

struct SerialRing {
    Mutex mutex;
    Storage *storage;
    RecentCommit *oldest;
    RecentCommit *newest;
    size_t bytes;
    uint32_t commits_count;           /* since the last look */
    uint32_t walkers_count;           /* who reads the list without the mutex: nothing may go */
    Timestamp floor_ts;               /* newest commit that has gone */
    const _Atomic Timestamp *kept_ts; /* see serial_ring_keep; may be NULL */
    SerialReads *open;
    _Atomic Timestamp other_ts; /* newest commit that is not in the list: not SERIALIZABLE */
};

struct SerialReads {
    ReadObserver observer; /* first */
    SerialRing *ring;
    SerialReads *next, *before;
    Timestamp read_ts;
    Mutex mutex; /* of `reads`: parallel workers */
    KeyRanges *reads;
    _Atomic bool has_read[2]; /* by whether the relation is sharded */
    RecentCommit *own;        /* after serial_prepare; NULL again when it is in the list */
    Timestamp checked_ts;     /* commits up to here do not matter */
    bool is_promised;         /* guarded by the ring's mutex */
};

SerialRing *serial_ring_new(Storage *storage)
{
    SerialRing *ring = mem_alloc_zero(sizeof *ring);

    mutex_init(&ring->mutex);
    ring->storage = storage;
    return ring;
}

static void free_commit(RecentCommit *commit)
{
    if (commit)
        key_ranges_free(commit->writes);
    mem_free(commit);
}

static void drop_oldest_locked(SerialRing *ring)
{
    RecentCommit *commit = ring->oldest;

    ring->oldest = commit->next;
    if (ring->oldest)
        ring->oldest->before = NULL;
    else
        ring->newest = NULL;
    ring->bytes -= key_ranges_bytes(commit->writes);
    free_commit(commit);
}

void serial_ring_free(SerialRing *ring)
{
    if (ring == NULL)
        return;
    ASSERT(ring->open == NULL);
    while (ring->oldest)
        drop_oldest_locked(ring);
    mutex_free(&ring->mutex);
    mem_free(ring);
}

void serial_ring_keep(SerialRing *ring, const _Atomic Timestamp *ts)
{
    mutex_lock(&ring->mutex);
    ring->kept_ts = ts;
    mutex_unlock(&ring->mutex);
}

void serial_ring_raise_floor(SerialRing *ring, Timestamp ts)
{
    mutex_lock(&ring->mutex);
    ring->floor_ts = MAX(ring->floor_ts, ts);
    mutex_unlock(&ring->mutex);
}

/* A snapshot that is still to be taken is at or behind durable_ts. */
static void prune_locked(SerialRing *ring)
{
    Timestamp needed = storage_durable_ts(ring->storage);

    if (ring->walkers_count)
        return;
    ring->commits_count = 0;
    for (const SerialReads *reads = ring->open; reads; reads = reads->next)
        needed = reads->is_promised ? needed : MIN(needed, reads->read_ts);
    Timestamp kept_ts = ring->kept_ts ? *ring->kept_ts : TIMESTAMP_MAX;
    needed = MIN(needed, kept_ts);
    while (ring->oldest && (ring->oldest->commit_ts <= needed || ring->bytes > RECENT_BYTES_MAX)) {
        ring->floor_ts = MAX(ring->floor_ts, ring->oldest->commit_ts);
        drop_oldest_locked(ring);
    }
}

static void note_read(ReadObserver *observer, RelationId relation, const KeyRange *range,
                      const Str *key)
{
    SerialReads *reads = (SerialReads *)observer;

    if (relation < RELATION_ID_USER_MIN)
        return;
    atomic_store_explicit(&reads->has_read[relation_is_sharded(relation)], true,
                          memory_order_relaxed);
    mutex_lock(&reads->mutex);
    if (key)
        key_ranges_add_key(reads->reads, relation, *key);
    else
        key_ranges_add(reads->reads, relation, *range);
    mutex_unlock(&reads->mutex);
}

static SerialReads *reads_new(SerialRing *ring)
{
    SerialReads *reads = mem_alloc_zero(sizeof *reads);

    reads->observer.note = note_read;
    reads->ring = ring;
    reads->reads = key_ranges_new();
    mutex_init(&reads->mutex);
    return reads;
}

static void open_locked(SerialRing *ring, SerialReads *reads)
{
    reads->next = ring->open;
    if (ring->open)
        ring->open->before = reads;
    ring->open = reads;
}

SerialReads *serial_begin(SerialRing *ring, SnapshotRegistry *registry, SnapshotSlot *slot,
                          bool durable, Timestamp *read_ts)
{
    SerialReads *reads = reads_new(ring);

    /* Under the mutex: no commit that it will need goes between the two. */
    mutex_lock(&ring->mutex);
    reads->read_ts = snapshot_publish(registry, slot, ring->storage, durable);
    open_locked(ring, reads);
    mutex_unlock(&ring->mutex);
    reads->checked_ts = *read_ts = reads->read_ts;
    return reads;
}

SerialReads *serial_join(SerialRing *ring, Timestamp read_ts)
{
    SerialReads *reads = reads_new(ring);

    reads->read_ts = reads->checked_ts = read_ts;
    mutex_lock(&ring->mutex);
    open_locked(ring, reads);
    mutex_unlock(&ring->mutex);
    return reads;
}

void serial_end(SerialReads *reads)
{
    SerialRing *ring;

    if (reads == NULL)
        return;
    ring = reads->ring;
    mutex_lock(&ring->mutex);
    if (reads->before)
        reads->before->next = reads->next;
    else
        ring->open = reads->next;
    if (reads->next)
        reads->next->before = reads->before;
    if (ring->commits_count >= PRUNE_EVERY || ring->open == NULL)
        prune_locked(ring);
    mutex_unlock(&ring->mutex);
    free_commit(reads->own);

    key_ranges_free(reads->reads);
    mutex_free(&reads->mutex);
    mem_free(reads);
}

ReadObserver *serial_observer(SerialReads *reads)
{
    return reads ? &reads->observer : NULL;
}

static Status conflict(Ctx *ctx, const char *detail)
{
    error_raise(ctx, E_SERIALIZATION_FAILURE,
                "could not serialize access due to read/write dependencies among transactions");
    error_detail(ctx, "%s", detail);
    error_hint(ctx, "The transaction might succeed if retried.");
    return E_SERIALIZATION_FAILURE;
}

static Status read_was_overwritten(Ctx *ctx)
{
    return conflict(ctx,
                    "A transaction that committed meanwhile has written what this one had read.");
}

Status serial_check_early(Ctx *ctx, SerialReads *reads)
{
    uint32_t commits_left = EARLY_PROBES_MAX / (key_ranges_count(reads->reads) + 1);
    bool meets = false;

    mutex_lock(&reads->ring->mutex);
    for (const RecentCommit *at = reads->ring->newest;
         at && at->commit_ts > reads->read_ts && !meets && commits_left > 0;
         at = at->before, commits_left--)
        meets = key_ranges_meet_settled(reads->reads, at->writes);
    mutex_unlock(&reads->ring->mutex);
    return meets ? read_was_overwritten(ctx) : OK;
}

bool serial_has_read(SerialReads *reads, RelationId relation, Str key)
{
    mutex_lock(&reads->mutex);
    bool found = key_ranges_contain(reads->reads, relation, key);
    mutex_unlock(&reads->mutex);
    return found;
}

bool serial_has_read_any(const SerialReads *reads, bool sharded)
{
    return reads && atomic_load_explicit(&reads->has_read[sharded], memory_order_relaxed);
}

const KeyRanges *serial_ranges(const SerialReads *reads)
{
    return reads->reads;
}

/* TXN-4: the commits up to `newest` that have not been looked at, against what was read. */
static Status check(Ctx *ctx, SerialReads *reads, const RecentCommit *newest)
{
    for (const RecentCommit *at = newest; at && at->commit_ts > reads->checked_ts;
         at = at->before) {
        if (key_ranges_meet(reads->reads, at->writes))
            return read_was_overwritten(ctx);
    }
    if (newest)
        reads->checked_ts = MAX(reads->checked_ts, newest->commit_ts);
    return OK;
}

void serial_note_other(SerialRing *ring, Timestamp commit_ts)
{
    atomic_store(&ring->other_ts, commit_ts);
}

void serial_mark(SerialReads *reads)
{
    key_ranges_mark(reads->reads);
}

void serial_forget(SerialReads *reads)
{
    (void)key_ranges_rewind(reads->reads); /* else it has read a little more */
}

/* True if no commit since the snapshot has written what was read. REQUIRES: the reads are settled.
 */
static bool is_unchanged_locked(const SerialReads *reads)
{
    const RecentCommit *at = reads->ring->newest;

    for (uint32_t i = 0; at && at->commit_ts > reads->read_ts; i++, at = at->before) {
        if (i == REFRESH_MAX || key_ranges_meet(reads->reads, at->writes))
            return false;
    }
    return true;
}

/* TXN-7 */
bool serial_refresh(SerialReads *reads, SnapshotSlot *slot, Timestamp *read_ts)
{
    SerialRing *ring = reads->ring;

    if (!key_ranges_rewind(reads->reads))
        return false;
    key_ranges_settle(reads->reads);
    /* Who is in the snapshot is in the list, and in other_ts: both come before the installation. */
    mutex_lock(&ring->mutex);
    Timestamp now = storage_installed_ts(ring->storage);
    bool fresh = reads->read_ts >= ring->floor_ts &&
                 atomic_load(&ring->other_ts) <= reads->read_ts && is_unchanged_locked(reads);
    if (fresh) {
        ASSERT(now >= reads->read_ts); /* TXN-7 */
        snapshot_advance(slot, now);
        reads->read_ts = reads->checked_ts = *read_ts = now;
    }
    mutex_unlock(&ring->mutex);
    return fresh;
}

static void take_writes(SerialReads *reads, const WriteSet *writes)
{
    Scope *scope = scope_open(NULL, "serializable writes");
    WriteIter *iter = writeset_iter_new(scope, writes);
    KeyRanges *keys = key_ranges_new();
    WriteItem item;

    while (writeset_iter_next(iter, &item)) {
        if (item.relation >= RELATION_ID_USER_MIN)
            key_ranges_add_key(keys, item.relation, item.key);
    }

    key_ranges_settle(keys);
    reads->own = mem_alloc_zero(sizeof *reads->own);
    reads->own->writes = key_ranges_pack(keys);
    scope_close(scope);
}

Status serial_prepare(Ctx *ctx, SerialReads *reads, const WriteSet *writes)
{
    SerialRing *ring = reads->ring;
    const RecentCommit *newest;
    Status st;

    if (reads->own) /* promised */
        return OK;
    take_writes(reads, writes);
    key_ranges_settle(reads->reads);
    mutex_lock(&ring->mutex);
    newest = ring->newest;
    ring->walkers_count++;
    mutex_unlock(&ring->mutex);
    st = check(ctx, reads, newest);
    mutex_lock(&ring->mutex);
    ring->walkers_count--;
    mutex_unlock(&ring->mutex);
    return st;
}

/* Prepared transactions must find what they have read as it was. */
static Status check_promises_locked(Ctx *ctx, const SerialReads *reads)
{
    for (const SerialReads *at = reads->ring->open; at; at = at->next) {
        if (at->is_promised && at != reads && key_ranges_meet(at->reads, reads->own->writes))
            return conflict(ctx, "A prepared transaction has read what this one has written.");
    }
    return OK;
}

static Status check_locked(Ctx *ctx, SerialReads *reads)
{
    Status st = OK;

    if (reads->read_ts < reads->ring->floor_ts && serial_has_read_any(reads, false))
        return conflict(ctx, "Too much was written since this transaction began, or a shard has "
                             "changed its leader.");
    TRY(check(ctx, reads, reads->ring->newest));
    TRY(check_promises_locked(ctx, reads));
done:
    return st;
}

/* Of two prepared transactions either may be the first to commit. */
static Status check_undecided_locked(Ctx *ctx, const SerialReads *reads)
{
    for (const SerialReads *at = reads->ring->open; at; at = at->next) {
        if (at->is_promised && key_ranges_meet(at->own->writes, reads->reads))
            return conflict(ctx, "A prepared transaction has written what this one has read.");
    }
    return OK;
}

Status serial_promise(Ctx *ctx, SerialReads *reads)
{
    mutex_lock(&reads->ring->mutex);
    Status st = check_locked(ctx, reads);
    if (st == OK)
        st = check_undecided_locked(ctx, reads);
    reads->is_promised = st == OK;
    mutex_unlock(&reads->ring->mutex);
    return st;
}

void serial_write(const SerialReads *reads, StrBuf *to)
{
    key_ranges_write(reads->reads, to);
}

SerialReads *serial_restore(SerialRing *ring, Timestamp read_ts, Str *from)
{
    SerialReads *reads = serial_join(ring, read_ts);
    RelationId relation;

    if (!key_ranges_read(reads->reads, from)) {
        serial_end(reads);
        return NULL;
    }
    for (uint32_t i = 0; i < key_ranges_count(reads->reads); i++) {
        key_ranges_at(reads->reads, i, &relation);
        reads->has_read[relation_is_sharded(relation)] = true;
    }
    return reads;
}

Status serial_commit(Ctx *ctx, SerialReads *reads, Timestamp commit_ts)
{
    Status st = OK;
    SerialRing *ring = reads->ring;

    mutex_lock(&ring->mutex);
    if (!reads->is_promised)
        st = check_locked(ctx, reads);
    if (st == OK) {
        RecentCommit *own = reads->own;
        reads->own = NULL;
        reads->is_promised = false; /* what it has read may change after it */
        ASSERT(!ring->newest || ring->newest->commit_ts < commit_ts); /* TXN-4: in commit order */
        own->commit_ts = commit_ts;
        own->before = ring->newest;
        if (ring->newest)
            ring->newest->next = own;
        else
            ring->oldest = own;
        ring->newest = own;
        ring->bytes += key_ranges_bytes(own->writes);
        ring->commits_count++;
        if (ring->commits_count >= PRUNE_EVERY)
            prune_locked(ring);
    }
    mutex_unlock(&ring->mutex);
    return st;
}
