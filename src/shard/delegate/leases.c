// SPDX-License-Identifier: Apache-2.0
//
// The leases of an epoch, on the leader. One begins when a follower asks for its database and that
// database's definitions are unlocked. It covers the tables whose locks were free. Only the
// grantor's thread takes and releases their locks, or frees them.
#include "catalog/large/large_object.h"
#include "catalog/partition/partition.h"
#include "catalog/table_layout.h"
#include "catalog/table_shards.h"
#include "shard/delegate/delegate.h"

/* A lease that nobody has asked for during this time is ended. */
#define UNWANTED_NS (60000 * SHARD_MS_NS)

static void on_conflict(void *arg)
{
    Lease *lease = arg;

    lease->is_recalled = true;
    grantor_wake(lease->grantor);
}

static Lease *ensure_locked(Grantor *self, Oid database)
{
    Lease *lease = u64map_get(self->leases, database);

    ASSERT(database != 0);
    if (!lease) {
        lease = mem_alloc(sizeof *lease);
        *lease = (Lease){.next = self->newest_lease, .grantor = self, .database = database};
        lock_owner_init(&lease->owner, 0, on_conflict, lease);
        lease->owner.is_recallable = true;
        u64map_put(self->leases, database, lease);
        self->newest_lease = lease;
    }
    lease->asked_ns = clock_mono_ns();
    return lease;
}

/* Others only add leases in front of it, so the grantor's thread can follow it without the mutex.
 */
static Lease *first_lease(Grantor *self)
{
    mutex_lock(&self->mutex);
    Lease *lease = self->newest_lease;
    mutex_unlock(&self->mutex);
    return lease;
}

static bool is_held(const Lease *lease)
{
    return lease->owner.held_count > 0;
}

// --- beginning ----------------------------------------------------------------------------------

typedef struct Covering {
    Scope *scope;
    U64Map *leases; /* those that are beginning, by database */
    const Catalog *catalog;
} Covering;

static bool try_lock(Lease *lease, LockTag tag, uint8_t mode)
{
    return lock_acquire(grantor_locks(lease->grantor), &lease->owner, &tag, mode, false) ==
           LOCK_GRANTED;
}

static bool lock_or_miss(Lease *lease, LockTag tag, uint8_t mode)
{
    bool is_granted = try_lock(lease, tag, mode);

    if (!is_granted)
        lock_item_encode(&lease->missed, &tag, mode);
    return is_granted;
}

static void note_sets(Lease *lease, Scope *scope, const Table *table)
{
    Storage *home = lease->grantor->coordinator->node->storage;
    RelationId *relations = NULL;
    Ctx ctx;

    ctx_init(&ctx);
    uint32_t count = table_relations(scope, table, &relations);
    for (uint32_t i = 0; i < count && !lease->is_spread; i++) {
        ShardMap *map = NULL;

        lease->is_spread = rows_read_map(&ctx, scope, home, relations[i], &map) != OK || !map;
        for (uint32_t k = 0; !lease->is_spread && k < map->count; k++) {
            lease->is_spread = lease->only_set && lease->only_set != map->shards[k].set;
            lease->only_set = map->shards[k].set;
        }
    }
    ctx_free(&ctx);
}

static Status note_large_object(Ctx *ctx UNUSED, void *arg, Str key, Str row UNUSED)
{
    Lease *lease = arg;

    lease->is_spread = large_key_database(key) == lease->database;
    return STATUS_ENOUGH;
}

static bool lacks_large_objects(Lease *lease, Scope *scope)
{
    KeyPlace first = {RELATION_LARGE_OBJECTS, large_first_key(scope, lease->database)};
    Ctx ctx;

    ctx_init(&ctx);
    Status st = rows_each(&ctx, lease->grantor->coordinator->node->storage, &first,
                          note_large_object, lease);
    ctx_free(&ctx);
    return st == OK && !lease->is_spread;
}

/* Large objects are in the home group. Where there are some, the lock would only be in the way. */
static void confirm_only_set(Lease *lease, Scope *scope)
{
    if (!lease->only_set || lease->is_spread || !lacks_large_objects(lease, scope) ||
        !try_lock(lease, definitions_lock(&lease->database), table_lock_bit(TABLE_EXCLUSIVE)) ||
        !lacks_large_objects(lease, scope))
        lease->only_set = 0;
}

