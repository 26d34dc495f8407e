// SPDX-License-Identifier: Apache-2.0
//
// See advisory.h. A session's own locks have an owner that never waits: its transaction waits for
// the lock, hands it over, and lets go.
#include "txn/advisory.h"

#include "base/memory.h"
#include "txn/lock.h"
#include "txn/shown.h"

#define KEY_BYTES 9

typedef struct Held {
    AdvisoryKey key;
    bool shared;
    uint32_t count;
    uint32_t since_mark;
} Held;

struct AdvisoryLocks {
    LockTable *table;
    LockOwner owner;
    Held *held;
    uint32_t held_count;
    uint32_t held_cap;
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
    mem_free(locks->held);
    mem_free(locks);
}

static Held *find(AdvisoryLocks *locks, const AdvisoryKey *key, bool shared)
{
    for (uint32_t i = 0; i < locks->held_count; i++) {
        Held *held = &locks->held[i];
        if (held->key.database == key->database && held->key.high == key->high &&
            held->key.low == key->low && held->key.pair == key->pair && held->shared == shared)
            return held;
    }
    return NULL;
}

static Held *add(AdvisoryLocks *locks, const AdvisoryKey *key, bool shared)
{
    if (locks->held_count == locks->held_cap) {
        locks->held_cap = locks->held_cap ? locks->held_cap * 2 : 8;
        locks->held = mem_realloc(locks->held, sizeof(Held) * locks->held_cap);
    }
    Held *held = &locks->held[locks->held_count++];
    *held = (Held){.key = *key, .shared = shared};
    return held;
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
done:
    return st;
}

static void drop(AdvisoryLocks *locks, Held *held)
{
    char bytes[KEY_BYTES];
    LockTag tag = tag_of(&held->key, bytes);

    lock_release_one(locks->table, &locks->owner, &tag, mode_of(held->shared));
    *held = locks->held[--locks->held_count];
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
    while (locks->held_count)
        drop(locks, &locks->held[locks->held_count - 1]);
}

void advisory_mark(AdvisoryLocks *locks)
{
    for (uint32_t i = 0; i < locks->held_count; i++)
        locks->held[i].since_mark = 0;
}

void advisory_undo(AdvisoryLocks *locks)
{
    for (uint32_t i = locks->held_count; i-- > 0;) {
        Held *held = &locks->held[i];
        held->count -= held->since_mark;
        held->since_mark = 0;
        if (held->count == 0)
            drop(locks, held);
    }
}

bool advisory_holds_any(const AdvisoryLocks *locks)
{
    return locks->owner.held_count > 0;
}
