// SPDX-License-Identifier: Apache-2.0
//
// The lock table: see lock.h. A shard's mutex guards its entries; the wait mutex is taken before it
// by whoever changes a queue, so the deadlock search sees queues that stand still. Entries live
// while somebody holds or waits for them.
#include "base/array.h"
#include "base/hash.h"
#include "base/memory.h"
#include "os/clock.h"
#include "txn/lock_int.h"
#include "txn/txn.h"

/* By mode: which modes of other owners collide with it. */
#define R(mode)          (1u << (mode))
#define R_NO_KEY_UPDATES (R(ROW_NO_KEY_UPDATE) | R(ROW_WRITTEN_NO_KEY))
#define R_UPDATES        (R(ROW_UPDATE) | R(ROW_WRITTEN))
#define R_WRITES         (R(ROW_WRITTEN_NO_KEY) | R(ROW_WRITTEN) | R(ROW_INSERTED) | R(ROW_FROZEN))
static const uint8_t row_conflicts[8] = {
    [ROW_KEY_SHARE] = R_UPDATES,
    [ROW_SHARE] = R_NO_KEY_UPDATES | R_UPDATES,
    [ROW_NO_KEY_UPDATE] = R(ROW_SHARE) | R_NO_KEY_UPDATES | R_UPDATES,
    [ROW_UPDATE] = R(ROW_KEY_SHARE) | R(ROW_SHARE) | R_NO_KEY_UPDATES | R_UPDATES,
    [ROW_WRITTEN_NO_KEY] = R(ROW_SHARE) | R_NO_KEY_UPDATES | R_UPDATES | R_WRITES,
    [ROW_WRITTEN] = R(ROW_KEY_SHARE) | R(ROW_SHARE) | R_NO_KEY_UPDATES | R_UPDATES | R_WRITES,
    [ROW_INSERTED] = R_WRITES,
    [ROW_FROZEN] = R_WRITES,
};
#undef R_WRITES
#undef R_UPDATES
#undef R_NO_KEY_UPDATES
#undef R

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
    case LOCK_CLAIM: /* its two modes are shared and exclusive, too */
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
    Str key = tag->key;

    if (UNLIKELY(tag->kind == LOCK_CLAIM)) /* a group shares a bucket */
        key.len = MIN(key.len, CLAIM_GROUP_BYTES);
    return key.len ? hash_combine(seed, hash_str(key)) : seed;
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
    ASSERT(owner->queue_next == NULL); /* TXN-1: it is in no list of owners to wake */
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

/* Whether the modes of two owners may collide at all. */
static bool may_collide(const LockEntry *entry, const LockOwner *holder, const LockOwner *owner)
{
    return holder != owner &&
           ((entry->kind != LOCK_ADVISORY && !holder->lasting && !owner->lasting) ||
            owner->pid == 0 || holder->pid != owner->pid);
}

bool lock_holder_blocks(const LockEntry *entry, const LockHolder *holder, const LockOwner *owner,
                        uint8_t conflicts)
{
    return (holder->modes & conflicts) && may_collide(entry, holder->owner, owner) &&
           (!owner->only_awaits || holder->is_awaited);
}

