// SPDX-License-Identifier: Apache-2.0
//
// Opening a replica's directory. One that has a database needs no answer from the store. Any other
// is built from the newest checkpoint, which is held first (OBJ-8). See member.h.
#include "bucket/member/member_int.h"

#include "os/clock.h"
#include "storage/export/checkpoint.h"
#include "storage/export/retention.h"
#include "storage/keys/rotation.h"
#include "storage/storage_key.h"

bool member_has_joined(const Bucket *bucket)
{
    return local_state_is_attached(&bucket->local) &&
           bucket->local.cluster_id == bucket->membership->self.cluster_id;
}

void member_allow(Bucket *bucket)
{
    if (!bucket_is_part(bucket) || bucket->commons->branch_group)
        bucket->membership->is_allowed = true;
}

bool bucket_is_in_use(const Bucket *bucket)
{
    return bucket && (!bucket->membership || bucket->membership->is_allowed);
}

bool bucket_is_part(const Bucket *bucket)
{
    return bucket->membership && bucket->membership->self.set;
}

bool member_is_rebased(const Bucket *bucket)
{
    return bucket->membership->is_rebased;
}

/* --- the replica's group -------------------------------------------------------------------- */

static Status read_part(Ctx *ctx, Bucket *bucket, const Root *root, Head *out, StoreTag *tag)
{
    const BucketMember *self = &bucket->membership->self;
    const Part *part = NULL;

    if (self->opening == MEMBER_COPIED)
        return parts_read_last(ctx, bucket->commons, root, self->set, self->incarnation, out);
    if (!member_has_joined(bucket)) {
        part = parts_find(root, bucket->commons->branch_group, self->set, self->incarnation);
        return part ? head_read_of_part(ctx, bucket->stores, part, out, tag) : OK;
    }
    for (uint32_t i = 0; i < root->parts.count; i++) {
        if (root->parts.data[i].group == bucket->local.group)
            part = &root->parts.data[i];
    }
    return part ? head_read_of_part(ctx, bucket->stores, part, out, tag)
                : owner_lose(ctx, bucket, "has been dropped or reset");
}

Status member_read_head(Ctx *ctx, Bucket *bucket, const Root *root, Head *out, StoreTag *tag)
{
    Status st = OK;
    Branch *branch;

    *out = (Head){0};
    TRY(bucket_check_root(ctx, bucket, root));
    if (bucket_is_part(bucket))
        return read_part(ctx, bucket, root, out, tag);
    commons_note_secret(bucket->commons, root);
    if (!local_state_is_attached(&bucket->local))
        TRY(root_require(ctx, root, bucket->local.branch, &branch));
    else if (!(branch = root_find_group(root, bucket->local.group)))
        return owner_lose(ctx, bucket, "has been dropped or reset");
    TRY(head_read_of(ctx, bucket->stores, branch, out, tag));
done:
    return st;
}

LocalState member_describe(const Bucket *bucket, const Root *root, const Head *head)
{
    const BucketMember *self = &bucket->membership->self;

    return (LocalState){.phase = PHASE_ACTIVE,
                        .url = stores_url(bucket->stores),
                        .branch = bucket->local.branch,
                        .root_id = root->id,
                        .group = head->group,
                        .counter = head->counter,
                        .cluster_id = self->cluster_id,
                        .set = self->set,
                        .incarnation = self->incarnation};
}

Status member_remember(Ctx *ctx, Bucket *bucket, const LocalState *state)
{
    Status st = local_state_write(ctx, bucket->options.dir, state);
    LocalState *local = &bucket->local;

    if (st != OK)
        return st;
    ASSERT(state->branch == local->branch);
    mutex_lock(&bucket->mutex);
    local->phase = state->phase; /* field by field, since others read `branch` without the mutex */
    local->url = state->url;
    local->root_id = state->root_id;
    local->group = state->group;
    local->token = state->token;
    local->previous_token = state->previous_token;
    local->counter = state->counter;
    local->is_diverged = state->is_diverged;
    local->cluster_id = state->cluster_id;
    local->set = state->set;
    local->incarnation = state->incarnation;
    local->base = state->base;
    local->base_ts = state->base_ts;
    local->erased_ts = state->erased_ts;
    local->has_led = state->has_led;
    mutex_unlock(&bucket->mutex);
    if (!state->set)
        bucket->commons->branch_group = state->group;
    return OK;
}

/* --- building ------------------------------------------------------------------------------- */

static Status fail_without_checkpoint(Ctx *ctx, const Bucket *bucket)
{
    const BucketMember *self = &bucket->membership->self;

    if (self->opening == MEMBER_COPIED)
        return error_raise(ctx, E_UNDEFINED_FILE, "branch \"%s\" has no checkpoint of set %u",
                           bucket->local.branch, self->set);
    return error_raise(ctx, E_IO, "branch \"%s\" has no checkpoint yet that this replica can use",
                       bucket->local.branch);
}

