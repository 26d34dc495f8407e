// SPDX-License-Identifier: Apache-2.0
//
// PREPARE TRANSACTION across sets. The branches are prepared as for a commit, and a row in the home
// group says that they are held. A set that learns this takes them out of its commit order, so they
// delay only those who need their locks. COMMIT PREPARED puts them back, and then logs an ordinary
// commit record (SHARD-15). tests/shard/hold.pml is the model.
#include "os/random.h"
#include "shard/coord/remote_txn.h"
#include "shard/delegate/delegate.h"

Status remote_hold(Ctx *ctx, RemoteTxn *self, HeldBranches *out)
{
    Status st = OK;
    SetList sets = {0};
    Random random;

    TRY(remote_enter(ctx, self));
    TRY(remote_find_participants(ctx, self, &sets));
    if (sets.count == 0)
        goto done;
    random_seed_entropy(&random);
    outcomes_open_held(self->coordinator, &self->commit, txn_name_held(random_u64(&random)));
    self->phase = COMMIT_PREPARING;
    TRY(remote_prepare_branches(ctx, self, &sets, self->commit.name));
    self->is_held = true;
    /* A backup that has the row then has the branches. */
    storage_raise_clock(self->coordinator->node->storage,
                        delegation_clock(self->coordinator, self->bound_ts));
    out->key = outcomes_held_key(scope_new(self->scope, HeldKey), self->commit.name);
    out->sets = str_copy(self->scope, str_make((const char *)sets.ids, sets.count));
done:
    return remote_leave(self, st);
}

/* Makes them this transaction's branches. False: they are malformed. */
static bool take_over(RemoteTxn *self, const HeldBranches *branches)
{
    HeldKey key;

    if (branches->key.len != sizeof key)
        return false;
    memcpy(&key, branches->key.ptr, sizeof key);
    self->commit.name = key.name;
    for (size_t i = 0; i < branches->sets.len; i++) {
        SetId set = (uint8_t)branches->sets.ptr[i];

        if (!set_id_is_valid(set))
            return false;
        RemoteBranch *branch = remote_branch(self, set);
        branch->name = key.name;
        branch->is_prepared = true;
        branch->call->call.node = self->coordinator->leaders[set];
    }
    return true;
}

static Status take_bound(Ctx *ctx, RemoteTxn *self, SetId set)
{
    Timestamp ts = bytes_take_u64(remote_reply(self, set));

    self->branches[set]->name = self->commit.name; /* a call without state has cleared it */
    self->bound_ts = MAX(self->bound_ts, ts);
    if (ts)
        return OK;
    error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                "set %u no longer has its part of the prepared transaction", set);
    error_detail(ctx, "The set was repaired from older data, or declared lost.");
    error_hint(ctx, "The transaction can only be rolled back.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

Status remote_resume(Ctx *ctx, RemoteTxn *self, const HeldBranches *branches)
{
    Status st = OK;

    TRY(remote_enter(ctx, self));
    self->is_held = true;
    self->has_changed_maps = true; /* for all that is known */
    if (!take_over(self, branches))
        FAIL(ctx, E_DATA_CORRUPTED, "the branches of a prepared transaction cannot be read");
    outcomes_open_held(self->coordinator, &self->commit, self->commit.name);
    self->phase = COMMIT_PREPARING;
    for (SetId set = 1; set <= self->last_set; set++) {
        if (self->branches[set])
            strbuf_append_str(remote_request(self, set, CALL_RESUME, 0, NULL),
                              txn_name_key(&self->commit.name));
    }
    TRY(remote_exchange(ctx, self));
    for (SetId set = 1; set <= self->last_set; set++) {
        if (self->branches[set])
            TRY(take_bound(ctx, self, set));
    }
    shard_failpoint(self->coordinator->service, "all-resumed", &self->coordinator->is_active);
done:
    return remote_leave(self, st);
}

void remote_release(RemoteTxn *self, const HeldBranches *branches)
{
    mutex_lock(&self->mutex);
    take_over(self, branches);
    mutex_unlock(&self->mutex);
    remote_abort(self);
}
