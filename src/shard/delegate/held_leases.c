// SPDX-License-Identifier: Apache-2.0
//
// The leases that a follower has or wants: one for each database that its sessions have used
// lately. Every renewal lists them all, and its answer says which still hold. Under the Holder's
// mutex.
#include "shard/delegate/delegate.h"

/* History is asked for while a database has been used this recently. */
#define BUSY_NS (1000 * SHARD_MS_NS)

static uint64_t cover_key(const LockTag *tag, uint8_t mode)
{
    return (uint64_t)tag->kind << 40 | (uint64_t)mode << 32 | tag->object;
}

bool held_lease_covers(const HeldLease *lease, const LockTag *tag, uint8_t mode)
{
    return u64map_get(lease->cover, cover_key(tag, mode)) != NULL;
}

HeldLease *held_leases_find(const Holder *self, Oid database)
{
    HeldLease *lease = u64map_get(self->leases, database);

    return lease && lease->id &&
                   storage_durable_ts(self->coordinator->node->storage) >= lease->from_ts
               ? lease
               : NULL;
}

void held_leases_want(Holder *self, Oid database, int64_t now_ns)
{
    HeldLease *lease = u64map_get(self->leases, database);

    ASSERT(database != 0);
    if (!lease) {
        lease = mem_alloc(sizeof *lease);
        *lease = (HeldLease){.next = self->newest_lease, .database = database};
        u64map_put(self->leases, database, lease);
        self->newest_lease = lease;
        self->has_news = true;
    }
    lease->used_ns = now_ns;
}

static void drop(HeldLease *lease)
{
    scope_close(lease->scope);
    *lease =
        (HeldLease){.next = lease->next, .database = lease->database, .used_ns = lease->used_ns};
}

void held_leases_drop(Holder *self, Oid database)
{
    HeldLease *lease = u64map_get(self->leases, database);

    if (lease)
        drop(lease);
}

void held_leases_forget(Holder *self, int64_t since_ns)
{
    for (HeldLease **at = &self->newest_lease; *at;) {
        HeldLease *lease = *at;

        if (lease->used_ns >= since_ns) {
            at = &lease->next;
            continue;
        }
        *at = lease->next;
        u64map_remove(self->leases, lease->database);
        drop(lease);
        mem_free(lease);
    }
}

bool held_leases_ask(Holder *self, StrBuf *out)
{
    int64_t now_ns = clock_mono_ns();
    bool asks_history = false;
    StrBuf list = {0};

    for (HeldLease *lease = self->newest_lease; lease; lease = lease->next) {
        bytes_put_u32(&list, lease->database);
        bytes_put_u64(&list, lease->id);
        lease->is_asked = true;
        lease->asks_history = lease->only_set && now_ns - lease->used_ns < BUSY_NS;
        lease->has_history &= lease->asks_history;
        asks_history |= lease->asks_history;
    }
    bytes_put_str(out, strbuf_str(&list));
    strbuf_free(&list);
    return asks_history;
}

static void take(HeldLease *lease, uint64_t id, Timestamp from_ts, SetId only_set, Str cover)
{
    ByteReader locks = {.rest = cover};
    uint8_t mode;
    LockTag tag;

    lease->id = id;
    lease->from_ts = from_ts;
    lease->only_set = set_id_is_valid(only_set) ? only_set : 0;
    lease->scope = scope_open(NULL, "lease");
    lease->cover = u64map_new(lease->scope);
    lease->blocks = u64map_new(lease->scope);
    while (lock_item_decode(&locks, &tag, &mode))
        u64map_put(lease->cover, cover_key(&tag, mode), lease);
}

bool held_leases_renew(Holder *self, ByteReader *reply)
{
    bool has_all = true;

    while (reply->rest.len && !reply->bad) {
        HeldLease *lease = u64map_get(self->leases, bytes_take_u32(reply));
        uint64_t id = bytes_take_u64(reply);
        Timestamp from_ts = bytes_take_u64(reply);
        SetId only_set = bytes_take_u32(reply);
        Str cover = bytes_take_str(reply);

        if (reply->bad || !lease || !lease->is_asked) /* a recall has overtaken the answer */
            continue;
        lease->is_asked = false;
        lease->has_history = lease->asks_history;
        if (id == lease->id)
            continue;
        drop(lease);
        if (id)
            take(lease, id, from_ts, only_set, cover);
    }
    for (HeldLease *lease = self->newest_lease; lease; lease = lease->next) {
        if (lease->is_asked)
            drop(lease);
        has_all &= lease->id != 0;
    }
    return has_all;
}
