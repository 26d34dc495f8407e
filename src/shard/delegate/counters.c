// SPDX-License-Identifier: Apache-2.0
//
// Row ids and sequence values for a follower's transactions. The leader hands out blocks, which the
// follower's sessions share until the lease ends. A sequence's block is at most its CACHE, and
// smaller while few values are drawn, so that those stay in order and few are lost.
#include "catalog/sequence.h"
#include "shard/delegate/delegate.h"

#define ROW_IDS_BLOCK   4096u
#define BLOCK_COUNT_MAX 65536u
#define SEQUENCE_BIT    (UINT64_C(1) << 32)
/* With fewer recent draws, each value is asked for by itself. */
#define BUSY_DRAWS      64u
#define HALF_LIFE_NS    (1000 * SHARD_MS_NS)

typedef struct Block {
    uint64_t next, step, count; /* in two's complement */
} Block;

typedef struct Supply {
    Block block;
    uint64_t draws; /* halved for each HALF_LIFE_NS that had passed at `halved_ns` */
    int64_t halved_ns;
    const RemoteTxn *drawer; /* asks the leader for the next block; the others wait for that */
    uint32_t waiters_count;  /* that have come since the last block was asked for */
} Supply;

/* Stops where another session's value or a cycle breaks the series, which leaves a gap. */
static Status draw_values(Ctx *ctx, Served *call, Oid oid, uint64_t count, Block *out)
{
    Status st = OK;
    Node *node = call->coordinator->node;
    const Object *object = catalog_by_oid(catalog_open(node->catalogs, call->scope, 0, NULL), oid);
    int64_t value;

    if (!object || object->kind != OBJECT_SEQUENCE)
        FAIL(ctx, E_UNDEFINED_TABLE, "could not open relation with OID %u", oid);
    const Sequence *sequence = (const Sequence *)object;
    TRY(sequence_next(ctx, node->catalogs, sequence, &value));
    *out = (Block){(uint64_t)value, (uint64_t)sequence->increment, 1};
    while (out->count < count && sequence_next(ctx, node->catalogs, sequence, &value) == OK &&
           (uint64_t)value == out->next + out->count * out->step)
        out->count++;
    error_clear(ctx);
    if (storage_wait_durable(ctx, node->storage, storage_installed_ts(node->storage)) != OK) {
        error_clear(ctx);
        return storage_leader_changed(ctx);
    }
done:
    return st;
}

static Status draw_row_ids(Ctx *ctx, Node *node, RelationId relation, uint64_t count, Block *out)
{
    Status st = OK;
    const Snapshot *snapshot;
    Txn *txn = NULL;

    *out = (Block){.step = 1, .count = count};
    TRY(txn_begin(ctx, node->txns, &(TxnOptions){0}, &txn));
    TRY(txn_statement_begin(ctx, txn, false, &snapshot));
    TRY(txn_take_row_ids(ctx, txn, relation, count, &out->next));
done:
    if (txn)
        txn_abort(txn);
    return st;
}

Status counters_serve_draw(Ctx *ctx, Served *call)
{
    Status st = OK;
    uint64_t key = bytes_take_u64(&call->body), count = bytes_take_u32(&call->body);
    Block block = {0};

    TRY(call_check(ctx, &call->body));
    TRY(key & SEQUENCE_BIT
            ? draw_values(ctx, call, (Oid)key, MIN(count, BLOCK_COUNT_MAX), &block)
            : draw_row_ids(ctx, call->coordinator->node, (RelationId)key, count, &block));
    bytes_put_u64(call->reply, block.next);
    bytes_put_u64(call->reply, block.step);
    bytes_put_u64(call->reply, block.count);
done:
    return st;
}

// --- on the follower ----------------------------------------------------------------------------

static Supply *supply_locked(RemoteTxn *self, uint64_t key)
{
    const HeldLease *lease = delegated_lease_locked(self);

    if (!lease)
        return NULL;
    if (!u64map_get(lease->blocks, key))
        u64map_put(lease->blocks, key, scope_new(lease->scope, Supply));
    return u64map_get(lease->blocks, key);
}

