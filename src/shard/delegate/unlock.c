// SPDX-License-Identifier: Apache-2.0
//
// A follower's transaction has rolled back to a savepoint. Its proxy leaves the queue that it may
// be in, and gives back the locks that the transaction no longer has. Any thread of the leader.
#include "shard/delegate/delegate.h"

static bool is_listed(Str locks, const LockTag *tag, uint8_t mode)
{
    ByteReader list = {.rest = locks};
    uint8_t listed_mode;
    LockTag listed;

    while (lock_item_decode(&list, &listed, &listed_mode)) {
        if (listed.kind == tag->kind && listed.object == tag->object && listed_mode == mode &&
            str_equal(listed.key, tag->key))
            return true;
    }
    return list.bad;
}

static void keep_only_locked(Grantor *self, Proxy *proxy, Str kept)
{
    uint8_t mode;
    LockTag tag;

    lock_cancel(grantor_locks(self), &proxy->owner);
    for (uint32_t i = proxy->owner.held_count; i-- > 0;) {
        lock_held_at(&proxy->owner, i, &tag, &mode);
        if (!is_listed(kept, &tag, mode))
            lock_release_one(grantor_locks(self), &proxy->owner, &tag, mode);
    }
    proxy->locks_bytes = kept.len;
}

Status unlock_serve(Ctx *ctx, Served *call)
{
    Grantor *self = call->coordinator->grantor;
    Claim claim;

    claim_decode(&call->body, &claim);
    Str kept = bytes_take_str(&call->body);
    if (call->body.bad)
        return call_check(ctx, &call->body);
    mutex_lock(&self->mutex);
    Proxy *proxy = proxies_ensure_locked(self, &claim);
    bool is_free = proxy && proxy->users == 0;
    if (is_free)
        keep_only_locked(self, proxy, kept);
    mutex_unlock(&self->mutex);
    return is_free ? OK : storage_leader_changed(ctx);
}
