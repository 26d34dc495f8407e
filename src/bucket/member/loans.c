// SPDX-License-Identifier: Apache-2.0
//
// A follower learns of a borrowed object from its Raft log, so the checkpoint that it holds does
// not name it. A loan in the root keeps the object until the head and all holds have checkpoints
// that began later (OBJ-10). Collection ends it, so a failed move leaves nothing to undo.
// tests/bucket/loans.pml is the model. See loans.h.
#include "bucket/member/loans.h"

#include "bucket/member/member_int.h"
#include "storage/storage_key.h"

typedef struct Borrowing {
    const Bucket *bucket;
    Loan loan;
    Str members; /* as in Membership */
} Borrowing;

bool loans_are_possible(Bucket *bucket)
{
    if (!bucket || !bucket->is_started || storage_keyring(bucket->storage))
        return false;
    mutex_lock(&bucket->mutex);
    bool is_failing = bucket->keeper.failure || bucket->shipper.failure;
    mutex_unlock(&bucket->mutex);
    return !is_failing;
}

Status loan_offer(Ctx *ctx, Bucket *bucket, const char *path, StrBuf *out)
{
    return upload_describe(ctx, bucket->files, path, out);
}

static bool holds_checkpoint(const Borrowing *self, const Root *root, uint32_t member)
{
    for (uint32_t i = 0; i < root->holds.count; i++) {
        const Hold *hold = &root->holds.data[i];

        if (hold->group == self->loan.from.group && hold->member == member &&
            hold->cluster_id == self->bucket->membership->self.cluster_id &&
            hold->id.number != HOLD_EPOCH)
            return true;
    }
    return false;
}

static Status add_loan(Ctx *ctx, Scope *scope, void *arg, Root *root, bool *is_changed)
{
    const Borrowing *self = arg;
    ByteReader members = {.rest = self->members};

    (void)bytes_take_u32(&members);
    ASSERT(members.rest.len > 0);
    while (members.rest.len) {
        if (!holds_checkpoint(self, root, bytes_take_u32(&members)))
            return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                               "a replica of the set is not in the object store yet");
    }
    array_push(scope, &root->loans, self->loan);
    *is_changed = true;
    return OK;
}

Status loan_take(Ctx *ctx, Scope *scope, Bucket *bucket, Str description)
{
    ByteReader reader = {.rest = description};
    FileObject described = file_object_take(&reader);
    bool is_valid = !reader.bad && reader.rest.len == 0 && described.id.epoch;
    RemoteObject *object = is_valid ? object_adopt(bucket->cache, &described) : NULL;

    if (!object)
        return error_raise(ctx, E_PROTOCOL_VIOLATION, "another set has described a file wrongly");
    scope_defer(scope, object_unref, object);
    Borrowing self = {bucket, .loan = {object->id, cache_next_id(bucket->cache)}};
    mutex_lock(&bucket->mutex);
    self.members = str_copy(scope, strbuf_str(&bucket->membership->members));
    mutex_unlock(&bucket->mutex);
    return root_update_in_turn(ctx, bucket->stores, add_loan, &self);
}
