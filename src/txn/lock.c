// SPDX-License-Identifier: Apache-2.0
//
// The lock table: see lock.h. A shard's mutex guards its entries; the wait mutex is taken before it
// by whoever changes a queue, so the deadlock search sees queues that stand still. Entries live
// while somebody holds or waits for them.
#include "base/hash.h"
#include "base/memory.h"
#include "os/clock.h"
#include "txn/lock_int.h"

/* By mode: which modes of other owners collide with it. */
static const uint8_t row_conflicts[4] = {
    /* ROW_KEY_SHARE */ 0x8,
    /* ROW_SHARE */ 0xC,
    /* ROW_NO_KEY_UPDATE */ 0xE,
    /* ROW_UPDATE */ 0xF,
};

#define T(mode) (1u << ((mode)-1))
/* TableLock modes 1..8 are bits 0..7. */
static const uint8_t table_conflicts[8] = {
    T(8),
    T(7) | T(8),
    T(5) | T(6) | T(7) | T(8),
    T(4) | T(5) | T(6) | T(7) | T(8),
    T(3) | T(4) | T(6) | T(7) | T(8),
    T(3) | T(4) | T(5) | T(6) | T(7) | T(8),
    T(2) | T(3) | T(4) | T(5) | T(6) | T(7) | T(8),
    T(1) | T(2) | T(3) | T(4) | T(5) | T(6) | T(7) | T(8),
};
#undef T

static const uint8_t bulk_conflicts[2] = {
    /* BULK_INTENT */ 1u << BULK_ESCALATED,
    /* BULK_ESCALATED */ (1u << BULK_INTENT) | (1u << BULK_ESCALATED),
};

static const uint8_t advisory_conflicts[2] = {
    /* ADVISORY_SHARED */ 1u << ADVISORY_EXCLUSIVE,
    /* ADVISORY_EXCLUSIVE */ (1u << ADVISORY_SHARED) | (1u << ADVISORY_EXCLUSIVE),
};

uint8_t lock_conflicts_of(LockKind kind, uint8_t mode)
{
    switch (kind) {
    case LOCK_ROW: return row_conflicts[mode];
    case LOCK_TABLE: return table_conflicts[mode];
    case LOCK_BULK: return bulk_conflicts[mode];
    case LOCK_ADVISORY: return advisory_conflicts[mode];
    }
    return 0xFF;
}

/* True if holding `modes` makes asking for `mode` idle: one of them collides with all it would. */
static bool covers(LockKind kind, uint8_t modes, uint8_t mode)
{
    uint8_t wanted = lock_conflicts_of(kind, mode);

    if (modes & (1u << mode))
        return true;
    if (kind == LOCK_ADVISORY) /* each is given back by itself */
        return false;
    for (uint8_t m = 0; m < 8; m++) {
        if ((modes & (1u << m)) && (lock_conflicts_of(kind, m) & wanted) == wanted)
            return true;
    }
    return false;
}

static uint64_t tag_hash(const LockTag *tag)
{
    uint64_t seed = hash_u64(((uint64_t)tag->kind << 32) | tag->object);
    return tag->key.len ? hash_combine(seed, hash_str(tag->key)) : seed;
}

LockTable *lock_table_new(void)
{
    LockTable *table = mem_alloc_zero(sizeof *table);

    mutex_init(&table->wait_mutex);
    for (uint32_t i = 0; i < SHARDS_COUNT; i++) {
        LockShard *shard = &table->shards[i];
        mutex_init(&shard->mutex);
        shard->buckets_count = BUCKETS_MIN;
        shard->buckets = mem_alloc_zero(sizeof(LockEntry *) * BUCKETS_MIN);
    }
    return table;
}

void lock_table_free(LockTable *table)
{
    if (table == NULL)
        return;
    for (uint32_t i = 0; i < SHARDS_COUNT; i++) {
        LockShard *shard = &table->shards[i];
        ASSERT(shard->entries_count == 0);
        mem_free(shard->buckets);
        mutex_free(&shard->mutex);
    }
    mutex_free(&table->wait_mutex);
    mem_free(table);
}

