// SPDX-License-Identifier: Apache-2.0
//
// Row operations and loads look at the newest installed rows, and rely on row locks to order them
// after prepared transactions. That fails if such a transaction has committed without a lock that
// conflicts: the switch of a move has none, and a foreign key does not wait for an insert. So they
// wait here until it is installed or aborted (SHARD-19). It waits for no lock, so this ends soon.
#include "shard/set/participant.h"
#include "storage/write/load.h"

/* The writes of the one that is being installed cannot be looked at. */
static bool is_being_installed(const Participant *self, const OrderEntry *entry)
{
    return entry->ts == self->installing_ts;
}

static const OrderEntry *find_missed_locked(const Participant *self, const RowOp *op, bool is_live)
{
    const OrderEntry *entry = order_blocker(&self->order, NULL, TIMESTAMP_MAX);

    while (entry && !is_being_installed(self, entry) &&
           !txn_branch_would_miss(((const Prepare *)entry)->txn, op, is_live))
        entry = order_blocker(&self->order, entry, TIMESTAMP_MAX);
    return entry;
}

/* It asks once for an outcome that may have been lost. An open one is usually about to arrive. */
static Status await_locked(Ctx *ctx, Participant *self, const RowOp *op, bool is_live,
                           int64_t until_ns, bool *is_pending)
{
    Status st = OK;
    int64_t deadline_ns = 0;
    bool has_asked = false;

    for (const OrderEntry *entry; (entry = find_missed_locked(self, op, is_live)) != NULL;) {
        if (entry->outcome == OUTCOME_COMMITTED || !has_asked || shard_on_event_loop()) {
            has_asked |= entry->outcome == OUTCOME_OPEN && !self->is_writing;
            TRY(participant_advance_locked(ctx, self, entry->ts, &deadline_ns));
        } else if (!condition_wait_until(&self->changed, &self->mutex, until_ns)) {
            *is_pending = true;
            break;
        }
    }
done:
    return st;
}

Status unlocked_await(Ctx *ctx, Participant *self, const RowOp *op, int64_t patience_ns,
                      bool *is_pending)
{
    Status st = OK;
    Timestamp newest_ts;
    bool is_live = false;

    *is_pending = false;
    mutex_lock(&self->mutex);
    bool is_missed = find_missed_locked(self, op, false) != NULL;
    mutex_unlock(&self->mutex);
    if (LIKELY(!is_missed))
        return OK;
    if (row_op_only_refers(op)) /* so that updates of a busy parent do not delay its children */
        TRY(storage_newest(ctx, self->node->storage, op->relation, op->key, &newest_ts, &is_live));
    mutex_lock(&self->mutex);
    st = await_locked(ctx, self, op, is_live, clock_mono_ns() + patience_ns, is_pending);
    mutex_unlock(&self->mutex);
done:
    return st;
}

static bool touches(const Prepare *prepare, RelationId piece)
{
    const WriteSet *writes = txn_branch_writes(prepare->txn);
    Str row;

    return writeset_has_relation(writes, piece) || writeset_has_load(writes, piece) ||
           writeset_get(writes, RELATION_SHARD_PIECES, relation_key(&piece), &row) != WRITE_ABSENT;
}

bool unlocked_is_settled(void *participant, RelationId piece)
{
    Participant *self = participant;

    mutex_lock(&self->mutex);
    while (self->installing_ts)
        condition_wait(&self->changed, &self->mutex);
    const OrderEntry *entry = order_blocker(&self->order, NULL, TIMESTAMP_MAX);
    while (entry && !touches((const Prepare *)entry, piece))
        entry = order_blocker(&self->order, entry, TIMESTAMP_MAX);
    mutex_unlock(&self->mutex);
    return entry == NULL;
}