static bool cover_object(void *arg, const Object *object)
{
    const Covering *covering = arg;
    Lease *lease = u64map_get(covering->leases, object->database);

    if (!lease)
        return true;
    const Table *table = object->kind == OBJECT_TABLE ? (const Table *)object : NULL;
    bool has_rows =
        table && !catalog_partition_key(covering->catalog, covering->scope, object->oid);
    bool is_reference = has_rows && !relation_is_sharded(table->relation_id);
    LockTag tag = {.kind = LOCK_TABLE, .object = object->oid};
    RelationId *relations = NULL;

    if (has_rows && !lease->is_spread)
        note_sets(lease, covering->scope, table);
    if ((is_reference && !table_layout(table->options).is_reference) ||
        !lock_or_miss(lease, tag, table_lock_bit(is_reference ? TABLE_SHARE : TABLE_ROW_EXCLUSIVE)))
        return true;
    for (TableLock mode = TABLE_ACCESS_SHARE;
         mode <= (is_reference ? TABLE_ROW_SHARE : TABLE_ROW_EXCLUSIVE); mode++)
        lock_item_encode(&lease->cover, &tag, table_lock_bit(mode));
    uint32_t count = has_rows ? table_relations(covering->scope, table, &relations) : 0;
    for (uint32_t i = 0; i < count; i++) {
        tag = (LockTag){.kind = LOCK_BULK, .object = relations[i]};
        if (lock_or_miss(lease, tag, BULK_INTENT))
            lock_item_encode(&lease->cover, &tag, BULK_INTENT);
        tag.kind = LOCK_ROW;
        if (is_reference)
            lock_item_encode(&lease->cover, &tag, ROW_KEY_SHARE);
    }
    return true;
}

static bool is_wanted_locked(const Lease *lease, int64_t now_ns)
{
    return now_ns - lease->asked_ns < DELEGATION_NS && now_ns >= lease->rests_until_ns;
}

static bool lock_leases(Grantor *self, bool takes_all)
{
    Covering covering = {.scope = scope_open(NULL, "delegation")};
    int64_t now_ns = clock_mono_ns();

    covering.leases = u64map_new(covering.scope);
    mutex_lock(&self->mutex);
    for (Lease *lease = self->newest_lease; lease; lease = lease->next) {
        if (!is_held(lease) && (takes_all || is_wanted_locked(lease, now_ns)) &&
            try_lock(lease, definitions_lock(&lease->database), table_lock_bit(TABLE_SHARE))) {
            lease->began_ns = now_ns;
            u64map_put(covering.leases, lease->database, lease);
        }
    }
    mutex_unlock(&self->mutex);
    bool has_any = u64map_count(covering.leases) > 0;
    if (has_any) {
        covering.catalog = catalog_open(self->coordinator->node->catalogs, covering.scope, 0, NULL);
        catalog_each(covering.catalog, OBJECT_TABLE, cover_object, &covering);
        catalog_each(covering.catalog, OBJECT_VIEW, cover_object, &covering);
        catalog_each(covering.catalog, OBJECT_SEQUENCE, cover_object, &covering);
    }
    uint64_t database;
    void *lease;
    for (uint32_t at = 0; u64map_next(covering.leases, &at, &database, &lease);)
        confirm_only_set(lease, covering.scope);
    scope_close(covering.scope);
    return has_any;
}

bool leases_lock_wanted(Grantor *self)
{
    return lock_leases(self, false);
}

static bool want_database(void *grantor, const Object *database)
{
    ensure_locked(grantor, database->oid);
    return true;
}

void leases_lock_all(Grantor *self)
{
    Scope *scope = scope_open(NULL, "delegation");
    const Catalog *catalog = catalog_open(self->coordinator->node->catalogs, scope, 0, NULL);

    mutex_lock(&self->mutex);
    catalog_each(catalog, OBJECT_DATABASE, want_database, self);
    mutex_unlock(&self->mutex);
    scope_close(scope);
    lock_leases(self, true);
}

