// SPDX-License-Identifier: Apache-2.0
//
// Loans, on the leader. The node of a placed database can get the next values of a sequence that
// has no CACHE. They stay in order, since whoever else draws ends the lease before it uses its
// value (SHARD-18). The rest of the loan is then lost. tests/shard/loan.pml is the model.
#include "shard/delegate/delegate.h"

/* After a loan was in somebody's way, its database gets none for this long. */
#define REFUSAL_NS (30000 * SHARD_MS_NS)

typedef struct Loan {
    Oid sequence;
    NodeId node;
} Loan;

/* 0: nobody. */
static NodeId borrower_locked(const Lease *lease, Oid sequence)
{
    for (size_t at = 0; at < lease->loans.len; at += sizeof(Loan)) {
        Loan loan;

        memcpy(&loan, lease->loans.ptr + at, sizeof loan);
        if (loan.sequence == sequence)
            return loan.node;
    }
    return 0;
}

bool loans_lend(Grantor *self, const Object *sequence, NodeId node, uint64_t lease_id)
{
    mutex_lock(&self->mutex);
    Lease *lease = u64map_get(self->leases, sequence->database);
    bool lends = lease && lease_id && lease->id == lease_id && !lease->is_recalled &&
                 clock_mono_ns() >= lease->lends_from_ns;
    NodeId borrower = lends ? borrower_locked(lease, sequence->oid) : 0;
    if (lends && !borrower) {
        self->lending_count += lease->loans.len == 0;
        strbuf_append(&lease->loans, &(Loan){sequence->oid, node}, sizeof(Loan));
    }
    mutex_unlock(&self->mutex);
    return lends && (!borrower || borrower == node);
}

void loans_end_locked(Lease *lease)
{
    lease->grantor->lending_count -= lease->loans.len > 0;
    strbuf_free(&lease->loans);
}

/* True while another node has the loan. */
static bool recall(Grantor *self, Oid database, Oid sequence, NodeId drawer)
{
    mutex_lock(&self->mutex);
    Lease *lease = u64map_get(self->leases, database);
    NodeId borrower = lease ? borrower_locked(lease, sequence) : 0;
    bool is_lent = borrower && borrower != drawer;
    if (is_lent) {
        lease->lends_from_ns = clock_mono_ns() + REFUSAL_NS;
        lease->is_recalled = true;
    }
    mutex_unlock(&self->mutex);
    if (is_lent)
        grantor_wake(self);
    return is_lent;
}

Status loans_reclaim(Ctx *ctx, Coordinator *coordinator, const SequenceUse *use)
{
    Status st = OK;
    Grantor *self = coordinator->grantor;

    if (!coordinator->is_leading || !self->lending_count ||
        !recall(self, use->database, use->sequence, use->node))
        return OK;
    if (use->can_restart)
        return shard_to_pool(ctx);
    exec_pool_wait_begin(coordinator->node->pool);
    do {
        TRY(coordinator_rest(coordinator, SHARD_MS_NS) ? ctx_check_cancel(ctx)
                                                       : storage_leader_changed(ctx));
    } while (recall(self, use->database, use->sequence, use->node));
done:
    exec_pool_wait_end(coordinator->node->pool);
    return st;
}
