// SPDX-License-Identifier: Apache-2.0
//
// Row ids and sequence values for a follower's transactions. The leader hands out blocks, which the
// follower's sessions share until the lease ends. A sequence's block is at most its CACHE, and
// smaller while few values are drawn, so that those stay in order and few are lost. Without a
// CACHE, a block is a loan (loans.c).
#include "catalog/sequence.h"
#include "shard/delegate/delegate.h"

#define ROW_IDS_BLOCK   4096u
#define BLOCK_COUNT_MAX 65536u
#define SEQUENCE_BIT    (UINT64_C(1) << 32)
/* With fewer recent draws, each value is asked for by itself. */
#define BUSY_DRAWS      64u
/* What a draw counts for after one by another session, which expects no order from it. */
#define SHARED_WEIGHT   16u
/* The end of a loan leaves a gap, so only a sequence with this many recent draws gets one. */
#define LOAN_DRAWS      256u
#define LOAN_COUNT_MAX  1000u
#define HALF_LIFE_NS    (1000 * SHARD_MS_NS)

typedef struct Block {
    uint64_t next, step, count; /* in two's complement */
} Block;

typedef struct Supply {
    Block block;
    uint64_t draws; /* halved for each HALF_LIFE_NS that had passed at `halved_ns` */
    int64_t halved_ns;
    int32_t pid;             /* of the session that has drawn last */
    const RemoteTxn *drawer; /* asks the leader for the next block; the others wait for that */
    uint32_t waiters_count;  /* that have come since the last block was asked for */
    /* Of a sequence without a CACHE. */
    uint64_t replies_count;
    bool is_lent;         /* the last reply was a loan */
    int64_t asks_from_ns; /* for another, after a refusal */
} Supply;

typedef struct Draw {
    uint64_t key, count;
    uint64_t wanted; /* with those for later */
    /* Of a sequence without a CACHE, whose values must be used in order. */
    bool is_ordered;
    uint64_t lease_id, replies_count; /* when it asked */
} Draw;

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
    SequenceUse use = {object->database, oid,
                       .node = call->body.rest.len ? bytes_take_u32(&call->body) : 0};
    if (use.node && count > 1 &&
        !loans_lend(call->coordinator->grantor, object, use.node, bytes_take_u64(&call->body)))
        count = 1;
    TRY(sequence_next(ctx, node->catalogs, sequence, &value));
    *out = (Block){(uint64_t)value, (uint64_t)sequence->increment, 1};
    while (out->count < count && sequence_next(ctx, node->catalogs, sequence, &value) == OK &&
           (uint64_t)value == out->next + out->count * out->step)
        out->count++;
    error_clear(ctx);
    TRY(loans_reclaim(ctx, call->coordinator, &use));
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

static uint64_t size_loan_locked(RemoteTxn *self, const Supply *supply)
{
    const HeldLease *lease = held_leases_find(self->coordinator->holder, self->delegated.database);
    bool leads_rows = lease->only_set &&
                      self->coordinator->leaders[lease->only_set] == self->delegated.claim.node;
    uint64_t draws = shard_failpoint_is_set(self->coordinator->service, "busy-sequences")
                         ? LOAN_COUNT_MAX
                         : supply->draws;

    return leads_rows && draws >= LOAN_DRAWS && clock_mono_ns() >= supply->asks_from_ns
               ? MIN(draws, LOAN_COUNT_MAX)
               : 1;
}

