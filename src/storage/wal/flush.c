// SPDX-License-Identifier: Apache-2.0
//
// Group commit. One thread at a time leads: it writes everything that is published, syncs once, and
// wakes those whose commits are durable now, in order. Whoever waits and finds no leader leads; a
// leader that ends hands over to the first thread that still waits, else to the flusher, which
// serves those who left a callback and those who do not wait at all. A write or sync that failed is
// never tried again: the log is dead.
#include "storage/wal/wal_int.h"

#include "base/memory.h"
#include "os/clock.h"

/* A thread that sleeps in wal_wait_durable. */
typedef struct BlockedWaiter {
    DurableWaiter waiter; /* first */
    Event event;
    Status status;
    bool lead; /* woken to lead the next flush */
} BlockedWaiter;

enum { GATHER_SHARE = 4, GATHER_SKIPS_MAX = 64 };
#define GATHER_NS_MAX 200000

/* Flushes begin this many of their own lengths apart while others are about to come, and no longer
   apart than that: where the disk is slow, groups come about by themselves. */
enum { PACE_FLUSHES = 8 };
#define PACE_NS_MAX 700000

/* --- writing ------------------------------------------------------------------------------- */

/* [from, to) of the ring into the current file. */
static Status write_range(Ctx *ctx, Wal *wal, uint64_t from, uint64_t to)
{
    Status st = OK;

    while (from < to) {
        size_t offset = from & (wal->buffer_bytes - 1);
        size_t count = MIN((size_t)(to - from), wal->buffer_bytes - offset);

        TRY(block_writer_put(ctx, wal->writer, wal->buffer + offset, count));
        from += count;
    }
done:
    return st;
}

static Status sync_file(Ctx *ctx, Wal *wal)
{
    atomic_fetch_add_explicit(&wal->syncs, 1, memory_order_relaxed);
    return file_sync_data(ctx, wal->file);
}

/* The next place at which the ring goes on in another segment, if it lies before `end`. */
static bool next_turn(Wal *wal, uint64_t end, WalTurn *out)
{
    bool found = false;

    mutex_lock(&wal->reserve_mutex);
    if (wal->turns_count > 0 && wal->turns[wal->turns_first].at < end) {
        *out = wal->turns[wal->turns_first];
        wal->turns_first = (wal->turns_first + 1) % WAL_TURNS_MAX;
        wal->turns_count--;
        found = true;
    }
    mutex_unlock(&wal->reserve_mutex);
    return found;
}

/* The old segment is durable to its last byte before the new one's header exists (WAL-2): a valid
   header proves where the log before it ended. */
static Status change_segment(Ctx *ctx, Wal *wal, uint64_t written, WalTurn *turn)
{
    Status st = OK;
    File *file = NULL;
    uint64_t bytes = turn->spare.bytes;

    TRY(write_range(ctx, wal, written, turn->at));
    TRY(sync_file(ctx, wal));
    TRY(wal_segment_begin(ctx, wal, turn, log_position(wal->file_number, turn->at - wal->file_base),
                          &file));
    wal_segment_add(wal, turn->number, bytes);
    file_close(wal->file);
    wal->file = file;
    wal->file_number = turn->number;
    wal->file_base = turn->at - sizeof(SegmentHeader);
done:
    file_close(turn->spare.file);
    mem_free(turn->spare.path);
    return st;
}

static Status write_through(Ctx *ctx, Wal *wal, uint64_t end)
{
    Status st = OK;
    uint64_t written = atomic_load(&wal->flushed_at);
    WalTurn turn;

    while (next_turn(wal, end, &turn)) {
        TRY(change_segment(ctx, wal, written, &turn));
        written = turn.at;
    }
    TRY(write_range(ctx, wal, written, end));
    TRY(sync_file(ctx, wal));
done:
    return st;
}

static void fail(Wal *wal, const Ctx *ctx)
{
    wal->failure = mem_strdup(ctx->error.message);
    atomic_store(&wal->failed, true);
}

