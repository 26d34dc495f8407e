// SPDX-License-Identifier: Apache-2.0
//
// See bulk.h. An escalation is an open-addressed set of key hashes with their modes. Its owner adds
// to it under its mutex; once frozen it is read without one. Those who need one of its keys wait
// for a LOCK_BULK lock that its owner holds under a key of its own.
#include "base/hash.h"
#include "base/memory.h"
#include "os/clock.h"
#include "storage/write/load.h"
#include "txn/lock_int.h"
#include "txn/txn_int.h"

#define ESCALATE_ROWS       50000
/* The same for the first time, once the transaction has that many in all relations together. Else
   each shard and each partition would take as much memory as a table. Also where
   keeps_all_locks holds, since a hash costs far less time than a lock entry. */
#define ESCALATE_EARLY_ROWS 256
/* About what a lock entry takes. So many bytes of a key count as another row. */
#define ENTRY_BYTES         128
#define SLOTS_MIN           1024u
/* 64 MiB. With more keys than these slots hold, all keys count as locked in the modes used. */
#define SLOTS_MAX           (1u << 23)
#define MODES_MASK          UINT64_C(0xFF)

struct Escalation {
    Escalation *next;       /* in the manager's list */
    Escalation *next_owned; /* in the owner's */
    _Atomic uint32_t refs;
    _Atomic bool has_ended;
    RelationId relation;
    const Txn *owner;
    uint32_t held_at; /* the owner's held_count just after its lock was taken */
    uint64_t name[2]; /* the key of that lock */
    Mutex mutex;
    bool is_frozen;
    uint8_t modes;     /* of all keys together */
    bool has_all_keys; /* in these modes */
    uint64_t *slots;   /* a hash, with modes in its low byte; 0: free */
    uint32_t slots_count, keys_count;
    MemoryHome slots_home;
    MemoryPool *pool;
    bool has_range;
    StrBuf low, high; /* what was loaded, both inclusive */
};

static LockTag tag_of(const Escalation *self)
{
    return (LockTag){LOCK_BULK, self->relation, {(const char *)self->name, sizeof self->name}};
}

static void free_slots(uint64_t *slots, uint32_t count, MemoryHome home)
{
    if (slots)
        memory_pool_free(slots, count * sizeof *slots, home);
}

static void unref(Escalation *self)
{
    if (atomic_fetch_sub(&self->refs, 1) > 1)
        return;
    mutex_free(&self->mutex);
    strbuf_free(&self->low);
    strbuf_free(&self->high);
    free_slots(self->slots, self->slots_count, self->slots_home);
    mem_free(self);
}

// --- the set of keys ----------------------------------------------------------------------------

static uint64_t *find_slot(const Escalation *self, uint64_t hash)
{
    uint32_t at = (uint32_t)(hash >> 32) & (self->slots_count - 1);

    while (self->slots[at] && (self->slots[at] ^ hash) > MODES_MASK)
        at = (at + 1) & (self->slots_count - 1);
    return &self->slots[at];
}

/* The sets are accessed at random, so they would be very slow in the pool's temporary files. Those
   of one transaction may take half of the pool. */
static bool has_room(const Escalation *self, uint32_t count)
{
    uint64_t all = count;

    for (const Escalation *at = self->owner->bulk.owned; at; at = at->next_owned)
        all += at == self ? 0 : at->slots_count;
    return count <= SLOTS_MAX && all * sizeof *self->slots <= self->pool->bytes_max / 2;
}

/* Without room for more keys, all keys count as locked. */
static void grow(Escalation *self)
{
    uint64_t *old = self->slots;
    uint32_t old_count = self->slots_count, count = 2 * MAX(old_count, SLOTS_MIN);
    MemoryHome old_home = self->slots_home;
    size_t bytes = count * sizeof *old;

    self->slots = NULL;
    if (has_room(self, count))
        self->slots =
            memory_pool_alloc(self->pool, alignof(max_align_t), bytes, 0, NULL, &self->slots_home);
    self->has_all_keys = self->slots == NULL;
    self->slots_count = self->slots ? count : 0;
    if (self->slots)
        memset(self->slots, 0, bytes);
    for (uint32_t i = 0; self->slots && i < old_count; i++) {
        if (old[i])
            *find_slot(self, old[i]) = old[i];
    }
    free_slots(old, old_count, old_home);
}

static void add_key(Escalation *self, Str key, uint8_t mode)
{
    ASSERT(!self->is_frozen); /* TXN-10 */
    self->modes |= (uint8_t)(1u << mode);
    if (!self->has_all_keys && self->keys_count >= self->slots_count / 4 * 3)
        grow(self);
    if (self->has_all_keys)
        return;
    uint64_t hash = hash_str(key) & ~MODES_MASK, *slot = find_slot(self, hash);
    self->keys_count += *slot == 0;
    *slot |= hash | 1u << mode;
}

static bool is_in_range(const Escalation *self, Str key)
{
    return self->has_range && str_compare(strbuf_str(&self->low), key) <= 0 &&
           str_compare(key, strbuf_str(&self->high)) <= 0;
}