void lock_owner_init(LockOwner *owner, uint64_t id, void (*wake)(void *), void *wake_arg)
{
    *owner = (LockOwner){.id = id,
                         .wake = wake,
                         .wake_arg = wake_arg,
                         .held = owner->held,
                         .held_cap = owner->held_cap};
}

void lock_owner_free(LockOwner *owner)
{
    ASSERT(owner->held_count == 0 && owner->waits_for == NULL);
    mem_free(owner->held);
    mem_free(owner->deadlock);
    owner->held = NULL;
    owner->held_cap = 0;
    owner->deadlock = NULL;
}

static bool entry_matches(const LockEntry *entry, uint64_t hash, const LockTag *tag)
{
    return entry->hash == hash && entry->kind == tag->kind && entry->object == tag->object &&
           str_equal((Str){entry->key, entry->key_bytes}, tag->key);
}

static LockEntry *find_locked(const LockShard *shard, uint64_t hash, const LockTag *tag)
{
    LockEntry *entry = shard->buckets[hash & (shard->buckets_count - 1)];

    while (entry && !entry_matches(entry, hash, tag))
        entry = entry->next;
    return entry;
}

static void grow_locked(LockShard *shard)
{
    uint32_t count = shard->buckets_count * 2;
    LockEntry **buckets = mem_alloc_zero(sizeof(LockEntry *) * count);

    for (uint32_t i = 0; i < shard->buckets_count; i++) {
        for (LockEntry *entry = shard->buckets[i], *next; entry; entry = next) {
            next = entry->next;
            entry->next = buckets[entry->hash & (count - 1)];
            buckets[entry->hash & (count - 1)] = entry;
        }
    }
    mem_free(shard->buckets);
    shard->buckets = buckets;
    shard->buckets_count = count;
}

static LockEntry *create_locked(LockShard *shard, uint64_t hash, const LockTag *tag)
{
    uint32_t key_bytes = (uint32_t)tag->key.len;
    LockEntry *entry = mem_alloc(sizeof *entry + key_bytes);

    *entry = (LockEntry){.hash = hash,
                         .kind = tag->kind,
                         .object = tag->object,
                         .key_bytes = key_bytes,
                         .holders_cap = 1};
    entry->holders = &entry->first;
    if (key_bytes)
        memcpy(entry->key, tag->key.ptr, key_bytes);
    if (shard->entries_count >= shard->buckets_count)
        grow_locked(shard);
    LockEntry **bucket = &shard->buckets[hash & (shard->buckets_count - 1)];
    entry->next = *bucket;
    *bucket = entry;
    shard->entries_count++;
    return entry;
}

static void drop_if_idle_locked(LockShard *shard, LockEntry *entry)
{
    if (entry->holders_count || entry->queue_head)
        return;
    LockEntry **link = &shard->buckets[entry->hash & (shard->buckets_count - 1)];
    while (*link != entry)
        link = &(*link)->next;
    *link = entry->next;
    shard->entries_count--;
    if (entry->holders != &entry->first)
        mem_free(entry->holders);
    mem_free(entry);
}

static LockHolder *holder_of(const LockEntry *entry, const LockOwner *owner)
{
    for (uint32_t i = 0; i < entry->holders_count; i++) {
        if (entry->holders[i].owner == owner)
            return &entry->holders[i];
    }
    return NULL;
}

bool lock_collides(const LockEntry *entry, const LockOwner *holder, const LockOwner *owner)
{
    return holder != owner &&
           ((entry->kind != LOCK_ADVISORY && !holder->lasting && !owner->lasting) ||
            owner->pid == 0 || holder->pid != owner->pid);
}

static bool others_collide(const LockEntry *entry, const LockOwner *owner, uint8_t mode)
{
    uint8_t conflicts = lock_conflicts_of(entry->kind, mode);

    for (uint32_t i = 0; i < entry->holders_count; i++) {
        if ((entry->holders[i].modes & conflicts) &&
            lock_collides(entry, entry->holders[i].owner, owner))
            return true;
    }
    return false;
}