/* OBJ-9 holds, unless the group has only just moved into the store. */
static Status rebuild(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;
    const BucketMember *self = &bucket->membership->self;
    const Head *head = bucket->head;
    LocalState state;

    TRY(holds_add_newest(ctx, bucket, &state));
    if (head->checkpoints_count == 0 || head_newest(head)->end_ts < self->log_ts)
        return fail_without_checkpoint(ctx, bucket);
    bucket->local = state;
    bucket->local.phase = PHASE_BUILDING;
    TRY(build_directory(ctx, bucket));
    TRY(member_remember(ctx, bucket, &state));
    TRY(cache_scan(ctx, bucket->cache));
    bucket->remote = bucket_files_prepare(bucket->files);
    bucket->membership->is_rebased = true;
done:
    return st;
}

/* The directory stays whole until its state says that it is being built. */
static Status rebase(Ctx *ctx, Bucket *bucket)
{
    LocalState before = bucket->local, now;
    Ctx attempt = {.cancel = ctx->cancel};
    Status st = rebuild(&attempt, bucket);

    if (st != OK && local_state_read(ctx, bucket->scope, bucket->options.dir, &now) == OK &&
        now.phase != PHASE_BUILDING && !bucket->files) {
        bucket->local = before;
        st = bucket_open_as_it_is(ctx, bucket);
    } else if (st != OK) {
        error_adopt(ctx, &attempt);
    }
    ctx_free(&attempt);
    return st;
}

/* A set is founded anew from the copy, so its last leader must not go on. The home group's head is
   left to the server that opens the recovered directory. */
static Status rebuild_to_leave(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;
    const Head *head = bucket->head;
    Root root;

    TRY(root_read(ctx, bucket->scope, bucket->stores, &root, NULL));
    TRY(member_read_head(ctx, bucket, &root, bucket->head, &bucket->tag));
    if (bucket_is_part(bucket) && head->state == HEAD_OWNED)
        TRY(head_fence(ctx, bucket->stores, head->group, NULL, NULL));
    if (bucket->membership->self.opening == MEMBER_COPIED ||
        bucket->local.phase == PHASE_BUILDING ||
        (head->checkpoints_count && head_newest(head)->end_ts >= bucket->membership->self.log_ts))
        return rebuild(ctx, bucket);
    LocalState state = bucket->local;
    state.is_diverged = true;
    TRY(member_remember(ctx, bucket, &state));
    TRY(bucket_open_as_it_is(ctx, bucket));
done:
    return st;
}

Status member_open(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;
    Membership *membership = bucket->membership = scope_new(bucket->scope, Membership);
    MemberOpening opening = bucket->options.member->opening;
    bool is_marked;

    membership->self = *bucket->options.member;
    membership->opened_ns = clock_mono_ns();
    if (opening == MEMBER_RECOVERED)
        membership->self.set = bucket->local.set;
    bucket->options.member = &membership->self;
    if (bucket->commons->branch)
        bucket->local.branch = bucket->commons->branch;
    TRY(files_exists(ctx, files_os(),
                     scope_printf(bucket->scope, "%s/" MEMBER_MARK_NAME, bucket->options.dir),
                     &is_marked));
    bool has_joined = member_has_joined(bucket);
    bool is_empty = is_marked || bucket->local.phase == PHASE_BUILDING;
    if (local_state_is_attached(&bucket->local) && !membership->self.set)
        bucket->commons->branch_group = bucket->local.group;
    if (opening == MEMBER_COPIED || (opening == MEMBER_RECOVERED && has_joined && !is_marked))
        TRY(rebuild_to_leave(ctx, bucket));
    else if (is_empty)
        TRY(rebuild(ctx, bucket));
    else if (opening == MEMBER_REBASED)
        TRY(rebase(ctx, bucket));
    else
        TRY(bucket_open_as_it_is(ctx, bucket));
    membership->is_allowed = local_state_is_attached(&bucket->local);
done:
    return st;
}

Status member_use_storage(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;
    MemberOpening opening = bucket->membership->self.opening;
    Timestamp held_ts;

    /* Until it has seen the head, it keeps all of its WAL that the store may lack. */
    if (local_state_is_attached(&bucket->local))
        TRY(retention_hold(ctx, bucket->storage, REMOTE_SLOT, 0, &held_ts));
    if (bucket->membership->is_rebased) /* it may have rotated its master key before its leader */
        TRY(rotation_rewrap(ctx, storage_keyring(bucket->storage)));
    if (opening < MEMBER_RECOVERED)
        return owner_start(ctx, bucket);
    if (!bucket->local.is_diverged)
        TRY(replay_log(ctx, bucket));
    TRY(checkpoint_sync_log(ctx,
                            bucket->storage)); /* a recovery that is repeated keeps the directory */
done:
    return st;
}

void member_close(Bucket *bucket)
{
    Membership *membership = bucket->membership;

    if (!membership)
        return;
    follower_forget_prefetched(membership); /* the cache is halted, so their blocks stay */
    strbuf_free(&membership->members);
    strbuf_free(&membership->sets);
}

Status member_detach_directory(Ctx *ctx, const char *dir)
{
    Scope *scope = scope_open(NULL, "bucket state");
    Status st = files_remove_tree(ctx, files_os(), scope_printf(scope, "%s/" BUCKET_DIR, dir));

    if (st == OK)
        st = files_remove_tree(ctx, files_os(), scope_printf(scope, "%s/" MEMBER_MARK_NAME, dir));
    scope_close(scope);
    return st;
}