static bool others_collide(const LockEntry *entry, const LockOwner *owner, uint8_t mode)
{
    uint8_t conflicts = lock_conflicts_of(entry->kind, mode);

    for (uint32_t i = 0; i < entry->holders_count; i++) {
        if (lock_holder_blocks(entry, &entry->holders[i], owner, conflicts))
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

static void remember(LockOwner *owner, LockEntry *entry, uint8_t mode, bool is_kept)
{
    if (owner->held_count == owner->held_cap) {
        owner->held_cap = owner->held_cap ? owner->held_cap * 2 : 16;
        owner->held = mem_realloc(owner->held, sizeof(LockHeld) * owner->held_cap);
    }
    owner->held[owner->held_count++] = (LockHeld){.entry = entry, .mode = mode, .is_kept = is_kept};
}

/* The modes that the owner holds, with those of other owners that act for its session. */
static uint8_t own_modes(const LockEntry *entry, const LockOwner *owner)
{
    uint8_t modes = 0;

    for (uint32_t i = 0; i < entry->holders_count; i++) {
        if (!may_collide(entry, entry->holders[i].owner, owner))
            modes |= entry->holders[i].modes;
    }
    return modes;
}

bool lock_queues_behind(const LockEntry *entry, const LockOwner *waiter, const LockOwner *ahead)
{
    if (waiter->only_awaits || ahead->only_awaits ||
        !(lock_conflicts_of(entry->kind, waiter->wait_mode) & (1u << ahead->wait_mode)))
        return false;
    return entry->kind != LOCK_ROW ||
           (own_modes(entry, waiter) == 0 && own_modes(entry, ahead) == 0);
}

static void unlink_locked(LockEntry *entry, LockOwner *owner)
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
}

static void link_locked(LockEntry *entry, LockOwner *owner, LockOwner *next)
{
    LockOwner **link =
        next || !entry->queue_tail ? &entry->queue_head : &entry->queue_tail->queue_next;

    while (*link != next)
        link = &(*link)->queue_next;
    owner->queue_next = next;
    *link = owner;
    if (next == NULL)
        entry->queue_tail = owner;
}

void lock_requeue_locked(LockEntry *entry, LockOwner *waiter, LockOwner *next)
{
    unlink_locked(entry, waiter);
    link_locked(entry, waiter, next);
}

static void dequeue_locked(LockTable *table, LockEntry *entry, LockOwner *owner)
{
    unlink_locked(entry, owner);
    owner->waits_for = NULL;
    if (owner->waiting_before)
        owner->waiting_before->waiting_next = owner->waiting_next;
    else
        table->waiting = owner->waiting_next;
    if (owner->waiting_next)
        owner->waiting_next->waiting_before = owner->waiting_before;
}

static bool must_go_on_waiting(const LockEntry *entry, const LockOwner *waiter)
{
    if (others_collide(entry, waiter, waiter->wait_mode))
        return true;
    for (const LockOwner *at = entry->queue_head; at != waiter; at = at->queue_next) {
        if (lock_queues_behind(entry, waiter, at))
            return true;
    }
    return false;
}

/* Grants to every waiter that nobody blocks; the granted are chained into *woken. */
static void grant_queue_locked(LockTable *table, LockEntry *entry, LockOwner **woken)
{
    for (LockOwner *owner = entry->queue_head, *next; owner; owner = next) {
        next = owner->queue_next;
        if (must_go_on_waiting(entry, owner))
            continue;
        dequeue_locked(table, entry, owner);
        if (!owner->only_awaits) {
            add_holder_locked(entry, owner, owner->wait_mode);
            remember(owner, entry, owner->wait_mode, owner->waits_to_keep);
        }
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
        ASSERT(woken->granted && woken->waits_for == NULL); /* TXN-1: it has not gone on yet */
        woken->queue_next = NULL;
        woken->wake(woken->wake_arg);
        woken = next;
    }
}

/* The waiter before which a new request queues; NULL: at the end. A holder goes before those who
   wait for it, and for a row before everybody. */
static LockOwner *place_in_queue(const LockEntry *entry, const LockOwner *owner)
{
    uint8_t held = own_modes(entry, owner);
    LockOwner *at = held ? entry->queue_head : NULL;

    while (at && entry->kind != LOCK_ROW &&
           (at->only_awaits || !(lock_conflicts_of(entry->kind, at->wait_mode) & held)))
        at = at->queue_next;
    return at;
}

/* Whether a request that no holder blocks must still yield to a waiter. For a row it need not. */
static bool must_yield(const LockEntry *entry, const LockOwner *owner, uint8_t mode)
{
    if (entry->kind == LOCK_ROW || owner->skips_queues)
        return false;
    const LockOwner *place = place_in_queue(entry, owner);
    for (const LockOwner *at = entry->queue_head; at != place; at = at->queue_next) {
        if (!at->only_awaits && (lock_conflicts_of(entry->kind, mode) & (1u << at->wait_mode)))
            return true;
    }
    return false;
}

static LockAnswer await_holders_locked(LockEntry *entry, const LockOwner *owner, uint8_t mode)
{
    for (uint32_t i = 0; entry && i < entry->holders_count; i++)
        entry->holders[i].is_awaited = true;
    return entry && others_collide(entry, owner, mode) ? LOCK_BUSY : LOCK_GRANTED;
}

/* Takes the lock if it can be had at once. */
static LockAnswer try_locked(LockShard *shard, LockOwner *owner, const LockTag *tag, uint64_t hash,
                             uint8_t mode)
{
    LockEntry *entry = find_locked(shard, hash, tag);

    if (UNLIKELY(owner->only_awaits))
        return await_holders_locked(entry, owner, mode);
    if (entry == NULL)
        entry = create_locked(shard, hash, tag);
    LockHolder *holder = holder_of(entry, owner);
    /* A stronger mode does not stand in for one that is to outlast it. */
    if (holder && (owner->asks_to_keep ? holder->modes & (1u << mode)
                                       : covers(tag->kind, holder->modes, mode)))
        return LOCK_GRANTED;
    if (others_collide(entry, owner, mode) || (entry->queue_head && must_yield(entry, owner, mode)))
        return LOCK_BUSY;
    add_holder_locked(entry, owner, mode);
    remember(owner, entry, mode, owner->asks_to_keep);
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
    owner->waits_to_keep = owner->asks_to_keep;
    owner->granted = false;
    link_locked(entry, owner, place_in_queue(entry, owner));
}

/* REQUIRES(wait_mutex). Grants what the new order of the queues allows. */
static void grant_reordered_locked(LockTable *table, const Reordered *reordered)
{
    LockOwner *woken = NULL;

    for (uint32_t i = 0; i < reordered->count; i++) {
        LockEntry *entry = reordered->owners[i]->waits_for;
        if (entry == NULL)
            continue;
        LockShard *shard = lock_shard_of(table, entry->hash);
        mutex_lock(&shard->mutex);
        grant_queue_locked(table, entry, &woken);
        mutex_unlock(&shard->mutex);
    }
    wake_all(woken);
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
    Reordered reordered = {0};
    if (answer == LOCK_QUEUED && !lock_avoid_deadlock_locked(table, owner, &reordered)) {
        mutex_lock(&shard->mutex);
        dequeue_locked(table, owner->waits_for, owner);
        mutex_unlock(&shard->mutex);
        answer = LOCK_DEADLOCK;
    }
    grant_reordered_locked(table, &reordered);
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

bool lock_has_others(LockTable *table, const LockOwner *owner, const LockTag *tag)
{
    uint64_t hash = tag_hash(tag);
    LockShard *shard = lock_shard_of(table, hash);

    mutex_lock(&shard->mutex);
    const LockEntry *entry = find_locked(shard, hash, tag);
    bool found = entry && entry->holders_count > (holder_of(entry, owner) ? 1u : 0u);
    mutex_unlock(&shard->mutex);
    return found;
}

uint32_t lock_conflicting(LockTable *table, const LockTag *tag, uint8_t mode, LockOwnerName *out,
                          uint32_t max)
{
    uint64_t hash = tag_hash(tag);
    LockShard *shard = lock_shard_of(table, hash);
    uint32_t count = 0;

    mutex_lock(&shard->mutex);
    const LockEntry *entry = find_locked(shard, hash, tag);
    for (uint32_t i = 0; entry && i < entry->holders_count && count < max; i++) {
        const LockOwner *owner = entry->holders[i].owner;

        if ((entry->holders[i].modes & lock_conflicts_of(tag->kind, mode)) && !owner->is_recallable)
            out[count++] = (LockOwnerName){owner->id, owner->pid};
    }
    mutex_unlock(&shard->mutex);
    return count;
}

static bool is_claimed_by_other(const LockEntry *entry, const LockOwner *owner)
{
    for (uint32_t i = 0; i < entry->holders_count; i++) {
        if (entry->holders[i].owner != owner && (entry->holders[i].modes & (1u << CLAIM_HELD)))
            return true;
    }
    return false;
}

void lock_join_group(LockTable *table, LockOwner *owner, const LockTag *tag, Scope *scope,
                     Str **out, uint32_t *count)
{
    uint64_t hash = tag_hash(tag);
    LockShard *shard = lock_shard_of(table, hash);
    ARRAY(Str) keys = {0};

    ASSERT(tag->kind == LOCK_CLAIM);
    mutex_lock(&shard->mutex);
    LockAnswer answer = try_locked(shard, owner, tag, hash, CLAIM_HELD);
    ASSERT(answer == LOCK_GRANTED); /* no two owners use one key */
    for (const LockEntry *at = shard->buckets[hash & (shard->buckets_count - 1)]; at;
         at = at->next) {
        if (at->hash == hash && at->kind == LOCK_CLAIM && at->object == tag->object &&
            is_claimed_by_other(at, owner))
            array_push(scope, &keys, str_copy(scope, (Str){at->key, at->key_bytes}));
    }
    mutex_unlock(&shard->mutex);
    *out = keys.data;
    *count = keys.count;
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

void lock_roll_back(LockTable *table, LockOwner *owner, uint32_t keep)
{
    uint32_t kept = keep;

    for (uint32_t i = keep; i < owner->held_count; i++) {
        LockHeld held = owner->held[i];

        if (!held.is_kept)
            continue;
        owner->held[i] = owner->held[kept];
        owner->held[kept++] = held;
    }
    lock_release(table, owner, kept);
}

void lock_release_last(LockTable *table, LockOwner *owner, const LockTag *tag, uint8_t modes)
{
    const LockHeld *last = owner->held_count ? &owner->held[owner->held_count - 1] : NULL;

    if (last && (modes & (1u << last->mode)) && entry_matches(last->entry, tag_hash(tag), tag))
        lock_release(table, owner, owner->held_count - 1);
}

void lock_release_unordered(LockTable *table, LockOwner *owner, uint32_t at)
{
    ASSERT(at < owner->held_count);
    LockHeld held = owner->held[at];

    owner->held[at] = owner->held[--owner->held_count];
    release_held(table, owner, &held);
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