static void add_holder_locked(LockEntry *entry, LockOwner *owner, uint8_t mode)
{
    LockHolder *holder = holder_of(entry, owner);

    if (holder) {
        holder->modes |= (uint8_t)(1u << mode);
        return;
    }
    if (entry->holders_count == entry->holders_cap) {
        uint32_t cap = entry->holders_cap * 4;
        LockHolder *grown = mem_alloc(sizeof(LockHolder) * cap);
        memcpy(grown, entry->holders, sizeof(LockHolder) * entry->holders_count);
        if (entry->holders != &entry->first)
            mem_free(entry->holders);
        entry->holders = grown;
        entry->holders_cap = cap;
    }
    entry->holders[entry->holders_count++] =
        (LockHolder){.owner = owner, .modes = (uint8_t)(1u << mode)};
}

static void remember(LockOwner *owner, LockEntry *entry, uint8_t mode)
{
    if (owner->held_count == owner->held_cap) {
        owner->held_cap = owner->held_cap ? owner->held_cap * 2 : 16;
        owner->held = mem_realloc(owner->held, sizeof(LockHeld) * owner->held_cap);
    }
    owner->held[owner->held_count++] = (LockHeld){.entry = entry, .mode = mode};
}

/* The stack of the deadlock search. */
typedef struct Search {
    LockOwner *target;
    LockOwner **stack;
    uint32_t count;
    uint32_t cap;
} Search;

/* What a session keeps beside its transactions does not wait, but one of these may. */
static LockOwner *who_waits(const LockTable *table, LockOwner *blocker)
{
    LockOwner *at = table->waiting;

    if (!blocker->lasting)
        return blocker->waits_for ? blocker : NULL;
    while (at && at->pid != blocker->pid)
        at = at->waiting_next;
    return at;
}

/* True if `blocker`, which stands in the way of `owner`, is what the search looks for. */
static bool visit(const LockTable *table, Search *search, LockOwner *owner, LockOwner *blocker)
{
    blocker = who_waits(table, blocker);
    if (blocker == search->target)
        return true;
    if (blocker == NULL || blocker->visited == table->search)
        return false;
    blocker->visited = table->search;
    blocker->search_from = owner;
    if (search->count == search->cap) {
        search->cap *= 2;
        search->stack = mem_realloc(search->stack, sizeof(LockOwner *) * search->cap);
    }
    search->stack[search->count++] = blocker;
    return false;
}

/* Visits all who stand in the way of `owner`; true if the target is one. */
static bool visit_blockers(LockTable *table, Search *search, LockOwner *owner)
{
    LockEntry *entry = owner->waits_for;
    LockShard *shard = lock_shard_of(table, entry->hash);
    uint8_t conflicts = lock_conflicts_of(entry->kind, owner->wait_mode);
    bool found = false;

    mutex_lock(&shard->mutex);
    for (uint32_t i = 0; i < entry->holders_count && !found; i++) {
        LockHolder *holder = &entry->holders[i];
        if ((holder->modes & conflicts) && lock_collides(entry, holder->owner, owner))
            found = visit(table, search, owner, holder->owner);
    }
    /* First come, first served: who stands ahead blocks too. */
    for (LockOwner *at = entry->queue_head; at && at != owner && !found; at = at->queue_next)
        found = visit(table, search, owner, at);
    mutex_unlock(&shard->mutex);
    return found;
}

/* REQUIRES(wait_mutex): queues stand still. O(edges of the wait-for graph reachable from owner).
   A cycle is told in owner->deadlock. */
static bool closes_cycle_locked(LockTable *table, LockOwner *owner)
{
    Search search = {.target = owner, .count = 1, .cap = 16};
    bool cycle = false;

    search.stack = mem_alloc(sizeof(LockOwner *) * search.cap);
    table->search++;
    search.stack[0] = owner;
    while (search.count && !cycle) {
        LockOwner *next = search.stack[--search.count];
        cycle = visit_blockers(table, &search, next);
        if (cycle)
            lock_tell_cycle_locked(owner, next);
    }
    mem_free(search.stack);
    return cycle;
}

static void dequeue_locked(LockTable *table, LockEntry *entry, LockOwner *owner)
{
    LockOwner *before = NULL;

    for (LockOwner *at = entry->queue_head; at != owner; at = at->queue_next)
        before = at;
    if (before)
        before->queue_next = owner->queue_next;
    else
        entry->queue_head = owner->queue_next;
    if (entry->queue_tail == owner)
        entry->queue_tail = before;
    owner->queue_next = NULL;
    owner->waits_for = NULL;
    if (owner->waiting_before)
        owner->waiting_before->waiting_next = owner->waiting_next;
    else
        table->waiting = owner->waiting_next;
    if (owner->waiting_next)
        owner->waiting_next->waiting_before = owner->waiting_before;
}

