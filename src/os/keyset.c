// SPDX-License-Identifier: Apache-2.0
//
// A list of keys, newest first. Whoever replaces a file holds the mutex, and pinning takes it
// briefly. See keyset.h.
#include "os/keyset.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/secret.h"
#include "os/thread.h"

#define CANCEL_CHECK_NS INT64_C(50000000)

struct KeySet {
    _Atomic(DataKey *) newest;
    _Atomic bool interrupted;
    Mutex mutex;
    Condition unpinned;
    uint32_t pins;
};

KeySet *keyset_new(void)
{
    KeySet *set = mem_alloc_zero(sizeof *set);

    mutex_init(&set->mutex);
    condition_init(&set->unpinned);
    return set;
}

void keyset_free(KeySet *set)
{
    if (!set)
        return;
    ASSERT(set->pins == 0);
    for (DataKey *key = set->newest, *older; key; key = older) {
        older = key->older;
        secret_free(key->bytes);
        mem_free(key);
    }
    condition_free(&set->unpinned);
    mutex_free(&set->mutex);
    mem_free(set);
}

void keyset_add(KeySet *set, uint32_t id, const uint8_t key[CIPHER_KEY_BYTES])
{
    DataKey *added = mem_alloc(sizeof *added);

    *added = (DataKey){set->newest, id, memcpy(secret_new(), key, CIPHER_KEY_BYTES)};
    ASSERT(!added->older || added->older->id < id);
    atomic_store(&set->newest, added);
}

const DataKey *keyset_newest(const KeySet *set)
{
    return atomic_load(&set->newest);
}

const DataKey *keyset_find(const KeySet *set, uint32_t id)
{
    const DataKey *key = keyset_newest(set);

    while (key && key->id != id)
        key = key->older;
    return key;
}

void keyset_pin(KeySet *set)
{
    mutex_lock(&set->mutex);
    set->pins++;
    mutex_unlock(&set->mutex);
}

void keyset_unpin(KeySet *set)
{
    mutex_lock(&set->mutex);
    ASSERT(set->pins > 0);
    set->pins--;
    condition_broadcast(&set->unpinned);
    mutex_unlock(&set->mutex);
}

Status keyset_begin_replace(Ctx *ctx, KeySet *set)
{
    Status st = OK;

    mutex_lock(&set->mutex);
    while (set->pins && (st = keyset_check_cancel(ctx, set)) == OK)
        condition_wait_until(&set->unpinned, &set->mutex, clock_mono_ns() + CANCEL_CHECK_NS);
    if (st != OK)
        mutex_unlock(&set->mutex);
    return st;
}

void keyset_end_replace(KeySet *set)
{
    mutex_unlock(&set->mutex);
}

void keyset_interrupt(KeySet *set)
{
    atomic_store(&set->interrupted, true);
}

Status keyset_check_cancel(Ctx *ctx, const KeySet *set)
{
    if (!atomic_load(&set->interrupted))
        return ctx_check_cancel(ctx);
    error_raise(ctx, E_OBJECT_IN_USE, "a directory was closed during key rotation");
    error_hint(ctx, "Nothing is lost. Repeat the call.");
    return E_OBJECT_IN_USE;
}