/* The first sequence that is unpublished or above the limit. */
static uint64_t writable_head(const Wal *wal)
{
    uint64_t head = atomic_load(&wal->head);
    Timestamp limit_ts = atomic_load(&wal->gate.limit_ts);

    while (head > atomic_load(&wal->flushed_sequence) &&
           atomic_load(&wal->slots[(head - 1) % WAL_SLOTS].commit_ts) > limit_ts)
        head--;
    return head;
}

void wal_flush_once(Wal *wal)
{
    uint64_t head = writable_head(wal);
    const WalSlot *slot = &wal->slots[(head - 1) % WAL_SLOTS];
    Ctx ctx;

    if (head == atomic_load(&wal->flushed_sequence) || atomic_load(&wal->failed))
        return;
    /* The slot is not used again before flushed_sequence has passed it. */
    uint64_t end = atomic_load_explicit(&slot->end_at, memory_order_relaxed);
    LogPosition position = atomic_load_explicit(&slot->end_position, memory_order_relaxed);
    Timestamp ts = atomic_load_explicit(&slot->commit_ts, memory_order_relaxed);

    int64_t started_ns = clock_mono_ns();
    wal->flushed_ns = started_ns;
    wal_await_installed(wal, ts); /* durable_ts never passes installed_ts (WAL-3) */
    ctx_init(&ctx);
    if (write_through(&ctx, wal, end) != OK) {
        fail(wal, &ctx);
    } else {
        atomic_store(&wal->durable_position, position);
        atomic_store(&wal->durable_ts, ts);
        atomic_store(&wal->flushed_at, end);
        atomic_store(&wal->flushed_sequence, head);
        int64_t before_ns = atomic_load(&wal->flush_ns);
        atomic_store(&wal->flush_ns, before_ns + (clock_mono_ns() - started_ns - before_ns) / 8);
    }
    ctx_free(&ctx);
    wal_space_wake(wal);
}

/* --- waiting --------------------------------------------------------------------------------- */

static void wake_blocked(DurableWaiter *waiter, Status status)
{
    BlockedWaiter *blocked = (BlockedWaiter *)waiter;

    blocked->status = status;
    event_set(&blocked->event);
}

/* Keeps the list ordered by ts; newcomers mostly belong at its end. REQUIRES(wait_mutex). */
static void add_waiter_locked(Wal *wal, DurableWaiter *waiter)
{
    DurableWaiter **at = &wal->waiters;

    if (wal->waiters && wal->waiters_last->ts <= waiter->ts) {
        at = &wal->waiters_last->next;
    } else {
        while (*at && (*at)->ts <= waiter->ts)
            at = &(*at)->next;
    }
    waiter->next = *at;
    *at = waiter;
    if (!waiter->next)
        wal->waiters_last = waiter;
}

/* Cuts off those whose commits are durable, or all when the log failed; *count is how many.
   REQUIRES(wait_mutex). */
static DurableWaiter *take_satisfied_locked(Wal *wal, bool all, uint64_t *count)
{
    Timestamp durable_ts = atomic_load(&wal->durable_ts);
    DurableWaiter *first = wal->waiters;
    DurableWaiter **end = &wal->waiters;

    *count = 0;
    while (*end && (all || (*end)->ts <= durable_ts)) {
        end = &(*end)->next;
        ++*count;
    }
    if (end == &wal->waiters)
        return NULL;
    wal->waiters = *end;
    *end = NULL;
    return first;
}

/* The first thread that still waits leaves the list to lead. REQUIRES(wait_mutex). */
static BlockedWaiter *take_successor_locked(Wal *wal)
{
    DurableWaiter *before = NULL;
    DurableWaiter *at = wal->waiters;

    while (at && at->wake != wake_blocked) {
        before = at;
        at = at->next;
    }
    if (!at)
        return NULL;
    *(before ? &before->next : &wal->waiters) = at->next;
    if (wal->waiters_last == at)
        wal->waiters_last = before;
    return (BlockedWaiter *)at;
}

