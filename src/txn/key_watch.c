// SPDX-License-Identifier: Apache-2.0
//
// Keys are noted in the commit's critical section, so every commit is either noted or installed by
// the time that a call returns. See key_watch.h.
#include "txn/key_watch.h"

#include "storage/sharded/shard_storage.h"
#include "storage/write/load.h"
#include "txn/txn_int.h"

#define KEYS_BYTES_MAX ((size_t)64 << 20)

void key_watch_set(TxnManager *manager, const RelationId *relations, uint32_t count)
{
    KeyWatch *watch = &manager->watch;

    mutex_lock(&watch->mutex);
    watch->relations = relations;
    watch->count = count;
    watch->is_incomplete = false;
    strbuf_free(&watch->keys);
    mutex_unlock(&watch->mutex);
    storage_raise_clock(manager->storage, 0);
}

bool key_watch_drain(TxnManager *manager, StrBuf *out)
{
    KeyWatch *watch = &manager->watch;

    strbuf_free(out);
    mutex_lock(&watch->mutex);
    bool is_complete = !watch->is_incomplete;
    *out = watch->keys;
    watch->keys = (StrBuf){0};
    mutex_unlock(&watch->mutex);
    storage_raise_clock(manager->storage, 0);
    return is_complete;
}

static void note_relation_locked(KeyWatch *watch, const WriteSet *writes, uint32_t at)
{
    Scope *scope = scope_open(NULL, "watched keys");
    WriteIter *iter = writeset_iter_new(scope, writes);
    WriteItem item;

    while (!watch->is_incomplete && writeset_iter_next(iter, &item) &&
           item.relation <= watch->relations[at]) {
        if (item.relation < watch->relations[at])
            continue;
        bytes_put_u32(&watch->keys, at);
        bytes_put_str(&watch->keys, item.key);
        watch->is_incomplete = watch->keys.len > KEYS_BYTES_MAX;
    }
    scope_close(scope);
}

void key_watch_note(KeyWatch *watch, const WriteSet *writes)
{
    mutex_lock(&watch->mutex);
    for (uint32_t i = 0; i < watch->count; i++) {
        watch->is_incomplete |= writeset_has_load(writes, watch->relations[i]);
        if (writeset_has_relation(writes, watch->relations[i]))
            note_relation_locked(watch, writes, i);
    }
    mutex_unlock(&watch->mutex);
}
