// SPDX-License-Identifier: Apache-2.0
//
// See advisory.h. A session's own locks have an owner that never waits: its transaction waits for
// the lock, hands it over, and lets go.
#include "txn/advisory.h"

#include "base/hash.h"
#include "base/memory.h"
#include "txn/lock_int.h"
#include "txn/shown.h"

#define KEY_BYTES 9

typedef struct Held {
    AdvisoryKey key;
    bool shared;
    uint32_t count;
    uint32_t since_mark;
    uint32_t at;                             /* its position in `listed` */
    struct Held *next;                       /* in its bucket */
    struct Held *next_recent, **recent_link; /* recent_link NULL: not taken since the mark */
} Held;

struct AdvisoryLocks {
    LockTable *table;
    LockOwner owner;
    Held **listed; /* in the order of the owner's locks, with room for buckets_count */
    Held **buckets;
    uint32_t buckets_count; /* 0 or a power of two */
    uint32_t held_count;
    Held *recent; /* those taken since the mark */
};

static LockTag tag_of(const AdvisoryKey *key, char *bytes)
{
    memcpy(bytes, &key->high, 4);
    memcpy(bytes + 4, &key->low, 4);
    bytes[8] = (char)key->pair;
    return (LockTag){.kind = LOCK_ADVISORY, .object = key->database, .key = {bytes, KEY_BYTES}};
}

void advisory_key_decode(Str bytes, AdvisoryKey *out)
{
    ASSERT(bytes.len == KEY_BYTES);
    memcpy(&out->high, bytes.ptr, 4);
    memcpy(&out->low, bytes.ptr + 4, 4);
    out->pair = bytes.ptr[8];
}

static uint8_t mode_of(bool shared)
{
    return shared ? ADVISORY_SHARED : ADVISORY_EXCLUSIVE;
}

AdvisoryLocks *advisory_new(TxnManager *manager, int32_t pid)
{
    AdvisoryLocks *locks = mem_alloc_zero(sizeof *locks);

    locks->table = txn_manager_locks(manager);
    lock_owner_init(&locks->owner, 0, NULL, NULL);
    locks->owner.pid = pid;
    locks->owner.lasting = true;
    return locks;
}

void advisory_free(AdvisoryLocks *locks)
{
    if (locks == NULL)
        return;
    advisory_unlock_all(locks);
    lock_owner_free(&locks->owner);
    mem_free(locks);
}

static Held **bucket_of(const AdvisoryLocks *locks, const AdvisoryKey *key)
{
    uint64_t hash = hash_u64((uint64_t)key->high << 32 | (uint32_t)key->low);

    return &locks->buckets[hash & (locks->buckets_count - 1)];
}

static Held *find(AdvisoryLocks *locks, const AdvisoryKey *key, bool shared)
{
    for (Held *held = locks->held_count ? *bucket_of(locks, key) : NULL; held; held = held->next) {
        if (held->key.database == key->database && held->key.high == key->high &&
            held->key.low == key->low && held->key.pair == key->pair && held->shared == shared)
            return held;
    }
    return NULL;
}

static void put_in_bucket(AdvisoryLocks *locks, Held *held)
{
    Held **bucket = bucket_of(locks, &held->key);

    held->next = *bucket;
    *bucket = held;
}

static void grow(AdvisoryLocks *locks)
{
    mem_free(locks->buckets);
    locks->buckets_count = MAX(locks->buckets_count * 2, 8);
    locks->buckets = mem_alloc_zero(sizeof(Held *) * locks->buckets_count);
    locks->listed = mem_realloc(locks->listed, sizeof(Held *) * locks->buckets_count);
    for (uint32_t i = 0; i < locks->held_count; i++)
        put_in_bucket(locks, locks->listed[i]);
}