/* How many values to ask for. A call to another region costs too much to be made for one. */
static uint64_t size_block(const RemoteTxn *self, Supply *supply, uint64_t key, uint64_t count_max)
{
    int64_t halvings = (clock_mono_ns() - supply->halved_ns) / HALF_LIFE_NS;

    supply->halved_ns += halvings * HALF_LIFE_NS;
    supply->draws >>= MIN(halvings, 63);
    if (!(key & SEQUENCE_BIT) || self->coordinator->is_far_from_home)
        return count_max;
    uint64_t count = supply->draws < BUSY_DRAWS ? 1 : supply->draws;
    return MIN(MAX(count, supply->waiters_count), count_max);
}

static bool take_from(Block *block, uint64_t count, uint64_t *first)
{
    if (block->count < count)
        return false;
    *first = block->next;
    block->next += count * block->step;
    block->count -= count;
    return true;
}

/* Waits while another transaction draws the values that it lacks. NULL: it has no lease. */
static Supply *await_supply_locked(Ctx *ctx, RemoteTxn *self, uint64_t key, uint64_t count)
{
    Holder *holder = self->coordinator->holder;
    Supply *supply = supply_locked(self, key);

    if (!supply || !supply->drawer || shard_on_event_loop())
        return supply;
    supply->waiters_count++;
    remote_block(self);
    while (supply && supply->drawer && supply->block.count < count && ctx_check_cancel(ctx) == OK) {
        condition_wait_until(&holder->drawn, &holder->mutex, clock_mono_ns() + HOLDER_POLL_NS);
        supply = supply_locked(self, key);
    }
    return supply;
}

static Status draw(Ctx *ctx, RemoteTxn *self, uint64_t key, uint64_t count, uint64_t wanted,
                   uint64_t *first)
{
    Status st = OK;
    Holder *holder = self->coordinator->holder;
    Call *call = &self->delegated.call;
    Block block = {0};

    bytes_put_u64(call_begin(call, CALL_DRAW), key);
    bytes_put_u32(&call->request, (uint32_t)MAX(count, MIN(wanted, BLOCK_COUNT_MAX)));
    TRY(delegated_call(ctx, self, NULL));
    block.next = bytes_take_u64(&call->reply);
    block.step = bytes_take_u64(&call->reply);
    block.count = bytes_take_u64(&call->reply);
    call->reply.bad |= !take_from(&block, count, first);
    TRY(call_check(ctx, &call->reply));
done:
    mutex_lock(&holder->mutex);
    Supply *shared = supply_locked(self, key);
    if (st == OK && shared && block.count)
        shared->block = block;
    const HeldLease *lease = held_leases_find(holder, self->delegated.database);
    shared = lease ? u64map_get(lease->blocks, key) : NULL; /* also after a lapse */
    if (shared && shared->drawer == self) {
        shared->drawer = NULL;
        condition_broadcast(&holder->drawn);
    }
    mutex_unlock(&holder->mutex);
    return st;
}

static Status take(Ctx *ctx, RemoteTxn *self, uint64_t key, uint64_t count, uint64_t block_count,
                   uint64_t *first)
{
    Status st = OK;
    Holder *holder = self->coordinator->holder;
    uint64_t wanted = 0;

    TRY(remote_enter_briefly(ctx, self));
    mutex_lock(&holder->mutex);
    Supply *shared = await_supply_locked(ctx, self, key, count);
    st = ctx->error.status;
    bool is_taken = shared && take_from(&shared->block, count, first);
    bool refills = st == OK && shared && !is_taken && !shard_on_event_loop();
    if (refills) {
        wanted = size_block(self, shared, key, block_count);
        shared->waiters_count = 0;
        if (block_count >= BUSY_DRAWS * count) /* a smaller block could not serve all who wait */
            shared->drawer = self;
    }
    if (is_taken || refills)
        shared->draws++;
    mutex_unlock(&holder->mutex);
    if (st == OK && !is_taken)
        st = draw(ctx, self, key, count, wanted, first);
done:
    return remote_leave(self, st);
}

Status delegated_take_row_ids(Ctx *ctx, RemoteTxn *self, RelationId relation, uint64_t count,
                              uint64_t *first)
{
    return take(ctx, self, relation, count, ROW_IDS_BLOCK, first);
}

Status delegated_next_value(Ctx *ctx, RemoteTxn *self, uint32_t sequence, int64_t cache,
                            int64_t *out)
{
    return take(ctx, self, SEQUENCE_BIT | sequence, 1, (uint64_t)cache, (uint64_t *)out);
}