/* Ends a lead: hands it over, wakes who may go on. */
static void end_lead(Wal *wal, bool led_for_itself)
{
    bool failed = atomic_load(&wal->failed);

    mutex_lock(&wal->wait_mutex);
    ASSERT(wal->flushing);
    uint64_t count;
    DurableWaiter *done = take_satisfied_locked(wal, failed, &count);
    pace_serve(&wal->pace, done);
    wal->expected = atomic_load(&wal->arrivals) + count + led_for_itself;
    BlockedWaiter *successor = take_successor_locked(wal);
    if (successor) {
        wal->flush_asked = false; /* its flush serves them as well */
    } else {
        wal->flushing = false;
        bool rest = atomic_load(&wal->head) != atomic_load(&wal->flushed_sequence);
        wal->flush_asked = wal->waiters != NULL || (wal->flush_asked && rest);
        /* While it is armed, commits do not signal the flusher. */
        if (wal->flush_asked || (wal->is_parked && atomic_load(&wal->armed)))
            condition_signal(&wal->work);
    }
    mutex_unlock(&wal->wait_mutex);
    if (successor) {
        successor->lead = true;
        event_set(&successor->event);
    }
    while (done) {
        DurableWaiter *next = done->next;

        done->wake(done, failed ? E_IO : OK);
        done = next;
    }
}

/* Waits for those whom the last flush woke, for a fraction of a flush at most. */
static void gather(Wal *wal)
{
    int64_t deadline =
        clock_mono_ns() + MIN(atomic_load(&wal->flush_ns) / GATHER_SHARE, GATHER_NS_MAX);
    uint64_t before = atomic_load(&wal->arrivals);

    mutex_lock(&wal->wait_mutex);
    uint64_t expected = wal->expected;
    bool skips = wal->gather_skips > 0;
    wal->gather_skips -= skips;
    mutex_unlock(&wal->wait_mutex);
    if (skips || before >= expected)
        return;
    while (atomic_load(&wal->arrivals) < expected && clock_mono_ns() < deadline)
        thread_yield();
    bool paid = atomic_load(&wal->arrivals) > before;
    mutex_lock(&wal->wait_mutex);
    wal->gather_skips_max = paid ? 1 : MIN(GATHER_SKIPS_MAX, MAX(1, wal->gather_skips_max) * 2);
    wal->gather_skips = paid ? 0 : wal->gather_skips_max;
    mutex_unlock(&wal->wait_mutex);
}

static void lead(Wal *wal, bool for_itself)
{
    if (for_itself)
        gather(wal);
    wal_flush_once(wal);
    end_lead(wal, for_itself);
}

/* Takes part in one group: leads it, or waits for a leader. */
static void join_group(Wal *wal, Timestamp ts)
{
    BlockedWaiter blocked = {.waiter = {.ts = ts, .wake = wake_blocked, .round = PACE_STRANGER}};

    event_init(&blocked.event);
    atomic_fetch_add(&wal->arrivals, 1);
    mutex_lock(&wal->wait_mutex);
    if (atomic_load(&wal->durable_ts) >= ts) {
        mutex_unlock(&wal->wait_mutex);
        return;
    }
    bool leads = !wal->flushing;
    if (leads)
        wal->flushing = true;
    else
        add_waiter_locked(wal, &blocked.waiter);
    mutex_unlock(&wal->wait_mutex);
    if (!leads) {
        event_wait(&blocked.event);
        leads = blocked.lead;
    }
    if (leads)
        lead(wal, true);
}

static Status await_limit(Ctx *ctx, Wal *wal, Timestamp ts)
{
    mutex_lock(&wal->wait_mutex);
    while (atomic_load(&wal->gate.limit_ts) < ts && !atomic_load(&wal->gate.is_final))
        condition_wait(&wal->gate.moved, &wal->wait_mutex);
    mutex_unlock(&wal->wait_mutex);
    return atomic_load(&wal->gate.limit_ts) < ts ? storage_leader_changed(ctx) : OK;
}

Status wal_wait_durable(Ctx *ctx, Wal *wal, Timestamp ts)
{
    Status st = OK;

    if (!wal->dir) {
        wal_await_installed(wal, ts);
        return OK;
    }
    if (atomic_load(&wal->gate.limit_ts) < ts)
        TRY(await_limit(ctx, wal, ts));
    while (atomic_load(&wal->durable_ts) < ts) {
        TRY(wal_check(ctx, wal));
        if (atomic_load(&wal->installed_ts) < ts)
            thread_yield(); /* nothing to write yet */
        else
            join_group(wal, ts);
    }
done:
    return st;
}