static Held *add(AdvisoryLocks *locks, const AdvisoryKey *key, bool shared)
{
    Held *held = mem_alloc_zero(sizeof *held);

    if (locks->held_count == locks->buckets_count)
        grow(locks);
    *held = (Held){.key = *key, .shared = shared, .at = locks->held_count++};
    ASSERT(locks->held_count == locks->owner.held_count);
    locks->listed[held->at] = held;
    put_in_bucket(locks, held);
    return held;
}

static void list_as_recent(AdvisoryLocks *locks, Held *held)
{
    if (held->recent_link)
        return;
    held->next_recent = locks->recent;
    if (held->next_recent)
        held->next_recent->recent_link = &held->next_recent;
    held->recent_link = &locks->recent;
    locks->recent = held;
}

static void unlist_as_recent(Held *held)
{
    if (held->recent_link == NULL)
        return;
    *held->recent_link = held->next_recent;
    if (held->next_recent)
        held->next_recent->recent_link = held->recent_link;
    held->recent_link = NULL;
    held->since_mark = 0;
}

Status advisory_lock(Ctx *ctx, AdvisoryLocks *locks, Txn *txn, const AdvisoryRequest *request,
                     bool *granted)
{
    Status st = OK;
    char bytes[KEY_BYTES];
    LockTag tag = tag_of(&request->key, bytes);
    uint8_t mode = mode_of(request->shared);
    Held *held = request->transaction ? NULL : find(locks, &request->key, request->shared);

    *granted = true;
    txn_follow_holders(txn);
    if (request->transaction)
        return txn_lock_here(ctx, txn, &tag, mode, request->wait ? request->deadline_ns : 0,
                             granted);
    if (held == NULL) {
        if (lock_acquire(locks->table, &locks->owner, &tag, mode, false) != LOCK_GRANTED) {
            TRY(txn_lock_here(ctx, txn, &tag, mode, request->wait ? request->deadline_ns : 0,
                              granted));
            if (!*granted)
                goto done;
            /* Locks of one session do not collide. */
            LockAnswer answer = lock_acquire(locks->table, &locks->owner, &tag, mode, false);
            ASSERT(answer == LOCK_GRANTED);
            txn_unlock_last(txn, &tag, mode);
        }
        held = add(locks, &request->key, request->shared);
    }
    held->count++;
    held->since_mark++;
    list_as_recent(locks, held);
done:
    return st;
}

static void drop(AdvisoryLocks *locks, Held *held)
{
    Held **link = bucket_of(locks, &held->key);
    Held *newest = locks->listed[--locks->held_count];

    lock_release_unordered(locks->table, &locks->owner, held->at);
    newest->at = held->at;
    locks->listed[newest->at] = newest;
    while (*link != held)
        link = &(*link)->next;
    *link = held->next;
    unlist_as_recent(held);
    mem_free(held);
}

bool advisory_unlock(AdvisoryLocks *locks, const AdvisoryKey *key, bool shared)
{
    Held *held = find(locks, key, shared);

    if (held == NULL)
        return false;
    if (--held->count == 0)
        drop(locks, held);
    else
        held->since_mark = MIN(held->since_mark, held->count);
    return true;
}

void advisory_unlock_all(AdvisoryLocks *locks)
{
    if (locks->held_count)
        lock_release(locks->table, &locks->owner, 0);
    for (uint32_t i = 0; i < locks->held_count; i++)
        mem_free(locks->listed[i]);
    mem_free(locks->listed);
    mem_free(locks->buckets);
    locks->listed = locks->buckets = NULL;
    locks->recent = NULL;
    locks->buckets_count = locks->held_count = 0;
}

void advisory_mark(AdvisoryLocks *locks)
{
    while (locks->recent)
        unlist_as_recent(locks->recent);
}

void advisory_undo(AdvisoryLocks *locks)
{
    for (Held *held = locks->recent, *next; held; held = next) {
        next = held->next_recent;
        held->count -= held->since_mark;
        unlist_as_recent(held);
        if (held->count == 0)
            drop(locks, held);
    }
}

bool advisory_holds_any(const AdvisoryLocks *locks)
{
    return locks->owner.held_count > 0;
}