/* Grants from the head of the queue while nothing collides; the granted are chained into *woken. */
static void grant_queue_locked(LockTable *table, LockEntry *entry, LockOwner **woken)
{
    while (entry->queue_head &&
           !others_collide(entry, entry->queue_head, entry->queue_head->wait_mode)) {
        LockOwner *owner = entry->queue_head;
        dequeue_locked(table, entry, owner);
        add_holder_locked(entry, owner, owner->wait_mode);
        remember(owner, entry, owner->wait_mode);
        owner->granted = true;
        owner->queue_next = *woken;
        *woken = owner;
    }
}

/* TXN-1, REQUIRES(wait_mutex): an owner that finds itself granted may end only after its wake call.
 */
static void wake_all(LockOwner *woken)
{
    while (woken) {
        LockOwner *next = woken->queue_next;
        woken->queue_next = NULL;
        woken->wake(woken->wake_arg);
        woken = next;
    }
}

/* A holder does not queue behind those who wait for it; nor does another owner of its session. */
static bool is_in(const LockEntry *entry, const LockOwner *owner)
{
    for (uint32_t i = 0; i < entry->holders_count; i++) {
        if (!lock_collides(entry, entry->holders[i].owner, owner))
            return true;
    }
    return false;
}

/* Takes the lock if it can be had at once. */
static LockAnswer try_locked(LockShard *shard, LockOwner *owner, const LockTag *tag, uint64_t hash,
                             uint8_t mode)
{
    LockEntry *entry = find_locked(shard, hash, tag);

    if (entry == NULL)
        entry = create_locked(shard, hash, tag);
    LockHolder *holder = holder_of(entry, owner);
    if (holder && covers(tag->kind, holder->modes, mode))
        return LOCK_GRANTED;
    if (others_collide(entry, owner, mode) ||
        (entry->queue_head && !owner->skips_queues && !is_in(entry, owner)))
        return LOCK_BUSY;
    add_holder_locked(entry, owner, mode);
    remember(owner, entry, mode);
    return LOCK_GRANTED;
}

static void enqueue_locked(LockTable *table, LockEntry *entry, LockOwner *owner, uint8_t mode)
{
    for (uint32_t i = 0; i < entry->holders_count; i++) {
        const LockOwner *holder = entry->holders[i].owner;
        if (holder->is_recallable &&
            (entry->holders[i].modes & lock_conflicts_of(entry->kind, mode)))
            holder->wake(holder->wake_arg);
    }
    owner->wait_start_us = clock_wall_us();
    owner->waiting_before = NULL;
    owner->waiting_next = table->waiting;
    if (table->waiting)
        table->waiting->waiting_before = owner;
    table->waiting = owner;
    owner->waits_for = entry;
    owner->wait_mode = mode;
    owner->granted = false;
    owner->queue_next = NULL;
    if (is_in(entry, owner)) { /* an upgrade goes first: those behind wait for it anyway */
        owner->queue_next = entry->queue_head;
        entry->queue_head = owner;
        if (entry->queue_tail == NULL)
            entry->queue_tail = owner;
        return;
    }
    if (entry->queue_tail)
        entry->queue_tail->queue_next = owner;
    else
        entry->queue_head = owner;
    entry->queue_tail = owner;
}