static bool conflicts(const Escalation *self, Str key, uint8_t mode)
{
    uint8_t modes = self->has_all_keys ? self->modes : 0;

    if (self->slots)
        modes = (uint8_t)(*find_slot(self, hash_str(key) & ~MODES_MASK) & MODES_MASK);
    if (is_in_range(self, key))
        modes |= 1u << ROW_INSERTED;
    return modes & lock_conflicts_of(LOCK_ROW, mode);
}

// --- the owner ----------------------------------------------------------------------------------

static Escalation *publish(Txn *txn, RelationId relation, const uint64_t name[2])
{
    Escalations *all = &txn->manager->escalations;
    Escalation *self = mem_alloc_zero(sizeof *self);

    self->refs = 1;
    self->relation = relation;
    self->owner = txn;
    self->pool = storage_pool(txn->manager->storage);
    memcpy(self->name, name, sizeof self->name);
    mutex_init(&self->mutex);
    LockTag tag = tag_of(self);
    LockAnswer answer = lock_acquire(txn->manager->locks, &txn->owner, &tag, BULK_ESCALATED, false);
    ASSERT(answer == LOCK_GRANTED);
    self->held_at = txn->owner.held_count;
    self->next_owned = txn->bulk.owned;
    txn->bulk.owned = self;
    mutex_lock(&all->mutex);
    self->next = all->first;
    all->first = self;
    all->count++;
    mutex_unlock(&all->mutex);
    return self;
}

static void end_newest(Txn *txn)
{
    Escalations *all = &txn->manager->escalations;
    Escalation *self = txn->bulk.owned, **link = &all->first;
    BulkState *state = bulk_find(&txn->bulk, self->relation);

    if (state && state->own == self)
        state->own = NULL;
    txn->bulk.owned = self->next_owned;
    mutex_lock(&all->mutex);
    while (*link != self)
        link = &(*link)->next;
    *link = self->next;
    all->count--;
    mutex_unlock(&all->mutex);
    self->has_ended = true;
    unref(self);
}

/* TXN-10: it is published before the second look, so whoever enters later finds it. */
static void escalate(Txn *txn, BulkState *state)
{
    LockTable *locks = txn->manager->locks;
    LockTag intent = {.kind = LOCK_BULK, .object = state->relation};
    uint64_t name[2] = {txn->id << 24 ^ txn->owner.held_count, (uint64_t)clock_wall_us()};

    if (txn->remote.is_delegated || lock_has_others(locks, &txn->owner, &intent))
        return;
    state->own = publish(txn, state->relation, name);
    state->is_loading = false;
    state->has_escalated = true;
    if (lock_has_others(locks, &txn->owner, &intent)) {
        end_newest(txn);
        lock_release(locks, &txn->owner, txn->owner.held_count - 1);
    }
}

/* An escalation does not give single keys back, and is restored with all keys after PREPARE.
   Neither matters for the rows that the only statement of a local transaction changes. */
static bool keeps_all_locks(const Txn *txn, uint8_t mode)
{
    return (mode == ROW_WRITTEN || mode == ROW_WRITTEN_NO_KEY) && txn->options.autocommit &&
           txn->frames == 0 && !txn->is_branch && !txn_can_shard(txn);
}

void bulk_count_lock(Txn *txn, BulkState *state, Str key, uint8_t mode)
{
    uint32_t rows = 1 + (uint32_t)(key.len / ENTRY_BYTES);

    state->rows_locked += rows;
    txn->bulk.rows_locked += rows;
    if (state->rows_locked < ESCALATE_EARLY_ROWS)
        return;
    bool is_early = !state->has_escalated &&
                    (txn->bulk.rows_locked >= ESCALATE_ROWS || keeps_all_locks(txn, mode));
    if (!is_early && state->rows_locked < ESCALATE_ROWS)
        return;
    state->rows_locked = 0;
    escalate(txn, state);
}

/* True, with the mutex held, if the transaction's escalation may still grow. */
static bool open_own(BulkState *state)
{
    if (state->own == NULL)
        return false;
    mutex_lock(&state->own->mutex);
    if (!state->own->is_frozen)
        return true;
    mutex_unlock(&state->own->mutex);
    state->own = NULL;
    return false;
}

bool bulk_absorb(BulkState *state, Str key, uint8_t mode)
{
    if (!open_own(state))
        return false;
    add_key(state->own, key, mode);
    mutex_unlock(&state->own->mutex);
    return true;
}

Status txn_load(Ctx *ctx, Txn *txn, const StorageTable *table, bool keyed, TableLoad **out)
{
    BulkState *state = bulk_find(&txn->bulk, table->relation->id);

    *out = NULL;
    /* A SERIALIZABLE transaction tells the others each key that it writes. */
    if (txn->serial || relation_is_sharded(table->relation->id) || (keyed && state == NULL))
        return OK;
    Status st = txn->writes ? OK : txn_check_writable(ctx, txn, table->relation->id);
    if (st != OK)
        return st;
    if (keyed) {
        if (open_own(state))
            mutex_unlock(&state->own->mutex);
        else
            escalate(txn, state);
        state->is_loading = state->own != NULL;
        if (!state->is_loading)
            return OK;
    }
    return table_load_open(ctx, txn->manager->storage, &(LoadSpec){txn->writes, table}, out);
}