/* How many values to ask for. A call to another region costs too much to be made for one. */
static uint64_t size_block_locked(RemoteTxn *self, Supply *supply, const Draw *draw,
                                  uint64_t count_max)
{
    int64_t halvings = (clock_mono_ns() - supply->halved_ns) / HALF_LIFE_NS;

    supply->halved_ns += halvings * HALF_LIFE_NS;
    supply->draws >>= MIN(halvings, 63);
    if (draw->is_ordered)
        return size_loan_locked(self, supply);
    if (!(draw->key & SEQUENCE_BIT) || self->coordinator->is_far_from_home)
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

/* Any reply has a later value than the block. Of two that overlap, either may have the later. */
static void keep_loan_locked(const HeldLease *lease, Supply *supply, const Draw *draw, Block block)
{
    bool is_alone = lease->id == draw->lease_id && supply->replies_count == draw->replies_count;

    supply->replies_count++;
    supply->block = is_alone ? block : (Block){0};
    supply->is_lent = block.count > 0;
    if (draw->wanted > 1 && !supply->is_lent)
        supply->asks_from_ns = clock_mono_ns() + HALF_LIFE_NS;
}

static Status ask_leader(Ctx *ctx, RemoteTxn *self, const Draw *draw, uint64_t *first)
{
    Status st = OK;
    Holder *holder = self->coordinator->holder;
    Call *call = &self->delegated.call;
    Block block = {0};

    bytes_put_u64(call_begin(call, CALL_DRAW), draw->key);
    bytes_put_u32(&call->request, (uint32_t)MAX(draw->count, MIN(draw->wanted, BLOCK_COUNT_MAX)));
    if (draw->is_ordered) {
        bytes_put_u32(&call->request, self->delegated.claim.node);
        bytes_put_u64(&call->request, draw->lease_id);
    }
    TRY(delegated_call(ctx, self, NULL));
    block.next = bytes_take_u64(&call->reply);
    block.step = bytes_take_u64(&call->reply);
    block.count = bytes_take_u64(&call->reply);
    call->reply.bad |= !take_from(&block, draw->count, first);
    TRY(call_check(ctx, &call->reply));
done:
    mutex_lock(&holder->mutex);
    Supply *shared = supply_locked(self, draw->key);
    if (st == OK && shared && block.count && !draw->is_ordered)
        shared->block = block;
    const HeldLease *lease = held_leases_find(holder, self->delegated.database);
    shared = lease ? u64map_get(lease->blocks, draw->key) : NULL; /* also after a lapse */
    if (st == OK && shared && draw->is_ordered)
        keep_loan_locked(lease, shared, draw, block);
    if (shared && shared->drawer == self) {
        shared->drawer = NULL;
        condition_broadcast(&holder->drawn);
    }
    mutex_unlock(&holder->mutex);
    return st;
}

static void count_draw_locked(Supply *supply, const Draw *draw, int32_t pid)
{
    bool is_shared = !draw->is_ordered && supply->pid != pid && supply->draws < BUSY_DRAWS;

    supply->draws += is_shared ? SHARED_WEIGHT : 1;
    supply->pid = pid;
}

static Status take(Ctx *ctx, RemoteTxn *self, Draw draw, uint64_t block_count, uint64_t *first)
{
    Status st = OK;
    Holder *holder = self->coordinator->holder;

    TRY(remote_enter_briefly(ctx, self));
    mutex_lock(&holder->mutex);
    Supply *shared = await_supply_locked(ctx, self, draw.key, draw.count);
    st = ctx->error.status;
    bool is_taken = shared && take_from(&shared->block, draw.count, first);
    bool refills = st == OK && shared && !is_taken && !shard_on_event_loop();
    if (refills) {
        draw.wanted = size_block_locked(self, shared, &draw, block_count);
        draw.lease_id = self->delegated.claim.lease;
        draw.replies_count = shared->replies_count;
        shared->waiters_count = 0;
        /* A smaller block could not serve all who wait. */
        if (MAX(block_count, draw.wanted) >= BUSY_DRAWS * draw.count)
            shared->drawer = self;
    }
    if (is_taken || refills)
        count_draw_locked(shared, &draw, txn_profile(self->txn).pid);
    mutex_unlock(&holder->mutex);
    if (st == OK && !is_taken)
        st = ask_leader(ctx, self, &draw, first);
done:
    return remote_leave(self, st);
}

Status delegated_take_row_ids(Ctx *ctx, RemoteTxn *self, RelationId relation, uint64_t count,
                              uint64_t *first)
{
    return take(ctx, self, (Draw){.key = relation, .count = count}, ROW_IDS_BLOCK, first);
}

Status delegated_next_value(Ctx *ctx, RemoteTxn *self, uint32_t sequence, int64_t cache,
                            int64_t *out)
{
    Draw draw = {.key = SEQUENCE_BIT | sequence, .count = 1, .is_ordered = cache == 1};

    return take(ctx, self, draw, (uint64_t)cache, (uint64_t *)out);
}

bool delegated_borrows_sequence(RemoteTxn *self, uint32_t sequence)
{
    Holder *holder = self->coordinator->holder;

    mutex_lock(&holder->mutex);
    const Supply *supply = supply_locked(self, SEQUENCE_BIT | sequence);
    bool borrows = supply && supply->is_lent;
    mutex_unlock(&holder->mutex);
    return borrows;
}