LockAnswer lock_acquire(LockTable *table, LockOwner *owner, const LockTag *tag, uint8_t mode,
                        bool wait)
{
    uint64_t hash = tag_hash(tag);
    LockShard *shard = lock_shard_of(table, hash);

    ASSERT(owner->waits_for == NULL);
    mutex_lock(&shard->mutex);
    LockAnswer answer = try_locked(shard, owner, tag, hash, mode);
    mutex_unlock(&shard->mutex);
    if (answer == LOCK_GRANTED || !wait)
        return answer;

    mutex_lock(&table->wait_mutex);
    mutex_lock(&shard->mutex);
    answer = try_locked(shard, owner, tag, hash, mode);
    if (answer == LOCK_BUSY) {
        enqueue_locked(table, find_locked(shard, hash, tag), owner, mode);
        answer = LOCK_QUEUED;
    }
    mutex_unlock(&shard->mutex);
    if (answer == LOCK_QUEUED && closes_cycle_locked(table, owner)) {
        mutex_lock(&shard->mutex);
        dequeue_locked(table, owner->waits_for, owner);
        mutex_unlock(&shard->mutex);
        answer = LOCK_DEADLOCK;
    }
    mutex_unlock(&table->wait_mutex);
    return answer;
}

bool lock_is_held(LockTable *table, const LockOwner *owner, const LockTag *tag, uint8_t mode)
{
    uint64_t hash = tag_hash(tag);
    LockShard *shard = lock_shard_of(table, hash);

    mutex_lock(&shard->mutex);
    const LockEntry *entry = find_locked(shard, hash, tag);
    const LockHolder *holder = entry ? holder_of(entry, owner) : NULL;
    bool held = holder && covers(tag->kind, holder->modes, mode);
    mutex_unlock(&shard->mutex);
    return held;
}

bool lock_collect(LockTable *table, LockOwner *owner)
{
    mutex_lock(&table->wait_mutex);
    bool granted = owner->waits_for == NULL;
    owner->granted = false;
    mutex_unlock(&table->wait_mutex);
    return granted;
}

void lock_cancel(LockTable *table, LockOwner *owner)
{
    LockOwner *woken = NULL;

    mutex_lock(&table->wait_mutex);
    LockEntry *entry = owner->waits_for;
    if (entry) {
        LockShard *shard = lock_shard_of(table, entry->hash);
        mutex_lock(&shard->mutex);
        dequeue_locked(table, entry, owner);
        grant_queue_locked(table, entry, &woken);
        drop_if_idle_locked(shard, entry);
        mutex_unlock(&shard->mutex);
    }
    owner->granted = false;
    wake_all(woken);
    mutex_unlock(&table->wait_mutex);
}

/* Takes one mode off; the caller lets waiters in. */
static void drop_mode_locked(LockEntry *entry, LockOwner *owner, uint8_t mode)
{
    LockHolder *holder = holder_of(entry, owner);

    ASSERT(holder && (holder->modes & (1u << mode)));
    holder->modes &= (uint8_t) ~(1u << mode);
    if (holder->modes == 0)
        *holder = entry->holders[--entry->holders_count];
}

static void release_held(LockTable *table, LockOwner *owner, const LockHeld *held)
{
    LockEntry *entry = held->entry;
    LockShard *shard = lock_shard_of(table, entry->hash);

    mutex_lock(&shard->mutex);
    if (LIKELY(entry->queue_head == NULL)) {
        drop_mode_locked(entry, owner, held->mode);
        drop_if_idle_locked(shard, entry);
        mutex_unlock(&shard->mutex);
        return;
    }
    mutex_unlock(&shard->mutex);

    LockOwner *woken = NULL;
    mutex_lock(&table->wait_mutex);
    mutex_lock(&shard->mutex);
    drop_mode_locked(entry, owner, held->mode);
    grant_queue_locked(table, entry, &woken);
    drop_if_idle_locked(shard, entry);
    mutex_unlock(&shard->mutex);
    wake_all(woken);
    mutex_unlock(&table->wait_mutex);
}

void lock_release(LockTable *table, LockOwner *owner, uint32_t keep)
{
    while (owner->held_count > keep) {
        LockHeld held = owner->held[--owner->held_count];
        release_held(table, owner, &held);
    }
}

bool lock_release_one(LockTable *table, LockOwner *owner, const LockTag *tag, uint8_t mode)
{
    uint64_t hash = tag_hash(tag);

    for (uint32_t i = owner->held_count; i-- > 0;) {
        LockHeld held = owner->held[i];
        if (held.mode != mode || !entry_matches(held.entry, hash, tag))
            continue;
        memmove(owner->held + i, owner->held + i + 1, (--owner->held_count - i) * sizeof held);
        release_held(table, owner, &held);
        return true;
    }
    return false;
}