static void set_key(StrBuf *to, Str key)
{
    strbuf_clear(to);
    strbuf_append_str(to, key);
}

bool txn_lock_loaded(Txn *txn, RelationId relation, Str low, Str high)
{
    BulkState *state = bulk_find(&txn->bulk, relation);

    if (state == NULL || !state->is_loading || !open_own(state))
        return false;
    Escalation *self = state->own;
    ASSERT(!self->is_frozen); /* TXN-10 */
    if (!self->has_range || str_compare(low, strbuf_str(&self->low)) < 0)
        set_key(&self->low, low);
    if (!self->has_range || str_compare(high, strbuf_str(&self->high)) > 0)
        set_key(&self->high, high);
    self->has_range = true;
    mutex_unlock(&self->mutex);
    return true;
}

void bulk_restore(Txn *txn, const LockTag *tag)
{
    uint64_t name[2] = {0};

    memcpy(name, tag->key.ptr, MIN(tag->key.len, sizeof name));
    Escalation *self = publish(txn, tag->object, name);
    self->has_all_keys = true;
    self->modes = 1u << ROW_WRITTEN;
}

// --- the others ---------------------------------------------------------------------------------

/* TXN-10 */
static void freeze_foreign(Txn *txn, BulkState *state)
{
    Escalations *all = &txn->manager->escalations;

    mutex_lock(&all->mutex);
    for (Escalation *at = all->first; at; at = at->next) {
        if (at->relation != state->relation || at->owner == txn)
            continue;
        mutex_lock(&at->mutex);
        at->is_frozen = true;
        mutex_unlock(&at->mutex);
        at->refs++;
        state->foreign = mem_realloc(state->foreign, (state->foreign_count + 1) * sizeof(void *));
        state->foreign[state->foreign_count++] = at;
    }
    mutex_unlock(&all->mutex);
}

BulkState *bulk_enter(Txn *txn, RelationId relation)
{
    BulkLocks *bulk = &txn->bulk;

    if (bulk->count == bulk->cap) {
        bulk->cap = MAX(2 * bulk->cap, 8);
        bulk->states = mem_realloc(bulk->states, bulk->cap * sizeof(BulkState));
    }
    BulkState *state = &bulk->states[bulk->count++];
    *state = (BulkState){.relation = relation, .held_at = txn->owner.held_count};
    if (UNLIKELY(txn->manager->escalations.count))
        freeze_foreign(txn, state);
    return state;
}

bool bulk_find_blocker(Txn *txn, BulkState *state, Str key, uint8_t mode, LockTag *out)
{
    for (uint32_t i = 0; i < state->foreign_count; i++) {
        const Escalation *other = state->foreign[i];
        *out = tag_of(other);
        if (!other->has_ended && conflicts(other, key, mode) &&
            !lock_is_held(txn->manager->locks, &txn->owner, out, BULK_INTENT))
            return true;
    }
    return false;
}

bool bulk_blocks(const Txn *owner, const KeyPlace *row, uint8_t mode)
{
    const Escalation *at = owner->bulk.owned;

    while (at && !(at->relation == row->relation && conflicts(at, row->key, mode)))
        at = at->next_owned;
    return at != NULL;
}

bool bulk_loads_elsewhere(const Txn *owner, const KeyPlace *row)
{
    bool has_range = false;

    for (const Escalation *at = owner->bulk.owned; at; at = at->next_owned) {
        if (at->relation == row->relation && is_in_range(at, row->key))
            return false;
        has_range |= at->relation == row->relation && at->has_range;
    }
    return has_range;
}

static void leave_newest(BulkLocks *bulk)
{
    BulkState *state = &bulk->states[--bulk->count];

    for (uint32_t i = 0; i < state->foreign_count; i++)
        unref(state->foreign[i]);
    if (state->foreign)
        mem_free(state->foreign);
}

void bulk_release_at(Txn *txn, uint32_t at)
{
    LockTag tag;
    uint8_t mode;

    for (uint32_t i = 0; i < txn->bulk.count; i++)
        txn->bulk.states[i].held_at -= txn->bulk.states[i].held_at > at;
    for (Escalation *own = txn->bulk.owned; own; own = own->next_owned)
        own->held_at -= own->held_at > at;
    lock_held_at(&txn->owner, at, &tag, &mode);
    lock_release_one(txn->manager->locks, &txn->owner, &tag, mode);
}

void bulk_trim(Txn *txn, uint32_t keep)
{
    BulkLocks *bulk = &txn->bulk;

    while (bulk->owned && bulk->owned->held_at > keep)
        end_newest(txn);
    while (bulk->count && bulk->states[bulk->count - 1].held_at > keep)
        leave_newest(bulk);
    if (bulk->count == 0)
        bulk->rows_locked = 0;
}

void bulk_free(Txn *txn)
{
    bulk_trim(txn, 0);
    mem_free(txn->bulk.states);
}