bool wal_on_durable(Wal *wal, DurableWaiter *waiter)
{
    if (!wal->dir) {
        wal_await_installed(wal, waiter->ts);
        return true;
    }
    if (atomic_load(&wal->durable_ts) >= waiter->ts)
        return true;
    atomic_fetch_add(&wal->arrivals, 1);
    mutex_lock(&wal->wait_mutex);
    bool durable = atomic_load(&wal->durable_ts) >= waiter->ts;
    bool failed = !durable && atomic_load(&wal->failed);
    if (!durable && !failed) {
        add_waiter_locked(wal, waiter);
        pace_return(&wal->pace, waiter);
        if (!wal->flushing) {
            if (!wal->flush_asked || pace_has_enough(&wal->pace))
                condition_signal(&wal->work);
            wal->flush_asked = true;
        }
    }
    mutex_unlock(&wal->wait_mutex);
    if (failed)
        waiter->wake(waiter, E_IO);
    return durable;
}

void wal_lead_flush(Wal *wal)
{
    if (!wal->dir)
        return;
    mutex_lock(&wal->wait_mutex);
    bool leads = !wal->flushing && !wal->abandoned;
    if (leads)
        wal->flushing = true;
    mutex_unlock(&wal->wait_mutex);
    if (leads)
        lead(wal, false);
}

int64_t wal_flush_ns(const Wal *wal)
{
    return atomic_load_explicit(&wal->flush_ns, memory_order_relaxed);
}

void wal_flush_ask(Wal *wal)
{
    mutex_lock(&wal->wait_mutex);
    wal->flush_asked = true;
    condition_signal(&wal->work);
    mutex_unlock(&wal->wait_mutex);
}

/* --- the flusher --------------------------------------------------------------------------- */

/* Waits until there is a flush to lead; false: stop. REQUIRES(wait_mutex). */
static bool await_work_locked(Wal *wal)
{
    while (!wal->stopping && !(wal->flush_asked && !wal->flushing)) {
        if (!wal->flush_asked && atomic_exchange(&wal->armed, false)) {
            int64_t deadline = clock_mono_ns() + atomic_load(&wal->gate.lazy_ns);

            while (!wal->stopping && !wal->flush_asked &&
                   condition_wait_until(&wal->work, &wal->wait_mutex, deadline)) {
            }
            wal->flush_asked = true;
        } else {
            wal->is_parked = true;
            condition_wait(&wal->work, &wal->wait_mutex);
            wal->is_parked = false;
        }
    }
    return !wal->stopping;
}

/* A flush costs the processors more than it costs the disk, if that is quick: who was served lately
   and is about to come back is waited for, and shares it. REQUIRES(wait_mutex), nobody leads. */
static void await_returning_locked(Wal *wal)
{
    int64_t deadline = wal->flushed_ns + MIN(wal->flush_ns * PACE_FLUSHES, PACE_NS_MAX);
    uint32_t before = wal->pace.present_count;

    if (clock_mono_ns() >= deadline || !pace_waits(&wal->pace))
        return;
    while (!wal->stopping && !wal->flushing && !pace_has_enough(&wal->pace) &&
           condition_wait_until(&wal->work, &wal->wait_mutex, deadline)) {
    }
    pace_learn(&wal->pace, wal->pace.present_count > before);
}

void wal_flusher_main(void *arg)
{
    Wal *wal = arg;

    mutex_lock(&wal->wait_mutex);
    while (await_work_locked(wal)) {
        await_returning_locked(wal);
        if (wal->flushing || wal->stopping) /* one who blocks leads: its flush serves all */
            continue;
        wal->flush_asked = false;
        wal->flushing = true;
        mutex_unlock(&wal->wait_mutex);
        lead(wal, false);
        mutex_lock(&wal->wait_mutex);
    }
    mutex_unlock(&wal->wait_mutex);
}