void leases_offer(Grantor *self, Timestamp from_ts)
{
    mutex_lock(&self->mutex);
    ASSERT(self->epoch && from_ts >= self->epoch);
    for (Lease *lease = self->newest_lease; lease; lease = lease->next) {
        if (is_held(lease) && !lease->id) {
            lease->id = self->last_lease_id = MAX(self->last_lease_id + 1, from_ts);
            lease->from_ts = from_ts;
        }
    }
    mutex_unlock(&self->mutex);
}

// --- granting -----------------------------------------------------------------------------------

bool leases_grant_locked(Grantor *self, const Grantee *grantee, Str asked, StrBuf *reply)
{
    bool has_all = true;

    for (ByteReader list = {.rest = asked}; list.rest.len;) {
        Oid database = bytes_take_u32(&list);
        uint64_t known_id = bytes_take_u64(&list);

        if (list.bad || !database)
            break;
        Lease *lease = ensure_locked(self, database);
        uint64_t id = grantee && !lease->is_recalled ? lease->id : 0;
        has_all &= id != 0;
        if (!grantee)
            continue;
        if (id)
            lease->grantees |= UINT64_C(1) << (grantee - self->grantees);
        bytes_put_u32(reply, database);
        bytes_put_u64(reply, id);
        bytes_put_u64(reply, lease->from_ts);
        bytes_put_u32(reply, id ? lease->only_set : 0);
        bytes_put_str(reply, id && id != known_id ? strbuf_str(&lease->cover) : STR(""));
    }
    return has_all;
}

bool leases_has_locked(const Grantor *self, uint64_t id)
{
    const Lease *lease = id ? self->newest_lease : NULL;

    while (lease && lease->id != id)
        lease = lease->next;
    return lease != NULL;
}

// --- ending -------------------------------------------------------------------------------------

static void release_locked(Lease *lease)
{
    lease->id = lease->from_ts = lease->grantees = 0;
    lock_release(grantor_locks(lease->grantor), &lease->owner, 0);
    lease->only_set = 0;
    lease->is_recalled = lease->is_spread = false;
    loans_end_locked(lease);
    strbuf_free(&lease->cover);
    strbuf_free(&lease->missed);
}

static void free_unwanted_locked(Grantor *self, int64_t since_ns)
{
    for (Lease **at = &self->newest_lease; *at;) {
        Lease *lease = *at;

        if (is_held(lease) || lease->asked_ns >= since_ns) {
            at = &lease->next;
            continue;
        }
        *at = lease->next;
        u64map_remove(self->leases, lease->database);
        lock_owner_free(&lease->owner);
        mem_free(lease);
    }
}

void leases_release_all_locked(Grantor *self)
{
    for (Lease *lease = self->newest_lease; lease; lease = lease->next)
        release_locked(lease);
}

void leases_free_all_locked(Grantor *self)
{
    leases_release_all_locked(self);
    free_unwanted_locked(self, INT64_MAX);
}

static bool can_widen(Lease *lease)
{
    ByteReader missed = {.rest = strbuf_str(&lease->missed)};
    uint8_t mode;
    LockTag tag;

    while (lock_item_decode(&missed, &tag, &mode)) {
        if (try_lock(lease, tag, mode))
            return true;
    }
    return false;
}

static bool is_due(Lease *lease)
{
    int64_t now_ns = clock_mono_ns();

    return lease->is_recalled || now_ns - lease->asked_ns > UNWANTED_NS ||
           (now_ns - lease->began_ns > WIDEN_NS && can_widen(lease));
}

void leases_end_due(Ctx *ctx, Grantor *self)
{
    for (Lease *lease = first_lease(self); lease; lease = lease->next) {
        if (!is_held(lease) || !is_due(lease))
            continue;
        mutex_lock(&self->mutex);
        lease->is_recalled = true; /* its grantees no longer change */
        mutex_unlock(&self->mutex);
        if (!grantor_recall(ctx, self, (Recall){lease->id, lease->database, lease->grantees}))
            return;
        bool is_eager = shard_failpoint_is_set(self->coordinator->service, EAGER_LEASES);
        mutex_lock(&self->mutex);
        release_locked(lease);
        lease->rests_until_ns = is_eager ? 0 : clock_mono_ns() + PAUSE_NS;
        mutex_unlock(&self->mutex);
    }
    mutex_lock(&self->mutex);
    free_unwanted_locked(self, clock_mono_ns() - UNWANTED_NS);
    mutex_unlock(&self->mutex);
}
