// SPDX-License-Identifier: Apache-2.0
//
// The open lock table: shards of entries, each with its holders and its queue. For lock.c, which
// changes it, and lock_view.c, which tells what is in it; lock.c says which mutex guards what.
#ifndef DBASPOT_TXN_LOCK_INT_H
#define DBASPOT_TXN_LOCK_INT_H

#include "os/thread.h"
#include "txn/lock.h"

#define SHARDS_COUNT 64
#define BUCKETS_MIN  64

typedef struct LockHolder {
    LockOwner *owner;
    uint8_t modes;   /* bits */
    bool is_awaited; /* it was here when a request with LockOwner.only_awaits came */
} LockHolder;

struct LockEntry {
    LockEntry *next; /* in its bucket */
    uint64_t hash;
    LockKind kind;
    uint32_t object;
    uint32_t key_bytes;
    uint32_t holders_count;
    uint32_t holders_cap;
    LockHolder *holders; /* `first` while one is enough */
    LockHolder first;
    LockOwner *queue_head;
    LockOwner *queue_tail;
    char key[];
};

typedef struct LockHeld {
    LockEntry *entry;
    uint8_t mode;
    bool is_kept; /* by lock_roll_back */
} LockHeld;

typedef struct LockShard {
    Mutex mutex;
    LockEntry **buckets;
    uint32_t buckets_count; /* a power of two */
    uint32_t entries_count;
} LockShard;

struct LockTable {
    Mutex wait_mutex;
    LockOwner *waiting; /* guarded by wait_mutex: all who wait, newest first */
    uint64_t search;    /* guarded by wait_mutex: the current search's mark */
    LockShard shards[SHARDS_COUNT];
};

static inline LockShard *lock_shard_of(LockTable *table, uint64_t hash)
{
    return &table->shards[hash >> 58];
}
static_assert(SHARDS_COUNT == 1 << 6, "lock_shard_of takes the top six bits");

/* Modes, as bits, that collide with this one. */
uint8_t lock_conflicts_of(LockKind kind, uint8_t mode);
/* Whether the holder stands in the way of a request that collides with the modes `conflicts`. */
bool lock_holder_blocks(const LockEntry *entry, const LockHolder *holder, const LockOwner *owner,
                        uint8_t conflicts);
/* REQUIRES(the entry's shard). Whether `waiter` stays behind `ahead`, which is before it in its
   queue. */
bool lock_queues_behind(const LockEntry *entry, const LockOwner *waiter, const LockOwner *ahead);
/* REQUIRES(wait_mutex and the entry's shard). Moves a waiter in its queue, to just before `next`;
   NULL: to the end. */
void lock_requeue_locked(LockEntry *entry, LockOwner *waiter, LockOwner *next);

/* Releases the lock at this position of the owner's list, and moves its newest lock there. It is
   for owners that do not rely on the order of their locks. */
void lock_release_unordered(LockTable *table, LockOwner *owner, uint32_t at);

#define REORDERED_MAX 16
/* The waiters that were moved ahead to break a cycle. */
typedef struct Reordered {
    LockOwner *owners[REORDERED_MAX];
    uint32_t count;
} Reordered;
/* deadlock.c. REQUIRES(wait_mutex). False if the wait of `owner` closes a cycle that no order of
   the queues avoids; owner->deadlock then describes it. */
bool lock_avoid_deadlock_locked(LockTable *table, LockOwner *owner, Reordered *out);
/* REQUIRES(wait_mutex). `last` waits for `owner`; search_from leads from it back to there. Writes
   owner->deadlock. */
void lock_tell_cycle_locked(LockOwner *owner, LockOwner *last);

#endif
